//! What the counters of a server show about the keys that it has loaded at its start, or imported since.

use super::DELETING_COMMANDS;
use crate::model::cluster_view::Member;
use crate::model::persistence::Persistence;

/// The commands that a node runs when keys arrive in a migration.
const IMPORTING_COMMANDS: [&str; 3] = ["restore-asking", "cluster|syncslots", "cluster|migration"];

/// Whether a migration has brought keys to a node since its start.
pub fn has_imported_keys(node: &Member) -> bool {
    node.count_calls(&IMPORTING_COMMANDS) > 0
}

/// Whether the keys that a node holds in the slots of other nodes were loaded from a file, and so can be of any age.
pub fn has_orphans_from_file(node: &Member) -> bool {
    let has_keys = node.keys().is_some_and(|keys| keys > 0);
    let has_dropped_slots = node.count_calls(&["cluster|delslots", "cluster|delslotsrange"]) > 0;
    has_keys && count_keys_at_start(node) != Some(0) && !has_imported_keys(node) && !has_dropped_slots
}

/// Number of keys in the file that a server has loaded, including expired keys; `None` if INFO does not show that.
pub fn count_keys_at_start(node: &Member) -> Option<u64> {
    if node.is_loading() {
        return None;
    }
    let snapshot = node.snapshot_with_info()?;

    // INFO does not count the keys that the commands in an AOF create, so the number is unknown if an AOF was loaded. `aof_base_size`
    // is 0 only if there was none to load.
    if node.has_aof() && snapshot.unsigned("aof_base_size")? > 0 {
        return None;
    }
    if let Some(keys) = snapshot.count_loaded_keys() {
        return Some(keys.saturating_add(snapshot.unsigned("rdb_last_load_keys_expired").unwrap_or(0)));
    }

    // Redis 6.2 does not count the loaded keys.
    let has_had_none = node.keys() == Some(0) && node.count_calls(&DELETING_COMMANDS) == 0;
    let saves_nothing = Persistence::from_snapshot(snapshot) == Some(Persistence::Nothing);
    (has_had_none || saves_nothing || node.has_aof()).then_some(0)
}

/// Whether a server has started with neither keys nor the replication history of an RDB file.
pub fn has_started_without_file(node: &Member) -> bool {
    /// The highest `second_repl_offset` of a server that continues no earlier history.
    const NO_HISTORY: u64 = 2;

    let next_offset = node.replication().and_then(|own| own.second_offset);
    count_keys_at_start(node) == Some(0) && next_offset.is_none_or(|offset| offset <= NO_HISTORY)
}
