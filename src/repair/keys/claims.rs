//! Reads the keys that a node serves to no client: those in slots without an owner, and on a replica those in the slots of other
//! shards.
//!
//! A Lua script claims these slots in the node's own table, reads the keys, and removes the slots again. The server runs nothing else
//! meanwhile, so no peer and no client sees the claim. An RDB snapshot is no alternative: a replica without a link refuses to send one,
//! and its next full sync overwrites the RDB file on its disk.

use itertools::Itertools;

use super::foreign_keys::ForeignKeys;
use crate::connection::Connection;
use crate::error::{RepairError, Result};
use rce_cluster::model::cluster_nodes::{ClusterNodes, NodeId};
use rce_cluster::model::info::Info;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::{SlotSet, compute_slot};
use rce_diagnosis::operations::key_access::{
    find_assigned_slots, find_importing_slots, find_readable_slots, hides_foreign_keys,
};
use rce_diagnosis::operations::server_state::count_keys;

/// The Lua script that runs a list of commands, and returns their replies. `ARGV[1]` is the number of leading commands whose failure
/// aborts the script. The commands follow, each preceded by its number of words.
const SCRIPT: &str = "\
local replies, at = {}, 2
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  local reply = redis.pcall(unpack(ARGV, at + 1, last))
  if #replies < tonumber(ARGV[1]) and type(reply) == 'table' and reply.err then return reply end
  replies[#replies + 1] = reply
  at = last + 1
end
return replies";

/// The most slots whose keys one script counts. The work of a script is limited, because the server serves nobody meanwhile.
const COUNTED_SLOTS: usize = 2048;
/// The most slots whose keys are listed at once.
const LISTED_SLOTS: usize = 32;
/// The most keys for which one script runs commands.
const KEYS_AT_ONCE: usize = 4096;

/// The most attempts to run a script. An attempt can fail if gossip changes the node table after it was read.
const ATTEMPTS: usize = 3;

type Words = Vec<Vec<u8>>;

/// The slots that a node must claim to give out all its keys.
pub(crate) struct Claims {
    pub(crate) slots: SlotSet,
    /// The number of keys whose slots are not known yet, because the server hides them. Until they are located, `slots` has every slot
    /// that could contain them.
    pub(crate) hidden_keys: u64,
    /// The primary of a replica that hides keys. Such a replica lists the keys of a slot only while it follows the owner of that slot.
    own_primary: Option<NodeId>,
    is_replica: bool,
    /// The command that runs the scripts. `EVAL_RO` is preferred, because it also runs while writes are paused.
    command: &'static str,
}

impl Claims {
    /// Finds out what a node must claim, and changes nothing. Returns `None` if it needs no claim.
    pub(crate) async fn find(
        server: &mut Connection,
        info: &Info,
        table: &ClusterNodes,
        foreign: &ForeignKeys,
    ) -> Result<Option<Self>> {
        let is_replica = info.text("role") != Some("master");
        // `EVAL_RO` came with Redis 7.0, like the feature `ExpiryTimes`. So that feature shows whether the server has the command.
        let command = if Feature::ExpiryTimes.is_in(info) == Some(false) { "EVAL" } else { "EVAL_RO" };
        let mut this = Self { slots: SlotSet::new(), hidden_keys: 0, own_primary: None, is_replica, command };

        // A primary reads the slots of other primaries by importing them.
        let reachable = if is_replica { find_readable_slots(table) } else { find_assigned_slots(table) };
        let unreachable = SlotSet::all().difference(&reachable).difference(&find_importing_slots(table));

        if is_replica && hides_foreign_keys(info) {
            this.own_primary = table.own_row().and_then(|row| row.primary);
            this.hidden_keys = count_hidden_keys(server).await?;
        } else if foreign.slots.is_empty() {
            this.hidden_keys = foreign.keys;
        }

        this.slots =
            if this.hidden_keys > 0 { unreachable } else { unreachable.intersection(&foreign.slots) };
        Ok(if this.slots.is_empty() { None } else { Some(this) })
    }

    /// Whether the node is a replica that hides keys.
    pub(crate) fn is_hiding_replica(&self) -> bool {
        self.own_primary.is_some()
    }

    /// Counts the keys slot by slot, and reduces `slots` to the slots that have keys. Afterwards `hidden_keys` is the number of keys
    /// that were not found, and that no claim can read.
    pub(crate) async fn locate_hidden_keys(&mut self, server: &mut Connection) -> Result<()> {
        if self.hidden_keys == 0 {
            return Ok(());
        }

        let table = server.read_table().await?;
        let mut found = SlotSet::new();
        for group in self.group_by_owner(&table, &self.slots) {
            for chunk in group.iter().collect_vec().chunks(COUNTED_SLOTS) {
                if self.hidden_keys == 0 {
                    break;
                }

                let commands =
                    chunk.iter().map(|slot| split_words(&format!("CLUSTER COUNTKEYSINSLOT {slot}")));
                let counts = self.inspect(server, chunk, commands.collect()).await?;
                for (slot, count) in chunk.iter().zip(counts) {
                    if let Some(keys @ 1..) = count.unsigned() {
                        found.insert(*slot);
                        self.hidden_keys = self.hidden_keys.saturating_sub(keys);
                    }
                }
            }
        }

        self.slots = found;
        Ok(())
    }

    /// Lists the keys of some slots, beginning at the slot `cursor`. Returns the cursor of the next call, or 0 after the last slot.
    pub(super) async fn list_keys(
        &self,
        server: &mut Connection,
        cursor: u64,
    ) -> Result<(u64, Vec<Vec<u8>>)> {
        let mut rest = self.slots.iter().filter(|slot| u64::from(*slot) >= cursor);
        let slots = SlotSet::from_slots(rest.by_ref().take(LISTED_SLOTS));
        let next = rest.next().map_or(0, u64::from);

        let table = server.read_table().await?;
        let groups = self.group_by_owner(&table, &slots);
        if SlotSet::union_of(&groups) != slots {
            return Err(fail_for_change(server));
        }

        let mut names = Vec::new();
        for group in groups {
            let group = group.iter().collect_vec();
            let commands =
                group.iter().map(|slot| split_words(&format!("CLUSTER GETKEYSINSLOT {slot} {}", i32::MAX)));
            for reply in self.inspect(server, &group, commands.collect()).await? {
                let listed = reply.array().ok_or_else(|| server.reject_reply("CLUSTER GETKEYSINSLOT"))?;
                names.extend(listed.iter().filter_map(Reply::bytes).map(<[u8]>::to_vec));
            }
        }
        Ok((next, names))
    }

    /// Sends each of the commands for each key, and returns the replies.
    pub(super) async fn call_for_keys(
        &self,
        server: &mut Connection,
        commands: &[&[&str]],
        names: &[&[u8]],
    ) -> Result<Vec<Reply>> {
        let mut replies = Vec::new();
        for chunk in names.chunks(KEYS_AT_ONCE) {
            let mut calls = Vec::new();
            for name in chunk {
                for command in commands {
                    let words = command.iter().map(|word| word.as_bytes()).chain([*name]);
                    calls.push(words.map(<[u8]>::to_vec).collect_vec());
                }
            }

            let slots = SlotSet::from_slots(chunk.iter().map(|name| compute_slot(name)));
            replies.extend(self.run_with_slots(server, &slots, &calls).await?);
        }
        Ok(replies)
    }

    /// Divides slots into groups whose keys one script can list. A replica that hides keys needs one group for each owner, because it
    /// must follow that owner meanwhile. Its slots without an owner are left out. Any other node needs only one group.
    fn group_by_owner(&self, table: &ClusterNodes, slots: &SlotSet) -> Vec<SlotSet> {
        let Some(primary) = self.own_primary else { return Vec::from_iter(slots.non_empty()) };

        // If the replica's primary has become a replica itself, the script could not switch back to it. So no slot is listed.
        if table.table.row(primary).is_none_or(|row| row.primary.is_some()) {
            return Vec::new();
        }
        table.table.rows.iter().filter_map(|row| row.slots.intersection(slots).non_empty()).collect()
    }

    /// Runs commands that count or list the keys of one group of slots.
    async fn inspect(
        &self,
        server: &mut Connection,
        slots: &[u16],
        commands: Vec<Words>,
    ) -> Result<Vec<Reply>> {
        let slots = SlotSet::from_slots(slots.iter().copied());
        let Some(primary) = self.own_primary else {
            return self.run_with_slots(server, &slots, &commands).await;
        };

        let table = server.read_table().await?;
        let owner = table.table.rows.iter().find(|row| slots.is_subset(&row.slots));
        let is_unchanged = table.own_row().is_some_and(|row| row.primary == Some(primary));
        let (Some(owner), true) = (owner, is_unchanged) else { return Err(fail_for_change(server)) };

        // The script switches the replica to the owner of the slots, and back at the end. It runs the way back first as a test, because
        // a replica that cannot switch back would do a full sync from that owner.
        let way_back = split_words(&format!("CLUSTER REPLICATE {primary}"));
        let opening = [way_back.clone(), split_words(&format!("CLUSTER REPLICATE {}", owner.id))];
        self.run_script(server, &opening, &commands, &[way_back]).await
    }

    /// Runs commands in a script that adds `slots` to the node before them, and removes the slots afterwards.
    async fn run_with_slots(
        &self,
        server: &mut Connection,
        slots: &SlotSet,
        commands: &[Words],
    ) -> Result<Vec<Reply>> {
        let mut attempt = 1;
        loop {
            let table = server.read_table().await?;
            let readable = find_readable_slots(&table);
            let owned_by_others = slots.intersection(&find_assigned_slots(&table)).difference(&readable);
            let is_replica = table.own_row().is_some_and(|row| row.primary.is_some());
            if is_replica != self.is_replica || !slots.is_disjoint(&readable) {
                return Err(fail_for_change(server));
            }

            // `ADDSLOTS` refuses a slot that has an owner, so a replica first deletes such slots from its table. It cannot restore
            // their owner afterwards, but learns it again from the next ping of that node.
            let mut opening = Vec::new();
            if is_replica && !owned_by_others.is_empty() {
                opening.push(write_slot_command("DELSLOTS", &owned_by_others));
            }
            opening.push(write_slot_command("ADDSLOTS", slots));

            match self.run_script(server, &opening, commands, &[write_slot_command("DELSLOTS", slots)]).await
            {
                Err(RepairError::ErrorReply { .. }) if attempt < ATTEMPTS => attempt += 1,
                result => return result,
            }
        }
    }

    /// Runs `opening`, `commands` and `closing` in one script, and returns the replies to `commands`. If `opening` succeeds, `closing`
    /// runs in any case.
    async fn run_script(
        &self,
        server: &mut Connection,
        opening: &[Words],
        commands: &[Words],
        closing: &[Words],
    ) -> Result<Vec<Reply>> {
        let mut words =
            vec![self.command.into(), SCRIPT.into(), b"0".to_vec(), opening.len().to_string().into_bytes()];
        for command in opening.iter().chain(commands).chain(closing) {
            words.push(command.len().to_string().into_bytes());
            words.extend(command.iter().cloned());
        }

        let Reply::Array(all) = server.call_for_value(&words).await? else {
            return Err(server.reject_reply(self.command));
        };
        if all.len() != opening.len() + commands.len() + closing.len() {
            return Err(server.reject_reply(self.command));
        }

        let mut replies = Vec::new();
        for reply in all.into_iter().skip(opening.len()) {
            replies.push(server.check(self.command, reply)?);
        }
        replies.truncate(commands.len());
        Ok(replies)
    }
}

/// Counts the keys that a replica hides. `INFO` counts them, and `DBSIZE` does not.
async fn count_hidden_keys(server: &mut Connection) -> Result<u64> {
    let commands: [&[&str]; 3] = [&["DBSIZE"], &["INFO", "keyspace"], &["DBSIZE"]];
    let replies = server.call_all(&commands).await?;
    let [before, info, after] = &replies[..] else { return Err(server.reject_reply("INFO")) };

    let visible = before.unsigned().max(after.unsigned()).unwrap_or(0);
    Ok(count_keys(&Info::parse(info.text().unwrap_or_default())).saturating_sub(visible))
}

/// The error for a node whose role, slots or data have changed during its save.
pub(crate) fn fail_for_change(server: &Connection) -> RepairError {
    RepairError::Failed(format!(
        "{} has changed its role, its slots or its data during the save, so keys can be missing.",
        server.target
    ))
}

fn write_slot_command(subcommand: &str, slots: &SlotSet) -> Words {
    split_words(&format!("CLUSTER {subcommand} {}", slots.iter().join(" ")))
}

fn split_words(command: &str) -> Words {
    command.split(' ').map(Vec::from).collect()
}
