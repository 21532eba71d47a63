//! Reads the watched keys at the end of each poll, on the connections of that poll.
//!
//! The reads are a request of their own. So they go to the owner that this poll has found, and their errors are no errors of the node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;

use super::nodes::Nodes;
use crate::system_clock::{now, wall_clock};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::time::WallTime;
use rce_cluster::model::watched_keys::key_commands::{KeyCall, KeyCommand};
use rce_cluster::model::watched_keys::{KeyContents, WatchedKey};
use rce_trackers::watched_keys::{KeyTracker, NextRead, OwnReadCounter, ReadTarget};

/// Requests for one key in one poll, at most. A stream that is seen for the first time needs three, and each redirect one more.
const MAX_ROUNDS: usize = 6;

/// Reads the watched keys of one cluster.
pub(super) struct KeyReader {
    keys: Vec<KeyTracker>,
    /// No round of requests starts later than this after the first.
    time_limit: Duration,
    /// The index of the key whose refused commands were tried last.
    last_retried: usize,
}

/// The keys that one node is queried for, by their index.
type Batch = Vec<(usize, ReadTarget)>;

/// A request to one node.
struct KeyRequest<'a> {
    calls: Vec<KeyCall<'a>>,
    /// For each call, the position of its key in the batch; `None` if it is for all keys.
    positions: Vec<Option<usize>>,
}

/// The reply to one call of a request.
struct KeyReply {
    command: KeyCommand,
    position: Option<usize>,
    reply: Reply,
}

impl KeyReader {
    pub(super) fn new(names: &[Arc<str>], timeout: Duration) -> Self {
        Self { keys: names.iter().map(KeyTracker::new).collect(), time_limit: timeout / 2, last_retried: 0 }
    }

    pub(super) fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Reads all keys. In a slow poll, it tries the refused commands of one key again. If one of them works now, the next poll tries
    /// those of all keys.
    pub(super) async fn read_keys(
        &mut self,
        view: &ClusterView,
        nodes: &mut Nodes,
        own_reads: &mut OwnReadCounter,
        is_slow_poll: bool,
    ) -> Vec<WatchedKey> {
        let refused_before = if is_slow_poll { self.retry_next_key() } else { Vec::new() };

        let latest_start = Instant::now() + self.time_limit;
        let mut next_reads = Vec::with_capacity(self.keys.len());
        for key in &mut self.keys {
            next_reads.push(key.start_poll(view));
        }
        for _ in 0..MAX_ROUNDS {
            let batches = self.take_batches(&mut next_reads);
            if batches.is_empty() || Instant::now() > latest_start {
                break;
            }
            for (member, batch, replies) in self.send_batches(batches, view, nodes).await {
                match replies {
                    Ok(replies) => {
                        self.add_replies(member, &batch, replies, view, own_reads, &mut next_reads);
                    }
                    Err(QueryError::TooLarge { .. }) => {
                        self.add_oversized_replies(&batch, view, &mut next_reads);
                    }
                    // The keys stay unknown. The next poll shows whether the node has a problem.
                    Err(_) => {}
                }
            }
        }

        let mut results = Vec::with_capacity(self.keys.len());
        for key in &mut self.keys {
            results.push(key.end_poll());
        }
        self.retry_all_if_granted(&refused_before, &results);
        results
    }

    /// Makes the refused commands of the next key that has any due again, and returns them.
    fn retry_next_key(&mut self) -> Vec<KeyCommand> {
        for step in 1..=self.keys.len() {
            let index = (self.last_retried + step) % self.keys.len();
            let refused = self.keys[index].list_refused_commands();
            if !refused.is_empty() {
                self.keys[index].retry_refused_commands();
                self.last_retried = index;
                return refused;
            }
        }
        Vec::new()
    }

    /// Makes the refused commands of all keys due if the node has accepted one that it had `refused_before`.
    fn retry_all_if_granted(&mut self, refused_before: &[KeyCommand], results: &[WatchedKey]) {
        let retried = &self.keys[self.last_retried];
        let has_reply = results[self.last_retried].contents != KeyContents::Unknown;
        if has_reply && refused_before.iter().any(|command| !retried.is_refused(*command)) {
            for key in &mut self.keys {
                key.retry_refused_commands();
            }
        }
    }

    /// Queries all these nodes at the same time, and returns within the timeout.
    async fn send_batches<'a>(
        &self,
        batches: BTreeMap<NodeId, Batch>,
        view: &'a ClusterView,
        nodes: &mut Nodes,
    ) -> Vec<(&'a Member, Batch, Result<Vec<KeyReply>, QueryError>)> {
        let mut by_address = BTreeMap::new();
        for (id, batch) in batches {
            let Some(member) = view.member(id) else { continue };
            let Some(snapshot) = &member.snapshot else { continue };
            by_address.insert(&snapshot.target, (member, batch));
        }

        let mut queries = Vec::with_capacity(by_address.len());
        for (address, client) in &mut nodes.clients {
            let Some((member, batch)) = by_address.remove(address) else { continue };
            let request = self.build_request(member, &batch);
            // Boxed, because an idle socket keeps the waker of its last query, and so the memory of a future that is not.
            queries.push(Box::pin(async move {
                let replies = client.read_keys(&request.calls).await;
                (member, batch, replies.map(|replies| request.assign(replies)))
            }));
        }
        join_all(queries).await
    }

    fn build_request(&self, member: &Member, batch: &Batch) -> KeyRequest<'_> {
        let is_allowed = |command| batch.iter().any(|(index, _)| !self.keys[*index].is_refused(command));
        let mut request = KeyRequest { calls: Vec::new(), positions: Vec::new() };
        if member.has_feature(Feature::NoTouch) == Some(true) && is_allowed(KeyCommand::NoTouch) {
            request.add(KeyCall::without_key(KeyCommand::NoTouch), None);
        }

        let asking = KeyCall::without_key(KeyCommand::Asking);
        let mut unmarked = Vec::new();
        for (position, (index, target)) in batch.iter().enumerate() {
            let key = &self.keys[*index];
            for read in key.list_reads() {
                if target.needs_asking {
                    request.add(asking, Some(position));
                } else if !key.is_refused(KeyCommand::Asking) {
                    unmarked.push(position);
                }
                request.add(read, Some(position));
            }
        }

        // Each read has one `ASKING`, by which other exporters tell it from a request. Here at the end, it has no effect.
        for position in unmarked {
            request.add(asking, Some(position));
        }
        request
    }

    fn add_replies(
        &mut self,
        member: &Member,
        batch: &Batch,
        replies: Vec<KeyReply>,
        view: &ClusterView,
        own_reads: &mut OwnReadCounter,
        next_reads: &mut [NextRead],
    ) {
        let mut reads = vec![Vec::new(); batch.len()];
        for KeyReply { command, position, reply } in replies {
            if let (Some(position), true) = (position, command.reads_key()) {
                reads[position].push((command, reply));
                continue;
            }

            own_reads.add_other_reply(member.id, &reply);
            let concerned = position.map_or(&batch[..], |position| &batch[position..=position]);
            for (index, _) in concerned {
                self.keys[*index].add_refusal(command, &reply);
            }
        }

        let Some(server_time) = member.snapshot.as_deref().map(estimate_server_time) else { return };
        for ((index, target), replies) in batch.iter().zip(reads) {
            own_reads.add_reads(member.id, &replies);
            next_reads[*index] = self.keys[*index].add_replies(&replies, *target, view, server_time);
        }
    }

    /// Finds the stream whose groups have made the replies too large, and makes the keys of the batch due again.
    fn add_oversized_replies(&mut self, batch: &Batch, view: &ClusterView, next_reads: &mut [NextRead]) {
        let suspect = batch.iter().find(|(index, _)| self.keys[*index].is_suspected());
        for (index, target) in batch {
            let key = &mut self.keys[*index];
            match suspect {
                Some((suspected, _)) if suspected == index => key.pause_groups(view.polled_at),
                None if key.lists_groups() => key.suspect_groups(),
                _ => {}
            }
            next_reads[*index] = NextRead::At(*target);
        }
    }

    /// Groups the reads that are due by their node, and marks them as done. A second suspected key of a node waits for the next round.
    fn take_batches(&self, next_reads: &mut [NextRead]) -> BTreeMap<NodeId, Batch> {
        let mut batches = BTreeMap::<NodeId, Batch>::new();
        for (index, next) in next_reads.iter_mut().enumerate() {
            let NextRead::At(target) = *next else { continue };
            let batch = batches.entry(target.node).or_default();
            if self.keys[index].is_suspected()
                && batch.iter().any(|(other, _)| self.keys[*other].is_suspected())
            {
                continue;
            }

            batch.push((index, target));
            *next = NextRead::Done;
        }
        batches
    }
}

impl<'a> KeyRequest<'a> {
    fn add(&mut self, call: KeyCall<'a>, position: Option<usize>) {
        self.calls.push(call);
        self.positions.push(position);
    }

    fn assign(&self, replies: Vec<Reply>) -> Vec<KeyReply> {
        let all = itertools::izip!(&self.calls, &self.positions, replies);
        all.map(|(call, position, reply)| KeyReply { command: call.command, position: *position, reply })
            .collect()
    }
}

/// The present time by the clock of a server. The ids of its streams come from that clock.
fn estimate_server_time(snapshot: &NodeSnapshot) -> WallTime {
    let at_poll = snapshot.server_time(wall_clock());
    WallTime::from_seconds(at_poll.as_seconds() + now().seconds_since(snapshot.queried_at))
}
