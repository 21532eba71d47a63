//! Measures for how long slots have been open, and for how long none of their keys has moved. Reported by `migration_slow` and
//! `migration_stalled`.

use crate::checks::framework::remembered::may_be_older;
use crate::checks::prelude::*;
use rce_cluster::model::error_codes::TRYAGAIN;
use rce_cluster::model::migration::{MigrationMechanism, OpenMigration};
use rce_trackers::requests::is_idle;

/// The migrations from one node to another that have been open for too long.
#[derive(Default)]
pub(in crate::checks) struct LongMigrations<'a> {
    /// The migrations; at least one.
    pub(in crate::checks) all: Vec<&'a OpenMigration>,
    pub(in crate::checks) slots: SlotSet,
    /// Seconds for which the oldest migration has been open.
    pub(in crate::checks) seconds: f64,
}

/// Groups the migrations for which `is_reported` holds by their source and target.
pub(super) fn find_long_migrations<'a>(
    context: &Context<'a>,
    is_reported: impl Fn(&OpenMigration) -> bool,
) -> Vec<LongMigrations<'a>> {
    let mut by_ends: BTreeMap<_, LongMigrations<'a>> = BTreeMap::new();
    for open in context.history.migrations.iter().filter(|open| !open.slots.is_empty() && !open.is_left_over)
    {
        if is_reported(open) {
            let (seconds, _) = measure_migration(context, open);
            let long = by_ends.entry((open.source, open.target)).or_default();
            long.all.push(open);
            long.slots = long.slots.union(&open.slots);
            long.seconds = long.seconds.max(seconds);
        }
    }
    by_ends.into_values().collect()
}

/// Returns the seconds for which a migration has been open, and whether it has stalled. It has stalled if requests fail, or if it is
/// open for too long and no key has moved for too long.
///
/// The second condition needs key counts that show the progress. So it holds neither for an atomic migration, nor for a migration
/// whose progress is unknown.
pub(super) fn measure_migration(context: &Context<'_>, migration: &OpenMigration) -> (f64, bool) {
    let open = migration.started_at.map_or(0.0, |at| context.view.polled_at.seconds_since(at));
    let stalled = migration.mechanism == MigrationMechanism::SetSlot
        && open > context.limits.migration_stalled_seconds
        && measure_pause(context, migration) > context.limits.migration_idle_seconds
        && !is_progress_unknown(context, migration);
    (open, stalled || find_failing_requests(context, migration).is_some())
}

/// Returns the seconds for which no key has moved from the source of a migration to its target. The keys of other slots count, too, because
/// a tool may open many slots at once, and then empty one after the other.
pub(super) fn measure_pause(context: &Context<'_>, migration: &OpenMigration) -> f64 {
    let mut transfers = context.history.transfers.running.iter();
    let transfer =
        transfers.find(|it| Some(it.source) == migration.source && Some(it.target) == migration.target);
    let moved_at = migration.progressed_at.max(transfer.and_then(|transfer| transfer.moved_at));
    moved_at.map_or(0.0, |at| context.view.polled_at.seconds_since(at))
}

/// The requests per second that get `TRYAGAIN`, if they have done so for a minute in which the migration made no progress.
pub(super) fn find_failing_requests(context: &Context<'_>, migration: &OpenMigration) -> Option<f64> {
    let ends = [migration.source, migration.target].into_iter().filter_map(|id| context.view.index_of(id?));
    let redirects = ends.filter_map(|index| context.history.requests.get(index)?.redirects);
    let rate =
        redirects.filter(|it| it.code == TRYAGAIN).map(|it| it.mean_rate).reduce(|one, other| one + other)?;
    is_idle(migration, context.view).then_some(rate)
}

/// Whether a migration by SETSLOT was open in the first poll already, so that it may have been open for long.
pub(super) fn is_age_unknown(context: &Context<'_>, migration: &OpenMigration) -> bool {
    migration.mechanism == MigrationMechanism::SetSlot
        && migration.started_at.is_none_or(|first_seen| may_be_older(context, first_seen))
}

/// Whether a migration by SETSLOT may move keys that are not counted: its source has several databases, or refuses to
/// count the keys of a slot.
pub(super) fn is_progress_unknown(context: &Context<'_>, migration: &OpenMigration) -> bool {
    let source = migration.source.and_then(|id| context.replying_node(id));
    migration.mechanism == MigrationMechanism::SetSlot
        && source.is_some_and(|node| {
            migration.keys_remaining.is_none() || node.snapshot.has_keys_in_other_databases()
        })
}
