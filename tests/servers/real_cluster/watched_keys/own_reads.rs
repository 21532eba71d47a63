//! The reads of watched keys are no traffic of an application.

use super::{LENGTH, set_slow_interval, start_exporter, write_config};
use crate::real_cluster::denied_settings::{create_user, seed};
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, server};
use common::samples::Samples;
use common::streams::fill_stream;

const REQUESTS: &str = "rediscluster_node_requests_total";
const HITS: &str = "rediscluster_node_keyspace_hits_total";
const MISSES: &str = "rediscluster_node_keyspace_misses_total";

/// Starts an exporter that reads INFO commandstats in each poll, so that its counts are exact at once.
fn start_exact_exporter(node: &str, keys: &[&str]) -> Exporter {
    Exporter::with_file(&set_slow_interval(&write_config(node, keys), "1s"))
}

fn await_polls(exporter: &Exporter, polls: usize) -> Samples {
    for _ in 1..polls {
        exporter.fresh();
    }
    exporter.fresh()
}

#[test]
fn only_the_commands_of_an_application_count_also_if_they_are_the_same() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    fill_stream(&cluster, node, "orders");
    cluster.cli(node, &["RPUSH", "celery", "a"]);

    let exporter = start_exact_exporter(node, &["orders", "celery", "missing"]);
    let count = |samples: &Samples| [REQUESTS, HITS, MISSES].map(|name| samples.value(name, &[]));
    assert_eq!(count(&await_polls(&exporter, 4)), [0.0; 3]);

    cluster.cli(node, &["-r", "7", "LLEN", "celery"]);
    cluster.cli(node, &["-r", "3", "TYPE", "missing"]);
    assert_eq!(count(&await_polls(&exporter, 3)), [10.0, 7.0, 3.0]);

    // The exporter's next read of the length gets an error.
    let errors = exporter.scrape().value("rediscluster_node_error_replies_total", &[]);
    cluster.cli(node, &["SET", "orders", "text"]);
    let samples = await_polls(&exporter, 3);
    assert!(cluster.cli(node, &["INFO", "errorstats"]).contains("errorstat_WRONGTYPE"));
    assert_eq!(count(&samples), [11.0, 7.0, 3.0]);
    assert_eq!(samples.value("rediscluster_node_error_replies_total", &[]), errors);
    assert_eq!(samples.value("rediscluster_node_requests_failed_total", &[]), 0.0);

    assert_eq!(cluster.cli(node, &["CONFIG", "RESETSTAT"]), "OK");
    let after_reset = count(&await_polls(&exporter, 2));
    assert_eq!(count(&await_polls(&exporter, 3)), after_reset);
}

#[test]
fn reads_of_a_second_exporter_are_no_requests() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    fill_stream(&cluster, node, "orders");

    let pair = [
        start_exact_exporter(node, &["orders", "missing"]),
        start_exact_exporter(node, &["orders", "missing"]),
    ];
    await_polls(&pair[1], 2);

    cluster.cli(node, &["-r", "5", "XLEN", "orders"]);
    for exporter in &pair {
        let samples = await_polls(exporter, 3);
        assert_eq!(samples.all(LENGTH, &[]).count(), 2);
        assert_eq!(samples.value(REQUESTS, &[]), 5.0);
    }
}

#[test]
fn reads_do_not_make_a_key_look_used() {
    if !available("valkey-9") {
        return;
    }
    let cluster = Cluster::of(1, 0).conf("maxmemory-policy allkeys-lfu").conf("lfu-log-factor 0").boot();
    let node = cluster.primary(0);
    cluster.kill(node);
    cluster.start_program(node, "valkey-9");
    await_that("the node serves", || cluster.cli(node, &["CLUSTER", "INFO"]).contains("cluster_state:ok"));

    fill_stream(&cluster, node, "orders");
    let read_frequency = || cluster.cli(node, &["OBJECT", "FREQ", "orders"]).parse::<u32>().unwrap();
    let before = read_frequency();

    let exporter = start_exporter(&cluster, &["orders"]);
    await_polls(&exporter, 3);
    assert!(read_frequency() <= before);
}

#[test]
fn errors_of_an_earlier_run_are_in_no_counter() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    let fail = || cluster.cli(node, &["XPENDING", "orders", "gone", "-", "+", "1"]);
    let count = |samples: &Samples| samples.find("rediscluster_node_errors_total", &[("error", "NOGROUP")]);

    fail();

    let exporter = start_exact_exporter(node, &["orders"]);
    assert_eq!(count(&await_polls(&exporter, 2)), None);

    fail();
    assert_eq!(count(&await_polls(&exporter, 2)), Some(1.0));
}

#[test]
fn denied_reads_of_a_second_exporter_are_no_failed_requests() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    create_user(&cluster, true);
    cluster.all(&["ACL", "SETUSER", "monitor", "+type"]);

    let names = Vec::from_iter((0..200).map(|number| format!("queue:{number}")));
    let keys = Vec::from_iter(names.iter().map(String::as_str));
    let witnesses = [start_exact_exporter(node, &["orders"]), start_exact_exporter(node, &[])];
    for witness in &witnesses {
        await_polls(witness, 2);
    }

    let denied = start_exact_exporter(&seed(&cluster), &keys);
    await_polls(&denied, 3);

    assert!(cluster.cli(node, &["INFO", "errorstats"]).contains("errorstat_NOPERM"));
    for exporter in witnesses.iter().chain([&denied]) {
        assert_eq!(await_polls(exporter, 2).value("rediscluster_node_requests_failed_total", &[]), 0.0);
    }
}
