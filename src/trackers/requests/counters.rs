//! Turns the replies of one process of a node into its rates and its totals.

use std::sync::Arc;

use super::attribution::measure_requests;
use super::baseline::Baseline;
use super::copied_keys::remove_lookups_of_tools;
use super::facts::{
    CommandRates, FailingRedirects, NodeRequests, RequestErrors, RequestRates, Successes, divide,
};
use super::failing_redirects::{RedirectRates, RedirectTracker};
use super::failure_history::FailureHistory;
use super::ignored_commands::remove_ignored_errors;
use super::old_errors::OldErrors;
use super::poll_requests::PollRequests;
use super::rate_before_fault::Step;
use super::reading::{Processed, RequestReading};
use crate::counters::{Continuity, Readings, Span, Window};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::error_codes::WRONGPASS;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

/// The window over which requests are judged: at least 15 seconds. It can be longer, because only slow polls read INFO commandstats while
/// a node has no errors.
const WINDOW: Window = Window { seconds: 15.0, spacing: 3.0 };
/// The window for estimates from plain INFO, without the counts by command. It is shorter than [`WINDOW`], because a change in the load
/// of the other shards must show sooner, and in every poll.
const SHORT_WINDOW: Window = Window { seconds: 8.0, spacing: 4.0 };
/// An estimate from plain INFO may be too low by this many requests per second. A smaller difference does not count as a fall.
const ESTIMATE_ERROR: f64 = 2.0;

/// What a node had counted before it changed its role.
#[derive(Clone, Debug)]
struct BeforeHandover {
    readings: Readings<RequestReading>,
    /// The successful requests per second; `None` if the node has missed the poll before the change. Its successful requests in that time
    /// are not counted, because they cannot be told from replicated writes.
    successful: Option<f64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Counters {
    /// The readings with counts by command, if the node reports such counts.
    readings: Readings<RequestReading>,
    /// The total of successful requests up to the last entry of `readings`.
    counted: f64,
    /// Kept from a change of the role until INFO commandstats is read again, so that the requests during the change can be counted.
    before_handover: Option<BeforeHandover>,
    has_missed_poll: bool,
    /// The counters of INFO alone, which every reply has.
    processed: Readings<Processed>,
    replied_at: MonotonicTime,
    poll_requests: PollRequests,
    failures: FailureHistory,
    /// The successful commands since the previous reply; `None` if this poll does not show them.
    pub(super) step: Option<Step>,
    /// The node's rates of commands and redirects, first since its previous reply, then in the last seconds; `None` without a reply now.
    pub(super) activity: Option<[RedirectRates; 2]>,
    pub(super) redirects: RedirectTracker,
    pub(super) requests: NodeRequests,
}

impl Counters {
    /// Adds the reply of a node. With new counts by command, the rates are measured again.
    pub(super) fn add_reply(
        &mut self,
        snapshot: &NodeSnapshot,
        reading: &RequestReading,
        baseline: &Baseline,
        old_errors: &OldErrors,
        limits: &Limits,
    ) {
        self.drop_outdated_readings(snapshot, reading);
        self.count_since_handover(snapshot, reading, baseline, limits);

        let total = self.requests.successful_total;
        let last_reply = std::mem::replace(&mut self.replied_at, snapshot.queried_at);
        let previous = self.processed.add(snapshot, snapshot.queried_at, reading.processed, SHORT_WINDOW);
        if reading.has_commands() && snapshot.command_stats_at != Some(snapshot.queried_at) {
            self.estimate_total(reading, snapshot.queried_at);
        } else if self.readings.since_last(snapshot.queried_at).is_none_or(|(span, _)| span.seconds > 0.0) {
            self.add_reading(snapshot, reading, baseline, old_errors, limits);
        }

        let seconds = snapshot.queried_at.seconds_since(last_reply);
        let rate = divide(self.requests.successful_total - total, seconds);
        self.requests.since_last_reply =
            (self.requests.recent.is_some() && seconds > 0.0).then_some((rate, seconds));

        let Some((span, previous)) = previous.filter(|(span, _)| span.seconds > 0.0) else { return };
        let processed = reading.processed.balance_requests_since(previous, span);
        self.step = self.poll_requests.estimate(processed, span.seconds, self.requests.latest.as_deref());

        let (window, first) = self.processed.since_first().unwrap_or((span, &previous));
        let spans = [(previous, span), (*first, window)];
        let others = self.poll_requests.estimate_others();
        self.activity = Some(
            spans.map(|(earlier, span)| reading.processed.measure_activity_since(earlier, span, others)),
        );
    }

    /// Forgets what only the previous poll has shown.
    pub(super) fn start_poll(&mut self) {
        let requests = &mut self.requests;
        requests.latest = None;
        requests.since_last_reply = None;
        requests.redirects = None;

        self.has_missed_poll = self.activity.is_none();
        self.step = None;
        self.activity = None;
    }

    /// Estimates the successful requests per second. The result is the lower of the rate from the last INFO commandstats and the estimate
    /// from plain INFO, because plain INFO is read in every poll and so shows a fall at once.
    pub(super) fn estimate_load(&self) -> f64 {
        let measured = self.requests.recent.as_ref().map_or(0.0, |rates| rates.successful);
        let Some(((span, first), last)) = self.processed.since_first().zip(self.processed.last()) else {
            return measured;
        };
        measured.min(divide(last.estimate_requests_since(*first, span), span.seconds))
    }

    /// Returns the last measured successful requests, or the estimate from INFO if that shows a fall since; `None` until they were
    /// measured.
    pub(super) fn estimate_successes(&self) -> Option<Successes> {
        let measured = self.requests.recent.as_ref()?;
        let estimate = self.estimate_load();
        if measured.successful - estimate <= ESTIMATE_ERROR {
            return Some(Successes { per_second: measured.successful, seconds: measured.seconds });
        }
        Some(Successes { per_second: estimate, seconds: measured.seconds.min(SHORT_WINDOW.seconds) })
    }

    pub(super) fn sum_failed_scripts(&self) -> f64 {
        self.requests.recent.as_ref().map_or(0.0, |rates| CommandRates::sum_scripts(&rates.commands).failed)
    }

    /// Drops the earlier readings if the new one cannot be compared with them, for example after a change of the role. What a restarted
    /// node counted while it loaded its data is left out.
    fn drop_outdated_readings(&mut self, snapshot: &NodeSnapshot, reading: &RequestReading) {
        let continuity = self.readings.follow(snapshot);
        let has_other_role = self
            .readings
            .last()
            .is_some_and(|last| last.processed.is_primary != reading.processed.is_primary);
        if continuity != Continuity::Continued {
            self.before_handover = None;
        } else if has_other_role {
            let rate = self.requests.recent.as_ref().map_or(0.0, |rates| rates.successful);
            let successful = (!self.has_missed_poll).then_some(rate);
            self.before_handover = Some(BeforeHandover { readings: self.readings.clone(), successful });
        }

        if self.readings.last().is_none_or(|last| !reading.is_comparable(last)) {
            self.readings.clear();
            self.processed.clear();
            self.requests.recent = None;
            self.requests.errors = None;
            self.requests.failure_runs = None;
            self.poll_requests = PollRequests::default();
            self.failures = FailureHistory::default();
        } else if continuity == Continuity::Continued {
            return;
        }

        if self.before_handover.as_ref().is_none_or(|before| before.successful.is_none()) {
            self.counted = self.requests.successful_total;
        }
    }

    /// Counts the requests across a change of the role, as if the node had kept its role. Both nodes run each write of their shard,
    /// so the former primary counts all writes of that time, and each node counts its own reads and errors.
    fn count_since_handover(
        &mut self,
        snapshot: &NodeSnapshot,
        reading: &RequestReading,
        baseline: &Baseline,
        limits: &Limits,
    ) {
        let Some(before) = &self.before_handover else { return };
        let Some((span, last)) = before.readings.since_last(snapshot.queried_at) else { return };
        let mut now = reading.clone();
        now.processed.is_primary = last.processed.is_primary;

        let mut estimate = 0.0;
        if now.has_commands() && snapshot.command_stats_at != Some(snapshot.queried_at) {
            let Some(rate) = before.successful else { return };
            let most = if now.processed.is_primary { rate * span.seconds } else { f64::INFINITY };
            estimate = now.processed.estimate_requests_since(last.processed, span).min(most).floor();
        } else {
            let rates = measure_between(last, &now, span, baseline, limits);
            if before.successful.is_some() {
                self.counted += (rates.successful * span.seconds).round().max(0.0);
            }
            self.add_failures_to_totals(&rates);
            self.before_handover = None;
        }

        self.requests.successful_total = self.requests.successful_total.max(self.counted + estimate);
    }

    /// Estimates the total of successful requests between two counts by command. It grows at the recent rate, or more slowly if the
    /// node has processed less. A burst is left out, because it may be the key count of another exporter.
    fn estimate_total(&mut self, reading: &RequestReading, at: MonotonicTime) {
        let (Some((span, last)), Some(recent)) = (self.readings.since_last(at), &self.requests.recent) else {
            return;
        };
        let estimate = reading
            .processed
            .estimate_requests_since(last.processed, span)
            .min(recent.successful * span.seconds);
        self.requests.successful_total = self.requests.successful_total.max(self.counted + estimate.floor());
    }

    fn add_reading(
        &mut self,
        snapshot: &NodeSnapshot,
        reading: &RequestReading,
        baseline: &Baseline,
        old_errors: &OldErrors,
        limits: &Limits,
    ) {
        let Some((step, last)) = self.readings.add(snapshot, snapshot.queried_at, reading.clone(), WINDOW)
        else {
            return;
        };

        let measure_since = |earlier, span| measure_between(earlier, reading, span, baseline, limits);
        let latest = measure_since(&last, step);
        self.counted += (latest.successful * latest.seconds).round();
        self.requests.successful_total = self.requests.successful_total.max(self.counted);

        let runs = self.failures.add_step(snapshot.queried_at, &latest, old_errors, limits);
        self.requests.failure_runs = runs.map(Arc::new);

        let first = self.readings.since_first().filter(|(window, _)| window.seconds > step.seconds);
        let recent = first.map_or_else(|| latest.clone(), |(window, first)| measure_since(first, window));
        self.requests.recent = Some(Arc::new(recent));
        self.requests.latest = Some(Arc::new(RequestRates { commands: Vec::new(), ..latest }));
    }

    /// Stores the judged `errors`, and adds the failures of the latest measurement to the totals.
    pub(super) fn count_failures(&mut self, errors: Option<RequestErrors>) {
        self.requests.errors = errors;
        if let Some(latest) = self.requests.latest.clone() {
            self.add_failures_to_totals(&latest);
        }
    }

    /// Adds the failures of a measurement to the totals. While applications are locked out, each wrong login counts as one failed request.
    fn add_failures_to_totals(&mut self, rates: &RequestRates) {
        for (code, rate) in rates.errors.iter().copied().chain([(WRONGPASS, rates.wrong_logins)]) {
            self.requests.count_errors(code, rate * rates.seconds);
        }
        let failed = rates.failed() + self.requests.count_failed_logins(rates);
        self.requests.failed_total += (failed * rates.seconds).round();
    }

    /// Adds the redirects of this poll to the totals, if they are failures.
    pub(super) fn count_redirects(&mut self, redirects: Option<FailingRedirects>) {
        self.requests.redirects = redirects;
        self.requests.doubtful_redirects_since = self.redirects.find_doubtful_since();
        let Some(FailingRedirects { code, rate, seconds, .. }) = redirects else { return };
        self.requests.count_errors(code, rate * seconds);
        self.requests.failed_total += (rate * seconds).round();
    }
}

/// Measures the requests between two readings, without the errors that the configuration ignores.
fn measure_between(
    earlier: &RequestReading,
    later: &RequestReading,
    span: Span,
    baseline: &Baseline,
    limits: &Limits,
) -> RequestRates {
    let mut growth = later.measure_growth_since(earlier, span, &limits.ignored_error_codes);
    remove_ignored_errors(&mut growth, &limits.ignored_error_commands);
    remove_lookups_of_tools(growth.commands.as_deref_mut().unwrap_or_default());
    measure_requests(&growth, &baseline.commands)
}
