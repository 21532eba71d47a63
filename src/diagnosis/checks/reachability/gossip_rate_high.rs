//! A node sends many more cluster bus messages than the size of the cluster and its node timeout explain, or more than these
//! explain and than an absolute limit. Or it sends more bytes for `PUBLISH` than their own limit.
//!
//! With N nodes and a node timeout of T seconds, a node sends at most 2·(1 + 2(N−1)/T) messages per second; a healthy
//! cluster sends 0.4 to 0.8 of that. Messages that applications publish do not count for these limits. Rates cover the last minute,
//! since an election or a MEET causes a short burst. Nodes in a reshard are not evaluated: each moved slot is announced to all
//! peers. The pings to a failed peer do not count, because that peer has a finding of its own.

mod causes;
mod publish;
mod regular_pings;

use std::time::Duration;

use crate::checks::prelude::*;
use publish::{PublishLoad, describe_cure};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::formats::{format_byte_rate, format_number};
use rce_cluster::model::node_snapshot::ClusterInfo;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::bus_counters::BusCounter;
use rce_trackers::counter_rates::Counter;
use rce_trackers::migrations::Reshard;

pub(in crate::checks) use publish::note_publish_load;
pub(in crate::checks) use regular_pings::note_regular_pings;

pub static CHECK: Check = check! {
    code: "gossip_rate_high",
    severity: Severity::P3,
    hold: minutes(30),
    summary: "High gossip rate: a node sends more cluster bus messages than a stable cluster needs.",
    question: Question::NodesConnected,
    evaluate: |context| context.evaluate_counters(evaluate_node),
    sources: &[Source::Gossip],
    alerting.min_clear_time: minutes(10),
    inputs.without_settings: Some(SettingsUse {
        still_finds: "It finds a high rate of cluster bus messages if the rate is above the threshold \
                      `limits.gossip_messages_per_second`.",
        unknown_when: "Whenever it finds no problem, unless you have set \
                       `service_facts.node_timeout_seconds` in the exporter's configuration.",
        is_clear_a_guess: |view| view.known_node_timeout().is_none(),
    }),
    limits: &[
        "gossip_factor",
        "gossip_messages_per_second",
        "gossip_messages_critical_per_second",
        "publish_bytes_per_second",
    ],
    metrics: &["node_bus_messages_sent_total", "bus_messages_expected_per_second"],
};

/// The longest time that a message rate covers, in seconds, before one poll interval is added.
const RATE_SECONDS: f64 = 65.0;

/// Whether a node gave or received slots in the time that its rate covers.
pub fn has_moved_slots(label: &str, reshards: &[Reshard], now: MonotonicTime, interval: Duration) -> bool {
    let window = RATE_SECONDS + interval.as_secs_f64();
    reshards
        .iter()
        .any(|reshard| now.seconds_since(reshard.progressed_at) <= window && reshard.involves(label))
}

/// Computes the messages per second above which the check fires, if a healthy node sends at most `bound`. The limit is `bound` times
/// `gossip_factor`, but at most the larger of `gossip_messages_per_second` and `bound`. For example, with a factor of 3 and an absolute
/// limit of 100, a `bound` of 10 gives 30, a `bound` of 50 gives 100, and a `bound` of 200 gives 200.
pub fn compute_gossip_limit(limits: &Limits, bound: f64) -> f64 {
    (bound * limits.gossip_factor).min(limits.gossip_messages_per_second.max(bound))
}

/// The bus messages of a node per second, and what they are compared with.
#[derive(Clone, Copy)]
struct GossipRate {
    rate: f64,
    /// The most messages per second that a node of a stable cluster sends.
    bound: f64,
    /// The rate above which the check fires.
    limit: f64,
    is_critical: bool,
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let Some(rate) = context.rate_of_last_minute(node, Counter::GossipMessages) else {
        return Unknown(format!(
            "{node} was not observed for long enough to compute its rate of bus messages"
        ));
    };

    let limits = context.limits;
    let nodes = context.view.members.len();
    let timeout = context.node_timeout();
    let bound = context.view.max_bus_message_rate(timeout);
    let limit = context.choose_limit(Level::Fluctuating, compute_gossip_limit(limits, bound));
    let is_high = rate > limit && rate - measure_pings_to_failed_peers(context, node, rate) > limit;
    let is_critical = rate > limits.gossip_messages_critical_per_second;
    let excuse = if is_high { find_excuse(context, node, rate) } else { None };

    let publish = PublishLoad::measure(context, node);
    let too_much = publish.filter(|load| load.bytes > choose_publish_limit(context));
    let finding = if is_high && excuse.is_none() {
        build_gossip_finding(context, node, GossipRate { rate, bound, limit, is_critical }, too_much)
    } else if let Some(load) = too_much {
        build_publish_finding(context, node, load)
    } else {
        return excuse.map_or(Clear, Unknown);
    };

    let published = context.rate_of_last_minute(node, Counter::PublishedMessages);
    let topology_changes = context.rate_of_last_minute(node, Counter::TopologyMessages);
    finding
        .with_evidence("rate", PerSecond(rate))
        .with_evidence("limit", PerSecond(limit))
        .with_evidence("bound", PerSecond(bound))
        .with_evidence("critical", is_critical)
        .with_evidence("nodes", Count(nodes as u64))
        .with_evidence("node_timeout", Seconds(timeout))
        .with_optional_evidence("publish", published.map(PerSecond))
        .with_optional_evidence("publish_bytes_per_second", publish.map(|load| Bytes(load.bytes as u64)))
        .with_optional_evidence("unrest", topology_changes.map(PerSecond))
        .into()
}

/// The pings per second that a node has sent to failed peers in the last minute. If a proxy accepts the connections of such a peer,
/// the node connects and pings ten times a second. `rate` are all its messages per second.
fn measure_pings_to_failed_peers(context: &Context<'_>, node: Node<'_>, rate: f64) -> f64 {
    let Some(rates) = context.history.counter_rates.get(node.index) else { return 0.0 };
    let unanswered = (rates.bus.get(BusCounter::Pings) - rates.bus.get(BusCounter::ReceivedPongs)).max(0.0);

    let view = context.view;
    let is_missed = |peer: &Member| !peer.is_up() && view.find_peer_contact(peer).missing > 0;
    let has_failed_peer = view.members.iter().any(|peer| peer.flagged_by > 0 || is_missed(peer));
    // Unanswered pings are also left out once the high rate has ended, because the average stays high for a minute after a peer
    // returns.
    let has_ended = measure_fluctuation(context, node, rate, ClusterInfo::gossip_messages_sent)
        != Fluctuation::OngoingRate;

    if has_failed_peer || has_ended { unanswered } else { 0.0 }
}

/// Returns why a message rate above the limit may be harmless: a reshard, or an unknown node timeout. The result is unknown then.
fn find_excuse(context: &Context<'_>, node: Node<'_>, rate: f64) -> Option<String> {
    let reshards = &context.history.transfers.reshards;
    if has_moved_slots(&node.member.label, reshards, context.view.polled_at, context.interval) {
        return Some(format!("{node} takes part in a reshard, which may explain its bus messages"));
    }

    let may_be_regular =
        context.view.known_node_timeout().is_none() && rate <= context.limits.gossip_messages_per_second;
    if !may_be_regular {
        return None;
    }
    Some(format!(
        "{node} sends {rate:.1} bus messages/s, and no node reports its cluster-node-timeout, which may explain them"
    ))
}

/// Builds the finding for too many bus messages. `publish` is the load of `PUBLISH` if it exceeds its limit, too.
fn build_gossip_finding(
    context: &Context<'_>,
    node: Node<'_>,
    gossip: GossipRate,
    publish: Option<PublishLoad>,
) -> Finding {
    let GossipRate { rate, bound, limit, is_critical } = gossip;
    let level = if is_critical { " (critical)" } else { "" };
    let headline = format!("{node} sends {rate:.1} bus messages/s, more than {limit:.1}/s{level}.");

    let cause = causes::find_cause(context, node, rate, bound);
    let nodes = context.view.members.len();
    let timeout = context.node_timeout();
    let mut details = format!(
        "That is because {}. {} with a node timeout of {timeout} s {} {bound:.1}/s.",
        cause.words,
        format_count(nodes, "node"),
        choose_form(nodes, "explains", "explain")
    );
    if let Some(load) = publish {
        details += &format!(" {}.", load.describe("this node"));
    }

    causes::with_meeting_node(context, node, Finding::new(Subject::node(node.member), headline))
        .with_details(details)
        .with_magnitude(rate / limit)
        .with_fluctuation(measure_fluctuation(context, node, rate, ClusterInfo::gossip_messages_sent))
        .in_situation(cause.situation)
}

/// The bytes per second that a node may send for `PUBLISH`.
fn choose_publish_limit(context: &Context<'_>) -> f64 {
    context.choose_limit(Level::Fluctuating, context.limits.publish_bytes_per_second as f64)
}

fn build_publish_finding(context: &Context<'_>, node: Node<'_>, load: PublishLoad) -> Finding {
    let limit = choose_publish_limit(context);
    let headline = format!("{node} sends {} of PUBLISH over the cluster bus.", load.describe_bytes());
    let details = format!(
        "That is more than {}, in {} messages/s, because each message goes to every node. {}.",
        format_byte_rate(limit),
        format_number(load.messages),
        describe_cure(node)
    );

    let published = context.rate_of_last_minute(node, Counter::PublishedMessages).unwrap_or(0.0);
    let count = |info: &ClusterInfo| Some(info.sum_lines(&ClusterInfo::PUBLISHED_MESSAGES));
    Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(load.bytes / limit.max(1.0))
        .with_fluctuation(measure_fluctuation(context, node, published, count))
        .in_situation("publish")
}

/// Decides whether a high `rate` of the last minute still goes on, by comparing it with the rate of the same counter since the previous
/// poll.
fn measure_fluctuation(
    context: &Context<'_>,
    node: Node<'_>,
    rate: f64,
    count: fn(&ClusterInfo) -> Option<u64>,
) -> Fluctuation {
    let latest = context
        .previous
        .rate(node.index, node.snapshot, |snapshot| count(snapshot.cluster_info.as_ref().ok()?));
    Fluctuation::from_rates(rate, latest)
}
