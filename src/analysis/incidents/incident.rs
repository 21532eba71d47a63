//! The record of one incident, and which findings belong to it.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::PollFacts;
use super::chart::Chart;
use super::check_part::CheckPart;
use super::follow_ups::FollowUps;
use super::harm::{Harm, Period};
use super::samples::{LOOKBACK, Sample, Samples};
use super::timeline::{Entry, Timeline, shorten};
use super::total_outage::TotalOutage;
use rce_cluster::model::cluster_view::has_kept_running;
use rce_cluster::model::finding::{Change, Severity};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::problems::OpenFinding;
use rce_trackers::MAX_POLL_INTERVALS;

/// How long after the last finding of an incident a new finding still belongs to it, if the incident has had an alert.
const RELAPSE: Duration = Duration::from_secs(300);
/// Replaces `RELAPSE` for an incident that has had no alert.
const RELAPSE_BEFORE_ALERT: Duration = Duration::from_secs(60);

/// How far back before its first finding an incident lists events, as changes that may have caused it.
const TIME_BEFORE: Duration = Duration::from_secs(900);
/// How long after the last finding the events are listed.
const TIME_AFTER: Duration = Duration::from_secs(30);

/// Maximum number of events from before its start that an incident keeps. The next two limit its later events and the exporter's absences.
pub(super) const MAX_CHANGES: usize = 30;
pub(super) const MAX_EVENTS: usize = 60;
const MAX_ABSENCES: usize = 10;

/// Seconds of harm from which an incident is recorded without an alert. The limit is meant as 15 s, and is a little lower because polls
/// start slightly early or late.
const MIN_HARM_SECONDS: f64 = 14.5;

/// The most urgent finding at the worst moment.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WorstMoment {
    pub at: MonotonicTime,
    pub check: Box<str>,
    pub summary: Box<str>,
    /// The share of failing requests; negative until a poll is added.
    pub(super) share: f64,
    pub(super) is_alert_due: bool,
    /// The priority of the finding. Older records have only that of the incident.
    #[serde(default)]
    pub(super) severity: Option<Severity>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Title {
    pub(super) text: Box<str>,
    /// The weight that a finding must exceed to replace this title.
    pub(super) weight: [u64; 4],
    #[serde(skip)]
    pub(super) extent: TitleExtent,
}

#[derive(Clone, Debug, Default)]
pub(super) struct TitleExtent {
    pub(super) check: &'static str,
    /// The number of findings besides the finding that the title names.
    pub(super) others: usize,
    /// The magnitude of the finding that the title names.
    pub(super) magnitude: f64,
}

/// The first alert that became due.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FirstAlert {
    pub at: MonotonicTime,
    pub check: Box<str>,
    pub severity: Severity,
}

/// A period in which a cluster had P1 or P2 findings.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Incident {
    /// The Unix time of the incident's start, unless another incident has that number.
    pub id: u64,
    /// The highest priority of the incident's alerts, or of its findings until an alert is due.
    pub severity: Severity,
    pub started_at: MonotonicTime,
    /// The last poll that showed a finding.
    pub(crate) last_seen: MonotonicTime,
    /// The first poll without findings, or the last with one if the exporter has missed the end.
    pub ended_at: Option<MonotonicTime>,
    /// Whether the exporter was polling when the incident began.
    pub is_start_known: bool,
    /// Whether the exporter was polling when the incident ended.
    pub is_end_known: bool,
    pub first_alert: Option<FirstAlert>,
    pub worst: WorstMoment,
    #[serde(default)]
    pub(super) title: Option<Title>,
    /// The metrics that rose when the finding of the worst moment opened, or else when another finding of the incident opened.
    #[serde(default)]
    pub changes: Vec<Change>,
    pub harm: Harm,
    pub(crate) chart: Chart,
    /// The number of keys that shards have lost.
    pub(crate) lost_keys: u64,
    /// The number of keys that shards lacked after a restart or a failover, and that no check reports, because they are few or a cache.
    #[serde(default)]
    pub(super) missing_keys: u64,
    /// Whether the exporter would have seen a loss of keys.
    pub(crate) are_keys_compared: bool,
    /// Whether two primaries took writes for the same slots. The writes of one of them are lost, and nothing counts these writes.
    pub(crate) had_split_brain: bool,
    /// The write commands that primaries are proven to have lost.
    #[serde(default)]
    pub lost_writes: u64,
    /// The losses of keys or writes that this incident counts. Each is identified by the time of the poll that first showed it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) own_losses: Vec<MonotonicTime>,
    /// Whether another incident counts a loss that happened during this one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_loss_elsewhere: bool,
    pub changes_before: Timeline,
    pub events: Timeline,
    #[serde(default)]
    pub follow_ups: FollowUps,
    /// The times of which the record has no polls. After a crash of the exporter, such a time begins at the last save.
    pub absences: Vec<Period>,
    /// Whether the incident ended too long ago for a relapse, so that no finding can join it.
    pub(super) is_final: bool,
    /// The priority of the most urgent open finding, and whether that finding is harmless to clients; `None` if no finding is open.
    pub(super) rank: Option<(Severity, bool)>,
    pub(super) parts: BTreeMap<Box<str>, CheckPart>,
    /// While no node replies: the first such poll, and a copy of `harm` from before it, with which `verify_outage` corrects the harm.
    unreachable: Option<(MonotonicTime, Box<Harm>)>,
    /// The time up to which the events of the log were copied.
    pub(super) events_until: MonotonicTime,
}

impl Incident {
    pub(super) fn new(id: u64, first: &OpenFinding<'_>, is_start_known: bool, poll: &PollFacts<'_>) -> Self {
        let check = first.result.check.code.into();
        let summary = shorten(&first.finding.summary());
        let mut incident = Self {
            id,
            severity: first.result.severity,
            started_at: first.since,
            last_seen: first.since,
            ended_at: None,
            is_start_known,
            is_end_known: true,
            first_alert: None,
            worst: WorstMoment {
                at: first.since,
                check,
                summary,
                share: -1.0,
                is_alert_due: false,
                severity: Some(first.result.severity),
            },
            title: None,
            changes: Vec::new(),
            harm: Harm::default(),
            chart: Chart::new(first.since.minus(LOOKBACK.max(poll.interval * 2)), poll.interval),
            lost_keys: 0,
            missing_keys: 0,
            lost_writes: 0,
            own_losses: Vec::new(),
            has_loss_elsewhere: false,
            are_keys_compared: false,
            had_split_brain: false,
            changes_before: Timeline::default(),
            events: Timeline::default(),
            follow_ups: FollowUps::default(),
            absences: Vec::new(),
            is_final: false,
            rank: None,
            parts: BTreeMap::new(),
            unreachable: None,
            events_until: first.since.minus(TIME_BEFORE),
        };

        incident.harm.has_gaps = !is_start_known;
        incident.add_finding(first, poll);
        incident
    }

    /// Whether findings of this priority belong to incidents.
    pub fn is_caused_by(severity: Severity) -> bool {
        severity <= Severity::P2
    }

    pub(super) fn has(&self, urgent: &OpenFinding<'_>) -> bool {
        self.parts.get(urgent.result.check.code).is_some_and(|part| part.open.contains(&urgent.since))
    }

    pub(super) fn add_finding(&mut self, urgent: &OpenFinding<'_>, poll: &PollFacts<'_>) {
        let part =
            self.parts.entry(urgent.result.check.code.into()).or_insert_with(|| CheckPart::new(urgent));
        part.add(urgent, poll);
    }

    /// Updates the timeline, the priority and the end of the incident from its own findings in a poll, and from their alerts.
    pub(super) fn follow_findings(
        &mut self,
        findings: &[OpenFinding<'_>],
        absence: Option<Period>,
        poll: &PollFacts<'_>,
    ) {
        let now = poll.view.polled_at;
        let own = self.select_own(findings);
        if let Some(absence) = absence
            && (self.ended_at.is_none() || !own.is_empty())
        {
            self.add_absence(absence);
        }

        for (code, part) in &mut self.parts {
            let present = Vec::from_iter(own.iter().filter(|urgent| urgent.result.check.code == &**code));
            for (at, kind, text) in part.follow(&present, poll) {
                let check = Some((code.clone(), part.severity));
                let text = shorten(&text);
                self.events.add(Entry { at, kind: kind.into(), check, text, topic: None }, MAX_EVENTS);
            }

            let is_first = self
                .first_alert
                .as_ref()
                .is_none_or(|first| first.at == now && part.severity < first.severity);
            if part.is_alert_listed && (is_first || part.severity < self.severity) {
                self.severity = part.severity;
            }
            if part.is_alert_listed && is_first {
                self.first_alert = Some(FirstAlert { at: now, check: code.clone(), severity: part.severity });
            }
        }

        self.rank = own.iter().map(|urgent| urgent.result.rank()).min();
        if !own.is_empty() {
            self.last_seen = now;
            self.ended_at = None;
            self.is_end_known = true;
        } else if self.ended_at.is_none() && !poll.is_resuming {
            self.is_end_known = now.duration_since(self.last_seen) <= poll.interval * MAX_POLL_INTERVALS;
            self.ended_at = Some(if self.is_end_known { now } else { self.last_seen });
        }
    }

    /// Counts the failures in the `samples` that no other incident has counted. An incident without a current finding leaves each sample
    /// for `LOOKBACK`, because the failures may belong to a new incident whose finding has yet to open.
    pub(super) fn take_samples(&mut self, samples: &mut Samples, poll: &PollFacts<'_>) {
        let now = poll.view.polled_at;
        let may_hurt =
            self.rank.is_some_and(|(severity, is_harmless)| severity == Severity::P1 || !is_harmless);
        // If the incident's findings cannot make requests fail, the failures belong to another problem, whose finding may follow.
        let is_current = self.is_current(now) && self.may_cause_failures(poll);

        for sample in &mut samples.0 {
            if sample.at <= self.chart.until {
                continue;
            }
            let is_prompt =
                is_current || self.harm.is_ongoing() || self.ended_at.is_some_and(|end| sample.at <= end);
            if sample.is_in_doubt() || (!is_prompt && now.duration_since(sample.at) < LOOKBACK) {
                break;
            }
            self.take_sample(sample, is_prompt || may_hurt, poll.interval);
        }

        if let Some(failures) = &poll.failures {
            self.harm.compare_load(now, failures);
            // Nothing shows to which incident a timeout belongs, so every open incident reports it as possible.
            if self.ended_at.is_none() {
                self.harm.add_timeouts(failures.timeouts);
            }
        }
        self.harm.is_undecided =
            is_current && now.duration_since(self.chart.until) > poll.interval * MAX_POLL_INTERVALS;
    }

    /// Adds a sample to the chart, and to the harm if its failures can be those of this incident.
    fn take_sample(&mut self, sample: &mut Sample, is_own: bool, interval: Duration) {
        let before = self.chart.until;
        let is_after_quiet_time =
            sample.follows_quiet_time && sample.at.duration_since(before) > interval * MAX_POLL_INTERVALS;
        let own = sample.failures.map(|all| if sample.is_taken { all.without_failures() } else { all });

        let share = match own {
            _ if !is_own || is_after_quiet_time => {
                self.harm.skip_to(sample.at);
                own.and_then(|all| all.without_failures().share_of_requests())
            }
            Some(failures) => {
                self.harm.add(sample.at, failures, interval);
                sample.is_taken = true;
                failures.share_of_requests()
            }
            None => {
                // The first poll after an absence of the exporter has no rates. It does not count as unobserved, because that time is
                // estimated from the samples before and after it.
                let is_return = self.absences.last().is_some_and(|absence| absence.until == sample.at);
                if sample.at >= self.started_at && !is_return {
                    self.harm.add_unknown(sample.at, interval);
                }
                None
            }
        };
        self.chart.add(sample.at, share, interval);

        let earlier_time = own.map_or(Duration::ZERO, |own| own.failed.earlier_time());
        if !earlier_time.is_zero() {
            self.chart.raise_since(sample.at.minus(earlier_time), share.unwrap_or(0.0));
        } else if is_after_quiet_time {
            self.chart.raise_since(before, share.unwrap_or(0.0));
        }
    }

    /// Moves the start of the incident to the first of the events that a finding sums up. The failures since then are counted again.
    pub(super) fn begin_earlier(&mut self, at: MonotonicTime, samples: &mut Samples, interval: Duration) {
        let has_first_failures = samples.release_since(at, interval * 2);
        self.started_at = at;
        self.chart = Chart::new(at.minus(LOOKBACK), interval);
        self.harm = Harm::default();
        self.harm.has_gaps = !has_first_failures;
        for entry in self.changes_before.take_since(at) {
            self.events.add(entry, MAX_EVENTS);
        }
    }

    /// Whether the incident is shown as a record: one of its alerts became due, or its harm has lasted.
    pub(super) fn is_recorded(&self) -> bool {
        self.first_alert.is_some() || self.harm.count_serious_seconds() >= MIN_HARM_SECONDS
    }

    /// Corrects the harm for a time in which no node replied, once nodes reply again. If all of them were down, that time counts as a total
    /// outage. If they kept running, it counts as unobserved. A proven `outage` is taken out of its option, so that only one incident
    /// counts it.
    pub(super) fn verify_outage(&mut self, poll: &PollFacts<'_>, outage: &mut Option<TotalOutage>) {
        let PollFacts { view, interval, .. } = *poll;
        if view.count_reachable() == 0 {
            self.unreachable.get_or_insert_with(|| (view.polled_at, Box::new(self.harm.clone())));
            return;
        }

        let Some((since, before)) = self.unreachable.take() else { return };
        let unseen_outage = outage.take_if(|it| it.was_blind);
        if let Some(outage) = unseen_outage
            && let Some(failures) = poll.total_failures
        {
            self.harm = *before;
            self.harm.add_period(outage.period, failures, interval);
            self.chart.raise_since(since, self.harm.last_share());
        } else if has_kept_running(view, since) && self.harm.last_at().is_some_and(|last| last >= since) {
            self.harm = *before;
            if self.harm.last_at().is_none() {
                self.harm.skip_to(since.minus(interval));
            }
            self.harm.add_unknown(view.polled_at, interval);
            self.chart.forget_since(since);
        }
    }

    /// Updates the title, the steps, the events and the end of the incident. Call it after the failures of the poll are counted.
    pub(super) fn finish_poll(&mut self, findings: &[OpenFinding<'_>], poll: &PollFacts<'_>) {
        let now = poll.view.polled_at;
        let own = self.select_own(findings);
        self.update_worst_moment(&own, poll);
        self.update_title(&own, poll);
        self.update_changes(&own);
        self.follow_ups.update(&own, poll, self.started_at);

        if self.takes_events(now) {
            self.add_events(poll);
            self.count_lost_keys(poll);
        }

        let relapse = self.relapse_time(poll);
        self.parts.retain(|_, part| !part.open.is_empty() || now.duration_since(part.seen.until) <= relapse);
        self.is_final = self.parts.is_empty();
        if self.is_final {
            self.chart.cut_after(self.find_chart_end());
        }
    }

    /// Whether the events of this time belong in the record of the incident.
    pub(super) fn takes_events(&self, now: MonotonicTime) -> bool {
        let has_just_ended = self.ended_at.is_some_and(|end| now.duration_since(end) <= TIME_AFTER);
        self.is_current(now) || self.harm.is_ongoing() || has_just_ended
    }

    /// Returns a copy of the chart that ends shortly after the last finding or failure.
    pub fn to_shown_chart(&self) -> Chart {
        let mut chart = self.chart.clone();
        chart.cut_after(self.find_chart_end());
        chart
    }

    fn find_chart_end(&self) -> MonotonicTime {
        self.harm
            .affected
            .map_or(self.last_seen, |affected| affected.until.max(self.last_seen))
            .plus(TIME_AFTER)
    }

    pub(super) fn relapse_time(&self, poll: &PollFacts<'_>) -> Duration {
        let time = if self.first_alert.is_some() { RELAPSE } else { RELAPSE_BEFORE_ALERT };
        time.max(poll.interval * MAX_POLL_INTERVALS)
    }

    /// Whether the incident has an open finding of a check that joined it within the last hour.
    fn is_current(&self, now: MonotonicTime) -> bool {
        self.parts.values().any(|part| !part.open.is_empty() && part.is_young(now))
    }

    fn select_own<'a>(&self, findings: &[OpenFinding<'a>]) -> Vec<OpenFinding<'a>> {
        findings.iter().copied().filter(|urgent| self.has(urgent)).collect()
    }

    /// Adds an absence of the exporter. Beyond the limit, the last one is extended.
    fn add_absence(&mut self, absence: Period) {
        let is_full = self.absences.len() >= MAX_ABSENCES;
        match self.absences.last_mut() {
            Some(last) if is_full => last.until = absence.until,
            _ => self.absences.push(absence),
        }
    }
}
