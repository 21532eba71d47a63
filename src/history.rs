//! Compares each poll of a cluster with the earlier ones, for everything that a single poll cannot show: failovers, full
//! syncs, lost keys, rates. The submodules name the checks that report what they detect.
//!
//! The history is kept in memory: it survives a reload of the configuration, but not a restart of the exporter.

mod alerts;
mod counter_rates;
mod data_loss;
mod failover_traffic;
mod failovers_and_topology;
mod forecasts;
mod forgotten_nodes;
mod full_syncs;
mod healthy_rates;
mod migration_progress;
mod node_states;
mod open_findings;
mod orphaned_keys;
mod other_clusters;
mod replication_lag;
mod service_gaps;
mod silent_nodes;
mod slot_conflicts;
mod slot_owners;
mod slot_transfers;
mod sync_durations;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::checks::{CheckResult, Context};
use crate::model::address::Target;
use crate::model::alert::Alert;
use crate::model::check_limits::{Expect, Limits};
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::event_log::{Event, EventLog, LoggedEvent};
use crate::model::failover_traffic::ClientListResult;
use crate::model::history_summary::HistorySummary;
use crate::model::hot_slots::HotSlot;
use crate::model::node_snapshot::{KeyCount, NodeSnapshot};
use crate::model::previous_poll::PreviousPoll;
use crate::model::time::MonotonicTime;
use crate::parse::ParseCache;

/// Length of the window for rates, in seconds. It is fixed because a limit per second must not depend on the poll interval.
const RATE_WINDOW: f64 = 60.0;

/// Shortest time, in seconds, over which a rate is computed.
const MIN_RATE_WINDOW: f64 = 3.0;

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
    /// The parts of the summary that are carried from poll to poll. The trackers keep what checks do not read.
    carried: HistorySummary,
    replication: replication_lag::ReplicationTracker,
    topology: failovers_and_topology::TopologyTracker,
    migration_progress: migration_progress::MigrationTracker,
    slot_transfers: slot_transfers::SlotTransferTracker,
    full_syncs: full_syncs::FullSyncTracker,
    data_loss: data_loss::DataLossTracker,
    moves: data_loss::MoveTracker,
    gaps: service_gaps::GapTracker,
    last_findings: silent_nodes::LastFindings,
    counter_rates: counter_rates::CounterRateTracker,
    forecasts: forecasts::ForecastTracker,
    traffic: failover_traffic::TrafficTracker,
    open_findings: open_findings::FindingTracker,
    alerts: alerts::AlertTracker,
    event_log: Arc<EventLog>,
}

impl History {
    /// Adds the view of a new poll. Returns the previous poll, and what the checks need to know of all earlier ones.
    pub fn add_view(
        &mut self,
        view: &Arc<ClusterView>,
        interval: Duration,
        limits: &Limits,
    ) -> (PreviousPoll, HistorySummary) {
        self.parse_cache.remove_unused();
        if view.is_other_cluster {
            self.reset();
        }
        let last = self.last_view.replace(Arc::clone(view));
        let mut snapshots = Vec::new();
        if let Some(last) = &last {
            snapshots.extend(view.members.iter().map(|member| snapshot_of_same_process(last, member)));
        }
        let previous = PreviousPoll { view: last, snapshots };
        let (last, carried) = (previous.view.as_deref(), &mut self.carried);
        let changes = self.topology.update(view);
        let counter_rates = self.counter_rates.update(view);
        let migrations = self.migration_progress.update(view);
        node_states::update(carried, view, last.is_none());
        slot_conflicts::update(&mut carried.slot_conflicts, view);
        healthy_rates::update(&mut carried.healthy_rates, view, &counter_rates);
        migration_progress::update_statuses(&mut carried.migration_statuses, view);
        data_loss::update_key_histories(&mut carried.key_histories, view);
        orphaned_keys::update(&mut carried.orphaned_keys, view);
        self.moves.update(view, &changes, carried);
        carried.resolved_names.clone_from(&self.resolved_names);
        node_states::update_directions(carried, view);
        self.topology.fill_summary(carried);
        if !carried.had_slots {
            carried.unformed_at = view.has_reply().then_some(view.polled_at);
        } else if let Some(last) = last {
            self.gaps.update(&mut carried.service, view, last, interval, limits.node_response_seconds);
            forgotten_nodes::update(carried, view, last);
        }
        let mut summary = HistorySummary {
            replication_lags: self.replication.update(view),
            clock_offsets: self.replication.clocks(view),
            write_rates: self.replication.write_rates(view),
            hot_slots: self.hot_slots.clone(),
            transfers: self.slot_transfers.update(view, last, &migrations),
            reshards: Arc::clone(&self.slot_transfers.reshards),
            transfer_totals: self.slot_transfers.totals,
            full_syncs: self.full_syncs.update(view, last),
            data_losses: self.data_loss.update(view, &previous, &changes),
            failover_traffic: self.traffic.update(view, &changes, limits),
            changes,
            counter_rates,
            migrations,
            ..carried.clone()
        };
        let expect = Expect::default();
        let context = Context::new(view, &previous, &summary, limits, &expect, interval, &[]);
        summary.forecasts = self.forecasts.update(&context);
        (previous, summary)
    }

    /// Clears the history of the previous cluster, except its events and findings. Its topology is kept for one more
    /// comparison, which reports that the cluster was replaced.
    fn reset(&mut self) {
        let old = std::mem::take(self);
        *self = Self {
            parse_cache: old.parse_cache,
            topology: old.topology,
            open_findings: old.open_findings,
            event_log: old.event_log,
            ..Self::default()
        };
    }

    /// Adds the last findings about nodes that do not reply now.
    pub fn add_last_findings(&mut self, check_results: &mut [CheckResult], view: &ClusterView) {
        self.last_findings.complete(check_results, view);
    }

    /// Stores the clients that a previous primary redirects, for the next polls.
    pub fn add_redirected_clients(&mut self, old_primary: NodeId, clients: ClientListResult) {
        self.traffic.add_clients(old_primary, clients);
    }

    /// Decides which alerts are due.
    pub fn decide_alerts(&mut self, check_results: &[CheckResult], view: &ClusterView) -> Vec<Alert> {
        self.alerts.update(check_results, view)
    }

    /// Sets since when each finding has been open. Adds the topology changes in `summary`, and the findings that opened or
    /// closed, to the event log, and returns the log.
    pub fn record_findings(
        &mut self,
        check_results: &mut [CheckResult],
        summary: &HistorySummary,
        now: MonotonicTime,
    ) -> Arc<EventLog> {
        let changes = summary.changes.iter().map(|event| Event::TopologyChanged(event.clone()));
        let changes = changes.chain(self.traffic.events.drain(..));
        for event in changes.chain(self.open_findings.update(check_results, now)) {
            Arc::make_mut(&mut self.event_log).push(LoggedEvent { seen_at: now, event });
        }
        Arc::clone(&self.event_log)
    }
}

/// The snapshot of a member in the `last` view; `None` if the server was restarted since.
fn snapshot_of_same_process(last: &ClusterView, member: &Member) -> Option<Arc<NodeSnapshot>> {
    let (now, previous) = (member.snapshot.as_ref()?, last.member(member.id)?.snapshot.as_ref()?);
    is_same_process(now, previous).then(|| Arc::clone(previous))
}

/// Whether the server was not restarted between two snapshots. Some services report no `run_id`: there the uptime decides, and
/// counters that went down are ignored anyway.
fn is_same_process(now: &NodeSnapshot, previous: &NodeSnapshot) -> bool {
    match (now.run_id(), previous.run_id()) {
        (Some(now), Some(previous)) => now == previous,
        (None, None) => {
            now.info.is_ok() && previous.info.is_ok() && now.uptime_seconds() >= previous.uptime_seconds()
        }
        _ => false,
    }
}
