//! `save` and `rejoin` for a node with keys in slots that its shard does not own.

use std::path::Path;

use super::harness::{
    Client, Operator, all_settings, await_info, boot, count_keys, cut_link, setting, write_keys,
};
use crate::common::real_servers::{Cluster, Standalone, await_that, cli, set};

/// The slots of the tags `b` and `f`, and a tag whose slot stays. All belong to the first of three primaries.
const SLOT_OF_B: &str = "3300";
const SLOT_OF_F: &str = "3168";
const KEPT_TAG: &str = "j";

/// Boots a cluster whose first replica has no link, and 30 keys that its primary has lost: 10 each with the tags `b`, `f` and `j`.
fn boot_with_last_copy(settings: &str) -> Cluster {
    let cluster = boot(Cluster::of(3, 1).conf("cluster-replica-no-failover yes").conf(settings));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);

    write_keys(&cluster, primary, "b", "", 9);
    Client::new(primary).send(b"SET {b}\xff\0 \x00\xfe\r\n PXAT 4102444800000");
    write_keys(&cluster, primary, "f", "", 10);
    write_keys(&cluster, primary, KEPT_TAG, "", 10);
    await_that("the replica has the keys", || count_keys(&cluster, replica) == 30);

    cut_link(&cluster, replica);
    Client::new(primary).send("FLUSHALL");
    // The backlog overflows, so the replica needs a full sync.
    set(&cluster, primary, "repl-backlog-size", "16384");
    Client::new(primary).send("SETRANGE {j}filler 0 ".to_owned() + &"x".repeat(100_000));
    Client::new(primary).send("DEL {j}filler");
    cluster
}

fn unassign(cluster: &Cluster, slot: &str) {
    await_that("no node knows an owner", || {
        let mut had_owner = false;
        for node in cluster.nodes() {
            let reply = cluster.cli(node, &["CLUSTER", "DELSLOTS", slot]);
            had_owner |= reply == "OK";
        }
        !had_owner
    });
}

/// Gives the slots of `b` and `f` to the second and the third primary, without their keys.
fn give_slots_away(cluster: &Cluster) {
    for (slot, owner) in [(SLOT_OF_B, cluster.primary(1)), (SLOT_OF_F, cluster.primary(2))] {
        unassign(cluster, slot);
        assert_eq!(cluster.cli(owner, &["CLUSTER", "ADDSLOTS", slot]), "OK");
    }

    for node in cluster.nodes() {
        await_that("all slots have owners", || {
            cluster.cli(node, &["CLUSTER", "INFO"]).contains("cluster_state:ok")
        });
    }
}

/// Whether a replica leaves the keys of other slots out of `DBSIZE`, as Redis does since 8.4.
fn hides_keys(cluster: &Cluster, replica: &str) -> bool {
    count_keys(cluster, replica) < 30
}

/// The slots of each node in the table of one node.
fn list_owners(cluster: &Cluster, node: &str) -> Vec<String> {
    let mut rows = Vec::new();
    for line in cluster.cli(node, &["CLUSTER", "NODES"]).lines() {
        let columns = Vec::from_iter(line.split(' '));
        rows.push(format!("{} {} {}", columns[0], columns[3], columns[8..].join(" ")));
    }
    rows.sort();
    rows
}

#[test]
fn replica_is_saved_with_its_keys_in_the_slots_of_other_shards() {
    skip_without_server!();
    let cluster = boot_with_last_copy("replica-serve-stale-data no");
    let replica = cluster.replica(0);
    let operator = Operator::new();
    give_slots_away(&cluster);
    let settings = all_settings(&cluster, replica);
    let owners = list_owners(&cluster, replica);

    operator.run(&format!("save {replica} keys --yes")).expect(0, "Saved 30 keys");

    assert_eq!(all_settings(&cluster, replica), settings);
    await_that("the replica has its table back", || list_owners(&cluster, replica) == owners);

    operator.run(&format!("restore keys {} --yes", cluster.primary(0))).expect(0, "30 keys restored");
    let mut owner = Client::new(cluster.primary(1));
    assert_eq!(owner.send(b"GET {b}\xff\0"), redis::Value::BulkString(b"\x00\xfe\r\n".to_vec()));
    assert_eq!(owner.send(b"PEXPIRETIME {b}\xff\0"), redis::Value::Int(4_102_444_800_000));
}

#[test]
fn primary_is_saved_with_its_keys_in_unassigned_slots() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    for tag in ["b", "f", KEPT_TAG] {
        write_keys(&cluster, node, tag, "", 5000);
    }
    unassign(&cluster, SLOT_OF_B);
    unassign(&cluster, SLOT_OF_F);
    let owners = list_owners(&cluster, node);

    operator.run(&format!("save {node} keys --dry-run")).expect(0, "CLUSTER ADDSLOTS");
    operator.run(&format!("save {node} keys --yes")).expect(0, "Saved 15,000 keys");

    assert_eq!(count_keys(&cluster, node), 15_000);
    for node in cluster.nodes() {
        assert_eq!(list_owners(&cluster, node), owners);
    }
}

#[test]
fn rejoin_saves_keys_in_unassigned_slots_and_ends_the_hold() {
    skip_without_server!();
    let cluster = boot_with_last_copy("appendonly no");
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();
    unassign(&cluster, SLOT_OF_B);
    let is_hiding = hides_keys(&cluster, replica);
    operator.run(&format!("hold {primary} --yes")).expect(0, "holds back");
    set(&cluster, replica, "masterauth", "");

    let rejoin =
        operator.run(&format!("rejoin {replica} --primary {primary} --file keys --no-restore --yes"));

    let printed = rejoin.expect(0, "its link is up");
    assert_eq!(setting(&cluster, primary, "repl-diskless-sync-delay"), "0");
    assert_eq!(count_keys(&cluster, replica), 0);
    if is_hiding {
        let directory = cluster.file(replica, "appendonlydir");
        assert!(printed.contains("Read 20 keys"), "{printed}");
        assert!(printed.contains(&directory), "{printed}");
        let copy = Standalone::with_files(Path::new(&directory).parent().unwrap());
        assert_eq!(cli(&copy.address, None, &["DBSIZE"]), "30");
    } else {
        assert!(printed.contains("Read 30 keys"), "{printed}");
    }
}

#[test]
fn hold_stays_only_while_a_sync_would_delete_the_last_copy_of_hidden_keys() {
    skip_without_server!();
    let cluster = boot_with_last_copy("appendonly yes");
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();
    unassign(&cluster, SLOT_OF_B);
    let is_hiding = hides_keys(&cluster, replica);
    operator.run(&format!("hold {primary} --yes")).expect(0, "holds back");
    set(&cluster, replica, "masterauth", "");
    let call = format!("rejoin {replica} --primary {primary} --file keys --no-restore --yes");

    if is_hiding {
        operator.run(&call).expect(1, "Give the slots an owner");
        assert_ne!(setting(&cluster, primary, "repl-diskless-sync-delay"), "0");
        assert_eq!(cluster.cli(primary, &["CLUSTER", "ADDSLOTS", SLOT_OF_B]), "OK");
        await_that("the replica shows all keys", || count_keys(&cluster, replica) == 30);
    }

    operator.run(&call).expect(0, "Read 30 keys");
    await_info(&cluster, replica, "master_link_status", "up");
}
