//! Command lines that were written for the previous version have the same exit codes and JSON reports. Captures of every version open.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use rce_cluster::model::cluster_nodes::FailureFlag;
use serde_json::{Value as Json, json};
use tokio::runtime::Runtime;

use super::cluster::{NAME, broken_cluster};
use super::configuration::directory_with_certificates;
use super::{assert_kept, json_facts, previous_release, read_json, released, type_name};
use common::fake_cluster::Served;
use common::fake_node::Fault;
use common::simulated_cluster::Cluster;
use common::web::{limits, start};

/// Command lines for every command and every exit code. Words in capitals stand for servers.
const COMMAND_LINES: [&str; 25] = [
    "--no-such-flag",
    "--version",
    "access",
    "capture HEALTHY --out new",
    "capture HEALTHY --out config.yaml/new",
    "check",
    "check HEALTHY --format json",
    "check REPLICA_DOWN",
    "check --from capture --format json",
    "check REPLICA",
    "checks",
    "config check --config.file config.yaml",
    "config check --config.file missing.yaml",
    "config from-redis-exporter --redis.addr=redis://10.0.0.1:6379",
    "healthcheck --web.listen-address USED",
    "healthcheck --web.listen-address 127.0.0.1:0",
    "metrics",
    "ok-to-stop REPLICA --seed HEALTHY --format json",
    "ok-to-stop PRIMARY --seed HEALTHY --format json",
    "ok-to-stop REPLICA",
    "ok-to-stop 10.0.0.2 --exporter EXPORTER --format json",
    "plan drain PRIMARY HEALTHY --format json",
    "plan rebalance HEALTHY --format json",
    "plan restart HEALTHY --format json",
    "serve HEALTHY --web.listen-address USED",
];

/// Serves a cluster, one node of which has failed.
fn serve_without(cluster: Cluster, failed: &str) -> Served {
    let served = Served::start(cluster.seen_by_all(failed, FailureFlag::Fail));
    served.node(failed).set_fault(Fault::Refuse);
    served
}

/// Runs command lines in a copy of a version's stored data. Returns the exit code and the JSON report of each.
fn run(version: &Path, lines: &[String]) -> BTreeMap<String, Json> {
    let directory = directory_with_certificates(version);
    symlink(version.join("capture"), directory.path("capture")).unwrap();

    let healthy = Served::start(Cluster::healthy(3, 1));
    let replica_down = serve_without(Cluster::healthy(3, 1), "r3");
    let runtime = Runtime::new().unwrap();
    let exporter = runtime.block_on(start(&[NAME], limits(), false));
    exporter.results[0].send_replace(Some(broken_cluster()));

    let addresses = [
        ("HEALTHY", healthy.seed("m1")),
        ("REPLICA_DOWN", replica_down.seed("m1")),
        ("PRIMARY", healthy.label("m1")),
        ("REPLICA", healthy.label("r1")),
        ("EXPORTER", format!("http://{}", exporter.address)),
        ("USED", exporter.address.to_string()),
    ];

    let run_line = |line: &String| {
        let replace = |word: &str| {
            let found = addresses.iter().find(|(name, _)| *name == word);
            found.map_or_else(|| word.to_owned(), |(_, address)| address.clone())
        };
        let output = program().current_dir(directory.path("")).args(line.split(' ').map(replace)).output();
        let output = output.unwrap();
        let report: Option<Json> = serde_json::from_slice(&output.stdout).ok();
        json!({ "exit_code": output.status.code(), "report": report })
    };

    let results = std::thread::scope(|scope| {
        let mut running = Vec::new();
        for line in lines {
            running.push((line, scope.spawn(|| run_line(line))));
        }

        let mut results = BTreeMap::new();
        for (line, thread) in running {
            results.insert(line.clone(), thread.join().unwrap());
        }
        results
    });

    // Ends the server before `exporter` closes the channels that it reads.
    drop(runtime);
    results
}

pub(super) fn program() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    // This timeout is enough even while all commands start at the same time.
    command.env_clear().env("REDIS_CLUSTER_EXPORTER_POLL__TIMEOUT", "4s");
    command
}

fn facts_of_runs(runs: &BTreeMap<String, Json>) -> BTreeSet<String> {
    let mut facts = BTreeSet::new();
    for (line, run) in runs {
        facts.insert(format!("{line}: exit code {}", run["exit_code"]));
        facts.extend(json_facts(line, &run["report"], type_name));

        let findings = run["report"].pointer("/clusters/0/findings").and_then(Json::as_array);
        for finding in findings.into_iter().flatten() {
            facts.insert(format!(
                "{line}: {} {} {}",
                finding["check"], finding["severity"], finding["subject"]
            ));
        }
    }
    facts
}

#[test]
fn released_commands_have_the_same_exit_codes_and_reports() {
    let stored = released().pop().unwrap();
    let file = previous_release().join("commands.json");
    let released: BTreeMap<String, Json> = serde_json::from_value(read_json(&file)).unwrap();

    let now = run(&stored, &released.keys().cloned().collect::<Vec<_>>());

    assert_kept(&file, &facts_of_runs(&released), &facts_of_runs(&now));
}

#[test]
fn released_captures_show_their_lost_shard() {
    for version in released() {
        let check = ["check", "--format", "json", "--from"];
        let output = program().args(check).arg(version.join("capture")).output().unwrap();

        let version = version.display();
        assert_eq!(output.status.code(), Some(2), "{version}: {}", String::from_utf8_lossy(&output.stderr));
        let report: Json = serde_json::from_slice(&output.stdout).unwrap();
        let findings = report["clusters"][0]["findings"].as_array().unwrap();
        let checks = Vec::from_iter(findings.iter().map(|finding| &finding["check"]));
        assert_eq!(checks[..2], ["slots_uncovered", "node_failed"], "{version}");
    }
}

pub(super) fn write(interfaces: &Path, stored: &Path) {
    let lost = serve_without(Cluster::healthy(3, 0), "m3");
    let capture = ["capture", &lost.seed("m1"), "--anonymise", "--out"];
    let status = program().args(capture).arg(stored.join("capture")).status().unwrap();
    assert!(status.success());

    let runs = run(stored, &COMMAND_LINES.map(str::to_owned));
    let json = serde_json::to_value(runs).unwrap();
    fs::write(interfaces.join("commands.json"), format!("{json:#}\n")).unwrap();
}
