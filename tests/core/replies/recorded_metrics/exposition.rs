//! Golden files with the exposition of recorded states, in `tests/data/golden`.

use std::io::Write as _;
use std::process::{Command, Stdio};
use std::sync::Arc;

use rce_analysis::poll_result::PollResult;

use super::poll_once;
use common::analyzed_replies::{CLUSTER, exposition};
use common::captures::{State, state, states};
use common::golden::golden;
use common::real_servers::available;

/// Faults for which the golden file has all nodes, with the metrics that combine the replies of several nodes.
const FAULT_STATES: [(&str, &str); 12] = [
    ("redis-8.6.3", "split_brain_active"),
    ("valkey-9.1.2", "split_brain_permanent"),
    ("redis-7.0.15", "quorum_lost"),
    ("redis-7.0.15", "partition_masters_2_1"),
    ("valkey-8.0.1", "master_failed_over"),
    ("valkey-9.1.2", "mig_open"),
    ("valkey-9.1.2", "asm_in_progress"),
    ("redis-8.6.3", "asm_two_jobs"),
    ("redis-8.0.6", "replica_full_sync_loading"),
    ("valkey-9.1.2", "replica_full_sync_dual"),
    ("redis-8.6.3", "replica_lag_sigstop"),
    ("redis-7.0.15", "replica_lag_bandwidth_later"),
];

/// Beginnings of metric names that combine the replies of several nodes, or describe the node.
const COMBINED_METRICS: [&str; 10] = [
    "node_ask_error",
    "node_bus_links_down",
    "node_cluster_state_ok",
    "node_config_epoch",
    "node_info",
    "node_known_nodes",
    "node_replication_",
    "node_slots_owned",
    "node_suspected_by",
    "node_up",
];

/// The healthy state of every server version.
fn healthy_states() -> Vec<State> {
    let healthy: Vec<_> = states().into_iter().filter(|state| state.name == "healthy").collect();
    assert!(healthy.len() >= 11, "{} versions", healthy.len());
    healthy
}

/// The exposition without HELP lines, which docs/reference/metrics.md has, and without samples that are not wanted. Metrics without
/// samples get no TYPE line either.
fn filter_exposition(result: &Arc<PollResult>, wanted: impl Fn(&str, Option<&str>) -> bool) -> String {
    let mut text = String::new();
    let mut head = "";
    let full = exposition(result);

    for line in full.lines().filter(|line| !line.starts_with("# HELP ")) {
        if line.starts_with("# TYPE ") {
            head = line;
            continue;
        }

        let name = line.split(['{', ' ']).next().unwrap().strip_prefix("rediscluster_").unwrap();
        let node = line.split_once(",redis_node=\"").map(|(_, rest)| rest.split('"').next().unwrap());
        if wanted(name, node) {
            for line in [head, line].iter().filter(|line| !line.is_empty()) {
                text.push_str(line);
                text.push('\n');
            }
            head = "";
        }
    }

    text.replace(&format!("redis_cluster=\"{CLUSTER}\""), "").replace("{,", "{").replace("{}", "")
}

/// All metrics of one shard, for every server version.
#[test]
fn metrics_of_a_healthy_shard_are_up_to_date() {
    for state in healthy_states() {
        let result = poll_once(&state);
        let first = state.truth["nodes"]["m1"]["id"].as_str().unwrap();
        let shard: Vec<&str> = result
            .view
            .members
            .iter()
            .filter(|member| member.primary.unwrap_or(member.id).to_string() == first)
            .map(|member| &*member.label)
            .collect();
        assert_eq!(shard.len(), 2, "{state}");

        let text = filter_exposition(&result, |_, node| node.is_none_or(|node| shard.contains(&node)));
        let one_command = |line: &&str| !line.contains(",command=\"") || line.contains(",command=\"info\"");
        let text: String = text.lines().filter(one_command).map(|line| format!("{line}\n")).collect();

        golden(&format!("tests/data/golden/{}.{}.txt", state.server, state.name), &text);
    }
}

#[test]
fn metrics_of_faults_are_up_to_date() {
    for (server, name) in FAULT_STATES {
        let result = poll_once(&state(server, name));
        let joined = |name: &str| COMBINED_METRICS.iter().any(|wanted| name.starts_with(wanted));
        let text = filter_exposition(&result, |name, node| node.is_none() || joined(name));
        golden(&format!("tests/data/golden/{server}.{name}.txt"), &text);
    }
}

#[test]
fn promtool_accepts_the_exposition_of_every_version() {
    if !available("promtool") {
        return;
    }

    for state in healthy_states() {
        let text = exposition(&poll_once(&state));
        let mut promtool = Command::new("promtool")
            .args(["check", "metrics"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();

        promtool.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
        let output = promtool.wait_with_output().unwrap();

        let messages = [output.stdout, output.stderr].concat();
        assert!(output.status.success(), "{state}:\n{}", String::from_utf8_lossy(&messages));
        assert!(messages.is_empty(), "{state}:\n{}", String::from_utf8_lossy(&messages));
    }
}
