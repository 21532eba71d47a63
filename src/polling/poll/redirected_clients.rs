//! Reads CLIENT LIST of nodes that redirect clients. The command is sent on a separate connection, and its reply is in no snapshot. So
//! names of clients reach neither captures nor logs, and a missing permission does not affect the polls.

use std::sync::Arc;

use super::background_reads::BackgroundReads;
use crate::query::{Connector, NodeClient};
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::finding::{Finding, Subject};
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::blocked_clients::ListFailure;
use rce_cluster::parse::client_list::RedirectedClients;
use rce_cluster::parse::parse_redirected_clients;
use rce_diagnosis::checks::{ExtraQuery, Note};
use rce_trackers::counter_rates::Counter;
use rce_trackers::failover::{ClientListResult, MIN_REDIRECTS};

/// A node with more clients than this is not sent CLIENT LIST, because the command would block it for too long.
const MAX_CLIENTS: u64 = 10_000;

/// Number of replicas whose clients `check` lists.
const MAX_NOTES: usize = 3;

/// Reads CLIENT LIST of the old primary after a failover, to find the clients that still use it. It runs between the polls, once per
/// failover.
#[derive(Default)]
pub(super) struct ClientListReader {
    reads: BackgroundReads<NodeId, ClientListResult>,
}

impl ClientListReader {
    /// Adds to the history the clients that were read since the last call.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        for (old_primary, clients) in self.reads.collect() {
            history.add_redirected_clients(old_primary, clients);
        }
    }

    /// Starts to query the previous primaries that still get the commands of their shard.
    pub(super) fn read_old_primaries(&mut self, result: &PollResult, connector: &Arc<Connector>) {
        let mut enabled = result.problems.check_results().iter();
        if !self.reads.is_empty()
            || !enabled.any(|it| it.check.inputs.extra_query == Some(ExtraQuery::RedirectedClients))
        {
            return;
        }

        for traffic in &result.history.failover_traffic.shards {
            let is_due = traffic.is_missing && traffic.is_redirected() && traffic.clients.is_none();
            if is_due && let Some(old) = result.view.member(traffic.old_primary) {
                let old = old.clone();
                let connector = Arc::clone(connector);
                self.reads.start(old.id, async move { read_clients(&old, connector).await });
            }
        }
    }
}

/// Reads CLIENT LIST of the replicas that send the most MOVED replies. Returns a note for each that names the redirected clients.
pub(super) async fn note_clients(result: &PollResult, connector: &Arc<Connector>) -> Vec<Note> {
    let mut replicas = Vec::new();
    for (member, rates) in result.view.members.iter().zip(&result.history.counter_rates) {
        let redirects = rates.get(Counter::MovedReplies).unwrap_or(0.0);
        if !member.is_primary() && redirects >= MIN_REDIRECTS {
            replicas.push((member, redirects));
        }
    }
    replicas.sort_by(|one, other| other.1.total_cmp(&one.1));

    let mut notes = Vec::new();
    for (member, redirects) in replicas.into_iter().take(MAX_NOTES) {
        let clients = read_clients(member, Arc::clone(connector)).await;
        let Some(clients) = clients.ok().filter(|clients| clients.count > 0) else { continue };
        let summary = format!(
            "replica {member} redirects {redirects:.0} commands/s. Restart these clients if it was their primary"
        );
        let content = Finding::new(Subject::node(member), summary)
            .with_evidence(RedirectedClients::EVIDENCE, clients.to_string());
        notes.push(Note { code: "clients_redirected", content, shell_commands: Vec::new() });
    }
    notes
}

async fn read_clients(member: &Member, connector: Arc<Connector>) -> ClientListResult {
    let list = list_clients(member, connector, parse_redirected_clients).await;
    list.map(|(clients, _)| clients).map_err(ListFailure::describe)
}

/// Sends CLIENT LIST unless the node has too many clients. Returns the parsed reply, and the client for further commands.
pub(super) async fn list_clients<T>(
    member: &Member,
    connector: Arc<Connector>,
    parse: fn(&[u8]) -> T,
) -> Result<(T, NodeClient), ListFailure> {
    let connected = member.info().and_then(|info| info.unsigned("connected_clients"));
    if connected.is_none_or(|connected| connected > MAX_CLIENTS) {
        return Err(ListFailure::TooManyClients);
    }

    let mut client = NodeClient::new(member.replies_at().ok_or(ListFailure::Failed)?.clone(), connector);
    match client.list_clients().await.as_deref() {
        Some(Reply::Bulk(text)) => Ok((parse(text), client)),
        Some(Reply::Error { code, .. }) if code == "NOPERM" => Err(ListFailure::Denied),
        Some(Reply::Error { code, text }) if QueryError::is_unsupported_reply(code, text) => {
            Err(ListFailure::Unsupported)
        }
        _ => Err(ListFailure::Failed),
    }
}
