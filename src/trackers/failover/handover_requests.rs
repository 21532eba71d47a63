//! Keeps the requests for a handover that the nodes have received, whatever came of them. Reported by `slots_interrupted` if they
//! are repeated.
//!
//! The roles cannot count handovers, because a handover and a handover back between two polls leave them as they were.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::previous_poll::PreviousPoll;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

/// How long a request is kept, in seconds.
const MAX_AGE: f64 = 3600.0;

/// Most entries that are kept.
const MAX_ENTRIES: usize = 1000;

/// Longest time between two replies, in seconds, after which the requests between them still count as new.
const MAX_UNOBSERVED: f64 = 300.0;

/// The requests for a handover that one node has received between two of its replies.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct HandoverRequests {
    pub node: NodeId,
    /// Time of the poll that showed them.
    pub seen_at: MonotonicTime,
    pub count: u32,
    /// Whether the node has another role or epoch than before, as after a handover that succeeds.
    pub has_changed_roles: bool,
}

/// The recent requests of all nodes.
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
}

fn read_requests(snapshot: &NodeSnapshot) -> Option<u64> {
    Some(snapshot.cluster_info.as_ref().ok()?.count_received_handover_requests())
}
