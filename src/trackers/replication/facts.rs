//! What the lag of a replica consists of, and how it develops.

/// Details of the lag of a replica whose link is up: where the missing bytes are, and how the lag develops.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct LagDetails {
    /// Bytes that the replica has not received; `None` if it does not reply, or does not report `slave_read_repl_offset`.
    pub unreceived: Option<u64>,
    /// Bytes that the replica has received and not applied. The lag is the sum of these bytes and `unreceived`.
    pub unapplied: Option<u64>,
    /// A lower bound for the age of the lag: the seconds for which a write has certainly been missing while the link was up. The age in
    /// `ReplicationLag` is an estimate, which can be too high by the time between two polls.
    pub min_seconds: f64,
    /// An upper bound for the size of the first write that the replica lacks, in bytes. It is the distance from the replica's offset to the
    /// next higher offset that a poll has read on the primary, because each such offset is the end of a write.
    pub max_next_write: u64,
    /// Whether the replica has applied nothing since the previous poll, although a write was missing then.
    pub has_stopped_applying: bool,
    /// Whether the replica has received nothing since the previous poll.
    pub has_stopped_receiving: bool,
    /// Whether the replica has not caught up since its link was down.
    pub is_after_link_loss: bool,
    /// The rates of the replication stream; `None` in the first poll.
    pub rates: Option<StreamRates>,
    /// The write rate of the primary when the replica last kept up, in bytes per second.
    pub written_before: Option<f64>,
    /// The shortest response times of the replica and of its primary, in seconds, in the time that `rates` covers.
    pub fastest_replies: Option<(f64, f64)>,
    /// Whether the replica has waited more than 2 s for the disk of its AOF, in the time that `rates` covers.
    pub has_delayed_fsyncs: bool,
}

impl LagDetails {
    /// Whether the replica has received a whole write that it has not applied.
    pub fn has_complete_write(&self) -> bool {
        self.max_next_write > 0 && self.unapplied.is_some_and(|bytes| bytes >= self.max_next_write)
    }
}

/// Whether a replica is catching up with its primary, in a full sync or by reducing its lag.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Pace {
    /// The replica makes progress. `seconds_left` assumes the present rate, and is `None` until there is a rate.
    Advancing { seconds_left: Option<f64> },
    /// The counter that shows the progress has not changed for `seconds`.
    Stalled { seconds: f64 },
    /// The server reports no counter from which progress could be seen.
    Unmeasured,
}

/// Bytes per second of the replication stream, over the last 20 seconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct StreamRates {
    /// The rate at which the primary has added to the stream.
    pub written: f64,
    /// The rate at which the replica has read the stream; equal to `applied` if the replica does not report what it has read.
    pub received: f64,
    pub(crate) applied: f64,
}

impl StreamRates {
    /// Two rates count as equal if they differ by at most this share, which can be an error of measurement.
    const NOISE: f64 = 0.03;

    /// Bytes per second by which the lag grows; negative if it shrinks.
    pub fn lag_growth(&self) -> f64 {
        self.excess_over(self.applied)
    }

    /// Bytes per second by which the data grows that the replica has not received yet; negative if it shrinks.
    pub fn queue_growth(&self) -> f64 {
        self.excess_over(self.received)
    }

    fn excess_over(&self, rate: f64) -> f64 {
        let excess = self.written - rate;
        if excess.abs() > Self::NOISE * rate { excess } else { 0.0 }
    }
}
