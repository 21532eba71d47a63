//! The PINGs between polls meet the stalls of real servers, and are no requests.

use std::thread::sleep;
use std::time::Duration;

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, field, server};

const PINGS: &str = "rediscluster_node_ping_seconds";
const STALLS: &str = "rediscluster_node_stalls_total";
/// An interval and a timeout with which only the first poll happens.
const ONE_POLL: [&str; 2] = ["1h", "1m"];

fn watch(node: &str, pace: [&str; 2], keys: &str) -> Exporter {
    watch_all(node, pace, keys, 3)
}

fn watch_all(node: &str, [interval, timeout]: [&str; 2], keys: &str, nodes: usize) -> Exporter {
    let config = format!("clusters: [{{name: e2e, seeds: ['{node}'], {keys}}}]");
    let exporter =
        Exporter::with_file_and(&config, &["--poll.interval", interval, "--poll.timeout", timeout]);
    exporter.until("stalls are counted", |it| it.all(STALLS, &[]).count() == nodes);
    exporter
}

fn count_pings(cluster: &Cluster, node: &str) -> u64 {
    let line = field(&cluster.cli(node, &["INFO", "commandstats"]), "cmdstat_ping").unwrap_or_default();
    line.split(['=', ',']).nth(1).map_or(0, |calls| calls.parse().unwrap())
}

#[test]
fn short_freezes_of_a_server_are_stalls_and_those_of_the_exporter_are_not() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).node_timeout_ms(60_000).boot();
    let node = cluster.primary(0);
    let exporter = watch(node, ["5s", "4s"], "");
    let labels = [("redis_node", node)];

    exporter.signal("STOP");
    sleep(Duration::from_secs(20));
    exporter.signal("CONT");
    assert!(exporter.fresh().value("rediscluster_node_stalled_seconds_total", &labels) < 15.0);

    await_that("the freezes are a finding", || {
        cluster.stop(node);
        sleep(Duration::from_millis(800));
        cluster.resume(node);
        sleep(Duration::from_millis(500));
        exporter.get("/api/v1/clusters", "").is_some_and(|it| it.body.contains("so check its host"))
    });
    let all = exporter
        .until("the stalls are exported", |it| it.find(STALLS, &labels).is_some_and(|stalls| stalls >= 5.0));
    assert_eq!(all.value("rediscluster_node_requests_total", &labels), 0.0);
}

#[test]
fn long_stall_counts_for_each_ping_that_was_due_and_a_stopped_exporter_for_none() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).node_timeout_ms(60_000).boot();
    let node = cluster.primary(0);
    let labels = [("redis_node", node)];
    let exporter = watch_all(node, ["1s", "900ms"], "", 6);
    exporter.until("only the primaries are timed", |it| it.all(&format!("{PINGS}_count"), &[]).count() == 3);

    // The exporter stops while a reply is missing, and reads that reply seconds after its arrival.
    cluster.stop(node);
    sleep(Duration::from_millis(300));
    exporter.signal("STOP");
    cluster.resume(node);
    sleep(Duration::from_secs(7));
    exporter.signal("CONT");
    exporter.fresh();
    assert_eq!(exporter.fresh().count_above(PINGS, &labels, "5"), 0.0);

    // Polls time out in this stall, and replace the connection.
    cluster.stop(node);
    sleep(Duration::from_secs(9));
    cluster.resume(node);
    let samples = exporter.until("the stall is counted", |it| it.count_above(PINGS, &labels, "5") > 0.0);
    assert!(samples.count_above(PINGS, &labels, "5") >= 10.0);
    assert!(samples.count_above(PINGS, &labels, "1") >= 25.0);
    assert_eq!(samples.count_above(PINGS, &[("redis_node", cluster.primary(1))], "5"), 0.0);
}

#[test]
fn long_stall_counts_in_full_on_a_node_that_gets_no_further_connections() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).node_timeout_ms(60_000).conf("maxclients 20").boot();
    let node = cluster.primary(0);
    let labels = [("redis_node", node)];
    let exporter = watch(node, ["3s", "900ms"], "");
    exporter.until("the PINGs are timed", |it| it.all(&format!("{PINGS}_count"), &[]).count() == 3);

    cluster.stop(node);
    sleep(Duration::from_secs(9));
    cluster.resume(node);

    let samples = exporter.until("the stall is counted", |it| it.count_above(PINGS, &labels, "5") > 0.0);
    assert!(samples.count_above(PINGS, &labels, "1") >= 25.0);
}

#[test]
fn pings_use_the_connection_of_the_polls_and_stop_at_an_error() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).node_timeout_ms(60_000).boot();
    let node = cluster.primary(0);
    let _exporter = watch(node, ONE_POLL, "");
    let before = count_pings(&cluster, node);
    await_that("PINGs arrive without a poll", || count_pings(&cluster, node) > before + 20);

    // A late reply on a busy machine opens up to three more connections.
    await_that("one connection is in use", || {
        let clients = cluster.cli(node, &["CLIENT", "LIST"]);
        let in_use = clients.lines().filter(|it| it.contains(" idle=0 ") && it.contains("exporter"));
        in_use.count() == 1
    });

    cluster.cli(node, &["ACL", "SETUSER", "default", "-ping"]);
    let denials = || field(&cluster.cli(node, &["INFO"]), "errorstat_NOPERM");
    await_that("a PING is denied", || denials().is_some());
    sleep(Duration::from_secs(2));
    assert_eq!(denials().unwrap(), "count=1");
}

#[test]
fn pings_are_off_by_the_setting_and_where_they_cost_money() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).node_timeout_ms(60_000).boot();
    let node = cluster.primary(0);
    for keys in ["stall_pings: false", "service: elasticache_serverless"] {
        let _exporter = watch(node, ONE_POLL, keys);
        await_that("the key count has ended, and no PING follows", || {
            let before = count_pings(&cluster, node);
            sleep(Duration::from_secs(3));
            count_pings(&cluster, node) == before
        });
    }
}

#[test]
fn further_connections_leave_the_last_places_to_clients() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).node_timeout_ms(60_000).boot();
    let node = cluster.primary(0);
    let exporter = watch(node, ["5s", "4s"], "connection_probes: false");
    let count_open = || cluster.cli(node, &["CLIENT", "LIST"]).matches("name=redis-cluster-exporter").count();
    let freeze = || {
        cluster.stop(node);
        sleep(Duration::from_secs(1));
        cluster.resume(node);
    };

    await_that("a node with room gets further connections", || {
        freeze();
        count_open() >= 3
    });

    cluster.cli(node, &["CONFIG", "SET", "maxclients", "20"]);
    await_that("they are closed", || count_open() == 1);

    let count_received = || cluster.number(node, &["INFO", "stats"], "total_connections_received");
    await_that("only redis-cli connects around a stall", || {
        let before = count_received();
        freeze();
        exporter.fresh();
        count_received() == before + 1.0
    });
}
