//! Flushes of a real primary with a replica.

use serde_json::Value;

use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, await_that, server};

/// Command and number of keys of each flush in the events, newest first.
fn list_flushes(exporter: &Exporter) -> Vec<String> {
    let response = exporter.get(&format!("/api/v1/clusters/{CLUSTER}/events"), "").unwrap();
    let json: Value = serde_json::from_str(&response.body).unwrap();
    let flushes = json["events"].as_array().unwrap().iter().filter(|event| event["kind"] == "keys_flushed");
    flushes.map(|event| format!("{} {}", event["command"].as_str().unwrap_or("?"), event["keys"])).collect()
}

#[test]
fn each_flush_is_one_event_despite_refills_and_resets() {
    if !available(&server()) {
        return;
    }

    const FILL: &str = "for i = 1, 200 do redis.call('SET', '{a}' .. i, i) end";
    let cluster = Cluster::of(1, 1).boot();
    let node = cluster.primary(0);
    let run = |script: &str| cluster.cli(node, &["EVAL", script, "1", "{a}"]);
    run(FILL);

    let exporter = Exporter::start(&[node]);
    exporter.fresh();

    run(&format!("redis.call('FLUSHDB') {FILL}"));
    exporter
        .until("it fires", |it| it.value("rediscluster_check_firing", &[("check", "keys_flushed")]) == 1.0);

    cluster.all(&["CONFIG", "RESETSTAT"]);
    exporter.fresh();
    cluster.cli(node, &["FLUSHALL"]);
    await_that("the second flush is seen", || list_flushes(&exporter).len() >= 2);

    cluster.cli(node, &["FLUSHALL"]);
    for _ in 0..2 {
        exporter.fresh();
    }

    assert_eq!(list_flushes(&exporter), ["FLUSHALL 200", "FLUSHDB 200"]);
    assert!(exporter.get(&format!("/clusters/{CLUSTER}"), "").unwrap().body.contains("lost 200 keys to"));

    let log = exporter.log();
    let logged = log.lines().filter(|line| line.contains("event=keys_flushed") && line.contains("keys=200"));
    assert_eq!(logged.count(), 2, "{log}");
}
