//! Each operation that talks to servers, with a situation in which it has work to do.

use crate::repair::harness::{Client, Operator, await_replica, count_keys, cut_link, unassign};
use crate::repair::membership::fall_back_to_sync;
use crate::repair::orphans::write_orphans;
use common::real_servers::{Cluster, await_that, id, set};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Repair {
    SavePrimary,
    SaveReplica,
    SaveOnServer,
    /// A list whose memory is many times the size of its `DUMP`.
    RestoreQueue,
    RestoreQueueOfOldFile,
    RestoreManyKeys,
    Hold,
    Release,
    Rejoin,
    MoveOrphans,
    Promote,
    Assign,
    MoveSlotOut,
    MoveSlotIn,
    KeepSlot,
    Set,
    Forget,
    MeetAsReplica,
    ResyncEmptied,
    ResyncUnacknowledged,
    CopyFunctions,
    Wait,
}

impl Repair {
    pub(super) const ALL: [Self; 22] = [
        Self::SavePrimary,
        Self::SaveReplica,
        Self::SaveOnServer,
        Self::RestoreQueue,
        Self::RestoreQueueOfOldFile,
        Self::RestoreManyKeys,
        Self::Hold,
        Self::Release,
        Self::Rejoin,
        Self::MoveOrphans,
        Self::Promote,
        Self::Assign,
        Self::MoveSlotOut,
        Self::MoveSlotIn,
        Self::KeepSlot,
        Self::Set,
        Self::Forget,
        Self::MeetAsReplica,
        Self::ResyncEmptied,
        Self::ResyncUnacknowledged,
        Self::CopyFunctions,
        Self::Wait,
    ];

    /// Whether the call adds more keys to this shard than a nearly full node can take.
    pub(super) fn needs_memory_of(self, shard: usize) -> bool {
        match self {
            Self::RestoreQueue | Self::RestoreQueueOfOldFile | Self::RestoreManyKeys | Self::MoveSlotIn => {
                shard == 0
            }
            Self::MoveSlotOut => shard == 1,
            _ => false,
        }
    }

    /// Creates the situation on the first shard, and returns the arguments of the call.
    pub(super) fn prepare(self, cluster: &mut Cluster, operator: &Operator) -> String {
        let node = &cluster.primary(0).to_owned();
        let replica = &cluster.replica(0).to_owned();
        let peer = &cluster.primary(1).to_owned();

        match self {
            Self::SavePrimary => format!("save {node} keys"),
            Self::SaveReplica => format!("save {replica} keys"),
            Self::SaveOnServer => format!("save {node}"),
            Self::RestoreQueue => {
                lose_queue(cluster, operator);
                format!("restore keys {node}")
            }
            Self::RestoreQueueOfOldFile => {
                lose_queue(cluster, operator);
                operator.downgrade("keys");
                format!("restore keys {node}")
            }
            Self::RestoreManyKeys => {
                let write = "for n = 1, 240 do redis.call('SET', KEYS[1] .. n, string.rep('x', 1e5)) end";
                lose_keys(cluster, operator, write, "for n = 1, 240 do redis.call('DEL', KEYS[1] .. n) end");
                format!("restore keys {node}")
            }
            Self::Hold => format!("hold {node}"),
            Self::Release => {
                operator.run(&format!("hold {node} --yes")).expect(0, "holds back");
                format!("release {node}")
            }
            Self::Rejoin => {
                wait_at_hold(cluster, operator);
                format!("rejoin {replica} --file keys")
            }
            Self::MoveOrphans => {
                write_orphans(cluster);
                format!("move-orphans {node}")
            }
            Self::Promote => format!("promote {replica}"),
            Self::Assign => {
                unassign(cluster, "100");
                format!("assign 100 --to {node}")
            }
            Self::MoveSlotOut => {
                open_slot(cluster, "b", node, peer);
                format!("close-slots {node} {peer}")
            }
            Self::MoveSlotIn => {
                open_slot(cluster, "c", peer, node);
                format!("close-slots {peer} {node}")
            }
            Self::KeepSlot => {
                // The first primary owns the slot of this tag, and no key is in it.
                open_slot(cluster, "f", node, peer);
                format!("close-slots {node}")
            }
            Self::Set => format!("set slowlog-max-len 256 --seed {node}"),
            Self::Forget => {
                let ghost = id(cluster, cluster.replica(2));
                cluster.kill(cluster.replica(2));
                format!("forget {ghost} --seed {peer}")
            }
            Self::MeetAsReplica => format!("meet {node} {} --as-replica", cluster.add()),
            Self::ResyncEmptied => {
                set(cluster, replica, "replica-read-only", "no");
                Client::new(replica).send("FLUSHALL");
                set(cluster, replica, "replica-read-only", "yes");
                format!("resync {replica}")
            }
            Self::ResyncUnacknowledged => {
                fall_back_to_sync(cluster);
                format!("resync {replica}")
            }
            Self::CopyFunctions => {
                let library = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";
                assert_eq!(cluster.cli(peer, &["FUNCTION", "LOAD", library]), "shop");
                format!("copy-functions {peer} {node}")
            }
            Self::Wait => format!("wait {replica}"),
        }
    }
}

/// Saves and deletes a list of 12 MB, whose `DUMP` has less than 1 MB.
fn lose_queue(cluster: &Cluster, operator: &Operator) {
    let write = "for n = 1, 6e4 do redis.call('RPUSH', KEYS[1], string.rep('waiting job ', 16) .. n) end";
    set(cluster, cluster.primary(0), "rdbcompression", "yes");
    lose_keys(cluster, operator, write, "redis.call('DEL', KEYS[1])");
}

/// Runs two scripts on the first primary, and saves its keys between them.
fn lose_keys(cluster: &Cluster, operator: &Operator, write: &str, delete: &str) {
    let node = cluster.primary(0);
    assert_eq!(cluster.cli(node, &["EVAL", write, "1", "{b}lost"]), "");
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved");
    assert_eq!(cluster.cli(node, &["EVAL", delete, "1", "{b}lost"]), "");
    await_replica(cluster);
}

/// Lets the first replica miss more writes than the backlog has, so that it waits for a full sync that its primary holds back.
fn wait_at_hold(cluster: &Cluster, operator: &Operator) {
    let node = cluster.primary(0);
    let replica = cluster.replica(0);
    Client::new(node).send("SET {b}lost 1");
    await_that("the replica has the key", || count_keys(cluster, replica) == count_keys(cluster, node));
    operator.run(&format!("hold {node} --yes")).expect(0, "holds back");

    cut_link(cluster, replica);
    let overflow =
        "for n = 1, 200 do redis.call('SET', KEYS[1], string.rep('x', 1e4)) end redis.call('DEL', KEYS[1])";
    assert_eq!(cluster.cli(node, &["EVAL", overflow, "1", "{b}lost"]), "");
    set(cluster, replica, "masterauth", "");
    await_that("the replica waits", || cluster.cli(node, &["INFO"]).contains("state=wait_bgsave"));
}

fn open_slot(cluster: &Cluster, tag: &str, owner: &str, target: &str) {
    let slot = cluster.cli(owner, &["CLUSTER", "KEYSLOT", tag]);
    Client::new(target).send(format!("CLUSTER SETSLOT {slot} IMPORTING {}", id(cluster, owner)));
    Client::new(owner).send(format!("CLUSTER SETSLOT {slot} MIGRATING {}", id(cluster, target)));
}
