//! Finds resident memory that grows while the used memory of its node stays the same. Reported by `memory_exhaustion`.
//!
//! `maxmemory` limits only the used memory. If a full cache gets larger values, eviction frees small gaps that these values cannot use. The
//! tracker records a step each time the memory has grown by 0.5 %, instead of sampling at fixed times, so that it sees both slow and fast
//! growth.

use std::collections::BTreeMap;

use crate::counters::Process;
use crate::recent::Recent;
use crate::series_end::SeriesEnd;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::time::MonotonicTime;

/// A step is recorded each time the resident memory has grown by this share.
const STEP_SHARE: f64 = 0.005;

/// Seconds for which a step is kept.
const MAX_STEP_AGE: f64 = 3600.0;

/// When the memory counts as standing still. Growth may pause for as long as it has lasted. For example, after 10 minutes of growth, a
/// pause of up to 10 minutes does not end it.
const END: SeriesEnd = SeriesEnd { factor: 1.0, min_seconds: 120.0, max_seconds: f64::INFINITY };

/// A node counts as still filling if its used memory has grown by more than this factor. Its steps are then dropped, because the overhead
/// of the allocator normally grows with the data.
const FILLING: f64 = 1.05;

/// Growth of the resident memory in the last hour that the used memory does not explain.
#[derive(Clone, Copy, Debug)]
pub struct ResidentGrowth {
    pub bytes: u64,
    /// The time of the first step of the growth.
    pub since: MonotonicTime,
}

/// The memory of a node in one reply, in bytes.
#[derive(Clone, Copy, Debug)]
struct MemoryReading {
    resident: u64,
    /// What the server compares with `maxmemory`.
    used: u64,
}

impl MemoryReading {
    fn measure_growth_since(self, before: Self) -> u64 {
        self.resident.saturating_sub(before.resident).saturating_sub(self.used.saturating_sub(before.used))
    }
}

#[derive(Clone, Debug)]
struct GrowthSteps {
    process: Process,
    /// The reading with which the next step is compared.
    level: MemoryReading,
    /// The time of each step, and the level before it. Oldest first.
    steps: Recent<(MonotonicTime, MemoryReading)>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ResidentGrowthTracker {
    nodes: BTreeMap<NodeId, GrowthSteps>,
}

impl ResidentGrowthTracker {
    /// Adds a view, and returns the growth of each replying node whose resident memory is still growing.
    pub(crate) fn update(&mut self, view: &ClusterView) -> BTreeMap<NodeId, ResidentGrowth> {
        self.nodes.retain(|id, _| view.member(*id).is_some_and(|member| !member.is_loading()));

        let mut growing = BTreeMap::new();
        for node in view.replying_nodes().filter(|node| node.maxmemory().is_some()) {
            let Some(resident) = node.unsigned("used_memory_rss").filter(|bytes| *bytes > 0) else {
                continue;
            };
            let Some(used) = node.counted_memory() else { continue };
            let reading = MemoryReading { resident, used };

            let known = self.nodes.entry(node.member.id).or_insert_with(|| GrowthSteps {
                process: Process::from_snapshot(node.snapshot),
                level: reading,
                steps: Recent::default(),
            });
            let is_same_process = known.process.follow(node.snapshot);
            if !is_same_process || known.is_filling(reading) {
                known.level = reading;
                known.steps.clear();
            }

            known.add(reading, view.polled_at);
            if let Some(growth) = known.measure(reading, view.polled_at) {
                growing.insert(node.member.id, growth);
            }
        }
        growing
    }
}

impl GrowthSteps {
    fn is_filling(&self, reading: MemoryReading) -> bool {
        let first = self.steps.front().map_or(self.level, |(_, before)| *before);
        reading.used as f64 > first.used as f64 * FILLING
    }

    fn add(&mut self, reading: MemoryReading, now: MonotonicTime) {
        self.steps.forget_older(now, MAX_STEP_AGE);
        // A step is undone when the memory is back at the level before it.
        self.steps.retain(|(_, before)| reading.resident > before.resident);

        if reading.measure_growth_since(self.level) as f64 >= self.level.resident as f64 * STEP_SHARE {
            self.steps.push_back((now, self.level));
            self.level = reading;
        } else if self.steps.is_empty() && reading.resident < self.level.resident {
            self.level = reading;
        }
    }

    /// Measures the growth up to this reading. Returns `None` if the memory stands still, or has made only a single step, which is a jump
    /// and no lasting growth.
    fn measure(&self, reading: MemoryReading, now: MonotonicTime) -> Option<ResidentGrowth> {
        let (since, before) = *self.steps.front()?;
        let (last_at, _) = *self.steps.back()?;
        if self.steps.len() == 1 || END.has_ended(last_at, self.steps.span_seconds(), now) {
            return None;
        }

        Some(ResidentGrowth { bytes: reading.measure_growth_since(before), since })
    }
}
