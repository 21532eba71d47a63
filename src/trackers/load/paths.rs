//! What is known about the path to a node beyond one process of the exporter or of the node. Without it, the first replies after
//! a restart would become the usual ones, however slow they are.
//!
//! The time of a reply depends on where the exporter runs, so only the differences between the nodes are kept. An exporter that
//! moves to another region may find another node nearest. So the largest difference counts for all nodes: if they have replied
//! in 1 to 80 ms, each may now take 79 ms longer than the fastest.

use serde::{Deserialize, Serialize};

use crate::requests::FallWatch;

/// The stored facts about the path to one node.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct NodePath {
    /// Seconds by which the node's usual response time exceeds that of the fastest node; `None` until the node has a usual time.
    pub(super) excess_seconds: Option<f64>,
    /// The node's usual response time, stored while slow replies cost requests. If all nodes are slow, `excess_seconds` cannot show the
    /// slowness.
    pub(super) held_usual_seconds: Option<f64>,
    /// Follows whether the node's requests fell when its replies became late.
    pub(super) late_replies: FallWatch,
    owns_slots: bool,
}

impl NodePath {
    /// Forgets a fall of the requests when the node gets or loses its slots. The requests have then moved to another node.
    pub(super) fn follow_role(&mut self, owns_slots: bool) {
        if self.owns_slots != owns_slots {
            self.owns_slots = owns_slots;
            self.late_replies.end_sign();
        }
    }
}
