//! Addresses that pass to other nodes: a node is identified by its id, the cluster by its seeds.

use std::net::TcpListener;

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, id, server};
use common::samples::Samples;
use common::tcp_relay::Relay;

fn configuration(clusters: &[(&str, &[&str])]) -> String {
    // Connections to seeds are only closed between slow polls.
    let mut yaml = "poll: { slow_interval: 2s }\nclusters:\n".to_owned();
    for (name, seeds) in clusters {
        yaml += &format!("  - {{ name: {name}, seeds: {seeds:?} }}\n");
    }
    yaml
}

fn is_firing(samples: &Samples, cluster: &str, check: &str) -> bool {
    let labels = [("redis_cluster", cluster), ("check", check)];
    samples.value("rediscluster_check_firing", &labels) == 1.0
}

/// Codes of the P1 checks that fire for a cluster.
fn firing_p1_checks(samples: &Samples, cluster: &str) -> Vec<String> {
    let labels = [("redis_cluster", cluster), ("severity", "P1")];
    let firing = samples.all("rediscluster_check_firing", &labels).filter(|(_, value)| *value == 1.0);
    firing.map(|(labels, _)| labels["check"].clone()).collect()
}

fn known_nodes(samples: &Samples, cluster: &str) -> Option<f64> {
    samples.find("rediscluster_nodes_known", &[("redis_cluster", cluster)])
}

/// Gives the address of a dead node of `ours`, whose files are gone, to a node of `other`.
fn reuse_address(ours: &Cluster, dead: &str, other: &Cluster, moved: &str) {
    ours.kill(dead);
    other.kill(moved);
    ours.exchange_identity(dead, other, moved);
    ours.start(dead);

    let moved = id(ours, dead);
    await_that("its own cluster has found it at the new address", || {
        let mut living = other.nodes().iter().filter(|node| other.cli(node, &["PING"]) == "PONG");
        let is_found =
            |line: &str| line.starts_with(&moved) && line.contains(dead) && line.contains(" connected");
        living.all(|node| other.cli(node, &["CLUSTER", "NODES"]).lines().any(is_found))
    });
}

#[test]
fn address_of_a_dead_replica_given_to_another_cluster_does_not_page() {
    if !available(&server()) {
        return;
    }

    let ours = Cluster::of(3, 1).boot();
    let other = Cluster::of(3, 1).boot();
    let dead = ours.replica(2).to_owned();
    // The test runs with and without the other cluster in the configuration.
    let yaml = configuration(&[("ours", &[ours.primary(0), &dead]), ("other", &[other.primary(0)])]);
    let exporter = Exporter::with_file(&yaml);
    let alone = Exporter::with_file(&configuration(&[("ours", &[ours.primary(0)])]));
    exporter.until("all are known", |s| {
        known_nodes(s, "ours") == Some(6.0) && known_nodes(s, "other") == Some(6.0)
    });

    reuse_address(&ours, &dead, &other, other.replica(2));
    exporter.until("the seed is reported", |s| is_firing(s, "ours", "seeds_disagree"));

    for exporter in [&exporter, &alone] {
        for _ in 0..4 {
            let samples = exporter.fresh();
            assert_eq!(known_nodes(&samples, "ours"), Some(6.0));
            assert_eq!(firing_p1_checks(&samples, "ours"), Vec::<String>::new());
        }
    }

    let samples = exporter.fresh();
    assert_eq!(known_nodes(&samples, "other"), Some(6.0));
    assert_eq!(firing_p1_checks(&samples, "other"), Vec::<String>::new());
}

#[test]
fn new_cluster_behind_a_load_balancer_is_watched_and_does_not_page() {
    if !available(&server()) {
        return;
    }

    let blue = Cluster::of(3, 0).boot();
    let green = Cluster::of(3, 1).boot();
    let balancer = Relay::new(TcpListener::bind("127.0.0.1:0").expect("bind"), blue.primary(0));
    let exporter = Exporter::with_file(&configuration(&[("shop", &[&balancer.address])]));
    exporter.until("the old cluster is watched", |s| known_nodes(s, "shop") == Some(3.0));

    balancer.lead_to(green.primary(1));
    let samples = exporter.until("the new cluster is watched", |s| known_nodes(s, "shop") == Some(6.0));

    assert_eq!(firing_p1_checks(&samples, "shop"), Vec::<String>::new());
    let replaced = [("kind", "cluster_replaced")];
    assert_eq!(samples.value("rediscluster_topology_changes_total", &replaced), 1.0);

    let samples = exporter.fresh();
    assert_eq!(firing_p1_checks(&samples, "shop"), Vec::<String>::new());
    assert_eq!(samples.sum("rediscluster_topology_changes_total", &[]), 1.0);
    assert_eq!(exporter.log().matches("the seeds lead to another cluster").count(), 1);
}

#[test]
fn replaced_node_is_a_member_after_it_has_joined_again() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).node_timeout_ms(2000).boot();
    let replaced = cluster.replica(2).to_owned();
    let primary = id(&cluster, cluster.primary(2));
    let exporter = Exporter::start(&[cluster.primary(0), &replaced]);
    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));

    let old = id(&cluster, &replaced);
    cluster.kill(&replaced);
    cluster.erase(&replaced);
    cluster.start(&replaced);

    let samples =
        exporter.until("one node is missing", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(5.0));
    assert_eq!(samples.find("rediscluster_nodes_known", &[]), Some(6.0));

    cluster.meet(&replaced);
    await_that("it follows its primary again", || {
        cluster.cli(&replaced, &["CLUSTER", "REPLICATE", &primary]) == "OK"
    });
    for node in cluster.nodes().iter().filter(|node| **node != replaced) {
        await_that("the old id is forgotten", || {
            let reply = cluster.cli(node, &["CLUSTER", "FORGET", &old]);
            reply == "OK" || reply.contains("Unknown node")
        });
    }

    let samples = exporter.until("all are back", |s| {
        s.find("rediscluster_nodes_reachable", &[]) == Some(6.0)
            && s.find("rediscluster_nodes_known", &[]) == Some(6.0)
    });
    let labels = [("redis_node", replaced.as_str())];
    assert_eq!(samples.label("rediscluster_node_info", &labels, "node_id"), id(&cluster, &replaced));
    assert_eq!(firing_p1_checks(&samples, "e2e"), Vec::<String>::new());
}

#[test]
fn nodes_keep_their_identity_when_they_exchange_addresses() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).node_timeout_ms(30_000).boot();
    let one = cluster.primary(0);
    let two = cluster.primary(1);
    let ids = [id(&cluster, one), id(&cluster, two)];
    let exporter = Exporter::start(&[cluster.primary(2)]);
    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));

    cluster.kill(one);
    cluster.kill(two);
    cluster.exchange_identity(one, &cluster, two);
    cluster.start(one);
    cluster.start(two);
    assert_eq!([id(&cluster, two), id(&cluster, one)], ids);

    let samples = exporter
        .until("both reply with their own ids", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));
    assert_eq!(samples.value("rediscluster_nodes_known", &[]), 3.0);

    let has_no_address = |viewer: &str| cluster.cli(viewer, &["CLUSTER", "NODES"]).contains("noaddr");
    let is_lost = || has_no_address(one) || has_no_address(two);
    // Each still pings the other's old address, where it now finds itself.
    await_that("they have lost each other's address", is_lost);
    // Valkey 9 finds the address again after a moment; Redis does not.
    exporter.until("it is reported", |s| is_firing(s, "e2e", "address_lost") || !is_lost());

    for (peer, lost) in [(one, two), (two, one)] {
        let (host, port) = lost.rsplit_once(':').expect("host:port");
        let bus = cluster.cli(lost, &["CONFIG", "GET", "cluster-port"]);
        let bus_port = bus.lines().nth(1).expect("a value");
        assert_eq!(cluster.cli(peer, &["CLUSTER", "MEET", host, port, bus_port]), "OK");
    }

    exporter.until("the first step of the runbook fixes it", |s| !is_firing(s, "e2e", "address_lost"));
    assert!(!is_lost());
}

#[test]
fn nodes_without_a_cluster_page_only_if_they_had_slots() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let seeds: Vec<&str> = cluster.nodes().iter().map(String::as_str).collect();
    let exporter = Exporter::start(&seeds);
    exporter.until("it is watched", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));

    for node in cluster.nodes() {
        assert_eq!(cluster.cli(node, &["CLUSTER", "RESET", "HARD"]), "OK");
    }

    for (exporter, check, paging) in [
        (exporter, "slots_uncovered", &["slots_uncovered"][..]),
        (Exporter::start(&seeds), "cluster_not_formed", &[]),
    ] {
        // A poll between two resets still knows nodes.
        let samples = exporter.until(&format!("{check} fires"), |s| {
            is_firing(s, "e2e", check) && s.find("rediscluster_nodes_known", &[]) == Some(0.0)
        });
        assert_eq!(firing_p1_checks(&samples, "e2e"), paging);
        assert_eq!(samples.value("rediscluster_up", &[]), 1.0);
    }
}

#[test]
fn slots_are_uncovered_when_the_address_of_their_primary_passes_to_another_cluster() {
    if !available(&server()) {
        return;
    }

    // The node timeout is long enough that no peer has flagged the primary yet.
    let ours = Cluster::of(3, 1).node_timeout_ms(15_000).boot();
    let other = Cluster::of(3, 1).boot();
    let dead = ours.primary(0).to_owned();
    let exporter = Exporter::with_file(&configuration(&[("ours", &[&dead])]));
    exporter.until("all are known", |s| known_nodes(s, "ours") == Some(6.0));

    reuse_address(&ours, &dead, &other, other.replica(2));
    let samples = exporter.until("its slots are uncovered", |s| is_firing(s, "ours", "slots_uncovered"));
    assert_eq!(samples.value("rediscluster_slots_uncovered", &[("reason", "owner_gone")]), 5461.0);
    assert_eq!(firing_p1_checks(&samples, "ours"), ["slots_uncovered"]);

    // A poll in which the seed did not reply cannot show whose it is, so this waits.
    exporter.until("its only seed belongs to the other cluster", |s| is_firing(s, "ours", "seeds_disagree"));
    assert_eq!(known_nodes(&exporter.fresh(), "ours"), Some(6.0));
}
