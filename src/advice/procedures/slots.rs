//! The roles in the procedure that closes open slots.

use std::iter::once;

use super::Call;
use crate::model::finding::{Finding, LOST_KEYS, UNSAVED};

/// The range of the timeout of `MIGRATE`.
const MIN_MIGRATE_SECONDS: f64 = 5.0;
const MAX_MIGRATE_SECONDS: f64 = 60.0;

/// The arguments are the owner of the slots, the primary that gets them, and the slots.
pub(super) fn close_slots(call: &Call<'_>) -> Vec<Finding> {
    let (&[owner], &[target]) = (&call.nodes(0)[..], &call.nodes(1)[..]) else { return Vec::new() };
    let numbers =
        owner.snapshot.iter().flat_map(|snapshot| &snapshot.databases).map(|database| database.number);
    let databases = Vec::from_iter(once(0).chain(numbers.filter(|number| *number != 0)));
    // COUNTKEYSINSLOT counts in one database only.
    let has_several =
        databases.len() > 1 || owner.setting("cluster-databases").is_some_and(|count| count != "1");
    let is_empty = target.keys() == Some(0) || call.has_role(target, LOST_KEYS);
    // The mark of the step that overwrites keys lets such a node be saved anyway.
    let needs_copy = !is_empty && !call.has_role(target, UNSAVED);
    // The owner must not be flagged as failed while it waits for the target.
    let timeout = (call.view.node_timeout() * 2.0 / 3.0).clamp(MIN_MIGRATE_SECONDS, MAX_MIGRATE_SECONDS);
    let roles = Finding::default()
        .with_nodes("OWNER", [owner])
        .with_nodes("TARGET", [target])
        .with_nodes("DOUBLED", needs_copy.then_some(target))
        .with_nodes("COUNTED", (!has_several).then_some(owner))
        .with_nodes("NUMBERED", has_several.then_some(owner))
        .with_words("SLOTS", call.words(2))
        .with_words("DATABASE", databases.iter().map(ToString::to_string).collect())
        .with_word("MIGRATE_MS", timeout.round() as u64 * 1000);
    vec![roles]
}
