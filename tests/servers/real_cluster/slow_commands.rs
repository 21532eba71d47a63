//! The counter of slow commands.

use std::io::{Read, Write};

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, server};

const SLOW: &str = "rediscluster_node_slow_commands_total";

/// Adds entries to a slow log. In a transaction, no command of the exporter comes in between. The first CONFIG SET is logged, too.
fn log(node: &str, count: usize) {
    let mut client = std::net::TcpStream::connect(node).unwrap();
    let set = "CONFIG SET slowlog-log-slower-than";
    let pings = "PING\r\n".repeat(count - 1);
    client.write_all(format!("MULTI\r\n{set} 0\r\n{pings}{set} -1\r\nEXEC\r\nQUIT\r\n").as_bytes()).unwrap();
    client.read_to_end(&mut Vec::new()).unwrap();
}

#[test]
fn each_slow_command_counts_once_with_a_full_log_a_reset_and_a_restart() {
    if !available(&server()) {
        return;
    }

    let shape = Cluster::of(3, 0).conf("slowlog-max-len 2").conf("slowlog-log-slower-than -1");
    let cluster = shape.conf("user monitor on >secret +@all -acl").node_timeout_ms(60_000).boot();
    let node = cluster.primary(0);
    log(node, 7);
    log(cluster.primary(2), 7);
    cluster.cli(cluster.primary(2), &["SLOWLOG", "RESET"]);

    let exporter =
        Exporter::with_file(&format!("clusters: [{{name: e2e, seeds: ['redis://monitor:secret@{node}']}}]"));
    let labels = [("redis_node", node)];
    let await_count = |count: f64| {
        exporter.until(&format!("{count} slow commands"), |it| it.find(SLOW, &labels) == Some(count))
    };
    await_count(0.0);

    log(node, 50);
    cluster.cli(node, &["SLOWLOG", "RESET"]);
    log(node, 1);
    await_count(51.0);

    cluster.kill(node);
    cluster.start(node);
    log(node, 5);
    await_count(56.0);
    assert_eq!(exporter.fresh().value(SLOW, &labels), 56.0);

    // These logs were empty at the start. Only the second one had entries before.
    log(cluster.primary(1), 9);
    log(cluster.primary(2), 1);
    for (shard, count) in [(1, 9.0), (2, 1.0)] {
        let labels = [("redis_node", cluster.primary(shard))];
        exporter.until(&format!("{count} slow commands"), |it| it.find(SLOW, &labels) == Some(count));
    }
}

#[test]
fn check_causes_no_refusal_and_the_counter_follows_a_later_permission() {
    if !available(&server()) {
        return;
    }

    let shape = Cluster::of(3, 0).conf("slowlog-log-slower-than -1").node_timeout_ms(60_000);
    let cluster = shape.conf("user monitor on >secret +@all -slowlog +slowlog|len").boot();
    for node in cluster.nodes() {
        log(node, 2);
    }

    let has_refused = |node: &&String| cluster.cli(node, &["ACL", "LOG"]).contains("slowlog");
    let seed = format!("redis://monitor:secret@{}", cluster.primary(0));
    // With these limits, a busy machine is no reason to read a log.
    let config =
        format!("clusters: [{{name: e2e, seeds: ['{seed}'], limits: {{node_response_seconds: 30}}}}]");

    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("config.yaml");
    std::fs::write(&file, &config).unwrap();
    let mut check = std::process::Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    let report = check.args(["check", "--config.file"]).arg(file).output().unwrap();
    assert!(String::from_utf8_lossy(&report.stdout).contains("3 of 3 nodes"), "{report:?}");
    assert_eq!(cluster.nodes().iter().find(has_refused), None);

    let exporter = Exporter::with_file(&config);
    await_that("a node is tried", || cluster.nodes().iter().any(|node| has_refused(&node)));
    exporter.fresh();
    assert_eq!(exporter.fresh().all(SLOW, &[]).count() == 0, !has_own_counter(&cluster));
    assert_eq!(cluster.nodes().iter().filter(has_refused).count(), 1);

    // A changed configuration ends the hour between two attempts.
    cluster.all(&["ACL", "SETUSER", "monitor", "+slowlog|get"]);
    exporter.reload(&config.replace("seconds: 30", "seconds: 31"));
    exporter.until("all nodes have the counter", |it| it.all(SLOW, &[]).count() == 3);
}

fn has_own_counter(cluster: &Cluster) -> bool {
    cluster.cli(cluster.primary(0), &["INFO"]).contains("slowlog_commands_count")
}

#[test]
fn log_is_read_on_the_connection_of_the_polls_where_connections_are_limited() {
    if !available(&server()) {
        return;
    }

    // Near `maxclients`, the key counts open no connections either.
    let without_probes = "connection_probes: false, stall_pings: false";
    for (maxclients, keys, connections) in [(10_000, without_probes, 6), (20, "", 3)] {
        let shape = Cluster::of(3, 0).conf("slowlog-log-slower-than -1").node_timeout_ms(60_000);
        let cluster = shape.conf(&format!("maxclients {maxclients}")).boot();
        let node = cluster.primary(0);
        let config =
            format!("poll: {{slow_interval: 3s}}\nclusters: [{{name: e2e, seeds: ['{node}'], {keys}}}]");
        let exporter =
            Exporter::with_file_and(&config, &["--poll.interval", "3s", "--poll.timeout", "2900ms"]);
        let connects = "rediscluster_exporter_connects_total";
        let before = exporter.settled(connections).sum(connects, &[]);

        log(node, 3);
        let after =
            exporter.until("3 slow commands", |it| it.find(SLOW, &[("redis_node", node)]) == Some(3.0));
        assert_eq!(after.sum(connects, &[]), before, "{keys}");
    }
}
