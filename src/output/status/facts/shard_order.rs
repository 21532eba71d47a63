//! Decides which shards stand out from the others, for their order on the pages and in `check`.
//!
//! A shard stands out if one of its measures is a multiple of the median of all shards. The levels are coarse, and values that vary from
//! poll to poll count with their peak of two minutes, so that rows seldom move.

use super::node_facts::NodeFacts;
use rce_analysis::poll_result::PollResult;
use rce_analysis::signals::Signal;
use rce_trackers::load::{Figure, Point};
use rce_trackers::statistics::lower_median;

/// The steps of the charts whose peaks count.
const RECENT_STEPS: usize = 8;

/// Each further level is this many times as far from the median.
const LEVEL_FACTOR: f64 = 4.0;

enum Source {
    /// The recent peak of the shard's chart.
    Peak(Figure),
    /// The value of the last poll, which counts even if all shards have had a higher peak.
    Latest(Figure),
    /// The highest value of the shard's nodes.
    Node(fn(&NodeFacts<'_>) -> Option<f64>),
}

struct Measure {
    source: Source,
    /// A shard stands out from this multiple of the median on.
    factor: f64,
    /// A lower value never stands out, because it is noise or does no harm.
    least: f64,
}

const MEASURES: [Measure; 11] = [
    Measure { source: Source::Node(|node| Some(node.wait?.p99.seconds)), factor: 3.0, least: 0.015 },
    Measure { source: Source::Peak(Figure::ShardBusy), factor: 3.0, least: 0.04 },
    Measure { source: Source::Peak(Figure::Failed), factor: 3.0, least: 0.01 },
    Measure { source: Source::Peak(Figure::Requests), factor: 3.0, least: 100.0 },
    Measure { source: Source::Latest(Figure::Requests), factor: 3.0, least: 100.0 },
    Measure { source: Source::Peak(Figure::SentBytes), factor: 3.0, least: 3e6 },
    Measure { source: Source::Node(|node| Some(node.signals.memory?.used as f64)), factor: 1.4, least: 30e6 },
    Measure { source: Source::Node(|node| node.signals.memory?.share()), factor: 1.4, least: 0.3 },
    Measure { source: Source::Node(measure_lag), factor: 3.0, least: 0.3 },
    Measure {
        source: Source::Node(|node| node.signals.value(Signal::Fragmentation)),
        factor: 1.1,
        least: 1.2,
    },
    Measure { source: Source::Node(|node| node.signals.value(Signal::Gossip)), factor: 3.0, least: 30.0 },
];

/// The name of a shard, and its nodes.
pub(super) type ShardNodes<'a> = (&'a str, Vec<&'a NodeFacts<'a>>);

/// Returns for each shard how far it stands out; 0 if it does not.
pub(super) fn list_levels(result: &PollResult, shards: &[ShardNodes<'_>]) -> Vec<u8> {
    let series = &result.history.shard_series;
    let points = Vec::from_iter(shards.iter().map(|(name, _)| series.list_points(name, RECENT_STEPS)));

    let mut levels = vec![0; shards.len()];
    for measure in &MEASURES {
        let read = |((name, nodes), points): (&ShardNodes<'_>, &Vec<Point>)| match measure.source {
            Source::Peak(figure) => Point::find_peak(points, figure),
            Source::Latest(figure) => series.find_latest(name).get(figure),
            Source::Node(read) => nodes.iter().filter_map(|node| read(node)).reduce(f64::max),
        };
        let values = Vec::from_iter(shards.iter().zip(&points).map(|shard| read(shard).unwrap_or(0.0)));
        let median = lower_median(values.clone()).unwrap_or(0.0);
        let threshold = measure.least.max(measure.factor * median);

        for (level, value) in levels.iter_mut().zip(values) {
            let own = 1.0 + (value / threshold).log(LEVEL_FACTOR);
            *level = (own as u8).max(*level);
        }
    }
    levels
}

/// The lag of a replica as a share of the nearer one of its two limits.
fn measure_lag(node: &NodeFacts<'_>) -> Option<f64> {
    let signal = node.signals.lag?;
    let of_bytes = signal.lag.bytes as f64 / signal.limit_bytes? as f64;
    Some(of_bytes.max(signal.lag.seconds / signal.limit_seconds))
}
