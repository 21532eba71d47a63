//! Real servers report their time as the checks of load expect, and their slow logs stay private.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::Value as Json;

use common::application::Application;
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, server};

/// A script that runs for so many microseconds. Its tag `b` is on the first primary.
const BUSY_SCRIPT: &str = "local function now() local t = redis.call('TIME') return t[1] * 1e6 + t[2] end \
    local stop = now() + ARGV[1] while now() < stop do for i = 1, 10000 do end end";
const SECRET: &str = "valueOfAUser";
const CLIENT: &str = "nightlyJob";

/// Waits for the finding of a check about a node, until its JSON contains a text.
fn await_finding(exporter: &Exporter, check: &str, node: &str, text: &str) -> Json {
    let mut found = None;
    await_that(&format!("{check} reports {text}"), || {
        let report: Json = serde_json::from_str(&exporter.get("/api/v1/clusters", "").unwrap().body).unwrap();
        let mut findings = report["clusters"][0]["findings"].as_array().unwrap().iter();
        let is_meant = |it: &&Json| it["check"] == check && it["subject"]["nodes"][0] == node;
        found = findings.find(|it| is_meant(it) && it.to_string().contains(text)).cloned();
        found.is_some()
    });
    found.unwrap()
}

#[test]
fn stall_names_command_and_client_and_no_argument() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).node_timeout_ms(15_000).boot();
    let state = tempfile::tempdir().unwrap();
    let node = cluster.primary(0);
    let config = format!("clusters: [{{name: e2e, seeds: ['{node}']}}]\n");
    let storage = format!("storage: {{path: {}}}\nlog: {{level: debug}}\n", state.path().display());
    let exporter = Exporter::with_file(&format!("{config}{storage}"));
    exporter.until("the time of commands is known", |it| {
        it.all("rediscluster_node_busy_ratio", &[]).count() == 3
    });

    let mut job = TcpStream::connect(node).unwrap();
    write!(
        job,
        "CLIENT SETNAME {CLIENT}\r\nEVAL \"{BUSY_SCRIPT}\" 1 {{b}}{SECRET} 1500000 {SECRET}\r\nQUIT\r\n"
    )
    .unwrap();
    job.read_to_end(&mut Vec::new()).unwrap();
    assert!(cluster.cli(node, &["SLOWLOG", "GET"]).contains(SECRET));

    let finding = await_finding(&exporter, "node_stalled", node, CLIENT);
    let summary = finding["summary"].as_str().unwrap();
    assert_eq!(finding["evidence"]["command"], "EVAL", "{finding}");

    // On a busy machine the script waits for a processor, and the exporter then says so.
    if finding["situation"] == "work_lacked_cpu" {
        assert!(summary.contains("EVAL took") && summary.contains("got little CPU time"), "{finding}");
    } else {
        assert_eq!(finding["situation"], "command_blocked", "{finding}");
        assert!(summary.contains(&format!("EVAL blocked {node} for")), "{finding}");
    }

    exporter.until("the duration of the newest slow command is exported", |it| {
        let duration = it.find("rediscluster_node_slowlog_last_duration_seconds", &[("redis_node", node)]);
        duration.is_some_and(|seconds| seconds > 0.0)
    });

    let get = |path| exporter.get(path, "").unwrap().body;
    assert!(get("/api/v1/clusters/e2e/events").contains("\"command\":\"EVAL\""));

    let run = |arguments: &[&str]| {
        let mut program = std::process::Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
        String::from_utf8(program.args(arguments).arg(node).output().unwrap().stdout).unwrap()
    };
    for text in [
        get("/clusters/e2e"),
        get("/api/v1/clusters"),
        run(&["check", "--poll.interval=1s", "--poll.timeout=900ms"]),
    ] {
        assert!(text.contains(CLIENT) && !text.contains(SECRET), "{text}");
    }

    let capture = state.path().join("capture");
    run(&["capture", "--out", capture.to_str().unwrap()]);
    let mut private = vec![get("/metrics"), get("/api/v1/clusters/e2e/events"), exporter.log()];
    assert!(exporter.terminate().success());

    let mut paths = vec![state.path().to_owned()];
    while let Some(path) = paths.pop() {
        match fs::read_dir(&path) {
            Ok(entries) => paths.extend(entries.map(|entry| entry.unwrap().path())),
            Err(_) => private.push(String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned()),
        }
    }

    for part in ["cmdstat_eval", "node_stalled\":{"] {
        assert!(private.iter().any(|text| text.contains(part)), "no capture or state file has {part}");
    }
    assert_eq!(private.iter().find(|text| text.contains(CLIENT) || text.contains(SECRET)), None);
}

/// The limit is low because a server may get only a part of a processor here.
#[test]
fn overload_names_node_and_command() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).node_timeout_ms(15_000).boot();
    let node = cluster.primary(0);
    let limits = "limits: {busy_ratio: 0.15}";
    let exporter = Exporter::with_file(&format!("clusters: [{{name: e2e, seeds: ['{node}'], {limits}}}]"));
    exporter.until("the usual load is known", |it| it.all("rediscluster_node_busy_ratio", &[]).count() == 3);
    let _clients = [(); 3].map(|()| Application::start(node, &[&["EVAL", BUSY_SCRIPT, "1", "b", "100000"]]));

    let finding = await_finding(&exporter, "shard_overloaded", node, "EVAL takes");
    assert_eq!(finding["situation"], "calls_are_slow");
    let labels = [("redis_node", node), ("command", "eval")];
    assert!(exporter.scrape().value("rediscluster_node_command_time_ratio", &labels) > 0.15);
}
