//! A server exits if it cannot write its `nodes.conf`. No operation may make it write that file while its disk is failing.

use itertools::Itertools;
use tempfile::TempDir;

use super::bystanders::hardships::{slow_down_disk, write_slow_server};
use super::harness::{Client, Operator, await_info, block_file, boot, count_keys};
use super::orphans::boot_with_orphans;
use common::real_servers::{Cluster, await_that, id, server};

/// The files that a node cannot write while its disk is broken.
const FILES: [&str; 2] = ["dump.rdb", "nodes.conf"];

/// Puts directories in place of the files of a node, and lets a save fail.
fn break_disk(cluster: &Cluster, node: &str) {
    for name in FILES {
        block_file(cluster, node, name);
    }

    cluster.cli(node, &["BGSAVE"]);
    await_info(cluster, node, "rdb_last_bgsave_status", "err");
}

/// Removes the directories again. The node still reports that its last save has failed.
fn repair_disk(cluster: &Cluster, node: &str) {
    for name in FILES {
        std::fs::remove_dir(cluster.file(node, name)).unwrap();
    }
}

#[test]
fn server_with_a_broken_disk_does_not_join() {
    skip_without_server!();
    let mut cluster = boot(Cluster::of(3, 0));
    let new = cluster.add();
    let operator = Operator::new();
    let call = format!("meet {} {new} --yes", cluster.primary(0));
    break_disk(&cluster, &new);

    operator.run(&call).expect(1, &format!("{new} cannot save its nodes.conf"));
    assert_eq!(cluster.cli(&new, &["PING"]), "PONG");

    repair_disk(&cluster, &new);
    operator.run(&call).expect(0, &format!("{new}> CLUSTER SAVECONFIG"));
}

#[test]
fn server_becomes_a_replica_only_after_a_successful_save() {
    skip_without_server!();
    let mut cluster = boot(Cluster::of(3, 0));
    let new = cluster.add();
    let guide = cluster.primary(0);
    let operator = Operator::new();
    let call = format!("meet {guide} {new} --as-replica --yes");
    break_disk(&cluster, &new);
    repair_disk(&cluster, &new);

    operator.run(&call).expect(1, &format!("run `repair save {new}` first"));

    operator.run(&format!("save {new} --seed {guide} --yes")).expect(0, "has written its RDB file");
    operator.run(&call).expect(0, "as a replica");
}

#[test]
fn topology_stays_while_any_member_has_a_broken_disk() {
    skip_without_server!();
    let mut cluster = boot(Cluster::of(3, 0));
    let new = cluster.add();
    let guide = cluster.primary(0);
    let bystander = cluster.primary(1);
    let operator = Operator::new();
    block_file(&cluster, bystander, "nodes.conf");

    operator
        .run(&format!("meet {guide} {new} --yes"))
        .expect(1, &format!("{bystander} cannot save its nodes.conf"));

    assert_eq!(cluster.cli(bystander, &["PING"]), "PONG");
    assert!(!cluster.cli(guide, &["CLUSTER", "NODES"]).contains(&id(&cluster, &new)));
}

#[test]
fn orphaned_keys_are_not_read_from_a_node_with_a_broken_disk() {
    skip_without_server!();
    let cluster = boot_with_orphans();
    let node = cluster.primary(0);
    let operator = Operator::new();
    block_file(&cluster, node, "nodes.conf");

    for call in [format!("save {node} keys --yes"), format!("move-orphans {node} --yes")] {
        operator.run(&call).expect(1, "Repair its disk first");
        assert_eq!(count_keys(&cluster, node), 55);
    }
}

#[test]
fn no_node_is_forgotten_while_a_disk_is_broken_and_no_save_has_failed_yet() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    // This primary loses its only replica, so its keys would be lost with it.
    let node = cluster.primary(1);
    let ghost = id(&cluster, cluster.replica(1));
    cluster.kill(cluster.replica(1));
    await_that("the node has written the failure", || {
        cluster.cli(node, &["CLUSTER", "NODES"]).contains("slave,fail ")
    });
    block_file(&cluster, node, "nodes.conf");

    Operator::new()
        .run(&format!("forget {ghost} --seed {node} --yes"))
        .expect(1, &format!("{node} cannot save its nodes.conf"));

    assert_eq!(cluster.cli(node, &["PING"]), "PONG");
}

/// Boots three shards, and returns when each replica has acknowledged a write.
fn boot_replicated(program: &str) -> Cluster {
    let cluster = Cluster::of(3, 1).program(program).boot();
    for (shard, tag) in ["b", "c", "a"].iter().enumerate() {
        let mut client = Client::new(cluster.primary(shard));
        client.send(format!("SET {tag} value"));
        assert_eq!(client.send("WAIT 1 60000"), redis::Value::Int(1));
    }
    cluster
}

/// The positions in the cluster of the nodes that have got the test of their disks.
fn list_tested(cluster: &Cluster) -> Vec<usize> {
    let is_tested = |node: &String| cluster.cli(node, &["INFO", "commandstats"]).contains("saveconfig");
    cluster.nodes().iter().positions(is_tested).collect()
}

#[test]
fn only_a_primary_that_would_be_replaced_gets_no_test() {
    skip_without_server!();
    let cluster = boot_replicated(&server());
    let ghost = id(&cluster, cluster.replica(1));
    cluster.kill(cluster.replica(1));
    break_disk(&cluster, cluster.primary(2));
    repair_disk(&cluster, cluster.primary(2));

    Operator::new().run(&format!("forget {ghost} --seed {} --yes", cluster.primary(0))).expect(0, "is gone");

    assert_eq!(list_tested(&cluster), [1, 2, 3, 5]);
}

#[test]
fn slow_disk_ends_the_tests_of_serving_primaries_which_is_a_risk() {
    skip_without_server!();
    let directory = TempDir::new().unwrap();
    let cluster = boot_replicated(&write_slow_server(&directory));
    let ghost = id(&cluster, cluster.replica(1));
    cluster.kill(cluster.replica(1));
    slow_down_disk(&cluster, cluster.replica(0));

    let call = format!("forget {ghost} --seed {} --yes", cluster.primary(0));
    Operator::new().run(&call).expect(1, "is slow, so these primaries get no test");
    assert!(cluster.cli(cluster.primary(0), &["CLUSTER", "NODES"]).contains(&ghost));

    Operator::new().run(&format!("{call} --accept-risk")).expect(0, "is gone");

    assert_eq!(list_tested(&cluster), [3, 5]);
}

#[test]
fn only_the_node_with_the_mark_is_tested_before_it_is_removed() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let owner = cluster.primary(0);
    Client::new(cluster.primary(1)).send(format!("CLUSTER SETSLOT 100 IMPORTING {}", id(&cluster, owner)));

    Operator::new().run(&format!("close-slots {owner} --yes")).expect(0, "No slot of");

    assert_eq!(list_tested(&cluster), [1]);
}

#[test]
fn call_fails_if_the_primary_without_a_test_exits() {
    skip_without_server!();
    let mut cluster = boot_replicated(&server());
    let new = cluster.add();
    let operator = Operator::new();
    let call = format!("meet {} {new}", cluster.replica(0));
    let printed = operator.run(&format!("{call} --dry-run")).expect(0, "its replica then takes over: ");
    let is_spared = |node: &&String| printed.contains(&format!("takes over: {node}."));
    let spared = cluster.nodes().iter().find(is_spared).unwrap();

    // Whether a server writes the file within the run depends on gossip, so a kill stands for its exit.
    let mut running = operator.start(&format!("{call} --yes"));
    running.await_text("CLUSTER MEET");
    cluster.kill(spared);

    running.wait().expect(1, &format!("{spared} does not reply"));
}

#[test]
fn setting_that_goes_into_the_node_table_needs_a_disk() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let node = cluster.primary(0);
    let operator = Operator::new();
    block_file(&cluster, node, "nodes.conf");

    let call = format!("set cluster-replica-no-failover yes {node} --yes");
    operator.run(&call).expect(1, "cannot save its nodes.conf");

    operator.run(&format!("set slowlog-max-len 7 {node} --yes")).expect(0, "on 1 node");
}
