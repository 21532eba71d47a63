//! Encodes the cluster metrics with the prometheus-client library.

use std::fmt::Result;
use std::sync::{Arc, LazyLock};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::registry::Registry;

use super::labels::{CommonLabels, SampleLabels, hash_label_values};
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

/// Callback for one sample with all its labels.
type EmitLabelledSample<'a> = dyn FnMut(&SampleLabels<'_>, SampleValue) + 'a;

/// Produces the samples of one cluster.
struct ClusterSamples<'a> {
    result: &'a PollResult,
    now: Now,
    stale: bool,
    cluster_labels: CommonLabels,
    /// By member.
    node_labels: Vec<CommonLabels>,
    /// The results of [`read_node_value`] by metric, then by member. They are read in advance, node by node: the exposition
    /// is written metric by metric, which would load the INFO of every node into the processor's cache again for each
    /// metric. Empty for a metric without any such value.
    node_values: Vec<Vec<Option<SampleValue>>>,
}

impl<'a> ClusterSamples<'a> {
    /// `is_in_set` is true for each row of the table whose values are needed.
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
        let cluster_labels = CommonLabels::from_cluster(&result.cluster);
        let node_labels = members.iter().map(|member| cluster_labels.with_node(&member.label)).collect();
        Self { result, now, stale, cluster_labels, node_labels, node_values }
    }

    /// Emits the samples of the metric in this row of the table. Nodes of a stale result have no samples.
    fn emit_metric(&self, row: usize, metric: &Metric, emit: &mut EmitLabelledSample<'_>) {
        let labels = SampleLabels { common: &self.cluster_labels, extra: &[] };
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
        let view = &self.result.view;
        let values = self.node_values[row].iter().chain(std::iter::repeat(&None));
        let nodes = itertools::izip!(&view.members, &self.node_labels, values);
        let mut emitted = Vec::new();
        for (member, common, value) in nodes.filter(|(member, ..)| member.owns_label) {
            if let Some(value) = *value {
                emit(&SampleLabels { common, extra: &[] }, value);
                continue;
            }
            emitted.clear();
            read_labelled_values(metric.source, self.result, member, &mut |extra, value| {
                let hash = hash_label_values(extra);
                if emitted.len() < MAX_SAMPLES_PER_NODE
                    && let Err(position) = emitted.binary_search(&hash)
                {
                    emitted.insert(position, hash);
                    emit(&SampleLabels { common, extra }, value);
                }
            });
        }
        // Until a node is known, the configured seeds are exported in its place.
        for seed in &view.failed_seeds {
            super::node::emit_seed(metric.name, seed, &mut |extra, value| {
                let common = &self.cluster_labels.with_node(&seed.target.to_string());
                emit(&SampleLabels { common, extra }, value);
            });
        }
    }
}

/// Maximum number of samples per metric and node, which limits label values that nodes choose (commands, events, databases).
/// Several times the number of commands of a server with all its modules.
const MAX_SAMPLES_PER_NODE: usize = 2048;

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
