//! Primaries that have paused writes. Valkey 8.1 and later report that; for other servers see `trackers::requests`.

use crate::checks::failover::is_paused_by_series;
use crate::checks::prelude::*;
use crate::checks::{Note, format_redis_cli};

/// One finding for each owner of slots with paused writes. A pause that repeated handovers cause is left to `slots_flapping`.
pub(super) fn find_paused_owners(context: &Context<'_>) -> Vec<Finding> {
    let mut owners = owners_with_paused_writes(context);
    if context.is_code_enabled("slots_flapping") {
        owners.retain(|owner| !is_paused_by_series(context, owner));
    }

    owners.into_iter().map(|owner| build_finding(context, owner)).collect()
}

fn build_finding(context: &Context<'_>, owner: &Member) -> Finding {
    let millis = owner.info().and_then(|info| info.unsigned("paused_timeout_milliseconds"));
    let remaining = millis.map(|millis| millis as f64 / 1e3);
    let end =
        remaining.map_or_else(String::new, |seconds| format!(" for another {}", format_seconds(seconds)));
    let headline = format!(
        "Writes paused on {owner} by CLIENT PAUSE: writes to its {} hang{end}.",
        format_count(owner.slots.len(), "slot")
    );

    let clients = context.history.write_pauses.paused.get(&owner.id);
    Finding { title: Some("Paused writes"), ..Finding::new(Subject::node(owner), headline) }
        .in_situation(situation::WRITES_ARE_PAUSED)
        .with_optional_evidence("time_to_wait", remaining.map(Seconds))
        .with_optional_evidence("paused_clients", clients.copied().map(Count))
}

/// Returns why the check is unknown, if an owner looks paused and only the list of its clients in the next poll can confirm that.
pub(super) fn find_pending_list(context: &Context<'_>) -> Option<String> {
    let (id, _) =
        context.history.write_pauses.suspected.iter().find(|(_, suspicion)| suspicion.failure.is_none())?;
    Some(format!("the blocked clients of {} are not listed yet", context.label(*id)))
}

/// Builds the note about owners that look paused, but whose clients cannot be listed. It is not a finding, because idle workers that wait
/// in blocking commands look the same.
pub(in crate::checks) fn note_possible_pauses(context: &Context<'_>) -> Option<Note> {
    let mut suspects = Vec::new();
    for (id, suspicion) in &context.history.write_pauses.suspected {
        if let (Some(failure), Some(node)) = (suspicion.failure, context.replying_node(*id))
            && node.snapshot.count_pause_calls() != Some(0)
        {
            suspects.push((node, suspicion.clients, failure));
        }
    }

    let (first, _, failure) = suspects.first()?;
    let others = if suspects.len() > 1 { format!(" and {} more", suspects.len() - 1) } else { String::new() };
    let summary = format!(
        "writes may be paused on {first}{others}: nothing is written there, and clients are blocked. They may also be idle workers; {}",
        failure.describe_for_client_list()
    );

    let content = Finding::new(Subject::nodes(suspects.iter().map(|(node, ..)| node)), summary)
        .with_map("blocked_clients", suspects.iter().map(|(node, clients, _)| (node, Count(*clients))));
    let list = "CLIENT LIST TYPE normal  # blocked clients have b in flags";
    let shell_commands = vec![format_redis_cli(context, first.member, list)];
    Some(Note { code: "writes_may_be_paused", content, shell_commands })
}

/// The owners on which a client has paused writes, by INFO or by their blocked clients. The losing side of a split brain is left
/// out: it is paused on purpose.
fn owners_with_paused_writes<'a>(context: &Context<'a>) -> Vec<&'a Member> {
    let mut owners = context.view.owners().collect_vec();
    owners.retain(|owner| {
        context.history.write_pauses.is_paused_by_client(owner)
            && owner.slots.is_disjoint(&context.view.coverage.conflicting)
    });
    owners
}
