//! Primaries that have paused writes.

use crate::checks::prelude::*;

/// One finding for each owner of slots with paused writes.
pub(super) fn find_paused_owners(context: &Context<'_>) -> Vec<Finding> {
    context.view.owners().filter_map(|owner| find_paused_writes(context, owner)).collect()
}

/// The losing side of a split brain is paused on purpose.
fn find_paused_writes(context: &Context<'_>, owner: &Member) -> Option<Finding> {
    if owner.pause_reason()? != "client_pause" || !owner.slots.is_disjoint(&context.view.coverage.conflicting)
    {
        return None;
    }
    let remaining = owner.info()?.unsigned("paused_timeout_milliseconds")? as f64 / 1e3;
    let summary = format!(
        "Writes paused on {owner} by CLIENT PAUSE: those to its {} slots hang for another {}.",
        owner.slots.len(),
        format_seconds(remaining)
    );
    let finding = Finding::new(Subject::node(owner), summary).in_situation("writes_are_paused");
    Some(finding.with_evidence("time_to_wait", Seconds(remaining)))
}
