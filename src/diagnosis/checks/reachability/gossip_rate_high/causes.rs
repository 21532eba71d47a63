//! Why a node sends more bus messages than usual: the cause that explains most of them.
//!
//! A node replies to each PING and MEET with a PONG. It also sends a PING on each new link, and a PONG to all peers when its slots
//! or its role change. A peer whose host refuses the connection, or does not reply at all, causes no message.

use super::regular_pings::describe_regular_pings;
use crate::checks::prelude::*;
use rce_trackers::bus_counters::BusCounter;
use rce_trackers::counter_rates::Counter;

/// The reason in the second sentence of a finding, and the situation with its steps.
pub(super) struct GossipCause {
    pub(super) words: String,
    pub(super) situation: &'static str,
}

#[derive(Clone, Copy)]
enum MessageKind {
    Modules,
    SentMeets,
    ReceivedMeets,
    Fails,
    Elections,
    Updates,
    Announcements,
    ClosedLinks,
    UnansweredPings,
    AnsweredPings,
    ReceivedPings,
}

/// Finds the cause that explains most of the bus messages of a node.
/// `rate` are the messages per second of the node, and `bound` those that a stable cluster explains.
pub(super) fn find_cause(context: &Context<'_>, node: Node<'_>, rate: f64, bound: f64) -> GossipCause {
    if rate <= bound {
        return GossipCause { words: describe_regular_pings(context), situation: "regular_pings" };
    }

    let largest = count_by_kind(context, node, bound).into_iter().max_by(|(_, a), (_, b)| a.total_cmp(b));
    let (words, situation) = match largest.filter(|(_, messages)| *messages > 0.0) {
        Some((kind, _)) => describe(context, node, kind),
        None => ("it sends messages of a kind that the exporter does not know".into(), "unknown_messages"),
    };
    GossipCause { words, situation }
}

/// Estimates, for each kind of bus message, how many messages per second a node sends beyond the normal gossip.
fn count_by_kind(context: &Context<'_>, node: Node<'_>, bound: f64) -> [(MessageKind, f64); 11] {
    use BusCounter::*;
    let rates = context.history.counter_rates.get(node.index).copied().unwrap_or_default();
    let rate = |counter| rates.bus.get(counter);
    let votes = rates.get(Counter::TopologyMessages).unwrap_or(0.0) - rate(Fails) - rate(Updates);
    let usual_pings = bound / 2.0;
    let requests = rate(Pings) + rate(Meets);

    [
        (MessageKind::AnsweredPings, requests.min(rate(ReceivedPongs)) - usual_pings - 2.0 * rate(Meets)),
        (MessageKind::ReceivedPings, rate(ReceivedPings) - usual_pings),
        (MessageKind::UnansweredPings, requests - rate(ReceivedPongs)),
        (MessageKind::Announcements, rate(Pongs) - rate(ReceivedPings) - rate(ReceivedMeets)),
        (MessageKind::Modules, rate(ModuleMessages)),
        (MessageKind::Updates, rate(Updates)),
        // Each message of the following kinds causes about one ping or pong, too. It counts twice, so that it outranks that ping or
        // pong.
        (MessageKind::Fails, 2.0 * rate(Fails)),
        (MessageKind::Elections, 2.0 * votes),
        (MessageKind::SentMeets, 2.0 * rate(Meets)),
        (MessageKind::ReceivedMeets, 2.0 * rate(ReceivedMeets)),
        (MessageKind::ClosedLinks, 2.0 * rate(ClosedLinks)),
    ]
}

fn describe(context: &Context<'_>, node: Node<'_>, kind: MessageKind) -> (String, &'static str) {
    let (words, situation) = match kind {
        MessageKind::Modules => ("a module sends its own messages over the bus", "module_messages"),
        MessageKind::SentMeets => ("it runs CLUSTER MEET in a loop", "meet_in_a_loop"),
        MessageKind::ReceivedMeets => {
            let sender = find_meeting_node(context).map_or("another node", |sender| &*sender.label);
            return (format!("{sender} runs CLUSTER MEET with its address in a loop"), "meet_in_a_loop");
        }
        MessageKind::Fails => {
            ("nodes fail and return again and again (FAIL messages)", "topology_keeps_changing")
        }
        MessageKind::Elections => ("failover elections are repeated", "elections_repeat"),
        MessageKind::Updates => {
            ("a peer keeps announcing outdated slots (UPDATE messages)", "peer_is_outdated")
        }
        MessageKind::Announcements => {
            ("it keeps announcing changes of its slots or role", "node_is_reconfigured")
        }
        MessageKind::ClosedLinks => {
            ("it closes full links at cluster-link-sendbuf-limit, and connects again", "links_overflow")
        }
        MessageKind::UnansweredPings => (&*describe_unanswered_pings(context, node), "connections_fail"),
        MessageKind::AnsweredPings => (
            "it pings its peers too often: its links are cut and opened again, or it has a low cluster-node-timeout or \
             cluster-ping-interval",
            "pings_are_frequent",
        ),
        MessageKind::ReceivedPings if has_closed_links(context) => {
            ("peers close full links at cluster-link-sendbuf-limit, and connect again", "links_overflow")
        }
        MessageKind::ReceivedPings => (
            "other nodes ping it too often: their links are cut and opened again, or they have a low cluster-node-timeout \
             or cluster-ping-interval",
            "pings_are_frequent",
        ),
    };
    (words.to_owned(), situation)
}

fn has_closed_links(context: &Context<'_>) -> bool {
    context.history.counter_rates.iter().any(|rates| rates.bus.get(BusCounter::ClosedLinks) > 0.0)
}

/// Names the peers that a node has no working link to.
fn describe_unanswered_pings(context: &Context<'_>, node: Node<'_>) -> String {
    const MAX_NAMED: usize = 3;
    let mut peers = Vec::new();
    for row in node.member.cluster_nodes().iter().flat_map(|reply| &reply.table.rows) {
        let is_down = row.failure_flag != FailureFlag::NotFlagged || node.member.is_disconnected_from(row.id);
        match &row.address {
            Some(address) if row.handshake => peers.push(format!("{address} (in handshake)")),
            Some(address) if is_down => peers.push(address.to_string()),
            _ => {}
        }
    }

    let peers = match peers.len() {
        0 => "a peer".to_owned(),
        1..=MAX_NAMED => peers.join(", "),
        count => format!("{count} of its {} peers", context.view.members.len().saturating_sub(1).max(count)),
    };
    format!(
        "it connects again and again to {peers}, where the connection is accepted, but no ping is answered"
    )
}

/// Gives the role `MEETING` to the node that sends most MEET messages. If no node sends any, this node gets the role `MET`.
pub(super) fn with_meeting_node(context: &Context<'_>, node: Node<'_>, finding: Finding) -> Finding {
    let sender = find_meeting_node(context);
    finding.with_nodes("MEETING", sender).with_nodes("MET", sender.is_none().then_some(node.member))
}

fn find_meeting_node<'a>(context: &Context<'a>) -> Option<&'a Member> {
    let rates = context.view.members.iter().zip(&context.history.counter_rates);
    let senders = rates.map(|(member, rates)| (member, rates.bus.get(BusCounter::Meets)));
    senders.filter(|(_, rate)| *rate > 0.0).max_by(|(_, a), (_, b)| a.total_cmp(b)).map(|(member, _)| member)
}
