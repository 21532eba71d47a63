//! Facts about the network path to a node that outlive a restart of the exporter or of the node. Without them, the first response times
//! after a restart would become the usual ones, however slow they are.
//!
//! Response times depend on where the exporter runs, so only the differences between the nodes are stored. If the exporter moves to
//! another region, a different node may be nearest. So the largest difference is allowed for every node: if the nodes replied in 1 to 80
//! ms before, each may now take 79 ms longer than the fastest one.

use serde::{Deserialize, Serialize};

use crate::requests::FallWatch;

/// The stored facts about the path to one node.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct NodePath {
    /// Seconds by which the node's usual response time exceeds that of the fastest node; `None` until the node has a usual time.
    pub(super) excess_seconds: Option<f64>,
    /// The node's usual response time, stored only while its replies are slow and its requests have fallen. It is needed if all nodes are
    /// slow, because the differences in `excess_seconds` do not show that.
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
