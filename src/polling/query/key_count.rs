//! Counts of keys, from the replies to DBSIZE and CLUSTER COUNTKEYSINSLOT.

use super::request::Responses;
use rce_cluster::commands::{CommandId, CommandReply};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::node_snapshot::KeyCount;
use rce_cluster::model::reply::Reply;

/// Why keys could not be counted.
#[derive(Clone, Debug)]
pub(crate) struct KeyCountError {
    /// Why the count failed.
    pub(crate) error: QueryError,
    /// The error replies to commands that the user may not run, or that the server does not have. The server would refuse these commands
    /// again.
    pub(crate) refusals: Vec<CommandReply>,
}

impl From<QueryError> for KeyCountError {
    fn from(error: QueryError) -> Self {
        Self { error, refusals: Vec::new() }
    }
}

impl Responses {
    /// Reads the number of keys in each slot from the replies. The total of the node is the smaller of the two replies to DBSIZE.
    pub(super) fn key_count(self) -> Result<KeyCount, KeyCountError> {
        let slot_keys: Option<Vec<_>> =
            self.slot_keys.iter().map(|(slot, reply)| Some((*slot, reply.unsigned()?))).collect();
        let node_keys: Option<Vec<_>> =
            self.command_replies.iter().map(|reply| reply.reply.unsigned()).collect();
        if let (Some(keys_by_slot), Some(node_keys)) = (slot_keys, node_keys) {
            let slots = keys_by_slot.iter().map(|(slot, _)| (*slot, *slot)).collect();
            let total_keys = node_keys.into_iter().min().unwrap_or_default();
            return Ok(KeyCount { total_keys, slots, keys_by_slot });
        }

        let slots = self.slot_keys.into_iter();
        let slots = slots.map(|(_, reply)| self.timing.command_reply(CommandId::CountKeysInSlot, reply));
        let mut failed: Vec<_> = self.command_replies.into_iter().chain(slots).collect();
        failed.retain(|reply| reply.reply.unsigned().is_none());
        failed.dedup_by_key(|reply| reply.command);

        let error = failed.first().map_or_else(|| QueryError::Protocol("no reply".to_owned()), error_of);
        failed.retain(|reply| matches!(error_of(reply), QueryError::Denied(_) | QueryError::Unsupported(_)));
        Err(KeyCountError { error, refusals: failed })
    }
}

fn error_of(reply: &CommandReply) -> QueryError {
    match &*reply.reply {
        Reply::Error { code, text } => QueryError::from_error_reply(code, text),
        other => QueryError::Protocol(format!("a number of keys is {other:?}")),
    }
}
