//! The way from redis_exporter: the recording rules with its metric names are valid, and on a real cluster they record the values of
//! redis_exporter.

use std::collections::BTreeSet;
use std::process::{Child, Command, Stdio};

use common::exporter::Exporter;
use common::prometheus::{Prometheus, get};
use common::real_servers::{Cluster, available, await_that, end, free_port};
use common::streams::fill_stream;
use common::tools::run;
use itertools::Itertools;
use rce_generate::migration::{
    METRICS, Metric, OTHER_METRICS, RULES_PATH, generate_rules, list_scraped_families,
};
use rce_output::metrics;
use serde_json::{Value, json};

/// The mixin of redis_exporter records this ratio from two other metrics, so no scrape has it.
const MIXIN_RATIO: &str = "redis_memory_fragmentation_ratio";

/// A key of the first shard.
const STREAM: &str = "orders:{b}";

#[test]
fn queries_use_exported_metrics() {
    let queries = METRICS.iter().map(|metric| metric.query).chain(OTHER_METRICS.map(|(_, query, _)| query));
    for query in queries {
        let names = query.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        for name in names.filter(|name| name.starts_with("rediscluster_")) {
            assert!(metrics::all_metrics().any(|metric| metric.full_name() == name), "no metric {name}");
        }
    }
}

#[test]
fn each_rule_records_a_name_that_redis_exporter_has() {
    let scraped = list_scraped_families();

    for metric in METRICS.iter().filter(|metric| metric.name != MIXIN_RATIO) {
        assert!(scraped.contains(&metric.name), "{}", metric.name);
    }
    assert_eq!(BTreeSet::from_iter(METRICS.iter().map(|metric| metric.name)).len(), METRICS.len());
}

#[test]
fn promtool_accepts_the_recording_rules() {
    if !available("promtool") {
        return;
    }

    run("promtool", &["check", "rules", "--lint=all", "--lint-fatal", RULES_PATH]);
}

/// Lets promtool test queries with series that have one value for each minute.
fn run_promtool_test(series: &[Value], wanted: &Value) {
    let test = json!({"tests": [{"interval": "1m", "input_series": series, "promql_expr_test": wanted}]});

    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, test.to_string()).unwrap();
    run("promtool", &["test", "rules", file.path().to_str().unwrap()]);
}

#[test]
fn slots_are_pfail_from_the_first_flag_until_their_owner_has_failed() {
    if !available("promtool") {
        return;
    }

    // Minute by minute, node a is healthy, silent, PFAIL, FAIL, and replaced by b.
    let series = [
        ("node_slots_owned{redis_node='a'}", "384 stale"),
        ("node_slots_owned{redis_node='b'}", "16000 16000 16000 16000 16384"),
        ("node_suspected_by{redis_node='a'}", "0 0 1 1 1"),
        ("node_suspected_by{redis_node='b'}", "0 0 0 0 0"),
        ("slots_uncovered{reason='owner_failed'}", "0 0 0 384 0"),
    ];
    let series =
        series.map(|(name, values)| json!({"series": format!("rediscluster_{name}"), "values": values}));

    let query = METRICS.iter().find(|metric| metric.name.ends_with("_pfail")).unwrap().expression();
    let wanted = [("0m", 0), ("1m", 0), ("2m", 384), ("3m", 0), ("4m", 0)]
        .map(|(time, slots)| json!({"expr": query, "eval_time": time, "exp_samples": [{"labels": "{}", "value": slots}]}));
    run_promtool_test(&series, &json!(wanted));
}

#[test]
fn whole_quantile_is_recorded_for_both_versions_of_prometheus() {
    if !available("promtool") {
        return;
    }

    let series = ["99", "99.9"].map(|percentile| {
        json!({"series": format!("rediscluster_node_command_latency_seconds{{percentile='{percentile}'}}"), "values": "1"})
    });

    let query = METRICS.iter().find(|metric| metric.name.contains("percentiles")).unwrap().expression();
    let samples = ["99", "99.0", "99.9"]
        .map(|quantile| json!({"labels": format!("{{quantile='{quantile}'}}"), "value": 1e6}));
    let wanted = json!([{"expr": query, "exp_samples": samples}]);
    run_promtool_test(&series, &wanted);
}

#[test]
fn node_of_two_exporters_is_recorded_once() {
    if !available("promtool") {
        return;
    }

    let series = ["a", "b"].map(|exporter| {
        json!({"series": format!("rediscluster_node_up{{instance='{exporter}',redis_node='n:1'}}"), "values": "1"})
    });

    let query = METRICS.iter().find(|metric| metric.name == "redis_up").unwrap().expression();
    let wanted = json!([{"expr": query, "exp_samples": [{"labels": "{instance='n:1'}", "value": 1}]}]);
    run_promtool_test(&series, &wanted);
}

/// A running redis_exporter for one node.
struct RedisExporter {
    child: Child,
    address: String,
}

impl RedisExporter {
    fn start(node: &str) -> Self {
        let address = format!("127.0.0.1:{}", free_port());
        let mut command = Command::new("prometheus-redis-exporter");
        command.args(["-redis.addr", node, "-web.listen-address", &address, "-include-system-metrics"]);
        command.args(["-check-single-keys", STREAM, "-check-single-streams", STREAM]);
        let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();

        let this = Self { child, address };
        await_that("redis_exporter replies", || this.scrape().contains("redis_up 1"));
        this
    }

    fn scrape(&self) -> String {
        get(&self.address, "/metrics", "*/*").unwrap_or_default()
    }
}

impl Drop for RedisExporter {
    fn drop(&mut self) {
        end(&mut self.child);
    }
}

/// The value of a metric in a scrape: of the series with this label, or of the only one.
fn scraped(text: &str, name: &str, label: Option<&str>) -> Option<f64> {
    let line = text.lines().find(|line| {
        let rest = line.strip_prefix(name).filter(|rest| rest.starts_with(['{', ' ']));
        rest.is_some_and(|rest| label.is_none_or(|label| rest.contains(label)))
    })?;
    line.rsplit(' ').next()?.parse().ok()
}

/// The value of the first result of a query.
fn queried(prometheus: &Prometheus, query: &str) -> Option<f64> {
    let response = prometheus.query(query);
    let body: Value = serde_json::from_str(response.split_once("\r\n\r\n")?.1).ok()?;
    body.pointer("/data/result/0/value/1")?.as_str()?.parse().ok()
}

/// Reads and writes keys, so that the counters differ from each other.
fn use_keys(cluster: &Cluster, primary: &str) {
    let script = "for i = 1, 40 do redis.call('SET', KEYS[1] .. i, i) end for i = 1, 90 do redis.call('GET', KEYS[1] .. i) end \
                  redis.call('PEXPIRE', KEYS[1] .. 1, 900000) return 1";

    // The first hash tag whose slot this node owns.
    for tag in 0..1000 {
        let reply = cluster.cli(primary, &["EVAL", script, "1", &format!("{{{tag}}}")]);
        if reply == "1" {
            return;
        }
    }
    panic!("no key belongs to {primary}");
}

/// Causes an error, a latency spike, a slow command and a save, without which some metrics have no series.
fn cause_rare_events(cluster: &Cluster, primary: &str) {
    cluster.all(&["CONFIG", "SET", "latency-monitor-threshold", "10"]);
    for node in cluster.nodes() {
        cluster.cli(node, &["EVAL", "for i = 1, 2e7 do end", "0"]);
        cluster.cli(node, &["BGSAVE"]);
    }
    assert!(cluster.cli(primary, &["LLEN", STREAM]).contains("WRONGTYPE"));
}

fn assert_labels_are_recorded_or_documented(metric: &Metric, scrape: &str) {
    let mut known = Vec::from_iter(metric.labels.iter().map(|label| label[0]));
    known.extend(metric.kept_labels.iter().chain(metric.missing_labels));

    for labels in scrape.lines().filter_map(|line| line.strip_prefix(metric.name)?.strip_prefix('{')) {
        for (label, _) in labels.split("\",").filter_map(|pair| pair.split_once('=')) {
            assert!(known.contains(&label), "the manual does not say that {} lacks {label}", metric.name);
        }
    }
}

#[test]
fn recorded_values_are_those_of_redis_exporter() {
    if !["redis-server", "prometheus", "prometheus-redis-exporter"].into_iter().all(available) {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    use_keys(&cluster, primary);
    fill_stream(&cluster, primary, STREAM);
    cause_rare_events(&cluster, primary);

    // With watched keys, hits and misses leave out the reads of the exporter. So these keys have an entry of their own.
    let yaml = format!(
        "clusters: [{{name: e2e, seeds: ['{primary}'], command_stats: true, latency_stats: true}}, \
         {{name: keys, seeds: ['{primary}'], watched_keys: ['{STREAM}']}}]\n"
    );
    let exporter = Exporter::with_file_and(&yaml, &["--poll.interval", "1s", "--poll.timeout", "900ms"]);
    let prometheus = Prometheus::with_rules(
        &[("ours", &exporter.address)],
        &generate_rules().replace("interval: 15s", "interval: 1s").replace("interval: 30s", "interval: 1s"),
    );

    let nodes = [(primary, "role=\"master\""), (replica, "role=\"slave\"")];
    let peers = nodes.map(|(node, _)| RedisExporter::start(node));
    // An older redis_exporter or server lacks some of the metrics.
    let first_scrapes = peers.iter().map(RedisExporter::scrape).join("");
    let is_known = |name: &str| name == MIXIN_RATIO || scraped(&first_scrapes, name, None).is_some();
    let known = Vec::from_iter(METRICS.iter().filter(|metric| is_known(metric.name)));
    assert!(known.len() > 100, "only {} metrics can be compared", known.len());

    for metric in &known {
        assert_labels_are_recorded_or_documented(metric, &first_scrapes);
    }

    for ((node, role), theirs) in nodes.into_iter().zip(&peers) {
        for metric in &known {
            // A replica redirects the reads of redis_exporter.
            let is_of_keys =
                metric.name.starts_with("redis_key_") || metric.name.starts_with("redis_stream_");
            if is_of_keys && node == replica {
                continue;
            }
            // Each scrape of redis_exporter opens a connection, whose buffers outweigh those of the few other clients.
            if metric.name == "redis_mem_clients_normal" {
                continue;
            }

            let label = metric.labels.first().map(|label| match label[0] {
                "cmd" if metric.labels.len() > 1 => "cmd=\"eval\",quantile=\"99.9\"",
                "cmd" => "cmd=\"get\"",
                "err" => "err=\"WRONGTYPE\"",
                "event_name" => "event_name=\"command\"",
                "db" => "db=\"db0\"",
                _ => role,
            });
            let mut matchers = format!("redis_cluster=\"{}\"", if is_of_keys { "keys" } else { "e2e" });
            if metric.is_of_nodes() {
                matchers += &format!(",instance=\"{node}\"");
            }
            if let Some(label) = label {
                matchers += &format!(",{label}");
            }
            let query = format!("{}{{{matchers}}}", metric.name);

            let name = if metric.name == MIXIN_RATIO { "redis_mem_fragmentation_ratio" } else { metric.name };

            // Both are absent, as the state of the link is on a primary, or both have about the same value.
            await_that(&format!("{query} is that of redis_exporter"), || {
                let ours = queried(&prometheus, &query);
                let theirs = scraped(&theirs.scrape(), name, label);
                match (ours, theirs) {
                    (Some(ours), Some(theirs)) => (ours - theirs).abs() <= 2.0 + theirs.abs() * 0.2,
                    (ours, theirs) => ours.is_none() && theirs.is_none(),
                }
            });
        }
    }
}
