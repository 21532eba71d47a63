//! Passwords and ACLs. Without a required command the node is down; without an optional one only its data is missing.

use std::process::Command;

use rce_output::generators::{ACL_SERVERS, acl_line};
use serde_json::{Value, json};

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, cli_program, server};

/// `redis://USER:PASSWORD@HOST:PORT`
fn seed_url(user: &str, password: &str, address: &str) -> String {
    format!("redis://{user}:{password}@{address}")
}

#[test]
fn wrong_password_is_reported_and_the_right_one_works() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 0).password("correct-horse").boot();
    let address = cluster.primary(0);

    let wrong = Exporter::start(&[&seed_url("", "battery-staple", address)]);
    let samples = wrong.fresh();
    assert_eq!(samples.value("rediscluster_up", &[]), 0.0);
    let labels = [("redis_node", address), ("error", "auth")];
    assert_eq!(samples.value("rediscluster_node_ask_error", &labels), 1.0);
    assert!(!wrong.log().contains("battery-staple"), "the log contains the password:\n{}", wrong.log());

    let right = Exporter::start(&[&seed_url("", "correct-horse", address)]);
    right.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));
    assert!(!right.log().contains("correct-horse"), "the log contains the password:\n{}", right.log());
    assert!(!right.text().contains("correct-horse"), "the metrics contain the password");
}

#[test]
fn only_the_settings_are_missing_without_permission_for_config() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 0).boot();
    let rights = ["-@all", "+ping", "+info", "+cluster|info", "+cluster|nodes"];
    cluster.all(&[&["ACL", "SETUSER", "mon", "on", ">pw"], &rights[..]].concat());

    let exporter = Exporter::start(&[&seed_url("mon", "pw", cluster.primary(0))]);
    let samples =
        exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(3.0));

    for node in cluster.nodes() {
        let command =
            |name| samples.find("rediscluster_node_probe_up", &[("redis_node", node), ("probe", name)]);
        assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", node)]), 1.0);
        assert_eq!(command("config_get"), Some(0.0));
        assert_eq!(command("info"), None);
        assert_eq!(command("cluster_nodes"), None);
    }
    assert_eq!(samples.value("rediscluster_slots_covered", &[]), 16384.0);
}

/// The report of `check` about its only cluster, as JSON.
fn check_report(seed: &str) -> Value {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.args(["check", "--format", "json", "--poll.interval", "1s", seed]);

    let output = command.output().expect("the program");
    let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    report["clusters"][0].clone()
}

#[test]
fn commands_of_the_note_add_the_missing_optional_permissions() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 1).boot();
    let required = ["+info", "+cluster|info", "+cluster|nodes"];
    cluster.all(&[&["ACL", "SETUSER", "watcher", "on", ">pw", "-@all"], &required[..]].concat());
    let seed = seed_url("watcher", "pw", cluster.primary(0));

    let before = check_report(&seed);
    assert_eq!(before["verdict"], "ok", "{before:#}");
    assert_eq!(before["findings"], json!([]), "{before:#}");
    let notes = before["notes"].as_array().expect("notes");
    assert_eq!(notes.len(), 2, "CONFIG GET has its own: {notes:#?}");

    let commands: Vec<_> =
        notes.iter().flat_map(|note| note["commands"].as_array().expect("commands")).collect();
    assert_eq!(commands.len(), 2 * cluster.nodes().len());
    for command in commands {
        let line = command.as_str().expect("a command line").replacen("redis-cli", &cli_program(), 1);
        let output = Command::new("sh").args(["-c", &line]).output().expect("a shell");
        assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), "OK", "{line}");
    }

    let after = check_report(&seed);
    assert_eq!(after["verdict"], "ok", "{after:#}");
    assert_eq!(after["notes"], json!([]), "{after:#}");
    let granted = cluster.cli(cluster.primary(0), &["ACL", "DRYRUN", "watcher", "CLUSTER", "RESET"]);
    assert!(granted != "OK", "the commands granted more than the note lists");
}

#[test]
fn node_is_down_without_permission_for_cluster_commands() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let address = cluster.primary(0);
    cluster.all(&["ACL", "SETUSER", "mon", "on", ">pw", "-@all", "+ping", "+info"]);

    let exporter = Exporter::start(&[&seed_url("mon", "pw", address)]);
    let samples = exporter.fresh();
    assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", address)]), 0.0);
    let labels = [("redis_node", address), ("error", "denied")];
    assert_eq!(samples.value("rediscluster_node_ask_error", &labels), 1.0);

    cluster.all(&["ACL", "SETUSER", "mon", "+cluster|info", "+cluster|nodes"]);
    let samples = exporter.until("the permission works", |s| s.find("rediscluster_up", &[]) == Some(1.0));
    assert_eq!(samples.value("rediscluster_node_up", &[("redis_node", address)]), 1.0);
    assert_eq!(samples.all("rediscluster_node_ask_error", &[]).count(), 0);
}

#[test]
fn refused_key_count_is_logged_once_by_each_primary() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 0).boot();
    let rights = ["+@all", "-cluster|countkeysinslot"];
    cluster.all(&[&["ACL", "SETUSER", "mon", "on", ">pw"], &rights[..]].concat());
    let seed = seed_url("mon", "pw", cluster.primary(0));
    let often = "poll: { sweep_interval: 1s }";
    let exporter =
        Exporter::with_file(&format!("{often}\nclusters: [{{ name: e2e, seeds: [\"{seed}\"] }}]\n"));

    let refused = [("probe", "cluster_countkeysinslot")];
    exporter.until("all primaries have refused", |s| {
        s.all("rediscluster_node_probe_up", &refused).filter(|(_, up)| *up == 0.0).count() == 3
    });
    for _ in 0..5 {
        exporter.fresh();
    }

    for node in cluster.nodes() {
        let log = cluster.cli(node, &["ACL", "LOG"]);
        let lines: Vec<&str> = log.lines().collect();
        let counts = lines.windows(2).filter(|pair| pair[0] == "count").map(|pair| pair[1]);
        assert_eq!(counts.collect::<Vec<_>>(), ["1"], "{node}:\n{log}");
        assert!(lines.contains(&"cluster|countkeysinslot"), "{log}");
    }
}

#[test]
fn healthy_cluster_has_no_note_with_the_newest_acl_line_that_its_servers_accept() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 1).boot();
    let lines = ACL_SERVERS.map(|(_, since)| acl_line(since).replace(">YOUR PASSWORD", ">pw"));
    let mut accepted = None;
    for line in lines.iter().rev() {
        let words = Vec::from_iter(line.split(' '));
        let reply = cluster.cli(cluster.primary(0), &words);
        if reply == "OK" {
            accepted = Some(words);
            break;
        }
    }
    let words = accepted.expect("a line");
    cluster.all(&words);

    let report = check_report(&seed_url(words[2], "pw", cluster.primary(0)));

    assert_eq!(report["verdict"], "ok", "{report:#}");
    assert_eq!(report["findings"], json!([]), "{report:#}");
    assert!(!report.to_string().contains("optional_rights_missing"), "{report:#}");
}
