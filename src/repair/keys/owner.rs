//! Restores keys to one primary, without overwriting a key and without causing error replies.

use itertools::Itertools;

use crate::connection::{Connection, LONG_REPLY_TIMEOUT};
use crate::error::{RepairError, Result};
use crate::key_file::batch::{SavedKey, pack_restores, quote_key};
use crate::pipeline::Pipeline;
use crate::replicas::Replicas;
use crate::session::Session;
use rce_cluster::model::address::Target;
use rce_cluster::model::check_limits::risky_settings::OUTPUT_BUFFER_LIMIT;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::reply::Reply;
use rce_cluster::shard::MemoryUse;
use rce_operations::decision::{Harm, Refusal};
use rce_operations::huge_keys::find_pause;
use rce_operations::reply_room::{BATCH_BYTES, ClientLimit, ReplyRoom};
use rce_operations::room::{bound_memory, count_fitting, count_within, describe_overflow, evicts_anyway};
use rce_operations::server_state::count_keys;
use rce_polling::system_clock::wall_time;

/// The codes of temporary errors: the server may accept the key later, or the key's slot has moved to another node.
const PASSING_ERRORS: [&str; 9] =
    ["ASK", "MOVED", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "READONLY", "NOREPLICAS", "BUSY", "UNBLOCKED"];

/// The default of `proto-max-bulk-len`.
const LONGEST_VALUE: ClientLimit = ClientLimit { setting: "proto-max-bulk-len", bytes: 512 << 20 };

/// The bytes of a `RESTORE` command in addition to the name and the value of its key.
const COMMAND_BYTES: u64 = 64;

/// The advice if a key that was not measured may not fit.
const MEASURE_KEYS: &str = "That is the worst case, because the source does not state the memory of its keys. To measure them, load a file \
    into a standalone server with `redis-cli --pipe`, and restore from there.";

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
    /// What limits the replies of the server.
    pub(super) room: ReplyRoom,
    /// A longer value would make the server close the connection.
    longest_value: ClientLimit,
    /// Whether the memory of the server is checked before keys are sent. It is `false` if the server is known to have no
    /// `maxmemory`, or if the person has agreed that the server gets full.
    minds_memory: bool,
    /// Whether the server had no keys, and none of the restored keys has existed so far. No key is then looked up first.
    lacks_all_keys: bool,
}

/// The primaries that are full caches. They evict keys for those that they get, which the announcement of a restore must state.
pub(crate) fn list_full_caches(view: &ClusterView) -> impl Iterator<Item = &Member> {
    view.owners().filter(|owner| owner.info().is_some_and(evicts_anyway))
}

impl Owner {
    pub(super) async fn connect(session: &Session, target: &Target) -> Result<Self> {
        let mut server = session.connect(target).await?;
        let info = server.read_info().await?;
        let snapshot = session.find_snapshot(target);
        let room = ReplyRoom::from_poll(&info, snapshot);
        let may_evict = list_full_caches(&session.announced).any(|cache| cache.replies_at() == Some(target));

        Ok(Self {
            server,
            room,
            longest_value: snapshot.and_then(ClientLimit::for_values).unwrap_or(LONGEST_VALUE),
            minds_memory: room.has_maxmemory() && !may_evict,
            lacks_all_keys: count_keys(&info) == 0,
        })
    }

    /// Restores the keys that the server lacks. The flag next to each key is set if the key needs ASKING. Returns an outcome for
    /// each key.
    pub(super) async fn restore(
        &mut self,
        session: &Session,
        replicas: &mut Replicas,
        database: u32,
        keys: &[(&SavedKey, bool)],
    ) -> Result<Vec<Outcome>> {
        match self.server.select(database).await {
            Err(RepairError::ErrorReply { code, .. }) if code == "ERR" => {
                let reason = format!("{} has no database {database}", self.server.target);
                return Ok(vec![Outcome::Rejected(reason); keys.len()]);
            }
            result => result?,
        }

        let mut outcomes = Vec::with_capacity(keys.len());
        for part in keys.chunks(self.room.choose_lookups()) {
            if self.lacks_all_keys {
                outcomes.extend(part.iter().map(|_| Outcome::Restored));
            } else {
                outcomes.extend(self.find_existing(part).await?);
            }
        }
        for ((key, _), outcome) in keys.iter().zip(&mut outcomes) {
            if *outcome == Outcome::Restored
                && let Some(reason) = self.find_obstacle(session, replicas, key)
            {
                *outcome = Outcome::Rejected(reason);
            }
        }
        let missing = Vec::from_iter(outcomes.iter().positions(|outcome| *outcome == Outcome::Restored));
        let mut rest = &Vec::from_iter(missing.iter().map(|index| keys[*index]))[..];
        let mut results = Vec::with_capacity(rest.len());
        while !rest.is_empty() {
            let count = match self.prepare_part(session, replicas, rest).await {
                Ok(count) => count,
                Err(RepairError::Refused(Refusal::Risk(text))) => {
                    results.resize(missing.len(), Outcome::Refused(text));
                    break;
                }
                Err(RepairError::Failed(text)) => {
                    results.resize(missing.len(), Outcome::Failed(text));
                    break;
                }
                Err(error) => return Err(error),
            };

            let (part, later) = rest.split_at(count);
            results.extend(self.send_keys(part).await?);
            rest = later;
        }
        for (index, outcome) in missing.into_iter().zip(results) {
            outcomes[index] = outcome;
        }

        self.lacks_all_keys &=
            outcomes.iter().all(|outcome| matches!(outcome, Outcome::Restored | Outcome::Expired));
        Ok(outcomes)
    }

    /// Why a missing key must not be sent.
    fn find_obstacle(&self, session: &Session, replicas: &Replicas, key: &SavedKey) -> Option<String> {
        let node = &self.server.target;
        if key.value.len() as u64 > self.longest_value.bytes {
            return Some(format!("it is larger than {} of {node} allows", self.longest_value.setting));
        }
        if replicas.would_overflow(key.count_bytes()) && !session.terminal.accepts_risk {
            return Some(format!("it exceeds {OUTPUT_BUFFER_LIMIT} of {node}, and would force a full sync"));
        }
        if !self.announce_pause(session, key) {
            return Some(format!("it would block {node} so long that it can fail over"));
        }
        None
    }

    /// Prints a caution if a key is huge. Returns whether the key may be sent, which a risk forbids unless the person accepts it.
    fn announce_pause(&self, session: &Session, key: &SavedKey) -> bool {
        let size = key.classify();
        if !size.is_huge() {
            return true;
        }

        match find_pause(&session.view, &self.server.target, &quote_key(&key.name), size) {
            Some(Harm::Risk(text)) => return session.terminal.accept_risk(text).is_ok(),
            Some(Harm::Caution(text)) => session.print(format!("Caution: {text}")),
            None => {}
        }
        true
    }

    /// Returns how many of the next keys may be sent at once, and waits until the replicas can take them.
    async fn prepare_part(
        &mut self,
        session: &Session,
        replicas: &mut Replicas,
        keys: &[(&SavedKey, bool)],
    ) -> Result<usize> {
        let sizes =
            keys.iter().take(self.room.choose_lookups()).map(|(key, _)| key.count_bytes() + COMMAND_BYTES);
        let mut count = count_within(sizes.clone(), replicas.window);
        if self.minds_memory {
            count = self.count_fitting(session, &keys[..count]).await?;
        }

        replicas.make_room(session, sizes.take(count).sum()).await?;
        Ok(count)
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

    /// Returns how many of the next keys fit into the free memory of the server. If none fits, the person must accept that the server gets
    /// full, and all keys are then allowed.
    async fn count_fitting(&mut self, session: &Session, keys: &[(&SavedKey, bool)]) -> Result<usize> {
        let info = self.server.read_info().await?;
        let Some(memory) = MemoryUse::from_info(&info) else { return Ok(keys.len()) };
        let bounds =
            Vec::from_iter(keys.iter().map(|(key, _)| bound_memory(&key.name, &key.value, key.memory)));
        let needed = match count_fitting(memory, &bounds) {
            Ok(count) => return Ok(count),
            Err(needed) => needed,
        };

        let mut text = describe_overflow(&self.server.target, memory, needed, &info);
        let is_unmeasured = keys.first().is_some_and(|(key, _)| key.memory.is_none());
        if is_unmeasured && !memory.is_full() {
            text = format!("{text} {MEASURE_KEYS}");
        }
        session.terminal.accept_risk(text)?;

        self.minds_memory = false;
        Ok(keys.len())
    }
}
