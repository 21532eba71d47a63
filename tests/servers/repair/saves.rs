//! `save` on nodes that are in trouble.

use std::io::Read;
use std::path::Path;
use std::process::{Child, Stdio};

use super::harness::{
    Client, Fault, Operator, all_settings, await_info, boot, count_keys, setting, write_keys,
};
use crate::common::real_servers::{Cluster, Standalone, await_that, cli, set, signal};

/// Starts a save to standard output, and returns when it has begun to write. The save blocks until more is read.
fn start_blocked_save(operator: &Operator, node: &str) -> Child {
    let mut command = operator.command(&format!("save {node} - --yes"));
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdout.as_mut().unwrap().read_exact(&mut [0; 1000]).unwrap();
    child
}

#[test]
fn saves_a_replica_that_refuses_reads_and_leaves_no_setting() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let shape =
            Cluster::of(3, 1).conf("replica-serve-stale-data no\nrepl-timeout 3\nrepl-ping-replica-period 1");
        let cluster = boot(shape);
        let primary = cluster.primary(0);
        let replica = cluster.replica(0);
        let operator = Operator::new();

        set(&cluster, replica, "cluster-replica-no-failover", "yes");
        write_keys(&cluster, primary, "b", "", 20_000);
        await_that("the replica has the keys", || cluster.cli(replica, &["DBSIZE"]) == "20000");
        let before = all_settings(&cluster, replica);

        let _broken = fault.apply(&cluster, primary);
        await_info(&cluster, replica, "master_link_status", "down");
        await_that("the cluster is down", || {
            cluster.cli(replica, &["CLUSTER", "INFO"]).contains("cluster_state:fail")
        });

        let printed = operator.run(&format!("save {replica} keys --yes")).expect(0, "Saved 20,000 keys");
        assert!(printed.contains("CONFIG SET cluster-allow-reads-when-down no"), "the way back");
        operator.run(&format!("save {replica} --yes")).expect(0, &cluster.file(replica, "dump.rdb"));
        assert_eq!(all_settings(&cluster, replica), before);

        for name in ["INT", "TERM", "HUP"] {
            let mut child = start_blocked_save(&operator, replica);
            assert_eq!(setting(&cluster, replica, "replica-serve-stale-data"), "yes");

            signal(child.id(), name);
            assert_eq!(child.wait().unwrap().code(), Some(1));
            assert_eq!(all_settings(&cluster, replica), before);
        }
    }
}

#[test]
fn save_fails_if_the_node_loses_its_keys_meanwhile() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();
    await_info(&cluster, replica, "master_link_status", "up");
    write_keys(&cluster, primary, "b", "", 20_000);

    let child = start_blocked_save(&operator, primary);
    assert_eq!(cluster.cli(replica, &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
    await_info(&cluster, primary, "master_link_status", "up");

    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stderr).contains("keys can be missing"));
    assert!(!String::from_utf8_lossy(&output.stdout).contains("crc32="));
}

#[test]
fn save_of_a_node_that_is_away_fails_and_leaves_no_file() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot(Cluster::of(3, 0));
        let node = cluster.primary(0);
        let operator = Operator::new();
        let _broken = fault.apply(&cluster, node);

        operator
            .run(&format!("save {node} keys --seed {} --yes", cluster.primary(1)))
            .expect(1, "does not reply");
        assert!(!operator.path("keys").exists());
    }
}

#[test]
fn full_node_evicts_nothing_while_it_is_saved() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let mut client = Client::new(cluster.primary(0));
    set(&cluster, node, "rdbcompression", "no");
    for number in 0..2000 {
        client.send(format!("SETRANGE {{b}}{number} 5000 x"));
    }

    let used = cluster.number(node, &["INFO"], "used_memory");
    set(&cluster, node, "maxmemory-policy", "allkeys-lru");
    set(&cluster, node, "maxmemory", &(used + 700_000.0).to_string());

    Operator::new().run(&format!("save {node} keys --yes")).expect(0, "Saved 2,000 keys");

    assert_eq!(count_keys(&cluster, node), 2000);
}

#[test]
fn save_on_the_server_waits_for_a_rewrite_and_reports_a_failure() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0).conf("appendonly yes"));
    let node = cluster.primary(0);
    let operator = Operator::new();

    write_keys(&cluster, node, "b", "", 100);
    set(&cluster, node, "rdb-key-save-delay", "20000");
    cluster.cli(node, &["BGREWRITEAOF"]);
    set(&cluster, node, "rdb-key-save-delay", "0");
    write_keys(&cluster, node, "b", "new", 300);

    let file = cluster.file(node, "dump.rdb");
    operator.run(&format!("save {node} --yes")).expect(0, &file);
    let copy = Standalone::with_copy_of(Path::new(&file).parent().unwrap());
    assert_eq!(cli(&copy.address, None, &["DBSIZE"]), "400");

    let rewrites = cluster.number(node, &["INFO"], "aof_rewrites");
    operator.run(&format!("save {node} --aof --yes")).expect(0, "appendonlydir");
    assert_eq!(cluster.number(node, &["INFO"], "aof_rewrites"), rewrites + 1.0);

    // A directory cannot be replaced by the new file.
    std::fs::remove_file(&file).unwrap();
    std::fs::create_dir(&file).unwrap();
    operator.run(&format!("save {node} --yes")).expect(1, "has not written its RDB file");
}
