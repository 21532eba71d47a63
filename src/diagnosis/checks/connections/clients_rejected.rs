//! Clients arrive at a node and are not served: within the last minute it has closed connections for their memory
//! (`evicted_clients`) or for the limit of one buffer, or has refused reads as a replica without a link (MASTERDOWN). `clients_near_limit` reports rejected
//! connections.

use std::time::Duration;

use crate::checks::prelude::*;
use rce_trackers::counter_rates::Counter;

pub(in crate::checks) static CHECK: Check = check! {
    code: "clients_rejected",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Clients rejected: a node closes their connections or refuses their reads.",
    question: Question::ApplicationsServed,
    evaluate: |context| context.evaluate_counters(evaluate_node),
    hurts_clients: true,
    metrics: &["node_clients_evicted_total", "node_client_output_buffer_disconnections_total"],
    uncounted_harm: UncountedHarm::AtRisk,
};

/// The time in which closed connections are compared with full syncs. It covers the minute of their rate.
const COMPARED_TIME: Duration = minutes(2);

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let Some(evicted) = context.rate_of_last_minute(node, Counter::EvictedClients) else {
        return Unknown(format!("the counters of {node} cannot be compared with an earlier poll"));
    };

    if evicted > 0.0 {
        let headline = format!(
            "{evicted:.2} connections/s closed by {node}: their buffers exceed its maxmemory-clients."
        );
        return Finding::new(Subject::node(node.member), headline)
            .with_magnitude(evicted)
            .in_situation("buffers_exceed_the_limit")
            .with_evidence("evicted", PerSecond(evicted))
            .with_optional_evidence("limit", node.setting("maxmemory-clients"))
            .into();
    }

    if let Some(closed) =
        context.rate_of_last_minute(node, Counter::BufferDisconnections).filter(|closed| *closed > 0.0)
    {
        let headline = format!("{closed:.2} connections/s closed by {node}.");
        let details = "Their replies or requests exceed the limit of a buffer.";
        return Finding {
            caused_by: may_be_replicas(context, node).then_some("resync_loop"),
            ..Finding::new(Subject::node(node.member), headline)
        }
        .with_details(details)
        .with_magnitude(closed)
        .in_situation("one_buffer_exceeds_its_limit")
        .with_evidence("closed", PerSecond(closed))
        .with_optional_evidence("limit", node.setting("client-output-buffer-limit"))
        .into();
    }

    // A replica without a link also refuses the commands of this exporter and the PINGs of other tools, so a rate that low is ignored.
    let own = context.rate_of_last_minute(node, Counter::ExporterCommands).unwrap_or(0.0);
    let Some(refused) = context
        .rate_of_last_minute(node, Counter::MasterDownReplies)
        .filter(|refused| *refused > own.max(1.0))
    else {
        return Clear;
    };

    let headline = format!(
        "{refused:.1} commands/s refused by replica {node} with MASTERDOWN: it has no link to its primary."
    );
    Finding::new(Subject::node(node.member), headline)
        .with_magnitude(refused)
        .in_situation("replica_has_no_link")
        .with_evidence("refused", PerSecond(refused))
        .into()
}

/// Whether the connections that a primary has lately closed for their output buffer may all be those of its replicas. Each replica returns
/// with a full sync, and the last of these may not have begun yet.
fn may_be_replicas(context: &Context<'_>, node: Node<'_>) -> bool {
    let mut closed = 0u64;
    let mut full_syncs = 0u64;
    for syncs in context.history.full_syncs.iter().filter(|syncs| syncs.shard == node.member.shard) {
        if context.view.polled_at.duration_since(syncs.seen_at) <= COMPARED_TIME {
            closed = closed.saturating_add(syncs.buffer_disconnections);
            full_syncs = full_syncs.saturating_add(syncs.count);
        }
    }

    let replicas = context.view.followers(node.member.id).count() as u64;
    closed > 0 && closed <= full_syncs.saturating_add(replicas) && replicas > 0
}
