//! How busy the main thread of each node is, with what, and how fast the node replies.
//!
//! Other subjects may name what keeps a node busy, with its evidence. They find the stalls of a node in `remembered`.

mod hot_slot_share;
mod load_causes;
mod load_evidence;
pub(super) mod load_imbalanced;
pub(super) mod node_saturated;
pub(super) mod node_slow;
pub(super) mod node_stalled;
mod repeated_stalls;
pub(super) mod shard_overloaded;
mod slow_reply_sentence;

pub(super) use load_causes::{compare_rates, find_load, find_load_cause, with_roles_for_load};
pub(super) use load_evidence::{RECENT_ENTRIES, with_load_evidence, with_slow_clients};
