//! The load of real shards, their errors by code, and a changed setting.

use serde_json::Value;

use super::command_totals::start_exact_exporter;
use super::denied_settings::run;
use common::application::Application;
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, await_that, server, set};

fn read_shard(exporter: &Exporter) -> Value {
    let response = exporter.get(&format!("/api/v1/clusters/{CLUSTER}/load"), "").unwrap();
    serde_json::from_str::<Value>(&response.body).unwrap()["shards"][0].take()
}

#[test]
fn page_json_and_check_name_a_costly_command_on_a_replica_and_the_waits() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(1, 1).boot();
    let _writer = Application::start(cluster.primary(0), &[&["SET", "a", "1"]]);
    let _reader = Application::start(
        cluster.replica(0),
        &[&["CLIENT", "SETNAME", "<reports>"], &["EVAL_RO", "for i = 1, 1e5 do end", "0"]],
    );
    let exporter = start_exact_exporter(cluster.primary(0), "client_stats: true, key_prefixes: true");
    let read = |path: &str| exporter.get(path, "").unwrap().body;

    await_that("both nodes have waits, and the script has durations", || {
        let json: Value = serde_json::from_str(&read(&format!("/api/v1/clusters/{CLUSTER}"))).unwrap();
        let nodes = json["clusters"][0]["shards"][0]["nodes"].as_array().unwrap();
        let costliest = &json["clusters"][0]["usage"]["commands"][0];
        nodes.iter().all(|node| node["ping_p99_seconds"].is_number())
            && costliest["command"] == "eval_ro"
            && costliest["p99_seconds"].is_number()
    });
    await_that("the load has the script", || {
        read_shard(&exporter)["replica_commands"][0]["command"] == "eval_ro"
    });

    assert_eq!(read_shard(&exporter)["replica_commands"].as_array().unwrap().len(), 1);
    let page = read(&format!("/clusters/{CLUSTER}"));
    for text in ["on the replica", "Longest PING", "&lt;reports&gt;", "not explained"] {
        assert!(page.contains(text), "{text}");
    }
    let (_, report) = run(&["check", "--format", "text", "--exporter", &exporter.address]);
    for text in ["WAIT P99", "EVAL_RO", "<reports>", "not explained"] {
        assert!(report.contains(text), "{text}:\n{report}");
    }
}

#[test]
fn load_errors_and_settings_are_those_of_the_application_alone() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(1, 1).boot();
    let node = cluster.primary(0);
    let _application = Application::start(node, &[&["SET", "a", "1"], &["LPOP", "a"]]);
    let exporter = Exporter::start(&[node]);

    await_that("half of the requests fail", || {
        read_shard(&exporter)["failed_ratio"].as_f64().is_some_and(|ratio| (0.45..0.55).contains(&ratio))
    });
    await_that("the time is measured", || {
        let shard = read_shard(&exporter);
        shard["busy_ratio"].is_number() && shard["commands"][0].is_object()
    });
    for command in read_shard(&exporter)["commands"].as_array().unwrap() {
        assert!(command["command"] == "set" || command["command"] == "lpop", "{command}");
    }

    let text = exporter.text();
    let is_counted_error =
        |line: &&str| line.starts_with("rediscluster_node_request_errors_total") && !line.ends_with(" 0");
    let errors = Vec::from_iter(text.lines().filter(is_counted_error));
    assert!(errors.len() == 1 && errors[0].contains("WRONGTYPE"), "{errors:?}");

    for node in cluster.nodes() {
        set(&cluster, node, "masterauth", "hunter2");
        set(&cluster, node, "maxmemory-policy", "allkeys-lru");
    }
    let read_page = || exporter.get(&format!("/clusters/{CLUSTER}"), "").unwrap().body;
    await_that("the setting is marked", || read_page().contains("<b>maxmemory-policy</b> changed from"));
    assert!(read_page().contains("mark change") && !read_page().contains("hunter2"));
}
