//! The figures by which a person decides whether to restore the saved keys of a node.

use super::at_failure::persistence_at_failure;
use super::copy_ages::describe_file;
use super::losses::{find_receiver, has_seen_evidence};
use super::recovery::is_started_first;
use crate::checks::framework::remembered::{absence, last_keys, measure_own_writes};
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::persistence::Persistence;
use rce_trackers::data_loss::Absence;

/// Describes what is at stake in restoring the keys of a node: its keys, the writes that only it has, and the deletes that it has
/// missed. The text continues a sentence after the node's name ("had 500 keys and …"). It is empty if the number of keys is unknown.
pub(super) fn describe_stakes(context: &Context<'_>, node: &Member) -> String {
    let Some(keys) = count_keys(context, node) else { return String::new() };
    let receiver = find_receiver(context, node);

    let mut text = format!("had {}", format_keys(keys));
    text += &describe_own_writes(context, node, receiver);

    if let Seen { value, .. } = absence(context, node.id) {
        if value.has_missed_loss || value.has_missed_loss_of_slots {
            text += ". Its shard may have lost keys since";
        }
        if value.missed_deletes > 0 {
            let deletes = format_count(value.missed_deletes, "delete command");
            text += &format!(". It has missed about {deletes} so far");
        }
    }

    if let Some(served) = receiver.and_then(Member::count_shard_keys)
        && served < keys
    {
        text += &format!(". Its shard lacks at least {}", format_keys(keys - served));
    }
    text
}

/// Describes what is known of the writes that only a node has, as the rest of a sentence after its keys. It is empty if nothing is known.
fn describe_own_writes(context: &Context<'_>, node: &Member, receiver: Option<&Member>) -> String {
    let Some(receiver) = receiver else { return String::new() };
    let has_only_replicated = node.primary == Some(receiver.id) && !has_seen_evidence(context, node);
    if has_only_replicated && receiver.has_its_address() && is_started_first(context, receiver) {
        return match persistence_at_failure(context, receiver) {
            Some(Persistence::EveryWrite) => {
                ". Its primary has an AOF, which can lack only its last writes".to_owned()
            }
            Some(_) => format!(". Its primary {}", describe_file(context, receiver, receiver)),
            None => String::new(),
        };
    }

    match measure_own_writes(context, node, receiver) {
        Some(0) => return " and no writes of its own yet".to_owned(),
        Some(bytes) => return format!(" and up to {} of writes of its own", format_bytes(bytes)),
        None if node.is_up() => return String::new(),
        None => {}
    }

    let Seen { value: Absence { last_own_writes: Some(last), .. }, .. } = absence(context, node.id) else {
        return String::new();
    };
    let since_then = context.view.polled_at.seconds_since(last.at);
    let has_replied_later = matches!(last_keys(context, node.id), Seen { age, .. } if age < since_then);
    if has_replied_later {
        return String::new();
    }

    let amount =
        if last.bytes == 0 { "no".to_owned() } else { format!("up to {} of", format_bytes(last.bytes)) };
    format!(
        " and {amount} writes of its own at {}. Later writes are unknown",
        context.view.format_time(last.at)
    )
}

/// The keys of a node at its last reply.
fn count_keys(context: &Context<'_>, node: &Member) -> Option<u64> {
    match last_keys(context, node.id) {
        Seen { value, .. } => node.keys().or(Some(value)),
        NeverSeen => node.keys(),
    }
}
