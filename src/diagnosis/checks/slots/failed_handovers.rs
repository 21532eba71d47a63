//! A handover pauses writes for a moment, which is no finding. That ends when three handovers in ten minutes change no role.

use crate::checks::framework::remembered::find_failed_handovers;
use crate::checks::prelude::*;
use rce_cluster::shard::{link_down_reason, replicas_of};

const MIN_FAILED: u64 = 3;

/// The finding for an owner of slots whose handovers keep failing.
pub(super) fn find_repeated_handovers(context: &Context<'_>, owner: &Member) -> Option<Finding> {
    let failed = find_failed_handovers(context, owner.id).filter(|failed| failed.count >= MIN_FAILED)?;
    let requests = replicas_of(context.view, owner)
        .filter_map(|it| Some((it.cluster_info()?.count_handover_requests(), it)));
    let replica =
        requests.filter(|(count, _)| *count > 0).max_by_key(|(count, _)| *count).map(|(_, replica)| replica);

    let headline = format!(
        "{} manual failovers have timed out since {} on {owner}.",
        failed.count,
        context.view.format_time(failed.first_at)
    );
    let mut details = "Each has paused its writes for seconds.".to_owned();
    if let Some(replica) = replica {
        let why = link_down_reason(replica).map(|why| format!(", and {why}")).unwrap_or_default();
        details += &format!(" {replica} gets CLUSTER FAILOVER{why}.");
    }

    let finding = Finding::new(Subject::shard(&owner.shard), headline)
        .with_details(details)
        .in_situation("handovers_time_out")
        .with_nodes(role::NODE, [owner])
        .with_nodes(role::REPLICA, replica)
        .with_evidence("slots", owner.slots.clone())
        .with_evidence("gaps", Count(failed.count))
        .with_list("owners", [owner])
        .with_evidence("last_at", context.time(failed.last_at));
    Some(Finding { title: Some("Failed handovers"), first_event_at: Some(failed.first_at), ..finding })
}
