//! Queries the nodes and parses their replies. In large clusters this takes two steps: first all nodes are queried without
//! CLUSTER NODES, then some of them for their node tables.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::stream::{FuturesUnordered, select};
use itertools::izip;
use tokio::sync::Semaphore;
use tokio::time::timeout_at;

use super::concurrency_limit::ConcurrencyLimit;
use super::pings::PingedNode;
use super::worker::{MAX_NODES_INLINE, Worker};
use crate::query::{AdmittedRead, Connector, GRACE, LOOK_INTERVAL, NodeClient, OpenWait, ReadKind};
use crate::schedule::{Schedule, TableChanges};
use rce_analysis::history::History;
use rce_analysis::poll_result::{self, PollResult};
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::pings::Pings;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::{ParseCache, add_growing_replies};
use rce_config::{Cluster, Poll};
use rce_trackers::requests::serves_clients;

/// Nodes that are queried for large replies at the same time.
const LARGE_REPLIES_AT_ONCE: usize = 8;

/// The most large replies that may be on their way. Slow queries stop counting towards `LARGE_REPLIES_AT_ONCE`, so on a slow line they
/// would pile up until all of them time out. Each query that fails raises this limit by one, so that nodes which hang are soon passed.
const MAX_PENDING_LARGE_REPLIES: usize = 32;

/// The replies of some nodes and the snapshots parsed from them, in the same order.
#[derive(Default)]
pub(super) struct PolledNodes {
    pub(super) replies: Vec<Replies>,
    pub(super) snapshots: Vec<Arc<NodeSnapshot>>,
}

/// The replies of one round of queries, of which some may be parsed already.
#[derive(Default)]
pub(super) struct Arrived {
    parsed: PolledNodes,
    unparsed: Vec<Replies>,
    /// Number of unresolved seeds. They are the last of the unparsed replies.
    unresolved: usize,
}

impl PolledNodes {
    fn parse(
        replies: Vec<Replies>,
        cache: &mut ParseCache,
        previous: Option<&ClusterView>,
        keeps_replies: bool,
    ) -> Self {
        let snapshots = poll_result::parse_all_nodes(&replies, cache, previous);
        let mut polled = Self { replies, snapshots };

        for snapshot in polled.snapshots.iter_mut().filter_map(Arc::get_mut) {
            snapshot.drop_command_texts();
        }
        if !keeps_replies {
            for node in &mut polled.replies {
                node.command_replies = Vec::new();
            }
        }
        polled
    }

    fn append(&mut self, mut other: Self) {
        self.replies.append(&mut other.replies);
        self.snapshots.append(&mut other.snapshots);
    }

    /// Sorts the first `count` nodes by their address. Replies and snapshots stay in the same order, because the addresses are unique.
    fn sort(&mut self, count: usize) {
        self.replies[..count].sort_unstable_by(|a, b| a.target.cmp(&b.target));
        self.snapshots[..count].sort_unstable_by(|a, b| a.target.cmp(&b.target));
    }
}

/// The clients of the nodes of one cluster.
pub(super) struct Nodes {
    settings: Poll,
    connector: Arc<Connector>,
    clients: BTreeMap<Target, NodeClient>,
    /// Whether the reply to each command is kept after it was parsed.
    pub(super) keeps_replies: bool,
    pub(super) worker: Worker,
}

impl Nodes {
    pub(super) fn new(settings: Poll, connector: Arc<Connector>) -> Self {
        Self {
            settings,
            connector,
            clients: BTreeMap::new(),
            keeps_replies: false,
            worker: Worker::default(),
        }
    }

    /// Closes the connections to the nodes that are not in `targets`.
    pub(super) fn retain(&mut self, targets: &BTreeSet<Target>) {
        self.clients.retain(|target, _| targets.contains(target));
    }

    /// The configuration of the cluster.
    pub(super) fn cluster(&self) -> &Cluster {
        &self.connector.cluster
    }

    fn find_client(&self, member: &Member) -> Option<&NodeClient> {
        self.clients.get(&member.snapshot.as_ref()?.target)
    }

    /// Admits a read between the polls on a node of `view`, or returns why the node does not get it now. This is the only way for a reader
    /// to reach a node.
    pub(super) fn admit(
        &self,
        view: &ClusterView,
        id: NodeId,
        kind: ReadKind,
    ) -> Result<AdmittedRead, ReadFailure> {
        let node = view.replying_node(id).ok_or(ReadFailure::Failed)?;
        self.find_client(node.member).ok_or(ReadFailure::Failed)?.admit(node, kind)
    }

    /// When the pause after a member's last refusal of a read ends or has ended; `None` if the last read was not refused.
    pub(super) fn find_retry_time(&self, member: &Member, kind: ReadKind) -> Option<MonotonicTime> {
        self.find_client(member)?.find_retry_time(kind)
    }

    /// Ends the pause of a read that a node has refused.
    pub(super) fn forget_refusal(&self, target: &Target, kind: ReadKind) {
        if let Some(client) = self.clients.get(target) {
            client.forget_refusal(kind);
        }
    }

    /// Records what a poll shows about the limits of the nodes.
    pub(super) fn update_limits(&self, view: &ClusterView, previous: Option<&ClusterView>) {
        for member in &view.members {
            if let Some(client) = self.find_client(member) {
                client.update_limits(member, view, previous);
            }
        }
    }

    /// Lists the nodes whose late replies the PING task examines, and updates their usual round-trip times. The list is empty if the
    /// service charges for each request, or if PINGs and probes are both turned off.
    pub(super) fn list_pinged(&self, result: &PollResult) -> Vec<PingedNode> {
        let cluster = &self.connector.cluster;
        let history = &result.history;
        if result.view.facts.charges_for_requests() || (!cluster.stall_pings && !cluster.connection_probes) {
            return Vec::new();
        }

        let mut nodes = Vec::with_capacity(result.view.members.len());
        for (member, load, requests) in izip!(&result.view.members, &history.loads, &history.requests) {
            let Some(client) = self.find_client(member) else { continue };
            if let Some(usual) = load.usual_response {
                client.idle.lock().path = Duration::from_secs_f64(usual);
            }

            let is_measured = cluster.stall_pings && serves_clients(member, requests);
            nodes.push(PingedNode {
                target: client.target().clone(),
                connection: client.idle.clone(),
                is_measured,
            });
        }
        nodes
    }

    /// Adds to each snapshot the number and the times of the PINGs, and the late replies up to the time of the node's reply. If a late reply is not classified
    /// yet, this waits briefly for the further PINGs.
    pub(super) async fn add_pings(&mut self, polled: &mut PolledNodes) {
        let deadline = Instant::now() + GRACE.min(self.settings.timeout / 4);
        for snapshot in polled.snapshots.iter_mut().map(Arc::make_mut) {
            let Some(client) = self.clients.get(&snapshot.target) else { continue };
            while client.idle.lock().wait.as_ref().is_some_and(OpenWait::has_reply)
                && Instant::now() < deadline
            {
                tokio::time::sleep(LOOK_INTERVAL).await;
            }

            let mut idle = client.idle.lock();
            snapshot.pings = Pings {
                sent: client.sent_pings,
                lost: std::mem::take(&mut idle.lost_requests),
                waits: idle.take_waits(snapshot.queried_at.plus(snapshot.duration)),
                times: idle.take_ping_times(),
            };
        }
    }

    /// Runs reads that must end within the `time_left` until the next poll, and returns the results of those that do. An interrupted read
    /// closes its connection, so none starts in the last half of the timeout.
    pub(super) async fn finish_reads<F: Future>(
        &self,
        reads: Vec<F>,
        nodes_at_once: usize,
        time_left: Duration,
    ) -> Vec<F::Output> {
        let end = Instant::now() + time_left;
        let latest_start = Instant::now() + time_left.saturating_sub(self.settings.timeout / 2);

        let mut timed_reads = Vec::new();
        for read in reads {
            timed_reads.push(async move {
                if Instant::now() >= latest_start {
                    return None;
                }
                timeout_at(end.into(), read).await.ok()
            });
        }

        let limit = ConcurrencyLimit::new(nodes_at_once, self.settings.timeout);
        let results: Vec<_> = limit.run_all(timed_reads).collect().await;
        results.into_iter().flatten().collect()
    }

    /// Queries these nodes. Connected nodes are queried within the concurrency limit. All others start at once, because connecting may take
    /// the whole timeout and must not delay the rest. `complete` is called with the replies of each node and of each `unresolved` seed.
    ///
    /// In a large cluster, replies are parsed in batches as they arrive, because keeping them all would double the memory use.
    pub(super) async fn query(
        &mut self,
        targets: &BTreeSet<Target>,
        mut unresolved: Vec<Replies>,
        schedule: &Schedule,
        history: &mut History,
        mut complete: impl FnMut(&mut Replies),
    ) -> Arrived {
        for target in targets {
            let client = self.clients.entry(target.clone());
            client.or_insert_with(|| NodeClient::new(target.clone(), Arc::clone(&self.connector)));
        }

        let mut connected = Vec::new();
        let unlimited = FuturesUnordered::new();
        for (target, client) in self.clients.iter_mut().filter(|(target, _)| targets.contains(*target)) {
            if schedule.needs_command_stats(target) || client.idle.lock().has_waited() {
                client.make_due(CommandId::CommandStats);
            }
            let is_limited = client.is_connected() && targets.len() > self.settings.concurrency;
            let options = schedule.options(target);
            // The query is boxed when it starts, so that it takes memory only while it runs. An idle socket keeps the waker of its last
            // query, and would thereby keep the memory of an unboxed future.
            let query = async move { Box::pin(client.query(options)).await };
            if is_limited { connected.push(query) } else { unlimited.push(query) }
        }

        let limit = ConcurrencyLimit::new(self.settings.concurrency, self.settings.timeout);
        let mut nodes = pin!(select(limit.run_all(connected), unlimited));
        let mut arrived = Arrived { unresolved: unresolved.len(), ..Arrived::default() };
        while let Some(mut node) = nodes.next().await {
            complete(&mut node);
            arrived.unparsed.push(node);
            if schedule.is_large_cluster && arrived.unparsed.len() == MAX_NODES_INLINE {
                let batch = std::mem::take(&mut arrived.unparsed);
                let previous = history.last_view.as_deref();
                arrived.parsed.append(PolledNodes::parse(
                    batch,
                    &mut history.parse_cache,
                    previous,
                    self.keeps_replies,
                ));
            }
        }

        for seed in &mut unresolved {
            complete(seed);
        }
        arrived.unparsed.append(&mut unresolved);
        arrived
    }

    /// Parses the replies. In a large cluster it then queries some nodes for their tables, and all others if one of these has changed.
    pub(super) async fn parse_with_tables(
        &mut self,
        Arrived { parsed: mut polled, unparsed, unresolved }: Arrived,
        schedule: &mut Schedule,
        history: &mut History,
    ) -> PolledNodes {
        polled.append(self.parse_replies(history, unparsed).await);
        polled.sort(polled.snapshots.len() - unresolved);

        if schedule.is_large_cluster {
            self.renew_tables(&mut polled, schedule, history).await;
        } else {
            for snapshot in &polled.snapshots {
                schedule.record_query(snapshot);
            }
        }
        polled
    }

    async fn parse_replies(&self, history: &mut History, replies: Vec<Replies>) -> PolledNodes {
        // The cache is moved to the worker. If this future is dropped early, the cache is lost, and later replies are parsed in full.
        let mut cache = std::mem::take(&mut history.parse_cache);
        let previous = history.last_view.clone();
        let keeps_replies = self.keeps_replies;
        let parsing = self.worker.run(replies.len(), move || {
            (PolledNodes::parse(replies, &mut cache, previous.as_deref(), keeps_replies), cache)
        });
        let (polled, cache) = parsing.await;
        history.parse_cache = cache;
        polled
    }

    /// Queries the node tables that are due in a large cluster, for up to half of the timeout. The nodes whose tables contradict each other
    /// about slots are then queried again, for up to another half. Missing tables are read however long that takes.
    async fn renew_tables(
        &mut self,
        polled: &mut PolledNodes,
        schedule: &mut Schedule,
        history: &mut History,
    ) {
        let half = self.settings.timeout / 2;
        let latest_start = Instant::now() + half;

        schedule.choose_tables(&polled.snapshots, history.last_view.as_deref());
        let due = schedule.list_due_tables(&polled.snapshots);
        let changes = self.query_tables(due, polled, schedule, history, latest_start).await;

        schedule.spread_changes(&polled.snapshots, &changes);
        let due = schedule.list_due_tables(&polled.snapshots);
        self.query_tables(due, polled, schedule, history, latest_start).await;

        let claimants = schedule.list_claimants(&polled.snapshots);
        let changes = self.query_tables(claimants, polled, schedule, history, Instant::now() + half).await;
        schedule.spread_changes(&polled.snapshots, &changes);

        for snapshot in polled.snapshots.iter_mut().filter(|it| schedule.is_table_outdated(&it.target)) {
            Arc::make_mut(snapshot).is_table_outdated = true;
        }
    }

    /// Queries the nodes at these positions for their tables, if they replied to CLUSTER INFO. Queries that could not start by
    /// `latest_start` are left to the next poll, unless the node has no table: it would count as down without having been asked.
    async fn query_tables(
        &mut self,
        positions: Vec<usize>,
        polled: &mut PolledNodes,
        schedule: &mut Schedule,
        history: &mut History,
        latest_start: Instant,
    ) -> TableChanges {
        let mut clients: BTreeMap<_, _> = self.clients.iter_mut().collect();
        let pending = &Semaphore::new(MAX_PENDING_LARGE_REPLIES);
        let mut queries = Vec::new();
        for index in positions {
            let snapshot = &polled.snapshots[index];
            if snapshot.cluster_info.is_ok()
                && let Some(client) = clients.remove(&snapshot.target)
            {
                let commands = schedule.large_commands(&snapshot.target);
                let mut replies = polled.replies[index].clone();
                replies.command_replies.retain(|reply| !commands.contains(&reply.command));
                let has_table = snapshot.cluster_nodes.is_ok();
                queries.push(async move {
                    let _permit = pending.acquire().await;
                    if has_table && Instant::now() > latest_start {
                        return None;
                    }

                    let replies = client.query_more(commands, replies).await;
                    if replies.error.is_some() {
                        pending.add_permits(1);
                    }
                    Some((index, replies))
                });
            }
        }

        let limit = ConcurrencyLimit::new(LARGE_REPLIES_AT_ONCE, self.settings.timeout);
        // Each table is parsed when it arrives, because a thousand unparsed tables would take a hundred megabytes.
        let mut arrived = pin!(limit.run_all(queries));
        let mut changes = TableChanges::default();
        while let Some(queried) = arrived.next().await {
            let Some((index, node)) = queried else { continue };
            self.connector.counters.record_table_query(Instant::now());

            let first = &polled.snapshots[index];
            let mut snapshot = add_growing_replies(first, &node, &mut history.parse_cache);
            schedule.record_query(&snapshot);

            if let (Ok(then), Ok(now)) = (&first.cluster_nodes, &snapshot.cluster_nodes) {
                // A change normally makes the tables of the other nodes due. It does not if this node's old table was known to be outdated,
                // because the other tables may already show the change.
                let last_view = history.last_view.as_deref();
                let member = last_view.and_then(|view| view.member(now.myself));
                if !member.is_some_and(Member::has_outdated_table) {
                    changes.add(then, now, last_view);
                }
            }

            snapshot.share_pongs();
            polled.snapshots[index] = Arc::new(snapshot);
            if self.keeps_replies {
                polled.replies[index] = node;
            }
        }
        changes
    }
}
