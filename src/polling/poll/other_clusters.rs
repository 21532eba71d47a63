//! Shares the node ids of each configured cluster with the other poll loops: an id in two clusters means that they have
//! merged. Reported by `clusters_merged`.
//!
//! An index from node id to cluster keeps the work of a poll independent of the number of clusters. Most polls get only the
//! clusters that have one of their nodes, which are usually none.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::time::MonotonicTime;

/// Longest time between two polls that get the node ids of all other clusters. The list must be repeated even if nothing changes, because
/// the history forgets a cluster that it has not seen for a day.
const COMPLETE_LIST_SECONDS: f64 = 600.0;

/// The name and the node ids of some clusters.
type ClusterList = Vec<(Arc<str>, Arc<BTreeSet<NodeId>>)>;

/// Node ids of every cluster, shared by all poll loops.
#[derive(Clone, Debug, Default)]
pub struct OtherClusters(Arc<Mutex<Index>>);

#[derive(Debug, Default)]
struct Index {
    ids: BTreeMap<Arc<str>, Arc<BTreeSet<NodeId>>>,
    clusters: BTreeMap<NodeId, Vec<Arc<str>>>,
    /// Grows with each change of the index.
    version: u64,
}

/// The version of the index and the time at which a poll loop last got all other clusters.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LastCompleteList(Option<(u64, MonotonicTime)>);

impl OtherClusters {
    /// Replaces the node ids of a cluster.
    pub(super) fn set_ids(&self, cluster: &Arc<str>, ids: &BTreeSet<NodeId>) {
        let mut index = self.lock();
        if index.has_ids(cluster, ids) {
            return;
        }

        index.remove(cluster);
        for id in ids {
            index.clusters.entry(*id).or_default().push(Arc::clone(cluster));
        }
        index.ids.insert(Arc::clone(cluster), Arc::new(ids.clone()));
    }

    /// Lists the other clusters that have one of these nodes.
    pub(super) fn list_sharing(&self, cluster: &str, ids: impl Iterator<Item = NodeId>) -> ClusterList {
        let index = self.lock();
        let names = ids.filter_map(|id| index.clusters.get(&id)).flatten();
        let names: BTreeSet<&Arc<str>> = names.filter(|name| ***name != *cluster).collect();
        names
            .into_iter()
            .filter_map(|name| Some((Arc::clone(name), Arc::clone(index.ids.get(name)?))))
            .collect()
    }

    /// Lists the other clusters that the checks of `view` need: those that contain one of its nodes, or the primary of one of its nodes. If
    /// the nodes of any cluster have changed, it lists all clusters, so that the history knows their nodes from before a merge.
    pub(super) fn list_for_checks(
        &self,
        cluster: &str,
        view: &ClusterView,
        last: &mut LastCompleteList,
    ) -> ClusterList {
        if let Some(all) = self.list_all_if_due(cluster, &view.ids().collect(), view.polled_at, last) {
            return all;
        }
        let primaries = view.members.iter().filter_map(|member| member.own_row()?.primary);
        self.list_sharing(cluster, view.ids().chain(primaries))
    }

    /// Lists all other clusters if any node ids have changed, or the last complete list is too old.
    ///
    /// All clusters are also listed if `own_ids` is empty. The check for merged clusters needs to know then whether other clusters exist:
    /// if so, its result is unknown.
    fn list_all_if_due(
        &self,
        cluster: &str,
        own_ids: &BTreeSet<NodeId>,
        now: MonotonicTime,
        last: &mut LastCompleteList,
    ) -> Option<ClusterList> {
        let index = self.lock();
        let is_current = last.0.is_some_and(|(version, at)| {
            version == index.version && now.seconds_since(at) < COMPLETE_LIST_SECONDS
        });
        if is_current && !own_ids.is_empty() && index.has_ids(cluster, own_ids) {
            return None;
        }

        last.0 = Some((index.version, now));
        let others = index.ids.iter().filter(|(name, _)| ***name != *cluster);
        Some(others.map(|(name, ids)| (Arc::clone(name), Arc::clone(ids))).collect())
    }

    /// Removes the node ids of a cluster that is no longer polled, or whose settings have changed.
    pub fn remove(&self, cluster: &str) {
        self.lock().remove(cluster);
    }

    fn lock(&self) -> MutexGuard<'_, Index> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Index {
    fn has_ids(&self, cluster: &str, ids: &BTreeSet<NodeId>) -> bool {
        self.ids.get(cluster).is_some_and(|known| **known == *ids)
    }

    fn remove(&mut self, cluster: &str) {
        self.version += 1;
        for id in self.ids.remove(cluster).iter().flat_map(|ids| ids.iter()) {
            let Some(names) = self.clusters.get_mut(id) else { continue };
            names.retain(|name| **name != *cluster);
            if names.is_empty() {
                self.clusters.remove(id);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(digits: &str) -> BTreeSet<NodeId> {
        digits.chars().map(|digit| NodeId::parse(digit.to_string().repeat(40).as_bytes()).unwrap()).collect()
    }

    fn index(clusters: &[(&str, &str)]) -> OtherClusters {
        let index = OtherClusters::default();
        for (name, digits) in clusters {
            index.set_ids(&Arc::from(*name), &ids(digits));
        }
        index
    }

    fn names(list: ClusterList) -> String {
        list.iter().map(|(name, _)| &**name).collect()
    }

    #[test]
    fn finds_the_other_clusters_that_have_a_node_now() {
        let index = index(&[("a", "12"), ("b", "23"), ("c", "24"), ("d", "5")]);
        let sharing = |digits| names(index.list_sharing("a", ids(digits).into_iter()));

        assert_eq!([sharing("1"), sharing("123"), sharing("5")], ["", "bc", "d"]);

        index.set_ids(&Arc::from("b"), &ids("3"));
        assert_eq!(sharing("12"), "c");

        index.remove("c");
        assert_eq!(sharing("124"), "");
        assert_eq!(index.lock().clusters.len(), 4, "a removed node takes no memory");
    }

    #[test]
    fn lists_all_clusters_after_a_change_and_after_ten_minutes() {
        let index = index(&[("a", "1"), ("b", "2"), ("c", "3")]);
        let mut last = LastCompleteList::default();
        let mut list = |digits, seconds| {
            let now = MonotonicTime::from_seconds(seconds);
            index.list_all_if_due("a", &ids(digits), now, &mut last).map(names)
        };
        let all = Some("bc".to_owned());

        assert_eq!([list("1", 0.0), list("1", 5.0)], [all.clone(), None]);

        index.set_ids(&Arc::from("b"), &ids("2"));
        assert_eq!(list("1", 10.0), None, "the same ids are no change");

        index.set_ids(&Arc::from("b"), &ids("24"));
        assert_eq!([list("1", 15.0), list("1", 20.0)], [all.clone(), None]);
        assert_eq!(list("15", 25.0), all, "the cluster itself has a new node");

        assert_eq!([list("1", 620.0), list("1", 630.0)], [None, all.clone()]);

        index.set_ids(&Arc::from("a"), &ids(""));
        assert_eq!([list("", 635.0), list("", 640.0)], [all.clone(), all]);
    }
}
