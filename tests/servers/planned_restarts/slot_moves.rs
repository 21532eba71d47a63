//! `plan rebalance` and `plan drain` on a real cluster: the commands of the plan are run as printed, and the cluster must
//! then be as the plan says. `make long RUN=maintenance` also drains a node.

use std::collections::BTreeMap;
use std::io::Write;
use std::process::{Command, Stdio};

use common::real_servers::{Cluster, available, await_that, cli_program, server};
use serde_json::Value as Json;

/// Keys of the cluster.
const KEYS: usize = 3000;

/// Largest difference between the plan and the result, as a share of the plan.
const MAX_DIFFERENCE: f64 = 0.05;

/// Runs a command of `plan` and returns its plan.
fn plan(cluster: &Cluster, words: &[&str]) -> Json {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.env_clear().arg("plan").args(words).arg(cluster.primary(0));
    let output = command.args(["--format", "json", "--poll.interval", "3s"]).output().expect("the program");
    let text = String::from_utf8(output.stdout).expect("UTF-8");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{words:?}: {text}{errors}");
    serde_json::from_str(&text).expect("JSON")
}

/// Runs all commands of a plan, as printed.
fn carry_out(plan: &Json) {
    let batches = plan["batches"].as_array().expect("batches");
    let mut first = batches.iter().take(1).flat_map(|batch| batch["commands"].as_array().expect("commands"));
    let proof = first.find_map(|line| line.as_str()?.strip_prefix("timeout 30 ")).expect("a proof");
    let proof = format!("timeout 1 {}", proof.replace("redis-cli", &cli_program()));
    let status = Command::new("sh").args(["-c", &proof]).status().expect("sh");
    assert!(!status.success(), "nothing has moved: {proof}");

    for command in batches.iter().flat_map(|batch| batch["commands"].as_array().expect("commands")) {
        let command = command.as_str().expect("text").replace("redis-cli", &cli_program());
        let output = Command::new("timeout").args(["60", "sh", "-c", &command]).output().expect("sh");
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && !text.contains("ERR"), "{command}\n{text}");
    }
}

/// What a node holds.
struct Holdings {
    slots: f64,
    keys: f64,
}

/// Counts the slots and keys of each node.
fn count(cluster: &Cluster) -> BTreeMap<String, Holdings> {
    let of_node = |node: &String| {
        let row = cluster.myself(node);
        let slots = row.iter().skip(8).filter(|range| !range.starts_with('[')).map(|range| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            last.parse::<f64>().expect("a slot") - first.parse::<f64>().expect("a slot") + 1.0
        });
        let slots: f64 = slots.sum();
        let keys: f64 = cluster.cli(node, &["DBSIZE"]).parse().expect("a number");
        // A primary that gives away its last slot becomes a replica.
        (node.clone(), Holdings { slots, keys: if slots > 0.0 { keys } else { 0.0 } })
    };
    cluster.nodes().iter().map(of_node).collect()
}

/// Compares the cluster with what the plan promised.
fn expect_promise_kept(cluster: &Cluster, plan: &Json) {
    let promised = plan["nodes"].as_array().expect("nodes").iter().map(|node| {
        let after = &node["after"];
        let number = |key: &str| after[key].as_f64().expect("a number");
        (
            node["node"].as_str().expect("text").to_owned(),
            Holdings { slots: number("slots"), keys: number("keys") },
        )
    });
    let promised: BTreeMap<_, _> = promised.collect();
    assert!(!promised.is_empty(), "the plan names no node: {plan:#}");

    await_that("all node tables have the new owners", || {
        let real = count(cluster);
        promised.iter().all(|(node, holdings)| real[node].slots == holdings.slots)
    });
    let real = count(cluster);
    for (node, Holdings { keys, .. }) in &promised {
        let difference = (real[node].keys - keys).abs() / keys.max(1.0);
        assert!(difference <= MAX_DIFFERENCE, "{node}: {keys} keys promised, {} there", real[node].keys);
    }

    assert_eq!(real.values().map(|holdings| holdings.keys).sum::<f64>() as usize, KEYS, "a key was lost");
}

fn fill(cluster: &Cluster) {
    let (host, port) = cluster.primary(0).rsplit_once(':').expect("host:port");
    let mut command = Command::new(cli_program());
    command.args(["-c", "-h", host, "-p", port]).stdin(Stdio::piped()).stdout(Stdio::null());
    let mut client = command.spawn().expect("redis-cli");
    let mut input = client.stdin.take().expect("a pipe");

    for key in 0..KEYS {
        writeln!(input, "SET key:{key} {}", "x".repeat(100 + key % 400)).expect("written");
    }
    drop(input);

    assert!(client.wait().expect("its end").success());
}

#[test]
fn plans_reach_what_they_promise() {
    if !available(&server()) {
        return;
    }

    // Older servers move a hundred slots per second: with more primaries, each has fewer.
    let mut cluster = Cluster::of(8, 0).conf("maxmemory 256mb").boot();
    fill(&cluster);

    let new = cluster.add();
    cluster.meet(&new);
    await_that("all nodes know the new one", || {
        cluster.nodes().iter().all(|node| cluster.cli(node, &["CLUSTER", "NODES"]).lines().count() == 9)
    });

    let rebalance = (vec!["rebalance", "--by", "keys"], "rebalance by keys after adding a primary");
    let drain = (vec!["drain", &new], "drain");
    let is_full_run = std::env::var("MAINTENANCE").is_ok_and(|extent| extent == "full");
    for (words, what) in [rebalance, drain].into_iter().take(if is_full_run { 2 } else { 1 }) {
        let plan = plan(&cluster, &words);
        assert!(!plan["batches"].as_array().expect("batches").is_empty(), "{plan:#}");
        carry_out(&plan);
        expect_promise_kept(&cluster, &plan);
        eprintln!("{what}: {} slots moved, as promised", plan["moved"]["slots"]);
    }
}
