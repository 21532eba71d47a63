//! Atomic migrations that failed or are silent, according to the logs of both nodes.
//!
//! The entry of the target counts if the target replies: on Redis the target retries automatically, and the entry of the
//! source may stay *failed* forever. If either node lists a migration as cancelled, it was cancelled, even if the other node
//! then lists it as *failed*. A node loses its log when it is restarted. If that node was the one that knew why the migration
//! ended, its last reply before counts; without one the *failed* of the other node proves nothing. A failure is no longer
//! reported once the same slots were migrated again, once they left the shard of the source, or after
//! `migration_failed_seconds`.
//!
//! Silence is measured with the entry of the source: on Valkey only that one updates the time of the last acknowledgement.
//! Redis has no such time: there, and while the source does not reply, a migration is silent while the target receives
//! nothing or does not reply.

use super::{MigrationEnds, StalledSlots, find_owner, find_present_primary};
use crate::checks::framework::remembered::may_be_older;
use crate::checks::prelude::*;
use rce_cluster::model::errors::find_denied_user;
use rce_cluster::model::migration::{
    MigrationLogEntry, MigrationMechanism, MigrationSide, MigrationStatus, OpenMigration,
};
use rce_cluster::model::time::WallTime;

/// State of a migration while its source, a Redis server, writes an RDB file: only then it can begin to send.
const WAITS_FOR_SAVE: &str = "wait-bgsave-start";

type LogEntry<'a> = (&'a Member, &'a MigrationLogEntry);

pub(super) fn find_stalled(context: &Context<'_>) -> Vec<StalledSlots> {
    let mut logs: BTreeMap<&str, Vec<LogEntry<'_>>> = BTreeMap::new();
    for member in &context.view.members {
        let log = member.snapshot.as_ref().and_then(|snapshot| snapshot.migration_log.as_ref().ok());
        // Replicas of Valkey repeat the log of their primary, without source and target, and keep that when they are promoted.
        // A former primary keeps its own log.
        for entry in log.into_iter().flatten().filter(|entry| entry.node_of(entry.side) == Some(member.id)) {
            logs.entry(&entry.name).or_default().push((member, entry));
        }
    }

    let mut found = Vec::new();
    for (name, entries) in &logs {
        let Some(stalled) = evaluate_migration(context, entries) else { continue };
        let mut others = logs.iter().filter(|(other, _)| *other != name);
        if stalled.reason != "failed" || !others.any(|(_, other)| replaces(other, entries, &stalled)) {
            found.push(stalled);
        }
    }
    found
}

fn created_at(entries: &[LogEntry<'_>]) -> Option<WallTime> {
    entries.iter().filter_map(|(_, entry)| entry.requested_at).min()
}

/// Whether the `other` migration takes the place of a `failed` one: it moves the same slots again, or keeps the source busy. Redis
/// refuses a second migration from the same source, and the target retries until the first has ended.
fn replaces(other: &[LogEntry<'_>], failed: &[LogEntry<'_>], stalled: &StalledSlots) -> bool {
    let is_later = created_at(other) > created_at(failed);
    other.iter().any(|(_, entry)| {
        let sends =
            entry.side == MigrationSide::Source && entry.is_open() && entry.source == stalled.ends.source;
        sends || (is_later && stalled.slots.difference(&entry.slots).is_empty())
    })
}

fn evaluate_migration(context: &Context<'_>, entries: &[LogEntry<'_>]) -> Option<StalledSlots> {
    let (_, first) = entries.first()?;
    let known_status = context.history.migration_statuses.get(&first.name);
    if entries.iter().map(|(_, entry)| &entry.status).chain(known_status).any(|status| status.is_settled()) {
        return None;
    }

    let source = entries.iter().find_map(|(_, entry)| entry.source);
    let target = entries.iter().find_map(|(_, entry)| entry.target);
    let ends = MigrationEnds { source, target };
    let at_source = entries.iter().copied().find(|(_, entry)| entry.side == MigrationSide::Source);
    let at_target = entries.iter().copied().find(|(_, entry)| entry.side == MigrationSide::Target);
    let (member, entry) = at_target.or(at_source)?;

    if entry.status != MigrationStatus::Failed {
        let is_source_up = source.and_then(|id| context.view.member(id)).is_some_and(Member::is_up);
        if is_source_up && at_source.is_none() {
            return None;
        }

        let description = describe_silence(context, at_source.or(at_target)?)?;
        return Some(StalledSlots::new(ends, "silent", entry.slots.clone(), description));
    }

    // If the other node replies without an entry for this migration, it has lost its log in a restart.
    let other = first.node_of(first.side.other()).and_then(|id| context.view.member(id)?.snapshot.as_ref());
    let has_lost_log = other.is_some_and(|snapshot| snapshot.migration_log.is_ok());
    let is_explained = known_status.is_some() || entries.iter().any(|(_, entry)| entry.knows_outcome);
    if has_lost_log && !is_explained {
        return None;
    }

    evaluate_failure(context, ends, (member, entry))
}

/// Whether the slots of a migration no longer belong to the shard of its source.
fn have_slots_left_source(view: &ClusterView, ends: MigrationEnds, slots: &SlotSet) -> bool {
    let Some(source) = ends.source.and_then(|id| view.member(id)) else { return false };
    let mut owners = view.members.iter().filter(|owner| !owner.slots.is_disjoint(slots));
    if source.is_up() || source.owns_slots() {
        return !owners.any(|owner| owner.shard == source.shard);
    }

    // Without an earlier poll, nothing shows which shard a dead source was in. So the slots count as moved if the target's shard has
    // any.
    let Some(target) = ends.target.and_then(|id| view.member(id)) else { return false };
    owners.any(|owner| owner.shard == target.shard)
}

fn evaluate_failure(context: &Context<'_>, ends: MigrationEnds, log: LogEntry<'_>) -> Option<StalledSlots> {
    let (member, entry) = log;
    if have_slots_left_source(context.view, ends, &entry.slots) {
        return None;
    }

    let now = member.snapshot.as_ref()?.server_time(context.view.wall_clock);
    let limits = context.limits;
    let updated_at = entry.updated_at.or(entry.requested_at);
    let is_old = updated_at.is_some_and(|at| now.seconds_since(at) > limits.migration_failed_seconds);
    if is_old {
        return None;
    }

    let is_new = entry.requested_at.is_none_or(|at| now.seconds_since(at) <= limits.migration_silent_seconds);
    let is_retrying = !entry.ended && entry.side == MigrationSide::Target;
    if is_retrying && is_new {
        return None;
    }

    let why = if entry.message.is_empty() {
        "no reason given"
    } else {
        entry.message.trim_end().trim_end_matches('.')
    };
    let retries = if is_retrying { " and is tried again" } else { "" };
    let description = format!("{member} reports that it failed{retries}: {why}");
    let slots = entry.slots.clone();
    Some(StalledSlots { ends, reason: "failed", slots, description, has_ended: !is_retrying })
}

/// Describes an atomic migration that has made no progress for `migration_silent_seconds`; `None` for any other. Times in the migration
/// log are compared with the server's clock, and not with the exporter's.
fn describe_silence(context: &Context<'_>, (member, entry): LogEntry<'_>) -> Option<String> {
    if !entry.is_open() || entry.server_state == WAITS_FOR_SAVE {
        return None;
    }

    let silent = match entry.updated_at {
        Some(at) if entry.side == MigrationSide::Source => {
            member.snapshot.as_ref()?.server_time(context.view.wall_clock).seconds_since(at)
        }
        _ => seconds_without_data(context, entry)?,
    };
    (silent > context.limits.migration_silent_seconds)
        .then(|| format!("{}, without any progress for {}", entry.server_state, format_seconds(silent)))
}

/// Seconds for which the target has received nothing, as far as observed. `None` if it replies and does not count received
/// bytes.
fn seconds_without_data(context: &Context<'_>, entry: &MigrationLogEntry) -> Option<f64> {
    let open = context.history.migrations.iter().find(|open| {
        open.mechanism == MigrationMechanism::Atomic
            && open.source == entry.source
            && open.slots == entry.slots
    })?;
    shows_progress(context, open).then_some(context.view.polled_at.seconds_since(open.progressed_at?))
}

/// Whether the exporter can tell if an atomic migration makes progress: its target counts the received bytes, or is down.
fn shows_progress(context: &Context<'_>, open: &OpenMigration) -> bool {
    let is_down = open.target.and_then(|id| context.view.member(id)).is_some_and(|target| !target.is_up());
    open.mechanism == MigrationMechanism::Atomic && (open.received_bytes.is_some() || is_down)
}

/// Why it is unknown whether a migration is silent: only its target shows progress, and has shown none since the first poll.
pub(super) fn find_silence_of_unknown_age(context: &Context<'_>) -> Option<String> {
    let is_timed =
        |entry: &MigrationLogEntry| entry.side == MigrationSide::Source && entry.updated_at.is_some();

    for open in context.history.migrations.iter().filter(|open| shows_progress(context, open)) {
        let source = open.source.and_then(|id| context.replying_node(id));
        let log = source.and_then(|source| source.snapshot.migration_log.as_ref().ok());
        if open.progressed_at.is_some_and(|at| may_be_older(context, at))
            && log.is_some_and(|log| !log.iter().any(is_timed))
        {
            return Some(
                "the target of an atomic migration has received nothing since the first poll".to_owned(),
            );
        }
    }
    None
}

/// Adds the steps that remove the cause and start a failed migration again: Valkey does that on the source, Redis on the target.
pub(super) fn add_remedy(
    context: &Context<'_>,
    ends: MigrationEnds,
    stalled: &[StalledSlots],
    finding: Finding,
) -> Finding {
    let slots = SlotSet::union_of(stalled.iter().filter(|part| part.has_ended).map(|part| &part.slots));
    let source = find_owner(context.view, &slots).or_else(|| context.view.member(ends.source?));
    let target = ends.target.and_then(|id| find_present_primary(context, id));
    let refusing = target.filter(|target| lacks_permission(target, stalled));
    let user = stalled.iter().find_map(|part| find_denied_user(&part.description));

    let is_valkey = context.replying_nodes().any(|node| node.text("valkey_version").is_some());
    let can_start = source.is_some() && target.is_some() && !slots.is_empty();
    let start_on_source = if can_start && is_valkey { source } else { None };
    let start_on_target = if can_start && !is_valkey { target } else { None };
    let to_inspect = if refusing.is_none() { [source, target] } else { [None, None] };

    finding
        .with_nodes(role::REFUSING, refusing)
        .with_nodes("ENDS", to_inspect.into_iter().flatten())
        .with_nodes(role::SOURCE, start_on_source)
        .with_nodes(role::TARGET, start_on_target)
        .with_word("TARGET_ID", target.map_or_else(String::new, |target| target.id.to_string()))
        .with_word("USER", quote_for_shell(user.unwrap_or("USER")))
        .with_word("RANGES", slots.to_range_arguments())
        .in_situation("atomic_migration_stopped")
}

/// Whether the target refused a command of the migration because its user has no permission. Valkey writes that into the log
/// of migrations only if the first command was refused.
fn lacks_permission(target: &Member, stalled: &[StalledSlots]) -> bool {
    let refused = target.snapshot.as_ref().and_then(|snapshot| snapshot.error_counts.get("NOPERM"));
    let has_refused = refused.is_some_and(|count| count > 0);
    let mut texts = stalled.iter().map(|part| &part.description);
    texts.any(|text| text.contains("NOPERM") || (text.contains("Failed to process command") && has_refused))
}
