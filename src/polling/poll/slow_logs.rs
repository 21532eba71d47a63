//! Reads the slow logs of nodes between the polls: to explain why a node is slow, and to count new entries. The reply is no part of
//! a poll and is parsed at once: so the arguments of commands reach no snapshot, capture or log.

use std::sync::Arc;

use super::background_reads::BackgroundReads;
use super::nodes::Nodes;
use crate::query::{AdmittedRead, ReadKind};
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::parse_slow_log;
use rce_cluster::parse::slow_log::{REQUESTED_ENTRIES, SlowLog};

/// The most bytes of one entry. A server keeps 32 arguments of a command, and 128 bytes of each.
const MAX_ENTRY_BYTES: u64 = 5500;

/// Logs that are read at the same time.
const MAX_LOGS: usize = 64;

/// Reads the slow logs that the last poll has asked for.
#[derive(Default)]
pub(super) struct SlowLogReader {
    /// Whether the caller polls only a few times. It then has no use for the counter of slow commands, so no refusal is risked for it.
    pub(super) is_single_run: bool,
    reads: BackgroundReads<NodeId, SlowLog>,
}

impl SlowLogReader {
    /// Adds to the history the slow logs that were read since the last call.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        for (id, log) in self.reads.collect() {
            history.add_slow_log(id, log);
        }
    }

    /// Waits for the slow logs that are being read, and adds them to the history. Returns whether any of them has entries.
    pub(super) async fn await_entries(&mut self, history: &mut History) -> bool {
        let mut has_entries = false;
        for (id, log) in self.reads.finish().await {
            has_entries |= log.as_ref().is_ok_and(|entries| !entries.is_empty());
            history.add_slow_log(id, log);
        }
        has_entries
    }

    /// Starts to query the nodes whose logs are due.
    pub(super) fn read_due(&mut self, result: &PollResult, nodes: &Nodes) {
        let due = self.list_due(result, nodes);
        for member in due.into_iter().take(MAX_LOGS.saturating_sub(self.reads.len())).cloned() {
            let read = nodes.admit(&result.view, member.id, ReadKind::SlowLog);
            self.reads.start(member.id, async move { read_slow_log(&member, read?).await });
        }
    }

    /// Chooses the nodes whose slow logs are read after this poll: to explain a stall or a high load, or to count new entries. A node logs
    /// each refused command. So until SLOWLOG GET is known to be allowed, counting is tried on only one node per hour, and never in a
    /// single run.
    fn list_due<'a>(&self, result: &'a PollResult, nodes: &Nodes) -> Vec<&'a Member> {
        let loads = &result.history.loads;
        let has_own_user = nodes.cluster().credentials.username.is_some();
        let find_retry_time = |member: &Member| nodes.find_retry_time(member, ReadKind::SlowLog);
        let has_refused =
            |member: &Member| find_retry_time(member).is_some_and(|at| result.view.polled_at < at);
        let is_allowed_somewhere = loads.iter().any(|load| matches!(load.slow_log, Some(Ok(_))));

        let mut due = Vec::new();
        let mut doubtful = Vec::new();
        for (member, load) in result.view.members.iter().zip(loads) {
            if has_refused(member) {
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
        if self.is_single_run || is_answer_coming || result.view.members.iter().any(has_refused) {
            return due;
        }
        Vec::from_iter(doubtful.into_iter().min_by_key(|member| find_retry_time(member)))
    }
}

/// Reads the newest entries. A node with little room is asked for a few, and then for as many more as are sure to fit.
async fn read_slow_log(member: &Member, mut read: AdmittedRead) -> SlowLog {
    const ID: CommandId = CommandId::SlowlogGet;

    let command_stats = member.snapshot.as_ref().and_then(|snapshot| snapshot.command_stats.as_deref().ok());
    let mut known_entries = 0;
    let mut known_bytes = 0;
    loop {
        let fitting = read.reply_limit().saturating_sub(known_bytes) / MAX_ENTRY_BYTES;
        let further = fitting.min(REQUESTED_ENTRIES - known_entries);
        if further == 0 {
            return Err(ReadFailure::NoRoom);
        }

        let count = known_entries + further;
        let mut call = redis::Cmd::new();
        call.arg(&ID.definition().args[..2]).arg(count);
        let replies = read.send(ID, &[call], known_bytes + further * MAX_ENTRY_BYTES).await?;
        let reply = replies.first().ok_or(ReadFailure::Failed)?;

        known_entries = reply.array().ok_or(ReadFailure::Failed)?.len() as u64;
        if known_entries != count || count == REQUESTED_ENTRIES {
            return parse_slow_log(reply, command_stats).map(Arc::from).ok_or(ReadFailure::Failed);
        }
        known_bytes = measure_reply(reply);
    }
}

fn measure_reply(reply: &Reply) -> u64 {
    let mut bytes = Vec::new();
    reply.write_resp(&mut bytes);
    bytes.len() as u64
}
