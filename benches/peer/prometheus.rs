//! Runs a Prometheus for one exporter, with the scrapes and the alert rules that its users have.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::measure::daemon::{Daemon, Form};
use common::tools::run;

/// redis_exporter comes without alert rules. These stand for the few plain ones that its users write.
const PEER_RULES: [&str; 12] = [
    "redis_up < 1",
    "redis_cluster_state < 1",
    "redis_cluster_slots_fail > 0",
    "redis_cluster_slots_assigned != 16384",
    "redis_master_link_up < 1",
    "redis_connected_slave_lag_seconds > 30",
    "redis_memory_used_bytes > 0.8 * (redis_memory_max_bytes > 0)",
    "redis_mem_fragmentation_ratio > 2",
    "redis_connected_clients > 0.8 * redis_config_maxclients",
    "redis_rdb_last_bgsave_status < 1",
    "rate(redis_evicted_keys_total[5m]) > 0",
    "rate(redis_rejected_connections_total[5m]) > 0",
];

/// The Prometheus program: `RCE_PROMETHEUS`, or the installed one.
fn program() -> String {
    std::env::var("RCE_PROMETHEUS").unwrap_or_else(|_| "prometheus".to_owned())
}

/// Starts a Prometheus with the files that the command `export` of `exporter_program` writes.
pub(crate) fn start_with_export(exporter_program: &str, exporter: &Daemon) -> Daemon {
    start(|directory| {
        run(exporter_program, &["export", directory.to_str().expect("UTF-8")]);
        let text = fs::read_to_string(directory.join("prometheus.yml")).expect("the exported file");

        let mut config: Value = serde_saphyr::from_str(&text).expect("YAML");
        config["scrape_configs"][0]["static_configs"][0]["targets"] = json!([exporter.address()]);
        // No Alertmanager runs.
        config["alerting"] = json!({});
        config
    })
}

/// Starts a Prometheus that scrapes redis_exporter every 15 s for each of the `nodes`.
pub(crate) fn start_for_peer(peer: &Daemon, nodes: &[String]) -> Daemon {
    start(|directory| {
        let rules = PEER_RULES.map(|condition| json!({ "alert": "Redis", "expr": condition, "for": "2m", "labels": { "condition": condition } }));
        let file = json!({ "groups": [{ "name": "redis", "rules": rules }] });
        fs::write(directory.join("rules.yml"), file.to_string()).expect("a file");

        let describe_target = |node: &String| json!({ "targets": [peer.address()], "labels": { "instance": node, "__param_target": format!("redis://{node}") } });
        let targets = Vec::from_iter(nodes.iter().map(describe_target));
        json!({
            "global": { "scrape_interval": "15s", "evaluation_interval": "15s" },
            "rule_files": ["rules.yml"],
            "scrape_configs": [{ "job_name": "redis", "metrics_path": "/scrape", "static_configs": targets }],
        })
    })
}

/// Starts a Prometheus. `prepare` writes the rules into its directory, and returns its configuration.
fn start(prepare: impl FnOnce(&Path) -> Value) -> Daemon {
    let command = |directory: &TempDir, address: &str| {
        let config = prepare(directory.path());
        fs::write(directory.path().join("prometheus.yml"), config.to_string()).expect("a file");

        let mut command = Command::new(program());
        command.current_dir(directory.path()).arg(format!("--web.listen-address={address}"));
        command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"]);
        command
    };
    Daemon::start(command, "/-/ready", Duration::from_secs(60))
}

/// The number of series in the last scrapes.
pub(crate) fn count_series(prometheus: &mut Daemon) -> f64 {
    query(prometheus, "sum(scrape_samples_scraped)")
}

/// The samples a second, in the last minute.
pub(crate) fn measure_sample_rate(prometheus: &mut Daemon) -> f64 {
    query(prometheus, "sum(sum_over_time(scrape_samples_scraped[1m]))") / 60.0
}

/// The value of an expression without spaces that has one result.
fn query(prometheus: &mut Daemon, expression: &str) -> f64 {
    let text = prometheus.page(&format!("/api/v1/query?query={expression}"), Form::Plain).text();
    let reply: Value = serde_json::from_str(&text).expect("JSON");
    let value = reply["data"]["result"][0]["value"][1].as_str().and_then(|value| value.parse().ok());
    value.unwrap_or_else(|| panic!("no result of {expression}: {text}"))
}
