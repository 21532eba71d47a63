//! The poll loop of one cluster. Each poll queries all nodes at the same time, then those that the replies name for the
//! first time, runs the checks and publishes the result.
//!
//! Every query has a timeout, so a node that hangs, sends slowly or sends garbage delays no other: the result is published
//! on time without it.

#![allow(clippy::disallowed_methods, reason = "part of the shell: polls are started by the clock")]

mod alarm;
mod background_reads;
mod blocked_clients;
mod change_log;
mod client_stats;
mod command_durations;
pub(crate) mod concurrency_limit;
mod connection_probes;
mod endpoint_names;
mod flood_limit;
mod further_pings;
mod host_names;
mod key_counts;
mod key_samples;
mod local_commands;
mod new_addresses;
mod nodes;
mod other_clusters;
mod own_pauses;
mod ping_ticks;
mod pings;
mod probe_runner;
mod problem_log;
mod redirected_clients;
mod seeds;
mod settings;
mod single_runs;
mod slot_move_log;
mod slot_statistics;
mod slow_logs;
mod start_offset;
mod watched_keys;
pub mod worker;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use tokio::time::{MissedTickBehavior, interval_at};

use crate::dns::Resolver;
use crate::exporter_metrics::ClusterCounters;
use crate::query::{Connector, find_hidden_lack_of_files};
use crate::schedule::Schedule;
use crate::system_clock::{self, now};
use blocked_clients::BlockedClientReader;
use client_stats::ClientStatsReader;
use command_durations::read_durations;
pub use concurrency_limit::ConcurrencyLimit;
use connection_probes::Prober;
use endpoint_names::EndpointNames;
use host_names::HostNameReader;
pub use host_names::NameUse;
use key_counts::KeyCounter;
use key_samples::KeySampleReader;
pub use local_commands::format_cluster_call;
use new_addresses::NewAddresses;
use nodes::Nodes;
use other_clusters::LastCompleteList;
pub use other_clusters::OtherClusters;
use own_pauses::record_own_pauses;
use pings::Pinger;
use problem_log::ProblemLog;
use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings, PollResult, Snapshots};
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::cluster_view::tls_options::TlsOptions;
use rce_config::{Cluster, Poll};
use redirected_clients::ClientListReader;
use seeds::Seeds;
pub use settings::analysis_settings;
use slot_move_log::SlotMoveLog;
use slot_statistics::HotSlotReader;
use slow_logs::SlowLogReader;
pub use start_offset::time_to_first_count;
use start_offset::time_to_second_poll;
use watched_keys::{KeyReader, KeyWait};

/// What a poller shares with the rest of the exporter.
#[derive(Clone, Default)]
pub struct PollerContext {
    /// The exporter's own metrics about the cluster.
    pub counters: Arc<ClusterCounters>,
    /// The node ids of all configured clusters.
    pub other_clusters: OtherClusters,
    /// Resolves host names; by default with the system's configuration.
    pub resolver: Option<Arc<Resolver>>,
    /// Limits how many clusters have their first poll at the same time.
    pub first_poll_limit: Option<ConcurrencyLimit>,
    /// Time until the first key count between the polls. See [`time_to_first_count`].
    pub first_count_delay: Duration,
}

type Publish<'a> = Box<dyn FnMut(PollResult, &History) + Send + 'a>;

/// Polls one cluster. The methods that poll return boxed futures, because each crate that awaits them would otherwise compile the whole poll.
pub struct Poller {
    settings: Arc<AnalysisSettings>,
    poll_settings: Poll,
    context: PollerContext,
    history: History,
    schedule: Schedule,
    seeds: Seeds,
    connector: Arc<Connector>,
    nodes: Nodes,
    new_addresses: NewAddresses,
    last_complete_list: LastCompleteList,
    key_counter: KeyCounter,
    key_reader: KeyReader,
    prober: Prober,
    endpoint_names: EndpointNames,
    host_name_reader: HostNameReader,
    hot_slot_reader: HotSlotReader,
    client_list_reader: ClientListReader,
    blocked_client_reader: BlockedClientReader,
    slow_log_reader: SlowLogReader,
    client_stats_reader: ClientStatsReader,
    key_sampler: KeySampleReader,
    problem_log: ProblemLog,
    slot_move_log: SlotMoveLog,
    tls_options: TlsOptions,
    /// The ACL user of the configuration, as of the last slow poll.
    user_name: Option<Arc<str>>,
}

impl Poller {
    /// A poller for `cluster`. `history` is that of the same cluster before a reload, or empty.
    pub fn new(
        cluster: &Arc<Cluster>,
        poll_settings: Poll,
        mut history: History,
        context: PollerContext,
    ) -> Self {
        let resolver = context.resolver.clone().unwrap_or_else(Resolver::system);
        let mut connector = Connector::new(Arc::clone(cluster), poll_settings.timeout, Arc::clone(&resolver));
        connector.counters = Arc::clone(&context.counters);
        let connector = Arc::new(connector);

        history.forget_unused(cluster.opt_ins);
        let partial_counts = std::mem::take(&mut history.partial_key_counts);
        let first_count_at = now().plus(context.first_count_delay);
        let key_histories = std::mem::take(&mut history.key_histories);
        Self {
            settings: Arc::new(analysis_settings(cluster, poll_settings.interval)),
            poll_settings,
            context,
            history,
            schedule: Schedule::new(poll_settings, cluster.limits.bus_link_buffer_ratio),
            endpoint_names: EndpointNames::new(Arc::clone(&resolver)),
            host_name_reader: HostNameReader::new(Arc::clone(&resolver), Arc::clone(cluster)),
            seeds: Seeds::new(cluster, resolver),
            nodes: Nodes::new(poll_settings, Arc::clone(&connector)),
            new_addresses: NewAddresses::default(),
            last_complete_list: LastCompleteList::default(),
            key_counter: KeyCounter::new(
                poll_settings.sweep_interval,
                first_count_at,
                poll_settings.timeout,
                partial_counts,
            ),
            key_reader: KeyReader::new(poll_settings, cluster, key_histories),
            prober: Prober::new(poll_settings, Arc::clone(&connector)),
            client_list_reader: ClientListReader::default(),
            blocked_client_reader: BlockedClientReader::default(),
            slow_log_reader: SlowLogReader::default(),
            client_stats_reader: ClientStatsReader::new(poll_settings.slow_interval, poll_settings.interval),
            key_sampler: KeySampleReader::new(poll_settings.slow_interval),
            problem_log: ProblemLog::default(),
            slot_move_log: SlotMoveLog::default(),
            tls_options: local_commands::list_remote_options(cluster),
            user_name: None,
            hot_slot_reader: HotSlotReader::new(poll_settings.slow_interval),
            connector,
        }
    }

    /// For callers that poll once or twice. The first poll waits until all host names of the seeds are resolved, not only one, and
    /// queries all nodes for CLUSTER LINKS unless the cluster is large.
    #[must_use]
    pub fn with_complete_first_poll(mut self) -> Self {
        self.schedule.queries_all_links = true;
        self.seeds.waits_for_all_names = true;
        self.slow_log_reader.is_single_run = true;
        self
    }

    /// Leaves out commands that the nodes are known to lack.
    pub fn without_commands(mut self, unsupported: Vec<CommandId>) -> Self {
        self.schedule.unsupported = unsupported;
        self
    }

    /// Makes [`Self::query_cluster`] return the replies of all commands. By default they are dropped once they are parsed,
    /// because those of a thousand nodes need more memory than everything else that is kept.
    #[must_use]
    pub fn with_replies(mut self) -> Self {
        self.nodes.keeps_replies = true;
        self
    }

    /// Ends the poller and returns the history of its cluster, so that a new poller can continue it after a reload.
    pub fn into_history(mut self) -> History {
        self.history.partial_key_counts = self.key_counter.partial;
        self.history.key_histories = self.key_reader.into_histories();
        self.history
    }

    /// Polls at once and then once per interval, until `shutdown` completes. Calls `publish` with the result and the history
    /// after each poll.
    pub fn run<'a>(
        &'a mut self,
        publish: impl FnMut(PollResult, &History) + Send + 'a,
        shutdown: impl Future<Output = ()> + Send + 'a,
    ) -> BoxFuture<'a, ()> {
        self.box_loop(Box::new(publish), Box::pin(shutdown))
    }

    /// Boxes the loop in a function that is not generic, so that it is compiled in this crate, and with its optimisation.
    fn box_loop<'a>(&'a mut self, publish: Publish<'a>, shutdown: BoxFuture<'a, ()>) -> BoxFuture<'a, ()> {
        Box::pin(self.run_loop(publish, shutdown))
    }

    async fn run_loop(&mut self, mut publish: Publish<'_>, mut shutdown: BoxFuture<'_, ()>) {
        let interval = self.poll_settings.interval;
        let second_poll = Instant::now() + time_to_second_poll(&self.settings.cluster, interval);
        let mut ticks = interval_at(second_poll.into(), interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let pinger = Pinger::start(Arc::clone(&self.connector), interval);

        loop {
            let started = Instant::now();
            let snapshots = tokio::select! {
                () = &mut shutdown => break,
                snapshots = pinger.watch_poll(self.query_within_limit()) => snapshots,
            };

            // A shutdown never interrupts the analysis, because the history may be on another thread meanwhile.
            let result = self.analyze(snapshots).await;
            pinger.set_nodes(self.nodes.list_pinged(&result));
            publish(result, &self.history);
            self.context.counters.polls.inc();
            if started.elapsed() > interval {
                self.context.counters.overruns.inc();
            }

            tokio::select! {
                () = &mut shutdown => break,
                () = pinger.watch_poll(self.read_after_poll(started + interval)) => {}
            }

            tokio::select! {
                biased;
                () = self.work_between_polls() => {}
                () = &mut shutdown => break,
                _ = ticks.tick() => {}
            }
        }
    }

    /// Does the reads that follow a slow poll on its connections, and starts to sample keys. It returns before the `next_poll`, because
    /// interrupting a query would close its connection.
    async fn read_after_poll(&mut self, next_poll: Instant) {
        let time_left = || next_poll.saturating_duration_since(Instant::now());
        let opt_ins = self.connector.cluster.opt_ins;

        // The histograms come first, so that they have the same calls as INFO commandstats.
        read_durations(&self.nodes, &mut self.history, time_left()).await;
        if opt_ins.client_stats {
            self.client_stats_reader.read_due(&self.nodes, &mut self.history, time_left()).await;
        }
        if opt_ins.key_prefixes
            && let Some(view) = &self.history.last_view
        {
            self.key_sampler.start_round(view, &self.nodes);
        }
    }

    /// Starts the probes, counts the keys that are due, and reads the remaining watched keys. Never completes.
    async fn work_between_polls(&mut self) {
        if let Some(view) = &self.history.last_view {
            self.prober.start_due(view);
            tokio::join!(
                self.key_counter.count_due(view, &self.nodes, &mut self.schedule),
                self.key_reader.finish_reads(view, &self.nodes, &mut self.history.own_reads),
            );
        }
        std::future::pending::<()>().await;
    }

    async fn query_within_limit(&mut self) -> Snapshots {
        match self.context.first_poll_limit.take() {
            Some(limit) => limit.run(Box::pin(self.query_nodes_and_keys(KeyWait::Short))).await,
            None => self.query_nodes_and_keys(KeyWait::Short).await,
        }
    }

    /// Queries all nodes, and then the watched keys. Captures call only `query_cluster`, so they contain no names of watched keys.
    async fn query_nodes_and_keys(&mut self, wait: KeyWait) -> Snapshots {
        let (_, mut snapshots) = self.query_nodes().await;
        let Some(view) = &mut snapshots.joined else { return snapshots };

        // The samples come first, because the counters of this poll have their lookups.
        self.key_sampler.collect_results(&mut self.history);
        let own_reads = &mut self.history.own_reads;
        let previous = self.history.last_view.as_deref();
        if self.key_reader.has_keys() {
            own_reads.remove_from(view, previous);
        } else if self.nodes.cluster().opt_ins.key_prefixes || !own_reads.is_unused() {
            own_reads.remove_earlier_reads_from(view, previous);
        }

        if self.key_reader.has_keys() {
            let reads =
                self.key_reader.read_keys(view, &self.nodes, own_reads, self.schedule.is_slow_poll(), wait);
            view.watched_keys = Box::pin(reads).await;
        }
        snapshots
    }

    /// Turns the snapshots into the result of the poll, and prepares the next poll.
    async fn analyze(&mut self, snapshots: Snapshots) -> PollResult {
        let previous = self.history.last_poll().cloned();
        #[cfg(debug_assertions)]
        crate::fault_injection::panic_on_request(&self.settings.cluster, previous.is_some());

        self.hot_slot_reader.collect_results(&mut self.history.hot_slots);
        self.client_list_reader.collect_results(&mut self.history);
        self.blocked_client_reader.collect_results(&mut self.history);
        self.slow_log_reader.collect_results(&mut self.history);
        self.endpoint_names.collect_results(&mut self.history.resolved_names);
        self.host_name_reader.collect_results(&mut self.history);
        let result = self.run_checks(snapshots).await;

        self.context.other_clusters.set_ids(&result.cluster, &result.view.ids().collect());
        self.nodes.update_limits(&result.view, previous.as_deref());
        self.hot_slot_reader.read_busy_nodes(
            &result,
            &self.nodes,
            &mut self.schedule,
            &mut self.history.hot_slots,
        );
        self.client_list_reader.read_old_primaries(&result, &self.nodes);
        self.blocked_client_reader.read_suspects(&result, &self.nodes);
        self.slow_log_reader.read_due(&result, &self.nodes);
        self.host_name_reader.look_up_due(&result.view);
        self.endpoint_names.resolve(
            &result.view,
            &mut self.history.resolved_names,
            self.schedule.is_slow_poll(),
        );

        self.schedule.compare_sampled_settings(previous.as_deref(), &result.view);
        self.schedule.confirmed_conflicts =
            result.history.slot_conflicts.find_confirmed(self.settings.limits.split_brain_polls as usize);
        let holders = self
            .history
            .list_possible_holders()
            .chain(result.history.node_states.list_with_emergency_values(&result.view));
        self.schedule.follow_settings(holders.filter_map(|id| result.view.member(id)?.replies_at()));
        self.key_counter.prepare_next_poll(&result, &mut self.schedule);

        for error in &result.view.query_errors {
            self.context.counters.count_error(error);
        }
        change_log::log_changes(previous.as_deref(), &result);
        self.slot_move_log.log_changes(
            &result.cluster,
            &result.history.topology.changes,
            result.view.polled_at,
        );
        self.problem_log.log_changes(&result);
        result
    }

    /// Updates the history, runs the checks and decides the alerts. In a large cluster, this runs on another thread. The history is moved
    /// there, and is put back even if the analysis panics.
    async fn run_checks(&mut self, snapshots: Snapshots) -> PollResult {
        let settings = Arc::clone(&self.settings);
        let mut history = std::mem::take(&mut self.history);
        // Members without an address are not queried, but take as long to check as the others.
        let members = snapshots.joined.as_ref().map_or(0, |view| view.members.len());
        let analysis = self.nodes.worker.run(members.max(snapshots.nodes.len()), move || {
            let analyze = || poll_result::analyze_snapshots(&settings, snapshots, &mut history);
            (catch_unwind(AssertUnwindSafe(analyze)), history)
        });
        let (result, history) = analysis.await;
        self.history = history;
        result.unwrap_or_else(|panic| resume_unwind(panic))
    }

    /// Queries all nodes of the cluster, and returns their replies and their snapshots in the same order.
    async fn query_nodes(&mut self) -> (Vec<Replies>, Snapshots) {
        let mut poll = Snapshots { polled_at: now(), ..Snapshots::default() };
        let slow = self.schedule.start_poll(poll.polled_at);
        if slow {
            self.new_addresses.start_slow_poll();
            self.user_name = self.connector.cluster.credentials.read_user_name().map(Arc::from);
        }
        self.key_counter.collect_results(&mut self.schedule);

        let last_poll = self.history.last_poll().map(Arc::as_ref);
        let (mut known, unresolved) = self.seeds.refresh(slow, last_poll, self.poll_settings.timeout).await;
        let last = self.history.last_view.as_deref();
        known.extend(last.into_iter().flat_map(ClusterView::known_addresses).cloned());
        self.nodes.retain(&known);
        self.schedule.retain(&known);
        self.prober.retain(&known);

        let members = last.map_or(0, |view| view.members.len());
        let mut replies = self.query_round(&known, members, unresolved, &mut poll).await;
        let (mut view, mut poll) = self.join(poll).await;
        let new = self.new_addresses.find(&view, &known, &self.settings.naming);
        if !new.is_empty() {
            let members = members.max(view.members.len());
            replies.extend(self.query_round(&new, members, Vec::new(), &mut poll).await);
            (view, poll) = self.join(poll).await;
        }

        view.skips_slow_commands = !slow;
        view.facts.uses_tls = self.connector.uses_tls();
        view.tls_options.clone_from(&self.tls_options);
        view.exporter_user.clone_from(&self.user_name);
        self.seeds.record_members(&view);
        self.host_name_reader.await_names(&view, &mut self.history).await;
        let others = &self.context.other_clusters;
        let last = &mut self.last_complete_list;
        poll.other_clusters = others.list_for_checks(&self.settings.cluster, &view, last);
        (replies, Snapshots { joined: Some(view), wall_clock: system_clock::wall_clock(), ..poll })
    }

    /// Queries `targets`, and adds their snapshots to `poll`, followed by those of the `unresolved` seeds. `members` is the size of the
    /// cluster.
    async fn query_round(
        &mut self,
        targets: &BTreeSet<Target>,
        members: usize,
        unresolved: Vec<Replies>,
        poll: &mut Snapshots,
    ) -> Vec<Replies> {
        let previous = self.history.last_view.as_deref().map(ClusterView::snapshots_by_target);
        self.schedule.start_round(targets, members, &previous.unwrap_or_default());

        let complete = |node: &mut Replies| {
            if let Some(reason) = node.error_cause.and_then(find_hidden_lack_of_files) {
                node.error = Some(reason.error);
                node.error_cause = Some(reason.cause);
            }
            self.key_counter.add_to_replies(node);
        };
        let queries = self.nodes.query(targets, unresolved, &self.schedule, &mut self.history, complete);
        let arrived = record_own_pauses(queries, &mut poll.own_pauses).await;
        self.key_counter.schedule_retries(&self.nodes, &mut self.schedule);

        let mut polled = self.nodes.parse_with_tables(arrived, &mut self.schedule, &mut self.history).await;
        self.prober.add_to_snapshots(&mut polled);
        self.nodes.add_pings(&mut polled).await;
        poll.nodes.extend(polled.snapshots);
        polled.replies
    }

    /// Builds a view of the cluster from the snapshots that `poll` has so far.
    async fn join(&self, mut poll: Snapshots) -> (ClusterView, Snapshots) {
        poll.duration = now().duration_since(poll.polled_at);
        poll.seeds = Some(self.seeds.addresses());
        let settings = Arc::clone(&self.settings);
        let previous = self.history.last_view.clone();
        let known = previous.iter().flat_map(|view| view.ids());
        poll.other_clusters = self.context.other_clusters.list_sharing(&settings.cluster, known);
        self.nodes
            .worker
            .run(poll.nodes.len(), move || (poll.join(&settings, previous.as_deref()), poll))
            .await
    }
}
