//! Notices that a shard has lost most of its keys by evictions within a short time. A steady cache replaces its keys, and keeps
//! their number. After such a loss, a few seconds of reads show whether the keys were needed.

use crate::model::time::MonotonicTime;

/// Keys below which their number means nothing.
const MIN_KEYS: f32 = 100.0;
/// Share of the keys that must remain for their number to be steady.
const STEADY: f32 = 0.9;
/// Seconds within which the keys must be lost, and for which the loss is recent afterwards.
const SECONDS: f64 = 120.0;

/// The number of keys of a shard while it falls.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct MassEviction {
    /// The last steady number of keys, and its time.
    steady: (f32, MonotonicTime),
    /// The evictions since then.
    evicted: f32,
    /// The share of the keys that were lost, and when it reached a half.
    loss: Option<(f32, MonotonicTime)>,
}

impl MassEviction {
    /// Adds the keys of the primary, and the evictions since the previous poll.
    pub(super) fn add_poll(&mut self, keys: f32, evicted: f32, now: MonotonicTime) {
        let (before, steady_at) = self.steady;
        self.evicted += evicted;
        self.loss = self.loss.filter(|(_, at)| now.seconds_since(*at) <= SECONDS);
        if before >= MIN_KEYS && keys <= before / 2.0 && self.evicted >= before / 2.0 {
            self.loss = Some((1.0 - keys / before, self.loss.map_or(now, |(_, at)| at)));
        }
        if keys >= STEADY * before || now.seconds_since(steady_at) > SECONDS {
            (self.steady, self.evicted) = ((keys, now), 0.0);
        }
    }

    /// The share of the keys that were lost; `None` without a recent loss.
    pub(super) fn lost_share(&self) -> Option<f32> {
        self.loss.map(|(share, _)| share)
    }
}
