//! The way from redis_exporter: recording rules with its metric names, and the tables of the migration guide. Both are
//! generated, and on a real cluster the recorded values are those of redis_exporter.

pub(crate) mod counterparts;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use common::exporter::Exporter;
use common::golden::golden;
use common::prometheus::{Prometheus, get};
use common::real_servers::{Cluster, available, await_that, end, free_port};
use common::streams::fill_stream;
use common::tools::run;
use counterparts::{ALERTS, METRICS, Metric, OTHER_METRICS};
use itertools::Itertools;
use rce_diagnosis::checks::CHECKS;
use rce_output::generators::alert_name;
use rce_output::metrics;
use rce_polling::config::Poll;
use serde_json::{Value, json};

const RULES: &str = "alerts/migration/redis-exporter.rules.yml";
const GUIDE: &str = "docs/reference/redis-exporter.md";

/// The names in a real scrape of redis_exporter. The head of the file tells how it was made.
const SCRAPED_FAMILIES: &str = include_str!("../data/redis-exporter-families.txt");

/// The mixin of redis_exporter records this ratio from two other metrics, so no scrape has it.
const MIXIN_RATIO: &str = "redis_memory_fragmentation_ratio";

/// A key of the first shard.
const STREAM: &str = "orders:{b}";

const RULES_HEAD: &str = "\
# Records metrics of redis-cluster-exporter under the names of redis_exporter, so that existing dashboards and alerts go on
# working. `make docs` generates this file. Load it when Prometheus no longer scrapes redis_exporter for these clusters;
# otherwise sums would count each node twice.
#
# The label `instance` is the address of the node. Values of the whole cluster have none.
# `redis-cluster-exporter export DIR --job NAME` writes this file with the labels that your queries select by.
groups:
  - name: redis-exporter-names
    interval: 15s
    rules:
";

impl Metric {
    fn is_of_nodes(&self) -> bool {
        self.query.contains("rediscluster_node_") && !self.query.contains("without (redis_node)")
    }

    /// One series per node or cluster, also if several exporters monitor it.
    fn expression(&self) -> String {
        let node = self.is_of_nodes().then_some(&["instance", "$1", "redis_node", "(.+)"]);
        let mut names = vec!["redis_cluster"];
        let mut query = self.query.to_owned();

        if node.is_some() {
            // Only `instance` tells the series of two exporters apart, and it is replaced next.
            query = format!("max without (instance) ({query})");
        }

        for label in node.into_iter().chain(self.labels) {
            names.push(label[0]);
            query = format!("label_replace({query}, \"{}\")", label.join("\", \""));
        }

        names.extend(self.kept_labels);
        format!("max by ({}) ({query})", names.iter().dedup().join(", "))
    }
}

fn rules() -> String {
    let mut text = RULES_HEAD.to_owned();
    let mut commands = format!(
        "  # As often as the exporter reads them (poll.slow_interval): irate() of a value that is recorded twice is 0.\n  \
         - name: redis-exporter-names-of-commands\n    interval: {}s\n    rules:\n",
        Poll::default().slow_interval.as_secs()
    );

    for metric in &METRICS {
        let group = if metric.query.contains("_node_command_") { &mut commands } else { &mut text };
        *group += &format!("      - record: {}\n        expr: {}\n", metric.name, metric.expression());
    }
    text + &commands
}

fn list_scraped_families() -> Vec<&'static str> {
    SCRAPED_FAMILIES.lines().filter(|line| !line.starts_with('#')).collect()
}

/// The tables at the end of the guide.
fn tables() -> String {
    let scraped = list_scraped_families();
    let (recorded, mut missing): (Vec<&str>, Vec<&str>) =
        scraped.iter().partition(|name| METRICS.iter().any(|metric| metric.name == **name));
    missing.retain(|name| OTHER_METRICS.iter().all(|(other, ..)| other != name));

    let mut text = format!(
        "## Metrics\n\nA [scrape of redis_exporter](../../tests/data/redis-exporter-families.txt) had {} metric families. The\n\
         [recording rules](../../{RULES}) provide {} of them under their old names.\n\
         Each rule shows the new metric from which the old metric is computed. The metrics in this table have no rule, because the\n\
         new metric has a different meaning. Change your queries to the new metric.\n\n\
         | old metric (redis_exporter) | new metric | difference |\n|---|---|---|\n",
        scraped.len(),
        recorded.len()
    );
    for (name, query, difference) in OTHER_METRICS {
        text += &format!("| `{name}` | `{query}` | {difference} |\n");
    }

    text += &format!(
        "\n### Metrics without a rule\n\nA panel or an alert that uses one of these {} families gets no data.\n\n```text\n{}\n```\n",
        missing.len(),
        missing.join("\n")
    );

    text += "\n## Alerts\n\nThe table lists alerts that are often used with redis_exporter, and the alerts of redis-cluster-exporter\n\
             that replace them.\n\n\
             | old alert | its condition | new alerts | difference |\n|---|---|---|---|\n";
    for (name, condition, codes, difference) in ALERTS {
        let alerts = codes.iter().map(|code| {
            let check = CHECKS
                .into_iter()
                .find(|check| check.code == *code)
                .unwrap_or_else(|| panic!("no check {code}"));
            format!("[{}](../runbooks/{code}.md)", alert_name(check))
        });

        let alerts = alerts.collect::<Vec<_>>().join(", ");
        text += &format!("| {name} | `{condition}` | {alerts} | {difference} |\n");
    }
    text
}

#[test]
fn recording_rules_are_up_to_date() {
    golden(RULES, &rules());
}

#[test]
fn tables_of_the_guide_are_up_to_date() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(GUIDE);
    let guide = std::fs::read_to_string(path).unwrap();
    let (before, _) = guide.split_once("## Metrics\n").expect("a section Metrics");
    golden(GUIDE, &format!("{before}{}", tables()));
}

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

    run("promtool", &["check", "rules", "--lint=all", "--lint-fatal", RULES]);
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
    let test = json!({"tests": [{"interval": "1m", "input_series": series, "promql_expr_test": wanted}]});

    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, test.to_string()).unwrap();
    run("promtool", &["test", "rules", file.path().to_str().unwrap()]);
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
    let test = json!({"tests": [{"interval": "1m", "input_series": series, "promql_expr_test": wanted}]});

    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, test.to_string()).unwrap();
    run("promtool", &["test", "rules", file.path().to_str().unwrap()]);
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
        &rules().replace("interval: 15s", "interval: 1s").replace("interval: 30s", "interval: 1s"),
    );

    let nodes = [(primary, "role=\"master\""), (replica, "role=\"slave\"")];
    let peers = nodes.map(|(node, _)| RedisExporter::start(node));
    // An older redis_exporter or server lacks some of the metrics.
    let first_scrapes = peers.iter().map(RedisExporter::scrape).join("");
    let is_known = |name: &str| name == MIXIN_RATIO || scraped(&first_scrapes, name, None).is_some();
    let known = Vec::from_iter(METRICS.iter().filter(|metric| is_known(metric.name)));
    assert!(known.len() > 100, "only {} metrics can be compared", known.len());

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
