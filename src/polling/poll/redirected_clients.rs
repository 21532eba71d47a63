//! Reads CLIENT LIST of nodes that redirect clients. The reply is in no snapshot, so names of clients reach neither captures nor logs.

use super::background_reads::BackgroundReads;
use super::nodes::Nodes;
use crate::query::{AdmittedRead, ReadKind};
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::finding::{Finding, Subject};
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::sorting::Order;
use rce_cluster::parse::client_list::RedirectedClients;
use rce_cluster::parse::parse_redirected_clients;
use rce_diagnosis::checks::{ExtraQuery, Note};
use rce_trackers::counter_rates::Counter;
use rce_trackers::failover::{ClientListResult, MIN_REDIRECTS};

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
    pub(super) fn read_old_primaries(&mut self, result: &PollResult, nodes: &Nodes) {
        let mut enabled = result.problems.check_results().iter();
        if !self.reads.is_empty()
            || !enabled.any(|it| it.check.inputs.extra_query == Some(ExtraQuery::RedirectedClients))
        {
            return;
        }

        for traffic in &result.history.failover_traffic.shards {
            let is_due = traffic.is_missing && traffic.is_redirected() && traffic.clients.is_none();
            if is_due && let Some(old) = result.view.member(traffic.old_primary) {
                let read = nodes.admit(&result.view, old.id, ReadKind::NormalClients);
                self.reads.start(old.id, read_clients(read));
            }
        }
    }
}

/// Reads CLIENT LIST of the replicas that send the most MOVED replies. Returns a note for each that names the redirected clients.
pub(super) async fn note_clients(result: &PollResult, nodes: &Nodes) -> Vec<Note> {
    let mut replicas = Vec::new();
    for (member, rates) in result.view.members.iter().zip(&result.history.counter_rates) {
        let redirects = rates.get(Counter::MovedReplies).unwrap_or(0.0);
        if !member.is_primary() && redirects >= MIN_REDIRECTS {
            replicas.push((member, redirects));
        }
    }
    replicas.order_by(|one, other| other.1.total_cmp(&one.1));

    let mut notes = Vec::new();
    for (member, redirects) in replicas.into_iter().take(MAX_NOTES) {
        let clients = read_clients(nodes.admit(&result.view, member.id, ReadKind::NormalClients)).await;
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

async fn read_clients(read: Result<AdmittedRead, ReadFailure>) -> ClientListResult {
    let mut read = read.map_err(ReadFailure::describe_for_client_list)?;
    read.list_clients(parse_redirected_clients).await.map_err(ReadFailure::describe_for_client_list)
}
