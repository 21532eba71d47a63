//! The user without CONFIG GET that `access` offers: it reads no password, and no alert fires because of it.

use std::process::Command;

use serde_json::Value;

use common::exporter::Exporter;
use common::prometheus::Prometheus;
use common::real_servers::{Cluster, available, await_that, cli, server, set};

const PASSWORD: &str = "correct-horse";

pub(super) fn run(arguments: &[&str]) -> (Option<i32>, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter")).args(arguments).output().unwrap();
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

/// Creates the user on all nodes as `access` describes it: with its ACL command, and the newest further rules that the servers accept.
pub(super) fn create_user(cluster: &Cluster, has_config_get: bool) {
    let text = run(&["access"]).1.replace(">YOUR PASSWORD", ">pw");
    let command = text.lines().find(|line| line.starts_with("ACL SETUSER monitor on")).unwrap();

    let mut further_rules = vec![""];
    for line in text.lines() {
        let Some((_, rules)) = line.split_once(": ") else { continue };
        if rules.starts_with('+') {
            further_rules.push(rules);
        }
    }

    let mut accepted = None;
    for rules in further_rules.into_iter().rev() {
        let mut words: Vec<&str> = command.split(' ').chain(rules.split_whitespace()).collect();
        if !has_config_get {
            words.retain(|word| *word != "+config|get");
        }

        let reply = cluster.cli(cluster.primary(0), &words);
        if reply == "OK" {
            accepted = Some(words);
            break;
        }
    }
    cluster.all(&accepted.unwrap());
}

/// Runs in a shell what `access` prints for a configuration.
pub(super) fn grant_access(cluster: &Cluster, config: &str) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, config).unwrap();
    let (_, commands) = run(&["access", "--config.file", file.path().to_str().unwrap()]);

    let commands = commands.replace("redis-cli ", &format!("{} ", cluster.cli_program()));
    let output = Command::new("sh").args(["-c", &commands]).env("MONITOR_PASSWORD", "pw").output().unwrap();
    let replies = String::from_utf8(output.stdout).unwrap();
    assert_eq!(replies.matches(": OK").count(), 2 * cluster.nodes().len(), "{commands}{replies}");
}

pub(super) fn seed(cluster: &Cluster) -> String {
    format!("redis://monitor:pw@{}", cluster.primary(0))
}

/// The exit code of `check`, and its report.
pub(super) fn check(cluster: &Cluster) -> (Option<i32>, Value) {
    let (code, text) = run(&["check", "--format", "json", "--poll.interval", "2s", &seed(cluster)]);
    (code, serde_json::from_str::<Value>(&text).unwrap()["clusters"][0].clone())
}

#[test]
fn only_the_user_with_config_get_reads_passwords() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(1, 0).password(PASSWORD).boot();
    let reads_passwords = || {
        ["requirepass", "masterauth"].map(|name| {
            cli(cluster.primary(0), Some("pw"), &["--user", "monitor", "CONFIG", "GET", name])
                .contains(PASSWORD)
        })
    };

    create_user(&cluster, true);
    assert_eq!(reads_passwords(), [true; 2]);

    create_user(&cluster, false);
    assert_eq!(reads_passwords(), [false; 2]);

    create_user(&cluster, true);
    cluster.all(&["ACL", "SETUSER", "monitor", "-config"]);
    assert_eq!(reads_passwords(), [false; 2]);
}

#[test]
fn check_is_ok_and_still_finds_what_info_shows() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).password(PASSWORD).boot();
    create_user(&cluster, false);
    set(&cluster, cluster.replica(0), "cluster-require-full-coverage", "no");

    let (code, report) = check(&cluster);
    assert_eq!(code, Some(0), "{report:#}");
    assert!(report["unknown"].to_string().contains("config_drift"), "{report:#}");
    let [note] = &report["notes"].as_array().unwrap()[..] else { panic!("{report:#}") };
    assert!(note["summary"].as_str().unwrap().contains("passwords"), "{note:#}");

    set(&cluster, cluster.replica(0), "maxmemory-policy", "allkeys-lru");
    let (code, report) = check(&cluster);
    assert_eq!((code, &report["findings"][0]["check"]), (Some(1), &"config_drift".into()), "{report:#}");
}

#[test]
fn no_alert_is_pending_and_each_node_refuses_once() {
    if !available(&server()) || !available("prometheus") {
        return;
    }

    let cluster = Cluster::of(3, 1).password(PASSWORD).boot();
    create_user(&cluster, false);
    let clusters = format!("clusters: [{{name: e2e, seeds: ['{}']}}]", seed(&cluster));
    let exporter =
        Exporter::with_file(&format!("poll: {{slow_interval: 1s, sweep_interval: 2s}}\n{clusters}"));

    let health = include_str!("../../../alerts/health.rules.yml");
    let (_, own) = include_str!("../../../alerts/exporter.rules.yml").split_once("\ngroups:\n").unwrap();
    let rules = format!("{health}{own}").replace("interval: ", "interval: 1s # ");
    let prometheus = Prometheus::with_rules(&[("exporter", &exporter.address)], &rules);

    await_that("Prometheus has 15 scrapes", || {
        prometheus.is_one("count_over_time(rediscluster_up[5m]) >= bool 15")
    });
    // An alert that is not even pending never fires. One about rare scrapes is pending for the first nine.
    await_that("no alert is pending", || prometheus.is_one("absent(ALERTS)"));
    assert!(prometheus.is_one("max(max_over_time(ALERTS[5m]))"), "the rules are evaluated");

    let samples = exporter.fresh();
    assert_eq!(samples.sum("rediscluster_check_firing", &[]), 0.0);
    assert_eq!(samples.value("rediscluster_check_unknown", &[("check", "config_risky")]), 1.0);

    for node in cluster.nodes() {
        let log = cluster.cli(node, &["ACL", "LOG"]);
        let lines: Vec<&str> = log.lines().collect();
        let entries = lines.windows(8).filter(|entry| entry[0] == "count" && entry[7].starts_with("config"));
        assert_eq!(entries.map(|entry| entry[1]).collect::<Vec<_>>(), ["1"], "{node}:\n{log}");
    }
}
