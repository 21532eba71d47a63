//! Encodes the cluster metrics with the prometheus-client library.

use std::fmt::Result;
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::{Arc, LazyLock};

use foldhash::fast::FixedState;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabel, EncodeLabelSet, LabelSetEncoder};
use prometheus_client::registry::Registry;

use super::{
    EmitSample, ExpositionFormat, FamilyName, Metric, SampleSource, SampleValue, SeriesSet, all_metrics,
    apply_scale, encode_sample,
};
use crate::model::cluster_view::Member;
use crate::model::time::Now;
use crate::poll_result::PollResult;

/// The name and the help text of each metric, in the order of the table.
static DESCRIPTORS: LazyLock<Vec<(String, String)>> =
    LazyLock::new(|| all_metrics().map(|metric| (metric.full_name(), metric.help_text())).collect());

/// Collector for the newest poll results of several clusters. It covers all of them at once because a metric family must
/// occur only once in the exposition.
#[derive(Debug)]
pub struct ClusterCollector {
    /// The results, in the order of the exposition.
    pub results: Vec<Arc<PollResult>>,
    /// The time of the scrape: determines which results are stale, and converts timestamps.
    pub now: Now,
}

/// Returns the metrics of these results as text, without the exporter's own metrics.
pub fn encode(results: &[Arc<PollResult>], now: impl Into<Now>, format: ExpositionFormat) -> String {
    let mut registry = Registry::default();
    registry.register_collector(Box::new(ClusterCollector { results: results.to_vec(), now: now.into() }));
    format.encode_to_string(&registry)
}

/// Collector for one set of the series of a [`ClusterCollector`].
#[derive(Debug)]
pub(crate) struct SeriesSetCollector(pub(crate) ClusterCollector, pub(crate) SeriesSet);

impl Collector for SeriesSetCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> Result {
        self.0.encode_set(self.1, encoder)
    }
}

impl Collector for ClusterCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> Result {
        self.encode_set(SeriesSet::All, encoder)
    }
}

impl ClusterCollector {
    fn encode_set(&self, set: SeriesSet, mut encoder: DescriptorEncoder<'_>) -> Result {
        let is_in_set: Vec<bool> = DESCRIPTORS.iter().map(|(name, _)| set.contains(name)).collect();
        let results: Vec<Arc<PollResult>> =
            self.results.iter().map(|result| result.with_stale_checks_unknown(self.now.monotonic)).collect();
        let clusters: Vec<ClusterSamples<'_>> =
            results.iter().map(|result| ClusterSamples::new(result, self.now, &is_in_set)).collect();
        for (index, (metric, (name, help))) in all_metrics().zip(&*DESCRIPTORS).enumerate() {
            if !is_in_set[index] {
                continue;
            }
            let name = FamilyName::parse(name);
            // The HELP and TYPE lines are written before the first sample, and omitted if there is none.
            let (mut unopened, mut family, mut result) = (Some(&mut encoder), None, Ok(()));
            for samples in &clusters {
                samples.emit_metric(index, metric, &mut |labels, value| {
                    if let Some(encoder) = unopened.take() {
                        match name.encode_descriptor(encoder, help) {
                            Ok(opened) => family = Some(opened),
                            Err(error) => result = Err(error),
                        }
                    }
                    if let (Some(family), Ok(())) = (&mut family, result) {
                        result = encode_sample(family, metric.kind, labels, value);
                    }
                });
            }
            result?;
        }
        Ok(())
    }
}

/// Labels of one sample.
struct SampleLabels<'a> {
    cluster: &'a str,
    node: Option<&'a str>,
    /// The labels that only this metric has.
    extra: &'a [(&'a str, &'a str)],
}

impl EncodeLabelSet for SampleLabels<'_> {
    fn encode(&self, encoder: &mut LabelSetEncoder<'_>) -> Result {
        ("redis_cluster", self.cluster).encode(encoder.encode_label())?;
        if let Some(node) = self.node {
            ("redis_node", node).encode(encoder.encode_label())?;
        }
        self.extra.iter().try_for_each(|(name, value)| {
            (*name, limit_label_value(name, value)).encode(encoder.encode_label())
        })
    }
}

/// Callback for one sample with all its labels.
type EmitLabelledSample<'a> = dyn FnMut(&SampleLabels<'_>, SampleValue) + 'a;

/// Produces the samples of one cluster.
struct ClusterSamples<'a> {
    result: &'a PollResult,
    now: Now,
    stale: bool,
    /// The results of [`read_node_value`] by metric, then by member. They are read in advance, node by node: the exposition
    /// is written metric by metric, which would load the INFO of every node into the processor's cache again for each
    /// metric. Empty for a metric without any such value.
    node_values: Vec<Vec<Option<SampleValue>>>,
}

impl<'a> ClusterSamples<'a> {
    /// `is_in_set` says for each row of the table whether its values are needed.
    fn new(result: &'a PollResult, now: Now, is_in_set: &[bool]) -> Self {
        let (members, stale) = (&result.view.members, result.is_stale(now.monotonic));
        let mut node_values = vec![Vec::new(); all_metrics().count()];
        for index in 0..members.len() {
            let rows = node_values.iter_mut().zip(all_metrics()).zip(is_in_set);
            for ((values, metric), _) in rows.filter(|(_, is_in_set)| **is_in_set) {
                let Some(value) = read_node_value(metric.source, result, index) else { continue };
                values.resize(members.len(), None);
                values[index] = Some(value);
            }
        }
        Self { result, now, stale, node_values }
    }

    /// Emits the samples of the metric in this row of the table. Nodes of a stale result have no samples.
    fn emit_metric(&self, row: usize, metric: &Metric, emit: &mut EmitLabelledSample<'_>) {
        let labels = SampleLabels { cluster: &self.result.cluster, node: None, extra: &[] };
        let value = match metric.source {
            SampleSource::Cluster(read) => read(self.result),
            SampleSource::ClusterTime(read) => {
                read(self.result).map(|at| self.now.to_wall_time(at).as_seconds().into())
            }
            SampleSource::ClusterBy(_, read) => {
                return read(self.result, &mut |extra, value| emit(&SampleLabels { extra, ..labels }, value));
            }
            _ if self.stale => None,
            _ => return self.emit_node_samples(row, metric, emit),
        };
        if let Some(value) = value {
            emit(&labels, value);
        }
    }

    fn emit_node_samples(&self, row: usize, metric: &Metric, emit: &mut EmitLabelledSample<'_>) {
        let (cluster, view) = (&*self.result.cluster, &self.result.view);
        let values = view.members.iter().zip(self.node_values[row].iter().chain(std::iter::repeat(&None)));
        let mut emitted = Vec::new();
        for (member, value) in values.filter(|(member, _)| member.owns_label) {
            let node = Some(&*member.label);
            if let Some(value) = *value {
                emit(&SampleLabels { cluster, node, extra: &[] }, value);
                continue;
            }
            emitted.clear();
            read_labelled_values(metric.source, self.result, member, &mut |extra, value| {
                let hash = hash_label_values(extra);
                if emitted.len() < MAX_SAMPLES_PER_NODE
                    && let Err(position) = emitted.binary_search(&hash)
                {
                    emitted.insert(position, hash);
                    emit(&SampleLabels { cluster, node, extra }, value);
                }
            });
        }
        // Until a node is known, the configured seeds are exported in its place.
        for seed in &view.failed_seeds {
            super::node::emit_seed(metric.name, seed, &mut |extra, value| {
                emit(&SampleLabels { cluster, node: Some(&seed.target.to_string()), extra }, value);
            });
        }
    }
}

/// Maximum number of samples per metric and node, which limits label values that nodes choose (commands, events, databases).
/// Several times the number of commands of a server with all its modules.
const MAX_SAMPLES_PER_NODE: usize = 2048;

/// Returns a hash of the label values as exported, by which duplicate series are recognised.
fn hash_label_values(labels: &[(&str, &str)]) -> u64 {
    let mut hasher = FixedState::default().build_hasher();
    labels.iter().for_each(|(_, value)| truncate_label_value(value).hash(&mut hasher));
    hasher.finish()
}

/// Maximum length of a label value in bytes: that of a host name.
const MAX_LABEL_VALUE_BYTES: usize = 255;

/// Truncates a label value, except for the text of an alert, which has a limit of its own.
fn limit_label_value<'a>(name: &str, value: &'a str) -> &'a str {
    if matches!(name, "text" | "more_steps") { value } else { truncate_label_value(value) }
}

/// Truncates a label value to [`MAX_LABEL_VALUE_BYTES`], at the end of a character.
fn truncate_label_value(value: &str) -> &str {
    if value.len() <= MAX_LABEL_VALUE_BYTES {
        return value;
    }
    (0..=MAX_LABEL_VALUE_BYTES).rev().find_map(|end| value.get(..end)).unwrap_or_default()
}

/// Reads the value of the member at this index, if the source is one with a single value per node.
fn read_node_value(source: SampleSource, result: &PollResult, index: usize) -> Option<SampleValue> {
    let snapshot = result.view.members[index].snapshot.as_deref();
    let info = snapshot.and_then(|snapshot| snapshot.info.as_ref().ok());
    match source {
        SampleSource::KnownNode(read) => read(result, index),
        SampleSource::Node(read) => read(snapshot?),
        SampleSource::Info(field, scale) => apply_scale(info?.number(field)?, scale),
        SampleSource::InfoEquals(field, value) => Some((info?.text(field)? == value).into()),
        SampleSource::ClusterInfo(field, scale) => {
            apply_scale(snapshot?.cluster_info.as_ref().ok()?.lines.number(field)?, scale)
        }
        _ => None,
    }
}

/// Reads the values of a member, if the source is one with labels of its own.
fn read_labelled_values(
    source: SampleSource,
    result: &PollResult,
    member: &Member,
    emit: &mut EmitSample<'_>,
) {
    match (source, &member.snapshot) {
        (SampleSource::KnownNodeBy(_, read), _) => read(result, member, emit),
        (SampleSource::NodeBy(_, read), Some(snapshot)) => read(snapshot, emit),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncates_long_label_values_between_characters() {
        assert_eq!(truncate_label_value(&"é".repeat(200)), "é".repeat(127));
        assert_eq!(truncate_label_value("short"), "short");
    }
}
