//! Planned operations, and a healthy cluster with and without load: nobody may be alerted.

use std::process::Command;
use std::time::Duration;

use super::load::LoadGenerator;
use super::measurement::{AllowedP1, evidence};
use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::{DEFAULTS, WatchedClusters, exporter_config};
use common::real_servers::id;
use common::real_servers::{Cluster, await_that};

/// Findings that are true for some seconds when a primary restarts without a failover. Its slots are unavailable until it
/// has loaded its data. Then it replies CLUSTERDOWN for two more seconds, in which it could learn of a failover. This
/// ends long before an alert fires.
const WITHOUT_HANDOVER: [AllowedP1; 2] = [
    ("slots_uncovered", |finding| {
        ["owner_loading", "owner_unreachable"].contains(&&*evidence(finding, "reason"))
    }),
    REFUSED_AFTER_RESTART,
];

/// A restarted node refuses clients with CLUSTERDOWN until it has heard from its peers: for some seconds on a busy host. The
/// alert waits for a minute.
const REFUSED_AFTER_RESTART: AllowedP1 = ("commands_refused", |finding| {
    let refused = evidence(finding, "refused");
    refused.contains("CLUSTERDOWN") && !refused.contains(',')
});

/// Plays the operations while a client writes. The nodes save their data, or a primary that restarts without a handover would
/// lose it.
pub(crate) fn under_load(table: &Results) {
    let cluster = Cluster::of(3, 1).conf("appendonly yes").node_timeout_ms(5000).boot();
    let load = LoadGenerator::start(cluster.nodes());
    play_operations(cluster, table, "under load");
    drop(load);
}

/// Plays the operations on a cluster without any keys.
pub(crate) fn never_written(table: &Results) {
    play_operations(Cluster::of(3, 1).node_timeout_ms(5000).boot(), table, "never written to");
}

/// Whether the full campaign runs.
pub(crate) fn is_full_run() -> bool {
    std::env::var("CAMPAIGN").is_ok_and(|how| how == "full")
}

fn play_operations(mut cluster: Cluster, table: &Results, how: &str) {
    let yaml = exporter_config(&[("e2e", cluster.primary(0))], DEFAULTS);
    let stage = WatchedClusters::with_config(&cluster, &yaml, table);
    let truth = ServerState::of(&[&cluster]);

    let minutes = if how == "under load" { 10 } else { 1 };
    let time = Duration::from_secs(if is_full_run() { 60 * minutes } else { 15 });
    stage.measure(&format!("healthy {how}, {} s", time.as_secs())).assert_no_findings_for(time);

    let act = stage.measure(&format!("planned CLUSTER FAILOVER, {how}"));
    fail_over(&cluster, cluster.replica(0));
    act.assert_no_alerts(|| truth.is_healthy());

    // A replica restarts first, then takes over, so that the old primary can restart.
    let act = stage.measure(&format!("rolling restart, {how}"));
    for at in 0..3 {
        let pair = [cluster.primary(at), cluster.replica(at)];
        let is_first_primary = is_primary(&cluster, pair[0]);
        let (replica, primary) = if is_first_primary { (pair[1], pair[0]) } else { (pair[0], pair[1]) };
        restart(&cluster, replica, &truth);
        fail_over(&cluster, replica);
        restart(&cluster, primary, &truth);
    }
    act.assert_no_alerts_except(&[REFUSED_AFTER_RESTART], || truth.is_healthy());

    let act = stage.measure(&format!("restart of one after the other, primaries too, {how}"));
    for node in cluster.nodes() {
        restart(&cluster, node, &truth);
    }
    act.assert_no_alerts_except(&WITHOUT_HANDOVER, || truth.is_healthy());

    let primaries =
        || -> Vec<&String> { cluster.nodes().iter().filter(|node| is_primary(&cluster, node)).collect() };
    let act = stage.measure(&format!("reshard of 1000 slots, {how}"));
    let from = id(&cluster, primaries()[0]);
    let to = id(&cluster, primaries()[1]);
    let ends = ["--cluster-from", &from, "--cluster-to", &to];
    run_cluster_manager(
        &[&["reshard", primaries()[0]], &ends[..], &["--cluster-slots", "1000", "--cluster-yes"]].concat(),
    );
    act.assert_no_alerts(|| truth.is_healthy());

    let act = stage.measure(&format!("rebalance, {how}"));
    run_cluster_manager(&["rebalance", primaries()[0]]);
    act.assert_no_alerts(|| truth.is_healthy());

    let act = stage.measure(&format!("node added and removed, {how}"));
    let first = cluster.nodes()[0].clone();
    let new = cluster.add();
    cluster.meet(&new);
    let with_it = ServerState::of(&[&cluster]);
    await_that("all nodes know it", || with_it.is_healthy());
    run_cluster_manager(&["del-node", &first, &id(&cluster, &new)]);
    cluster.kill(&new);
    act.assert_no_alerts(|| truth.is_healthy());
}

fn is_primary(cluster: &Cluster, node: &str) -> bool {
    cluster.cli(node, &["INFO", "replication"]).contains("role:master")
}

fn fail_over(cluster: &Cluster, candidate: &str) {
    assert_eq!(cluster.cli(candidate, &["CLUSTER", "FAILOVER"]), "OK");
    let log = || std::fs::read_to_string(cluster.file(candidate, "log")).unwrap_or_default();
    let end = std::time::Instant::now() + Duration::from_secs(20);
    while !is_primary(cluster, candidate) {
        assert!(std::time::Instant::now() < end, "no failover: {}\n{}", log(), cluster.status());
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn restart(cluster: &Cluster, node: &str, truth: &ServerState) {
    cluster.kill(node);
    cluster.start(node);
    await_that("the cluster is healthy", || truth.is_healthy());
}

/// Runs `redis-cli --cluster …`.
fn run_cluster_manager(words: &[&str]) {
    let cli = std::env::var("RCE_CLI").unwrap_or_else(|_| "redis-cli".into());
    let output =
        Command::new("timeout").arg("180").arg(cli).arg("--cluster").args(words).output().expect("redis-cli");
    assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stdout));
}
