//! How busy the main thread of each node is, with what, and how fast the node replies.
//!
//! Other subjects call nothing here. They find the stalls of a node in `remembered`.

pub(super) mod load_imbalanced;
pub(super) mod node_saturated;
pub(super) mod node_slow;
pub(super) mod node_stalled;
pub(super) mod shard_overloaded;
mod slow_reply_sentence;
