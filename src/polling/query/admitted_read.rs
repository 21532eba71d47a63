//! Sends the requests of a read that the guard has admitted. It keeps their replies within the limit of the node, and records refusals.

use std::sync::Arc;

use super::connection::{Commands, QueryFailure};
use super::key_count::KeyCountError;
use super::node_client::NodeClient;
use super::read_kind::ReadKind;
use super::request::{Responses, command};
use super::shared_connection::SharedConnection;
use crate::system_clock::now;
use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::node_snapshot::{KeyCount, SlotStat};
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::SLOT_COUNT;
use rce_cluster::model::watched_keys::key_commands::KeyCall;
use rce_cluster::parse::parse_slot_stats;
use rce_operations::reply_room::OWN_BUFFER_BYTES;

/// The most slots in one request for statistics.
const SLOTS_PER_REQUEST: usize = 2048;

/// The bytes of the statistics of one slot.
const SLOT_STATISTICS_BYTES: u64 = 200;

/// A read on one node, with its connection. A connection of its own is opened by the first request, and closed when the read is dropped.
pub(crate) struct AdmittedRead {
    client: NodeClient,
    /// The state that all clients of the node share.
    node: SharedConnection,
    kind: ReadKind,
    reply_limit: u64,
    /// The expected bytes of the reply to CLIENT LIST.
    list_bytes: u64,
}

impl AdmittedRead {
    pub(super) fn new(
        client: NodeClient,
        node: SharedConnection,
        kind: ReadKind,
        reply_limit: u64,
        list_bytes: u64,
    ) -> Self {
        Self { client, node, kind, reply_limit, list_bytes }
    }

    /// The most bytes that the replies to one request may have. It is at least 16 KiB, and `u64::MAX` on a node without limits.
    pub(crate) fn reply_limit(&self) -> u64 {
        self.reply_limit
    }

    /// How many items of this size the replies to one request may have, up to `most`.
    pub(crate) fn count_fitting(&self, item_bytes: u64, most: usize) -> usize {
        (self.reply_limit / item_bytes.max(1)).min(most as u64) as usize
    }

    /// Takes over the connection of an earlier read, if both have a connection of their own to the same address.
    pub(crate) fn reuse_connection(&mut self, earlier: Self) {
        let are_own = !self.client.shares_connection && !earlier.client.shares_connection;
        if are_own && self.client.target() == earlier.client.target() {
            self.client = earlier.client;
        }
    }

    /// Sends calls of one command, whose replies have up to `reply_bytes` together, and returns one reply for each. Any error reply fails
    /// the request. The texts of errors are dropped, because they could quote users' data.
    pub(crate) async fn send(
        &mut self,
        id: CommandId,
        calls: &[redis::Cmd],
        reply_bytes: u64,
    ) -> Result<Vec<Arc<Reply>>, ReadFailure> {
        if reply_bytes > self.reply_limit {
            return Err(ReadFailure::NoRoom);
        }

        let responses = self.exchange(Commands::Calls(id, calls), reply_bytes).await;
        let replies = responses.map_err(|_| ReadFailure::Failed)?.command_replies;
        self.check_replies(&replies)?;
        Ok(replies.into_iter().map(|reply| reply.reply).collect())
    }

    /// Sends the form of CLIENT LIST that was admitted, and parses its reply.
    pub(crate) async fn list_clients<T>(&mut self, parse: fn(&[u8]) -> T) -> Result<T, ReadFailure> {
        let id = match self.kind {
            ReadKind::AllClients => CommandId::AllClients,
            ReadKind::NormalClients => CommandId::ClientList,
            _ => return Err(ReadFailure::NoRoom),
        };

        let replies = self.send(id, &[command(id.definition().args)], self.list_bytes).await?;
        replies.first().and_then(|reply| reply.bytes()).map(parse).ok_or(ReadFailure::Failed)
    }

    /// Sends INFO, as each poll does.
    pub(crate) async fn query_info(&mut self) -> Result<Replies, ReadFailure> {
        let mut replies = Replies::new(self.client.target().clone(), now());
        let responses = self.exchange(Commands::Only(&[CommandId::Info]), 0).await;
        replies.command_replies = responses.map_err(|_| ReadFailure::Failed)?.command_replies;
        Ok(replies)
    }

    /// Counts the keys of these slots, and all keys of the node before and after them.
    pub(crate) async fn count_keys(&mut self, slots: &[u16]) -> Result<KeyCount, KeyCountError> {
        let count = self.exchange(Commands::KeyCount(slots), 0).await?.key_count();
        if let Err(uncounted) = &count {
            self.record_failure(self.kind, ReadFailure::from_error(&uncounted.error));
        }
        count
    }

    /// Returns the number of commands that the node has run for a key count since the last call. A count has thousands of them, so the
    /// caller adds them to the poll whose INFO includes them. The commands of other reads are added at once.
    pub(crate) fn take_commands(&mut self) -> u64 {
        self.client.take_commands()
    }

    /// Reads CLUSTER SLOT-STATS of all slots; `None` if the server does not have the command or refuses it. Each part of the slots has the
    /// whole timeout.
    pub(crate) async fn query_slot_statistics(&mut self) -> Result<Option<Vec<SlotStat>>, QueryError> {
        let slots = self.count_fitting(SLOT_STATISTICS_BYTES, SLOTS_PER_REQUEST) as u16;
        let reply_bytes = u64::from(slots) * SLOT_STATISTICS_BYTES;

        let mut statistics = Vec::new();
        for first in (0..SLOT_COUNT).step_by(slots.into()) {
            let last = SLOT_COUNT.min(first + slots) - 1;
            let replies =
                self.exchange(Commands::SlotStatistics(first, last), reply_bytes).await?.command_replies;
            if self.check_replies(&replies).is_err() {
                return Ok(None);
            }

            for part in replies {
                let Ok(part) = parse_slot_stats(&part.reply) else { return Ok(None) };
                statistics.extend(part);
            }
        }
        Ok(Some(statistics))
    }

    /// Sends commands for watched keys, and returns one reply for each. Their permissions and failures concern single keys, so none of
    /// them pauses the read.
    pub(crate) async fn read_keys(&mut self, calls: &[KeyCall]) -> Result<Vec<Reply>, QueryError> {
        Ok(self.exchange(Commands::Keys(calls), 0).await?.key_replies)
    }

    async fn exchange(&mut self, commands: Commands<'_>, reply_bytes: u64) -> Result<Responses, QueryError> {
        // The future is boxed, so that a read takes its memory only during a request.
        let result = Box::pin(self.client.send(commands)).await;
        if self.kind != ReadKind::KeyCount {
            self.client.report_probe_commands();
        }
        if !self.client.shares_connection {
            // No poll collects the records of late replies from this client, so they would pile up.
            self.client.idle.lock().take_waits(now());
        }

        if reply_bytes > OWN_BUFFER_BYTES {
            match &result {
                Ok(_) => self.node.lock().read_pauses.remove(self.kind),
                Err(failure) if is_cut_off(failure) => {
                    self.node.lock().read_pauses.add_cut_off(self.kind, now());
                }
                Err(_) => {}
            }
        }
        result.map_err(|failure| failure.reason.error)
    }

    /// Fails at the first error reply, and records it if it is a refusal.
    fn check_replies(&self, replies: &[CommandReply]) -> Result<(), ReadFailure> {
        for reply in replies {
            let Reply::Error { code, text } = &*reply.reply else { continue };
            let failure = ReadFailure::from_error(&QueryError::from_error_reply(code, text));

            if self.kind.find_regular_command().is_none() {
                let kind = if reply.command == CommandId::ExpiryTime { ReadKind::KeyTtls } else { self.kind };
                self.record_failure(kind, failure);
            } else if let Some(connection) = &mut self.node.lock().connection {
                connection.last_replies.record_refusal(reply);
            }
            return Err(failure);
        }
        Ok(())
    }

    fn record_failure(&self, kind: ReadKind, failure: ReadFailure) {
        if failure.is_refusal() {
            self.node.lock().read_pauses.add_refusal(kind, failure, now());
        }
    }
}

/// Whether the server has closed the connection in the place of a reply or within it, or the reply was too long for the exporter.
fn is_cut_off(failure: &QueryFailure) -> bool {
    match failure.reason.error {
        QueryError::TooLarge { .. } => true,
        QueryError::Connect(_) => {
            failure.reason.cause == ErrorCause::ConnectionClosed || failure.response_time.is_some()
        }
        _ => false,
    }
}
