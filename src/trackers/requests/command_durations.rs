//! Turns the histograms of one server process into the durations of the calls since the last reading.
//!
//! A server's histogram cannot tell the calls of applications from replicated writes, or from the reads of the exporter. If it has grown by
//! more calls than count for the cluster, all its buckets are scaled down. For example, if 100 of 400 calls count, a bucket that has grown by
//! 40 adds 10.

use std::collections::BTreeMap;

use crate::histogram::Histogram;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::parse::latency_histogram::{Bucket, CommandHistogram};

/// The bounds are among those of the servers, which double from 1024 ns on. So each bucket of a server lies within one of these.
const EMPTY: Histogram = Histogram::new(&[
    0.000_008, 0.000_033, 0.000_132, 0.000_528, 0.001_056, 0.002_113, 0.004_227, 0.008_454, 0.016_908,
    0.033_816, 0.067_633, 0.135_266, 0.270_532, 0.541_065,
]);

/// The calls of one command that a slow poll has found on a node.
#[derive(Clone, Debug)]
pub(super) struct CountedCalls {
    pub(super) command: CommandName,
    /// The calls since the previous slow poll that count for the cluster.
    pub(super) calls: u64,
    /// The time of these calls.
    pub(super) seconds: f64,
    /// All calls since the server started.
    pub(super) lifetime_calls: u64,
}

/// The last reading of a command's histogram.
#[derive(Clone, Debug, Default)]
struct HistogramReading {
    /// The calls in INFO commandstats just before.
    lifetime_calls: u64,
    /// The calls in each of our buckets, without the empty buckets at the end.
    buckets: Box<[u64]>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct NodeDurations {
    /// The calls whose histograms are to be read now, the most expensive first.
    pub(super) unread: Vec<CountedCalls>,
    readings: BTreeMap<CommandName, HistogramReading>,
}

impl NodeDurations {
    /// Adds the histograms of the `unread` calls, and passes the new durations of each command to `add`.
    pub(super) fn add_histograms(
        &mut self,
        histograms: &[CommandHistogram],
        mut add: impl FnMut(&str, &Histogram),
    ) {
        for counted in std::mem::take(&mut self.unread) {
            let Some(histogram) = histograms.iter().find(|it| it.command == *counted.command) else {
                continue;
            };
            let reading = HistogramReading {
                lifetime_calls: counted.lifetime_calls,
                buckets: merge_buckets(&histogram.buckets),
            };

            let earlier = self.readings.entry(counted.command.clone()).or_default();
            if counted.calls > 0 {
                add(&counted.command, &measure_durations(&reading, earlier, &counted));
            }
            *earlier = reading;
        }
    }
}

/// Adds up the buckets of a server that lie within each of ours.
fn merge_buckets(of_server: &[Bucket]) -> Box<[u64]> {
    let find_index = |bucket: &Bucket| EMPTY.find_bucket(bucket.max_micros as f64 / 1e6);
    let longest = of_server.iter().max_by_key(|bucket| bucket.max_micros);

    let mut buckets = vec![0; longest.map_or(0, |bucket| find_index(bucket) + 1)];
    for bucket in of_server {
        let index = find_index(bucket);
        buckets[index] = bucket.calls.saturating_add(buckets[index]);
    }
    buckets.into()
}

/// The durations of the `counted` calls, from the growth of a histogram.
fn measure_durations(
    now: &HistogramReading,
    earlier: &HistogramReading,
    counted: &CountedCalls,
) -> Histogram {
    let all_calls = now.lifetime_calls.saturating_sub(earlier.lifetime_calls).max(counted.calls);
    let share = counted.calls as f64 / all_calls as f64;

    let mut durations = EMPTY;

    // The running sum is rounded, and not each bucket, so that the rounding errors do not add up.
    let mut scaled_calls = 0.0;
    for (index, calls) in now.buckets.iter().enumerate() {
        let growth = calls.saturating_sub(earlier.buckets.get(index).copied().unwrap_or(0));
        scaled_calls += growth as f64 * share;
        durations.add_to_bucket(index, (scaled_calls.round() as u64).saturating_sub(durations.count()));
    }

    // Some calls are in no bucket, such as a `BLPOP` that has timed out on Redis 7.0. Their time would raise the mean of the others.
    durations.sum = counted.seconds * (durations.count() as f64 / counted.calls as f64).min(1.0);
    durations
}
