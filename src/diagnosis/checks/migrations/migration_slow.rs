//! Slots have been open for longer than the limit, and keys still move. If none do, `migration_stalled` fires instead.
//!
//! A resharding moves slot after slot, each for a moment: many slots in turn are not slow. If only the number of atomic
//! migrations is known (Redis 8.4 and later, without permission to read the log), a migration cannot be recognised in the
//! next poll: the result is unknown while they run.

use super::long_migrations::{LongMigrations, find_long_migrations, is_age_unknown, measure_migration};
use super::migrate_calls::{add_failure, find_stall_cause};
use crate::checks::prelude::*;
use rce_cluster::model::formats::capitalize;

pub(in crate::checks) static CHECK: Check = check! {
    code: "migration_slow",
    severity: Severity::P3,
    hold: seconds(0),
    summary: "Slow slot migration: keys still move, but slots have been open for too long.",
    evaluate: evaluate,
    limits: &["migration_slow_seconds"],
    metrics: &["migration_oldest_start_timestamp_seconds"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let slow = find_long_migrations(context, context.limits.migration_slow_seconds, false);
    let open = &context.history.migrations;
    let limit = context.limits.migration_slow_seconds;
    let may_be_slow =
        open.iter().any(|open| is_age_unknown(context, open) && measure_migration(context, open).0 <= limit);

    if !slow.is_empty() {
        CheckState::from_findings(slow.into_iter().map(|slow| build_finding(context, slow)))
    } else if open.iter().any(|open| open.slots.is_empty()) {
        Unknown("an atomic migration is running, and the exporter may not read its log".to_owned())
    } else if may_be_slow {
        Unknown("slots were open in the first poll, and it is not known for how long".to_owned())
    } else {
        Clear
    }
}

fn build_finding(context: &Context<'_>, slow: LongMigrations<'_>) -> Finding {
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
    let headline = format!("Slot migration from {} to {} open for {at_least}{age}.", ends[0], ends[1]);
    let limit = format_seconds(context.limits.migration_slow_seconds);
    let details = format!("That is more than {limit}, for slots {}.{left}{failed}", slots.abbreviate());

    let mechanism = open.first().map_or("", |open| open.mechanism.as_str());
    let finding = Finding::new(Subject::slots(slots.clone(), ends.clone()), headline)
        .with_details(details)
        .with_magnitude(longest)
        .with_evidence("slots", slots.clone())
        .with_evidence("source", &ends[0])
        .with_evidence("target", &ends[1])
        .with_evidence("mechanism", mechanism)
        .with_evidence("open_for", Seconds(longest))
        .with_evidence("limit", Seconds(context.limits.migration_slow_seconds))
        .with_optional_evidence("keys_remaining", keys.map(Count))
        .with_nodes(role::SOURCE, source.and_then(|id| context.view.member(id)))
        .with_word("SLOT", slots.iter().next().unwrap_or_default())
        .in_situation(mechanism);

    match cause.and_then(|cause| cause.failure) {
        Some(failure) => add_failure(context, failure, finding).in_situation("migrate_has_failed"),
        None => finding,
    }
}
