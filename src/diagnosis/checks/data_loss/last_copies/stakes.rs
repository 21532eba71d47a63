//! The figures by which a person decides whether to restore the saved keys of a node.

use super::losses::find_receiver;
use crate::checks::framework::remembered::{absence, last_keys, measure_own_writes};
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_keys;

/// Describes what is at stake in restoring the keys of a node: its keys, the writes that only it has, and the deletes that it has
/// missed. The text continues a sentence after the node's name ("had 500 keys and …"). It is empty if the number of keys is unknown.
pub(super) fn describe_stakes(context: &Context<'_>, node: &Member) -> String {
    let Some(keys) = count_keys(context, node) else { return String::new() };
    let receiver = find_receiver(context, node);

    let mut text = format!("had {}", format_keys(keys));
    match receiver.and_then(|receiver| measure_own_writes(context, node, receiver)) {
        Some(0) => text += " and no writes of its own yet",
        Some(bytes) => text += &format!(" and up to {} of writes of its own", format_bytes(bytes)),
        None => {}
    }

    if let Seen { value, .. } = absence(context, node.id)
        && value.missed_deletes > 0
    {
        let deletes = format_count(value.missed_deletes, "delete command");
        text += &format!(". It has missed about {deletes} so far");
    }

    if let Some(served) = receiver.and_then(Member::count_shard_keys)
        && served < keys
    {
        text += &format!(". Its shard lacks at least {}", format_keys(keys - served));
    }
    text
}

/// The keys of a node at its last reply.
fn count_keys(context: &Context<'_>, node: &Member) -> Option<u64> {
    match last_keys(context, node.id) {
        Seen { value, .. } => node.keys().or(Some(value)),
        NeverSeen => node.keys(),
    }
}
