//! What active defragmentation has achieved on each node in the last minutes. Reported by `fragmentation_high`.
//!
//! One reply shows only whether a pass runs at that moment. Servers start a new pass as long as the fragmentation exceeds their thresholds,
//! even if the passes move nothing.

use crate::counters::{Readings, Window};
use crate::per_node::NodeTracker;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::replying_node::Node;

const WINDOW: Window = Window { seconds: 300.0, spacing: 14.7 };
/// The effect of defragmentation is measured over this many seconds of work: a minute, less a tolerance for early polls.
const WORK_SECONDS: f64 = 59.0;
/// Seconds for which a node must have been observed before `paused_share` is measured.
const MIN_CHILD_SECONDS: f64 = 119.0;
/// Defragmentation counts as active if it has worked in one of this many latest intervals between readings.
const ACTIVE_STEPS: usize = 2;

/// Active defragmentation of one node in the last minutes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Defragmentation {
    /// Whether the node was observed for long enough to measure `work`.
    pub is_measured: bool,
    /// Whether defragmentation has worked since one of the last two readings.
    pub is_active: bool,
    /// What defragmentation has achieved in its last minute of work; `None` if it is not active, or has worked for less than a minute.
    pub work: Option<DefragmentationWork>,
    /// The share of the time in which a child process has paused defragmentation; 0 until two minutes were observed.
    pub paused_share: f64,
}

/// What active defragmentation has achieved in `seconds` of work.
#[derive(Clone, Copy, Debug, Default)]
pub struct DefragmentationWork {
    pub seconds: f64,
    /// The objects that were moved.
    pub hits: u64,
    /// The objects that were left in place.
    pub misses: u64,
    /// Bytes by which `allocator_frag_bytes` has shrunk; negative if it has grown.
    pub closed: f64,
}

#[derive(Clone, Copy, Debug)]
struct DefragReading {
    gaps: u64,
    hits: u64,
    misses: u64,
    millis: u64,
    has_child: bool,
}

#[derive(Clone, Debug, Default)]
pub struct DefragmentationTracker {
    readings: Readings<DefragReading>,
}

impl NodeTracker for DefragmentationTracker {
    type Result = Defragmentation;

    /// Returns `None` if the node does not use active defragmentation.
    fn update(&mut self, _: &ClusterView, node: Node<'_>) -> Option<Defragmentation> {
        if !may_defragment(node) {
            *self = Self::default();
            return None;
        }

        let reading = DefragReading {
            gaps: node.amount("allocator_frag_bytes"),
            hits: node.amount("active_defrag_hits"),
            misses: node.amount("active_defrag_misses"),
            millis: node.amount("total_active_defrag_time"),
            has_child: node.has_child_process(),
        };
        self.readings.add(node.snapshot, node.snapshot.queried_at, reading, WINDOW);
        Some(summarize(&self.readings))
    }
}

fn may_defragment(node: Node<'_>) -> bool {
    match node.setting("activedefrag") {
        Some("yes") => true,
        Some(_) => node.amount("active_defrag_running") > 0,
        None => node.amount("active_defrag_misses") > 0,
    }
}

fn summarize(readings: &Readings<DefragReading>) -> Defragmentation {
    let steps = Vec::from_iter(readings.list_steps());
    let mut work = DefragmentationWork::default();
    let mut is_active = false;
    let mut observed = 0.0;
    let mut paused = 0.0;

    for (age, (span, now, before)) in steps.into_iter().rev().enumerate() {
        observed += span.seconds;
        if now.has_child {
            paused += span.seconds;
        }

        let hits = span.count(now.hits, before.hits);
        let misses = span.count(now.misses, before.misses);
        // `total_active_defrag_time` also grows while a child process pauses the pass, so it shows work only without a child.
        let has_run = !now.has_child && span.count(now.millis, before.millis) > 0;
        let has_worked = hits > 0 || misses > 0 || has_run;
        if !has_worked || work.seconds >= WORK_SECONDS {
            continue;
        }

        is_active |= age < ACTIVE_STEPS;
        work.seconds += span.seconds;
        work.hits = work.hits.saturating_add(hits);
        work.misses = work.misses.saturating_add(misses);
        work.closed += before.gaps as f64 - now.gaps as f64;
    }

    Defragmentation {
        is_measured: observed >= WORK_SECONDS,
        is_active,
        work: (is_active && work.seconds >= WORK_SECONDS).then_some(work),
        paused_share: if observed >= MIN_CHILD_SECONDS { paused / observed } else { 0.0 },
    }
}
