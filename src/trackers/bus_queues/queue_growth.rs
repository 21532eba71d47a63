//! Decides whether the send buffers of a node keep growing. The buffers of a busy link that keeps up rise and fall.

use super::MIN_QUEUE_BYTES;
use rce_cluster::model::time::MonotonicTime;

/// Seconds for which the buffers must have grown.
const MIN_SECONDS: f64 = 30.0;

/// The buffers count as no longer growing after this many seconds without a new peak. Redis 7.0 enlarges a buffer in steps of a megabyte,
/// so steady growth has pauses.
const MAX_SECONDS_SINCE_PEAK: f64 = 20.0;

/// The buffers count as drained when they fall below this share of their peak.
const DRAINED_SHARE: f64 = 0.9;

/// A period in which the send buffers of a node have not drained.
#[derive(Clone, Copy, Debug)]
pub(super) struct QueueGrowth {
    first: QueueSize,
    peak: QueueSize,
    /// Whether the growth may have begun before the first reply of the node.
    may_be_older: bool,
}

#[derive(Clone, Copy, Debug)]
struct QueueSize {
    bytes: u64,
    at: MonotonicTime,
}

impl QueueGrowth {
    /// Continues the growth with the size in this poll, or begins a new one.
    pub(super) fn follow(growth: Option<Self>, bytes: u64, at: MonotonicTime, is_first_reply: bool) -> Self {
        let size = QueueSize { bytes, at };
        match growth {
            Some(growth) if bytes > growth.peak.bytes => Self { peak: size, ..growth },
            Some(growth) if bytes as f64 >= growth.peak.bytes as f64 * DRAINED_SHARE => growth,
            _ => Self { first: size, peak: size, may_be_older: is_first_reply },
        }
    }

    /// Measures the growth in bytes per second; `None` unless the buffers have grown by 1 MB over at least 30 seconds, and still grow.
    pub(super) fn measure_rate(self, now: MonotonicTime) -> Option<f64> {
        let bytes = self.peak.bytes - self.first.bytes;
        let seconds = self.peak.at.seconds_since(self.first.at);
        if bytes < MIN_QUEUE_BYTES || seconds < MIN_SECONDS {
            return None;
        }
        if now.seconds_since(self.peak.at) > MAX_SECONDS_SINCE_PEAK {
            return None;
        }

        Some(bytes as f64 / seconds)
    }

    /// Whether the queue was there from the first reply on, and further polls must show whether it grows.
    pub(super) fn is_undecided(self, now: MonotonicTime) -> bool {
        self.may_be_older && now.seconds_since(self.first.at) < MIN_SECONDS
    }
}
