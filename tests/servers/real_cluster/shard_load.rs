//! The load of real shards, their errors by code, and a changed setting.

use serde_json::Value;

use common::application::Application;
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, await_that, server, set};

fn read_shard(exporter: &Exporter) -> Value {
    let response = exporter.get(&format!("/api/v1/clusters/{CLUSTER}/load"), "").unwrap();
    serde_json::from_str::<Value>(&response.body).unwrap()["shards"][0].take()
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
