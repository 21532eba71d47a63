//! Reads the slow logs of nodes between the polls: to explain why a node is slow, and to count new entries. The reply is no part of
//! a poll and is parsed at once: so the arguments of commands reach no snapshot, capture or log.
//!
//! A log is read on a connection of its own, so that a slow node delays no poll. Where new connections are limited, it is read on the
//! connection of the polls.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use super::background_reads::BackgroundReads;
use super::nodes::Nodes;
use crate::query::NodeClient;
use crate::schedule::RETRY_AFTER_REFUSAL;
use crate::system_clock::now;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::CommandId;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::parse_slow_log;
use rce_cluster::parse::slow_log::{SlowLog, SlowLogFailure};

/// Logs that are read at the same time.
const MAX_LOGS: usize = 64;

/// Reads the slow logs that the last poll has asked for.
#[derive(Default)]
pub(super) struct SlowLogReader {
    /// Whether the caller polls only a few times. It then has no use for the counter of slow commands, so no refusal is risked for it.
    pub(super) is_single_run: bool,
    reads: BackgroundReads<NodeId, SlowLog>,
    /// The nodes whose slow logs are due, and must be read on the connection of the polls.
    queued: BTreeMap<Target, Member>,
    /// When each node last refused SLOWLOG GET.
    refused_at: BTreeMap<NodeId, MonotonicTime>,
}

impl SlowLogReader {
    /// Adds to the history the slow logs that were read since the last call.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        for (id, log) in self.reads.collect() {
            self.add_result(id, log, history);
        }
    }

    /// Waits for the slow logs that are being read, and adds them to the history. Returns whether any of them has entries.
    pub(super) async fn await_entries(&mut self, history: &mut History) -> bool {
        let mut has_entries = false;
        for (id, log) in self.reads.finish().await {
            has_entries |= log.as_ref().is_ok_and(|entries| !entries.is_empty());
            self.add_result(id, log, history);
        }
        has_entries
    }

    fn add_result(&mut self, id: NodeId, log: SlowLog, history: &mut History) {
        if matches!(log, Err(SlowLogFailure::Denied | SlowLogFailure::Unsupported)) {
            self.refused_at.insert(id, now());
        }
        history.add_slow_log(id, log);
    }

    /// Starts to query the nodes whose logs are due.
    pub(super) fn read_due(&mut self, result: &PollResult, nodes: &Nodes) {
        self.refused_at.retain(|id, _| result.view.member(*id).is_some());

        let has_own_user = nodes.connector.cluster.credentials.username.is_some();
        let due = self.list_due(result, has_own_user);
        for member in due.into_iter().take(MAX_LOGS.saturating_sub(self.reads.len())).cloned() {
            let Some(target) = member.replies_at().cloned() else { continue };
            let is_short_of_places =
                nodes.clients.get(&target).is_some_and(|it| it.idle.lock().is_short_of_places);

            if is_short_of_places || !nodes.connector.has_probes() {
                self.queued.insert(target, member);
            } else {
                let mut client = NodeClient::new(target, Arc::clone(&nodes.connector));
                self.reads.start(member.id, async move { read_slow_log(&member, &mut client).await });
            }
        }
    }

    /// Reads the queued slow logs on the connections of the polls, and returns within the `time_left` until the next poll. If less than
    /// half of the timeout is left, it reads none.
    pub(super) async fn read_on_poll_connections(&mut self, nodes: &mut Nodes, time_left: Duration) {
        let mut queued = std::mem::take(&mut self.queued);
        if time_left < nodes.connector.timeout / 2 {
            return;
        }

        let mut queries = Vec::new();
        for (target, client) in &mut nodes.clients {
            let Some(member) = queued.remove(target) else { continue };
            queries.push(async move {
                let log = tokio::time::timeout(time_left, read_slow_log(&member, client)).await;
                (member.id, log.unwrap_or(Err(SlowLogFailure::Failed)))
            });
        }

        for (id, log) in join_all(queries).await {
            self.reads.start(id, std::future::ready(log));
        }
    }

    /// Chooses the nodes whose slow logs are read after this poll: to explain a stall or a high load, or to count new entries. A node logs
    /// each refused command. So until SLOWLOG GET is known to be allowed, counting is tried on only one node per hour, and never in a
    /// single run.
    fn list_due<'a>(&self, result: &'a PollResult, has_own_user: bool) -> Vec<&'a Member> {
        let loads = &result.history.loads;
        let is_recent = |at: &MonotonicTime| result.view.polled_at < at.plus(RETRY_AFTER_REFUSAL);
        let is_allowed_somewhere = loads.iter().any(|load| matches!(load.slow_log, Some(Ok(_))));

        let mut due = Vec::new();
        let mut doubtful = Vec::new();
        for (member, load) in result.view.members.iter().zip(loads) {
            if self.refused_at.get(&member.id).is_some_and(is_recent) {
                continue;
            }

            // If the user `default` may run ACL USERS, it is probably an administrator and may run SLOWLOG GET, too.
            let is_administrator =
                !has_own_user && member.snapshot.as_ref().is_some_and(|it| it.user_names.is_ok());
            let is_allowed = is_allowed_somewhere || is_administrator;
            if load.needs_slow_log || (load.is_slow_log_outdated && is_allowed) {
                due.push(member);
            } else if load.is_slow_log_outdated {
                doubtful.push(member);
            }
        }

        let is_answer_coming = !due.is_empty() || !self.reads.is_empty();
        if self.is_single_run || is_answer_coming || self.refused_at.values().any(is_recent) {
            return due;
        }
        Vec::from_iter(doubtful.into_iter().min_by_key(|member| self.refused_at.get(&member.id)))
    }
}

async fn read_slow_log(member: &Member, client: &mut NodeClient) -> SlowLog {
    let reply = client.query_privately(CommandId::SlowlogGet).await.ok_or(SlowLogFailure::Failed)?;
    let command_stats = member.snapshot.as_ref().and_then(|snapshot| snapshot.command_stats.as_deref().ok());
    match &*reply {
        Reply::Error { code, .. } if code == "NOPERM" => Err(SlowLogFailure::Denied),
        Reply::Error { code, text } if QueryError::is_unsupported_reply(code, text) => {
            Err(SlowLogFailure::Unsupported)
        }
        reply => parse_slow_log(reply, command_stats).map(Arc::from).ok_or(SlowLogFailure::Failed),
    }
}
