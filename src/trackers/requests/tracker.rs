//! Measures the requests of applications on each node, and how many of them fail. Reported by `commands_refused`,
//! `requests_failing` and `client_errors`.
//!
//! The usual rates are stored by role in a shard, not by node. So after a failover, the new primary is compared with the previous one.
//!
//! Shares are measured over the last 15 to 45 seconds.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::counters::Counters;
use super::facts::{NodeRequests, Successes, divide};
use super::node_rates::OutsideFacts;
use super::old_errors::{Lifetimes, OldErrors};
use super::rate_before_fault::{Onset, RateBeforeFault, RecentRequests};
use super::reading::RequestReading;
use super::role_history::RoleHistory;
use super::write_pauses::facts::WritePauses;
use crate::per_node::PerNode;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member, ServiceSigns};
use rce_cluster::model::event_log::{NodeChange, TopologyChange};
use rce_cluster::model::time::MonotonicTime;

/// While one shard blocks its clients or refuses their logins, the other shards keep their rates from before that fault, for at most this
/// many seconds. Their present rates may be too low, because their clients may be waiting for the faulty shard.
const MAX_WAITING_SECONDS: f64 = 600.0;

/// What other trackers show about the members.
pub(crate) struct Conditions<'a> {
    /// The signs of whether each member serves its clients, in the order of the view's members.
    pub(crate) signs: &'a [ServiceSigns],
    /// The owners whose requests hang or do not arrive.
    pub(crate) losing: BTreeSet<NodeId>,
    /// The nodes that reply slowly.
    pub(crate) slow: BTreeSet<NodeId>,
    pub(crate) pauses: &'a WritePauses,
    /// The sources and targets of migrations that make no progress.
    pub(crate) idle_migration_ends: Vec<NodeId>,
    /// The new primaries whose clients may not have followed the failover yet.
    pub(crate) awaiting_clients: Vec<NodeId>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RequestTracker {
    roles: PerNode<RoleHistory>,
    #[serde(default)]
    old_errors: OldErrors,
    #[serde(skip)]
    counters: PerNode<Box<Counters>>,
    /// The errors of the nodes that have left, by error code. They stay in the sum of the cluster, because a counter must not fall.
    #[serde(skip)]
    departed_errors: BTreeMap<&'static str, u64>,
    /// Since when an owner has blocked its clients, or refused their logins.
    #[serde(skip)]
    stuck_since: Option<MonotonicTime>,
}

impl RequestTracker {
    /// Adds a view, and returns the requests of each member, by its index.
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        changes: &[NodeChange],
        conditions: &Conditions<'_>,
        limits: &Limits,
    ) -> Vec<NodeRequests> {
        self.follow_failovers(changes);
        self.forget_departed(view);

        let usual_refusals = self.roles.values().filter_map(|role| role.baseline.usual_refused_logins());
        let refused_logins = usual_refusals.fold(0.0, f64::max);
        let is_any_locked_out = self.counters.values().any(|counters| counters.requests.is_locked_out());

        let replied = self.add_replies(view, limits);
        let mut load = 0.0;
        let mut failed_scripts = 0.0;
        for counters in view.owners().filter_map(|owner| self.counters.get(&owner.id)) {
            load += counters.estimate_load();
            failed_scripts += counters.sum_failed_scripts();
        }

        for (member, signs) in view.members.iter().zip(conditions.signs) {
            let counters = self.counters.entry(member.id).or_default();
            let role = self.roles.entry(member.id).or_default();
            let is_slow = member.owns_slots() && conditions.slow.contains(&member.id);
            let loses_requests =
                conditions.losing.contains(&member.id) || (is_slow && (signs.is_slow || signs.has_stalled));
            let usual = role.baseline.usual();
            let is_impaired = loses_requests || is_slow;

            if counters.requests.latest.is_some()
                && let Some(rates) = counters.requests.recent.clone()
            {
                let subtract_own = |sum: f64, own: f64| if member.owns_slots() { sum - own } else { sum };
                // Applications that are locked out try other nodes, too. There, their logins must not become the usual ones.
                let has_lockout = is_any_locked_out && rates.refused_logins() > 0.0;
                let outside = OutsideFacts {
                    refused_logins,
                    elsewhere: subtract_own(load, counters.estimate_load()),
                    failed_scripts_elsewhere: subtract_own(failed_scripts, counters.sum_failed_scripts()),
                    has_paused_writes: conditions.pauses.is_paused_by_client(member),
                    is_abnormal: is_impaired
                        || has_lockout
                        || conditions.awaiting_clients.contains(&member.id),
                };
                let errors = role.judge(member, &rates, &outside, &mut self.old_errors, limits);
                counters.count_failures(errors);
            }

            let requests = &mut counters.requests;
            requests.usual = role.find_usual_rate().zip(role.baseline.learned_at);
            requests.usual_errors = usual.map_or(0.0, |usual| usual.errors);
            requests.stop = role.stop;
            requests.is_impaired = is_impaired;
            requests.loses_requests = loses_requests;
            requests.follow_refusals(view.polled_at);
        }

        self.find_failing_redirects(view, conditions, limits);
        self.measure_rates_before_faults(view, conditions);

        let mut all = Vec::with_capacity(view.members.len());
        for (member, has_replied) in view.members.iter().zip(replied) {
            let requests = self.counters.get(&member.id).map(|it| it.requests.clone()).unwrap_or_default();
            all.push(if has_replied {
                requests
            } else {
                NodeRequests { recent: None, errors: None, ..requests }
            });
        }
        all
    }

    /// The usual successful requests per second of a node; `None` if none were measured.
    pub(crate) fn find_usual_rate(&self, node: NodeId) -> Option<f64> {
        self.roles.get(&node)?.find_usual_rate()
    }

    /// The successful requests of a node up to its last reply; `None` until it has replied twice.
    pub(crate) fn estimate_successes(&self, node: NodeId) -> Option<Successes> {
        self.counters.get(&node)?.estimate_successes()
    }

    /// The failed requests and refused logins of all nodes since the exporter started, by error code.
    pub(crate) fn sum_errors(&self) -> BTreeMap<&'static str, u64> {
        let mut sums = self.departed_errors.clone();
        for counters in self.counters.values() {
            counters.requests.add_errors_to(&mut sums);
        }
        sums
    }

    fn forget_departed(&mut self, view: &ClusterView) {
        for (id, counters) in self.counters.iter() {
            if view.member(*id).is_none() {
                counters.requests.add_errors_to(&mut self.departed_errors);
            }
        }

        self.roles.forget_departed(view);
        self.counters.forget_departed(view);
    }

    fn find_failing_redirects(&mut self, view: &ClusterView, conditions: &Conditions<'_>, limits: &Limits) {
        // `MOVED` replies are judged only if all owners have replied. Otherwise the redirected requests may have succeeded on a silent
        // owner.
        let is_complete =
            view.owners().all(|owner| self.counters.get(&owner.id).is_some_and(|it| it.activity.is_some()));
        let mut handled_in_step = 0.0;
        let mut handled_recently = 0.0;
        for [step, recent] in self.counters.values().filter_map(|counters| counters.activity) {
            handled_in_step += step.handled;
            handled_recently += recent.handled;
        }

        for (id, counters) in self.counters.iter_mut() {
            let Some([mut step, mut recent]) = counters.activity else { continue };
            let copies = counters.requests.recent.as_ref().map_or(0.0, |rates| rates.redirected_copies);
            step.moved -= copies;
            recent.moved -= copies;
            let elsewhere =
                is_complete.then_some([handled_in_step - step.handled, handled_recently - recent.handled]);

            let is_idle = conditions.idle_migration_ends.contains(id);
            let redirects = counters.redirects.update(
                [step, recent],
                elsewhere,
                is_idle,
                limits.errors_per_second,
                view.polled_at,
            );
            counters.count_redirects(redirects);
        }
    }

    fn measure_rates_before_faults(&mut self, view: &ClusterView, conditions: &Conditions<'_>) {
        let now = view.polled_at;
        let members = view.members.iter().zip(conditions.signs);
        let is_blocked =
            members.clone().any(|(member, signs)| member.owns_slots() && signs.may_block_clients());
        let is_locked_out = self.counters.values().any(|counters| counters.requests.is_locked_out());
        let has_late_sign =
            is_locked_out || self.roles.values().any(|role| role.login_rise.is_undecided(now));

        self.stuck_since = (is_blocked || has_late_sign).then(|| self.stuck_since.unwrap_or(now));
        let may_wait = self.stuck_since.is_some_and(|since| now.seconds_since(since) < MAX_WAITING_SECONDS);

        for (member, signs) in members {
            let Some(counters) = self.counters.get_mut(&member.id) else { continue };
            let Some(role) = self.roles.get_mut(&member.id) else { continue };

            let of_others = may_wait.then_some(if is_blocked { Onset::Sudden } else { Onset::Gradual });
            let of_old_errors = role.old_error_rise.is_undecided(now).then_some(Onset::Gradual);
            let onset = find_onset(member, signs, counters, conditions).or(of_others).or(of_old_errors);
            match (onset, counters.step) {
                (Some(onset), _) => role.recent.add_fault(onset, now),
                (None, Some(step)) => {
                    let rates = counters.requests.recent.as_ref().filter(|rates| rates.successful > 0.0);
                    role.recent.add_step(
                        step,
                        rates.map_or(1.0, |it| divide(it.whole_requests, it.successful)),
                        now,
                    );
                }
                (None, None) => {}
            }

            // The state files of earlier versions have only the usual rate.
            let stored = counters.requests.usual.map(|(rate, at)| RateBeforeFault::from_steady(rate, at));
            counters.requests.before_fault = role.recent.measure().or(stored);

            let refuses_logins = counters.requests.recent.as_ref().is_some_and(|it| it.wrong_logins > 0.0);
            counters.requests.may_fail_uncounted =
                refuses_logins || counters.redirects.is_watching() || role.has_stopped();
        }
    }

    /// Adds the replies of all members, and returns for each whether there is one.
    fn add_replies(&mut self, view: &ClusterView, limits: &Limits) -> Vec<bool> {
        self.old_errors.update(view);
        let primaries = view.members.iter().filter(|member| member.is_primary());
        let libraries = primaries.filter_map(Member::count_function_libraries).max().unwrap_or(0);

        let mut replied = Vec::with_capacity(view.members.len());
        let mut lifetimes = Lifetimes::default();
        for member in &view.members {
            let counters = self.counters.entry(member.id).or_default();
            let role = self.roles.entry(member.id).or_default();
            counters.start_poll();

            let reply = member.snapshot.as_deref().zip(RequestReading::from_member(member, libraries));
            replied.push(reply.is_some());
            let Some((snapshot, reading)) = reply else { continue };
            let was_unread = self.old_errors.take_unread(member.id, &reading);
            if was_unread && !role.has_seen_errors_begin() {
                lifetimes.add(&reading);
            }
            counters.add_reply(snapshot, &reading, &role.baseline, &self.old_errors, limits);
        }

        self.old_errors.learn(lifetimes, view.polled_at);
        replied
    }

    /// Swaps the histories of the old and the new primary of each failover, so that the usual rates stay with the role.
    fn follow_failovers(&mut self, changes: &[NodeChange]) {
        for change in changes {
            let TopologyChange::Failover { before_id, .. } = &change.change else { continue };
            let of_primary = self.roles.remove(before_id).unwrap_or_default();
            let of_replica = self.roles.insert(change.id, of_primary).unwrap_or_default();
            self.roles.insert(*before_id, of_replica);
        }
    }

    /// Forgets the usual load after a long absence of the exporter. The old errors are learned again, so errors that began during the
    /// absence can count as old.
    pub(crate) fn forget_levels(&mut self) {
        self.old_errors.read_again();
        for role in self.roles.values_mut() {
            role.baseline.forget_levels();
            role.stop = None;
            role.recent = RecentRequests::default();
        }
    }
}

/// Returns whether a node has a sudden or a gradual fault. Returns `None` if it has no fault, so that its requests show the real demand.
fn find_onset(
    member: &Member,
    signs: &ServiceSigns,
    counters: &Counters,
    conditions: &Conditions<'_>,
) -> Option<Onset> {
    let requests = &counters.requests;
    let pauses = conditions.pauses;
    let is_listed_pause = pauses.paused.contains_key(&member.id) || pauses.to_watch.contains(&member.id);
    if (signs.may_block_clients() && !is_listed_pause) || conditions.awaiting_clients.contains(&member.id) {
        return Some(Onset::Sudden);
    }

    let is_refusing = requests.latest.as_ref().is_some_and(|rates| rates.refused_by_state() > 0.0);
    let has_errors = is_refusing || requests.has_notable_errors() || counters.redirects.is_watching();
    (is_listed_pause || has_errors || requests.is_impaired).then_some(Onset::Gradual)
}
