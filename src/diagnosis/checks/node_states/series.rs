//! Decides when a series of stalls or delays has ended.

use crate::checks::prelude::*;
use rce_cluster::model::time::MonotonicTime;

/// Seconds without an event after which a series has ended, at the earliest. It is less than the hold of `node_slow`.
const MIN_QUIET: f64 = 40.0;

/// Whether the time since the last event is much longer than the pauses between these `times`, which are oldest first. The time must exceed
/// both 40 s and twice the second longest pause. For example, after pauses of 10, 30 and 90 s, the series has ended when no event has come
/// for more than 60 s.
pub(in crate::checks) fn has_series_ended(context: &Context<'_>, times: &[MonotonicTime]) -> bool {
    let Some(last) = times.last() else { return true };

    // The second longest pause counts, because the longest may lie between one stray event and a single burst.
    let pauses = times.windows(2).map(|pair| pair[1].seconds_since(pair[0]));
    let long_pause = pauses.sorted_by(f64::total_cmp).nth_back(1).unwrap_or(0.0);
    context.view.polled_at.seconds_since(*last) > MIN_QUIET.max(2.0 * long_pause)
}
