//! Reads CLIENT LIST of primaries that may have paused writes, between the polls. Only the numbers of blocked clients are kept.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::background_reads::BackgroundReads;
use super::redirected_clients::list_clients;
use crate::query::{Connector, NodeClient};
use crate::system_clock;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::blocked_clients::{BlockedClients, ListFailure};
use rce_cluster::parse::{ParseCache, parse_blocked_clients, parse_replies};

/// Time after CLIENT LIST in which a primary must write nothing for its blocked clients to count as paused. The wait is needed because some
/// services block each write for milliseconds, until it is durable.
const CONFIRMATION_TIME: Duration = Duration::from_millis(250);

/// Longest wait for a client to get blocked on a primary that is probably paused. With a short poll interval the wait is shorter, so that
/// it ends before the next poll.
const MAX_WAIT: Duration = Duration::from_secs(3);

/// Maximum number of nodes that are queried for CLIENT LIST at the same time, because each reply can have megabytes.
const MAX_LISTS: usize = 64;

type ListResult = Result<BlockedClients, ListFailure>;

/// Counts the blocked clients of the primaries on which the last poll suspects a write pause.
#[derive(Default)]
pub(super) struct BlockedClientReader {
    reads: BackgroundReads<NodeId, ListResult>,
}

impl BlockedClientReader {
    /// Adds to the history the lists that were read since the last call.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        for (id, list) in self.reads.collect() {
            history.add_blocked_clients(id, list);
        }
    }

    /// Waits for all running CLIENT LIST queries, and adds their results to the history. Returns whether one of them shows a write pause
    /// that `result` does not report yet.
    pub(super) async fn await_new_pause(&mut self, result: &PollResult, history: &mut History) -> bool {
        let mut is_new = false;
        for (id, list) in self.reads.finish().await {
            let is_known = result.history.write_pauses.paused.contains_key(&id);
            is_new |= !is_known && list.is_ok_and(|clients| clients.paused > 0);
            history.add_blocked_clients(id, list);
        }
        is_new
    }

    /// Starts to read CLIENT LIST of the primaries on which `result` suspects a write pause.
    pub(super) fn read_suspects(&mut self, result: &PollResult, connector: &Arc<Connector>) {
        let pauses = &result.history.write_pauses;
        let longest = MAX_WAIT.min(result.interval * 3 / 5);
        for owner in pauses.to_list.iter().filter_map(|id| result.view.member(*id)) {
            if self.reads.len() < MAX_LISTS && !self.reads.contains(&owner.id) {
                let wait = if pauses.to_watch.contains(&owner.id) { longest } else { Duration::ZERO };
                let owner = owner.clone();
                let connector = Arc::clone(connector);
                self.reads
                    .start(owner.id, async move { read_blocked_clients(&owner, connector, wait).await });
            }
        }
    }
}

/// Counts the blocked clients of a primary. Clients count as paused only if the primary writes nothing from the poll until a moment
/// after CLIENT LIST. If no client is paused, the primary is watched for up to `wait`, in case a further client gets blocked.
async fn read_blocked_clients(owner: &Member, connector: Arc<Connector>, wait: Duration) -> ListResult {
    let (mut clients, mut client) = list_clients(owner, connector, parse_blocked_clients).await?;
    let changes_at_poll = owner.snapshot.as_ref().and_then(|snapshot| snapshot.count_changes());
    let until = Instant::now() + wait;

    while clients.paused > 0 || Instant::now() < until {
        tokio::time::sleep(CONFIRMATION_TIME).await;
        let info = query_info(&mut client).await;
        let changes = info.count_changes().ok_or(ListFailure::Failed)?;
        let may_have_written = changes_at_poll.is_none_or(|at_poll| changes > at_poll);
        if may_have_written {
            return Ok(BlockedClients { paused: 0, ..clients });
        }
        if clients.paused > 0 {
            break;
        }

        if info.unsigned("blocked_clients").is_some_and(|blocked| blocked > clients.waiting) {
            let reply = client.list_clients().await;
            let list = reply.as_deref().and_then(Reply::bytes).ok_or(ListFailure::Failed)?;
            clients = parse_blocked_clients(list);
        }
    }
    Ok(clients)
}

async fn query_info(client: &mut NodeClient) -> NodeSnapshot {
    let replies = Replies::new(client.target().clone(), system_clock::now());
    parse_replies(&client.query_more(&[CommandId::Info], replies).await, &mut ParseCache::default())
}
