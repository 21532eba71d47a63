//! Names why a replica lags. The situations are those of the runbook of `replication_lag`.
//!
//! A replica applies each write as soon as it has read all of it. So bytes that it has received and not applied are a pause, or
//! the beginning of one large write. Bytes that it has not received wait because of the link, or because the replica does not
//! read them. The link is blamed only if the replica has time to spare and replies quickly.

use super::lagging_replica::LaggingReplica;
use crate::checks::load::{compare_rates, find_load, find_load_cause};
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_byte_rate;
use rce_trackers::load::{Activity, NodeLoad, TimeUse};
use rce_trackers::replication::StreamRates;

/// Bytes of an incomplete write from which it counts as large. A replica reads 16 kB at a time.
const LARGE_WRITE: u64 = 100_000;
/// Seconds without a byte from the primary after which a link with waiting writes counts as stalled.
const STALLED_SECONDS: u64 = 5;
/// Busy share from which the main thread limits replication.
const BUSY: f64 = 0.8;
/// Busy share below which the main thread has time to spare.
const IDLE: f64 = 0.5;
/// Duration in seconds from which single calls of a command can hold up replication, even if the thread is idle between them.
const LONG_CALL: f64 = 0.1;
/// Response time in seconds that network distance cannot explain. A replica whose fastest reply takes this long does not count as idle.
const SLOW_REPLY: f64 = 0.25;
/// Seconds by which the fastest reply of a replica may be slower than that of its primary. If it is slower still, and the replica has
/// an AOF but reports no event loop times, it may be waiting for its disk.
const UNEXPLAINED_DELAY: f64 = 0.005;
/// Factor by which the writes of a burst come faster than those before or after it.
const BURST: f64 = 2.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LagCause {
    DoesNotReply,
    Script,
    PausedForAll,
    Paused,
    PauseOrLargeWrite,
    LargeWrite,
    LinkStalled,
    LinkTooSlow,
    CatchingUp,
    SlowDisk,
    ApplyingWrites,
    /// The main thread of the replica is busy. The value is the situation in the runbook of `node_saturated`.
    Busy(&'static str),
    Undecided,
}

impl LagCause {
    pub(super) fn situation(self) -> &'static str {
        match self {
            Self::DoesNotReply => "replica_does_not_reply",
            Self::Script => "script_blocks_replica",
            Self::PausedForAll => "replica_is_paused_for_all",
            Self::Paused => "replica_is_paused",
            Self::PauseOrLargeWrite => "pause_or_large_write",
            Self::LargeWrite => "large_write",
            Self::LinkStalled => "link_is_stalled",
            Self::LinkTooSlow => "link_is_too_slow",
            Self::CatchingUp => "replica_catches_up",
            Self::SlowDisk => "disk_is_slow",
            Self::ApplyingWrites => "writes_are_too_heavy",
            Self::Busy(situation) => situation,
            Self::Undecided => "slow_replica",
        }
    }
}

pub(super) struct LagExplanation {
    pub(super) cause: LagCause,
    /// The part of a sentence that names the cause.
    pub(super) text: String,
}

impl LagExplanation {
    fn new(cause: LagCause, text: impl Into<String>) -> Self {
        Self { cause, text: text.into() }
    }
}

pub(super) fn explain_lag(context: &Context<'_>, replica: &LaggingReplica<'_>) -> LagExplanation {
    let Some(node) = replica.node else { return explain_silence(replica) };
    explain_unapplied(replica, node)
        .or_else(|| explain_busy(context, replica, node))
        .or_else(|| explain_link(context, replica, node))
        .unwrap_or_else(|| {
            LagExplanation::new(LagCause::Undecided, list_remaining_causes(context, replica, node))
        })
}

/// Whether a pause holds up the writes that a replica has received. The connection of the primary then counts as a blocked client.
pub(super) fn is_paused(replica: &LaggingReplica<'_>) -> bool {
    replica.node.is_some_and(|node| match node.text("paused_actions") {
        Some(_) => node.member.pause_reason() == Some("client_pause") && replica.details.unapplied != Some(0),
        None => may_be_paused(node) && replica.details.has_complete_write(),
    })
}

fn may_be_paused(node: Node<'_>) -> bool {
    match node.text("paused_actions") {
        Some(_) => node.member.pause_reason().is_some(),
        None => {
            node.unsigned("blocked_clients").is_none_or(|all| all > node.amount("clients_in_timeout_table"))
        }
    }
}

fn explain_silence(replica: &LaggingReplica<'_>) -> LagExplanation {
    if replica.member.is_busy() {
        return LagExplanation::new(LagCause::Script, "a script blocks it");
    }
    if replica.is_frozen() {
        let text = "its process is stopped or blocked, or its network is down";
        return LagExplanation::new(LagCause::DoesNotReply, text);
    }
    if replica.details.has_stopped_applying {
        let text = "it is probably paused by CLIENT PAUSE ALL, because it applies nothing and still reports to the primary";
        return LagExplanation::new(LagCause::PausedForAll, text);
    }

    let text = "it still reports to the primary, so it is overloaded or its network is slow";
    LagExplanation::new(LagCause::DoesNotReply, text)
}

fn explain_unapplied(replica: &LaggingReplica<'_>, node: Node<'_>) -> Option<LagExplanation> {
    let details = &replica.details;
    let amount = details.unapplied.map_or_else(|| "writes".to_owned(), format_bytes);
    if is_paused(replica) {
        let text = format!("it is paused by CLIENT PAUSE, and has received {amount} that it does not apply");
        return Some(LagExplanation::new(LagCause::Paused, text));
    }

    let is_stuck = details.has_stopped_applying || details.rates.is_none();
    let unapplied = details.unapplied?;
    if !is_stuck || unapplied == 0 {
        return None;
    }

    if details.has_complete_write() || (may_be_paused(node) && unapplied >= replica.lag.bytes / 2) {
        let text =
            format!("it has received {amount} that it does not apply, because of a pause or one large write");
        return Some(LagExplanation::new(LagCause::PauseOrLargeWrite, text));
    }

    let is_one_write = unapplied >= LARGE_WRITE && details.max_next_write >= replica.lag.bytes / 2;
    if !is_one_write || details.has_stopped_receiving {
        return None;
    }

    let speed = details.rates.map(|rates| format!(" at {}", format_byte_rate(rates.received)));
    let text = format!("one large write is still arriving ({amount} so far{})", speed.unwrap_or_default());
    Some(LagExplanation::new(LagCause::LargeWrite, text))
}

fn explain_busy(
    context: &Context<'_>,
    replica: &LaggingReplica<'_>,
    node: Node<'_>,
) -> Option<LagExplanation> {
    let load = find_load(context, node)?;
    let time = load.time_use.as_deref();
    let has_long_calls =
        time.and_then(|time| time.commands.first()).is_some_and(|it| it.seconds_per_call() >= LONG_CALL);
    let is_busy =
        load.is_saturated || load.busy.is_some_and(|busy| busy.share >= BUSY && !busy.is_overstated);
    let is_held_up = is_busy || !has_time_to_spare(replica, node, load);

    if is_held_up && replica.details.has_delayed_fsyncs {
        let text = "its disk is slow, and takes more than 2 s to write the AOF";
        return Some(LagExplanation::new(LagCause::SlowDisk, text));
    }

    let is_thread_the_cause = is_busy || (is_held_up && has_long_calls);
    if !is_thread_the_cause {
        return None;
    }

    let cause = find_load_cause(context, node)?;
    let time = time?;
    Some(match cause.activity {
        Activity::Waiting => LagExplanation::new(LagCause::Busy(cause.situation), cause.text),
        Activity::Commands | Activity::Network if is_applying_writes(time, cause.activity) => {
            let text = format!("it is busy applying the writes, and {}", cause.text);
            LagExplanation::new(LagCause::ApplyingWrites, text)
        }
        _ => LagExplanation::new(LagCause::Busy(cause.situation), format!("it is busy, and {}", cause.text)),
    })
}

/// Whether a replica is busy with writes from its primary, and not with its own clients. For network load it must also receive more
/// than it sends, because a replica sends no replies to its primary.
fn is_applying_writes(time: &TimeUse, activity: Activity) -> bool {
    let is_from_primary = time.commands.first().is_some_and(|command| command.name.is_replicated());
    is_from_primary
        && (activity == Activity::Commands || time.traffic.bytes_received > time.traffic.bytes_sent)
}

/// Whether a replica is idle and replies quickly. Before Redis 7.2, a thread that waits for its disk looks idle, and only the
/// delay of all its replies shows the waiting.
fn has_time_to_spare(replica: &LaggingReplica<'_>, node: Node<'_>, load: &NodeLoad) -> bool {
    let Some((fastest, of_primary)) = replica.details.fastest_replies else { return false };
    let may_wait_unseen =
        node.unsigned("aof_enabled") == Some(1) && node.unsigned("eventloop_duration_sum").is_none();
    let limit = if may_wait_unseen { SLOW_REPLY.min(of_primary + UNEXPLAINED_DELAY) } else { SLOW_REPLY };
    load.busy.is_some_and(|busy| busy.share < IDLE) && load.slow_replies.is_none() && fastest < limit
}

fn explain_link(
    context: &Context<'_>,
    replica: &LaggingReplica<'_>,
    node: Node<'_>,
) -> Option<LagExplanation> {
    let details = &replica.details;
    if let Some(seconds) = node.member.link()?.last_io_seconds
        && seconds >= STALLED_SECONDS
        && details.has_stopped_receiving
    {
        let time = format_seconds(seconds as f64);
        let text =
            format!("the link is stalled, and nothing has arrived for {time} although both nodes reply");
        return Some(LagExplanation::new(LagCause::LinkStalled, text));
    }

    let rates = details.rates.filter(|rates| rates.received > 0.0)?;
    if !has_time_to_spare(replica, node, find_load(context, node)?) {
        return None;
    }

    let carried = format_byte_rate(rates.received);
    if rates.queue_growth() < 0.0 {
        let reason = find_reason_to_catch_up(replica, rates);
        let text = format!("it catches up{reason}, as fast as the link carries ({carried})");
        return Some(LagExplanation::new(LagCause::CatchingUp, text));
    }
    if is_primary_saturated(context, replica) {
        return None;
    }

    let written = compare_rates(rates.written, details.written_before, format_byte_rate);
    let less = if rates.queue_growth() > 0.0 { "less" } else { "no more" };
    let text =
        format!("the link carries {less} ({carried}) than is written ({written}), and the replica is idle");
    Some(LagExplanation::new(LagCause::LinkTooSlow, text))
}

/// Whether far more is written than before the lag.
pub(super) fn have_writes_risen(replica: &LaggingReplica<'_>) -> bool {
    let details = &replica.details;
    details.rates.zip(details.written_before).is_some_and(|(rates, before)| rates.written > BURST * before)
}

fn find_reason_to_catch_up(replica: &LaggingReplica<'_>, rates: StreamRates) -> &'static str {
    if replica.details.is_after_link_loss {
        " after a sync"
    } else if replica.lag.bytes as f64 >= BURST * rates.written * replica.lag.seconds {
        " after a burst of writes"
    } else {
        ""
    }
}

/// Whether the primary may be too busy to send. It sends to its replicas only between its commands.
fn is_primary_saturated(context: &Context<'_>, replica: &LaggingReplica<'_>) -> bool {
    find_load(context, replica.primary).is_some_and(|load| load.is_saturated)
}

fn list_remaining_causes(context: &Context<'_>, replica: &LaggingReplica<'_>, node: Node<'_>) -> String {
    let mut causes = vec!["the link is too slow"];
    if is_primary_saturated(context, replica) {
        causes.push("the primary is too busy to send");
    }
    if replica.details.unapplied.is_none() && may_be_paused(node) {
        causes.push("the replica is paused");
    }

    let is_idle = find_load(context, node).is_some_and(|load| has_time_to_spare(replica, node, load));
    if !is_idle || causes.len() == 1 {
        causes.push("the replica is held up by a disk, a processor, swap or clients");
    }

    format!("either {}", causes.join(", or "))
}
