//! Keeps the compressed text of each metric whose samples have not changed. Most metrics are settings, states or counters of rare
//! events. A scrape then only reads their samples, and neither encodes nor compresses them.

use std::io;

use super::gzip::{CompressedPart, GzipWriter};
use rce_output::metrics::{ExpositionFormat, Scrape};

/// The metrics of the previous scrape in one format, by their row in the table of metrics. `None` for a row without samples.
#[derive(Debug, Default)]
pub(super) struct UnchangedMetrics(Vec<Option<LastSamples>>);

#[derive(Debug)]
struct LastSamples {
    hash: u64,
    /// The compressed text of the metric; `None` if its samples had changed in that scrape. Changed metrics are compressed
    /// together, which is faster and gives fewer bytes.
    text: Option<CompressedPart>,
}

impl UnchangedMetrics {
    /// Writes all metrics of a scrape, without the end of the exposition. `format` must be the same in each call.
    pub(super) fn write(
        &mut self,
        scrape: &Scrape,
        format: ExpositionFormat,
        body: &mut GzipWriter,
    ) -> io::Result<()> {
        self.0.resize_with(Scrape::count_rows(), || None);
        for (row, last) in self.0.iter_mut().enumerate() {
            let before = last.take();
            let Some(hash) = scrape.hash_samples(row) else { continue };

            let encode = |body: &mut GzipWriter| scrape.encode_row(row, format, body);
            let text = match before {
                Some(before) if before.hash != hash => {
                    encode(body).map_err(io::Error::other)?;
                    None
                }
                Some(LastSamples { text: Some(text), .. }) => {
                    body.repeat_part(&text)?;
                    Some(text)
                }
                _ => Some(body.write_part(encode)?),
            };
            *last = Some(LastSamples { hash, text });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use super::*;
    use rce_analysis::history::History;
    use rce_analysis::poll_result::{AnalysisSettings, analyze};
    use rce_cluster::model::time::MonotonicTime;
    use rce_output::metrics::SeriesSet;

    /// Scrapes a poll of this duration. Returns the number of metrics that are not kept afterwards.
    fn count_changed(metrics: &mut UnchangedMetrics, millis: u64) -> usize {
        let settings = AnalysisSettings::default();
        let at = MonotonicTime::default();
        let result = analyze(&settings, &[], &mut History::default(), at, Duration::from_millis(millis));
        let scrape = Scrape::new(&[Arc::new(result)], at.into(), SeriesSet::All);

        metrics.write(&scrape, ExpositionFormat::OpenMetrics, &mut GzipWriter::default()).unwrap();
        metrics.0.iter().flatten().filter(|last| last.text.is_none()).count()
    }

    #[test]
    fn keeps_all_metrics_except_those_that_have_just_changed() {
        let mut metrics = UnchangedMetrics::default();

        let mut changed = Vec::new();
        for millis in [3, 3, 4, 5, 5] {
            changed.push(count_changed(&mut metrics, millis));
        }

        assert_eq!(changed, [0, 0, 1, 1, 0]);
    }
}
