//! Lists names of keys for a sample, so that no reply exceeds the limit of the node.
//!
//! Nothing shows the length of a name before it is listed. So each name is taken to be as long as the longest one so far. On a node with
//! little room, short trial lists come first, and meet long names while the replies are still small.

use std::sync::Arc;

use crate::query::{AdmittedRead, call};
use rce_cluster::commands::CommandId;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;

/// The numbers of names in the trial lists.
const TRIAL_SIZES: [u64; 5] = [1, 4, 16, 64, 256];

/// A node with this much room for replies gets no trial lists. That is enough for a thousand names of 64 kB.
const AMPLE_BYTES: u64 = 64 << 20;

/// The bytes of a name in a reply, beyond the name itself.
const FRAME_BYTES: u64 = 12;

/// The most slots whose keys one request lists.
const LISTS_PER_REQUEST: usize = 20;

/// Further lists join a request only up to these bytes, so that it does not block the server.
const REQUEST_BYTES: u64 = 1 << 20;

/// The names that are wanted of one slot.
#[derive(Clone, Copy)]
pub(super) struct WantedNames {
    pub(super) slot: u16,
    /// The names without which the sample would be wrong.
    pub(super) least: u64,
    /// The names that are listed if they fit.
    pub(super) most: u64,
}

/// One reply to `SCAN`.
pub(super) struct ScannedNames {
    pub(super) next_cursor: u64,
    pub(super) names: Vec<Vec<u8>>,
}

/// Lists names on one node.
pub(super) struct NameLister<'a> {
    read: &'a mut AdmittedRead,
    needs_trials: bool,
    /// The bytes of the longest name so far, with its frame.
    name_bytes: u64,
    /// The calls so far. A request has at most one call more, so that a node logs a missing permission only once.
    calls: usize,
}

impl<'a> NameLister<'a> {
    /// `key_bytes` is the memory of all keys of the node, which no list of names exceeds.
    pub(super) fn new(read: &'a mut AdmittedRead, key_bytes: u64) -> Self {
        let needs_trials = read.reply_limit() < key_bytes.min(AMPLE_BYTES);
        Self { read, needs_trials, name_bytes: FRAME_BYTES, calls: 0 }
    }

    /// Lists the first names of each of these slots. Fails with `NoRoom` if the `least` names of a slot do not fit into one reply.
    pub(super) async fn list_slots(
        &mut self,
        wanted: &[WantedNames],
    ) -> Result<Vec<Vec<Vec<u8>>>, ReadFailure> {
        if self.needs_trials {
            for size in TRIAL_SIZES {
                let larger = wanted.iter().filter(|names| names.least >= size && names.most > size);
                let trials = Vec::from_iter(larger.map(|it| WantedNames { least: size, most: size, ..*it }));
                self.send_lists(&trials).await?;
            }
        }
        self.send_lists(wanted).await
    }

    async fn send_lists(&mut self, mut wanted: &[WantedNames]) -> Result<Vec<Vec<Vec<u8>>>, ReadFailure> {
        let mut lists = Vec::with_capacity(wanted.len());
        while !wanted.is_empty() {
            let (calls, reply_bytes) = self.fill_request(wanted);
            wanted = &wanted[calls.len()..];
            self.calls += calls.len();

            for reply in self.read.send(CommandId::KeysInSlot, &calls, reply_bytes).await? {
                lists.push(self.take_names(&reply));
            }
        }
        Ok(lists)
    }

    /// The calls for as many of the first slots as fit into one request, but at least one, and the bytes of their replies.
    fn fill_request(&self, wanted: &[WantedNames]) -> (Vec<redis::Cmd>, u64) {
        let limit = self.read.reply_limit();
        let mut calls = Vec::new();
        let mut reply_bytes = 0;

        for names in wanted.iter().take(LISTS_PER_REQUEST.min(self.calls + 1)) {
            let count = names.most.min(limit / self.name_bytes).max(names.least);
            let bytes = reply_bytes + count * self.name_bytes;
            if !calls.is_empty() && bytes > limit.min(REQUEST_BYTES) {
                break;
            }

            calls.push(call(CommandId::KeysInSlot, (names.slot, count)));
            reply_bytes = bytes;
        }
        (calls, reply_bytes)
    }

    /// Lists about `count` names from a cursor on. Fails with `NoRoom` if they do not fit into one reply.
    pub(super) async fn scan(&mut self, cursor: u64, count: u64) -> Result<ScannedNames, ReadFailure> {
        if self.needs_trials {
            self.needs_trials = false;
            for size in TRIAL_SIZES.into_iter().filter(|size| size * 2 <= count) {
                self.send_scan(cursor, size).await?;
            }
        }
        self.send_scan(cursor, count).await
    }

    async fn send_scan(&mut self, cursor: u64, count: u64) -> Result<ScannedNames, ReadFailure> {
        let calls = [call(CommandId::Scan, (cursor, "COUNT", count))];
        let replies = self.read.send(CommandId::Scan, &calls, count * self.name_bytes).await?;
        let Some([next, keys]) = replies.first().map(Arc::as_ref).and_then(Reply::array) else {
            return Err(ReadFailure::Failed);
        };

        let next_cursor = next.text().and_then(|text| text.parse().ok()).ok_or(ReadFailure::Failed)?;
        Ok(ScannedNames { next_cursor, names: self.take_names(keys) })
    }

    fn take_names(&mut self, list: &Reply) -> Vec<Vec<u8>> {
        let mut names = Vec::new();
        for name in list.array().unwrap_or_default().iter().filter_map(Reply::bytes) {
            self.name_bytes = self.name_bytes.max(name.len() as u64 + FRAME_BYTES);
            names.push(name.to_vec());
        }
        names
    }
}
