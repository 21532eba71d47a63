//! Messages wait in the send buffers of a node's cluster bus links, or get lost there. Any of these signs is a finding:
//!
//! - The node closes links because they exceed `cluster-link-sendbuf-limit`.
//! - Its pings keep waiting behind other messages.
//! - A buffer is close to that limit.
//! - Its buffers keep growing, which they can do without end if there is no limit (0, the default).
//!
//! Redis 6.2 has no limit and reports no buffers, so only the pings show the problem there. Messages for a peer that is frozen or cut off
//! do not count: see the tracker `bus_queues`.

use crate::checks::memory::find_slow_peer;
use crate::checks::prelude::*;
use rce_cluster::commands::CommandId;
use rce_cluster::model::formats::{capitalize, format_byte_rate};
use rce_trackers::bus_counters::BusCounter;
use rce_trackers::bus_queues::{BusQueue, count_closed_links};
use rce_trackers::counter_rates::Counter;

pub(in crate::checks) static CHECK: Check = check! {
    code: "bus_links_saturated",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Cluster bus saturated: messages between nodes wait in send buffers, or get lost.",
    question: Question::NodesConnected,
    evaluate: evaluate,
    sources: &[Source::Gossip, Source::Command(CommandId::ClusterLinks)],
    inputs.without_settings: Some(SettingsUse::new(
        "It finds cluster bus links that a node closes, that delay messages, or whose send buffers keep growing.",
    )),
    limits: &["bus_link_buffer_ratio"],
    metrics: &["node_bus_send_buffer_used_max_bytes"],
};

/// The lowest magnitude of a finding about lost messages. A buffer that only fills has its share of the limit as its magnitude.
const LOSS_MAGNITUDE: f64 = 4.0;
/// The lowest magnitude of a finding about late messages.
const DELAY_MAGNITUDE: f64 = 2.0;

/// The fullest send buffer of a node, and `cluster-link-sendbuf-limit`, in bytes.
#[derive(Clone, Copy)]
struct FullestBuffer {
    used: u64,
    limit: u64,
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let undecided = context.history.bus_queues.iter().find(|(_, queue)| queue.is_undecided);
    let reason = undecided.map(|(id, _)| {
        format!(
            "further polls must show whether messages keep waiting on the bus links of {}",
            context.label(*id)
        )
    });
    context.evaluate_counters(evaluate_node).or_unknown(reason)
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let queue = context.history.bus_queues.get(&node.member.id).copied().unwrap_or_default();
    let is_full = if queue.is_for_absent_peer { Some(false) } else { has_full_buffer(context, node) };
    let closed = context.previous.rate(node.index, node.snapshot, count_closed_links);

    let has_lasting_sign =
        queue.closed_links.is_some() || queue.late_ping.is_some() || queue.growth.is_some();
    if has_lasting_sign || is_full == Some(true) {
        return build_finding(context, node, &queue, is_full == Some(true))
            .with_evidence("closed", PerSecond(closed.unwrap_or(0.0)))
            .into();
    }

    if closed.is_none() && count_closed_links(node.snapshot).is_some_and(|count| count > 0) {
        return Unknown(format!("{node} has closed full bus links, and it is not known when"));
    }

    // If no user can be allowed to run CONFIG GET, the limit stays unknown. The node is then clear as long as it closes no links.
    let is_counter_enough = closed.is_some()
        && context.lacks_command(node, CommandId::ConfigGet)
        && !context.has_disabled_config(node);
    if is_full.is_none() && !is_counter_enough {
        return Unknown(format!("{node} does not report its bus links and their limit"));
    }
    Clear
}

/// Whether a send buffer is close to its limit; `None` if the replies do not show that.
fn has_full_buffer(context: &Context<'_>, node: Node<'_>) -> Option<bool> {
    let limit = match node.snapshot.bus_link_buffer_limit() {
        Some(limit) => limit,
        // The server has neither the setting nor its counter, so it is too old to have a limit.
        None if node.snapshot.settings.is_ok() && count_closed_links(node.snapshot).is_none() => 0,
        None => return None,
    };
    if limit == 0 {
        return Some(false);
    }

    let threshold =
        limit as f64 * context.choose_limit(Level::Fluctuating, context.limits.bus_link_buffer_ratio);
    if let Ok(links) = &node.snapshot.bus_links {
        return Some(links.buffer_used_max as f64 >= threshold);
    }

    // Before the first reply to CLUSTER LINKS, the memory of all links together may show that no single one can be full.
    let all_links = node.snapshot.bus_links_memory()? as f64;
    (all_links < threshold).then_some(false)
}

fn find_fullest_buffer(node: Node<'_>) -> Option<FullestBuffer> {
    let used = node.snapshot.bus_links.as_ref().ok()?.buffer_used_max;
    Some(FullestBuffer { used, limit: node.snapshot.bus_link_buffer_limit()? })
}

fn build_finding(context: &Context<'_>, node: Node<'_>, queue: &BusQueue, is_full: bool) -> Finding {
    let buffer = find_fullest_buffer(node);
    // While links are being closed, a full buffer is not named. It is full only for moments, so the alert text would keep changing.
    let full_buffer = if is_full && queue.closed_links.is_none() { buffer } else { None };
    let mut signs = list_signs(context, queue, full_buffer).into_iter();
    let worst = signs.next().unwrap_or_else(|| "its send buffers keep growing".to_owned());

    let mut finding =
        Finding::new(Subject::node(node.member), format!("Cluster bus saturated on {node}: {worst}."));
    for sign in signs {
        finding = finding.with_details(format!("{}.", capitalize(&sign)));
    }

    let needs_confirmation = queue.closed_links.is_none() && queue.late_ping.is_none();
    let finding = finding
        .with_details(describe_size(queue))
        .with_details(describe_harm(queue))
        .with_magnitude(measure_magnitude(queue, full_buffer))
        .with_fluctuation(needs_confirmation.then_some(Gauge))
        .with_optional_evidence("buffer_used", buffer.map(|buffer| Bytes(buffer.used)))
        .with_optional_evidence("buffer_limit", buffer.map(|buffer| Bytes(buffer.limit)))
        .with_evidence("limit_ratio", Ratio(context.limits.bus_link_buffer_ratio))
        .with_optional_evidence("links_memory", queue.bytes.map(Bytes))
        .with_optional_evidence("growth_bytes_per_second", queue.growth.map(|rate| Bytes(rate as u64)))
        .with_optional_evidence("ping_wait", queue.late_ping.map(|ping| Seconds(ping.seconds)))
        .with_optional_evidence("closed_links", queue.closed_links.map(|links| Count(links.count)));
    with_steps(context, node, queue, finding)
}

/// The signs of saturation other than growth, the worst first. Each is a clause.
fn list_signs(context: &Context<'_>, queue: &BusQueue, full_buffer: Option<FullestBuffer>) -> Vec<String> {
    let mut signs = Vec::new();
    if let Some(links) = queue.closed_links {
        let count = format_count_with(links.count, "link was", "links were");
        let span = format_seconds(links.seconds + context.interval.as_secs_f64());
        signs.push(format!("{count} closed with a full send buffer within {span}"));
    }
    if let Some(ping) = queue.late_ping {
        signs.push(format!(
            "a ping to {} has waited for {}",
            context.label(ping.peer),
            format_seconds(ping.seconds)
        ));
    }
    if let Some(FullestBuffer { used, limit }) = full_buffer {
        signs.push(format!("the fullest send buffer has {} of {}", format_bytes(used), format_bytes(limit)));
    }
    signs
}

/// A sentence about the memory of the links; empty if they are nearly idle.
fn describe_size(queue: &BusQueue) -> String {
    let Some(bytes) = queue.bytes else { return String::new() };
    let growth = queue.growth.map(|rate| format!(", and grow by {}", format_byte_rate(rate)));
    format!("The links hold {}{}.", format_bytes(bytes), growth.unwrap_or_default())
}

fn describe_harm(queue: &BusQueue) -> &'static str {
    if queue.closed_links.is_some() {
        "A closed link loses its waiting messages, including those for subscribers."
    } else if queue.late_ping.is_some() {
        "Messages for subscribers on that node take the same link."
    } else {
        ""
    }
}

fn measure_magnitude(queue: &BusQueue, full_buffer: Option<FullestBuffer>) -> f64 {
    if let Some(links) = queue.closed_links {
        return LOSS_MAGNITUDE + links.count as f64;
    }
    if let Some(ping) = queue.late_ping {
        return (DELAY_MAGNITUDE + ping.seconds / 60.0).min(LOSS_MAGNITUDE);
    }
    full_buffer.map_or(0.0, |buffer| buffer.used as f64 / buffer.limit as f64)
}

/// Selects the steps by the links that are slow, and by the kind of messages that the node sends.
fn with_steps(context: &Context<'_>, node: Node<'_>, queue: &BusQueue, finding: Finding) -> Finding {
    let rates = context.history.counter_rates.get(node.index);
    let is_publishing = rates.is_some_and(|rates| rates.bus.get(BusCounter::Publishes) > 0.0);
    let published = context.rate_of_last_minute(node, Counter::PublishedMessages);
    let is_sharded = !is_publishing && published.is_some_and(|rate| rate > 0.0);
    let finding = finding
        .with_nodes("PUBLISHER", is_publishing.then_some(node.member))
        .with_nodes("SHARDED", is_sharded.then_some(node.member));

    let peer = match queue.late_ping {
        Some(ping) if ping.late_peers == 1 => context.view.member(ping.peer),
        Some(_) => None,
        None => find_slow_peer(context, node),
    };
    match peer {
        Some(peer) => finding.with_nodes("PEER", [peer]).in_situation("one_peer_is_slow"),
        None => finding.in_situation("all_peers"),
    }
}
