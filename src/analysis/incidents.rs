//! Joins the P1 and P2 findings of a cluster into incidents, and keeps a record of each. No check and no alert reads them.
//!
//! A new finding belongs to an incident that it is related to: see `joining`. Otherwise it begins a new one, which counts
//! as soon as one of its alerts is due, or its harm has lasted for 15 seconds. Several incidents can be open, because a finding may last for days.

mod chart;
mod check_part;
mod events;
mod follow_up;
mod follow_ups;
mod harm;
mod incident;
mod joining;
mod losses;
mod observed_losses;
mod request_sum;
mod restore_reasons;
mod samples;
mod service_totals;
mod timeline;
mod title;
mod total_outage;
mod watched_time;
mod words;

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::alerts::{Alert, IncidentReference, RecordQuery};
use rce_cluster::model::client_failures::ClientFailures;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::problems::{OpenFinding, Problems};
use rce_trackers::{HistorySummary, MAX_POLL_INTERVALS};
use samples::{LOOKBACK, Samples};
use service_totals::ServiceTotals;
use total_outage::{OutageProof, TotalOutage};

pub use follow_up::FollowUp;
pub use harm::Period;
pub use incident::Incident;
pub use request_sum::Basis;
pub use restore_reasons::is_restore_without_reason;
pub(crate) use service_totals::SlotSeconds;
pub use timeline::Timeline;
pub use watched_time::WatchedTime;

/// How long an incident is kept after its end.
pub const MAX_AGE: Duration = Duration::from_secs(30 * 86_400);

/// Number of incidents that are kept after their end.
const MAX_ENDED: usize = 30;

/// Number of incidents that can be open. Further findings belong to the newest of them.
const MAX_OPEN: usize = 10;

/// What incidents need of one poll.
pub(crate) struct PollFacts<'a> {
    pub(crate) view: &'a ClusterView,
    pub(crate) summary: &'a HistorySummary,
    pub(crate) problems: &'a Problems,
    pub(crate) alerts: &'a [Alert],
    pub(crate) failures: Option<ClientFailures>,
    /// What would have failed if no node had been running. It is set only if the previous poll reached no node.
    pub(crate) total_failures: Option<ClientFailures>,
    pub(crate) interval: Duration,
    /// Number of polls in which two primaries must claim the same slots before that counts as a split brain.
    pub(crate) split_brain_polls: usize,
    /// Whether the exporter has just started, so that checks may not have found their stored findings again.
    pub(crate) is_resuming: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Incidents {
    /// The incidents, oldest first. The list includes the periods with findings whose alerts are not due yet.
    all: Vec<Arc<Incident>>,
    samples: Samples,
    last_poll: Option<MonotonicTime>,
    #[serde(default)]
    pub(crate) watched: WatchedTime,
    /// The first poll since the start of the exporter, or since its last pause.
    #[serde(skip)]
    watching_since: Option<MonotonicTime>,
    #[serde(skip)]
    totals: ServiceTotals,
    #[serde(default)]
    outage_proof: OutageProof,
    /// Keeps the steps that outlast P3 findings. It is never listed as an incident.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    advice: Option<Arc<Incident>>,
}

impl Incidents {
    /// Adds a poll, and returns the incidents, newest first.
    pub(crate) fn update(&mut self, poll: &PollFacts<'_>) -> Vec<Arc<Incident>> {
        let now = poll.view.polled_at;
        let elapsed = now.duration_since(self.last_poll.unwrap_or(now));
        let absence = self.find_absence(now, poll.interval);
        self.watched.add_poll(now, absence);
        let elapsed = if absence.is_some() { Duration::ZERO } else { elapsed };
        let outage = self.outage_proof.add_poll(poll, elapsed);
        let is_urgent = |open: &OpenFinding<'_>| Incident::is_caused_by(open.result.severity);
        let findings = Vec::from_iter(poll.problems.list_findings().filter(is_urgent));

        // Peers flag a silent node after one and a half node timeouts at most.
        let max_silence = Duration::try_from_secs_f64(1.5 * poll.view.node_timeout()).unwrap_or_default();
        let max_silence = max_silence.saturating_add(poll.interval * 2).min(LOOKBACK);
        self.samples.add(now, poll.failures, max_silence);
        self.totals.add_poll(poll, elapsed.as_secs_f64(), outage, max_silence);

        for urgent in &findings {
            if !self.all.iter().any(|incident| incident.has(urgent)) {
                self.assign(urgent, &findings, poll);
                self.include_first_event(urgent, poll.interval);
            }
        }
        joining::gather_groups(&mut self.all, &findings, poll);

        for incident in self.all.iter_mut().filter(|incident| !incident.is_final) {
            Arc::make_mut(incident).follow_findings(&findings, absence, poll);
        }
        self.distribute_samples(poll, outage);
        losses::assign_losses(&mut self.all, poll);
        for incident in self.all.iter_mut().filter(|incident| !incident.is_final) {
            Arc::make_mut(incident).finish_poll(&findings, poll);
        }
        for incident in self.all.iter_mut().filter(|it| it.is_final && it.follow_ups.needs_polls(now)) {
            let started_at = incident.started_at;
            Arc::make_mut(incident).follow_ups.follow_servers(poll, started_at);
        }

        self.follow_advice(poll);
        self.remove_old(now);
        self.all.iter().rev().filter(|incident| incident.is_recorded()).cloned().collect()
    }

    /// The time with and without service since the exporter started.
    pub(crate) fn service_totals(&self) -> SlotSeconds {
        self.totals.proven
    }

    /// Finds the incident of an alert, and returns what the text of the alert takes from its record. The record is that of the
    /// previous poll.
    pub(crate) fn find_record(&self, query: RecordQuery<'_>) -> Option<IncidentReference> {
        let mut records = self.all.iter().rev().filter(|incident| incident.is_recorded());
        let incident = records.find(|it| query.id.map_or_else(|| it.had_finding(query), |id| id == it.id))?;
        let has_remaining_steps = incident.follow_ups.has_work();
        Some(IncidentReference {
            id: incident.id,
            clients: incident.describe_affected_time(),
            has_remaining_steps,
        })
    }

    /// Lists the incidents with follow-up steps that still help, newest first. Incidents that were too short for a record are included,
    /// because a quick repair can leave steps to do, too.
    pub(crate) fn list_with_work(&self, view: &ClusterView) -> Vec<Arc<Incident>> {
        let all = self.all.iter().rev().chain(&self.advice);
        all.filter(|it| !it.follow_ups.list_helpful(view).is_empty()).cloned().collect()
    }

    /// Lists the primaries on which a step delays full syncs, or removes that delay. Only incidents that are not final count.
    pub(crate) fn list_possible_holders(&self) -> impl Iterator<Item = NodeId> {
        self.all.iter().filter(|it| !it.is_final).flat_map(|incident| incident.follow_ups.list_holders())
    }

    /// Merges in the `earlier` incidents of a state file that could be used only after some polls. Those that were open go on.
    pub(crate) fn add_earlier(&mut self, earlier: Self) {
        if earlier.last_poll.is_some() {
            let later = std::mem::replace(self, earlier);
            self.all.extend(later.all);
            self.totals = later.totals;
            self.outage_proof.add_later(&later.outage_proof);
        }
    }

    /// Records the time of this poll. Returns the period since the previous poll if the exporter has restarted or missed polls in it.
    fn find_absence(&mut self, now: MonotonicTime, interval: Duration) -> Option<Period> {
        let last = self.last_poll.replace(now);
        let is_late = last.is_some_and(|last| now.duration_since(last) > interval * MAX_POLL_INTERVALS);
        if self.watching_since.is_some() && !is_late {
            return None;
        }
        self.watching_since = Some(now);
        last.map(|from| Period { from, until: now })
    }

    /// Gives the finding `urgent` to the most closely related incident, or begins a new incident. `all` are the findings of the poll.
    fn assign(&mut self, urgent: &OpenFinding<'_>, all: &[OpenFinding<'_>], poll: &PollFacts<'_>) {
        let open = self.all.iter().filter(|incident| !incident.is_final);
        let is_full = open.count() >= MAX_OPEN;
        let open = self.all.iter_mut().filter(|incident| !incident.is_final);
        let closest =
            open.map(|incident| (incident.find_relation(urgent, all, poll), incident)).max_by_key(|it| it.0);
        if let Some((_, incident)) = closest.filter(|(relation, _)| is_full || relation.is_some()) {
            return Arc::make_mut(incident).add_finding(urgent, poll);
        }

        // A finding of the first polls after a start or a pause may have begun at any time before them.
        let is_start_known =
            self.watching_since.is_some_and(|first| urgent.since > first.plus(poll.interval * 2));
        let started_at = poll.view.wall_clock.to_wall_time(urgent.since).as_seconds() as u64;
        let id = self.all.iter().map(|incident| incident.id + 1).fold(started_at, u64::max);
        self.all.push(Arc::new(Incident::new(id, urgent, is_start_known, poll)));
    }

    /// Moves the start of a finding's incident back to the first event that the finding sums up. That incident replaces all other incidents
    /// that had findings since then. Nothing changes if an incident of that time has had an alert.
    fn include_first_event(&mut self, urgent: &OpenFinding<'_>, interval: Duration) {
        let Some(at) = urgent.finding.first_event_at else { return };
        let is_later = |incident: &Incident| incident.last_seen >= at.minus(interval * 2);
        let has_alert = self.all.iter().any(|incident| is_later(incident) && incident.first_alert.is_some());
        if has_alert || self.all.iter().any(|incident| incident.has(urgent) && incident.started_at <= at) {
            return;
        }
        self.all.retain(|incident| incident.has(urgent) || !is_later(incident));
        if let Some(incident) = self.all.iter_mut().find(|incident| incident.has(urgent)) {
            Arc::make_mut(incident).begin_earlier(at, &mut self.samples, interval);
        }
    }

    /// Assigns the failed requests of each sample to one open incident: the most urgent one, or else the one that is already counting
    /// failures. While slots are not served, an incident whose nodes have just gone comes first within its priority.
    fn distribute_samples(&mut self, poll: &PollFacts<'_>, mut outage: Option<TotalOutage>) {
        let mut open = Vec::from_iter(self.all.iter_mut().rev().filter(|incident| !incident.is_final));
        let lacks_service = poll.failures.is_some_and(|all| all.down.slots + all.silent.slots > 0);
        open.order_by_key(|incident| {
            let is_cause = lacks_service && incident.has_new_absence(poll);
            let rank = incident.rank.map(|(severity, is_harmless)| (severity, !is_cause, is_harmless));
            (rank.is_none(), rank, !incident.harm.is_ongoing())
        });

        for incident in open {
            let incident = Arc::make_mut(incident);
            incident.verify_outage(poll, &mut outage);
            incident.take_samples(&mut self.samples, poll);
        }
        self.samples.remove_old(poll.view.polled_at);
    }

    /// Updates the steps that outlast P3 findings, and drops them when nothing is left to do.
    fn follow_advice(&mut self, poll: &PollFacts<'_>) {
        let is_advice = |open: &OpenFinding<'_>| {
            open.result.check.steps.has_follow_ups_as_advice && !Incident::is_caused_by(open.result.severity)
        };
        let findings = Vec::from_iter(poll.problems.list_findings().filter(is_advice));
        if let Some(first) = findings.first() {
            self.advice.get_or_insert_with(|| Arc::new(Incident::new(0, first, false, poll)));
        }
        let Some(advice) = self.advice.as_mut().map(Arc::make_mut) else { return };

        advice.follow_ups.update(&findings, poll, advice.started_at);
        if findings.is_empty() && !advice.follow_ups.may_have_setting_left(poll.view.polled_at) {
            self.advice = None;
        }
    }

    /// Removes the incidents that have ended long ago, or without a record and without a setting to change back. Beyond [`MAX_ENDED`], the
    /// incidents without an alert go first, and then those that did not affect clients.
    fn remove_old(&mut self, now: MonotonicTime) {
        self.all.retain(|incident| {
            !incident.is_final
                || incident.follow_ups.may_have_setting_left(now)
                || (incident.is_recorded() && now.duration_since(incident.last_seen) <= MAX_AGE)
        });

        let ended = self.all.iter().enumerate().filter(|(_, incident)| incident.is_final);
        if ended.clone().count() <= MAX_ENDED {
            return;
        }

        let without_alert = ended.clone().find(|(_, incident)| incident.first_alert.is_none());
        // If all incidents have an alert, one of the older half is removed.
        let older = ended.take(MAX_ENDED / 2);
        let least =
            older.min_by_key(|(_, incident)| (incident.harm.affected.is_some(), Reverse(incident.severity)));
        if let Some((index, _)) = without_alert.or(least) {
            self.all.remove(index);
        }
    }
}
