//! Reads the slow log of nodes that are saturated, slow or were blocked, between the polls. The reply has a connection of its own and
//! is parsed at once: so the arguments of commands reach no snapshot, capture or log.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::task::JoinSet;

use crate::query::{Connector, NodeClient};
use crate::schedule::RETRY_AFTER_REFUSAL;
use crate::system_clock::now;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::CommandId;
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
    tasks: JoinSet<(NodeId, SlowLog)>,
    /// The nodes that have refused the command, and when they are queried again.
    refusing: BTreeMap<NodeId, MonotonicTime>,
}

impl SlowLogReader {
    /// Adds what was read since the last call.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        while let Some(Ok((id, log))) = self.tasks.try_join_next() {
            self.add_result(id, log, history);
        }
    }

    /// Waits for all logs and adds them. Returns whether any has entries.
    pub(super) async fn await_entries(&mut self, history: &mut History) -> bool {
        let mut has_entries = false;
        while let Some(Ok((id, log))) = self.tasks.join_next().await {
            has_entries |= log.as_ref().is_ok_and(|entries| !entries.is_empty());
            self.add_result(id, log, history);
        }
        has_entries
    }

    fn add_result(&mut self, id: NodeId, log: SlowLog, history: &mut History) {
        if matches!(log, Err(SlowLogFailure::Denied | SlowLogFailure::Unsupported)) {
            self.refusing.insert(id, now().plus(RETRY_AFTER_REFUSAL));
        }
        history.add_slow_log(id, log);
    }

    /// Starts to query the nodes whose logs are due.
    pub(super) fn read_due(&mut self, result: &PollResult, connector: &Arc<Connector>) {
        self.refusing.retain(|_, until| result.view.polled_at < *until);
        for (member, load) in result.view.members.iter().zip(&result.history.loads) {
            if load.needs_slow_log && self.tasks.len() < MAX_LOGS && !self.refusing.contains_key(&member.id) {
                let member = member.clone();
                let connector = Arc::clone(connector);
                self.tasks.spawn(async move { (member.id, read_slow_log(&member, connector).await) });
            }
        }
    }
}

async fn read_slow_log(member: &Member, connector: Arc<Connector>) -> SlowLog {
    let mut client = NodeClient::new(member.replies_at().ok_or(SlowLogFailure::Failed)?.clone(), connector);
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
