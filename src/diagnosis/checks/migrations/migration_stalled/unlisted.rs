//! Atomic migrations whose log the exporter may not read: whether their targets receive data.
//!
//! Redis retries a failed migration until it is cancelled, so a failed one looks like one that receives no data. So does a migration
//! that only waits: a source sends slots to one target at a time, and only while it writes no RDB file. Several migrations in a row
//! look the same as one that fails and restarts again and again.

use super::{MigrationEnds, StalledSlots};
use crate::checks::framework::remembered::may_be_older;
use crate::checks::migrations::long_migrations::measure_migration;
use crate::checks::prelude::*;
use rce_cluster::model::migration::{MigrationMechanism, OpenMigration};

/// Finds the migrations that have had no data for too long. Also returns why that is unknown for other migrations, if there are such.
pub(super) fn find_stalled(context: &Context<'_>) -> (Vec<StalledSlots>, Option<String>) {
    let atomic =
        context.history.migrations.iter().filter(|open| open.mechanism == MigrationMechanism::Atomic);
    let unlisted = atomic.filter(|open| open.slots.is_empty()).collect_vec();

    let mut stalled = Vec::new();
    let mut unknown = None;
    for open in &unlisted {
        let may_wait = open.source.is_none() && unlisted.iter().any(|other| !is_silent(context, other));
        match find_unknown(context, open, may_wait) {
            Some(reason) => unknown = Some(format!("an atomic migration is running, and {reason}")),
            None if is_silent(context, open) => {
                let silent = format_seconds(seconds_without_data(context, open));
                let description =
                    format!("no data for {silent}. The exporter is not allowed to read which slots move");
                let ends = MigrationEnds { source: open.source, target: open.target };
                stalled.push(StalledSlots::new(ends, "silent", SlotSet::new(), description));
            }
            None => {}
        }
    }
    (stalled, unknown)
}

/// Why it is unknown whether a migration makes progress.
fn find_unknown(context: &Context<'_>, open: &OpenMigration, may_wait: bool) -> Option<String> {
    let target = open.target.and_then(|id| context.view.member(id));
    let is_silent = is_silent(context, open);
    let (seconds, _) = measure_migration(context, open);

    if context.is_first_poll() {
        return Some("whether it makes progress is not known on the first poll".to_owned());
    }
    let may_be_older = open.started_at.is_some_and(|first_seen| may_be_older(context, first_seen));
    if open.received_bytes.is_none() && target.is_none_or(Member::is_up) {
        return Some("no node that replies shows whether it receives data".to_owned());
    }
    if is_silent && open.progressed_at == open.started_at && is_source_saving(context, open) {
        return Some("its source writes an RDB file: it may begin to send only afterwards".to_owned());
    }
    if !is_silent && may_be_older && open.progressed_at == open.started_at {
        return Some("its target has received no data since the first poll".to_owned());
    }

    if is_silent && may_wait {
        let target = context.end_label(open.target);
        return Some(format!("{target} receives no data: it may wait for another migration to end"));
    }
    if !is_silent && seconds > context.limits.migration_stalled_seconds {
        let time = format_seconds(seconds);
        return Some(format!("that for {time}: without its log a restart after a failure does not show"));
    }
    None
}

/// Whether the source forked a process that writes a snapshot: to its RDB file, or to the target.
fn is_source_saving(context: &Context<'_>, open: &OpenMigration) -> bool {
    let source = open.source.and_then(|id| context.replying_node(id));
    source.and_then(|node| node.unsigned("rdb_bgsave_in_progress")) == Some(1)
}

fn is_silent(context: &Context<'_>, open: &OpenMigration) -> bool {
    seconds_without_data(context, open) > context.limits.migration_silent_seconds
}

/// Seconds for which the target has received nothing, as far as observed.
fn seconds_without_data(context: &Context<'_>, open: &OpenMigration) -> f64 {
    open.progressed_at.map_or(0.0, |at| context.view.polled_at.seconds_since(at))
}
