//! Checks what a dashboard shows: queries use existing metrics and labels, select job and cluster, and count the series
//! of two exporters once; thresholds and colours are those of the checks.

use std::collections::{BTreeMap, BTreeSet};

use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::time::{MonotonicTime, WallClock};
use rce_diagnosis::checks::{CHECKS, Check};
use rce_output::metrics::{self, MetricKind};
use rce_polling::exporter_metrics::ExporterMetrics;
use serde_json::Value;

use super::file::{Dashboard, Panel, list, text};
use super::promql::{Query, Selector};
use rce_generate::config_example::config_keys;

/// Metrics that Prometheus adds, with their labels.
const PROMETHEUS_METRICS: [(&str, &[&str]); 2] =
    [("up", &[]), ("ALERTS", &["redis_cluster", "alertname", "alertstate", "priority"])];

/// Labels that only queries create.
const QUERY_LABELS: [&str; 3] = ["job", "instance", "host"];

/// The reasons of this metric are summed for each exporter.
const SUMMED_BY_EXPORTER: &str = "rediscluster_slots_unserved_seconds_total";

/// A metric that queries may use.
struct KnownMetric {
    labels: Vec<String>,
    is_counter: bool,
}

/// All metrics that queries may use: those of the exporter, and those that Prometheus adds.
pub(crate) struct Catalogue(BTreeMap<String, KnownMetric>);

impl Catalogue {
    pub(crate) fn new() -> Self {
        let labels = |labels: &[&str]| labels.iter().map(|label| (*label).to_owned()).collect();
        let rows = metrics::all_metrics().flat_map(|row| {
            let series: &[(&str, &[&str])] = match row.kind {
                MetricKind::Histogram => &[("_bucket", &["le"]), ("_sum", &[]), ("_count", &[])],
                _ => &[("", &[])],
            };
            series.iter().map(|(suffix, more)| {
                let labels = labels(&[&row.labels(), *more].concat());
                (row.full_name() + suffix, KnownMetric { labels, is_counter: row.kind != MetricKind::Gauge })
            })
        });

        let of_prometheus = PROMETHEUS_METRICS
            .map(|(name, with)| (name.to_owned(), KnownMetric { labels: labels(with), is_counter: false }));

        let own =
            ExporterMetrics::new(["c".into()], MonotonicTime::default()).encode(None, WallClock::default());
        let own = own.lines().filter(|line| !line.starts_with('#')).map(|line| {
            let series = line.rsplit_once(' ').expect("a value").0;
            let (name, labels) = series.split_once('{').unwrap_or((series, ""));
            let labels = labels.split(',').filter_map(|pair| Some(pair.split_once('=')?.0.to_owned()));
            (name.to_owned(), KnownMetric { labels: labels.collect(), is_counter: name.ends_with("_total") })
        });

        Self(rows.chain(of_prometheus).chain(own).collect())
    }

    /// All problems in the queries of a dashboard.
    pub(crate) fn problems(&self, dashboard: &Dashboard) -> Vec<String> {
        let mut problems = Vec::new();
        for (at, expr) in dashboard.queries() {
            match Query::parse(&expr) {
                Err(error) => problems.push(format!("{at}: {error}")),
                Ok(query) => {
                    let found = self.check_query(&query, dashboard, expr.contains("} offset "));
                    problems.extend(found.into_iter().map(|what| format!("{at}: {what}\n    {expr}")));
                }
            }
        }
        problems
    }

    /// `is_difference`: whether the query subtracts the value that a counter had earlier.
    fn check_query(&self, query: &Query, dashboard: &Dashboard, is_difference: bool) -> Vec<String> {
        let mut wrong: Vec<String> = query
            .selectors
            .iter()
            .filter(|selector| !is_guard_of_rate(selector, query))
            .flat_map(|selector| self.check_selector(selector, dashboard, is_difference))
            .collect();

        let labels: BTreeSet<&str> =
            self.0.values().flat_map(|known| &known.labels).map(String::as_str).collect();
        let words = query.labels.iter().map(String::as_str);
        let unknown = words.filter(|word| !labels.contains(word) && !QUERY_LABELS.contains(word));
        wrong.extend(unknown.map(|word| format!("neither a label nor a metric with its matchers: {word}")));
        wrong
    }

    fn check_selector(&self, selector: &Selector, dashboard: &Dashboard, is_difference: bool) -> Vec<String> {
        let name = &selector.metric;
        let Some(known) = self.0.get(name) else { return vec![format!("no metric {name}")] };
        let has = |label: &str| known.labels.iter().any(|known| known == label);

        let mut wanted = Vec::new();
        let is_about_replicas = selector
            .matchers
            .iter()
            .any(|(label, operator, _)| label == "primary" || (label == "redis_node" && operator == "!="));
        if name != "ALERTS" {
            wanted.push("job");
        }
        // `present_over_time` finds the jobs of exporters, also if they are down and no cluster can be selected.
        if has("redis_cluster") && selector.function != "present_over_time" {
            wanted.push("redis_cluster");
        }
        if dashboard.name == "node" && has("redis_node") && !is_about_replicas {
            wanted.push("redis_node");
        }

        let mut wrong = Vec::new();
        for label in wanted {
            let operator = dashboard.operator(label);
            let matcher = (label.to_owned(), operator.to_owned(), format!("${label}"));
            if !selector.matchers.contains(&matcher) {
                wrong.push(format!("{name} without the matcher {label}{operator}\"${label}\""));
            }
        }

        for (label, operator, value) in &selector.matchers {
            if label != "job" && !has(label) {
                wrong.push(format!("{name} has no label {label}"));
            }
            if label == "check" {
                for code in value.split('|').filter(|code| !CHECKS.iter().any(|check| check.code == *code)) {
                    wrong.push(format!("no check {code}"));
                }
            }
            if label == "severity" && (operator != "=" || !Severity::ALL.iter().any(|s| s.as_str() == value))
            {
                wrong.push(format!("no severity {value}"));
            }
        }

        let function = &*selector.function;
        if !is_difference && known.is_counter != ["rate", "irate", "increase"].contains(&function) {
            wrong.push(format!("{name} in {function}()"));
        }
        if matches!(selector.aggregation, Some("sum" | "avg" | "count")) && name != SUMMED_BY_EXPORTER {
            wrong.push(format!(
                "{name} counts the series of two exporters twice in {:?}",
                selector.aggregation
            ));
        }
        if function == "rate" && !matches!(selector.range.as_deref(), Some("$__rate_interval" | "1m" | "5m"))
        {
            wrong.push(format!("rate({name}) neither over [$__rate_interval] nor over a few minutes"));
        }
        wrong
    }
}

/// Whether a selector is the second one in `irate(x[3m]) and x`, which only tests that the series exists.
fn is_guard_of_rate(selector: &Selector, query: &Query) -> bool {
    let mut rates = query.selectors.iter().filter(|other| other.function == "irate");
    selector.range.is_none()
        && rates.any(|rate| rate.metric == selector.metric && rate.matchers == selector.matchers)
}

fn color(severity: Severity) -> &'static str {
    match severity {
        Severity::P1 => "red",
        Severity::P2 => "orange",
        Severity::P3 => "yellow",
    }
}

/// The colour of a step or a mapped value, without `dark-`.
fn color_name(of: &Value) -> &str {
    text(&of["color"]).trim_start_matches("dark-")
}

/// Colours without severity; purple means unknown.
const NEUTRAL_COLORS: [&str; 5] = ["transparent", "text", "green", "blue", "purple"];

/// Thresholds of counts that need no limit.
const ALLOWED_COUNTS: [f64; 3] = [0.0, 1.0, 2.0];

/// A numeric setting of `limits:`.
pub(crate) struct Limit {
    /// Default value.
    value: f64,
    /// The check that uses it; none where two do, as for fragmentation.
    check: Option<&'static Check>,
}

impl Limit {
    /// All limits by key. `config.example.yaml` names the checks that use each.
    pub(crate) fn all() -> BTreeMap<String, Self> {
        let Ok(Value::Object(defaults)) = serde_json::to_value(Limits::default()) else {
            panic!("limits are a map")
        };

        let keys = config_keys().into_iter().filter_map(|key| {
            let name = key.path.strip_prefix("defaults.limits.")?;
            let value = defaults.get(name)?.as_f64()?;
            let check = match *key.checks {
                [code] => CHECKS.into_iter().find(|check| check.code == code),
                _ => None,
            };
            Some((name.to_owned(), Self { value, check }))
        });
        keys.collect()
    }
}

/// All problems in the thresholds and colours of a panel. Each threshold must be a limit that the description names. Each
/// colour must be that of a check whose runbook is linked, or of a severity that the description names. Each named limit
/// must be a threshold or part of a query.
pub(crate) fn threshold_problems(panel: Panel<'_>, limits: &BTreeMap<String, Limit>) -> Vec<String> {
    let at = panel.location();
    let description = panel.description();
    let steps: Vec<&Value> =
        panel.options("thresholds").into_iter().flat_map(|thresholds| list(&thresholds["steps"])).collect();

    let linked =
        CHECKS.iter().filter(|check| panel.checks().contains(&check.code)).map(|check| check.severity);
    let named_severities =
        Severity::ALL.into_iter().filter(|severity| description.contains(severity.as_str()));
    let colors: Vec<&str> = linked.chain(named_severities).map(color).collect();

    let words = description.split('`').skip(1).step_by(2);
    let named: BTreeMap<&str, &Limit> = words.filter_map(|key| Some((key, limits.get(key)?))).collect();

    let mut wrong = Vec::new();
    let mapped = panel.options("mappings").into_iter().flat_map(list);
    let mapped =
        mapped.flat_map(|mapping| mapping["options"].as_object()).flat_map(|options| options.values());
    let shown = steps.iter().copied().chain(mapped).map(color_name).filter(|hue| !hue.is_empty());
    for shown in shown.filter(|hue| !NEUTRAL_COLORS.contains(hue) && !colors.contains(hue)) {
        wrong.push(format!("{at}: {shown} is not the colour of a linked check"));
    }

    for step in &steps {
        let shown = color_name(step);
        let Some(value) = step["value"].as_f64() else { continue };
        let as_named = named.values().any(|limit| {
            let severe = limit.check.is_none_or(|check| color(check.severity) == shown);
            limit.value == value && severe
        });
        let spelled = description.contains(&format!(" {value} s"));
        if !as_named && !ALLOWED_COUNTS.contains(&value) && !spelled {
            wrong.push(format!("{at}: {value} in {shown} is not a limit that the description names"));
        }
    }

    for (key, limit) in named.into_iter().map(|(key, limit)| (key, limit.value)) {
        let drawn = steps.iter().any(|step| step["value"].as_f64() == Some(limit));
        let queried = panel.targets().iter().any(|it| text(&it["expr"]).contains(&format!("key={key:?}")));
        if !drawn && !queried {
            wrong.push(format!("{at}: names {key} ({limit}) but has no threshold and no query with it"));
        }
    }
    wrong
}

/// Whether the first step of all thresholds has no value, as Grafana requires, and the others ascend.
pub(crate) fn steps_ascend(panel: Panel<'_>) -> bool {
    panel.options("thresholds").into_iter().all(|thresholds| {
        let steps = list(&thresholds["steps"]);
        let values: Vec<Option<f64>> = steps.iter().map(|step| step["value"].as_f64()).collect();
        values.first() == Some(&None)
            && values.iter().skip(1).all(Option::is_some)
            && values.is_sorted_by(|one, next| one < next)
    })
}
