//! Restores keys to one primary, without overwriting a key and without causing error replies.

use tokio::sync::Mutex;

use super::batch::{SavedKey, pack_restores};
use crate::model::info::Info;
use crate::model::reply::Reply;
use crate::repair::connection::{Connection, LONG_REPLY_TIMEOUT, pack_command};
use crate::repair::error::{RepairError, Result};
use crate::repair::terminal::Terminal;
use crate::repair_plan::key_access::{BATCH_BYTES, measure_free_memory};
use crate::system_clock::wall_time;

/// Error codes of a server that may take the key later, or that no longer has its slot.
const PASSING_ERRORS: [&str; 9] =
    ["ASK", "MOVED", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "READONLY", "NOREPLICAS", "BUSY", "UNBLOCKED"];

/// Bytes of memory that a key needs in addition to its name and its value, roughly.
const KEY_OVERHEAD: usize = 80;

/// What has become of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Restored,
    /// The cluster has a key of this name.
    Existing,
    /// Its time to live has ended.
    Expired,
    /// The server never takes this key, for this reason.
    Rejected(String),
    /// The server takes no key now, for this reason.
    Failed(String),
    /// It can be tried again after a new poll.
    Postponed(String),
}

/// A primary that gets keys.
pub(super) struct Owner {
    pub(super) server: Connection,
    /// `proto-max-bulk-len`. A longer value would make the server close the connection.
    pub(super) longest_value: u64,
    /// `false` if the server is known to have no `maxmemory`.
    pub(super) may_have_limit: bool,
}

impl Owner {
    /// Restores those of the keys that the server lacks, each with whether it needs ASKING. Returns an outcome for each key.
    pub(super) async fn restore(
        &mut self,
        database: u32,
        keys: &[(&SavedKey, bool)],
        terminal: Terminal,
        may_evict: &Mutex<bool>,
    ) -> Result<Vec<Outcome>> {
        match self.server.select(database).await {
            Err(RepairError::ErrorReply { code, .. }) if code == "ERR" => {
                return Ok(vec![
                    Outcome::Rejected(format!(
                        "{} has no database {database}",
                        self.server.target
                    ));
                    keys.len()
                ]);
            }
            result => result?,
        }
        let mut outcomes = self.find_existing(keys).await?;
        let missing = keys.iter().zip(&outcomes).filter(|(_, outcome)| **outcome == Outcome::Restored);
        let missing = Vec::from_iter(missing.map(|(key, _)| *key));
        let bytes =
            missing.iter().map(|(key, _)| (key.name.len() + key.value.len() + KEY_OVERHEAD) as u64).sum();
        if bytes > 0 && self.may_have_limit {
            // The keys pass through the buffer of the connection, which can have twice the size of a value.
            let largest = missing.iter().map(|(key, _)| key.value.len() as u64).max().unwrap_or(0);
            let buffer = (2 * largest).max(u64::min(bytes, BATCH_BYTES / 4));
            self.check_memory(bytes + buffer, terminal, may_evict).await?;
        }
        let usual_patience = self.server.patience;
        if bytes > 4 * BATCH_BYTES {
            self.server.patience = LONG_REPLY_TIMEOUT;
        }
        for part in pack_restores(missing.iter().copied()) {
            self.server.write(&part).await?;
        }
        let (sent, now) =
            (outcomes.iter_mut().filter(|outcome| **outcome == Outcome::Restored), wall_time().0 / 1000);
        for (outcome, (key, needs_asking)) in sent.zip(missing) {
            *outcome = match self.read_reply("RESTORE", needs_asking).await? {
                // The server replies OK, and creates nothing.
                Ok(_) if (1..=now).contains(&key.expires_at) => Outcome::Expired,
                Ok(_) => Outcome::Restored,
                Err(outcome) => outcome,
            };
        }
        self.server.patience = usual_patience;
        Ok(outcomes)
    }

    /// The outcomes that are known before RESTORE. Keys that must be sent have [`Outcome::Restored`].
    async fn find_existing(&mut self, keys: &[(&SavedKey, bool)]) -> Result<Vec<Outcome>> {
        let mut bytes = Vec::new();
        for (key, needs_asking) in keys {
            if *needs_asking {
                pack_command(&mut bytes, &["ASKING"]);
            }
            pack_command(&mut bytes, &[&b"EXISTS"[..], &key.name]);
        }
        self.server.write(&bytes).await?;
        let mut outcomes = Vec::with_capacity(keys.len());
        for (key, needs_asking) in keys {
            outcomes.push(match self.read_reply("EXISTS", *needs_asking).await? {
                Ok(Reply::Int(0)) if key.value.len() as u64 > self.longest_value => Outcome::Rejected(
                    format!("it is larger than proto-max-bulk-len of {}", self.server.target),
                ),
                Ok(Reply::Int(0)) => Outcome::Restored,
                Ok(Reply::Int(1)) => Outcome::Existing,
                Ok(_) => return Err(self.server.reject_reply("EXISTS")),
                Err(outcome) => outcome,
            });
        }
        Ok(outcomes)
    }

    /// The reply about one key, or what its error means for the key.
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
            // A client has written the key since EXISTS.
            "BUSYKEY" => Outcome::Existing,
            code if PASSING_ERRORS.contains(&code) => Outcome::Postponed(reason),
            "ERR" if text.contains("payload version") => Outcome::Failed(format!(
                "{reason}. Keys cannot go into an older version, nor between recent Redis and Valkey"
            )),
            "ERR" => Outcome::Rejected(reason),
            _ => Outcome::Failed(reason),
        }))
    }

    /// Stops before so many more bytes make the server refuse the writes of clients, and asks before they make it evict keys.
    async fn check_memory(&mut self, bytes: u64, terminal: Terminal, may_evict: &Mutex<bool>) -> Result<()> {
        let info = Info::parse(&self.server.call_for_text(&["INFO", "memory"]).await?);
        let Some(free) = measure_free_memory(&info) else {
            self.may_have_limit = false;
            return Ok(());
        };
        if free >= bytes {
            return Ok(());
        }
        let node = &self.server.target;
        if info.text("maxmemory_policy") == Some("noeviction") {
            return Err(RepairError::Failed(format!(
                "{node} has no memory for more keys. Raise its maxmemory."
            )));
        }
        let mut may_evict = may_evict.lock().await;
        if !*may_evict {
            terminal.print(&format!(
                "Caution: {node} is full. It will evict other keys to store the restored ones."
            ));
            terminal.ask("Go on?").await?;
            *may_evict = true;
        }
        Ok(())
    }
}
