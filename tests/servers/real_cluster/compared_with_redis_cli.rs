//! Compares metrics with the output of `redis-cli`. Constant values must be equal, growing ones must be between two
//! readings before and after the poll, fluctuating ones near them.

use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, server};
use common::samples::Samples;

/// Metrics of the whole cluster, and their values in a healthy one of three primaries with one replica each.
const HEALTHY: [(&str, f64); 24] = [
    ("rediscluster_up", 1.0),
    ("rediscluster_nodes_known", 6.0),
    ("rediscluster_nodes_reachable", 6.0),
    ("rediscluster_primaries", 3.0),
    ("rediscluster_replicas", 3.0),
    ("rediscluster_shards", 3.0),
    ("rediscluster_slots_covered", 16384.0),
    ("rediscluster_slots_uncovered{unassigned}", 0.0),
    ("rediscluster_slots_uncovered{owner_gone}", 0.0),
    ("rediscluster_slots_uncovered{owner_failed}", 0.0),
    ("rediscluster_slots_uncovered{owner_unreachable}", 0.0),
    ("rediscluster_slots_uncovered{owner_unresponsive}", 0.0),
    ("rediscluster_slots_uncovered{owner_loading}", 0.0),
    ("rediscluster_slots_contested", 0.0),
    ("rediscluster_slots_open{setslot}", 0.0),
    ("rediscluster_slots_open{atomic}", 0.0),
    ("rediscluster_slot_maps", 1.0),
    ("rediscluster_partitions", 1.0),
    ("rediscluster_voting_primaries", 3.0),
    ("rediscluster_voting_primaries_reachable", 3.0),
    ("rediscluster_quorum_size", 2.0),
    ("rediscluster_failovers_total", 0.0),
    // 2·(1 + 2(N−1)/T) with six nodes and a node timeout of 5 s
    ("rediscluster_bus_messages_expected_per_second", 6.0),
    ("rediscluster_migration_keys_remaining", 0.0),
];

/// Gauges that are constant in an idle cluster: metric, command, field.
const CONSTANT: [(&str, &[&str], &str); 4] = [
    ("rediscluster_node_memory_max_bytes", &["INFO", "memory"], "maxmemory"),
    ("rediscluster_node_replication_backlog_bytes", &["INFO", "replication"], "repl_backlog_size"),
    ("rediscluster_node_connected_replicas", &["INFO", "replication"], "connected_slaves"),
    ("rediscluster_node_resyncs_full_total", &["INFO", "stats"], "sync_full"),
];

/// Values that only grow.
const GROWING: [(&str, &[&str], &str); 2] = [
    ("rediscluster_node_replication_offset_bytes", &["INFO", "replication"], "OFFSET"),
    ("rediscluster_node_replication_backlog_history_bytes", &["INFO", "replication"], "repl_backlog_histlen"),
];

/// Gauges that fluctuate a little: metric, field of INFO memory.
const FLUCTUATING: [(&str, &str); 6] = [
    ("rediscluster_node_memory_used_bytes", "used_memory"),
    ("rediscluster_node_memory_rss_bytes", "used_memory_rss"),
    ("rediscluster_node_memory_fragmentation_ratio", "mem_fragmentation_ratio"),
    ("rediscluster_node_memory_fragmentation_bytes", "mem_fragmentation_bytes"),
    ("rediscluster_node_memory_lua_bytes", "used_memory_lua"),
    ("rediscluster_node_memory_cluster_links_bytes", "mem_cluster_links"),
];

/// A cluster of three primaries with a replica each, after writes, an error and a memory limit; and an exporter.
fn start_used_cluster() -> (Cluster, Exporter) {
    let cluster = Cluster::of(3, 1).boot();
    for n in 0..50 {
        assert_eq!(cluster.cli(cluster.primary(0), &["SET", &format!("{{06S}}{n}"), "value"]), "OK");
    }
    for node in &cluster.nodes()[1..3] {
        assert!(cluster.cli(node, &["GET", "{06S}1"]).starts_with("MOVED 0 "));
    }

    cluster.all(&["CONFIG", "SET", "maxmemory", "104857600"]);
    let exporter = Exporter::start(&[cluster.primary(0)]);
    exporter.until("all nodes reply", |s| s.find("rediscluster_nodes_reachable", &[]) == Some(6.0));
    (cluster, exporter)
}

fn number(cluster: &Cluster, node: &str, words: &[&str], field: &str) -> f64 {
    let is_replica = cluster.myself(node)[2].contains("slave");
    let field = match (field, is_replica) {
        ("OFFSET", true) => "slave_repl_offset",
        ("OFFSET", false) => "master_repl_offset",
        _ => field,
    };
    cluster.number(node, words, field)
}

#[test]
fn cluster_metrics_are_those_of_a_healthy_cluster() {
    if !available(&server()) {
        return;
    }

    let (cluster, exporter) = start_used_cluster();
    let samples = exporter.fresh();

    for (row, wanted) in HEALTHY {
        let (name, value) = row.trim_end_matches('}').split_once('{').unwrap_or((row, ""));
        let label = [("rediscluster_slots_uncovered", "reason"), ("rediscluster_slots_open", "mechanism")];
        let label = label.iter().find(|(metric, _)| *metric == name).map(|(_, label)| (*label, value));
        let labels: Vec<_> = [("redis_cluster", CLUSTER)].into_iter().chain(label).collect();
        if row == "rediscluster_migration_keys_remaining" {
            assert!(samples.find(name, &labels).is_none_or(|value| value == wanted), "{row}");
            continue;
        }
        assert_eq!(samples.value(name, &labels), wanted, "{row}");
    }

    let epoch = cluster.number(cluster.primary(0), &["CLUSTER", "INFO"], "cluster_current_epoch");
    assert_eq!(samples.value("rediscluster_current_epoch", &[]), epoch);
    let took = samples.value("rediscluster_poll_duration_seconds", &[]);
    assert!(took > 0.0 && took < 0.5, "{took}");
    for name in ["rediscluster_failovers_total", "rediscluster_topology_changes_total"] {
        assert_eq!(samples.kind(name), Some("counter"), "{name}");
    }

    // See the series in docs/reference/scaling.md. A busy machine adds series for stalls, slow commands and their findings.
    assert!(samples.series() < 1600, "{} series for six nodes", samples.series());
}

#[test]
fn node_metrics_have_the_identity_of_each_node() {
    if !available(&server()) {
        return;
    }

    let (cluster, exporter) = start_used_cluster();
    let samples = exporter.fresh();

    for (at, node) in cluster.nodes().iter().enumerate() {
        let own = [("redis_cluster", CLUSTER), ("redis_node", node.as_str())];
        let myself = cluster.myself(node);
        let label = |name| samples.label("rediscluster_node_info", &own, name);
        assert_eq!(label("node_id"), myself[0]);
        assert_eq!(label("role"), if at < 3 { "primary" } else { "replica" });

        let info = cluster.cli(node, &["INFO", "server"]);
        let version = |field| common::real_servers::field(&info, field);
        let is_valkey = version("valkey_version").is_some();
        assert_eq!(
            label("version"),
            version("valkey_version").or(version("redis_version")).expect("a version")
        );
        assert_eq!(label("server"), if is_valkey { "valkey" } else { "redis" });
        assert_eq!(
            label("redis_shard"),
            samples.label("rediscluster_node_info", &peer(&cluster, at), "redis_shard")
        );

        assert_eq!(samples.value("rediscluster_node_up", &own), 1.0);
        assert_eq!(samples.value("rediscluster_node_cluster_state_ok", &own), 1.0);
        assert_eq!(samples.value("rediscluster_node_suspected_by", &own), 0.0);
        assert_eq!(
            samples.value("rediscluster_node_slots_owned", &own),
            [5461.0, 5461.0, 5462.0, 0.0, 0.0, 0.0][at]
        );
        let epoch: f64 = myself[6].parse().expect("config epoch");
        assert_eq!(samples.value("rediscluster_node_config_epoch", &own), epoch);
        let response = samples.value("rediscluster_node_response_seconds", &own);
        assert!(response > 0.0 && response < 0.4, "{node} replied in {response} s");

        for command in
            ["ping", "info", "cluster_info", "cluster_nodes", "config_get", "cluster_links", "time"]
        {
            let labels = [("redis_node", node.as_str()), ("probe", command)];
            assert_eq!(samples.find("rediscluster_node_probe_up", &labels), None, "{labels:?}");
        }
    }

    let shards: std::collections::BTreeSet<_> =
        samples.all("rediscluster_node_info", &[]).map(|(labels, _)| labels["redis_shard"].clone()).collect();
    assert_eq!(shards.len(), 3);
    assert!(!shards.contains(""));
}

/// The label of the other node of the same shard.
fn peer(cluster: &Cluster, at: usize) -> [(&str, &str); 1] {
    [("redis_node", &cluster.nodes()[(at + 3) % 6])]
}

#[test]
fn node_metrics_are_equal_to_the_output_of_redis_cli() {
    if !available(&server()) {
        return;
    }

    let (cluster, exporter) = start_used_cluster();
    let read_all = |rows: &[(&str, &[&str], &str)]| -> Vec<Vec<f64>> {
        let of = |node: &String| rows.iter().map(|row| number(&cluster, node, row.1, row.2)).collect();
        cluster.nodes().iter().map(of).collect()
    };
    let wavering: Vec<_> =
        FLUCTUATING.iter().map(|(metric, field)| (*metric, &["INFO", "memory"][..], *field)).collect();
    let read = || Reading { growing: read_all(&GROWING), fluctuating: read_all(&wavering) };
    let measure = || (read(), exporter.fresh(), read());
    let deviation = |(before, samples, after): &(Reading, Samples, Reading)| {
        find_deviation(&cluster, &before.fluctuating, samples, &after.fluctuating)
    };

    // The memory of a bus packet may be counted at one moment and not at the next: measure several times.
    let mut measured = measure();
    for _ in 0..4 {
        if deviation(&measured).is_none() {
            break;
        }
        measured = measure();
    }
    assert_eq!(deviation(&measured), None);
    let (before, samples, after) = measured;

    for (at, node) in cluster.nodes().iter().enumerate() {
        let own = [("redis_node", node.as_str())];
        for (metric, words, field) in CONSTANT {
            assert_eq!(
                samples.value(metric, &own),
                number(&cluster, node, words, field),
                "{metric} of {node}"
            );
        }

        for (row, (metric, ..)) in GROWING.iter().enumerate() {
            let low = before.growing[at][row];
            let high = after.growing[at][row];
            let value = samples.value(metric, &own);
            assert!(low <= value && value <= high, "{metric} of {node}: {value} is not within {low}..{high}");
        }

        assert_eq!(samples.value("rediscluster_node_memory_limit_bytes", &own), 104_857_600.0);
        let partial = number(&cluster, node, &["INFO", "stats"], "sync_partial_ok")
            + number(&cluster, node, &["INFO", "stats"], "sync_partial_err");
        assert_eq!(samples.sum("rediscluster_node_resyncs_partial_total", &own), partial);
        assert_healthy_replication(&samples, node, at < 3);
    }
}

/// The values that `redis-cli` shows at one moment, by node and then by row of [`GROWING`] or [`FLUCTUATING`].
struct Reading {
    growing: Vec<Vec<f64>>,
    fluctuating: Vec<Vec<f64>>,
}

/// The first value that is not near the readings before and after it.
fn find_deviation(
    cluster: &Cluster,
    before: &[Vec<f64>],
    samples: &Samples,
    after: &[Vec<f64>],
) -> Option<String> {
    for (at, node) in cluster.nodes().iter().enumerate() {
        for (row, (metric, _)) in FLUCTUATING.iter().enumerate() {
            let one = before[at][row];
            let other = after[at][row];
            let low = one.min(other);
            let high = one.max(other);
            let value = samples.value(metric, &[("redis_node", node)]);
            let slack = 0.25 * high.abs();
            if value < low - slack || value > high + slack {
                return Some(format!("{metric} of {node}: {value} is not near {low}..{high}"));
            }
        }
    }
    None
}

/// Checks the replication metrics of a healthy idle shard.
fn assert_healthy_replication(samples: &Samples, node: &str, is_primary: bool) {
    let own = [("redis_node", node)];
    for metric in ["rediscluster_node_replication_lag_bytes", "rediscluster_node_replication_lag_seconds"] {
        let lag = samples.find(metric, &own);
        if is_primary {
            assert_eq!(lag, None, "{metric} of the primary {node}");
        } else {
            assert!(lag.is_some_and(|lag| (0.0..=100.0).contains(&lag)), "{metric} of {node}: {lag:?}");
        }
    }
    let link = samples.find("rediscluster_node_replication_link_up", &own);
    assert_eq!(link, (!is_primary).then_some(1.0), "link of {node}");
}

#[test]
fn bus_messages_and_errors_are_counted_by_type() {
    if !available(&server()) {
        return;
    }

    let (cluster, exporter) = start_used_cluster();
    let read_all =
        || -> Vec<_> { cluster.nodes().iter().map(|node| bus_message_counts(&cluster, node)).collect() };

    let before = read_all();
    let samples = exporter.fresh();
    let after = read_all();

    for (at, node) in cluster.nodes().iter().enumerate() {
        assert!(!before[at].is_empty(), "{node} has sent nothing");
        for (kind, direction, low) in &before[at] {
            let of_kind = |row: &&(String, &str, f64)| row.0 == *kind && row.1 == *direction;
            let high = after[at].iter().find(of_kind).map(|row| row.2).expect("the counter still exists");
            let metric = format!("rediscluster_node_bus_messages_{direction}_total");
            let value = samples.value(&metric, &[("redis_node", node), ("type", kind)]);
            assert!(
                *low <= value && value <= high,
                "{metric} {kind} of {node}: {value} not in {low}..{high}"
            );
        }
    }

    for node in &cluster.nodes()[1..3] {
        let labels = [("redis_node", node.as_str()), ("error", "MOVED")];
        assert_eq!(samples.value("rediscluster_node_errors_total", &labels), 1.0);
        let errors = cluster.cli(node, &["INFO", "errorstats"]);
        assert!(errors.contains("errorstat_MOVED:count=1"), "{errors}");
    }
}

/// `cluster_stats_messages_TYPE_sent` and `…_received` of one node: type, direction, count.
fn bus_message_counts(cluster: &Cluster, node: &str) -> Vec<(String, &'static str, f64)> {
    let reply = cluster.cli(node, &["CLUSTER", "INFO"]);
    let row = |line: &str| {
        let (name, count) = line.strip_prefix("cluster_stats_messages_")?.split_once(':')?;
        let (kind, direction) = name.rsplit_once('_')?;
        let direction = if direction == "sent" { "sent" } else { "received" };
        Some((kind.to_owned(), direction, count.parse().expect("a count")))
    };
    reply.lines().filter_map(row).collect()
}
