//! A shard whose replica receives and applies the writes of its primary at given rates.

use crate::checks::load::workload::Work::{self, Cpu};
use crate::checks::load::workload::Workload;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

pub(super) const LAG: &str = "replication_lag";
pub(super) const IDLE: [Work; 1] = [Cpu(0.02)];

/// The replication stream from m1 to r1.
pub(super) struct Stream {
    workload: Workload,
    /// The offsets: written, received and applied.
    pub(super) offsets: [u64; 3],
    /// The work of the replica apart from the replication stream.
    pub(super) work: Vec<Work>,
}

impl Stream {
    /// A replica that has kept up with 1 kB/s for some polls.
    pub(super) fn new() -> Self {
        let mut stream = Self::unobserved();
        stream.poll([1000; 3], 4);
        stream
    }

    /// The shard before its first poll.
    pub(super) fn unobserved() -> Self {
        let mut workload = Workload::unobserved();
        workload.nodes = vec!["r1"];
        Self { workload, offsets: [1_000_000; 3], work: IDLE.to_vec() }
    }

    pub(super) fn change(&mut self, change: impl FnOnce(Cluster) -> Cluster) -> &mut Self {
        self.workload.cluster = change(self.workload.cluster.clone());
        self
    }

    /// Sets a field in INFO of the replica.
    pub(super) fn report(&mut self, field: &str, value: &str) -> &mut Self {
        self.change(|cluster| cluster.info("r1", field, value))
    }

    /// Polls so many times while the offsets grow by so many bytes per second, and returns the last result.
    pub(super) fn poll(&mut self, rates: [u64; 3], polls: usize) -> CheckedPoll {
        self.offsets = [0, 1, 2].map(|index| self.offsets[index] + 5 * rates[index]);
        let [written, received, applied] = self.offsets;
        self.change(|cluster| cluster.offset("m1", written).offset("r1", applied));
        self.report("slave_read_repl_offset", &received.to_string());

        let checked = self.workload.poll(&self.work, 1);
        checked.firing();
        if polls > 1 { self.poll(rates, polls - 1) } else { checked }
    }
}
