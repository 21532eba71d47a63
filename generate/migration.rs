//! Generates the way from redis_exporter: recording rules with its metric names, and the tables of the migration guide.

mod counterparts;

use anyhow::{Context, Result};
use itertools::Itertools;

use counterparts::ALERTS;
pub use counterparts::{METRICS, Metric, OTHER_METRICS};
use rce_config::Poll;
use rce_diagnosis::checks::find_check;
use rce_output::generators::alert_name;

/// The file with the recording rules.
pub const RULES_PATH: &str = "alerts/migration/redis-exporter.rules.yml";

/// The names in a real scrape of redis_exporter. The head of the file tells how it was made.
const SCRAPED_FAMILIES: &str = include_str!("../tests/data/redis-exporter-families.txt");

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
    /// Whether the metric has a series for each node.
    pub fn is_of_nodes(&self) -> bool {
        self.query.contains("rediscluster_node_") && !self.query.contains("without (redis_node)")
    }

    /// One series per node or cluster, also if several exporters monitor it.
    pub fn expression(&self) -> String {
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

/// The recording rules, in one group for the statistics of commands and one for all other metrics.
pub fn generate_rules() -> String {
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

/// The names of the metrics that redis_exporter has.
pub fn list_scraped_families() -> Vec<&'static str> {
    SCRAPED_FAMILIES.lines().filter(|line| !line.starts_with('#')).collect()
}

/// Replaces the end of the guide, from its section "Metrics" on.
pub(crate) fn update_guide(guide: &str) -> Result<String> {
    let (before, _) = guide.split_once("## Metrics\n").context("found no `## Metrics`")?;
    Ok(format!("{before}{}{}", format_metrics_section(), format_alerts_section()?))
}

fn format_metrics_section() -> String {
    let scraped = list_scraped_families();
    let (recorded, mut missing): (Vec<&str>, Vec<&str>) =
        scraped.iter().partition(|name| METRICS.iter().any(|metric| metric.name == **name));
    missing.retain(|name| OTHER_METRICS.iter().all(|(other, ..)| other != name));

    let mut text = format!(
        "## Metrics\n\nA [scrape of redis_exporter](../../tests/data/redis-exporter-families.txt) had {} metric families. The\n\
         [recording rules](../../{RULES_PATH}) provide {} of them under their old names.\n\
         Each rule shows the new metric from which the old metric is computed. The metrics in this table have no rule, because the\n\
         new metric has a different meaning. Change your queries to the new metric.\n\n\
         | old metric (redis_exporter) | new metric | difference |\n|---|---|---|\n",
        scraped.len(),
        recorded.len()
    );
    for (name, query, difference) in OTHER_METRICS {
        text += &format!("| `{name}` | `{query}` | {difference} |\n");
    }

    text += "\n### Labels without a rule\n\nA query that selects by one of these labels gets no data.\n\n| recorded metric | labels that it lacks |\n|---|---|\n";
    for metric in METRICS.iter().filter(|metric| !metric.missing_labels.is_empty()) {
        text += &format!("| `{}` | `{}` |\n", metric.name, metric.missing_labels.join("`, `"));
    }

    text += &format!(
        "\n### Metrics without a rule\n\nA panel or an alert that uses one of these {} families gets no data.\n\n```text\n{}\n```\n",
        missing.len(),
        missing.join("\n")
    );
    text
}

fn format_alerts_section() -> Result<String> {
    let mut text = String::from(
        "\n## Alerts\n\nThe table lists alerts that are often used with redis_exporter, and the alerts of redis-cluster-exporter\n\
         that replace them.\n\n\
         | old alert | its condition | new alerts | difference |\n|---|---|---|---|\n",
    );

    for (name, condition, codes, difference) in ALERTS {
        let mut links = Vec::new();
        for code in codes {
            let check = find_check(code)
                .with_context(|| format!("{name} is replaced by {code}, which is no check"))?;
            links.push(format!("[{}](../runbooks/{code}.md)", alert_name(check)));
        }
        text += &format!("| {name} | `{condition}` | {} | {difference} |\n", links.join(", "));
    }
    Ok(text)
}
