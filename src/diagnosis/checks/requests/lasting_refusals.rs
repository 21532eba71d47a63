//! Reports requests that a node keeps refusing because of its state, such as LOADING or BUSY, if `commands_refused` does not page for them.
//! Loading and syncing are normal, but become a problem when applications get errors from them.

use super::failure_causes::find_requests;
use super::refusal_rates::list_paged_refusals;
use crate::checks::framework::remembered::may_be_older;
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_number;
use rce_cluster::model::time::MonotonicTime;

/// The seconds for which refusals must last before they are reported. A single refusal stays in the recent rates for 15 to 20 seconds, and
/// must not be enough.
const MIN_SECONDS: f64 = 24.0;

struct LastingRefusals {
    /// The most frequent error code.
    code: &'static str,
    /// Refusals with this code per second.
    rate: f64,
    /// When the first refusals with any code began.
    since: MonotonicTime,
}

/// Finds the ongoing refusals of a node for which `commands_refused` does not page. Returns `None` if the shard has no working primary,
/// because other checks report that.
fn find_refusals(context: &Context<'_>, node: Node<'_>) -> Option<LastingRefusals> {
    let view = context.view;
    let requests = find_requests(context, node)?;
    let refusals = requests.refusing_since.iter();
    let unpaged =
        refusals.filter(|(code, _)| list_paged_refusals(context, node).all(|(paged, _)| paged != *code));
    let &(code, _) = unpaged.clone().next()?;
    let since = unpaged.map(|(_, since)| *since).min()?;
    let rate = requests.recent.as_ref()?.failed_with(code);

    let owner = view.primary_of(node.member).unwrap_or(node.member);
    if !owner.owns_slots() || view.find_signs(owner).is_uncovered {
        return None;
    }

    // The recent rates still contain refusals for a moment after an outage, so the node's current state must confirm them.
    let has_ended = match code {
        "CLUSTERDOWN" => !view.find_signs(node.member).is_refusing,
        _ => node.member.is_primary() && code != "BUSY",
    };
    if has_ended {
        return None;
    }
    Some(LastingRefusals { code, rate, since })
}

/// Why the check cannot be clear: a node has refused requests since the exporter first measured them.
pub(super) fn find_refusals_of_unknown_age(context: &Context<'_>) -> Option<String> {
    let node = context.replying_nodes().find(|node| {
        find_refusals(context, *node).is_some_and(|LastingRefusals { since, .. }| {
            may_be_older(context, since.minus(context.interval * 2))
        })
    })?;
    Some(format!("{node} refuses requests, and it is not known since when"))
}

pub(super) fn find_lasting_refusals(context: &Context<'_>, node: Node<'_>) -> Option<Finding> {
    let LastingRefusals { code, rate, since } = find_refusals(context, node)?;
    if context.view.polled_at.seconds_since(since) < MIN_SECONDS {
        return None;
    }

    let (details, situation, caused_by) = match code {
        "BUSY" => ("That is because long scripts block it.", "scripts_block_the_node", None),
        "LOADING" => ("It is loading its keys.", "replica_refuses_reads", None),
        "MASTERDOWN" => ("It is not in sync with its primary.", "replica_refuses_reads", None),
        "CLUSTERDOWN" => ("It reports cluster_state:fail.", "replica_refuses_reads", Some("node_failed")),
        _ => ("", "replica_refuses_reads", None),
    };

    let role = if node.member.is_primary() { "Primary" } else { "Replica" };
    let headline = format!("{role} {node} refuses {} requests/s with {code}.", format_number(rate));
    let finding = Finding { caused_by, ..Finding::new(Subject::node(node.member), headline) }
        .with_details(details)
        .with_magnitude(rate)
        .with_fluctuation(Fluctuation::Errors)
        .in_situation(situation)
        .with_nodes(role::PRIMARY, context.view.primary_of(node.member))
        .with_map("errors", [(code, PerSecond(rate))]);
    Some(finding)
}
