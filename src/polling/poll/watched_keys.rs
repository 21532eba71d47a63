//! Sends the requests for watched keys. They begin at the end of each poll, when the owners of the keys are known.
//!
//! A failed read does not make the node count as down. The poll waits for them for at most
//! half of the timeout, and not at all for a node whose last reads have failed. Later replies become part of the next poll.

use std::collections::BTreeMap;
use std::panic::resume_unwind;
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use super::nodes::Nodes;
use crate::query::{AdmittedRead, ReadKind};
use crate::system_clock::{now, wall_clock};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::WallTime;
use rce_cluster::model::watched_keys::WatchedKey;
use rce_cluster::model::watched_keys::key_commands::KeyCall;
use rce_config::{Cluster, Poll};
use rce_trackers::watched_keys::{KeyHistories, OwnReadCounter, ReadPlan};

/// How long a poll waits for the watched keys.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyWait {
    /// Half of the timeout at most. The reads continue between the polls.
    Short,
    /// Until all reads have ended, because the caller does no work between its polls.
    Complete,
}

pub(super) struct KeyReader {
    plan: ReadPlan,
    settings: Poll,
    /// The last read on each node, which keeps its connection. While a request runs, its task owns the read.
    reads: BTreeMap<NodeId, AdmittedRead>,
    tasks: JoinSet<FinishedRequest>,
    /// No request starts later than this, so that the reads end before the next poll.
    latest_start: Instant,
}

struct FinishedRequest {
    node: NodeId,
    read: Option<AdmittedRead>,
    replies: Result<Vec<(KeyCall, Reply)>, QueryError>,
}

impl KeyReader {
    pub(super) fn new(settings: Poll, cluster: &Cluster, histories: KeyHistories) -> Self {
        Self {
            plan: ReadPlan::new(&cluster.watched_keys, &cluster.watched_schedules, histories),
            settings,
            reads: BTreeMap::new(),
            tasks: JoinSet::new(),
            latest_start: Instant::now(),
        }
    }

    pub(super) fn into_histories(self) -> KeyHistories {
        self.plan.into_histories()
    }

    pub(super) fn has_keys(&self) -> bool {
        self.plan.has_keys()
    }

    /// Starts to read all watched keys, and waits as long as `wait` allows. Returns what is known of each key by then.
    pub(super) async fn read_keys(
        &mut self,
        view: &ClusterView,
        nodes: &Nodes,
        own_reads: &mut OwnReadCounter,
        is_slow_poll: bool,
        wait: KeyWait,
    ) -> Vec<WatchedKey> {
        // Replacing the set aborts the requests of the previous poll that still run.
        self.tasks = JoinSet::new();
        self.reads.retain(|id, _| view.member(*id).is_some_and(Member::is_primary));
        self.plan.start_poll(view, is_slow_poll);

        let short_wait = self.settings.timeout / 2;
        let time_left = (self.settings.interval * 3 / 4).saturating_sub(now().duration_since(view.polled_at));
        self.latest_start = Instant::now() + time_left.max(short_wait);

        match wait {
            KeyWait::Short => self.await_expected_replies(view, nodes, own_reads, short_wait).await,
            KeyWait::Complete => self.finish_reads(view, nodes, own_reads).await,
        }
        self.plan.summarize()
    }

    async fn await_expected_replies(
        &mut self,
        view: &ClusterView,
        nodes: &Nodes,
        own_reads: &mut OwnReadCounter,
        limit: Duration,
    ) {
        let deadline = Instant::now() + limit;
        self.start_requests(view, nodes);
        while self.plan.expects_replies() && Instant::now() < deadline {
            let next = tokio::time::timeout_at(deadline.into(), self.await_request()).await;
            let Ok(Some(request)) = next else { return };
            self.add_result(request, view, own_reads);
            self.start_requests(view, nodes);
        }
    }

    /// Reads the keys that the poll has not waited for. The future may be dropped at any time.
    pub(super) async fn finish_reads(
        &mut self,
        view: &ClusterView,
        nodes: &Nodes,
        own_reads: &mut OwnReadCounter,
    ) {
        self.start_requests(view, nodes);
        while let Some(request) = self.await_request().await {
            self.add_result(request, view, own_reads);
            self.start_requests(view, nodes);
        }
    }

    /// Starts the next request for watched keys on each node that has no running request.
    fn start_requests(&mut self, view: &ClusterView, nodes: &Nodes) {
        if Instant::now() > self.latest_start {
            return;
        }

        for node in self.plan.list_idle_nodes() {
            let Some(member) = view.member(node) else { continue };
            let mut read = nodes.admit(view, node, ReadKind::WatchedKeys).ok();
            let reply_limit = read.as_ref().map_or(0, AdmittedRead::reply_limit);
            let Some(calls) = self.plan.take_request(member, estimate_server_time(view, node), reply_limit)
            else {
                continue;
            };

            if let Some((read, earlier)) = read.as_mut().zip(self.reads.remove(&node)) {
                read.reuse_connection(earlier);
            }
            let poll_error = member.query_error().cloned();
            self.tasks.spawn(async move {
                let replies = match &mut read {
                    Some(read) => read.read_keys(&calls).await,
                    None => {
                        Err(poll_error.unwrap_or_else(|| QueryError::Connect("no reply to INFO".to_owned())))
                    }
                };
                let replies = replies.map(|replies| calls.into_iter().zip(replies).collect());
                FinishedRequest { node, read, replies }
            });
        }
    }

    /// The next request that ends; `None` if none is running.
    async fn await_request(&mut self) -> Option<FinishedRequest> {
        match self.tasks.join_next().await? {
            Ok(request) => Some(request),
            Err(error) => resume_unwind(error.try_into_panic().ok()?),
        }
    }

    fn add_result(&mut self, request: FinishedRequest, view: &ClusterView, own_reads: &mut OwnReadCounter) {
        let FinishedRequest { node, read, replies } = request;
        self.reads.extend(read.map(|read| (node, read)));
        match replies {
            Ok(replies) => {
                self.plan.add_replies(node, replies, view, estimate_server_time(view, node), own_reads);
            }
            Err(error) => self.plan.add_failure(node, &error, view.polled_at, own_reads),
        }
    }
}

/// Estimates the current time by the clock of a server. Ages are computed with it, because the ids of stream entries come from that clock,
/// and the scores of schedules are compared with it.
fn estimate_server_time(view: &ClusterView, node: NodeId) -> WallTime {
    let Some(snapshot) = view.member(node).and_then(|member| member.snapshot.as_deref()) else {
        return wall_clock().to_wall_time(now());
    };

    let at_poll = snapshot.server_time(wall_clock());
    WallTime::from_seconds(at_poll.as_seconds() + now().seconds_since(snapshot.queried_at))
}
