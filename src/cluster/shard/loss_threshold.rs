//! How many keys must be missing for a loss.

/// Whether fewer than half of the keys are left. This one rule decides when a loss begins, when it is restored, and which node
/// still has a copy.
pub fn is_most_lost(keys_before: u64, keys_now: u64) -> bool {
    keys_now < keys_before.div_ceil(2)
}

/// The minimum number of missing keys that counts as a loss. Fewer keys may simply have been deleted by clients between two polls.
pub const MIN_LOST_KEYS: u64 = 100;

/// Whether keys count as lost after a restart, a failover or a slot migration: more than half of them, and at least 100, are gone.
pub fn is_loss(keys_before: u64, keys_now: u64) -> bool {
    is_most_lost(keys_before, keys_now) && keys_before - keys_now >= MIN_LOST_KEYS
}

/// The commands with which clients usually delete keys.
pub const DELETING_COMMANDS: [&str; 3] = ["del", "unlink", "getdel"];
