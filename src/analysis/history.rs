//! What the exporter remembers of one cluster from poll to poll. [`History`] owns the trackers, which checks read, and the alerts
//! and incidents, which read the checks. It survives a reload of the configuration, and as a state file a restart of the exporter.

mod restore;
mod state_file;
mod stored_events;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::alerts::{Alert, Alerts, FormerAlert, NodeFinding, OpenProblem, RecordQuery};
use crate::incidents::{Incident, Incidents, PollFacts, SlotSeconds, WatchedTime};
use crate::signals::{SignalSeries, Signals};
use rce_cluster::commands::OptIns;
use rce_cluster::model::address::Target;
use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::model::event_log::{Event, EventLog, LoggedEvent};
use rce_cluster::model::node_snapshot::KeyCount;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::ParseCache;
use rce_cluster::parse::blocked_clients::BlockedClients;
use rce_cluster::parse::latency_histogram::CommandHistogram;
use rce_cluster::parse::slow_log::SlowLog;
use rce_diagnosis::checks::{CheckResult, Context};
use rce_diagnosis::problems::Problems;
use rce_trackers::connections::ClientLists;
use rce_trackers::failover::ClientListResult;
use rce_trackers::load::HotSlot;
use rce_trackers::membership::SeparateClusters;
use rce_trackers::memory::SampleRound;
use rce_trackers::previous_poll::PreviousPoll;
use rce_trackers::watched_keys::{KeyHistories, OwnReadCounter};
use rce_trackers::{HistorySummary, MAX_POLL_INTERVALS, Trackers};

pub use state_file::{SavedState, StateError, StateIdentity};

/// What the exporter remembers of one cluster from poll to poll.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// Parsed replies of the last poll, so that identical replies are not parsed again.
    pub parse_cache: ParseCache,
    /// The view of the last poll.
    pub last_view: Option<Arc<ClusterView>>,
    /// Key counts that are not complete yet, by node address. `total_keys` is the smallest DBSIZE so far.
    pub partial_key_counts: BTreeMap<Target, KeyCount>,
    /// The slots that keep busy nodes busy, by node address.
    pub hot_slots: BTreeMap<Target, Vec<HotSlot>>,
    /// Whether the host names to which clients are directed resolve.
    pub resolved_names: BTreeMap<Arc<str>, bool>,
    /// What the reads of watched keys have added to the counters of the nodes.
    pub own_reads: OwnReadCounter,
    /// What is known about the watched keys. It is stored here only while a new poller takes over from the previous one.
    pub key_histories: KeyHistories,
    trackers: Trackers,
    alerts: Alerts,
    event_log: Arc<EventLog>,
    signal_series: SignalSeries,
    /// The incidents of the configured cluster. They are kept even if the seeds come to lead to other nodes.
    incidents: Incidents,
    interval: Duration,
    /// Whether the polls are read from captures, so that no further poll can follow.
    is_from_captures: bool,
    /// How far the restore from a state file has got.
    restore: restore::RestoreProgress,
}

impl History {
    /// Creates the history for polls that are read from captures.
    pub fn for_captures() -> Self {
        Self { is_from_captures: true, ..Self::default() }
    }

    /// Adds the view of a new poll. Returns the previous poll, and what the checks need to know of all earlier ones.
    pub fn add_view(
        &mut self,
        view: &Arc<ClusterView>,
        interval: Duration,
        limits: &Limits,
    ) -> (PreviousPoll, HistorySummary) {
        self.parse_cache.remove_unused();
        self.interval = interval;

        let last = if view.is_other_cluster { None } else { self.last_poll().cloned() };
        self.continue_restore(view);
        if view.is_other_cluster {
            self.forget_cluster();
        }
        self.last_view = Some(Arc::clone(view));

        let previous = self.trackers.last_replies.find_previous_poll(view, last);
        let mut summary = self.trackers.update(view, &previous, &self.resolved_names, interval, limits);
        summary.hot_slots.clone_from(&self.hot_slots);
        summary.is_from_captures = self.is_from_captures;
        (previous, summary)
    }

    /// Forgets what was read of the previous cluster, and lets its alerts end. The event log is kept.
    fn forget_cluster(&mut self) {
        self.partial_key_counts.clear();
        self.hot_slots.clear();
        self.resolved_names.clear();
        self.signal_series = SignalSeries::default();
        self.alerts.forget_cluster();
    }

    /// Remembers the node ids of each of the `others` that shares no node with this cluster. Returns all other clusters, each
    /// from the last time that it was separate from this one.
    pub(crate) fn add_other_clusters(
        &mut self,
        view: &ClusterView,
        others: &[(Arc<str>, Arc<BTreeSet<NodeId>>)],
    ) -> SeparateClusters {
        self.trackers.separate_clusters.update(view, others);
        self.trackers.separate_clusters.clone()
    }

    /// Adds the findings of due alerts whose values are below their limits, but not yet low enough. After a change of the configuration,
    /// the new limits alone decide.
    pub(crate) fn keep_findings_open(&self, check_results: &mut [CheckResult], context: &Context<'_>) {
        if self.alerts.limits.are_same(context.limits, context.expect) {
            self.alerts.alerted.keep_findings_open(check_results, context);
        }
    }

    /// Adds the last findings about nodes that do not reply now.
    pub(crate) fn add_last_findings(&mut self, check_results: &mut [CheckResult], view: &ClusterView) {
        self.alerts.carried.complete(check_results, view, self.trackers.reset_nodes());
    }

    /// Adds to each finding the metrics that rose in its shards at the time when it opened.
    pub(crate) fn add_changes(&mut self, check_results: &mut [CheckResult], view: &ClusterView) {
        self.alerts.changes.add_to_findings(check_results, view, &self.trackers.rises);
    }

    pub(crate) fn sort_findings(&mut self, check_results: &mut [CheckResult], now: MonotonicTime) {
        self.alerts.worst.sort(check_results, now);
    }

    /// Stores the clients that a previous primary redirects, for the next polls.
    pub fn add_redirected_clients(&mut self, old_primary: NodeId, clients: ClientListResult) {
        self.trackers.add_redirected_clients(old_primary, clients);
    }

    /// Stores the blocked clients of an owner of slots, for the next poll.
    pub fn add_blocked_clients(&mut self, owner: NodeId, list: Result<BlockedClients, ReadFailure>) {
        self.trackers.add_blocked_clients(owner, list);
    }

    /// Stores the slow log of a node, for the next polls.
    pub fn add_slow_log(&mut self, node: NodeId, log: SlowLog) {
        self.trackers.add_slow_log(node, log);
    }

    /// The commands whose histograms are to be read from a node after a slow poll, the most expensive first.
    pub fn list_unread_histograms(&self, node: NodeId) -> Vec<CommandName> {
        self.trackers.commands.list_unread(node)
    }

    /// Stores the histograms of the commands in [`Self::list_unread_histograms`], for the next poll.
    pub fn add_histograms(&mut self, node: NodeId, histograms: &[CommandHistogram]) {
        self.trackers.commands.add_histograms(node, histograms);
    }

    /// Stores the connections of some nodes, for the next polls.
    pub fn add_client_lists(&mut self, lists: ClientLists) {
        self.trackers.client_groups.add_lists(lists);
    }

    /// Stores the samples of the keys of all shards, for the next polls.
    pub fn add_key_samples(&mut self, round: SampleRound) {
        self.trackers.key_prefixes.add_round(round);
    }

    /// Forgets the names of clients and keys that the configuration does not ask for, because a reload may have turned them off.
    pub fn forget_unused(&mut self, opt_ins: OptIns) {
        if !opt_ins.client_stats {
            self.trackers.client_groups = Default::default();
        }
        if !opt_ins.key_prefixes {
            self.trackers.key_prefixes = Default::default();
        }
    }

    /// Stores the names that DNS has for the address of a node, for the next poll.
    pub fn add_host_names(&mut self, node: NodeId, names: Vec<String>) {
        self.trackers.host_names.add_lookup(node, names);
    }

    /// Gives the members of a new view the names of their pods or hosts.
    pub(crate) fn name_hosts(&mut self, view: &mut ClusterView) {
        view.host_names = self.trackers.host_names.update(view);
    }

    /// Stores the limits of a poll, so that the end of an alert can name a changed limit.
    pub(crate) fn add_limits(&mut self, limits: &Limits, expect: &Expect, now: MonotonicTime) {
        self.alerts.limits.update(limits, expect, now);
    }

    /// Decides which alerts are due.
    pub fn decide_alerts(&mut self, problems: &Problems, view: &ClusterView) -> Vec<Alert> {
        let find_record = |query: RecordQuery<'_>| self.incidents.find_record(query);
        self.alerts.decide(problems, view, self.interval, &find_record)
    }

    /// Decides which alerts of a cluster with these labels are due. Also returns those that have ended under its former labels.
    pub(crate) fn decide_labelled_alerts(
        &mut self,
        problems: &Problems,
        view: &ClusterView,
        labels: &ClusterLabels,
    ) -> (Vec<Alert>, Vec<FormerAlert>) {
        self.alerts.set_labels(labels, view.polled_at);
        let alerts = self.decide_alerts(problems, view);
        let former = self.alerts.list_former(&alerts);
        (alerts, former)
    }

    pub(crate) fn list_open_problems(&mut self, problems: &Problems, view: &ClusterView) -> Vec<OpenProblem> {
        self.alerts.list_open_problems(problems, view)
    }

    pub(crate) fn list_node_findings(&mut self, problems: &Problems, view: &ClusterView) -> Vec<NodeFinding> {
        self.alerts.node_findings.update(problems, view)
    }

    /// Holds back the findings about fluctuating values until several polls confirm them, and keeps those open that keep returning.
    pub(crate) fn smooth_findings(
        &mut self,
        observed: Problems,
        alerts: &[Alert],
        view: &ClusterView,
    ) -> Problems {
        if self.is_from_captures {
            return observed;
        }

        let mut check_results = observed.into_check_results();
        self.alerts.fluctuating.smooth(&mut check_results, alerts, view);
        Problems::new(check_results, view)
    }

    /// Sets since when each finding has been open. Adds the topology changes in `summary`, and the findings that opened or
    /// closed, to the event log, and returns the log.
    pub fn record_findings(
        &mut self,
        problems: &mut Problems,
        summary: &HistorySummary,
        now: MonotonicTime,
    ) -> Arc<EventLog> {
        let changes = summary.topology.changes.iter().map(|event| Event::TopologyChanged(event.clone()));
        let changes = changes.chain(self.trackers.take_events());
        for event in changes.chain(self.alerts.open.update(problems, now)) {
            Arc::make_mut(&mut self.event_log).push(LoggedEvent { seen_at: now, event });
        }

        for failover in summary.topology.failovers.iter().filter(|it| it.is_handover) {
            if now.duration_since(failover.seen_at) <= self.interval * MAX_POLL_INTERVALS {
                Arc::make_mut(&mut self.event_log).mark_as_planned(&failover.new_primary, failover.seen_at);
            }
        }
        Arc::clone(&self.event_log)
    }

    /// Adds the signals of the whole cluster in a poll, and returns those of the last half hour.
    pub(crate) fn record_signals(&mut self, signals: &Signals, polled_at: MonotonicTime) -> SignalSeries {
        self.signal_series.add_poll(signals, polled_at, self.interval);
        self.signal_series.clone()
    }

    /// Whether the next poll is one of the first after a start with a state, in which stored findings may still be missing.
    pub(crate) fn is_resuming(&self) -> bool {
        self.alerts.open.is_resuming()
    }

    /// The incidents with steps that still help, newest first.
    pub(crate) fn list_remaining_work(&self, view: &ClusterView) -> Vec<Arc<Incident>> {
        self.incidents.list_with_work(view)
    }

    pub(crate) fn watched_time(&self) -> WatchedTime {
        self.incidents.watched.clone()
    }

    /// Lists the primaries on which a step of the status page delays full syncs with `repl-diskless-sync-delay`, or removes that delay.
    pub fn list_possible_holders(&self) -> impl Iterator<Item = NodeId> {
        self.incidents.list_possible_holders()
    }

    /// Adds a poll to the incidents. Returns them, newest first, and the time with and without service since the exporter started.
    pub(crate) fn record_incidents(&mut self, poll: &PollFacts<'_>) -> (Vec<Arc<Incident>>, SlotSeconds) {
        (self.incidents.update(poll), self.incidents.service_totals())
    }
}
