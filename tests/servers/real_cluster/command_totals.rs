//! The calls and durations of commands in the whole cluster, with real servers.

use super::denied_settings::{create_user, seed};
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, await_that, field, server};
use common::samples::Samples;

const CALLS: &str = "rediscluster_command_calls_total";
const DURATIONS: &str = "rediscluster_command_duration_seconds";

/// Starts an exporter for which each poll is a slow one, and waits for its first readings. `keys` are further keys of the cluster.
pub(super) fn start_exact_exporter(seed: &str, keys: &str) -> Exporter {
    let config = format!(
        "{{poll: {{slow_interval: 1s}}, clusters: [{{name: {CLUSTER}, seeds: ['{seed}'], {keys}}}]}}"
    );
    let exporter = Exporter::with_file_and(&config, &["--poll.interval", "1s", "--poll.timeout", "900ms"]);
    exporter.fresh();
    exporter
}

/// Waits until both the counter and the histogram of a command have this number of calls. Fails if one has more.
fn await_calls(exporter: &Exporter, command: &str, calls: u32) -> Samples {
    let names = [CALLS, &format!("{DURATIONS}_count")];
    exporter.until(&format!("{command} has {calls} calls"), |samples| {
        let counts = names.map(|name| samples.find(name, &[("command", command)]).unwrap_or(0.0));
        assert!(counts.iter().all(|count| *count <= calls.into()), "{counts:?}");
        counts == [f64::from(calls); 2]
    })
}

fn list_commands(samples: &Samples) -> Vec<String> {
    samples.all(CALLS, &[]).map(|(labels, _)| labels["command"].clone()).collect()
}

#[test]
fn write_counts_once_through_a_handover_a_reset_and_a_restart() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 1).boot();
    let write = |node: &str, calls: &str| cluster.cli(node, &["-r", calls, "SET", "{b}", "x"]);
    write(cluster.primary(0), "7");
    let exporter = start_exact_exporter(cluster.primary(1), "watched_keys: [queue], key_prefixes: true");

    write(cluster.primary(0), "100");
    await_calls(&exporter, "set", 100);

    let node = cluster.replica(0);
    cluster.cli(node, &["CLUSTER", "FAILOVER"]);
    await_that("the replica has taken over", || cluster.cli(node, &["ROLE"]).starts_with("master"));
    write(node, "200");
    await_calls(&exporter, "set", 300);

    cluster.all(&["CONFIG", "RESETSTAT"]);
    write(node, "30");
    await_calls(&exporter, "set", 330);

    cluster.kill(cluster.primary(0));
    cluster.start(cluster.primary(0));
    write(node, "4");
    await_calls(&exporter, "set", 334);
    exporter.fresh();
    assert_eq!(list_commands(&exporter.fresh()), ["set"]);
}

#[test]
fn nodes_with_different_buckets_add_up() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 0).boot();
    let exporter = start_exact_exporter(cluster.primary(0), "");

    cluster.cli(cluster.primary(0), &["-r", "90", "EVAL", "return 1", "0"]);
    cluster.cli(cluster.primary(1), &["-r", "10", "EVAL", "for i = 1, 3e6 do end", "0"]);

    let samples = await_calls(&exporter, "eval", 100);
    let labels = [("command", "eval")];
    // A busy machine can interrupt some of the fast calls.
    assert!((10.0..40.0).contains(&samples.count_above(DURATIONS, &labels, "0.001056")));
    assert!(samples.value(&format!("{DURATIONS}_sum"), &labels) > 0.01);
}

#[test]
fn calls_work_without_the_permission_for_histograms_which_is_refused_once() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    create_user(&cluster, true);
    cluster.cli(node, &["ACL", "SETUSER", "monitor", "-latency|histogram"]);
    let exporter = start_exact_exporter(&seed(&cluster), "");

    for calls in 1..=3 {
        cluster.cli(node, &["GET", "a"]);
        exporter.until("the call counts", |samples| samples.find(CALLS, &[]) == Some(calls.into()));
    }

    let samples = exporter.fresh();
    assert_eq!(samples.kind(DURATIONS), None);
    assert_eq!(samples.value("rediscluster_node_requests_failed_total", &[]), 0.0);
    let line = field(&cluster.cli(node, &["INFO", "commandstats"]), "cmdstat_latency|histogram").unwrap();
    assert!(line.contains("rejected_calls=1,"), "{line}");
    assert!(
        exporter.get("/api/v1/clusters", "").unwrap().body.contains("ACL SETUSER monitor +latency|histogram")
    );
}
