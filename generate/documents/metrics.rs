//! Tables of `docs/reference/metrics.md`: the metrics of clusters and nodes, and those of the exporter itself.

use std::sync::Arc;

use anyhow::{Context, Result};
use rce_cluster::model::time::{MonotonicTime, WallClock};
use rce_output::metrics::{METRIC_GROUPS, Metric, MetricKind, SeriesSet};
use rce_polling::exporter_metrics::{ExporterMetrics, LastReload};

use super::blocks::{codes, replace_block, table};

const HEAD: [&str; 5] = ["Metric", "Type", "Set", "Labels", "Meaning"];

/// Labels that all metrics of clusters and nodes have.
const COMMON_LABELS: [&str; 2] = ["redis_cluster", "redis_node"];

/// The document with current tables.
pub(crate) fn update_reference(document: &str) -> Result<String> {
    let mut text = document.to_owned();
    for (title, rows) in METRIC_GROUPS {
        text = replace_block(&text, &format!("## {title}"), &table(HEAD, rows.iter().map(row)))?;
    }

    replace_block(&text, "## The exporter itself", &table(HEAD, list_own_metrics()?))
}

fn row(metric: &Metric) -> [String; 5] {
    let kind = match metric.kind {
        MetricKind::Gauge => "gauge",
        MetricKind::Counter => "counter",
        MetricKind::Histogram => "histogram",
    };
    let labels = metric.labels().into_iter().filter(|label| !COMMON_LABELS.contains(label));
    let name = metric.full_name();

    [format!("`{name}`"), kind.to_owned(), name_set(&name), codes(labels), metric.help_text()]
}

/// The value of `?series=` that selects a metric.
fn name_set(metric: &str) -> String {
    if SeriesSet::Rules.contains(metric) { "rules" } else { "other" }.to_owned()
}

/// The rows for the metrics of the exporter itself, which are read from a scrape.
fn list_own_metrics() -> Result<Vec<[String; 5]>> {
    let metrics = ExporterMetrics::new(["c".into()], MonotonicTime::default());
    metrics.count_request("/", 200);
    metrics.set_web_config_reload(&Arc::new(LastReload::new(MonotonicTime::default())));

    // The number of tasks exists only within a runtime.
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    let text = runtime.block_on(async { metrics.encode(None, WallClock::default()) });

    let families = text.split("# HELP ").skip(1);
    families
        .map(|family| {
            parse_family(family).with_context(|| format!("found no help, type or sample in {family}"))
        })
        .collect()
}

/// Makes a row from the lines of one metric in a scrape. `family` begins after `# HELP `.
fn parse_family(family: &str) -> Option<[String; 5]> {
    let mut lines = family.lines();
    let (_, help) = lines.next()?.split_once(' ')?;
    let (_, kind) = lines.find(|line| line.starts_with("# TYPE "))?.rsplit_once(' ')?;
    let kind = if kind == "info" { "gauge" } else { kind };

    let (series, _) = lines.find(|line| !line.starts_with('#'))?.rsplit_once(' ')?;
    let (name, labels) = series.split_once('{').unwrap_or((series, ""));
    let labels = labels.split(',').filter_map(|pair| Some(pair.split_once('=')?.0));

    let help = help.trim_end_matches('.').to_owned();
    Some([format!("`{name}`"), kind.to_owned(), name_set(name), codes(labels), help])
}
