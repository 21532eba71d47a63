//! Adds up how long the PINGs between the polls have waited for each node. A client waits about as long for a fast command.

use std::collections::BTreeMap;

use crate::histogram::Histogram;
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::time::MonotonicTime;

const EMPTY: Histogram = Histogram::new(&[
    0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0,
]);

/// A node keeps its histogram for this many seconds after its last PING. So Prometheus still gets the stall after which a primary was
/// replaced.
const KEPT_SECONDS: f64 = 300.0;

/// The recent PINGs are those of the present period and of the one before: of the last two to four minutes.
const PERIOD_SECONDS: f64 = 120.0;

/// The times of the PINGs to one node.
#[derive(Clone, Copy, Debug)]
pub struct PingTimes {
    /// All PINGs since the node began to get them.
    pub total: Histogram,
    previous_period: Histogram,
    period: Histogram,
    period_began_at: MonotonicTime,
    last_added_at: MonotonicTime,
}

impl PingTimes {
    fn new(now: MonotonicTime) -> Self {
        Self { total: EMPTY, previous_period: EMPTY, period: EMPTY, period_began_at: now, last_added_at: now }
    }

    /// The PINGs of the last two to four minutes.
    pub fn sum_recent(&self) -> Histogram {
        let mut recent = self.period;
        recent.add_all(&self.previous_period);
        recent
    }

    fn advance_to(&mut self, now: MonotonicTime) {
        if now.seconds_since(self.period_began_at) >= PERIOD_SECONDS {
            self.previous_period = std::mem::replace(&mut self.period, EMPTY);
            self.period_began_at = now;
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct PingTimeTracker(PerNode<PingTimes>);

impl PingTimeTracker {
    /// Adds the PINGs of a poll. Returns the times of the nodes that have had any lately.
    pub(crate) fn update(&mut self, view: &ClusterView) -> BTreeMap<NodeId, PingTimes> {
        let now = view.polled_at;
        self.0.forget_departed(view);
        self.0.retain(|_, times| now.seconds_since(times.last_added_at) <= KEPT_SECONDS);
        for times in self.0.values_mut() {
            times.advance_to(now);
        }

        for member in &view.members {
            let Some(snapshot) = &member.snapshot else { continue };
            if snapshot.pings.times.is_empty() {
                continue;
            }

            let times = self.0.entry(member.id).or_insert_with(|| PingTimes::new(now));
            times.last_added_at = now;
            for time in &snapshot.pings.times {
                times.total.add_duration(time.as_secs_f64());
                times.period.add_duration(time.as_secs_f64());
            }
        }
        BTreeMap::clone(&self.0)
    }
}
