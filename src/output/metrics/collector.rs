//! Encodes the cluster metrics with the prometheus-client library.

use std::fmt::{Result, Write};
use std::hash::{BuildHasher, Hasher};
use std::ops::Range;
use std::sync::{Arc, LazyLock};

use foldhash::quality::FixedState;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::registry::Registry;

use super::cluster_samples::{ClusterSamples, Duplicates};
use super::{ExpositionFormat, FamilyName, Metric, SeriesSet, all_metrics};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::time::Now;

/// A row of the table of metrics, with its texts.
struct Row {
    metric: &'static Metric,
    name: String,
    help: String,
}

static ROWS: LazyLock<Vec<Row>> = LazyLock::new(|| {
    all_metrics().map(|metric| Row { metric, name: metric.full_name(), help: metric.help_text() }).collect()
});

/// Collector for the newest poll results of several clusters. It covers all of them at once because a metric family must
/// occur only once in the exposition.
#[derive(Debug)]
struct ClusterCollector {
    /// The results, in the order of the exposition.
    results: Vec<Arc<PollResult>>,
    /// The time of the scrape: determines which results are stale, and converts timestamps.
    now: Now,
}

/// Returns the metrics of these results as text, without the exporter's own metrics.
pub fn encode(results: &[Arc<PollResult>], now: impl Into<Now>, format: ExpositionFormat) -> String {
    let mut registry = Registry::default();
    registry.register_collector(Box::new(ClusterCollector { results: results.to_vec(), now: now.into() }));
    format.encode_to_string(&registry)
}

impl Collector for ClusterCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> Result {
        let scrape = Scrape::new(&self.results, self.now, SeriesSet::All);
        RowCollector { scrape, rows: 0..ROWS.len() }.encode(encoder)
    }
}

/// The samples of several clusters at one time. They can be encoded row by row.
#[derive(Clone, Debug)]
pub struct Scrape {
    clusters: Arc<[ClusterSamples]>,
    /// The series that this scrape returns. Rows outside of this set have no samples.
    set: SeriesSet,
}

impl Scrape {
    /// Prepares a scrape. `now` determines which results are stale, and converts timestamps.
    pub fn new(results: &[Arc<PollResult>], now: Now, set: SeriesSet) -> Self {
        let rows = ROWS.iter().enumerate().filter(|(_, row)| set.contains(&row.name));
        let sources: Vec<_> = rows.map(|(index, row)| (index, row.metric.source)).collect();
        Self {
            clusters: results.iter().map(|result| ClusterSamples::new(result, now, &sources)).collect(),
            set,
        }
    }

    pub fn count_rows() -> usize {
        ROWS.len()
    }

    /// Returns a hash of everything in the samples of a row; `None` if there are no samples.
    pub fn hash_samples(&self, row: usize) -> Option<u64> {
        let mut hash = FixedState::default().build_hasher();
        let mut has_samples = false;
        for cluster in self.list_clusters(row) {
            cluster.emit_metric(row, ROWS[row].metric, Duplicates::Kept, &mut |labels, sample| {
                labels.add_to_hash(&mut hash);
                sample.add_to_hash(&mut hash);
                has_samples = true;
            });
        }
        has_samples.then(|| hash.finish())
    }

    /// Writes the metric of a row.
    pub fn encode_row(&self, row: usize, format: ExpositionFormat, writer: &mut impl Write) -> Result {
        self.encode_rows(row..row + 1, format, writer)
    }

    /// Writes all metrics, without the end of the exposition.
    pub fn encode_all_rows(&self, format: ExpositionFormat, writer: &mut impl Write) -> Result {
        self.encode_rows(0..ROWS.len(), format, writer)
    }

    fn encode_rows(&self, rows: Range<usize>, format: ExpositionFormat, writer: &mut impl Write) -> Result {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(RowCollector { scrape: self.clone(), rows }));
        format.encode_without_end(writer, &registry)
    }

    /// The clusters that can have samples in a row.
    fn list_clusters(&self, row: usize) -> &[ClusterSamples] {
        if self.set.contains(&ROWS[row].name) { &self.clusters } else { &[] }
    }
}

#[derive(Debug)]
struct RowCollector {
    scrape: Scrape,
    rows: Range<usize>,
}

impl Collector for RowCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result {
        for row in self.rows.clone() {
            let Row { metric, name, help } = &ROWS[row];
            let name = FamilyName::parse(name).with_kind(metric.kind);

            // The HELP and TYPE lines are written before the first sample, and omitted if there is none.
            let mut unopened = Some(&mut encoder);
            let mut family = None;
            let mut result = Ok(());
            for cluster in self.scrape.list_clusters(row) {
                cluster.emit_metric(row, metric, Duplicates::Dropped, &mut |labels, sample| {
                    if let Some(encoder) = unopened.take() {
                        match name.encode_descriptor(encoder, help) {
                            Ok(opened) => family = Some(opened),
                            Err(error) => result = Err(error),
                        }
                    }

                    if let (Some(family), Ok(())) = (&mut family, result) {
                        result = sample.encode(family, metric.kind, labels);
                    }
                });
            }
            result?;
        }

        Ok(())
    }
}
