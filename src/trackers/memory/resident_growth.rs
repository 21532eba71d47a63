//! Finds resident memory that grows while the used memory of its node stays the same. Reported by `memory_exhaustion`.
//!
//! `maxmemory` limits only the used memory. If a full cache gets larger values, eviction frees small gaps that these values cannot use. The
//! tracker records a step each time the memory has grown by 0.5 %, instead of sampling at fixed times, so that it sees both slow and fast
//! growth.

use crate::per_node::NodeTracker;
use crate::recent::Recent;
use crate::series_end::SeriesEnd;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::replying_node::Node;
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
    /// The reading with which the next step is compared.
    level: MemoryReading,
    /// The time of each step, and the level before it. Oldest first.
    steps: Recent<(MonotonicTime, MemoryReading)>,
}

#[derive(Clone, Debug, Default)]
pub struct ResidentGrowthTracker(Option<GrowthSteps>);

impl NodeTracker for ResidentGrowthTracker {
    type Result = ResidentGrowth;

    /// Returns the growth if the resident memory is still growing.
    fn update(&mut self, view: &ClusterView, node: Node<'_>) -> Option<ResidentGrowth> {
        if node.member.is_loading() {
            self.0 = None;
        }

        node.maxmemory()?;
        let resident = node.unsigned("used_memory_rss").filter(|bytes| *bytes > 0)?;
        let reading = MemoryReading { resident, used: node.counted_memory()? };

        self.0.take_if(|known| known.is_filling(reading));
        let known = self.0.get_or_insert_with(|| GrowthSteps { level: reading, steps: Recent::default() });
        known.add(reading, view.polled_at);
        known.measure(reading, view.polled_at)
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
