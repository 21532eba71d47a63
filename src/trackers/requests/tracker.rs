//! Measures the requests of applications on each node, and how many of them fail. Reported by `commands_refused`,
//! `requests_failing` and `client_errors`.
//!
//! What is usual belongs to the role in a shard: after a failover, the new primary is compared with the previous one.
//!
//! Shares are measured over the last 15 to 45 seconds. The usual rate is the median of the last five minutes of normal work.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::attribution::measure_requests;
use super::baseline::Baseline;
use super::copied_keys::remove_lookups_of_copies;
use super::facts::{CommandRates, NodeRequests, RequestErrors, RequestRates, divide};
use super::ignored_commands::remove_ignored_errors;
use super::node_rates::OutsideFacts;
use super::old_errors::{Lifetimes, OldErrors};
use super::reading::{Processed, Reading};
use super::role_history::RoleHistory;
use super::slot_lookups::LookupWatch;
use super::write_pauses::facts::WritePauses;
use crate::model::check_limits::Limits;
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::event_log::{NodeChange, TopologyChange};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::time::MonotonicTime;
use crate::trackers::counters::{Continuity, Readings, Span, Window};

/// Requests are judged over 15 seconds, at least. Without errors, the counts by command are read only by slow polls.
const WINDOW: Window = Window { seconds: 15.0, spacing: 3.0 };
/// The load of the other shards must be known sooner than that, and in every poll.
const SHORT_WINDOW: Window = Window { seconds: 8.0, spacing: 4.0 };

/// Seconds for which a change of the topology or a fault explains that clients look up the slots.
const DISTURBED_SECONDS: f64 = 60.0;

/// The counters of one process of a node.
#[derive(Clone, Debug, Default)]
struct Counters {
    /// Those with counts by command, if the node reports them.
    readings: Readings<Reading>,
    /// The successful requests up to the last of them.
    counted: f64,
    /// Those of every reply.
    processed: Readings<Processed>,
    replied_at: MonotonicTime,
    requests: NodeRequests,
}

/// The requests of all nodes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(in crate::trackers) struct RequestTracker {
    roles: BTreeMap<NodeId, RoleHistory>,
    #[serde(default)]
    old_errors: OldErrors,
    #[serde(skip)]
    counters: BTreeMap<NodeId, Box<Counters>>,
    #[serde(skip)]
    lookups: Option<LookupWatch>,
    /// The last poll in which clients had another reason to look up the slots.
    #[serde(skip)]
    disturbed_at: Option<MonotonicTime>,
}

impl RequestTracker {
    /// Adds a view, and returns the requests of each member, by its index. The `impaired` owners do not serve all their clients.
    pub(in crate::trackers) fn update(
        &mut self,
        view: &ClusterView,
        changes: &[NodeChange],
        impaired: &BTreeSet<NodeId>,
        pauses: &WritePauses,
        limits: &Limits,
    ) -> Vec<NodeRequests> {
        self.follow_failovers(changes);
        self.roles.retain(|id, _| view.member(*id).is_some());
        self.counters.retain(|id, _| view.member(*id).is_some());
        let usual_levels = self.roles.values().filter_map(|role| role.baseline.usual());
        let refused_logins = usual_levels.map(|usual| usual.refused_logins).fold(0.0, f64::max);
        let is_any_locked_out = self.counters.values().any(|counters| counters.requests.is_locked_out());
        let replied = self.add_replies(view, limits);
        let owners = view.owners().filter_map(|owner| self.counters.get(&owner.id));
        let (load, failed_scripts) = owners.fold((0.0, 0.0), |sum, counters| {
            (sum.0 + counters.estimate_load(), sum.1 + counters.sum_failed_scripts())
        });
        let mut all = Vec::with_capacity(view.members.len());
        for (member, has_replied) in view.members.iter().zip(replied) {
            let (counters, role) =
                (self.counters.entry(member.id).or_default(), self.roles.entry(member.id).or_default());
            let (usual, is_impaired) = (role.baseline.usual(), impaired.contains(&member.id));
            if let Some(rates) =
                counters.requests.recent.clone().filter(|_| counters.requests.latest.is_some())
            {
                let subtract_own = |sum: f64, own: f64| if member.owns_slots() { sum - own } else { sum };
                let outside = OutsideFacts {
                    refused_logins,
                    elsewhere: subtract_own(load, counters.estimate_load()),
                    failed_scripts_elsewhere: subtract_own(failed_scripts, counters.sum_failed_scripts()),
                    has_paused_writes: pauses.is_paused_by_client(member),
                    // Applications that are locked out try other nodes, too. There, their logins must not become the usual ones.
                    is_abnormal: is_impaired || (is_any_locked_out && rates.refused_logins() > 0.0),
                };
                let errors = role.judge(member, &rates, &outside, &mut self.old_errors, limits);
                counters.count_failures(errors);
            }
            let requests = &mut counters.requests;
            requests.usual = usual.map(|usual| usual.successful).zip(role.baseline.learned_at);
            requests.usual_errors = usual.map_or(0.0, |usual| usual.errors);
            (requests.stop, requests.is_impaired) = (role.stop, is_impaired);
            all.push(if has_replied {
                requests.clone()
            } else {
                NodeRequests { recent: None, errors: None, ..requests.clone() }
            });
        }
        if !changes.is_empty() || !impaired.is_empty() {
            self.disturbed_at = Some(view.polled_at);
        }
        self.find_unreached_owners(view, &mut all);
        all
    }

    /// Marks the owners whose requests have stopped, if the lookups of clients show that they do not reach them.
    fn find_unreached_owners(&mut self, view: &ClusterView, all: &mut [NodeRequests]) {
        let is_disturbed =
            self.disturbed_at.is_some_and(|at| view.polled_at.seconds_since(at) < DISTURBED_SECONDS);
        if is_disturbed || all.iter().all(|node| node.stop.is_none()) {
            self.lookups = None;
            return;
        }
        let usual = self.roles.iter().filter_map(|(id, role)| Some((*id, role.baseline.usual()?)));
        let watch = self.lookups.get_or_insert_with(|| LookupWatch::new(usual.collect()));
        let Some(lookups) = watch.update(view, all) else { return };
        for node in all {
            let Some(stop) = node.stop else { continue };
            (node.unreached, node.is_impaired) = (Some(lookups), true);
            node.usual = node.usual.map(|(usual, learned_at)| (usual.max(stop.before), learned_at));
        }
    }

    /// Adds the replies of all members, and returns for each whether there is one.
    fn add_replies(&mut self, view: &ClusterView, limits: &Limits) -> Vec<bool> {
        self.old_errors.update(view);
        let primaries = view.members.iter().filter(|member| member.is_primary());
        let libraries = primaries.filter_map(Member::count_function_libraries).max().unwrap_or(0);
        let (mut replied, mut lifetimes) = (Vec::with_capacity(view.members.len()), Lifetimes::default());
        for member in &view.members {
            let (counters, role) =
                (self.counters.entry(member.id).or_default(), self.roles.entry(member.id).or_default());
            (counters.requests.latest, counters.requests.since_last_reply) = (None, None);
            let reply = member.snapshot.as_deref().zip(Reading::from_member(member, libraries));
            replied.push(reply.is_some());
            let Some((snapshot, reading)) = reply else { continue };
            if self.old_errors.take_unread(member.id, &reading) && !role.has_seen_errors_begin() {
                lifetimes.add(&reading);
            }
            counters.add_reply(snapshot, &reading, &role.baseline, limits);
        }
        self.old_errors.learn(lifetimes, view.polled_at);
        replied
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

    /// Forgets the load before a long absence of the exporter. Errors that began in the absence can become old.
    pub(in crate::trackers) fn forget_levels(&mut self) {
        self.old_errors.read_again();
        for role in self.roles.values_mut() {
            role.baseline.forget_levels();
            role.stop = None;
        }
    }
}

impl Counters {
    /// Adds the reply of a node. With new counts by command, the rates are measured again.
    fn add_reply(
        &mut self,
        snapshot: &NodeSnapshot,
        reading: &Reading,
        baseline: &Baseline,
        limits: &Limits,
    ) {
        self.drop_outdated_readings(snapshot, reading);
        let (total, last_reply) =
            (self.requests.successful_total, std::mem::replace(&mut self.replied_at, snapshot.queried_at));
        self.processed.add(snapshot, snapshot.queried_at, reading.processed, SHORT_WINDOW);
        if reading.has_commands() && snapshot.command_stats_at != Some(snapshot.queried_at) {
            self.estimate_total(reading, snapshot.queried_at);
        } else if self.readings.since_last(snapshot.queried_at).is_none_or(|(span, _)| span.seconds > 0.0) {
            self.add_reading(snapshot, reading, baseline, limits);
        }
        let seconds = snapshot.queried_at.seconds_since(last_reply);
        let rate = divide(self.requests.successful_total - total, seconds);
        self.requests.since_last_reply =
            (self.requests.recent.is_some() && seconds > 0.0).then_some((rate, seconds));
    }

    /// The successful requests per second. The last counts by command may be older than a fall, which INFO shows at once.
    fn estimate_load(&self) -> f64 {
        let measured = self.requests.recent.as_ref().map_or(0.0, |rates| rates.successful);
        let Some(((span, first), last)) = self.processed.since_first().zip(self.processed.last()) else {
            return measured;
        };
        measured.min(divide(last.estimate_requests_since(*first, span), span.seconds))
    }

    fn sum_failed_scripts(&self) -> f64 {
        self.requests.recent.as_ref().map_or(0.0, |rates| CommandRates::sum_scripts(&rates.commands).failed)
    }

    /// Drops the readings with which a new one cannot be compared. What a new process counted while it loaded its data is left out.
    fn drop_outdated_readings(&mut self, snapshot: &NodeSnapshot, reading: &Reading) {
        let continuity = self.readings.follow(snapshot);
        if self.readings.last().is_none_or(|last| !reading.is_comparable(last)) {
            self.readings.clear();
            self.processed.clear();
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
        let estimate = reading
            .processed
            .estimate_requests_since(last.processed, span)
            .min(recent.successful * span.seconds);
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
            let mut growth = reading.measure_growth_since(earlier, span, &limits.ignored_error_codes);
            remove_ignored_errors(&mut growth, &limits.ignored_error_commands);
            remove_lookups_of_copies(&mut growth);
            measure_requests(&growth, &baseline.commands)
        };
        let latest = measure_since(&last, step);
        self.counted += (latest.successful * latest.seconds).round();
        self.requests.successful_total = self.requests.successful_total.max(self.counted);
        let first = self.readings.since_first().filter(|(window, _)| window.seconds > step.seconds);
        let recent = first.map_or_else(|| latest.clone(), |(window, first)| measure_since(first, window));
        self.requests.recent = Some(Arc::new(recent));
        self.requests.latest = Some(Arc::new(RequestRates { commands: Vec::new(), ..latest }));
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
