//! A node sends many more cluster bus messages than the size of the cluster and its node timeout explain, or more than these
//! explain and than an absolute limit.
//!
//! With N nodes and a node timeout of T seconds, a node sends at most 2·(1 + 2(N−1)/T) messages per second; a healthy
//! cluster sends 0.4 to 0.8 of that. Messages that applications publish do not count. The evidence lists them separately,
//! and also the types that show instability: fail, failover authorisations, updates. Rates cover the last minute, since an
//! election or a MEET causes a short burst. Nodes in a reshard are not evaluated: each moved slot is announced to all peers.

use crate::checks::prelude::*;
use crate::trackers::counter_rates::Counter;

pub(in crate::checks) static CHECK: Check = check! {
    code: "gossip_rate_high",
    severity: Severity::P3,
    hold: minutes(30),
    summary: "High gossip rate: a node sends more cluster bus messages than a stable cluster needs.",
    evaluate: |context| context.evaluate_counters(evaluate_node),
    sources: &[Source::Gossip],
    min_clear_time: minutes(10),
    without_settings: Some(SettingsUse {
        still_finds: "It finds a high rate of cluster bus messages if the rate is above the threshold \
                      `limits.gossip_messages_per_second`.",
        unknown_when: "Whenever it finds no problem, unless you have set \
                       `service_facts.node_timeout_seconds` in the exporter's configuration.",
        is_clear_a_guess: |view| view.known_node_timeout().is_none(),
    }),
};

/// Seconds that a rate covers at most, without the time between two polls.
const RATE_SECONDS: f64 = 65.0;

/// Whether a node gave or received slots in the time that its rate covers.
fn has_moved_slots(context: &Context<'_>, node: Node<'_>) -> bool {
    let window = RATE_SECONDS + context.interval.as_secs_f64();
    context.history.reshards.iter().any(|reshard| {
        context.view.polled_at.seconds_since(reshard.progressed_at) <= window
            && reshard.involves(&node.member.label)
    })
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let Some(rate) = context.rate_of_last_minute(node, Counter::GossipMessages) else {
        return Unknown(format!(
            "{node} was not observed for long enough to compute its rate of bus messages"
        ));
    };
    let limits = context.limits;
    let (nodes, timeout) = (context.view.members.len(), context.node_timeout());
    let bound = context.view.max_bus_message_rate(timeout);
    let limit = (bound * limits.gossip_factor).min(limits.gossip_messages_per_second.max(bound));
    if rate <= limit {
        return Clear;
    }
    if has_moved_slots(context, node) {
        return Unknown(format!("{node} takes part in a reshard, which may explain its bus messages"));
    }
    if context.view.known_node_timeout().is_none() && rate <= limits.gossip_messages_per_second {
        return Unknown(format!(
            "{node} sends {rate:.1} bus messages/s, and no node reports its cluster-node-timeout, which may explain them"
        ));
    }
    let critical = rate > limits.gossip_messages_critical_per_second;
    let summary = format!(
        "{rate:.1} bus messages/s from {node}, more than {limit:.1}/s{}; {} with a node timeout of \
         {timeout:.0} s {} {bound:.1}/s.",
        if critical { " (critical)" } else { "" },
        format_count(nodes, "node"),
        choose_form(nodes, "explains", "explain")
    );
    let published = context.rate_of_last_minute(node, Counter::PublishedMessages);
    let topology_changes = context.rate_of_last_minute(node, Counter::TopologyMessages);
    // Half of what the size of the cluster does not explain.
    let is_changing = topology_changes.unwrap_or(0.0) > (rate - bound) / 2.0;
    let latest = context.previous.rate(node.index, node.snapshot, |snapshot| {
        snapshot.cluster_info.as_ref().ok()?.gossip_messages_sent()
    });
    Finding::new(Subject::node(node.member), summary)
        .with_fluctuation(Fluctuation::from_rates(rate, latest))
        .with_evidence("rate", PerSecond(rate))
        .with_evidence("limit", PerSecond(limit))
        .with_evidence("bound", PerSecond(bound))
        .with_evidence("critical", critical)
        .with_evidence("nodes", Count(nodes as u64))
        .with_evidence("node_timeout", Seconds(timeout))
        .with_optional_evidence("publish", published.map(PerSecond))
        .with_optional_evidence("unrest", topology_changes.map(PerSecond))
        .in_situation(if is_changing { "topology_keeps_changing" } else { "connections_fail" })
        .into()
}
