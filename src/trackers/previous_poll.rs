//! The previous poll, and the previous reply of each node, with which checks compare the current ones. It is dropped after the checks:
//! a poll result that kept it would hold every node twice.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::RATE_WINDOW;
use super::counters::{Process, Span, measure_growth};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::replying_node::Node;

/// The last reply of each node that did not reply in the last poll. The flag is true if the node has missed only that one poll.
#[derive(Clone, Debug, Default)]
pub struct LastReplies(BTreeMap<NodeId, (Arc<NodeSnapshot>, bool)>);

impl LastReplies {
    /// Pairs the members of a view with their previous replies. A reply is dropped when its node has missed more than one poll, and has
    /// been silent for longer than `RATE_WINDOW`, because growth of the counters since then might not be recent.
    pub fn find_previous_poll(&mut self, view: &ClusterView, last: Option<Arc<ClusterView>>) -> PreviousPoll {
        let mut silent = std::mem::take(&mut self.0);
        let Some(last) = last else { return PreviousPoll::default() };
        silent.retain(|_, (reply, is_only_miss)| {
            *is_only_miss || last.polled_at.seconds_since(reply.queried_at) <= RATE_WINDOW
        });

        let mut snapshots = Vec::with_capacity(view.members.len());
        for member in &view.members {
            let in_last_poll = last
                .member(member.id)
                .and_then(|before| before.snapshot.clone())
                .filter(|before| before.info.is_ok());
            let has_replied = in_last_poll.is_some();
            let before = in_last_poll.or_else(|| Some(silent.remove(&member.id)?.0));

            let Some(now) = member.snapshot_with_info() else {
                self.0.extend(before.map(|before| (member.id, (before, has_replied))));
                snapshots.push(None);
                continue;
            };
            snapshots.push(before.filter(|before| Process::from_snapshot(before).has_sent(now)));
        }
        PreviousPoll { view: Some(last), snapshots }
    }
}

/// View and snapshots of the previous poll.
#[derive(Clone, Debug, Default)]
pub struct PreviousPoll {
    /// The previous view; `None` in the first poll.
    pub view: Option<Arc<ClusterView>>,
    /// Previous snapshot of each member, by index in the current view; `None` if the server was restarted since then. If the member did not
    /// reply in the previous poll, the snapshot is from its last reply, unless that reply is old. Empty in the first poll.
    pub snapshots: Vec<Option<Arc<NodeSnapshot>>>,
}

impl PreviousPoll {
    /// Growth of a counter per second; see [`PreviousPoll::growth`].
    pub fn rate(
        &self,
        member: usize,
        now: &NodeSnapshot,
        count: impl Fn(&NodeSnapshot) -> Option<u64>,
    ) -> Option<f64> {
        let (growth, seconds) = self.growth(member, now, count)?;
        Some(growth as f64 / seconds)
    }

    /// Calculates by how much a counter grew since the previous reply, and in how many seconds. `member` is the index of
    /// the member, `now` its current snapshot. `None` in the first poll, if one of the replies is missing, and after a
    /// restart or a reset: a counter that went down has no negative rate.
    pub fn growth(
        &self,
        member: usize,
        now: &NodeSnapshot,
        count: impl Fn(&NodeSnapshot) -> Option<u64>,
    ) -> Option<(u64, f64)> {
        let (span, previous) = self.find_span(member, now)?;
        Some((span.growth(count(now)?, count(previous)?)?, span.seconds))
    }

    /// Like [`PreviousPoll::growth`], but returns the whole current count if the counter went down or was not reported before, as after
    /// `CONFIG RESETSTAT`.
    pub fn growth_since_reset(
        &self,
        member: usize,
        now: &NodeSnapshot,
        count: impl Fn(&NodeSnapshot) -> Option<u64>,
    ) -> Option<(u64, f64)> {
        let (span, previous) = self.find_span(member, now)?;
        Some((span.count(count(now)?, count(previous).unwrap_or(0)), span.seconds))
    }

    /// Whether the value that `read` returns has grown since the previous reply. Use it for values that `CONFIG RESETSTAT` does not reset.
    pub fn has_advanced(&self, node: Node<'_>, read: impl Fn(&NodeSnapshot) -> Option<u64>) -> bool {
        let before = self.find_span(node.index, node.snapshot).and_then(|(_, previous)| read(previous));
        let growth = read(node.snapshot).zip(before).and_then(|(now, before)| measure_growth(now, before));
        growth.is_some_and(|growth| growth > 0)
    }

    fn find_span(&self, member: usize, now: &NodeSnapshot) -> Option<(Span, &NodeSnapshot)> {
        let previous = self.snapshots.get(member)?.as_deref()?;
        Some((Span::between(previous, now), previous)).filter(|(span, _)| span.seconds > 0.0)
    }
}
