//! `save` and `rejoin` for a node with keys in slots that its shard does not own.

use super::harness::{
    Client, Operator, all_settings, await_info, boot, count_keys, cut_link, has_databases, list_owners,
    list_way_forward, setting, unassign, write_keys,
};
use common::real_servers::{Cluster, Standalone, await_that, cli, id, set};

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

/// Runs the first command of the printed way forward, and counts the keys in the RDB file that it writes.
fn count_keys_in_own_file(cluster: &Cluster, operator: &Operator, node: &str, printed: &str) -> String {
    let file = cluster.file(node, "dump.rdb");
    operator.run(list_way_forward(printed)[0]).expect(0, &file);

    let copy = tempfile::tempdir().unwrap();
    std::fs::copy(&file, copy.path().join("dump.rdb")).unwrap();
    cli(&Standalone::with_copy_of(copy.path()).address, None, &["DBSIZE"])
}

#[test]
fn replica_with_keys_in_the_slots_of_other_shards_is_saved_through_its_own_file() {
    skip_without_server!();
    let cluster = boot_with_last_copy("replica-serve-stale-data no");
    let replica = cluster.replica(0);
    let operator = Operator::new();
    give_slots_away(&cluster);
    let settings = all_settings(&cluster, replica);
    let owners = list_owners(&cluster, replica);

    let printed = operator
        .run(&format!("save {replica} keys --yes"))
        .expect(1, "has 20 keys in slots that its shard does not own");

    assert_eq!(std::fs::read_dir(operator.path("")).unwrap().count(), 0);
    assert_eq!(count_keys_in_own_file(&cluster, &operator, replica, &printed), "30");
    assert_eq!(all_settings(&cluster, replica), settings);
    assert_eq!(list_owners(&cluster, replica), owners);
}

#[test]
fn primary_with_keys_in_unassigned_slots_is_saved_through_its_own_file() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    for tag in ["b", "f", KEPT_TAG] {
        write_keys(&cluster, node, tag, "", 5000);
    }
    unassign(&cluster, SLOT_OF_B);
    unassign(&cluster, SLOT_OF_F);

    operator.run(&format!("save {node} keys --dry-run")).expect(1, "has 10,000 keys");
    let printed = operator.run(&format!("save {node} keys --yes")).expect(1, "in slots without an owner");

    assert_eq!(count_keys_in_own_file(&cluster, &operator, node, &printed), "15000");
}

#[test]
fn unassigned_slots_without_keys_do_not_stop_a_save() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let operator = Operator::new();
    write_keys(&cluster, cluster.primary(0), KEPT_TAG, "", 10);
    await_that("the replica has the keys", || count_keys(&cluster, cluster.replica(0)) == 10);
    unassign(&cluster, SLOT_OF_B);

    for (node, file) in [(cluster.primary(0), "primary"), (cluster.replica(0), "replica")] {
        operator.run(&format!("save {node} {file} --yes")).expect(0, "Saved 10 keys");
    }
}

/// Leaves a replica that waits at a hold with keys in an unassigned slot. Returns the call of `rejoin` for it.
fn hold_with_unassigned_slot(cluster: &Cluster, operator: &Operator) -> String {
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    unassign(cluster, SLOT_OF_B);
    operator.run(&format!("hold {primary} --yes")).expect(0, "holds back");
    set(cluster, replica, "masterauth", "");
    format!("rejoin {replica} --primary {primary} --file keys --no-restore --yes")
}

#[test]
fn rejoin_keeps_the_hold_until_a_person_has_copied_the_own_file() {
    skip_without_server!();
    let cluster = boot_with_last_copy("appendonly no");
    let replica = cluster.replica(0);
    let operator = Operator::new();
    let call = hold_with_unassigned_slot(&cluster, &operator);

    let printed = operator.run(&call).expect(1, "has 10 keys in slots that its shard does not own");

    assert_ne!(setting(&cluster, cluster.primary(0), "repl-diskless-sync-delay"), "0");
    assert_eq!(count_keys_in_own_file(&cluster, &operator, replica, &printed), "30");
    operator.run(list_way_forward(&printed)[1]).expect(0, "allows full syncs again");
    await_info(&cluster, replica, "master_link_status", "up");
}

#[test]
fn rejoin_saves_all_keys_once_their_slots_are_back() {
    skip_without_server!();
    let cluster = boot_with_last_copy("appendonly yes");
    let replica = cluster.replica(0);
    let operator = Operator::new();
    let call = hold_with_unassigned_slot(&cluster, &operator);
    operator.run(&call).expect(1, "No client can read such keys");

    assert_eq!(cluster.cli(cluster.primary(0), &["CLUSTER", "ADDSLOTS", SLOT_OF_B]), "OK");
    await_that("the replica knows the owner", || {
        cluster.cli(replica, &["CLUSTER", "INFO"]).contains("cluster_state:ok")
    });

    operator.run(&call).expect(0, "Read 30 keys");
    await_info(&cluster, replica, "master_link_status", "up");
}

#[test]
fn shard_is_saved_during_an_atomic_import() {
    skip_without_server!();
    if !has_databases() {
        return;
    }
    let cluster = boot(Cluster::of(3, 1));
    let target = cluster.primary(0);
    let source = cluster.primary(2);
    let slot = cluster.cli(source, &["CLUSTER", "KEYSLOT", "a"]);
    await_info(&cluster, cluster.replica(0), "master_link_status", "up");
    write_keys(&cluster, target, "b", "", 100);
    write_keys(&cluster, source, "a", "", 10_000);
    set(&cluster, source, "rdb-key-save-delay", "1000");
    cluster
        .cli(source, &["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", &slot, &slot, "NODE", &id(&cluster, target)]);
    await_that("keys arrive", || {
        cluster.cli(cluster.replica(0), &["CLUSTER", "COUNTKEYSINSLOT", &slot]) != "0"
    });

    for node in [target, cluster.replica(0)] {
        Operator::new().run(&format!("save {node} keys --yes")).expect(0, "Saved 100 keys");
    }

    await_that("the import succeeds", || count_keys(&cluster, target) == 10_100);
}
