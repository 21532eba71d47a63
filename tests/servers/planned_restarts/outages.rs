//! Stops nodes although the answer is no.

use std::time::{Duration, Instant};

use serde_json::Value as Json;

use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, await_that, id, server};

const NODE_TIMEOUT_MS: u32 = 1500;
/// Longer than a failover takes with [`NODE_TIMEOUT_MS`].
const LONGER_THAN_A_FAILOVER: Duration = Duration::from_secs(8);

/// The reasons against stopping these nodes, as the exporter gives them.
fn reasons(exporter: &Exporter, nodes: &[&str]) -> Vec<String> {
    let query: Vec<String> = nodes.iter().map(|node| format!("node={node}")).collect();
    let path = format!("/api/v1/clusters/{CLUSTER}/ok-to-stop?{}", query.join("&"));
    let response = exporter.get(&path, "").expect("a response");
    let answer: Json = serde_json::from_str(&response.body).expect("JSON");
    assert_eq!(response.code == 409, answer["ok_to_stop"] == "no", "{answer}");
    let reasons = answer["reasons"].as_array().expect("a list").iter();
    reasons.map(|reason| reason["reason"].as_str().expect("a code").to_owned()).collect()
}

/// Whether a key in slot 0 can be written at one of these nodes.
fn is_served(cluster: &Cluster, nodes: &[&str]) -> bool {
    nodes.iter().any(|node| cluster.cli(node, &["SET", "{06S}", "1"]) == "OK")
}

fn boot(conf: &str) -> (Cluster, Exporter) {
    let cluster = Cluster::of(3, 1).conf(conf).node_timeout_ms(NODE_TIMEOUT_MS).boot();
    let exporter = Exporter::start(&[cluster.primary(0)]);
    (cluster, exporter)
}

fn assert_not_served_for(time: Duration, cluster: &Cluster, nodes: &[&str]) {
    let end = Instant::now() + time;
    while Instant::now() < end {
        assert!(!is_served(cluster, nodes), "slot 0 is served\n{}", cluster.status());
        std::thread::sleep(Duration::from_millis(200));
    }
}

#[test]
fn stopped_primary_and_stopped_shard_cost_their_slots() {
    if !available(&server()) {
        return;
    }

    let (cluster, exporter) = boot("appendonly no");
    let shard = [cluster.primary(0), cluster.replica(0)];
    assert!(is_served(&cluster, &shard));

    assert_eq!(reasons(&exporter, &shard[..1]), ["failover_needed"]);
    cluster.kill(shard[0]);
    assert!(!is_served(&cluster, &shard), "the slots have no owner until the failover");
    await_that("the replica takes over", || is_served(&cluster, &shard));

    await_that("the exporter sees the failover", || reasons(&exporter, &shard[1..]) == ["owner_lost"]);
    cluster.kill(shard[1]);
    assert_not_served_for(LONGER_THAN_A_FAILOVER, &cluster, &shard);
}

#[test]
#[ignore = "make long RUN=maintenance"]
fn last_candidate_is_needed_while_its_primary_fails() {
    if !available(&server()) {
        return;
    }

    let (cluster, exporter) = boot("appendonly no");
    let shard = [cluster.primary(0), cluster.replica(0)];

    cluster.kill(shard[0]);
    await_that("peers flag the primary, and the replica has not taken over yet", || {
        reasons(&exporter, &shard[1..]).contains(&"last_candidate".to_owned())
    });

    cluster.kill(shard[1]);
    assert_not_served_for(LONGER_THAN_A_FAILOVER, &cluster, &shard);
}

#[test]
#[ignore = "make long RUN=maintenance"]
fn without_quorum_no_replica_takes_over() {
    if !available(&server()) {
        return;
    }

    let (cluster, exporter) = boot("appendonly no");
    let stopped = [cluster.primary(0), cluster.primary(1)];
    let expected = ["failover_needed", "failover_needed", "quorum_lost"];
    assert_eq!(reasons(&exporter, &stopped), expected);

    for node in &stopped {
        cluster.kill(node);
    }
    assert_not_served_for(LONGER_THAN_A_FAILOVER, &cluster, &[cluster.replica(0)]);
}

#[test]
#[ignore = "make long RUN=maintenance"]
fn primary_with_too_few_replicas_refuses_writes() {
    if !available(&server()) {
        return;
    }

    let (cluster, exporter) = boot("min-replicas-to-write 1");
    assert_eq!(reasons(&exporter, &[cluster.replica(0)]), ["writes_refused"]);

    cluster.kill(cluster.replica(0));
    await_that("writes are refused", || {
        cluster.cli(cluster.primary(0), &["SET", "{06S}", "1"]).starts_with("NOREPLICAS")
    });
}

#[test]
#[ignore = "make long RUN=maintenance"]
fn migration_breaks_off_when_its_source_stops() {
    if !available(&server()) {
        return;
    }

    let (cluster, exporter) = boot("appendonly no");
    let source = cluster.primary(0);
    let target = cluster.primary(1);

    assert_eq!(cluster.cli(target, &["CLUSTER", "SETSLOT", "0", "IMPORTING", &id(&cluster, source)]), "OK");
    assert_eq!(cluster.cli(source, &["CLUSTER", "SETSLOT", "0", "MIGRATING", &id(&cluster, target)]), "OK");
    await_that("the exporter sees the migration", || {
        reasons(&exporter, &[source]) == ["failover_needed", "migration_open"]
    });

    cluster.kill(source);
    let new_owner = cluster.replica(0);
    await_that("the replica takes over", || {
        cluster.cli(new_owner, &["INFO", "replication"]).contains("role:master")
    });

    // The target still waits for keys, and the new owner does not send them. From Valkey 8 on replicas know open slots.
    let own_line = |node| cluster.myself(node).join(" ");
    assert!(own_line(target).contains("[0-<-"), "{}", own_line(target));
    let goes_on = own_line(new_owner).contains("[0->-");
    assert!(!goes_on || server().contains("valkey"), "{}", own_line(new_owner));
}
