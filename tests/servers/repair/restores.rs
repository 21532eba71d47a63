//! `restore` into clusters that are in trouble.

use super::harness::{
    Client, Fault, Operator, await_info, boot, count_keys, list_errors, setting, write_keys,
};
use common::real_servers::{Cluster, Standalone, await_that, id, set};

/// A standalone server with the keys `{b}1` and so on, which belong to the first primary.
fn start_source(keys: usize) -> Standalone {
    let server = Standalone::start();
    let mut client = Client::new(&server.address);
    for number in 1..=keys {
        client.send(format!("SET {{b}}{number} saved"));
    }
    server
}

/// Begins to migrate the slot of these keys from the first primary to the second.
fn open_slot(cluster: &Cluster) {
    let (owner, target) = (cluster.primary(0), cluster.primary(1));
    let slot = cluster.cli(owner, &["CLUSTER", "KEYSLOT", "b"]);
    assert_eq!(cluster.cli(target, &["CLUSTER", "SETSLOT", &slot, "IMPORTING", &id(cluster, owner)]), "OK");
    assert_eq!(cluster.cli(owner, &["CLUSTER", "SETSLOT", &slot, "MIGRATING", &id(cluster, target)]), "OK");
}

#[test]
fn restore_waits_for_the_owner_and_can_be_interrupted() {
    skip_without_server!();
    for fault in Fault::Frozen.or_all() {
        let cluster = boot(Cluster::of(3, 1));
        let source = start_source(100);
        let operator = Operator::new();
        set(&cluster, cluster.replica(0), "cluster-replica-no-failover", "yes");
        await_info(&cluster, cluster.replica(0), "master_link_status", "up");
        let _broken = fault.apply(&cluster, cluster.primary(0));

        let arguments =
            format!("restore {} {} --yes --poll.timeout 500ms", source.address, cluster.primary(1));
        let mut first = operator.start(&arguments);
        let second = operator.start(&arguments);
        first.await_text("Waiting: ");
        first.interrupt("TERM").expect(1, "So far: 0 keys restored");

        assert_eq!(cluster.cli(cluster.replica(0), &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
        second.wait().expect(0, "100 keys restored");
        assert_eq!(count_keys(&cluster, cluster.replica(0)), 100);
    }
}

#[test]
fn keys_of_an_open_slot_are_not_doubled_and_cause_no_errors() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let owner = cluster.primary(0);
    let target = cluster.primary(1);
    let source = start_source(30);
    write_keys(&cluster, owner, "b", "", 10);

    open_slot(&cluster);
    let (host, port) = target.split_once(':').unwrap();
    assert_eq!(cluster.cli(owner, &["MIGRATE", host, port, "{b}1", "0", "5000"]), "OK");
    let errors = list_errors(&cluster);

    Operator::new()
        .run(&format!("restore {} {owner} --yes", source.address))
        .expect(0, "20 keys restored, 10 in the cluster");

    assert_eq!([owner, target].map(|node| count_keys(&cluster, node)), [9, 21]);
    assert_eq!(list_errors(&cluster), errors);
}

#[test]
fn open_slot_with_too_many_keys_is_not_listed() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let owner = cluster.primary(0);
    let source = start_source(1);
    write_keys(&cluster, owner, "b", "other", 100_001);
    open_slot(&cluster);

    Operator::new()
        .run(&format!("restore {} {owner} --yes", source.address))
        .expect(1, "still has 100,001 keys in it");

    assert!(!cluster.cli(owner, &["INFO", "commandstats"]).contains("getkeysinslot"));
}

#[test]
fn restore_reports_what_the_cluster_cannot_take() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let node = cluster.primary(0);
    let source = start_source(0);
    let operator = Operator::new();
    let arguments = format!("restore {} {node} --yes", source.address);

    operator.run(&arguments).expect(1, "has no keys");
    operator.run(&format!("restore {node} {node} --yes")).expect(1, "is in cluster mode");
    operator
        .run(&format!("restore missing.resp {node} --yes"))
        .expect(4, "Cannot read missing.resp: there is no such file");

    let mut client = Client::new(&source.address);
    client.send("SET {b}small value");
    set(&cluster, node, "maxmemory", "1");
    operator.run(&arguments).expect(1, "has no memory for more keys");

    let used = cluster.number(node, &["INFO"], "used_memory");
    set(&cluster, node, "maxmemory", &(used + 1_500_000.0).to_string());
    set(&cluster, node, "maxmemory-policy", "allkeys-lru");
    client.send("CONFIG SET rdbcompression no");
    client.send("SETRANGE {b}large 2000000 x");
    set(&cluster, node, "proto-max-bulk-len", "1mb");
    operator.run(&arguments).expect(1, "the key \"{b}large\": it is larger than proto-max-bulk-len");
    assert_eq!(cluster.cli(node, &["GET", "{b}small"]), "value");

    client.send("DEL {b}large");
    client.send("SELECT 5");
    client.send("SET {b}numbered value");
    operator.run(&arguments).expect(1, "has no database 5");
    assert_eq!(count_keys(&cluster, node), 1);

    client.send("SELECT 0");
    client.send("FLUSHALL");
    for number in 0..3 {
        client.send(format!("SETRANGE {{b}}{number} 700000 x"));
    }
    let printed = operator.run(&arguments).printed;
    assert!(printed.contains("It will evict other keys"));
}

#[test]
fn key_that_would_close_a_connection_is_left_out() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 1).conf("repl-backlog-size 1mb"));
    let node = cluster.primary(0);
    let source = start_source(1);
    let mut client = Client::new(&source.address);
    client.send("CONFIG SET rdbcompression no");
    client.send("SETRANGE large 3000000 x");
    let mut writer = Client::new(node);
    writer.send("SET live value");
    writer.send("WAIT 1 60000");

    for (setting, limit, usual) in [
        ("maxmemory-clients", "2mb", "0"),
        ("client-query-buffer-limit", "2mb", "1gb"),
        ("client-output-buffer-limit", "replica 2mb 0 0", "replica 0 0 0"),
    ] {
        set(&cluster, node, setting, limit);
        Operator::new()
            .run(&format!("restore {} {node} --yes", source.address))
            .expect(1, &format!("{setting} of {node}"));
        set(&cluster, node, setting, usual);
    }

    assert_eq!(count_keys(&cluster, node), 2);
    assert_eq!(cluster.number(node, &["INFO"], "sync_full"), 1.0);
}

#[test]
fn restore_works_while_another_shard_is_down_and_sets_full_coverage_back() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let owner = cluster.primary(0);
    let source = start_source(10);
    let _broken = Fault::Killed.apply(&cluster, cluster.primary(2));
    await_that("the cluster is down", || {
        cluster.cli(owner, &["CLUSTER", "INFO"]).contains("cluster_state:fail")
    });

    Operator::new().run(&format!("restore {} {owner} --yes", source.address)).expect(0, "10 keys restored");

    assert_eq!(setting(&cluster, owner, "cluster-require-full-coverage"), "yes");
}
