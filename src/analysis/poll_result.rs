//! Turns the replies of all nodes of a cluster into a [`PollResult`]: [`parse_all_nodes`] makes snapshots of them, and
//! [`analyze_snapshots`] does the rest, for live and recorded polls alike. These are pure functions of the replies, the history
//! and the time; all I/O is done by other modules.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::alerts::{Alert, FormerAlert, NodeFinding, OpenProblem};
use crate::history::History;
use crate::incidents::{Incident, PollFacts, WatchedTime};
use crate::signals::{ClusterSignals, SignalSeries, SignalSources};
use rce_cluster::commands::{OptIns, Replies};
use rce_cluster::model::address::AddressTranslator;
use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::client_failures::ClientFailures;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterSeeds, ClusterView, SeedAddress, build_view};
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::model::finding::CheckState;
use rce_cluster::model::impact::{Effect, Impact};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::operator::Operator;
use rce_cluster::model::service::ServiceSettings;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_cluster::model::time::{MonotonicTime, OwnPause, WallClock};
use rce_cluster::parse::{self, ParseCache};
use rce_diagnosis::checks::failover::count_survived_failures;
use rce_diagnosis::checks::{self, CheckResult, CheckSettings, Context, Note};
use rce_diagnosis::problems::Problems;
use rce_trackers::HistorySummary;

/// Settings of one cluster that parsing and checks need.
#[derive(Clone, Debug, Default)]
pub struct AnalysisSettings {
    /// The configured name.
    pub cluster: Arc<str>,
    /// How to connect to announced addresses, and how to show them.
    pub naming: AddressTranslator,
    /// What is configured about the service that runs the cluster.
    pub service: ServiceSettings,
    /// The configured owner and environment.
    pub labels: ClusterLabels,
    /// How people run printed commands.
    pub operator: Arc<Operator>,
    /// Time between polls.
    pub interval: Duration,
    /// Thresholds of the checks.
    pub limits: Limits,
    /// Expected size and shape of the cluster.
    pub expect: Expect,
    /// Changed severities and disabled checks, by code of the check.
    pub overrides: BTreeMap<String, CheckSettings>,
    /// Whether the series by command are left out of the metrics.
    pub hides_command_stats: bool,
    /// The optional reads that the configuration turns on.
    pub opt_ins: OptIns,
}

/// One poll of one cluster, with the results of all checks. It never changes once published, so readers need no lock.
#[derive(Clone, Debug)]
pub struct PollResult {
    /// The configured name.
    pub cluster: Arc<str>,
    /// The configured time between polls; see [`PollResult::is_stale`].
    pub interval: Duration,
    /// The joined snapshots of all nodes, with time and duration of the poll.
    pub view: Arc<ClusterView>,
    /// What is known from earlier polls.
    pub history: HistorySummary,
    /// The result of every enabled check, with the relations between their findings.
    pub problems: Problems,
    /// The alerts that are known to be due or not due. An alert is left out while its state is undecided.
    pub alerts: Vec<Alert>,
    /// One problem for each firing check, causes first.
    pub open_problems: Vec<OpenProblem>,
    /// The findings of each node, the most urgent first.
    pub node_findings: Vec<NodeFinding>,
    /// The limit of each replica's lag in bytes, by the index of the member.
    pub lag_limits: Vec<Option<u64>>,
    /// The four signals of the cluster in the last half hour.
    pub signal_series: SignalSeries,
    /// The thresholds in force.
    pub limits: Limits,
    /// What clients notice now, by effect; `None` if too few nodes replied to tell.
    pub impact: Option<[Impact; Effect::EXPORTED.len()]>,
    /// The slots without a live owner, by reason; `None` if the replies do not show whether there are any.
    pub uncovered: Option<[(&'static str, SlotSet); 6]>,
    /// Whether enough voting primaries replied to state that a fault is absent from the whole cluster.
    pub has_majority: bool,
    /// How many failures each shard survives.
    pub redundancy: Vec<checks::Redundancy>,
    /// Remarks about this poll that are no findings and affect no check.
    pub notes: Vec<Note>,
    /// The incidents of the last 30 days, newest first.
    pub incidents: Vec<Arc<Incident>>,
    /// The time that the incidents and the events cover.
    pub watched: WatchedTime,
    /// The incidents with steps that still help, also those without a record.
    pub remaining_work: Vec<Arc<Incident>>,
    /// Whether the series by command are left out of the metrics.
    pub hides_command_stats: bool,
    /// The optional reads that the configuration turns on.
    pub opt_ins: OptIns,
    /// The configured owner and environment.
    pub labels: ClusterLabels,
    /// The alerts that were due when the owner or the environment changed.
    pub former_alerts: Vec<FormerAlert>,
    /// Whether the cluster is unreachable together with many others. It is set when the result is published; see
    /// [`UnreachableClusters::update`](crate::unreachable_together::UnreachableClusters::update).
    pub is_unreachable_together: Option<bool>,
}

/// A result older than this many poll intervals is stale.
const STALE_AFTER_INTERVALS: u32 = 3;

impl PollResult {
    /// Whether the result is older than three poll intervals, so that the nodes may have changed a lot since.
    pub fn is_stale(&self, now: MonotonicTime) -> bool {
        now.duration_since(self.view.polled_at) > self.interval * STALE_AFTER_INTERVALS
    }

    /// The number of members that a capture lacks: a node table has their address, and the capture has neither a reply nor an error from
    /// there. It is 0 for a live poll.
    pub fn count_missing_in_capture(&self) -> usize {
        if !self.history.is_from_captures {
            return 0;
        }
        self.view
            .members
            .iter()
            .filter(|member| member.snapshot.is_none() && member.has_its_address())
            .count()
    }

    /// The number of slots with a live owner, if it is known.
    pub fn count_covered_slots(&self) -> Option<u32> {
        let uncovered: u32 = self.uncovered.as_ref()?.iter().map(|(_, slots)| slots.len()).sum();
        Some(u32::from(SLOT_COUNT).saturating_sub(uncovered))
    }

    /// Takes the signals of the cluster and of each node from this result.
    pub fn measure_signals(&self) -> ClusterSignals {
        let join = |all: SlotSet, (_, slots): &(&str, SlotSet)| all.union(slots);
        let sources = SignalSources {
            view: &self.view,
            history: &self.history,
            check_results: self.problems.check_results(),
            limits: &self.limits,
            lag_limits: &self.lag_limits,
            uncovered: self.uncovered.as_ref().map(|by_reason| by_reason.iter().fold(SlotSet::new(), join)),
        };
        sources.measure()
    }

    /// Returns the result as it counts at this time: once it is stale, all its checks are unknown. Otherwise an exporter
    /// that no longer polls would keep an alert firing that another exporter knows to be over.
    pub fn with_stale_checks_unknown(self: &Arc<Self>, now: MonotonicTime) -> Arc<Self> {
        if !self.is_stale(now) {
            return Arc::clone(self);
        }

        let mut stale = Self::clone(self);
        stale.impact = None;
        stale.alerts.clear();
        stale.open_problems.clear();
        stale.node_findings.clear();
        stale.former_alerts.clear();
        stale.is_unreachable_together = None;
        stale.redundancy.clear();

        let mut check_results = stale.problems.into_check_results();
        for check_result in &mut check_results {
            check_result.state = CheckState::Unknown("the last poll is too long ago".to_owned());
        }
        stale.problems = Problems::new(check_results, &self.view);
        Arc::new(stale)
    }
}

/// Parses the replies of all nodes. If a node was not sent a command that is kept in parsed form, the result of that command
/// is taken from the `previous` view.
pub fn parse_all_nodes(
    nodes: &[Replies],
    cache: &mut ParseCache,
    previous: Option<&ClusterView>,
) -> Vec<Arc<NodeSnapshot>> {
    let previous = LazyCell::new(|| previous.map(ClusterView::snapshots_by_target).unwrap_or_default());
    let mut snapshots = Vec::with_capacity(nodes.len());

    for replies in nodes {
        let previous =
            if replies.needs_previous_results() { previous.get(&replies.target).copied() } else { None };
        snapshots.push(Arc::new(parse::parse_replies_with_previous(replies, cache, previous)));
    }
    snapshots
}

/// The snapshots of one poll, and when and where they were taken.
#[derive(Debug, Default)]
pub struct Snapshots {
    /// One for each node that was queried.
    pub nodes: Vec<Arc<NodeSnapshot>>,
    /// Addresses of the seeds; `None` for recorded replies.
    pub seeds: Option<Vec<SeedAddress>>,
    /// Node ids of the other configured clusters, by cluster. Unchanged clusters that have no node of this poll may be left out.
    pub other_clusters: Vec<(Arc<str>, Arc<BTreeSet<NodeId>>)>,
    /// Start of the poll.
    pub polled_at: MonotonicTime,
    /// How long the queries took.
    pub duration: Duration,
    /// Converts times of this poll for people.
    pub wall_clock: WallClock,
    /// The result of [`Self::join`], if the caller has it already: a live poll needs it to find new nodes.
    pub joined: Option<ClusterView>,
    /// The times in which the exporter did not run, or had no network, while it waited for replies.
    pub own_pauses: Vec<OwnPause>,
}

impl Snapshots {
    /// Joins the snapshots into one view. A node for which the exporter had no file descriptor counts as not queried.
    pub fn join(&self, settings: &AnalysisSettings, previous: Option<&ClusterView>) -> ClusterView {
        let other_clusters = self.other_clusters.iter().map(|(_, ids)| Arc::clone(ids)).collect();
        let seeds = self.seeds.clone().map(|addresses| ClusterSeeds { addresses, other_clusters });
        let (skipped, nodes): (Vec<_>, Vec<_>) =
            self.nodes.iter().cloned().partition(|node| node.error_cause == Some(ErrorCause::OutOfFiles));
        let naming = &settings.naming;
        let service = &settings.service;
        let mut view =
            build_view(naming, service, nodes, seeds.as_ref(), previous, self.polled_at, self.duration);
        view.operator = Arc::clone(&settings.operator);
        view.memory_used_ratio = Some(settings.limits.memory_used_ratio);
        view.out_of_files = skipped.iter().filter_map(|node| node.query_result.clone().err()).collect();
        view
    }
}

/// Turns the snapshots of one poll into its result: joins them, adds them to the history, runs the checks and decides the alerts.
pub fn analyze_snapshots(
    settings: &AnalysisSettings,
    mut poll: Snapshots,
    history: &mut History,
) -> PollResult {
    let mut view = poll.joined.take().unwrap_or_else(|| poll.join(settings, history.last_view.as_deref()));
    view.wall_clock = poll.wall_clock;
    view.own_pauses = poll.own_pauses;
    history.name_hosts(&mut view);

    let other_clusters = &poll.other_clusters;
    let AnalysisSettings { cluster, interval, limits, expect, overrides, .. } = settings;
    let view = Arc::new(view);
    let (previous, mut summary) = history.add_view(&view, *interval, limits);
    summary.separate_clusters = history.add_other_clusters(&view, other_clusters);

    let context = Context::new(&view, &previous, &summary, limits, expect, *interval, other_clusters)
        .with_overrides(overrides);
    let impact = checks::measure_cluster_impact(&context);
    let observed = find_problems(&context, overrides, impact.as_ref(), history);

    // Alerts are decided before the smoothing, so that their holds count exactly the polls that show a problem.
    history.add_limits(limits, expect, view.polled_at);
    let (alerts, former_alerts) = history.decide_labelled_alerts(&observed, &view, &settings.labels);
    let problems = history.smooth_findings(observed, &alerts, &view);

    let failures = checks::measure_failures(&context);
    let total_failures = checks::assume_total_outage(&context);
    let mut result = PollResult {
        cluster: cluster.clone(),
        interval: *interval,
        limits: limits.clone(),
        labels: settings.labels.clone(),
        hides_command_stats: settings.hides_command_stats,
        opt_ins: settings.opt_ins,
        lag_limits: checks::list_lag_limits(&context),
        redundancy: count_survived_failures(&context),
        notes: checks::notes(&context),
        uncovered: checks::find_uncovered_slots(&context),
        has_majority: context.find_no_majority().is_none(),
        view,
        history: summary,
        impact,
        problems,
        alerts,
        former_alerts,
        open_problems: Vec::new(),
        node_findings: Vec::new(),
        incidents: Vec::new(),
        watched: WatchedTime::default(),
        remaining_work: Vec::new(),
        signal_series: SignalSeries::default(),
        is_unreachable_together: None,
    };
    record_poll(&mut result, failures, total_failures, history);
    result
}

/// Runs the checks, and decides how their findings relate. `impact` is what clients notice in the whole cluster.
fn find_problems(
    context: &Context<'_>,
    overrides: &BTreeMap<String, CheckSettings>,
    impact: Option<&[Impact; Effect::EXPORTED.len()]>,
    history: &mut History,
) -> Problems {
    let view = context.view;
    let mut check_results = checks::evaluate_all(context, overrides);
    history.keep_findings_open(&mut check_results, context);
    add_host_names(&mut check_results, view);
    history.add_last_findings(&mut check_results, view);

    checks::group_findings(context, &mut check_results, impact.map(|all| &all[..]));
    history.sort_findings(&mut check_results, view.polled_at);
    history.add_changes(&mut check_results, view);
    Problems::new(check_results, view)
}

/// Adds a poll to the records that outlast it, and completes `result` from them: with the ages of the findings, the events, the incidents,
/// the texts for the dashboards and the recent signals. [`PollFacts`] describes the failures.
fn record_poll(
    result: &mut PollResult,
    failures: Option<ClientFailures>,
    total_failures: Option<ClientFailures>,
    history: &mut History,
) {
    let now = result.view.polled_at;
    let is_resuming = history.is_resuming();
    result.history.event_log = history.record_findings(&mut result.problems, &result.history, now);

    let (incidents, totals) = history.record_incidents(&PollFacts {
        view: &result.view,
        summary: &result.history,
        problems: &result.problems,
        alerts: &result.alerts,
        failures,
        total_failures,
        interval: result.interval,
        split_brain_polls: result.limits.split_brain_polls as usize,
        is_resuming,
    });
    result.incidents = incidents;
    result.remaining_work = history.list_remaining_work(&result.view);
    result.watched = history.watched_time();
    result.history.service.observed = totals.observed;
    result.history.service.unserved = totals.unserved;

    result.open_problems = history.list_open_problems(&result.problems, &result.view);
    result.node_findings = history.list_node_findings(&result.problems, &result.view);
    result.signal_series = history.record_signals(&result.measure_signals().cluster, now);
}

fn add_host_names(check_results: &mut [CheckResult], view: &ClusterView) {
    let has_remarks =
        !view.host_names.is_empty() || view.members.iter().any(|it| it.find_new_address().is_some());
    if !has_remarks {
        return;
    }

    for result in check_results {
        let CheckState::Firing(findings) = &mut result.state else { continue };
        for finding in findings {
            finding.add_host_names(view);
        }
    }
}

/// Parses recorded replies and passes them to [`analyze_snapshots`].
pub fn analyze(
    settings: &AnalysisSettings,
    replies: &[Replies],
    history: &mut History,
    polled_at: MonotonicTime,
    duration: Duration,
) -> PollResult {
    let nodes = parse_all_nodes(replies, &mut history.parse_cache, history.last_view.as_deref());
    analyze_snapshots(settings, Snapshots { nodes, polled_at, duration, ..Snapshots::default() }, history)
}
