//! Restores keys to one primary, without overwriting a key and without causing error replies.

use std::sync::Arc;

use itertools::Itertools;
use tokio::sync::Mutex;

use crate::connection::{Connection, LONG_REPLY_TIMEOUT};
use crate::error::{RepairError, Result};
use crate::key_file::batch::{SavedKey, pack_restores, quote_key};
use crate::pipeline::Pipeline;
use crate::terminal::Terminal;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::info::Info;
use rce_cluster::model::reply::Reply;
use rce_cluster::shard::MemoryUse;
use rce_diagnosis::operations::decision::{Harm, Refusal};
use rce_diagnosis::operations::huge_keys::{KeySize, find_pause};
use rce_diagnosis::operations::reply_room::{BATCH_BYTES, ReplyRoom, SCANNED_KEYS};
use rce_diagnosis::operations::room::{MAX_GROWTH, MIN_GROWTH, count_fitting, describe_overflow};
use rce_polling::system_clock::wall_time;

/// The codes of temporary errors: the server may accept the key later, or the key's slot has moved to another node.
const PASSING_ERRORS: [&str; 9] =
    ["ASK", "MOVED", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "READONLY", "NOREPLICAS", "BUSY", "UNBLOCKED"];

/// The smallest size in bytes of a key that is used to measure `growth`. For a smaller key, the writes of clients would distort the
/// measurement.
const MEASURED_SIZE: u64 = 1000;

/// The result of restoring one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Restored,
    /// The cluster has a key of this name.
    Existing,
    /// The key's time to live has ended.
    Expired,
    /// The server refuses this particular key, for this reason. The restore goes on with the other keys.
    Rejected(String),
    /// The server refuses keys in general, for this reason. The restore fails.
    Failed(String),
    /// Restoring the key would do this harm, which the person has not accepted.
    Refused(String),
    /// The key can be tried again after a new poll.
    Postponed(String),
}

/// A primary that gets keys.
pub(super) struct Owner {
    pub(super) server: Connection,
    view: Arc<ClusterView>,
    /// `proto-max-bulk-len`. A longer value would make the server close the connection.
    longest_value: u64,
    /// Whether the memory of the server is checked before keys are sent. It is `false` if the server is known to have no
    /// `maxmemory`, or if the person has accepted that the server gets full.
    minds_memory: bool,
    /// Whether the server had no keys, and none of the restored keys has existed so far. No key is then looked up first.
    lacks_all_keys: bool,
    /// The most keys that are looked up at once.
    lookups: usize,
    /// The highest ratio seen so far between the memory that a restored key takes on the server and its serialized size.
    growth: u64,
    /// If the last key was sent alone: its size, and the server's used memory before it was sent. The next `INFO` then gives `growth`.
    last_single: Option<(u64, u64)>,
}

impl Owner {
    pub(super) fn new(server: Connection, view: Arc<ClusterView>, longest_value: u64) -> Self {
        let node = view.members.iter().find(|node| node.replies_at() == Some(&server.target));
        let lacks_all_keys = node.is_some_and(|node| node.keys() == Some(0));
        let lookups = node
            .and_then(Member::info)
            .map_or(SCANNED_KEYS, |info| ReplyRoom::from_info(info).choose_lookups());
        Self {
            server,
            view,
            longest_value,
            minds_memory: true,
            lacks_all_keys,
            lookups,
            growth: MIN_GROWTH,
            last_single: None,
        }
    }

    /// Restores the keys that the server lacks. The flag next to each key is set if the key needs ASKING. Returns an outcome for
    /// each key. Only the holder of `question` may ask the person.
    pub(super) async fn restore(
        &mut self,
        database: u32,
        keys: &[(&SavedKey, bool)],
        terminal: Terminal,
        question: &Mutex<()>,
    ) -> Result<Vec<Outcome>> {
        match self.server.select(database).await {
            Err(RepairError::ErrorReply { code, .. }) if code == "ERR" => {
                let reason = format!("{} has no database {database}", self.server.target);
                return Ok(vec![Outcome::Rejected(reason); keys.len()]);
            }
            result => result?,
        }

        let mut outcomes = Vec::with_capacity(keys.len());
        for part in keys.chunks(self.lookups) {
            if self.lacks_all_keys {
                outcomes.extend(part.iter().map(|_| Outcome::Restored));
            } else {
                outcomes.extend(self.find_existing(part).await?);
            }
        }
        for ((key, _), outcome) in keys.iter().zip(&mut outcomes) {
            if *outcome == Outcome::Restored
                && let Some(reason) = self.find_obstacle(key, terminal)
            {
                *outcome = Outcome::Rejected(reason);
            }
        }
        let missing = Vec::from_iter(outcomes.iter().positions(|outcome| *outcome == Outcome::Restored));
        let sizes = Vec::from_iter(missing.iter().map(|index| keys[*index].0.count_bytes()));

        let mut done = 0;
        while done < missing.len() {
            let count = match self.count_fitting(&sizes[done..], terminal, question).await {
                Ok(count) => count,
                Err(RepairError::Refused(Refusal::Risk(text))) => {
                    for index in &missing[done..] {
                        outcomes[*index] = Outcome::Refused(text.clone());
                    }
                    break;
                }
                Err(error) => return Err(error),
            };

            let part = &missing[done..done + count];
            let results = self.send_keys(&Vec::from_iter(part.iter().map(|index| keys[*index]))).await?;
            for (index, outcome) in part.iter().zip(results) {
                outcomes[*index] = outcome;
            }
            done += count;
        }

        self.lacks_all_keys &=
            outcomes.iter().all(|outcome| matches!(outcome, Outcome::Restored | Outcome::Expired));
        Ok(outcomes)
    }

    /// Why a missing key must not be sent.
    fn find_obstacle(&self, key: &SavedKey, terminal: Terminal) -> Option<String> {
        let node = &self.server.target;
        if key.value.len() as u64 > self.longest_value {
            return Some(format!("it is larger than proto-max-bulk-len of {node}"));
        }
        if !self.announce_pause(key, terminal) {
            return Some(format!("it would block {node} so long that it can fail over"));
        }
        None
    }

    /// Prints a caution if a key is huge. Returns whether the key may be sent, which a risk forbids unless the person accepts it.
    fn announce_pause(&self, key: &SavedKey, terminal: Terminal) -> bool {
        let size = KeySize::from_dump(&key.value);
        if !size.is_huge() {
            return true;
        }

        match find_pause(&self.view, &self.server.target, &quote_key(&key.name), size) {
            Some(Harm::Risk(text)) => return terminal.accept_risk(text).is_ok(),
            Some(Harm::Caution(text)) => terminal.print(&format!("Caution: {text}")),
            None => {}
        }
        true
    }

    async fn send_keys(&mut self, keys: &[(&SavedKey, bool)]) -> Result<Vec<Outcome>> {
        let usual_patience = self.server.patience;
        if keys.iter().map(|(key, _)| key.count_bytes()).sum::<u64>() > 2 * BATCH_BYTES {
            self.server.patience = LONG_REPLY_TIMEOUT;
        }
        self.server.send_restores(&pack_restores(keys.iter().copied())).await?;

        let mut outcomes = Vec::with_capacity(keys.len());
        let now = wall_time().0 / 1000;
        for (key, needs_asking) in keys {
            outcomes.push(match self.read_reply("RESTORE", *needs_asking).await? {
                // For a key that has expired already, `RESTORE` replies OK but creates nothing.
                Ok(_) if (1..=now).contains(&key.expires_at) => Outcome::Expired,
                Ok(_) => Outcome::Restored,
                Err(outcome) => outcome,
            });
        }

        self.server.patience = usual_patience;
        Ok(outcomes)
    }

    /// Sends `EXISTS` for each key, and returns a preliminary outcome for each. [`Outcome::Restored`] here means that the key is
    /// missing, and must still be sent.
    async fn find_existing(&mut self, keys: &[(&SavedKey, bool)]) -> Result<Vec<Outcome>> {
        let mut pipeline = Pipeline::default();
        for (key, needs_asking) in keys {
            if *needs_asking {
                pipeline.push(&["ASKING"]);
            }
            pipeline.push(&[&b"EXISTS"[..], &key.name]);
        }
        self.server.send(&pipeline).await?;

        let mut outcomes = Vec::with_capacity(keys.len());
        for (_, needs_asking) in keys {
            outcomes.push(match self.read_reply("EXISTS", *needs_asking).await? {
                Ok(Reply::Int(0)) => Outcome::Restored,
                Ok(Reply::Int(1)) => Outcome::Existing,
                Ok(_) => return Err(self.server.reject_reply("EXISTS")),
                Err(outcome) => outcome,
            });
        }
        Ok(outcomes)
    }

    /// Reads the reply to `command` for one key, after the reply to `ASKING` if that was sent. An error reply becomes the key's
    /// outcome.
    async fn read_reply(
        &mut self,
        command: &str,
        follows_asking: bool,
    ) -> Result<std::result::Result<Reply, Outcome>> {
        if follows_asking {
            let reply = self.server.read().await?;
            self.server.check("ASKING", reply)?;
        }

        let reply = self.server.read().await?;
        let (code, text) = match self.server.check(command, reply) {
            Err(RepairError::ErrorReply { code, text, .. }) => (code, text),
            result => return result.map(Ok),
        };

        let reason = format!("{} refuses {command}: {code} {text}", self.server.target);
        Ok(Err(match &*code {
            // A client has written the key since the server was read.
            "BUSYKEY" => Outcome::Existing,
            code if PASSING_ERRORS.contains(&code) => Outcome::Postponed(reason),
            "ERR" if text.contains("payload version") => Outcome::Failed(format!(
                "{reason}. Keys cannot go into an older version, nor between recent Redis and Valkey"
            )),
            "ERR" => Outcome::Rejected(reason),
            _ => Outcome::Failed(reason),
        }))
    }

    /// Returns how many of the next keys, given by their `sizes`, fit into the free memory of the server. If none fits, the person must
    /// accept that the server gets full, and all keys are then allowed.
    async fn count_fitting(
        &mut self,
        sizes: &[u64],
        terminal: Terminal,
        question: &Mutex<()>,
    ) -> Result<usize> {
        if !self.minds_memory {
            return Ok(sizes.len());
        }

        let info = Info::parse(&self.server.call_for_text(&["INFO", "memory"]).await?);
        let Some(memory) = MemoryUse::from_info(&info).filter(|memory| memory.limit.is_some()) else {
            self.minds_memory = false;
            return Ok(sizes.len());
        };

        if let Some((size @ MEASURED_SIZE.., used)) = self.last_single.take() {
            self.growth = self.growth.max(memory.used.saturating_sub(used).div_ceil(size)).min(MAX_GROWTH);
        }
        if let count @ 1.. = count_fitting(memory, sizes, self.growth) {
            self.last_single = (count == 1).then_some((sizes[0], memory.used));
            return Ok(count);
        }

        let info = self.server.read_info().await?;
        let _turn = question.lock().await;
        terminal.confirm_harm(describe_overflow(&self.server.target, memory, &info)).await?;

        self.minds_memory = false;
        Ok(sizes.len())
    }
}
