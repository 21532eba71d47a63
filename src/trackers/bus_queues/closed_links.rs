//! Treats repeated closings of bus links at `cluster-link-sendbuf-limit` as one ongoing problem. Each new link starts with an empty buffer,
//! so the polls between two closings may look healthy.

use crate::recent::Recent;
use crate::series_end::{SeriesEnd, measure_second_longest_pause};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;

/// Seconds for which a closed link is remembered.
const WINDOW_SECONDS: f64 = 900.0;

/// When a series of closed links ends. For example, if a link was closed every 40 s, the series ends 60 s after the last closing.
const END: SeriesEnd = SeriesEnd { factor: 1.5, min_seconds: 30.0, max_seconds: f64::INFINITY };

/// Counts the bus links that a node has closed at `cluster-link-sendbuf-limit` since its start.
pub fn count_closed_links(snapshot: &NodeSnapshot) -> Option<u64> {
    snapshot.cluster_info.as_ref().ok()?.lines.unsigned("total_cluster_links_buffer_limit_exceeded")
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ClosedLinks {
    pub count: u64,
    /// Seconds since the first poll that showed one of these closed links.
    pub seconds: f64,
}

/// The recent polls that showed closed links, each with the number of these links.
#[derive(Clone, Debug, Default)]
pub(super) struct ClosingSeries(Recent<(MonotonicTime, u64)>);

impl ClosingSeries {
    pub(super) fn add(&mut self, links: u64, at: MonotonicTime) {
        self.0.push_back((at, links));
    }

    pub(super) fn forget_old(&mut self, now: MonotonicTime) {
        self.0.forget_older(now, WINDOW_SECONDS);
    }

    /// Returns the links that were closed lately; `None` unless this poll shows a closed link, or the series is expected to go on.
    pub(super) fn find_ongoing(&self, now: MonotonicTime) -> Option<ClosedLinks> {
        let (first_at, _) = *self.0.front()?;
        let (last_at, _) = *self.0.back()?;
        let has_ended = match measure_second_longest_pause(self.0.iter().map(|(at, _)| *at)) {
            Some(pause) => END.has_ended(last_at, pause, now),
            None => now > last_at,
        };
        if has_ended {
            return None;
        }

        let count = self.0.iter().map(|(_, links)| *links).fold(0, u64::saturating_add);
        Some(ClosedLinks { count, seconds: now.seconds_since(first_at) })
    }
}
