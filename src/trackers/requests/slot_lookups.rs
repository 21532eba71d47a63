//! Tells clients that do not reach a shard from clients that have nothing to send to it. The shard sees no difference. But a client
//! whose requests time out asks the other nodes which node owns the slots now, again and again.

use std::collections::BTreeMap;

use super::baseline::Level;
use super::facts::{NodeRequests, SlotLookups, divide};
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::model::time::MonotonicTime;

/// By how much the lookups must exceed the usual ones: per second, as a share, and in standard deviations.
const MIN_EXCESS: f64 = 0.5;
const MIN_EXCESS_SHARE: f64 = 0.2;
const MIN_DEVIATIONS: f64 = 2.0;

/// Share of their usual requests that the other nodes must still get. An application that crashes at its start looks up the slots, too.
const MIN_REMAINING: f64 = 0.5;

/// Seconds that the first rates cover at least, and the seconds after which a lookup counts about a third.
const FIRST_SECONDS: f64 = 15.0;
const MEMORY_SECONDS: f64 = 120.0;

/// The lookups on the other nodes since the requests to a shard have stopped.
#[derive(Clone, Debug)]
pub(super) struct LookupWatch {
    /// The load of each node before the stop. The usual load would soon include the new lookups.
    before: BTreeMap<NodeId, Level>,
    seen: f64,
    expected: f64,
    added_at: Option<MonotonicTime>,
}

impl LookupWatch {
    pub(super) fn new(before: BTreeMap<NodeId, Level>) -> Self {
        Self { before, seen: 0.0, expected: 0.0, added_at: None }
    }

    /// Adds the requests of all members. Returns the lookups if neither chance nor more load explains them.
    pub(super) fn update(&mut self, view: &ClusterView, all: &[NodeRequests]) -> Option<SlotLookups> {
        let (mut lookups, mut usual, mut requests, mut usual_requests) = (0.0, 0.0, 0.0, 0.0);
        for (member, node) in view.members.iter().zip(all).filter(|(_, node)| node.stop.is_none()) {
            let Some((rates, before)) = node.recent.as_ref().zip(self.before.get(&member.id)) else {
                continue;
            };
            (lookups, usual) = (lookups + rates.slot_lookups, usual + before.slot_lookups?);
            (requests, usual_requests) = (requests + rates.successful, usual_requests + before.successful);
        }
        // The lookups are requests, too.
        let load = divide(requests - lookups, usual_requests - usual);
        let expected = usual * load.max(1.0);
        let last = self.added_at.replace(view.polled_at);
        let seconds = last.map_or(FIRST_SECONDS, |last| view.polled_at.seconds_since(last));
        let kept = (-seconds / MEMORY_SECONDS).exp();
        self.seen = self.seen * kept + lookups * seconds;
        self.expected = self.expected * kept + expected * seconds;
        let is_high = lookups - expected >= MIN_EXCESS.max(MIN_EXCESS_SHARE * expected);
        let is_certain = self.seen - self.expected >= MIN_DEVIATIONS * self.expected.sqrt();
        (is_high && is_certain && load >= MIN_REMAINING).then_some(SlotLookups { now: lookups, usual })
    }
}
