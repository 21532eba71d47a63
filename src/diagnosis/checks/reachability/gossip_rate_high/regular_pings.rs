//! Many pings that the node timeout or the number of nodes explains. The limits of the check allow for both, so this is a note.

use crate::checks::Note;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::DEFAULT_NODE_TIMEOUT;
use rce_cluster::model::formats::format_number;
use rce_trackers::counter_rates::Counter;

/// Messages per second of one node from which a low node timeout gets a note. Six nodes reach it with a timeout of one second.
const MIN_RATE_FOR_TIMEOUT: f64 = 15.0;

/// Messages per second of one node from which the size of the cluster gets a note. With the default timeout, that takes several
/// hundred nodes.
const MIN_RATE_FOR_SIZE: f64 = 50.0;

/// Whether the node timeout is so low that nodes send at least twice as many bus messages as with the default.
fn has_low_timeout(context: &Context<'_>) -> bool {
    let view = context.view;
    view.max_bus_message_rate(context.node_timeout()) >= 2.0 * view.max_bus_message_rate(DEFAULT_NODE_TIMEOUT)
}

/// Explains, in a clause, why a stable cluster sends many bus messages: it has a low node timeout, or many nodes.
pub(super) fn describe_regular_pings(context: &Context<'_>) -> String {
    let timeout = context.node_timeout();
    let cause = if has_low_timeout(context) {
        format!("cluster-node-timeout is only {:.0} ms", timeout * 1000.0)
    } else {
        format!("the cluster has {} nodes", context.view.members.len())
    };
    format!("{cause}, and a node pings each peer after half of the node timeout")
}

/// The note about the node with most messages, if the timeout or the size of the cluster explains them.
pub(in crate::checks) fn note_regular_pings(context: &Context<'_>) -> Option<Note> {
    let timeout = context.view.known_node_timeout()?;
    let bound = context.view.max_bus_message_rate(timeout);

    let rates = context
        .replying_nodes()
        .filter_map(|node| Some((node, context.rate_of_last_minute(node, Counter::GossipMessages)?)));
    let (node, rate) = rates.filter(|(_, rate)| *rate <= bound).max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    let min_rate = if has_low_timeout(context) { MIN_RATE_FOR_TIMEOUT } else { MIN_RATE_FOR_SIZE };
    if rate <= min_rate {
        return None;
    }

    let summary = format!(
        "{node} sends {} bus messages/s, because {}. A higher cluster-node-timeout on all nodes lowers the rate, and \
         delays failovers",
        format_number(rate),
        describe_regular_pings(context)
    );

    let content = Finding::new(Subject::node(node.member), summary)
        .with_evidence("rate", PerSecond(rate))
        .with_evidence("nodes", Count(context.view.members.len() as u64))
        .with_evidence("node_timeout", Seconds(timeout));
    Some(Note { code: "pings_load_bus", content, shell_commands: Vec::new() })
}
