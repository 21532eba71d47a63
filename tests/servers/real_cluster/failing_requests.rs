//! Real servers count errors as the checks of requests expect.

use std::thread::sleep;
use std::time::Duration;

use common::application::Application;
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, server};

const LIBRARY: &str = "#!lua name=app\nredis.register_function('one', function() return 1 end)";

/// The checks and summaries of the findings about requests.
fn list_findings(exporter: &Exporter) -> Vec<String> {
    let report: serde_json::Value =
        serde_json::from_str(&exporter.get("/api/v1/clusters", "").unwrap().body).unwrap();
    let findings = report["clusters"][0]["findings"].as_array().unwrap().iter();
    let lines =
        findings.map(|it| format!("{}: {}", it["check"].as_str().unwrap(), it["summary"].as_str().unwrap()));
    let codes = ["commands_refused", "requests_failing", "client_errors"];
    lines.filter(|line| codes.iter().any(|code| line.starts_with(code))).collect()
}

/// The tags `b`, `c` and `a` are on the first, second and third primary.
#[test]
fn failed_requests_are_reported_and_normal_errors_are_not() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let [locked, without_function, healthy] = [0, 1, 2].map(|shard| cluster.primary(shard));
    cluster.all(&["ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all"]);
    for node in cluster.nodes() {
        assert_eq!(cluster.cli(node, &["FUNCTION", "LOAD", LIBRARY]), "app");
    }

    let _clients = [
        Application::start(&format!("app:secret@{locked}"), &[&["GET", "b"]]),
        Application::start(
            without_function,
            &[&["GET", "c"], &["GET", "c"], &["GET", "c"], &["FCALL", "one", "0"]],
        ),
        Application::start(healthy, &[&["SET", "a", "text"]]),
    ];

    let exporter = Exporter::with_file(&format!("clusters: [{{name: e2e, seeds: ['{healthy}']}}]"));
    // The first ten seconds show the usual load.
    exporter.fresh();
    sleep(Duration::from_secs(11));

    let _normal_errors = Application::start(
        healthy,
        &[
            &["GET", "b"],
            &["EVAL", "redis.pcall('INCR', KEYS[1]) return 1", "1", "a"],
            &["EVALSHA", "0000000000000000000000000000000000000000", "0"],
            &["XGROUP", "CREATE", "{a}stream", "group", "0", "MKSTREAM"],
            &["CLIENT", "NEWER-SUBCOMMAND"],
            &["HELLO", "4"],
            &["QUIT"],
            &["PING"],
        ],
    );
    assert_eq!(cluster.cli(locked, &["ACL", "DELUSER", "app"]), "1");
    assert_eq!(cluster.cli(without_function, &["FUNCTION", "FLUSH"]), "OK");

    let expected = [
        format!("commands_refused: Applications are locked out on {locked} ("),
        format!("requests_failing: Every FCALL on {without_function} has failed with ERR"),
    ];
    await_that("both faults are reported", || {
        let findings = list_findings(&exporter);
        assert!(findings.iter().all(|line| !line.contains(&format!("on {healthy}"))), "{findings:#?}");
        expected.iter().all(|start| findings.iter().any(|line| line.starts_with(start)))
    });

    let samples = exporter.scrape();
    let failed = |node| samples.value("rediscluster_node_requests_failed_total", &[("redis_node", node)]);
    assert!(failed(locked) > 0.0 && failed(without_function) > 0.0);
    let requests = samples.value("rediscluster_node_requests_total", &[("redis_node", healthy)]);
    assert!(failed(healthy) < requests / 50.0);
}

#[test]
fn old_errors_and_those_of_ignored_commands_are_not_urgent() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let [earlier, later, ignoring] = [0, 1, 2].map(|shard| cluster.primary(shard));
    for (node, key) in [(earlier, "b"), (later, "c"), (ignoring, "a")] {
        assert_eq!(cluster.cli(node, &["SET", key, "text"]), "OK");
    }
    for _ in 0..10 {
        assert!(cluster.cli(earlier, &["PFCOUNT", "b"]).contains("WRONGTYPE"));
    }

    let limits = "{ignored_error_commands: [RENAME, Eval]}";
    let exporter =
        Exporter::with_file(&format!("clusters: [{{name: e2e, seeds: ['{earlier}'], limits: {limits}}}]"));
    exporter.fresh();

    let drain = "return redis.call('RENAMENX', KEYS[1], KEYS[2])";
    let _clients = [
        Application::start(later, &[&["PFCOUNT", "c"]]),
        Application::start(ignoring, &[&["RENAME", "{a}1", "{a}2"], &["EVAL", drain, "2", "{a}1", "{a}2"]]),
        Application::start(earlier, &[&["INCR", "b"]]),
    ];

    let expected = [
        format!("client_errors: Every PFCOUNT on {later} has failed with WRONGTYPE"),
        format!("requests_failing: Every INCR on {earlier} has failed with ERR"),
    ];
    await_that("the old errors are a P3, and the new ones a P2", || {
        let findings = list_findings(&exporter);
        let is_expected = |line: &String| expected.iter().any(|start| line.starts_with(start));
        assert!(findings.iter().all(is_expected), "{findings:#?}");
        findings.len() == expected.len()
    });

    let samples = exporter.scrape();
    assert_eq!(samples.value("rediscluster_node_requests_failed_total", &[("redis_node", ignoring)]), 0.0);
}
