//! Notes on watched keys whose metrics alone would look healthy.

use super::watched_keys::{build_note, format_name};
use crate::checks::prelude::*;
use crate::checks::{Note, format_redis_cli};
use rce_cluster::model::control_characters::is_misleading;
use rce_cluster::model::slots::compute_slot;
use rce_cluster::model::watched_keys::{ConsumerGroup, GoneGroup, KeyContents, StreamGroups, WatchedKey};

/// The most commands in the note about consumer groups that are gone.
const MAX_COMMANDS: usize = 100;

pub(super) fn note_queues(context: &Context<'_>) -> Vec<Note> {
    let keys = &context.view.watched_keys;
    let notes = [
        note_gone_groups(context),
        note_removed_entries(context.view),
        note_groups_at_oldest_entry(keys),
        note_unknown_lags(keys),
        note_unseen_keys(keys),
        note_schedules_of_other_type(keys),
    ];
    notes.into_iter().flatten().collect()
}

fn note_unseen_keys(keys: &[WatchedKey]) -> Option<Note> {
    let unseen = keys.iter().filter(|key| key.contents == KeyContents::Missing && !key.was_seen);
    let described = Vec::from_iter(unseen.map(format_name));

    let count = format_count_with(described.len(), "watched key has", "watched keys have");
    let summary = format!(
        "{count} not existed in any poll. That is normal for a queue that is always drained at once. Otherwise the name is wrong: on a \
         cluster, libraries add a hash tag such as {{mail}}."
    );
    build_note("watched_keys_never_seen", summary, &described)
}

fn note_schedules_of_other_type(keys: &[WatchedKey]) -> Option<Note> {
    let mut described = Vec::new();
    for key in keys.iter().filter(|key| key.is_schedule) {
        let is_explained = key.failure.is_some() || key.refusals.iter().any(|it| it.command.reads_key());
        if key.length().is_some() && key.overdue.is_none() && !is_explained {
            described.push(format_name(key));
        }
    }

    let count = format_count_with(described.len(), "watched schedule is", "watched schedules are");
    let summary = format!("{count} no sorted set. Such a key has no overdue jobs: move it to watched_keys.");
    build_note("watched_schedules_of_other_type", summary, &described)
}

fn note_gone_groups(context: &Context<'_>) -> Option<Note> {
    let view = context.view;
    let mut described = Vec::new();
    let mut shell_commands = Vec::new();
    for key in &view.watched_keys {
        for group in &key.gone_groups {
            described.push(format!("{} (group {:?})", format_name(key), group.name));
            if shell_commands.len() < MAX_COMMANDS {
                shell_commands.extend(write_group_creation(context, key, group));
            }
        }
    }

    let count = format_count_with(described.len(), "consumer group has", "consumer groups have");
    let summary = format!(
        "{count} gone from watched streams. The consumers of such a group get NOGROUP. Unless it was removed on purpose, create the \
         group again."
    );
    Some(Note { shell_commands, ..build_note("stream_groups_gone", summary, &described)? })
}

/// The command that lets a group continue after the last entry that it was seen to have read; `None` if a name cannot be printed.
fn write_group_creation(context: &Context<'_>, key: &WatchedKey, group: &GoneGroup) -> Option<String> {
    if key.name.contains(is_misleading) || group.name.contains(is_misleading) {
        return None;
    }

    let slot = compute_slot(key.name.as_bytes());
    let owner = context.view.owners().find(|owner| owner.slots.contains(slot))?;
    // Only ids that are timestamps can be continued. With its own ids, an application may begin with low ones again, so the group starts at
    // 0.
    let time_id = group.last_delivered.filter(|id| id.to_seconds().is_some());
    let start = time_id.map_or_else(|| "0".to_owned(), |id| id.to_string());

    let names = [&key.name, &group.name].map(|name| quote_for_shell(name)).join(" ");
    Some(format_redis_cli(context, owner, &format!("XGROUP CREATE {names} {start} MKSTREAM")))
}

fn note_removed_entries(view: &ClusterView) -> Option<Note> {
    let described = describe_groups(&view.watched_keys, |_, group| {
        let is_recent = group.has_recent_loss(view.polled_at);
        let removed = group.removed_unread?;
        is_recent.then(|| format!("at least {}", format_count_with(removed, "entry", "entries")))
    });

    let summary = format!(
        "Entries were removed before {} had read them. Let the consumers read faster, or let the stream keep more entries with a \
         higher MAXLEN.",
        format_count(described.len(), "consumer group")
    );
    build_note("stream_entries_removed_unread", summary, &described)
}

fn note_groups_at_oldest_entry(keys: &[WatchedKey]) -> Option<Note> {
    let described = describe_groups(keys, |key, group| {
        let length = key.length()?;
        group.is_at_oldest_entry.then(|| format!("{length} unread"))
    });

    let count = format_count_with(described.len(), "consumer group has", "consumer groups have");
    let summary = format!(
        "{count} reached the oldest entry of a watched stream: all its entries are unread. If the stream is trimmed, the group loses \
         entries. The server does not show whether that has happened."
    );
    build_note("stream_groups_at_oldest_entry", summary, &described)
}

fn note_unknown_lags(keys: &[WatchedKey]) -> Option<Note> {
    let described = describe_groups(keys, |key, group| {
        let length = key.length().filter(|length| *length > 0)?;
        group.lag.is_none().then(|| format!("at most {length} unread"))
    });

    let summary = format!(
        "The servers do not know the lag of {}. Such a group can be behind although no metric shows it. Check that its consumers run.",
        format_count(described.len(), "consumer group")
    );
    build_note("stream_lag_unknown", summary, &described)
}

/// Formats a line with the stream, the group and a description, for each consumer group for which `describe` returns a text.
fn describe_groups(
    keys: &[WatchedKey],
    describe: impl Fn(&WatchedKey, &ConsumerGroup) -> Option<String>,
) -> Vec<String> {
    let mut described = Vec::new();
    for key in keys {
        let Some(StreamGroups::Listed { exported, .. }) = key.groups() else { continue };
        for group in exported {
            if let Some(text) = describe(key, group) {
                described.push(format!("{} (group {:?}: {text})", format_name(key), group.name));
            }
        }
    }
    described
}
