//! Reads the samples of one cluster from its poll result, as the table of metrics defines them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::family::Sample;
use super::labels::{CommonLabels, SampleLabels, hash_label_values};
use super::{EmitSample, Metric, MetricKind, SampleSource, SampleValue, SeriesSet, apply_scale};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::info::{InfoLayout, parse_number};
use rce_cluster::model::time::Now;

/// Maximum number of samples per metric and node, which limits label values that nodes choose (commands, events, databases).
/// Several times the number of commands of a server with all its modules.
const MAX_SAMPLES_PER_NODE: usize = 2048;

/// What happens to samples of a node that have the same labels as an earlier one, or that exceed [`MAX_SAMPLES_PER_NODE`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Duplicates {
    /// Such samples are left out, as the reply to a scrape requires.
    Dropped,
    /// Such samples are kept. When the samples are only hashed, the search for duplicates would take longer than the hash itself.
    Kept,
}

#[derive(Debug)]
pub(super) struct ClusterSamples {
    result: Arc<PollResult>,
    now: Now,
    is_stale: bool,
    cluster_labels: CommonLabels,
    /// The members that have series, each with its index in the view and its labels. Empty if the result is stale.
    nodes: Vec<(usize, CommonLabels)>,
    /// The results of [`read_node_value`] by row, then in the order of `nodes`. They are read in advance, node by node: the
    /// exposition is written metric by metric, which would load the INFO of every node into the processor's cache again for each
    /// metric. Empty for a metric without any such value.
    node_values: Vec<Vec<Option<SampleValue>>>,
}

impl ClusterSamples {
    /// Prepares the samples of a poll result. `sources` has the rows of the table of metrics whose values are needed, ascending.
    pub(super) fn new(result: &Arc<PollResult>, now: Now, sources: &[(usize, SampleSource)]) -> Self {
        let result = result.with_stale_checks_unknown(now.monotonic);
        let cluster_labels = CommonLabels::from_cluster(&result.cluster);
        let is_stale = result.is_stale(now.monotonic);

        let members = if is_stale { &[][..] } else { &result.view.members };
        let members = members.iter().enumerate().filter(|(_, member)| member.owns_label);
        let nodes: Vec<_> =
            members.map(|(index, member)| (index, cluster_labels.with_node(&member.label))).collect();

        let mut node_values = vec![Vec::new(); sources.last().map_or(0, |(row, _)| row + 1)];
        let mut readable_by_layout = BTreeMap::new();
        for (position, (index, _)) in nodes.iter().enumerate() {
            let layout = result.view.members[*index].info().map(|info| &**info.layout());
            let readable = readable_by_layout
                .entry(layout.map(std::ptr::from_ref))
                .or_insert_with(|| list_readable_sources(sources, layout));
            for source in readable {
                let Some(value) = read_node_value(source, &result, *index) else { continue };
                let values = &mut node_values[source.row];
                values.resize(nodes.len(), None);
                values[position] = Some(value);
            }
        }

        Self { result, now, is_stale, cluster_labels, nodes, node_values }
    }

    /// Emits the samples of the metric in this row of the table. If the result is stale, only cluster-wide metrics are emitted: the
    /// counters, the histograms, and the gauges that the alert rules read.
    pub(super) fn emit_metric(
        &self,
        row: usize,
        metric: &Metric,
        duplicates: Duplicates,
        emit_sample: &mut impl FnMut(&SampleLabels<'_>, Sample<'_>),
    ) {
        if self.is_stale
            && metric.kind == MetricKind::Gauge
            && !SeriesSet::Rules.contains(&metric.full_name())
        {
            return;
        }

        let labels = SampleLabels { common: &self.cluster_labels, extra: &[] };
        let emit = &mut |labels: &SampleLabels<'_>, value| emit_sample(labels, Sample::Value(value));
        match metric.source {
            SampleSource::ClusterHistogramsBy(_, read) => read(&self.result, &mut |extra, histogram| {
                emit_sample(&SampleLabels { extra, ..labels }, Sample::Histogram(histogram));
            }),
            SampleSource::NodeHistogram(read) => {
                for (index, common) in &self.nodes {
                    if let Some(histogram) = read(&self.result, &self.result.view.members[*index]) {
                        emit_sample(&SampleLabels { common, extra: &[] }, Sample::Histogram(histogram));
                    }
                }
            }
            SampleSource::Cluster(read) => {
                if let Some(value) = read(&self.result) {
                    emit(&labels, value);
                }
            }
            SampleSource::ClusterTime(read) => {
                if let Some(at) = read(&self.result) {
                    emit(&labels, self.now.to_wall_time(at).as_seconds().into());
                }
            }
            SampleSource::ClusterBy(_, read) => {
                read(&self.result, &mut |extra, value| emit(&SampleLabels { extra, ..labels }, value));
            }
            SampleSource::KnownNodeBy(..) | SampleSource::NodeBy(..) => {
                self.emit_labelled_values(metric.source, duplicates, emit);
                self.emit_seeds(metric, emit);
            }
            _ => {
                self.emit_node_values(row, emit);
                self.emit_seeds(metric, emit);
            }
        }
    }

    fn emit_node_values(&self, row: usize, emit: &mut impl FnMut(&SampleLabels<'_>, SampleValue)) {
        for ((_, common), value) in self.nodes.iter().zip(&self.node_values[row]) {
            if let Some(value) = *value {
                emit(&SampleLabels { common, extra: &[] }, value);
            }
        }
    }

    fn emit_labelled_values(
        &self,
        source: SampleSource,
        duplicates: Duplicates,
        emit: &mut impl FnMut(&SampleLabels<'_>, SampleValue),
    ) {
        let mut emitted = Vec::new();
        for (index, common) in &self.nodes {
            emitted.clear();
            let member = &self.result.view.members[*index];
            read_labelled_values(source, &self.result, member, &mut |extra, value| {
                let is_emitted = match duplicates {
                    Duplicates::Kept => true,
                    Duplicates::Dropped => add_new_labels(&mut emitted, extra),
                };
                if is_emitted {
                    emit(&SampleLabels { common, extra }, value);
                }
            });
        }
    }

    /// Emits the samples of the seeds that have failed. They stand in for the nodes as long as no node of the cluster is known.
    fn emit_seeds(&self, metric: &Metric, emit: &mut impl FnMut(&SampleLabels<'_>, SampleValue)) {
        for seed in &self.result.view.failed_seeds {
            super::node::emit_seed(metric.name, seed, &mut |extra, value| {
                let common = &self.cluster_labels.with_node(&seed.target.to_string());
                emit(&SampleLabels { common, extra }, value);
            });
        }
    }
}

/// Adds the hash of `labels` to `emitted`, the sorted hashes of a node's samples. Returns false if the sample is a duplicate, or if the
/// node has reached its limit of samples.
fn add_new_labels(emitted: &mut Vec<u64>, labels: &[(&str, &str)]) -> bool {
    if emitted.len() >= MAX_SAMPLES_PER_NODE {
        return false;
    }

    let hash = hash_label_values(labels);
    let Err(position) = emitted.binary_search(&hash) else { return false };
    emitted.insert(position, hash);
    true
}

/// A source with a single value per node.
struct NodeSource {
    row: usize,
    source: SampleSource,
    /// The line of the source's field in INFO, if it is an INFO field. It is looked up once for all nodes whose INFO has the same
    /// layout.
    line: Option<usize>,
}

/// Lists the sources that can have a single value on nodes whose INFO has this layout.
fn list_readable_sources(sources: &[(usize, SampleSource)], layout: Option<&InfoLayout>) -> Vec<NodeSource> {
    let mut readable = Vec::with_capacity(sources.len());
    for &(row, source) in sources {
        match source {
            SampleSource::Info(field, _) | SampleSource::InfoEquals(field, _) => {
                let line = layout.and_then(|layout| layout.find_line(field));
                if line.is_some() {
                    readable.push(NodeSource { row, source, line });
                }
            }
            SampleSource::KnownNode(_) | SampleSource::Node(_) | SampleSource::ClusterInfo(..) => {
                readable.push(NodeSource { row, source, line: None });
            }
            _ => {}
        }
    }

    readable
}

/// Reads the value of the member at this index.
fn read_node_value(source: &NodeSource, result: &PollResult, index: usize) -> Option<SampleValue> {
    let member = &result.view.members[index];
    let snapshot = member.snapshot.as_deref();
    match source.source {
        SampleSource::KnownNode(read) => read(result, index),
        SampleSource::Node(read) => read(snapshot?),
        SampleSource::Info(_, scale) => {
            apply_scale(parse_number(member.info()?.value_at(source.line?))?, scale)
        }
        SampleSource::InfoEquals(_, value) => Some((member.info()?.value_at(source.line?) == value).into()),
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
