//! Measures the requests of applications on each node, and how many of them fail. Reported by `commands_refused`,
//! `requests_failing` and `client_errors`.
//!
//! What is usual belongs to the role in a shard: after a failover, the new primary is compared with the previous one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::attribution::measure_requests;
use super::baseline::{Baseline, Level};
use super::error_priority::{COLLAPSED, NodeRates};
use super::facts::{ErrorLevel, NodeRequests, RequestErrors, RequestRates, TrafficStop};
use super::reading::Reading;
use crate::model::check_limits::Limits;
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::event_log::{NodeChange, TopologyChange};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::time::MonotonicTime;
use crate::trackers::counters::{Continuity, Readings, Span, Window};

/// Requests are judged over 15 seconds, at least. Without errors, the counts by command are read only by slow polls.
const WINDOW: Window = Window { seconds: 15.0, spacing: 3.0 };
/// Usual requests per second of a shard whose stop is worth a note.
const MIN_STOPPED_REQUESTS: f64 = 10.0;
/// Share of the requests before a stop at which they are back.
const RETURNED: f64 = 0.3;
/// Seconds after which a stop is the new normal.
const MAX_STOP_SECONDS: f64 = 3600.0;

/// The counters of one process of a node.
#[derive(Clone, Debug, Default)]
struct Counters {
    /// Those with counts by command, if the node reports them.
    readings: Readings<Reading>,
    /// The successful requests up to the last of them.
    counted: f64,
    requests: NodeRequests,
}

/// What is remembered about the requests to the primary of a shard, or to one replica.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct RoleHistory {
    baseline: Baseline,
    /// The first poll of the present trouble, and whether the trouble was seen to begin.
    trouble_since: Option<(MonotonicTime, bool)>,
    stop: Option<TrafficStop>,
}

/// The requests of all nodes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(in crate::trackers) struct RequestTracker {
    roles: BTreeMap<NodeId, RoleHistory>,
    #[serde(skip)]
    counters: BTreeMap<NodeId, Box<Counters>>,
}

impl RequestTracker {
    /// Adds a view, and returns the requests of each member, by its index. The `impaired` owners do not serve all their clients.
    pub(in crate::trackers) fn update(
        &mut self,
        view: &ClusterView,
        changes: &[NodeChange],
        impaired: &BTreeSet<NodeId>,
        limits: &Limits,
    ) -> Vec<NodeRequests> {
        self.follow_failovers(changes);
        self.roles.retain(|id, _| view.member(*id).is_some());
        self.counters.retain(|id, _| view.member(*id).is_some());
        let usual_levels = self.roles.values().filter_map(|role| role.baseline.usual());
        let refused_logins = usual_levels.map(|usual| usual.refused_logins).fold(0.0, f64::max);
        let is_any_locked_out = self.counters.values().any(|counters| counters.requests.is_locked_out());
        let mut all = Vec::with_capacity(view.members.len());
        for member in &view.members {
            let (counters, role) =
                (self.counters.entry(member.id).or_default(), self.roles.entry(member.id).or_default());
            let has_replied = counters.add_reply(member, &role.baseline, limits);
            let (usual, is_impaired) = (role.baseline.usual(), impaired.contains(&member.id));
            if let Some(rates) =
                counters.requests.recent.clone().filter(|_| counters.requests.latest.is_some())
            {
                let usual = usual.map(|usual| Level { refused_logins, ..usual });
                // Applications that are locked out try other nodes, too. There, their logins must not become the usual ones.
                let is_abnormal = is_impaired || (is_any_locked_out && rates.refused_logins() > 0.0);
                let errors = role.judge(member, &rates, usual, is_abnormal, limits);
                counters.count_failures(errors);
            }
            let requests = &mut counters.requests;
            requests.usual = usual.map(|usual| usual.successful).zip(role.baseline.learned_at);
            (requests.stop, requests.is_impaired) = (role.stop, is_impaired);
            all.push(if has_replied {
                requests.clone()
            } else {
                NodeRequests { recent: None, errors: None, ..requests.clone() }
            });
        }
        all
    }

    /// Lets both primaries of a failover exchange what is usual for them.
    fn follow_failovers(&mut self, changes: &[NodeChange]) {
        for change in changes {
            let TopologyChange::Failover { before_id, .. } = &change.change else { continue };
            let of_primary = self.roles.remove(before_id).unwrap_or_default();
            let of_replica = self.roles.insert(change.id, of_primary).unwrap_or_default();
            self.roles.insert(*before_id, of_replica);
        }
    }

    /// Forgets the load before a long absence of the exporter.
    pub(in crate::trackers) fn forget_levels(&mut self) {
        for role in self.roles.values_mut() {
            role.baseline.forget_levels();
            role.stop = None;
        }
    }
}

impl Counters {
    /// Adds the reply of a node, and returns whether there is one. With new counts by command, the rates are measured again.
    fn add_reply(&mut self, member: &Member, baseline: &Baseline, limits: &Limits) -> bool {
        self.requests.latest = None;
        let (Some(snapshot), Some(reading)) = (&member.snapshot, Reading::from_member(member)) else {
            return false;
        };
        self.drop_outdated_readings(snapshot, &reading);
        if reading.has_commands() && snapshot.command_stats_at != Some(snapshot.queried_at) {
            self.estimate_total(&reading, snapshot.queried_at);
        } else if self.readings.since_last(snapshot.queried_at).is_none_or(|(span, _)| span.seconds > 0.0) {
            self.add_reading(snapshot, &reading, baseline, limits);
        }
        true
    }

    /// Drops the readings with which a new one cannot be compared. What a new process counted while it loaded its data is left out.
    fn drop_outdated_readings(&mut self, snapshot: &NodeSnapshot, reading: &Reading) {
        let continuity = self.readings.follow(snapshot);
        if self.readings.last().is_none_or(|last| !reading.is_comparable(last)) {
            self.readings.clear();
            (self.requests.recent, self.requests.errors) = (None, None);
        } else if continuity == Continuity::Continued {
            return;
        }
        self.counted = self.requests.successful_total;
    }

    /// Lets the total grow as before, unless the node has processed less. A burst may be the key count of another exporter.
    fn estimate_total(&mut self, reading: &Reading, at: MonotonicTime) {
        let (Some((span, last)), Some(recent)) = (self.readings.since_last(at), &self.requests.recent) else {
            return;
        };
        let estimate = reading.estimate_requests_since(last, span).min(recent.successful * span.seconds);
        self.requests.successful_total = self.requests.successful_total.max(self.counted + estimate.floor());
    }

    fn add_reading(
        &mut self,
        snapshot: &NodeSnapshot,
        reading: &Reading,
        baseline: &Baseline,
        limits: &Limits,
    ) {
        let Some((step, last)) = self.readings.add(snapshot, snapshot.queried_at, reading.clone(), WINDOW)
        else {
            return;
        };
        let measure_since = |earlier, span: Span| {
            let growth = reading.measure_growth_since(earlier, span, &limits.ignored_error_codes);
            Arc::new(measure_requests(&growth, &baseline.commands))
        };
        let latest = measure_since(&last, step);
        self.counted += (latest.successful * latest.seconds).round();
        self.requests.successful_total = self.requests.successful_total.max(self.counted);
        let first = self.readings.since_first().filter(|(window, _)| window.seconds > step.seconds);
        self.requests.recent =
            Some(first.map_or_else(|| Arc::clone(&latest), |(window, first)| measure_since(first, window)));
        self.requests.latest = Some(latest);
    }

    /// Adds the latest failures to their total. While applications are locked out, each wrong login stands for a request.
    fn count_failures(&mut self, errors: Option<RequestErrors>) {
        self.requests.errors = errors;
        self.requests.count_errors();
        let Some(latest) = &self.requests.latest else { return };
        let failed = latest.failed() + self.requests.count_failed_logins(latest);
        self.requests.failed_total += (failed * latest.seconds).round();
    }
}

impl RoleHistory {
    /// Judges new rates, and learns from them if the node serves its requests.
    fn judge(
        &mut self,
        member: &Member,
        rates: &RequestRates,
        usual: Option<Level>,
        is_abnormal: bool,
        limits: &Limits,
    ) -> Option<RequestErrors> {
        let snapshot = member.snapshot.as_ref()?;
        let (now, clients) =
            (snapshot.queried_at, snapshot.unsigned("connected_clients").unwrap_or(0) as f64);
        let is_learning = self.baseline.add_errors(rates, now);
        let found = NodeRates { rates, clients, baseline: &self.baseline, usual, limits }.find_level();
        let is_refusing = rates.refused_by_state() >= limits.errors_per_second;
        if !is_abnormal
            && !is_refusing
            && found.as_ref().is_none_or(|(level, _)| *level == ErrorLevel::Tolerated)
        {
            self.baseline.add_level(rates, clients, now);
        }
        self.stop = self.find_stop(rates, usual, now).filter(|_| member.owns_slots());
        let Some((level, failure)) = found else {
            self.trouble_since = None;
            return None;
        };
        let (since, was_seen) = *self.trouble_since.get_or_insert((now, !is_learning));
        Some(RequestErrors { level, failure, since: was_seen.then_some(since) })
    }

    fn find_stop(
        &self,
        rates: &RequestRates,
        usual: Option<Level>,
        now: MonotonicTime,
    ) -> Option<TrafficStop> {
        if let Some(stop) = self.stop {
            let lasts = rates.successful < RETURNED * stop.before
                && now.seconds_since(stop.seen_at) < MAX_STOP_SECONDS;
            return lasts.then_some(stop);
        }
        let before = usual?.successful;
        (before >= MIN_STOPPED_REQUESTS && rates.successful <= COLLAPSED * before)
            .then_some(TrafficStop { seen_at: now, before })
    }
}
