//! Slots have been open for longer than the limit, or their keys have stopped moving. The second case has the steps of
//! `migration_stalled`, which fires instead when it has lasted for long.
//!
//! A resharding moves slot after slot, each for a moment: many slots in turn are not slow. If only the number of atomic
//! migrations is known (Redis 8.4 and later, without permission to read the log), a migration cannot be recognised in the
//! next poll: the result is unknown while they run.

use super::long_migrations::{
    LongMigrations, find_long_migrations, is_age_unknown, is_progress_unknown, measure_migration,
    measure_pause,
};
use super::migrate_calls::{add_failure, find_stall_cause};
use super::migration_stalled::{MigrationEnds, add_closing_steps};
use crate::checks::node_states::with_absent_nodes_of_its_shards;
use crate::checks::prelude::*;
use rce_cluster::model::formats::capitalize;
use rce_cluster::model::migration::{MigrationMechanism, OpenMigration};

pub(in crate::checks) static CHECK: Check = check! {
    code: "migration_slow",
    severity: Severity::P3,
    hold: seconds(0),
    summary: "Slow slot migration: slots have been open for too long, or their keys have stopped moving.",
    question: Question::OnePrimaryPerSlot,
    evaluate: evaluate,
    steps.shares_steps_of: Some("migration_stalled"),
    limits: &["migration_idle_seconds", "migration_slow_seconds"],
    metrics: &["migration_oldest_start_timestamp_seconds"],
};

/// Seconds without a moved key after which a migration has stopped. A throttled tool that moves one key a minute stays below that.
const STOPPED_SECONDS: f64 = 75.0;

/// The share of `migration_idle_seconds` that replaces [`STOPPED_SECONDS`] if it is longer, for tools that are known to pause for long.
const STOPPED_SHARE: f64 = 0.25;

#[derive(Clone, Copy, PartialEq, Eq)]
enum MigrationState {
    /// The slots have not been open for long, or `migration_stalled` reports them.
    Unreported,
    Slow,
    Stopped,
    /// No key was seen to move, but a node does not reply or does not count all keys.
    Unobserved,
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let mut findings = Vec::new();
    for state in [MigrationState::Stopped, MigrationState::Slow] {
        let long = find_long_migrations(context, |open| find_state(context, open) == state);
        findings.extend(long.into_iter().map(|long| build_finding(context, long, state)));
    }

    let open = &context.history.migrations;
    let limit = context.limits.migration_slow_seconds;
    let may_be_slow =
        open.iter().any(|open| is_age_unknown(context, open) && measure_migration(context, open).0 <= limit);

    if !findings.is_empty() {
        CheckState::from_findings(findings)
    } else if open.iter().any(|open| open.slots.is_empty()) {
        Unknown("an atomic migration is running, and the exporter may not read its log".to_owned())
    } else if may_be_slow {
        Unknown("slots were open in the first poll, and it is not known for how long".to_owned())
    } else if open.iter().any(|open| find_state(context, open) == MigrationState::Unobserved) {
        Unknown("slots are open, and the replies do not show whether their keys move".to_owned())
    } else {
        Clear
    }
}

fn find_state(context: &Context<'_>, open: &OpenMigration) -> MigrationState {
    let (seconds, is_stalled) = measure_migration(context, open);
    if is_stalled || open.is_left_over {
        return MigrationState::Unreported;
    }

    let is_long = seconds > context.limits.migration_slow_seconds;
    let has_paused = open.mechanism == MigrationMechanism::SetSlot
        && measure_pause(context, open) > choose_max_pause(context);
    if !has_paused {
        return if is_long { MigrationState::Slow } else { MigrationState::Unreported };
    }
    if is_progress_unknown(context, open) {
        return if is_long { MigrationState::Slow } else { MigrationState::Unobserved };
    }

    match is_open_on_both_nodes(context.view, open) {
        Some(true) => MigrationState::Stopped,
        Some(false) => MigrationState::Unreported,
        None => MigrationState::Unobserved,
    }
}

/// The longest pause of a migration that has not stopped, in seconds.
fn choose_max_pause(context: &Context<'_>) -> f64 {
    let idle = context.limits.migration_idle_seconds;
    (idle * STOPPED_SHARE).max(STOPPED_SECONDS).min(idle)
}

/// Whether source and target both show the slot as open; `None` if one does not reply, such as a source that sends a large key.
fn is_open_on_both_nodes(view: &ClusterView, open: &OpenMigration) -> Option<bool> {
    let shows_slot = |id: Option<NodeId>| {
        let table = view.replying_node(id?)?.member.cluster_nodes()?;
        Some(table.open_slots.iter().any(|shown| open.slots.contains(shown.slot)))
    };
    Some(shows_slot(open.source)? && shows_slot(open.target)?)
}

fn build_finding(context: &Context<'_>, slow: LongMigrations<'_>, state: MigrationState) -> Finding {
    let LongMigrations { all: open, slots, seconds: longest } = slow;
    let (source, target) = open.first().map_or((None, None), |open| (open.source, open.target));
    let ends = [context.end_label(source), context.end_label(target)];
    let keys: Option<u64> = open.iter().filter_map(|open| open.keys_remaining).reduce(u64::saturating_add);
    let left = keys
        .map_or(String::new(), |keys| format!(" {} left.", format_count_with(keys, "key is", "keys are")));

    // A failed MIGRATE is already named here, because it is known long before the migration counts as stalled.
    let cause = find_stall_cause(context, source, target, &slots).filter(|cause| cause.failure.is_some());
    let failed = cause.as_ref().map_or(String::new(), |cause| format!(" {}.", capitalize(&cause.words)));
    let at_least = if open.iter().any(|open| is_age_unknown(context, open)) { "at least " } else { "" };
    let age = format_seconds(longest);
    let limit = context.limits.migration_slow_seconds;
    let pause = open.iter().map(|open| measure_pause(context, open)).fold(f64::INFINITY, f64::min);
    let [from, to] = &ends;
    let listed = slots.abbreviate();

    let subject = Subject::slots(slots.clone(), ends.clone());
    let finding = if state == MigrationState::Stopped {
        let headline = format!(
            "Slot migration stopped: no key has moved from {from} to {to} for {}.",
            format_seconds(pause)
        );
        let noun = choose_form(slots.len(), "Slot", "Slots");
        let verb = choose_form(slots.len(), "has", "have");
        Finding { title: Some("Slot migration stopped"), ..Finding::new(subject, headline) }
            .with_details(format!("{noun} {listed} {verb} been open for {at_least}{age}.{left}{failed}"))
            .with_evidence("idle_for", Seconds(pause))
    } else {
        Finding::new(subject, format!("Slot migration from {from} to {to} open for {at_least}{age}."))
            .with_details(format!(
                "That is more than {}, for slots {listed}.{left}{failed}",
                format_seconds(limit)
            ))
    };

    let mechanism = open.first().map_or("", |open| open.mechanism.as_str());
    let finding = finding
        .with_magnitude(longest)
        .with_evidence("slots", slots.clone())
        .with_evidence("source", from)
        .with_evidence("target", to)
        .with_evidence("mechanism", mechanism)
        .with_evidence("open_for", Seconds(longest))
        .with_evidence("limit", Seconds(limit))
        .with_optional_evidence("keys_remaining", keys.map(Count));

    let failure = cause.and_then(|cause| cause.failure);
    if state == MigrationState::Stopped {
        let finding = add_closing_steps(context, MigrationEnds { source, target }, &slots, failure, finding);
        return with_absent_nodes_of_its_shards(context, finding);
    }

    let finding = finding
        .with_nodes(role::SOURCE, source.and_then(|id| context.view.member(id)))
        .with_word("SLOT", slots.iter().next().unwrap_or_default());
    match failure {
        Some(failure) => add_failure(context, failure, finding).in_situation("migrate_has_failed"),
        None => finding.in_situation(mechanism),
    }
}
