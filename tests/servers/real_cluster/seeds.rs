//! Seeds: one is enough, dead ones do no harm, and IPv6 addresses and Unix sockets work.

use common::exporter::Exporter;
use common::real_servers::{
    Cluster, Standalone, available, await_that, field, free_port, has_loopback, server,
};

#[test]
fn cluster_is_found_when_one_of_two_seeds_is_dead() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let dead = format!("127.0.0.1:{}", free_port());

    let exporter = Exporter::start(&[&dead, cluster.primary(1)]);
    let samples =
        exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));
    assert_eq!(samples.value("rediscluster_up", &[]), 1.0);
    assert_eq!(samples.value("rediscluster_slots_covered", &[]), 16384.0);
    for node in cluster.nodes() {
        assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", node)]), 1.0);
    }
}

#[test]
fn cluster_is_found_when_its_seeds_start_later() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    for node in cluster.nodes() {
        cluster.kill(node);
    }

    let mut exporter = Exporter::start(&[cluster.primary(0), cluster.primary(1)]);
    let samples = exporter.fresh();
    assert_eq!(samples.value("rediscluster_up", &[]), 0.0);
    assert_eq!(samples.find("rediscluster_slots_covered", &[]), None);
    for seed in [cluster.primary(0), cluster.primary(1)] {
        let labels = [("redis_node", seed), ("error", "connect")];
        assert_eq!(samples.value("rediscluster_node_ask_error", &labels), 1.0);
    }
    assert!(exporter.lives());

    for node in cluster.nodes() {
        cluster.start(node);
    }
    let samples =
        exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));
    assert_eq!(samples.value("rediscluster_slots_covered", &[]), 16384.0);
    assert_eq!(samples.value("rediscluster_up", &[]), 1.0);
    assert_eq!(samples.all("rediscluster_node_ask_error", &[]).count(), 0);
}

#[test]
fn stranger_at_the_seed_of_a_dead_node_gets_no_further_password() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let dead = cluster.replica(0);
    let create_user = ["ACL", "SETUSER", "monitor", "on", ">secret", "+@all"];
    cluster.all(&create_user);
    let seeds = [cluster.primary(0), dead];
    let exporter = Exporter::with_file(&format!(
        "poll: {{slow_interval: 1s}}\nclusters: [{{name: a, seeds: {seeds:?}, username: monitor, password: secret}}]"
    ));
    let count_refusals = || {
        exporter.fresh();
        exporter.fresh();
        field(&cluster.cli(dead, &["INFO", "errorstats"]), "errorstat_WRONGPASS")
    };

    cluster.lose_volume(dead);
    for node in cluster.nodes().iter().filter(|node| *node != dead) {
        await_that("the peer has dropped the address", || {
            cluster.cli(node, &["CLUSTER", "NODES"]).contains("noaddr")
        });
    }
    let refusals = count_refusals();
    assert!(refusals.is_some());
    assert_eq!(count_refusals(), refusals);

    cluster.cli(dead, &create_user);
    cluster.meet(dead);
    exporter.until("the new member replies", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));
}

#[test]
fn ipv6_addresses_work() {
    if !available(&server()) {
        return;
    }
    if !has_loopback("::1") {
        return;
    }

    let cluster = Cluster::of(3, 0).host("::1").boot();
    assert!(cluster.primary(0).starts_with("[::1]:"));

    let exporter = Exporter::start(&[cluster.primary(0)]);
    let samples =
        exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));
    for node in cluster.nodes() {
        assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", node)]), 1.0);
    }
}

#[test]
fn cluster_is_found_through_a_unix_socket() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).conf("unixsocket redis.sock").boot();
    let seed = format!("unix://{}", cluster.file(cluster.primary(2), "redis.sock"));

    let exporter = Exporter::start(&[&seed]);
    let samples =
        exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));
    assert_eq!(samples.value("rediscluster_nodes_known", &[]), 3.0);
    for node in cluster.nodes() {
        assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", node)]), 1.0);
    }
}

#[test]
fn server_without_cluster_mode_is_reported() {
    if !available(&server()) {
        return;
    }

    let standalone = Standalone::start();

    let mut exporter = Exporter::start(&[&standalone.address]);
    let samples = exporter.fresh();
    let labels = [("redis_node", standalone.address.as_str()), ("error", "unsupported")];
    assert_eq!(samples.value("rediscluster_node_ask_error", &labels), 1.0);
    assert_eq!(samples.value("rediscluster_node_up", &labels[..1]), 0.0);
    assert!(exporter.log().contains("cluster support disabled"), "{}", exporter.log());
    assert!(exporter.lives());
}

#[test]
fn exits_successfully_on_sigterm() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(1, 0).boot();
    let exporter = Exporter::start(&[cluster.primary(0)]);
    assert!(exporter.terminate().success());
}
