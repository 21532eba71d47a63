//! Judges a shard: who works, whose copy is newest, whether there are enough votes, and whether a replica can take the role of its
//! primary. Checks, steps, `ok-to-stop` and `repair` all read these answers, so they cannot contradict each other.
//!
//! | file | question |
//! |---|---|
//! | `presence.rs`, `liveness.rs` | Who reaches a node, and does it still work? |
//! | `copies.rs`, `loss_threshold.rs` | Which copy of the keys is newer? How many keys must be missing for a loss? |
//! | `caches.rs` | Is a node a cache, which loses keys by design? |
//! | `missing_keys.rs` | Does a replica lack keys that its offset promises? |
//! | `loaded_keys.rs` | With which keys has a server started? |
//! | `histories.rs` | Has a history writes that a node lacks? |
//! | `votes.rs` | Do enough primaries vote? |
//! | `election.rs` | Would a replica be elected if its primary failed? |
//! | `capacity.rs`, `handover.rs` | Would it serve as well as its primary, and may that hand over now? |
//! | `ranking.rs` | Which replica is the best one? |
//! | `absent_nodes.rs` | Which nodes must come back before slots change, and which only afterwards? |
//! | `setting_effects.rs` | Would a new value of a setting harm a node? |

mod absent_nodes;
mod caches;
mod capacity;
mod copies;
mod election;
mod handover;
mod histories;
mod liveness;
mod loaded_keys;
mod loss_threshold;
mod missing_keys;
mod presence;
mod ranking;
mod setting_effects;
mod votes;

pub use absent_nodes::{
    find_possible_owner, is_absent, list_absent_nodes, may_hide_keys, would_take_unassigned_slots,
};
pub use caches::{find_cached_keys, is_cache};
pub use capacity::{MemoryUse, list_weaknesses};
pub use copies::{
    FLUSHES, KeyShortage, PING_BYTES, compare_copies, count_extra_keys, find_heir, find_key_shortage,
    find_root, find_winner, is_claimant, is_spare_copy, list_replicas,
};
pub use election::{
    Promotion, PromotionBlocker, check_promotion, describe_missing_votes, describe_outdated_epoch,
    failover_candidates, find_promotion_blocker, has_missed_promotion, is_missed_by_primary,
    link_down_reason, list_complete_replicas, replicas_in_sync, replicas_of,
};
pub use handover::{HandoverObstacle, find_handover_obstacle, measure_lag};
pub use histories::Histories;
pub use liveness::{Liveness, find_liveness, is_dead_shard, is_serving};
pub use loaded_keys::{
    count_keys_at_start, has_imported_keys, has_orphans_from_file, has_started_without_file,
};
pub use loss_threshold::{DELETING_COMMANDS, MIN_LOST_KEYS, is_loss, is_most_lost};
pub use missing_keys::{MissingKeys, find_missing_keys};
pub use presence::Presence;
pub use ranking::{is_better_copy, rank_for_handover, rank_replicas};
pub use setting_effects::find_harm;
pub use votes::{Votes, is_working};
