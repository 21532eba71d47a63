//! Decides when a series of stalls or delays has ended.

use crate::checks::prelude::*;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::series_end::{SeriesEnd, measure_second_longest_pause};

/// When a series ends. `min_seconds` is less than the hold of `node_slow`.
const END: SeriesEnd = SeriesEnd { factor: 2.0, min_seconds: 40.0, max_seconds: f64::INFINITY };

/// Whether the time since the last event is much longer than the pauses between these `times`, which are oldest first. For example, after
/// pauses of 10, 30 and 90 s, the series has ended when no event has come for more than 60 s.
pub(in crate::checks) fn has_series_ended(context: &Context<'_>, times: &[MonotonicTime]) -> bool {
    let Some(last) = times.last() else { return true };

    let pause = measure_second_longest_pause(times.iter().copied()).unwrap_or(0.0);
    END.has_ended(*last, pause, context.view.polled_at)
}
