//! Keeps the requests for a handover that the nodes have received, whatever came of them. Reported by `slots_interrupted` if they
//! are repeated.
//!
//! Requests are counted instead of changes of the roles, because a handover and a handover back between two polls leave the roles as they
//! were. `CLUSTER FAILOVER FORCE` and `TAKEOVER` send no request, so a change of the roles without a failure also counts as one.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::handovers::FAIL_MESSAGES;
use crate::previous_poll::PreviousPoll;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;

/// How long a request is kept, in seconds.
const MAX_AGE: f64 = 3600.0;

/// The most `HandoverRequests` that are kept for the whole cluster. The oldest are dropped first.
const MAX_ENTRIES: usize = 1000;

/// Requests between two replies are ignored if the replies are more than this many seconds apart, because the requests may be old.
const MAX_UNOBSERVED: f64 = 300.0;

/// The requests for a handover that one node has received between two of its replies.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct HandoverRequests {
    pub node: NodeId,
    /// Time of the poll that showed the requests.
    pub seen_at: MonotonicTime,
    pub count: u32,
    /// Whether the node has another role or epoch than before, as after a handover that succeeds.
    pub has_changed_roles: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct HandoverRequestTracker {
    requests: Arc<Vec<HandoverRequests>>,
}

impl HandoverRequestTracker {
    /// Adds a view, and returns the requests of the last hour, oldest first.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        previous: &PreviousPoll,
    ) -> Arc<Vec<HandoverRequests>> {
        let now = view.polled_at;
        for node in view.replying_nodes() {
            let Some((count, seconds)) = previous.growth(node.index, node.snapshot, read_requests) else {
                continue;
            };

            let is_forced = count == 0 && self.is_forced_out(view, previous, node);
            let count = count.max(u64::from(is_forced));
            if count == 0 || seconds > MAX_UNOBSERVED {
                continue;
            }

            let member = node.member;
            let before = previous.view.as_ref().and_then(|last| last.member(member.id));
            Arc::make_mut(&mut self.requests).push(HandoverRequests {
                node: member.id,
                seen_at: now,
                count: count.try_into().unwrap_or(u32::MAX),
                has_changed_roles: before
                    .is_some_and(|it| it.role != member.role || it.config_epoch != member.config_epoch),
            });
        }

        let old = self.requests.partition_point(|requests| now.seconds_since(requests.seen_at) > MAX_AGE);
        let dropped = old.max(self.requests.len().saturating_sub(MAX_ENTRIES));
        if dropped > 0 {
            Arc::make_mut(&mut self.requests).drain(..dropped);
        }
        Arc::clone(&self.requests)
    }

    /// Whether a replica has taken over from this node since the previous poll, without a failure and without a request.
    fn is_forced_out(&self, view: &ClusterView, previous: &PreviousPoll, node: Node<'_>) -> bool {
        let member = node.member;
        let Some(successor) = member.primary else { return false };
        let Some(last) = &previous.view else { return false };
        let Some(before) = last.member(member.id) else { return false };
        if !before.owns_slots() || !before.is_up() || before.flagged_by > 0 {
            return false;
        }
        if last.member(successor).is_none_or(|replica| replica.primary != Some(member.id)) {
            return false;
        }

        // The roles can change one poll after their request was counted. That change is not a forced one.
        let mut latest = self.requests.iter().rev().take_while(|requests| requests.seen_at >= last.polled_at);
        if latest.any(|requests| requests.node == member.id && !requests.has_changed_roles) {
            return false;
        }

        let has_new_failure = |peer: Node<'_>| {
            previous.growth(peer.index, peer.snapshot, read_fail_messages).is_some_and(|(count, _)| count > 0)
        };
        !view.replying_nodes().any(has_new_failure)
    }
}

fn read_requests(snapshot: &NodeSnapshot) -> Option<u64> {
    Some(snapshot.cluster_info.as_ref().ok()?.count_received_handover_requests())
}

fn read_fail_messages(snapshot: &NodeSnapshot) -> Option<u64> {
    Some(snapshot.cluster_info.as_ref().ok()?.sum_lines(&FAIL_MESSAGES))
}
