//! A node is slow to reply. Either many of its replies are much slower than usual (see `trackers::load`), or the time from sending
//! the commands of a poll to the first byte of the reply exceeds the limit. The same thread serves the cluster bus, so peers
//! soon flag a node as PFAIL that is slower than half of `cluster-node-timeout`.
//!
//! A node with clients is also slow if it stalls again and again: see `repeated_stalls`. Long stalls of a primary are left to
//! `slots_flapping`, so that one series sends one page.
//!
//! If the main thread is not the cause, its host or the network is. If most nodes are slow at once, the exporter's own path may be,
//! unless the successful requests have fallen at the same time.
//! Heavy loss of packets is left to `node_unreachable`, unless the node's own traffic fills its link.
//!
//! A node is also slow if its disk cannot keep up with the AOF: it then writes while the disk is still busy, and all clients
//! wait for that. PING rarely meets such a pause. While a child process writes a file, a busy disk is normal, unless replies are slow.

use super::load_causes::{LoadCause, find_load, find_load_cause, with_roles_for_load};
use super::load_evidence::{RECENT_ENTRIES, with_load_evidence, with_slow_clients};
use super::node_stalled::with_stall_cause;
use super::repeated_stalls::find_repeated_stalls;
use super::shard_overloaded;
use super::slow_reply_sentence::describe_reply_times;
use crate::checks::failover::replicas_for_handover;
use crate::checks::framework::remembered::find_stall_since;
use crate::checks::memory::is_loading_or_forking;
use crate::checks::node_states::{FullLink, find_full_link, find_packet_loss};
use crate::checks::prelude::*;
use crate::checks::slots::pages_for_stalls;
use rce_cluster::model::cluster_view::measure_response;
use rce_cluster::model::event_log::stall::{Stall, StallCause};
use rce_cluster::model::formats::{format_busy, format_byte_rate, format_rate, format_short_time};
use rce_trackers::load::{NodeLoad, SlowReplies, TimeUse};
use rce_trackers::requests::serves_clients;

pub(in crate::checks) static CHECK: Check = check! {
    code: "node_slow",
    severity: Severity::P2,
    hold: minutes(1),
    summary: "Slow node: clients wait for its replies.",
    question: Question::RepliesFast,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    steps.shares_steps_of: Some("node_saturated"),
    alerting.min_clear_time: minutes(5),
    inputs.extra_query: Some(ExtraQuery::HotSlots),
    hurts_clients: true,
    causes.symptom: Symptom::Slowness,
    limits: &["node_response_seconds", "node_response_critical_seconds", "slow_reply_seconds", "slow_replies_ratio", "stalled_ratio"],
    metrics: &["node_response_seconds", "node_stalls_total"],
    uncounted_harm: UncountedHarm::Delayed,
};

/// The INFO field that counts how often the server wrote to the AOF while an fsync had been running for more than 2 s.
const DELAYED_FSYNCS: &str = "aof_delayed_fsync";

/// Seconds after which the server counts an fsync as delayed.
const FSYNC_DELAY: f64 = 2.0;

/// Busy share of the main thread from which its work counts as the cause of slow replies, even if it was as busy before.
const BUSY: f64 = 0.8;

/// Maximum age of a stall that is named as the cause of a late reply.
const RECENT_STALL: std::time::Duration = minutes(1);

/// The situations in which a node is slow, although no work of its own explains that.
const WAITING_SITUATIONS: [&str; 4] =
    ["thread_waits", "thread_is_idle", "node_is_slow", situation::CAUSE_IS_UNKNOWN];

fn evaluate(context: &Context<'_>) -> CheckState {
    let is_slow = |node: &Node<'_>| is_late(context, *node) || find_slow_replies(context, *node).is_some();
    let slow = context.replying_nodes().filter(is_slow).count();
    context.evaluate_counters(|context, node| evaluate_node(context, node, slow))
}

/// The seconds that the reply to a poll may take.
fn choose_response_limit(context: &Context<'_>) -> f64 {
    context.choose_limit(Level::Fluctuating, context.limits.node_response_seconds)
}

fn is_late(context: &Context<'_>, node: Node<'_>) -> bool {
    let Some(response) = measure_response(context.view, node.snapshot) else { return false };
    let is_above_limit = response.as_secs_f64() > choose_response_limit(context);
    if !is_above_limit {
        return false;
    }

    !node.snapshot.pings.was_overtaken(node.snapshot.queried_at) && !is_behind_lossy_path(context, node)
}

/// Whether packet loss on the way to a node explains its late replies. Nodes that the exporter does not PING get too few requests to
/// show a loss soon. So the answer is also yes if more paths are lossy than half the number of primaries.
fn is_behind_lossy_path(context: &Context<'_>, node: Node<'_>) -> bool {
    if find_load(context, node).is_some_and(is_thread_the_cause) {
        return false;
    }

    let lossy = context.history.loads.iter().filter(|load| load.packet_loss.is_some()).count();
    find_packet_loss(context, node.member).is_some() || 2 * lossy > context.view.owners().count()
}

/// Returns the slow replies of a node that this check reports. In an overloaded shard they are left to `shard_overloaded`, but only for
/// the hold time of that check. Afterwards they are reported here, too, because a load that varies around the limit may never last long
/// enough for that alert.
fn find_slow_replies(context: &Context<'_>, node: Node<'_>) -> Option<SlowReplies> {
    let load = find_load(context, node)?;
    let slow = load.slow_replies?;
    if is_behind_lossy_path(context, node) {
        return None;
    }

    let is_new =
        context.view.polled_at.duration_since(slow.since) < context.find_hold(&shard_overloaded::CHECK);
    let will_page = is_new
        && context.pages_for(&shard_overloaded::CHECK)
        && shard_overloaded::is_overloaded(context, node, load);
    (!will_page).then_some(slow)
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>, slow: usize) -> CheckState {
    if let Some(finding) = find_slow_disk(context, node) {
        return finding.into();
    }
    if pages_for_stalls(context, node.member) {
        return Clear;
    }

    let Some(response) = node.snapshot.response_time else {
        return Unknown(format!("the response time of {node} is not known"));
    };

    let slow_replies = find_slow_replies(context, node);
    let repeated = find_repeated_stalls(context, node);
    let has_clients =
        context.history.requests.get(node.index).is_some_and(|it| serves_clients(node.member, it));
    let stalled = repeated.as_ref().map_or(0.0, |stalls| stalls.seconds);
    let full_link = find_full_link(context, node.index).filter(|link| has_clients && link.seconds > stalled);
    if !is_late(context, node) && slow_replies.is_none() && repeated.is_none() && full_link.is_none() {
        let has_waited = node.amount(DELAYED_FSYNCS) > 0;
        if has_waited && context.rate_since_last_reply(node, DELAYED_FSYNCS).is_none() {
            return Unknown(format!("{node} has waited for its disk, and it is not known when"));
        }
        return Clear;
    }

    let took = response.as_secs_f64();
    let limit = choose_response_limit(context);
    let replying = context.replying_nodes().count();
    let are_most_slow = slow > 1 && 2 * slow > replying;
    let finding = match (full_link, repeated) {
        (Some(link), _) => describe_full_link(node, &link),
        (None, Some(stalls)) => {
            let finding = stalls
                .to_finding(node)
                .with_evidence("stalls", Count(stalls.count as u64))
                .with_evidence("blocked", Seconds(stalls.seconds));
            let finding = Finding { first_event_at: Some(stalls.first_at), ..finding };
            with_stall_cause(context, finding, node.member, stalls.main[0])
        }
        (None, None) => explain_replies(context, node, took, are_most_slow),
    };

    // Swapping shows only as waiting. Where the replies show another cause, it explains nothing.
    let is_waiting = WAITING_SITUATIONS.contains(&finding.situation);
    let finding = Finding { caused_by: is_waiting.then_some("memory_swapping"), ..finding }
        .with_evidence("response", Seconds(took))
        .with_evidence("limit", Seconds(limit))
        .with_evidence("critical", took > context.limits.node_response_critical_seconds)
        .with_evidence("node_timeout", Seconds(context.node_timeout()))
        .with_evidence("nodes_slow", Count(slow as u64))
        .with_evidence("nodes_answering", Count(replying as u64))
        .with_nodes(role::REPLICA, replicas_for_handover(context, node.member).next());
    with_load_evidence(context, finding, node).into()
}

/// The finding for slow replies, or for one reply that `took` too long.
fn explain_replies(context: &Context<'_>, node: Node<'_>, took: f64, are_most_slow: bool) -> Finding {
    let slow_replies = find_slow_replies(context, node);
    let stall = find_explained_stall(context, node);
    let is_thread_busy = find_load(context, node).is_some_and(is_thread_the_cause);
    let cause = if is_thread_busy { find_load_cause(context, node) } else { None };
    let idle_time = if stall.is_none() { find_time_use(context, node) } else { None };

    let mut finding = match slow_replies {
        Some(slow) => describe_slow_node(node, &slow, cause.as_ref(), idle_time),
        None => describe_late_reply(context, node, took, cause.as_ref()),
    };
    if let Some(stall) = stall {
        finding.add_details(format!("{}.", stall.describe()));
    }

    finding.lacks_cause = !cause.as_ref().is_some_and(LoadCause::is_known) && stall.is_none();
    let situation = match (cause, stall) {
        (Some(cause), _) => cause.situation,
        (None, Some(stall)) => return with_stall_cause(context, finding, node.member, stall),
        _ if slow_replies.as_ref().is_some_and(is_network_slow) => "network_is_slow",
        _ if are_most_slow => "most_nodes_are_slow",
        _ if slow_replies.is_some() && idle_time.is_some() => "thread_is_idle",
        _ => "node_is_slow",
    };

    let finding = with_roles_for_load(context, finding, node).in_situation(situation);
    with_slow_clients(context, finding, node, RECENT_ENTRIES)
}

/// Whether most nodes reply slowly, and the requests show that applications wait for them, too.
fn is_network_slow(slow: &SlowReplies) -> bool {
    slow.are_most_nodes_late && slow.fall.is_some()
}

/// Finds the longest stall of a node within `RECENT_STALL` whose cause is known.
fn find_explained_stall<'a>(context: &Context<'a>, node: Node<'_>) -> Option<&'a Stall> {
    let since = context.view.polled_at.minus(RECENT_STALL);
    let stalls = find_load(context, node)?.stalls.iter();
    let explained = stalls.filter(|stall| stall.before >= since && stall.cause != StallCause::Unknown);
    explained.max_by(|one, other| one.seconds.total_cmp(&other.seconds))
}

fn find_time_use<'a>(context: &Context<'a>, node: Node<'_>) -> Option<&'a TimeUse> {
    find_load(context, node)?.time_use.as_deref()
}

/// Whether the work of the main thread explains its slow replies. To delay a share of the replies, the work must take about that
/// share of the time.
fn is_thread_the_cause(load: &NodeLoad) -> bool {
    let Some(time) = &load.time_use else { return false };
    let (share, seconds) = load.slow_replies.map_or((0.5, 1.0), |slow| (slow.share, slow.seconds));
    let has_long_calls = time
        .commands
        .first()
        .is_some_and(|command| command.seconds_per_call() >= seconds / 10.0 && command.share >= share / 4.0);
    let growth = load.usual_time_use.as_ref().map(|usual| time.total() - usual.total());
    has_long_calls || time.total() >= BUSY || growth.is_some_and(|growth| growth >= share / 2.0)
}

fn describe_late_reply(
    context: &Context<'_>,
    node: Node<'_>,
    took: f64,
    cause: Option<&LoadCause>,
) -> Finding {
    let limit = choose_response_limit(context);
    let critical = context.limits.node_response_critical_seconds;

    let mut headline =
        format!("PING took {} on {node}, more than {}", format_seconds(took), format_seconds(limit));
    if took > critical {
        headline += &format!(" and more than the critical {}", format_seconds(critical));
    }

    Finding::new(Subject::node(node.member), headline + ".")
        .with_details(cause.map(LoadCause::to_sentence).unwrap_or_default())
        .with_magnitude(took)
}

fn describe_slow_node(
    node: Node<'_>,
    slow: &SlowReplies,
    cause: Option<&LoadCause>,
    idle_time: Option<&TimeUse>,
) -> Finding {
    let mut details = match (cause, idle_time) {
        (Some(cause), _) => cause.to_sentence(),
        _ if is_network_slow(slow) => {
            "Most nodes are slow, so the cause is probably the network or a host that they share.".to_owned()
        }
        (None, Some(time)) => {
            let busy = format_busy(time.total());
            format!("The cause is probably its host or the network. Its thread is only {busy} busy.")
        }
        (None, None) => String::new(),
    };
    if let Some(fall) = slow.fall {
        let before = format_rate(fall.before);
        let now = format_rate(fall.now);
        details += &format!(" Its successful requests have fallen from {before} to {now}.");
    }

    let headline = format!("{node} replies slowly: {}.", describe_reply_times(slow));
    Finding::new(Subject::node(node.member), headline).with_details(details).with_magnitude(slow.seconds)
}

fn describe_full_link(node: Node<'_>, link: &FullLink) -> Finding {
    let waited = format_short_time(link.seconds);
    let peak = format_byte_rate(link.peak.bytes);
    let calm = format_byte_rate(link.peak.calm_bytes.unwrap_or(0.0));

    let headline = format!("Replies of {node} waited in the network for {waited} within 5 min.");
    let details = format!(
        "Its link is probably full. It transferred up to {peak} while replies waited, and {calm} otherwise."
    );
    Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(link.peak.seconds)
        .in_situation("link_is_full")
}

fn find_slow_disk(context: &Context<'_>, node: Node<'_>) -> Option<Finding> {
    let delayed = context.rate_since_last_reply(node, DELAYED_FSYNCS).filter(|delayed| *delayed > 0.0)?;
    let do_clients_wait = is_late(context, node) || find_slow_replies(context, node).is_some();
    if !do_clients_wait && is_loading_or_forking(node) {
        return None;
    }

    // If the disk causes stalls that page, this finding is left out, because that alert already names the disk.
    let stall = find_stall_since(context, node.member.id, context.view.polled_at.minus(RECENT_STALL));
    if stall.is_some_and(|stall| stall.cause == StallCause::Disk) && pages_for_stalls(context, node.member) {
        return None;
    }

    let headline =
        format!("Slow disk of {node}: it takes more than 2 s to write the AOF, and clients wait for it.");
    let finding = Finding::new(Subject::node(node.member), headline)
        .with_magnitude(FSYNC_DELAY)
        .with_evidence("delayed_fsyncs", PerSecond(delayed))
        .with_nodes(role::REPLICA, replicas_for_handover(context, node.member).next())
        .in_situation("disk_is_slow");
    Some(finding)
}
