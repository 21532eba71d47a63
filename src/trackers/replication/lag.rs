//! Computes the replication lag of every replica, and each node's clock offset and write rate. Reported by
//! `replication_lag` and `clock_skew`.
//!
//! The lag is the difference between the offsets of primary and replica, which are read at different times. At 100 MB/s
//! one millisecond makes a difference of 100 kB, so the primary's offset is interpolated, from its last polls, for the
//! time at which the replica's offset was read. The offset that the primary shows for a replica (`slaveN:offset`) is an
//! acknowledgement that may be one second old; it is used only if the replica does not reply.

use std::collections::{BTreeMap, VecDeque};

use crate::model::clock_offset::ClockOffset;
use crate::model::cluster_nodes::{NodeId, Role};
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::formats::{format_bytes, format_seconds};
use crate::model::node_snapshot::{NodeSnapshot, Replication};
use crate::model::time::MonotonicTime;
use crate::trackers::{MIN_RATE_WINDOW, RATE_WINDOW};

/// Samples kept per node: enough for the age of a lag of up to ten minutes at the default poll interval.
const MAX_SAMPLES: usize = 120;

#[derive(Clone, Copy, Debug)]
struct OffsetSample {
    at: MonotonicTime,
    offset: u64,
}

/// Offsets of one node within one replication history, oldest first.
#[derive(Clone, Debug, Default)]
struct OffsetSeries {
    replid: String,
    samples: VecDeque<OffsetSample>,
}

impl OffsetSeries {
    fn push(&mut self, replid: &str, sample: OffsetSample) {
        let has_decreased = self.samples.back().is_some_and(|last| sample.offset < last.offset);
        if self.replid != replid || has_decreased {
            self.samples.clear();
            replid.clone_into(&mut self.replid);
        }
        if self.samples.len() == MAX_SAMPLES {
            self.samples.pop_front();
        }
        self.samples.push_back(sample);
    }

    /// The offset at a given time, by linear interpolation. After the last sample, the line through the last two is
    /// extended; before the first sample, that sample's offset is used.
    fn offset_at(&self, at: MonotonicTime) -> Option<f64> {
        let after = self.samples.iter().position(|sample| sample.at >= at).unwrap_or(self.samples.len());
        let Some((a, b)) = self.segment(after) else { return self.samples.front().map(|s| s.offset as f64) };
        let rate = (b.offset - a.offset) as f64 / b.at.seconds_since(a.at).max(1e-6);
        Some((b.offset as f64 + rate * at.seconds_since(b.at)).max(a.offset as f64))
    }

    /// Bytes per second over the last minute. A burst between two polls would not show how large a backlog has to be.
    fn rate(&self) -> Option<f64> {
        let last = self.samples.back()?;
        let old = self.samples.iter().rfind(|sample| last.at.seconds_since(sample.at) >= RATE_WINDOW);
        let first = old.or(self.samples.front())?;
        let span = last.at.seconds_since(first.at);
        (span >= MIN_RATE_WINDOW).then(|| (last.offset - first.offset) as f64 / span)
    }

    /// When this was last the offset, or the time of the first sample if that was earlier. An offset can last for hours
    /// without writes.
    fn last_time_at(&self, offset: u64) -> Option<MonotonicTime> {
        let next =
            self.samples.iter().position(|sample| sample.offset > offset).unwrap_or(self.samples.len());
        let Some(a) = next.checked_sub(1).map(|last| self.samples[last]) else {
            return self.samples.front().map(|first| first.at);
        };
        let Some(b) = self.samples.get(next) else { return Some(a.at) };
        let fraction = (offset - a.offset) as f64 / (b.offset - a.offset) as f64;
        Some(MonotonicTime(a.at.0 + (b.at.duration_since(a.at).as_micros() as f64 * fraction) as u64))
    }

    /// Whether even the oldest sample is beyond this offset.
    fn starts_after(&self, offset: u64) -> bool {
        self.samples.front().is_some_and(|first| first.offset > offset)
    }

    /// The two samples to interpolate between just before the sample with index `after`; the last two if there is none.
    fn segment(&self, after: usize) -> Option<(OffsetSample, OffsetSample)> {
        let end = after.min(self.samples.len().checked_sub(1)?);
        let start = end.checked_sub(1)?;
        Some((self.samples[start], self.samples[end]))
    }
}

/// Offsets and clock offsets of all nodes of a cluster.
#[derive(Clone, Debug, Default)]
pub(in crate::trackers) struct ReplicationTracker {
    offsets: BTreeMap<NodeId, OffsetSeries>,
    clocks: BTreeMap<NodeId, ClockOffset>,
}

impl ReplicationTracker {
    /// Adds a view and returns the lag of each member, by its index; `None` for primaries and where it is unknown.
    pub(in crate::trackers) fn update(&mut self, view: &ClusterView) -> Vec<Option<ReplicationLag>> {
        for member in &view.members {
            if let Some(snapshot) = &member.snapshot {
                self.add_sample(member.id, snapshot);
            }
        }
        if self.offsets.len() > view.members.len() {
            self.offsets.retain(|id, _| view.member(*id).is_some());
            self.clocks.retain(|id, _| view.member(*id).is_some());
        }
        view.members.iter().map(|member| self.compute_lag(view, member)).collect()
    }

    /// Offset of each member's clock from the exporter's, by index of the member; `None` if it did not reply.
    pub(in crate::trackers) fn clocks(&self, view: &ClusterView) -> Vec<Option<ClockOffset>> {
        let clocks = view.members.iter().map(|member| member.info().and(self.clocks.get(&member.id)));
        clocks.map(|clock| Some(clock?.with_drift(view.polled_at))).collect()
    }

    /// Bytes per second of each member's replication stream, over the last minute; by index of the member.
    pub(in crate::trackers) fn write_rates(&self, view: &ClusterView) -> Vec<Option<f64>> {
        view.members.iter().map(|member| self.offsets.get(&member.id)?.rate()).collect()
    }

    fn add_sample(&mut self, id: NodeId, snapshot: &NodeSnapshot) {
        for reading in snapshot.clock_readings() {
            let new = ClockOffset::from_reading(&reading);
            self.clocks.entry(id).and_modify(|known| *known = known.intersect(new)).or_insert(new);
        }
        let Ok(replication) = &snapshot.replication else { return };
        let at = match (snapshot.info_clock_reading(), self.clocks.get(&id)) {
            (Some(reading), Some(clock)) => reading.local_time(*clock),
            _ => snapshot.queried_at.plus(snapshot.duration),
        };
        if let Some(offset) = replication.offset {
            self.offsets.entry(id).or_default().push(&replication.replid, OffsetSample { at, offset });
        }
    }

    fn compute_lag(&self, view: &ClusterView, member: &Member) -> Option<ReplicationLag> {
        if member.role != Some(Role::Replica) {
            return None;
        }
        let primary = view.member(member.primary?)?;
        let primary_replication = primary.replication()?;
        let primary_offsets =
            self.offsets.get(&primary.id).filter(|track| track.replid == primary_replication.replid)?;
        let sample = match member.replication() {
            Some(own) if !is_comparable(own, primary_replication)? => return None,
            Some(_) => *self.offsets.get(&member.id)?.samples.back()?,
            None => return self.last_known_lag(primary_replication, primary_offsets, member),
        };
        let primary_offset = primary_offsets.offset_at(sample.at)?;
        let bytes = (primary_offset - sample.offset as f64).max(0.0) as u64;
        let seconds = lag_seconds(primary_offsets, sample.offset, sample.at, bytes);
        let is_older = primary_offsets.starts_after(sample.offset);
        Some(ReplicationLag { bytes, seconds, is_older, source: LagSource::ReplicaOffset })
    }

    /// The lag of a replica that does not reply, from the highest offset that it is known to have reached.
    fn last_known_lag(
        &self,
        primary: &Replication,
        primary_offsets: &OffsetSeries,
        member: &Member,
    ) -> Option<ReplicationLag> {
        let same_history = self.offsets.get(&member.id).filter(|own| own.replid == primary.replid);
        let own = same_history.and_then(|own| own.samples.back());
        let announced = member.announced_address.as_ref()?;
        // The primary shows offset 0 during a full sync.
        let acked = primary.replicas.iter().find(|line| line.has_address(announced) && line.acked_offset > 0);
        let offset = own.map(|sample| sample.offset).max(acked.map(|replica| replica.acked_offset))?;
        let now = primary_offsets.samples.back()?;
        let bytes = now.offset.saturating_sub(offset);
        let seconds = lag_seconds(primary_offsets, offset, now.at, bytes);
        let is_older = primary_offsets.starts_after(offset);
        Some(ReplicationLag { bytes, seconds, is_older, source: LagSource::LastKnownOffset })
    }
}

/// Whether the offsets of a replica and its primary can be compared. They cannot if the replication histories differ, nor
/// during a full sync. A replica that has never synced shows -1, 0 or 1, depending on the version.
fn is_comparable(replica: &Replication, primary: &Replication) -> Option<bool> {
    let link = replica.link.as_ref()?;
    let offset = replica.offset?;
    let is_syncing = link.sync_in_progress && link.sync_read_bytes > 0;
    Some(replica.replid == primary.replid && (link.up || (!is_syncing && offset > 1)))
}

/// Seconds since the primary last had the `offset` that a replica has at `at`; 0 if the replica lags by no `bytes`.
fn lag_seconds(primary_offsets: &OffsetSeries, offset: u64, at: MonotonicTime, bytes: u64) -> f64 {
    if bytes == 0 {
        return 0.0;
    }
    primary_offsets.last_time_at(offset).map_or(0.0, |last| at.seconds_since(last).max(0.0))
}

/// How far a replica is behind its primary.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ReplicationLag {
    /// Bytes of the replication stream.
    pub bytes: u64,
    /// Age of the replica's data: how long ago the primary last had the replica's offset, to within one poll.
    pub seconds: f64,
    /// Whether the data is older than `seconds`, because the polls that are kept do not reach back far enough.
    pub is_older: bool,
    /// How it was calculated.
    pub source: LagSource,
}

impl ReplicationLag {
    /// The age for people: `12 s`, `more than 10 min`; `None` if the polls show nothing about it yet.
    fn format_age(&self) -> Option<String> {
        match self.is_older {
            true if self.seconds < 1.0 => None,
            true => Some(format!("more than {}", format_seconds(self.seconds))),
            false => Some(format_seconds(self.seconds)),
        }
    }
}

/// Writes bytes and age: `60.0 MB (12 s)`.
impl std::fmt::Display for ReplicationLag {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&format_bytes(self.bytes))?;
        self.format_age().map_or(Ok(()), |age| write!(f, " ({age})"))
    }
}

/// How a replication lag was calculated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LagSource {
    /// From the replica's own offset in this poll.
    ReplicaOffset,
    /// The replica does not reply: from its last known offset, which is the higher one of its last reply and the
    /// primary's `slaveN` line. It may have advanced since, so the lag is an upper bound.
    LastKnownOffset,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn at(seconds: f64) -> MonotonicTime {
        MonotonicTime::from_seconds(1000.0 + seconds)
    }

    fn track(samples: &[(f64, u64)]) -> OffsetSeries {
        let mut track = OffsetSeries::default();
        for (seconds, offset) in samples {
            track.push("a", OffsetSample { at: at(*seconds), offset: *offset });
        }
        track
    }

    #[test]
    fn interpolates_offset_between_and_after_samples() {
        let track = track(&[(0.0, 1000), (1.0, 2000), (2.0, 4000)]);
        assert_eq!(track.offset_at(at(1.5)), Some(3000.0));
        assert_eq!(track.offset_at(at(2.5)), Some(5000.0));
        assert_eq!(track.offset_at(at(1.0)), Some(2000.0));
    }

    #[test]
    fn finds_when_an_offset_was_current() {
        let track = track(&[(0.0, 1000), (10.0, 2000)]);
        assert_eq!(track.last_time_at(1500), Some(at(5.0)));
        assert_eq!(track.last_time_at(500), Some(at(0.0)), "before the first sample");
    }

    #[test]
    fn idle_time_before_a_write_does_not_count_as_lag() {
        let idle = (0..=60).map(|seconds| (f64::from(seconds), 1000));
        let track = track(&idle.chain([(61.0, 1050), (62.0, 1050)]).collect::<Vec<_>>());
        assert_eq!(lag_seconds(&track, 1000, at(62.0), 50), 2.0);
        assert_eq!(lag_seconds(&track, 1025, at(62.0), 25), 1.5);
    }

    proptest! {
        /// Writes of any size come after pauses of any length, and every 5 seconds a poll reads the offset.
        #[test]
        fn age_is_that_of_the_first_missing_write_to_within_one_poll(
            writes in proptest::collection::vec((0.01..60.0, 1..1_000_000_u64), 1..20),
            received in any::<proptest::sample::Index>(),
        ) {
            const INTERVAL: f64 = 5.0;
            let (mut written_at, mut offset) = (0.0, 1000);
            let mut history = vec![(written_at, offset)];
            for (pause, bytes) in writes {
                (written_at, offset) = (written_at + pause, offset + bytes);
                history.push((written_at, offset));
            }
            let offset_after = |seconds| history.iter().rfind(|(at, _)| *at <= seconds).unwrap().1;
            let polls = (written_at / INTERVAL).ceil() as usize;
            prop_assume!(polls < MAX_SAMPLES);
            let times = (0..=polls).map(|poll| poll as f64 * INTERVAL);
            let track = track(&times.map(|at| (at, offset_after(at))).collect::<Vec<_>>());

            let now = polls as f64 * INTERVAL;
            let received = received.index(history.len() - 1);
            let (lost, age) = (offset - history[received].1, now - history[received + 1].0);
            let reported = lag_seconds(&track, history[received].1, at(now), lost);
            prop_assert!((reported - age).abs() <= INTERVAL + 1e-3, "{reported} for {age}");
        }
    }

    #[test]
    fn clears_samples_after_restart_or_change_of_replication_history() {
        let mut track = track(&[(0.0, 1000), (1.0, 2000)]);
        track.push("a", OffsetSample { at: at(2.0), offset: 5 });
        assert_eq!(track.samples.len(), 1);
        track.push("b", OffsetSample { at: at(3.0), offset: 6 });
        assert_eq!(track.samples.len(), 1);
    }
}
