//! Finds the stalls between two replies to INFO commandstats, and their cause.
//!
//! A wait of the exporter is a stall if the server has spent about that much more time than usual on commands, forks or expiry, or if
//! PINGs or counters confirm that the server was blocked. If the exporter has not waited, the counters prove a stall only if the average
//! call, fork or expired key took as long as a stall.

use super::busy_time::{CommandReading, Counter};
use super::facts::{Activity, TimeUse};
use crate::counters::Span;
use rce_cluster::model::event_log::stall::{CLIENT_PAUSE, StallCause};
use rce_cluster::model::node_snapshot::pings::{SHORTEST_STALL, Scope, Wait};
use rce_cluster::model::time::MonotonicTime;

/// A wait of at least this many seconds may be much longer than the stall that caused it, because only a later poll has seen its end.
const INEXACT_WAIT: f64 = 2.0;

/// The most seconds from the last reply to the start of a wait for which all work in between counts as one stall. The PINGs of a small fleet
/// follow each other within this time. After a pause of the exporter, the last reply is seconds old.
const MAX_UNSEEN_START: f64 = 0.6;

/// If the main thread was on a CPU for less than this share of a stall, the node lacked CPU time, and its work was not the real cause.
const MIN_CPU_SHARE: f64 = 0.4;

/// Share of a wait that unusual work must fill to count as its cause.
const MIN_WORK_SHARE: f64 = 0.75;
/// Replaces `MIN_WORK_SHARE` for a wait of [`INEXACT_WAIT`] or more.
const MIN_INEXACT_WORK_SHARE: f64 = 0.5;

/// Weight of a script as a cause. Its time contains that of its commands, and a command is the more exact cause.
const SCRIPT_WEIGHT: f64 = 0.5;
/// Weight of a fork as a cause. The time of BGSAVE and PSYNC contains their fork, and the fork is the more exact cause.
const FORK_WEIGHT: f64 = 2.0;

#[derive(Clone)]
pub(super) struct FoundStall {
    pub(super) cause: StallCause,
    pub(super) seconds: f64,
    /// The stall was over at this time, or earlier.
    pub(super) latest_end: MonotonicTime,
}

/// What a node has done between two readings.
pub(super) struct Period<'a> {
    pub(super) now: &'a CommandReading,
    pub(super) last: &'a CommandReading,
    pub(super) span: Span,
    /// The time use of the node when it last had no stalls.
    pub(super) calm: Option<&'a TimeUse>,
    pub(super) has_aof: bool,
    /// Seconds of the shortest stall.
    pub(super) shortest: f64,
    /// Seconds from which a single stall is reported (`node_response_seconds`).
    pub(super) shortest_alone: f64,
}

/// One kind of work that may have blocked the node: a command, forks, or the expiry of keys.
struct BlockingWork {
    cause: StallCause,
    /// The seconds that this work has taken beyond its usual time. If `piece` is set, each call was a stall, so all of its time counts.
    seconds: f64,
    /// The mean seconds of one call, fork or expired key; `None` if that is too short for a stall.
    piece: Option<f64>,
    /// Factor on `seconds` when the main cause is chosen. It decides between two kinds of work of which one contains the other.
    weight: f64,
}

impl BlockingWork {
    fn new(cause: StallCause, seconds: f64, usual: f64, piece: Option<f64>) -> Self {
        let seconds = if piece.is_some() { seconds } else { (seconds - usual).max(0.0) };
        Self { cause, seconds, piece, weight: 1.0 }
    }
}

fn measure_piece(seconds: f64, count: f64, shortest: f64) -> Option<f64> {
    Some(seconds / count).filter(|piece| count > 0.0 && *piece >= shortest)
}

/// Whether a command belongs to a module. The time of such a command can be that of the module's own threads, so it proves no stall.
pub(super) fn is_of_module(command: &str) -> bool {
    command.contains('.')
}

/// Whether a command sleeps, or waits for a disk or for another server.
pub fn waits_by_design(command: &str) -> bool {
    matches!(command, "debug" | "save" | "migrate" | "flushall" | "config|rewrite" | CLIENT_PAUSE)
}

impl Period<'_> {
    /// Whether the main thread got far less CPU time than its stalls lasted (`seconds`). The `cause` may then only seem slow, because
    /// servers measure their work in wall-clock time.
    pub(super) fn has_lacked_cpu(&self, cause: &StallCause, seconds: f64) -> bool {
        let needs_cpu = match cause {
            StallCause::Command(name) => !waits_by_design(name),
            StallCause::Fork | StallCause::Expiry | StallCause::Eviction => true,
            StallCause::Disk | StallCause::FullSync | StallCause::Unknown => false,
        };
        if !needs_cpu {
            return false;
        }

        let busy = self.now.reading.measure_busy_since(&self.last.reading, self.span);
        let Some(cpu) = busy.and_then(|busy| busy.cpu) else { return false };

        // The usual CPU time varies, so only half of it counts as certain.
        let usual = self.calm.and_then(|time| time.busy.cpu).unwrap_or(0.0) / 2.0;
        let usual_cpu_seconds = usual * (self.span.seconds - seconds).max(0.0);
        let stalled_cpu_seconds = cpu * self.span.seconds - usual_cpu_seconds;
        stalled_cpu_seconds < seconds * MIN_CPU_SHARE
    }

    /// Finds the stalls that caused the exporter's `waits`, oldest first, followed by the stalls that only the counters show.
    pub(super) fn find_stalls(&self, waits: &[Wait]) -> Vec<FoundStall> {
        let all = self.list_work(!waits.is_empty());
        let mut left: f64 = all.iter().map(|work| work.seconds).sum();
        let main = all.iter().max_by(|a, b| (a.seconds * a.weight).total_cmp(&(b.seconds * b.weight)));

        let mut stalls = Vec::new();
        let mut explained = 0.0;
        for wait in waits {
            let waited = wait.seconds();
            let is_confirmed = wait.scope == Scope::Node;
            let needed = waited * if waited < INEXACT_WAIT { MIN_WORK_SHARE } else { MIN_INEXACT_WORK_SHARE };
            let work = if left >= needed { main } else { None };

            // If the work consists of calls that are each shorter than the wait, an unconfirmed wait need not have been one stall. It is
            // skipped here, and the calls are counted as separate stalls after this loop. Short forks are always counted that way.
            let has_pieces = work.and_then(|it| it.piece).is_some_and(|piece| piece < needed);
            if has_pieces && (!is_confirmed || work.is_some_and(|it| it.cause == StallCause::Fork)) {
                continue;
            }

            if let Some(work) = work {
                let seconds = self.measure_stall(wait, work, work.seconds / waits.len() as f64);
                left -= waited;
                explained += seconds;
                stalls.push(FoundStall { cause: work.cause.clone(), seconds, latest_end: wait.end });
            } else if is_confirmed {
                let cause = self.find_unmeasured_cause(needed);
                stalls.push(FoundStall { cause, seconds: waited, latest_end: wait.end });
            }
        }

        if let Some(BlockingWork { cause, seconds, piece: Some(piece), .. }) = main {
            let remaining_pieces = ((seconds - explained) / piece).round();
            let fitting_pieces = (self.span.seconds / piece.max(SHORTEST_STALL)).ceil();
            let stall = FoundStall { cause: cause.clone(), seconds: *piece, latest_end: self.now.reading.at };
            stalls.extend(std::iter::repeat_n(stall, remaining_pieces.min(fitting_pieces) as usize));
        }
        stalls
    }

    /// Computes the length of the stall that caused a wait, in seconds. A stall begins before the PING that runs into it, so the wait is
    /// too short. The time that the server has `measured` is used instead, as far as it fits between the node's replies. For example, a
    /// wait of 0.6 s with 0.9 s of measured work is a stall of 0.9 s, if the replies around it were at least 0.9 s apart.
    ///
    /// If the last reply is much older than the wait, the measured time may be that of many separate calls. Then only the time of a single
    /// call proves a longer stall.
    fn measure_stall(&self, wait: &Wait, work: &BlockingWork, measured: f64) -> f64 {
        let waited = wait.seconds();
        let between_replies = wait.end.seconds_since(wait.replied_at).max(waited);
        let is_start_seen = between_replies <= waited + MAX_UNSEEN_START;
        let has_blocked_a_poll = waited >= INEXACT_WAIT && !wait.is_measured_by_pings();

        // If the node's usual time use is unknown, the measured time may be that of many fast calls.
        let is_one_stall = self.calm.is_some() && (is_start_seen || has_blocked_a_poll);
        let longest = if is_one_stall {
            between_replies
        } else {
            work.piece.unwrap_or(0.0).clamp(waited, between_replies)
        };
        measured.min(longest).max(if waited < INEXACT_WAIT { waited } else { waited / 2.0 })
    }

    fn growth(&self, counter: Counter) -> f64 {
        self.now.counters.growth_since(&self.last.counters, counter, self.span)
    }

    fn list_work(&self, has_waited: bool) -> Vec<BlockingWork> {
        let mut all = Vec::new();
        for calls in self.now.list_calls_since(self.last, self.span) {
            let piece = match measure_piece(calls.seconds, calls.count, self.shortest) {
                Some(_) if is_of_module(calls.name) => None,
                piece => piece,
            };
            if has_waited || piece.is_some() {
                let calm = self.calm.and_then(|time| time.find_command(calls.name));
                let usual = calm.map_or(0.0, |it| it.seconds_per_call() * calls.count);
                let work = BlockingWork::new(
                    StallCause::Command((**calls.name).into()),
                    calls.seconds,
                    usual,
                    piece,
                );
                let weight = if calls.name.is_script() { SCRIPT_WEIGHT } else { work.weight };
                all.push(BlockingWork { weight, ..work });
            }
        }

        let forks = self.growth(Counter::Forks);
        let seconds = forks * self.now.fork_seconds;
        let piece = measure_piece(seconds, forks, self.shortest);
        if has_waited || piece.is_some() {
            all.push(BlockingWork {
                weight: FORK_WEIGHT,
                ..BlockingWork::new(StallCause::Fork, seconds, 0.0, piece)
            });
        }

        let usual = self.calm.map_or(0.0, |time| time.share_of(Activity::Expiry) * self.span.seconds);
        let seconds = self.growth(Counter::ExpiryMillis) / 1e3;
        // Expiry needs the higher limit to count as a stall, because the search for expired keys takes some time even if it finds only
        // one.
        let piece = measure_piece(seconds, self.growth(Counter::ExpiredKeys), self.shortest_alone);
        if has_waited || piece.is_some() {
            all.push(BlockingWork::new(StallCause::Expiry, seconds, usual, piece));
        }
        all
    }

    /// Finds the cause of a stall that no measured work explains: a delayed fsync, eviction, CLIENT PAUSE, or an unknown cause. Eviction
    /// counts only if the node was busy for `needed` seconds more than usual.
    fn find_unmeasured_cause(&self, needed: f64) -> StallCause {
        if self.growth(Counter::DelayedFsyncs) > 0.0 {
            return StallCause::Disk;
        }

        let busy = self.now.reading.measure_busy_since(&self.last.reading, self.span).unwrap_or_default();
        let calm = self.calm.map(|time| time.busy).unwrap_or_default();
        // A node with an AOF that evicts all the time may have waited for its disk instead. So only its extra CPU time counts as
        // eviction.
        let may_wait_for_disk = self.has_aof && self.calm.is_none_or(|time| time.traffic.evicted_keys > 0.0);
        let excess = if may_wait_for_disk {
            busy.cpu.unwrap_or(0.0) - calm.cpu.unwrap_or(0.0)
        } else {
            busy.share - calm.share
        };
        if self.growth(Counter::EvictedKeys) > 0.0 && excess * self.span.seconds >= needed {
            return StallCause::Eviction;
        }

        let calls = self.now.list_calls_since(self.last, self.span);
        if calls.iter().any(|calls| &**calls.name == CLIENT_PAUSE) {
            return StallCause::Command(CLIENT_PAUSE.into());
        }
        StallCause::Unknown
    }
}
