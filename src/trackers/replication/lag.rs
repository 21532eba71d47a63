//! Computes the replication lag of every replica, and each node's clock offset and write rate. Reported by
//! `replication_lag` and `clock_skew`.
//!
//! The lag is the difference between the offsets of primary and replica, which are read at different times. At 100 MB/s
//! one millisecond makes a difference of 100 kB, so the primary's offset is interpolated, from its last polls, for the
//! time at which the replica's offset was read. The offset that the primary shows for a replica (`slaveN:offset`) is an
//! acknowledgement that may be one second old; it is used only if the replica does not reply.

use super::facts::LagDetails;
use super::offsets::{OffsetSample, OffsetSeries, lag_seconds};
use super::progress::{ReplicaPosition, ReplicaProgress};
use crate::per_node::PerNode;
use rce_cluster::model::clock_offset::ClockOffset;
use rce_cluster::model::cluster_nodes::{NodeId, Role};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::{format_bytes, format_seconds};
use rce_cluster::model::node_snapshot::{NodeSnapshot, Replication};

/// The highest offset that a replica shows before its first sync: -1, 0 or 1, depending on the version.
const MAX_UNSYNCED_OFFSET: u64 = 1;

#[derive(Clone, Copy)]
struct MeasuredLag {
    lag: ReplicationLag,
    applied: OffsetSample,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ReplicationTracker {
    offsets: PerNode<OffsetSeries>,
    clocks: PerNode<ClockOffset>,
    progress: PerNode<ReplicaProgress>,
}

/// What the replication offsets and the clocks of the nodes show. Each list is by index of the member.
#[derive(Clone, Debug, Default)]
pub struct ReplicationResults {
    /// `None` for primaries, and where the lag is unknown.
    pub lags: Vec<Option<ReplicationLag>>,
    /// The offset of each clock from the exporter's; `None` if the member did not report its time.
    pub clock_offsets: Vec<Option<ClockOffset>>,
    /// Bytes per second in each replication stream, over the last minute.
    pub write_rates: Vec<Option<f64>>,
    /// Like `write_rates`, but a rate keeps its value while it changes only a little.
    pub settled_write_rates: Vec<Option<f64>>,
}

impl ReplicationTracker {
    pub(crate) fn update(&mut self, view: &ClusterView) -> ReplicationResults {
        for member in &view.members {
            if let Some(snapshot) = &member.snapshot {
                self.add_sample(member.id, snapshot);
            }
        }

        if self.offsets.len() > view.members.len() {
            self.offsets.forget_departed(view);
            self.clocks.forget_departed(view);
        }
        self.progress.keep_members(view, |member| !member.is_primary());
        for series in self.offsets.values_mut() {
            series.replica_offset = None;
        }

        let mut lags = Vec::with_capacity(view.members.len());
        for member in &view.members {
            let measured = self.compute_lag(view, member);
            if let Some(MeasuredLag { lag, applied }) = measured
                && !lag.is_older
                && let Some(primary) = member.primary.and_then(|id| self.offsets.get_mut(&id))
            {
                let lowest = primary.replica_offset.unwrap_or(applied.offset).min(applied.offset);
                primary.replica_offset = Some(lowest);
            }

            let details = self.follow_replica(view, member, measured);
            lags.push(measured.map(|measured| ReplicationLag { details, ..measured.lag }));
        }

        let offsets = view.members.iter().map(|member| self.offsets.get(&member.id));
        ReplicationResults {
            lags,
            clock_offsets: self.list_clock_offsets(view),
            write_rates: offsets.clone().map(|series| series?.rate()).collect(),
            settled_write_rates: offsets.map(|series| series?.settled_rate).collect(),
        }
    }

    fn list_clock_offsets(&self, view: &ClusterView) -> Vec<Option<ClockOffset>> {
        let clocks = view.members.iter().map(|member| member.info().and(self.clocks.get(&member.id)));
        clocks.map(|clock| Some(clock?.with_drift(view.polled_at))).collect()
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

    fn follow_replica(
        &mut self,
        view: &ClusterView,
        replica: &Member,
        measured: Option<MeasuredLag>,
    ) -> Option<LagDetails> {
        if is_link_down(view, replica) {
            self.progress.insert(replica.id, ReplicaProgress::after_link_loss());
            return None;
        }

        let MeasuredLag { lag, applied } = measured?;
        let primary_offsets = self.offsets.get(&replica.primary?)?;
        let primary_snapshot = view.primary_of(replica)?.snapshot_with_info()?;

        let position =
            ReplicaPosition::new(applied, lag.bytes, replica.snapshot_with_info(), primary_snapshot);
        let progress = self.progress.entry(replica.id).or_default();
        Some(progress.update(position, lag.seconds, primary_offsets))
    }

    fn compute_lag(&self, view: &ClusterView, member: &Member) -> Option<MeasuredLag> {
        if member.role != Some(Role::Replica) || view.has_never_acknowledged(member) {
            return None;
        }

        let primary = view.member(member.primary?)?;
        let primary_replication = primary.replication()?;
        let primary_offsets = self.offsets.get(&primary.id)?;
        if primary_offsets.replid != primary_replication.replid {
            return None;
        }

        let Some(replication) = member.replication() else {
            return self.last_known_lag(primary_replication, primary_offsets, member);
        };
        if !is_comparable(replication, primary_replication) {
            return None;
        }

        let applied = self.offsets.get(&member.id)?.last()?;
        let primary_offset = primary_offsets.offset_at(applied.at)?;
        let bytes = (primary_offset - applied.offset as f64).max(0.0) as u64;
        let seconds = lag_seconds(primary_offsets, applied.offset, applied.at, bytes);
        let is_older = primary_offsets.starts_after(applied.offset);
        let lag =
            ReplicationLag { bytes, seconds, is_older, source: LagSource::ReplicaOffset, details: None };
        Some(MeasuredLag { lag, applied })
    }

    /// The lag of a replica that does not reply, from the highest offset that it is known to have reached.
    fn last_known_lag(
        &self,
        primary: &Replication,
        primary_offsets: &OffsetSeries,
        member: &Member,
    ) -> Option<MeasuredLag> {
        let same_history = self.offsets.get(&member.id).filter(|own| own.replid == primary.replid);
        let own = same_history.and_then(OffsetSeries::last);
        let announced = member.announced_address.as_ref()?;
        // The primary shows offset 0 during a full sync.
        let acked = primary.replicas.iter().find(|line| line.has_address(announced) && line.acked_offset > 0);
        let offset = own.map(|sample| sample.offset).max(acked.map(|replica| replica.acked_offset))?;

        let now = primary_offsets.last()?;
        let bytes = now.offset.saturating_sub(offset);
        let seconds = lag_seconds(primary_offsets, offset, now.at, bytes);
        let is_older = primary_offsets.starts_after(offset);
        let lag =
            ReplicationLag { bytes, seconds, is_older, source: LagSource::LastKnownOffset, details: None };
        Some(MeasuredLag { lag, applied: OffsetSample { at: now.at, offset } })
    }
}

/// Whether a replica reports that its link is down. For a replica that does not reply, whether its primary shows it in a full sync.
fn is_link_down(view: &ClusterView, replica: &Member) -> bool {
    match replica.link() {
        Some(link) => !link.up,
        None => view
            .connection_at_primary(replica)
            .is_some_and(|line| line.state != "online" || line.acked_offset == 0),
    }
}

/// Whether the offsets of a replica and its primary can be compared. They cannot if the replication histories differ, nor
/// during a full sync, nor before the first sync.
fn is_comparable(replica: &Replication, primary: &Replication) -> bool {
    let Some(link) = &replica.link else { return false };
    let Some(offset) = replica.offset else { return false };
    if replica.replid != primary.replid {
        return false;
    }
    if link.up {
        return true;
    }

    let is_syncing = link.sync_in_progress && link.sync_read_bytes > 0;
    !is_syncing && offset > MAX_UNSYNCED_OFFSET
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
    /// How the lag was calculated.
    pub source: LagSource,
    /// `None` while the link is down.
    pub details: Option<LagDetails>,
}

impl ReplicationLag {
    /// The age of the replica's data in seconds; `None` if the polls show only a lower limit.
    pub fn known_seconds(&self) -> Option<f64> {
        (!self.is_older).then_some(self.seconds)
    }

    /// The age for people: `12 s`, `more than 10 min`.
    fn format_age(&self) -> Option<String> {
        let age = format_seconds(self.seconds);
        if self.is_older { (self.seconds >= 1.0).then(|| format!("more than {age}")) } else { Some(age) }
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
    /// From the last known offset of a replica that does not reply: the higher of the offsets in its last reply and in the primary's
    /// `slaveN` line. The replica may have advanced since, so the lag is an upper bound.
    LastKnownOffset,
}
