//! Measures how long a problem has lasted, both without interruption and in total, and whether that completes the hold of its alert.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use rce_cluster::model::finding::{Finding, Severity};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{Check, CheckResult, POLL_JITTER};

/// How long a P1 problem with interruptions must have been there in [`PAGE_WINDOW`]. For example, a problem that polls show for 20 s of
/// every minute never lasts for a hold of 30 s, but reaches this total in its ninth minute.
const PAGE_TOTAL: Duration = Duration::from_secs(180);

/// The time in which interrupted P1 problems add up, unless twice the hold is longer.
const PAGE_WINDOW: Duration = Duration::from_secs(600);

/// For how long a P2 or P3 problem may be interrupted in total before its hold starts again. If the hold is longer than [`SHORT_HOLD`], the
/// hold itself is that limit. For example, a hold of 2 minutes must be filled within 3 minutes, and a hold of 10 minutes within 20 minutes.
const SHORT_INTERRUPTION: Duration = Duration::from_secs(60);

/// The longest hold to which [`SHORT_INTERRUPTION`] applies.
const SHORT_HOLD: Duration = Duration::from_secs(300);

/// How long results may be unknown before a problem counts as interrupted.
pub(super) const MAX_GAP: Duration = Duration::from_secs(180);

/// The longest time for which a problem counts as brief. It is longer than nodes need to recover once a problem is repaired.
const MOMENT: Duration = Duration::from_secs(10);

/// A hold ends when the limit that its finding warns of is at most so many seconds away. That leaves time for the notification and a first
/// step. A longer time would page for imports that stop well below the limit: at 5 % a minute, the hold ends at 90 %.
const WARNING_SECONDS: f64 = 120.0;

/// Whether a finding does not wait for the rest of its hold, because it is about to reach its limit or sums up a long period. A configured
/// hold stays whole.
pub(super) fn ends_hold_early(result: &CheckResult, finding: &Finding) -> bool {
    let is_near_limit = finding.seconds_to_limit.is_some_and(|seconds| seconds <= WARNING_SECONDS);
    !result.is_hold_configured && (is_near_limit || finding.covers_hold)
}

#[derive(Clone, Copy)]
pub(super) struct Hold {
    pub(super) time: Duration,
    /// The default severity of the check, which decides how interruptions count.
    default_severity: Severity,
}

impl Hold {
    /// Takes the configured hold from the result of a check. A disabled check has no result, and gets its default hold.
    pub(super) fn new(check: &Check, result: Option<&CheckResult>) -> Self {
        Self::with_time(check, result.map_or(check.hold, |result| result.hold))
    }

    pub(super) fn with_time(check: &Check, time: Duration) -> Self {
        Self { time, default_severity: check.severity }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct ProblemTimes {
    /// The periods in which the problem was there, oldest first. Each has the times of its first and its last poll.
    spans: Vec<(MonotonicTime, MonotonicTime)>,
    /// Whether the last period goes on.
    is_there: bool,
    /// The last poll that showed that the problem was not there.
    #[serde(skip)]
    absent_at: Option<MonotonicTime>,
}

impl ProblemTimes {
    /// Creates the times of a problem that is new. `absent_at` is the last poll with a known result.
    pub(super) fn new(absent_at: Option<MonotonicTime>) -> Self {
        Self { absent_at, ..Self::default() }
    }

    /// Adds a poll with a known result, and forgets what is too old to count.
    ///
    /// `step` is the usual time from one poll to the next. If two polls that show the problem are further apart, the time between them
    /// counts for at most half of the hold, or for `step` if that is longer. For example, with a hold of 60 s and a step of 5 s, two polls
    /// that are 100 s apart count as 30 s.
    pub(super) fn add_poll(&mut self, hold: Hold, is_there: bool, now: MonotonicTime, step: Duration) {
        if is_there {
            if self.is_there
                && let Some((start, end)) = self.spans.last_mut()
            {
                let longest_counted = step.max(hold.time / 2);
                let unobserved = now.duration_since(*end).saturating_sub(longest_counted);
                *start = start.plus(unobserved);
                *end = now;
            } else {
                self.spans.push((now, now));
            }
        } else {
            self.absent_at = Some(now);
        }

        self.is_there = is_there;
        self.spans.retain(|(_, end)| now.duration_since(*end) <= window_of(hold));
    }

    /// Moves all periods forward by the `absence` of the exporter, so that this time counts neither as a problem nor as an interruption.
    pub(super) fn skip(&mut self, absence: Duration) {
        for (start, end) in &mut self.spans {
            *start = start.plus(absence);
            *end = end.plus(absence);
        }
    }

    pub(super) fn add_unknown(&mut self, now: MonotonicTime) {
        self.is_there &= self.last_seen().is_some_and(|seen| now.duration_since(seen) <= MAX_GAP);
    }

    /// The last poll that showed the problem; `None` if that poll is too old to count towards a hold.
    pub(super) fn last_seen(&self) -> Option<MonotonicTime> {
        self.spans.last().map(|(_, end)| *end)
    }

    /// Since when the problem is there without an interruption; `None` if it is not there.
    pub(super) fn present_since(&self) -> Option<MonotonicTime> {
        let (start, _) = self.spans.last()?;
        self.is_there.then_some(*start)
    }

    /// Whether a poll after this time has shown that the problem was not there.
    pub(super) fn was_absent_after(&self, time: MonotonicTime) -> bool {
        self.absent_at.is_some_and(|absent_at| absent_at > time)
    }

    /// Returns a copy without the times before `start`.
    pub(super) fn cut_before(&self, start: MonotonicTime) -> Self {
        let mut later = self.clone();
        later.spans.retain(|(_, end)| *end >= start);
        for (since, _) in &mut later.spans {
            *since = start.max(*since);
        }
        later
    }

    /// Whether the problem was there at most twice, and only for a moment.
    pub(super) fn are_brief(&self, hold: Hold) -> bool {
        let limit = MOMENT.min(hold.time);
        self.spans.len() <= 2
            && self.spans.iter().all(|(start, end)| end.duration_since(*start) + POLL_JITTER < limit)
    }

    /// Whether the problem is there, and has lasted for its hold: without an interruption, or in total within a window. For a check that is
    /// P1 by default, the total must also reach `PAGE_TOTAL`.
    pub(super) fn have_lasted(&self, hold: Hold) -> bool {
        if !self.is_there {
            return false;
        }
        let Some((since, now)) = self.spans.last() else { return false };
        if now.duration_since(*since) + POLL_JITTER >= hold.time {
            return true;
        }

        // The periods of a problem that comes and goes add up, as far as they lie within the window.
        let mut total = Duration::ZERO;
        for (start, end) in &self.spans {
            let outside = now.duration_since(*start).saturating_sub(window_of(hold));
            total += end.duration_since(*start).saturating_sub(outside);
        }

        let needed =
            if hold.default_severity == Severity::P1 { PAGE_TOTAL.max(hold.time) } else { hold.time };
        total >= needed
    }
}

/// Returns the length of the sliding window in which the periods of an interrupted problem add up.
fn window_of(hold: Hold) -> Duration {
    match hold.default_severity {
        Severity::P1 => PAGE_WINDOW.max(hold.time * 2),
        _ if hold.time > SHORT_HOLD => hold.time * 2,
        _ => hold.time + SHORT_INTERRUPTION,
    }
}
