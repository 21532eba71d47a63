//! Chooses which nodes a poll queries for CLUSTER NODES in large clusters. Each of N nodes sends a node table of N rows,
//! which costs the server more than all other commands together. Above 200 nodes, a poll therefore queries only
//!
//! - nodes without a known table, and nodes whose CLUSTER INFO, role, primary or process has changed;
//! - source and target of open slot migrations;
//! - in turn, the nodes whose CLUSTER INFO or table differs from that of most nodes;
//! - the nodes with the oldest tables, so many that each table is at most five minutes old.
//!
//! If one of these tables has changed, all others are due in the same poll. So only a change that a single node shows in
//! its table, and nowhere else, is noticed late: after five minutes at most.
//!
//! A poll may lack the time for all tables. So nodes whose own state has changed come first, and then the oldest tables. Tables of
//! different ages can contradict each other: see `claimants`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use itertools::{EitherOrBoth, Itertools};

use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::{ClusterNodes, FailureFlag, NodeId, NodeRow, Role};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::node_snapshot::NodeSnapshot;

/// In clusters of up to this many nodes, every poll queries all tables. At 100 nodes a table costs the server 0.25 ms.
const LARGE_CLUSTER_ABOVE: usize = 200;

/// Longest time between two queries of the same table.
const MAX_TABLE_AGE: Duration = Duration::from_secs(300);

/// How many of the oldest tables every poll queries at least.
const MIN_TABLES_PER_POLL: usize = 3;

/// How many of the tables that differ from most others every poll queries. In a partition, half of all tables differ.
const DEVIATING_PER_POLL: usize = 12;

/// Whether a cluster has too many nodes to query all tables with every poll.
pub(super) fn is_large_cluster(nodes: usize) -> bool {
    nodes > LARGE_CLUSTER_ABOVE
}

/// Why the table of a node is due, the most urgent reason last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TableDue {
    #[default]
    No,
    /// Nothing shows that the table has changed, but it is read in turn.
    InTurn,
    /// The cluster has changed.
    Outdated,
    /// The node's own slots or its role may have changed.
    Urgent,
}

/// The nodes whose table is missing or may have changed. `snapshots` are those of this poll, still without new tables; `last` is
/// the view of the previous poll.
pub(super) fn find_outdated<'a>(
    snapshots: &'a [Arc<NodeSnapshot>],
    last: Option<&ClusterView>,
) -> Vec<(&'a Target, TableDue)> {
    let previous = last.map(ClusterView::snapshots_by_target).unwrap_or_default();
    let reference = last.and_then(|last| last.reference_table.as_ref()).map(|table| table.fingerprint);
    let flagged = last.iter().flat_map(|last| &last.reference_table).flat_map(|table| &table.rows);
    let flagged =
        Vec::from_iter(flagged.filter(|row| row.is_flagged() || row.address.is_none()).map(|row| row.id));
    let common = most_common_summary(snapshots);

    let mut migrating = BTreeSet::new();
    for own in snapshots.iter().flat_map(|snapshot| &snapshot.cluster_nodes) {
        migrating.extend(own.open_slots.iter().flat_map(|open| [own.myself, open.peer]));
    }

    let mut due = Vec::new();
    let mut deviating = Vec::new();
    for snapshot in snapshots.iter().filter(|snapshot| snapshot.cluster_info.is_ok()) {
        let target = &snapshot.target;
        let before = previous.get(target).filter(|before| node_state(before) == node_state(snapshot));
        let (Some(before), Ok(own)) = (before, &snapshot.cluster_nodes) else {
            due.push((target, TableDue::Urgent));
            continue;
        };
        if migrating.contains(&own.myself) {
            due.push((target, TableDue::Urgent));
            continue;
        }

        let summary = ClusterInfoSummary::from_snapshot(snapshot);
        if ClusterInfoSummary::from_snapshot(before) != summary {
            due.push((target, TableDue::Outdated));
            continue;
        }

        // A disconnected bus link is expected if the reference table flags that peer or has no address for it, so it is no deviation.
        let lacks_link =
            own.disconnected_peers.iter().merge_join_by(&flagged, Ord::cmp).any(|it| it.is_left());
        if lacks_link || summary != common || Some(own.table.fingerprint) != reference {
            deviating.push((own.queried_at, target));
        }
    }

    deviating.sort_unstable();
    due.extend(deviating.into_iter().take(DEVIATING_PER_POLL).map(|(_, target)| (target, TableDue::InTurn)));
    due
}

/// The changes in the node tables that a poll has read. They show which of the other tables are probably outdated.
#[derive(Debug, Default)]
pub(crate) struct TableChanges {
    has_topology_changed: bool,
    /// The nodes to which a lost bus link is back.
    reconnected: BTreeSet<NodeId>,
}

impl TableChanges {
    /// Compares the new table of a node with its last one. `last` is the view of the previous poll.
    pub(crate) fn add(&mut self, then: &ClusterNodes, now: &ClusterNodes, last: Option<&ClusterView>) {
        if self.has_topology_changed {
            return;
        }
        let mut rows = then.table.rows.iter().zip(&now.table.rows);
        self.has_topology_changed = then.table.fingerprint != now.table.fingerprint
            && (then.table.rows.len() != now.table.rows.len()
                || rows.any(|(old, new)| old != new && !is_further_pfail(old, new, last)));
        let links = then.disconnected_peers.iter().merge_join_by(&now.disconnected_peers, Ord::cmp);
        self.reconnected
            .extend(links.filter_map(EitherOrBoth::just_left).filter(|id| !is_known_to_be_down(**id, last)));
    }

    /// Whether these changes probably affect a table that was not read in this poll.
    pub(super) fn concern(&self, table: &ClusterNodes) -> bool {
        self.has_topology_changed
            || self.reconnected.iter().any(|id| table.disconnected_peers.binary_search(id).is_ok())
    }
}

/// Whether two rows differ only in the flag PFAIL of a node that is known to be down. Each node sets that flag at its own time.
fn is_further_pfail(old: &NodeRow, new: &NodeRow, last: Option<&ClusterView>) -> bool {
    old.failure_flag.max(new.failure_flag) == FailureFlag::Pfail
        && is_known_to_be_down(new.id, last)
        && *new == NodeRow { failure_flag: new.failure_flag, ..old.clone() }
}

fn is_known_to_be_down(id: NodeId, last: Option<&ClusterView>) -> bool {
    last.and_then(|last| last.member(id)).is_some_and(|node| !node.is_up() && node.flagged_by > 0)
}

/// Finds the nodes with the oldest tables. It returns enough nodes that no table gets too old if there is a poll in each `interval`.
pub(super) fn find_oldest(snapshots: &[Arc<NodeSnapshot>], interval: Duration) -> Vec<&Target> {
    let mut by_age = Vec::new();
    for snapshot in snapshots {
        let Ok(own) = &snapshot.cluster_nodes else { continue };
        // Ids are random, so nodes with equal times are spread over the shards.
        by_age.push((own.queried_at, own.myself, &snapshot.target));
    }
    by_age.sort_unstable();
    let share = snapshots.len() as f64 * interval.as_secs_f64() / MAX_TABLE_AGE.as_secs_f64();
    by_age.truncate((share.ceil() as usize).max(MIN_TABLES_PER_POLL));
    by_age.into_iter().map(|(.., target)| target).collect()
}

/// The part of CLUSTER INFO that is the same on all nodes that agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ClusterInfoSummary {
    state_ok: bool,
    known_nodes: u64,
    size: u64,
    current_epoch: u64,
    /// Number of slots that are assigned, ok, PFAIL and FAIL.
    slots: [Option<u64>; 4],
}

impl ClusterInfoSummary {
    fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        const SLOTS: [&str; 4] =
            ["cluster_slots_assigned", "cluster_slots_ok", "cluster_slots_pfail", "cluster_slots_fail"];
        let cluster = snapshot.cluster_info.as_ref().ok()?;
        Some(Self {
            state_ok: cluster.state_ok,
            known_nodes: cluster.known_nodes,
            size: cluster.size,
            current_epoch: cluster.current_epoch,
            slots: SLOTS.map(|field| cluster.lines.unsigned(field)),
        })
    }
}

fn most_common_summary(snapshots: &[Arc<NodeSnapshot>]) -> Option<ClusterInfoSummary> {
    let mut counts: BTreeMap<ClusterInfoSummary, usize> = BTreeMap::new();
    for summary in snapshots.iter().filter_map(|snapshot| ClusterInfoSummary::from_snapshot(snapshot)) {
        *counts.entry(summary).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(summary, _)| summary)
}

/// Configuration epoch, role, primary and `run_id` of a node.
fn node_state(snapshot: &NodeSnapshot) -> Option<(u64, Role, [Option<&str>; 3])> {
    const TEXTS: [&str; 3] = ["master_host", "master_port", "run_id"];
    let info = snapshot.info.as_ref().ok()?;
    let epoch = snapshot.cluster_info.as_ref().ok()?.my_epoch;
    Some((epoch, snapshot.replication.as_ref().ok()?.role, TEXTS.map(|field| info.text(field))))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Help texts and documents have `LARGE_CLUSTER_ABOVE` and `MAX_TABLE_AGE` as plain text.
    #[test]
    fn texts_name_the_limits() {
        let help = |name| {
            rce_output::metrics::all_metrics()
                .find(|row| row.name == name)
                .map(|row| row.help)
                .unwrap_or_default()
        };
        let nodes = format!("{LARGE_CLUSTER_ABOVE} nodes");
        let minutes = format!("{} minutes", MAX_TABLE_AGE.as_secs() / 60);
        let rules = include_str!("../../../docs/how-it-decides.md");

        for (text, expected) in [
            (help("poll_duration_seconds"), [&*nodes; 2]),
            (help("view_age_seconds"), [&*nodes, &*minutes]),
            (rules, [&*nodes, &*minutes]),
        ] {
            assert!(expected.iter().all(|words| text.contains(words)), "{text}");
        }
    }
}
