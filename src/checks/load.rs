//! How busy the main thread of each node is, with what, and how fast the node replies.

mod load_causes;
pub(super) mod load_imbalanced;
pub(super) mod node_saturated;
pub(super) mod node_slow;
pub(super) mod node_stalled;
mod reply_and_slow_log_evidence;
pub(super) mod shard_overloaded;
