//! `redis-cli --cluster reshard` is killed while its slot is open on both nodes.

use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::denied_settings::run;
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, await_that, end, id, server};

const FIRING: &str = "rediscluster_check_firing";

/// The keys in the slot. The tool prints a dot for each key into a pipe of 64 KiB that nobody reads. So it cannot finish the slot,
/// however late it is killed.
const KEYS: u32 = 80_000;

/// A hash tag of slot 0, which the tool moves first.
const TAG: &str = "{06S}";

/// Starts a reshard of one slot, and kills the tool when the first keys have arrived.
fn interrupt_reshard(cluster: &Cluster, source: &str, target: &str) {
    let mut tool = Command::new(cluster.cli_program())
        .args(["--cluster", "reshard", source, "--cluster-slots", "1", "--cluster-yes"])
        .args(["--cluster-from", &id(cluster, source), "--cluster-to", &id(cluster, target)])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();

    await_that("keys have moved", || count_keys(cluster, target) > 0);
    end(&mut tool);
}

fn count_keys(cluster: &Cluster, node: &str) -> u32 {
    cluster.cli(node, &["CLUSTER", "COUNTKEYSINSLOT", "0"]).parse().unwrap()
}

#[test]
fn killed_tool_gets_a_finding_whose_command_closes_the_slot() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let source = cluster.primary(0);
    let target = cluster.primary(1);
    let fill = format!("for number = 1, {KEYS} do redis.call('SET', KEYS[1] .. number, 'value') end");
    cluster.cli(source, &["EVAL", &fill, "1", TAG]);
    assert_eq!(count_keys(&cluster, source), KEYS);
    await_that("the nodes agree", || {
        cluster.cli(source, &["--cluster", "check", source]).contains("All nodes agree")
    });

    interrupt_reshard(&cluster, source, target);
    assert!(cluster.myself(source).last().unwrap().starts_with("[0->-"));
    assert!(cluster.myself(target).last().unwrap().starts_with("[0-<-"));

    let config = json!({"clusters": [{"name": CLUSTER, "seeds": [source], "limits": {"migration_idle_seconds": "3s"}}]});
    let exporter = Exporter::with_file(&config.to_string());
    let slow = [("check", "migration_slow")];
    let samples = exporter.until("the stop is found", |samples| samples.find(FIRING, &slow) == Some(1.0));
    assert_ne!(samples.find(FIRING, &[("check", "migration_stalled")]), Some(1.0));

    let mut page = String::new();
    await_that("the page has the steps", || {
        page = exporter.get(&format!("/clusters/{CLUSTER}"), "text/html").unwrap().body;
        page.contains("close-slots")
    });
    for words in ["Reshard in progress", "keys/s", "Let the migration run", "No problems found"] {
        assert!(!page.contains(words), "{words}");
    }

    let mut command = None;
    await_that("the API has the command", || {
        command = find_repair_command(&exporter);
        command.is_some()
    });
    let command = command.unwrap();
    let (code, output) = run(&Vec::from_iter(command.split(' ').skip(1)));
    assert_eq!(code, Some(0), "{command}\n{output}");

    exporter.until("the slot is closed", |samples| samples.find(FIRING, &slow) == Some(0.0));
    assert_eq!(count_keys(&cluster, target), KEYS);
}

/// The first command of the finding of `migration_slow`; `None` if the last poll has no such finding.
fn find_repair_command(exporter: &Exporter) -> Option<String> {
    let report: Value = serde_json::from_str(&exporter.get("/api/v1/clusters", "")?.body).unwrap();
    let findings = report["clusters"][0]["findings"].as_array()?;
    let finding = findings.iter().find(|finding| finding["check"] == "migration_slow")?;
    let command = finding["steps"].as_array()?.iter().find_map(|step| step["commands"][0].as_str());
    command.map(str::to_owned)
}
