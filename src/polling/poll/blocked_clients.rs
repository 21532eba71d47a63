//! Reads CLIENT LIST of primaries that may have paused writes, between the polls. Only the numbers of blocked clients are kept.

use std::time::{Duration, Instant};

use super::background_reads::BackgroundReads;
use super::nodes::Nodes;
use crate::query::{AdmittedRead, ReadKind};
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::parse::blocked_clients::BlockedClients;
use rce_cluster::parse::{ParseCache, parse_blocked_clients, parse_replies};

/// Time after CLIENT LIST in which a primary must write nothing for its blocked clients to count as paused. The wait is needed because some
/// services block each write for milliseconds, until it is durable.
const CONFIRMATION_TIME: Duration = Duration::from_millis(250);

/// Longest wait for a client to get blocked on a primary that is probably paused. With a short poll interval the wait is shorter, so that
/// it ends before the next poll.
const MAX_WAIT: Duration = Duration::from_secs(3);

/// Maximum number of nodes that are queried for CLIENT LIST at the same time, because each reply can have megabytes.
const MAX_LISTS: usize = 64;

type ListResult = Result<BlockedClients, ReadFailure>;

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
    pub(super) fn read_suspects(&mut self, result: &PollResult, nodes: &Nodes) {
        let pauses = &result.history.write_pauses;
        let longest = MAX_WAIT.min(result.interval * 3 / 5);
        for owner in pauses.to_list.iter().filter_map(|id| result.view.replying_node(*id)) {
            let id = owner.member.id;
            if self.reads.len() >= MAX_LISTS || self.reads.contains(&id) {
                continue;
            }

            let wait = if pauses.to_watch.contains(&id) { longest } else { Duration::ZERO };
            let changes_at_poll = owner.snapshot.count_changes();
            let read = nodes.admit(&result.view, id, ReadKind::NormalClients);
            self.reads.start(id, async move { read_blocked_clients(read?, changes_at_poll, wait).await });
        }
    }
}

/// Counts the blocked clients of a primary. Clients count as paused only if the primary writes nothing from the poll until a moment
/// after CLIENT LIST. If no client is paused, the primary is watched for up to `wait`, in case a further client gets blocked.
async fn read_blocked_clients(
    mut read: AdmittedRead,
    changes_at_poll: Option<u64>,
    wait: Duration,
) -> ListResult {
    let mut clients = read.list_clients(parse_blocked_clients).await?;
    let until = Instant::now() + wait;

    while clients.paused > 0 || Instant::now() < until {
        tokio::time::sleep(CONFIRMATION_TIME).await;
        let info = parse_replies(&read.query_info().await?, &mut ParseCache::default());
        let changes = info.count_changes().ok_or(ReadFailure::Failed)?;
        let may_have_written = changes_at_poll.is_none_or(|at_poll| changes > at_poll);
        if may_have_written {
            return Ok(BlockedClients { paused: 0, ..clients });
        }
        if clients.paused > 0 {
            break;
        }

        if info.unsigned("blocked_clients").is_some_and(|blocked| blocked > clients.waiting) {
            clients = read.list_clients(parse_blocked_clients).await?;
        }
    }
    Ok(clients)
}
