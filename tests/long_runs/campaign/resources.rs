//! Memory, persistence, connections, settings and permissions.

use std::net::TcpStream;
use std::time::Duration;

use super::load::write_bytes;
use super::measurement::{Subject, evidence};
use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::{LIMITS, WatchedClusters, exporter_config};
use common::real_servers::Cluster;
use common::real_servers::set;

/// Polls until a fluctuating value is reported: six in a row must show it, and the first may have begun too early.
const POLLS_TO_CONFIRM: usize = 7;

pub(crate) fn scenario(table: &Results) {
    let cluster = Cluster::of(3, 0).node_timeout_ms(3000).boot();
    let truth = ServerState::of(&[&cluster]);
    let first = cluster.primary(0);
    let second = cluster.primary(1);
    write_bytes(first, 30_000_000, 3000);
    let stage = WatchedClusters::watch_healthy(&cluster, table);

    stage
        .measure("empty nodes, whose fragmentation ratio is high")
        .assert_no_findings_for(Duration::from_secs(3));

    let everywhere = |name: &str, value: &str| {
        for node in cluster.nodes() {
            set(&cluster, node, name, value);
        }
    };
    let is_set = |node: &str, name: &str, value: &str| {
        cluster.cli(node, &["CONFIG", "GET", name]).lines().nth(1) == Some(value)
    };

    let used = cluster.number(first, &["INFO", "memory"], "used_memory");
    let limit = format!("{:.0}", used / 0.9);
    let mut act = stage.measure("memory above 80 % with noeviction");
    everywhere("maxmemory", &limit);
    act.wait_until_visible(|| is_set(first, "maxmemory", &limit));
    let finding = act.expect_finding("memory_exhaustion", Subject::Node(first));
    assert_eq!(evidence(&finding, "policy"), "noeviction");
    assert_eq!(evidence(&finding, "maxmemory"), format_mb(&limit));
    act.allow("config_drift", "the settings change on one node after the other");

    act.mark_repaired();
    everywhere("maxmemory-policy", "allkeys-lru");
    act.expect_clear(|| truth.is_healthy());

    stage.measure("memory above 80 % with allkeys-lru").assert_no_findings_for(Duration::from_secs(3));

    let mut act = stage.measure("memory limit removed");
    // In the other order, the fault would return for a moment, and a finding that returns stays open for a minute.
    everywhere("maxmemory", "0");
    everywhere("maxmemory-policy", "noeviction");
    act.allow("config_drift", "the settings change on one node after the other");
    act.mark_repaired();
    act.expect_clear(|| truth.is_healthy());

    // A directory at the path of the dump makes it fail.
    let mut act = stage.measure("bgsave failing");
    let dump = cluster.file(second, "dump.rdb");
    std::fs::create_dir(&dump).expect("a directory");
    cluster.cli(second, &["BGSAVE"]);
    let saved = || truth.info(second, "rdb_last_bgsave_status");
    act.wait_until_visible(|| saved().as_deref() == Some("err"));
    let finding = act.expect_finding("persistence_failing", Subject::Node(second));
    assert_eq!(evidence(&finding, "failed"), "RDB save");

    act.mark_repaired();
    std::fs::remove_dir(&dump).expect("removed");
    cluster.cli(second, &["BGSAVE"]);
    act.expect_clear(|| saved().as_deref() == Some("ok"));

    let mut act = stage.measure("maxclients nearly reached");
    set(&cluster, second, "maxclients", "60");
    let clients: Vec<_> = (0..50).map(|_| TcpStream::connect(second).expect("connect")).collect();
    let connected = || truth.info(second, "connected_clients").and_then(|count| count.parse::<u32>().ok());
    act.wait_until_visible(|| connected().is_some_and(|count| count >= 50));
    let finding = act.expect_finding_within(POLLS_TO_CONFIRM, "clients_near_limit", Subject::Node(second));
    assert_eq!(evidence(&finding, "maxclients"), "60");
    act.allow("nodes_differ", "its replica has the old limit");

    act.mark_repaired();
    drop(clients);
    set(&cluster, second, "maxclients", "10000");
    act.expect_clear(|| connected().is_some_and(|count| count < 20));

    let mut act = stage.measure("a setting differs on one node");
    set(&cluster, second, "stop-writes-on-bgsave-error", "no");
    act.wait_until_visible(|| is_set(second, "stop-writes-on-bgsave-error", "no"));
    let finding = act.expect_finding("config_drift", Subject::Node(second));
    assert!(evidence(&finding, "settings").contains("stop-writes-on-bgsave-error"), "{finding:#?}");

    act.mark_repaired();
    set(&cluster, second, "stop-writes-on-bgsave-error", "yes");
    act.expect_clear(|| is_set(second, "stop-writes-on-bgsave-error", "yes"));
    drop(stage);

    let few =
        ["ACL", "SETUSER", "mon", "on", ">pw", "-@all", "+ping", "+info", "+cluster|info", "+cluster|nodes"];
    cluster.all(&few);
    let yaml = exporter_config(&[("e2e", &format!("redis://mon:pw@{first}"))], LIMITS);
    play_missing_permissions(&cluster, &truth, &yaml, table);
}

/// Formats bytes like evidence does.
fn format_mb(bytes: &str) -> String {
    format!("{:.1} MB", bytes.parse::<f64>().expect("a number") / 1e6)
}

/// Plays missing permissions: first optional ones, then a required one.
fn play_missing_permissions(cluster: &Cluster, truth: &ServerState, yaml: &str, table: &Results) {
    let stage = WatchedClusters::watch(yaml, table);
    stage.measure("an ACL hides CONFIG and more").expect_clear(|| truth.is_healthy());

    let mut act = stage.measure("an ACL hides CLUSTER");
    cluster.all(&["ACL", "SETUSER", "mon", "-cluster"]);
    act.wait_until_visible(|| true);
    act.expect_finding("view_incomplete", Subject::Whole);
    act.mark_repaired();
    cluster.all(&["ACL", "SETUSER", "mon", "+cluster"]);
    act.expect_clear(|| truth.is_healthy());
}
