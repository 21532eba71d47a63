//! Sends the calls of a sample in requests that take a node about half a millisecond, and that fit into its free memory.

use std::sync::Arc;

use rce_cluster::commands::CommandId;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;

/// The bytes of names that one request or reply aims at, however much room the node has.
pub(super) const USUAL_BYTES: usize = 128 << 10;

/// The bytes that a call or a name takes besides the name itself.
pub(super) const FRAME_BYTES: usize = 48;

/// The bytes of a reply that is a number.
const NUMBER_BYTES: usize = 24;

/// The arguments of one call, which follow the words of its command.
pub type Arguments = Vec<Vec<u8>>;

/// The primary from which a sample is taken.
pub trait SampledNode: Send {
    /// The most bytes that the replies to one request may have.
    fn reply_limit(&self) -> u64;

    /// Sends calls of one command in one request, whose replies have up to `reply_bytes` together. Returns one reply for each call. Any error
    /// reply fails the request.
    fn send(
        &mut self,
        id: CommandId,
        calls: &[Arguments],
        reply_bytes: u64,
    ) -> impl Future<Output = Result<Vec<Arc<Reply>>, ReadFailure>> + Send;
}

/// The reads that a server has counted in `keyspace_hits` and `keyspace_misses`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyLookups {
    pub hits: u64,
    pub misses: u64,
}

pub(super) struct Caller<'a, N> {
    node: &'a mut N,
    /// The bytes that no request and no reply may exceed.
    pub(super) limit: usize,
    /// The commands that the node has accepted.
    allowed: Vec<CommandId>,
    pub(super) ttl_failure: Option<ReadFailure>,
    pub(super) lookups: KeyLookups,
}

impl<'a, N: SampledNode> Caller<'a, N> {
    pub(super) fn new(node: &'a mut N) -> Self {
        let limit = usize::try_from(node.reply_limit()).unwrap_or(usize::MAX);
        Self { node, limit, allowed: Vec::new(), ttl_failure: None, lookups: KeyLookups::default() }
    }

    /// Whether a name is short enough to be sent to the node.
    pub(super) fn can_send(&self, name: &[u8]) -> bool {
        name.len() <= self.limit.min(USUAL_BYTES)
    }

    /// Sends calls that list names in one request.
    pub(super) async fn list(
        &mut self,
        id: CommandId,
        calls: &[Arguments],
        reply_bytes: usize,
    ) -> Result<Vec<Arc<Reply>>, ReadFailure> {
        self.node.send(id, calls, reply_bytes as u64).await
    }

    /// Sends calls whose replies are numbers, in requests of at most `calls_per_request`. The first request of a command has a single call, so
    /// that a node logs a missing permission only once.
    pub(super) async fn read_numbers(
        &mut self,
        id: CommandId,
        calls: &[Arguments],
        calls_per_request: usize,
    ) -> Result<Vec<Arc<Reply>>, ReadFailure> {
        let mut replies = Vec::with_capacity(calls.len());
        let mut rest = calls;
        while !rest.is_empty() {
            let is_allowed = self.allowed.contains(&id);
            let count = if is_allowed { self.count_fitting(rest).clamp(1, calls_per_request) } else { 1 };
            let (request, later) = rest.split_at(count);
            rest = later;

            replies.extend(self.node.send(id, request, (count * NUMBER_BYTES) as u64).await?);
            if !is_allowed {
                self.allowed.push(id);
            }
        }
        Ok(replies)
    }

    fn count_fitting(&self, calls: &[Arguments]) -> usize {
        let mut bytes = 0;
        for (count, call) in calls.iter().enumerate() {
            bytes += FRAME_BYTES + call.iter().map(Vec::len).sum::<usize>();
            if bytes > self.limit.min(USUAL_BYTES) {
                return count;
            }
        }
        calls.len()
    }
}

pub(super) fn format_number(number: impl ToString) -> Vec<u8> {
    number.to_string().into_bytes()
}

/// Reads how many keys the node has now.
pub(super) async fn count_keys(caller: &mut Caller<'_, impl SampledNode>) -> Result<f64, ReadFailure> {
    let replies = caller.read_numbers(CommandId::DbSize, &[Vec::new()], 1).await?;
    let keys = replies.first().and_then(|reply| reply.unsigned()).ok_or(ReadFailure::Failed)?;
    Ok(keys as f64)
}
