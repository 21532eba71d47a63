//! Defines the exported cluster metrics, one table row each: name, type, unit, help text and source. `docs/reference/metrics.md` is
//! generated from these rows.
//!
//! A value that the exporter does not know has no series.

mod availability;
mod bus;
mod checks;
mod cluster;
mod cluster_samples;
mod collector;
mod commands;
mod exposition_format;
mod family;
mod labels;
mod latency;
mod load;
mod memory;
mod node;
mod overview;
mod persistence;
mod replication;
mod series_set;
mod stats;
mod usage;
mod watched_keys;

pub use collector::{Scrape, encode};
pub use exposition_format::ExpositionFormat;
pub use family::{FamilyName, MetricKind, SampleValue, encode_sample};
pub use series_set::SeriesSet;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::info::Number;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::histogram::Histogram;

/// Prefix of every metric name, without the underscore that follows it.
pub const PREFIX: &str = "rediscluster";

/// Conversion of a number that a server reports to the base unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scale {
    /// Unchanged; may be negative.
    Plain,
    /// Unchanged. A negative number means "none": no series.
    NotNegative,
    /// From thousandths. A negative number means "none": no series.
    Milli,
    /// From millionths. A negative number means "none": no series.
    Micro,
}

/// Callback for one sample: its labels except `redis_cluster` and `redis_node`, and its value.
type EmitSample<'a> = dyn FnMut(&[(&str, &str)], SampleValue) + 'a;

/// Callback for one histogram, with its labels as in [`EmitSample`].
type EmitHistogram<'a> = dyn FnMut(&[(&str, &str)], &Histogram) + 'a;

/// Source of a metric's samples, which also determines its labels.
#[derive(Clone, Copy)]
pub enum SampleSource {
    /// `{redis_cluster}`
    Cluster(fn(&PollResult) -> Option<SampleValue>),
    /// `{redis_cluster}`: a timestamp, converted with the wall clock at the time of the scrape.
    ClusterTime(fn(&PollResult) -> Option<MonotonicTime>),
    /// `{redis_cluster, …}`
    ClusterBy(&'static [&'static str], fn(&PollResult, &mut EmitSample<'_>)),
    /// `{redis_cluster, redis_node}` for every known node, even if it does not reply. The second argument is the index of
    /// the member.
    KnownNode(fn(&PollResult, usize) -> Option<SampleValue>),
    /// `{redis_cluster, redis_node, …}` for every known node, even if it does not reply.
    KnownNodeBy(&'static [&'static str], fn(&PollResult, &Member, &mut EmitSample<'_>)),
    /// `{redis_cluster, redis_node}` for every node that replies.
    Node(fn(&NodeSnapshot) -> Option<SampleValue>),
    /// `{redis_cluster, redis_node, …}` for every node that replies.
    NodeBy(&'static [&'static str], fn(&NodeSnapshot, &mut EmitSample<'_>)),
    /// `{redis_cluster, redis_node}`: a field of INFO.
    Info(&'static str, Scale),
    /// `{redis_cluster, redis_node}`: 1 if a field of INFO has this value, else 0.
    InfoEquals(&'static str, &'static str),
    /// `{redis_cluster, redis_node}`: a field of CLUSTER INFO.
    ClusterInfo(&'static str, Scale),
    /// `{redis_cluster, …}`: histograms.
    ClusterHistogramsBy(&'static [&'static str], fn(&PollResult, &mut EmitHistogram<'_>)),
    /// `{redis_cluster, redis_node}`: a histogram for every known node, even if it does not reply.
    NodeHistogram(for<'a> fn(&'a PollResult, &Member) -> Option<&'a Histogram>),
}

/// Definition of a metric.
pub struct Metric {
    /// The exported name without the prefix. It ends in the unit, if there is one, and for a counter then in `_total`.
    pub name: &'static str,
    /// Gauge, counter or histogram.
    pub kind: MetricKind,
    /// Help text without full stop. [`Self::help_text`] adds the field if the source is INFO or CLUSTER INFO.
    pub help: &'static str,
    /// Source of the samples.
    pub source: SampleSource,
}

impl Metric {
    const fn gauge(name: &'static str, help: &'static str, source: SampleSource) -> Self {
        Self { name, kind: MetricKind::Gauge, help, source }
    }

    const fn counter(name: &'static str, help: &'static str, source: SampleSource) -> Self {
        Self { name, kind: MetricKind::Counter, help, source }
    }

    const fn histogram(name: &'static str, help: &'static str, source: SampleSource) -> Self {
        Self { name, kind: MetricKind::Histogram, help, source }
    }

    /// Returns the exported name.
    pub fn full_name(&self) -> String {
        format!("{PREFIX}_{}", self.name)
    }

    /// Returns the text of the HELP line: the meaning and the source field.
    pub fn help_text(&self) -> String {
        match self.source {
            SampleSource::Info(field, _) => format!("{} (INFO {field})", self.help),
            SampleSource::InfoEquals(field, value) => {
                format!("{} (INFO {field} is {value})", self.help)
            }
            SampleSource::ClusterInfo(field, _) => format!("{} (CLUSTER INFO {field})", self.help),
            _ => self.help.to_owned(),
        }
    }

    /// Returns the names of the labels.
    pub fn labels(&self) -> Vec<&'static str> {
        let (common, own): (&[&str], &[&str]) = match &self.source {
            SampleSource::Cluster(_) | SampleSource::ClusterTime(_) => (&["redis_cluster"], &[]),
            SampleSource::ClusterBy(labels, _) | SampleSource::ClusterHistogramsBy(labels, _) => {
                (&["redis_cluster"], labels)
            }
            SampleSource::KnownNodeBy(labels, _) | SampleSource::NodeBy(labels, _) => {
                (&["redis_cluster", "redis_node"], labels)
            }
            _ => (&["redis_cluster", "redis_node"], &[]),
        };
        common.iter().chain(own).copied().collect()
    }
}

/// All metrics in groups with their titles, in the order of the exposition.
pub static METRIC_GROUPS: [(&str, &[Metric]); 15] = [
    ("Cluster", cluster::METRICS),
    ("Availability", availability::METRICS),
    ("Latency and commands", latency::METRICS),
    ("Clients and key prefixes", usage::METRICS),
    ("Load", load::METRICS),
    ("Checks", checks::METRICS),
    ("Overview", overview::METRICS),
    ("Nodes", node::METRICS),
    ("Replication", replication::METRICS),
    ("Cluster bus", bus::METRICS),
    ("Memory", memory::METRICS),
    ("Persistence", persistence::METRICS),
    ("Clients, traffic and keys", stats::METRICS),
    ("Commands of each node", commands::METRICS),
    ("Watched keys", watched_keys::METRICS),
];

/// Returns all metrics, in the order of the exposition.
pub fn all_metrics() -> impl Iterator<Item = &'static Metric> {
    METRIC_GROUPS.iter().flat_map(|(_, rows)| *rows)
}

/// Source: a field of INFO; negative numbers mean "none".
const fn from_info(field: &'static str) -> SampleSource {
    SampleSource::Info(field, Scale::NotNegative)
}

/// Source: a field of INFO that can be negative.
const fn from_info_signed(field: &'static str) -> SampleSource {
    SampleSource::Info(field, Scale::Plain)
}

/// Source: a field of INFO in thousandths, such as milliseconds.
const fn from_info_milli(field: &'static str) -> SampleSource {
    SampleSource::Info(field, Scale::Milli)
}

/// Source: a field of INFO in millionths, such as microseconds.
const fn from_info_micro(field: &'static str) -> SampleSource {
    SampleSource::Info(field, Scale::Micro)
}

/// Source: whether a field of INFO has this value.
const fn from_info_equals(field: &'static str, value: &'static str) -> SampleSource {
    SampleSource::InfoEquals(field, value)
}

/// Source: a field of CLUSTER INFO; negative numbers mean "none".
const fn from_cluster_info(field: &'static str) -> SampleSource {
    SampleSource::ClusterInfo(field, Scale::NotNegative)
}

/// Converts a number to the base unit; `None` if it is negative and that means "none".
fn apply_scale(number: Number, scale: Scale) -> Option<SampleValue> {
    if scale != Scale::Plain && number.as_f64() < 0.0 {
        return None;
    }
    Some(match (scale, number) {
        (Scale::Milli, number) => SampleValue::Float(number.as_f64() / 1e3),
        (Scale::Micro, number) => SampleValue::Float(number.as_f64() / 1e6),
        (_, Number::Int(n)) => SampleValue::Int(n),
        (_, Number::Float(n)) => SampleValue::Float(n),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_valid_and_unique() {
        let mut names: Vec<_> = all_metrics().map(Metric::full_name).collect();
        let total = names.len();

        assert!(total > 0, "no metrics");
        for name in &names {
            assert!(
                name.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == b'_'),
                "{name}"
            );
        }

        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), total);
    }

    #[test]
    fn names_end_in_the_suffixes_of_their_type() {
        for row in all_metrics() {
            let name = FamilyName::parse(row.name);

            let is_counter = row.kind == MetricKind::Counter;
            assert_eq!(
                name.kind == MetricKind::Counter,
                is_counter,
                "{}: counters, and only they, end in _total",
                row.name
            );
            for suffix in ["_total", "_bytes", "_seconds", "_count", "_sum"] {
                assert!(!name.bare.ends_with(suffix), "{}: {suffix} is reserved", row.name);
            }
        }
    }

    #[test]
    fn help_texts_need_no_escapes_and_have_no_full_stop() {
        for row in all_metrics() {
            let help = row.help_text();

            assert!(!help.is_empty(), "{}: {help}", row.name);
            assert!(!help.ends_with('.'), "{}: {help}", row.name);
            assert!(!help.contains(['\n', '\\', '"']), "{}: {help}", row.name);
        }
    }

    #[test]
    fn labels_do_not_collide_with_target_labels() {
        for label in all_metrics().flat_map(Metric::labels) {
            let reserved = ["cluster", "instance", "job", "node", "zone", "env"];
            assert!(!reserved.contains(&label), "{label}");
        }
    }
}
