//! Decides when keys that were lost in a move of slots have been restored. The first sign is a rise in the total keys of the slots'
//! owners, leaving out polls in which an owner takes part in a resharding. A key count by slot must then confirm it, because the new keys
//! may be in the owners' other slots.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::facts::MovedLoss;
use super::{MAX_LOSS_AGE, count_keys, is_resharded, subtract};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::is_most_lost;

/// Seconds to wait for the key count that confirms a restore. After that, the rise in the owners' total keys ends the loss.
const MAX_COUNT_TIME: f64 = 300.0;

/// A loss whose keys are not back yet.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct OpenLoss {
    pub(super) loss: MovedLoss,
    /// The estimated number of keys in the moved slots.
    keys: i64,
    /// The keys and the slots of each present owner of the moved slots, at its last reply.
    owners: BTreeMap<NodeId, (u64, SlotSet)>,
    /// The slots whose confirming key count is still missing, and when that count was first requested.
    uncounted: Option<(SlotSet, MonotonicTime)>,
}

impl OpenLoss {
    pub(super) fn new(loss: MovedLoss) -> Self {
        Self { keys: subtract(loss.keys_after, 0), loss, owners: BTreeMap::new(), uncounted: None }
    }

    /// Notes that these slots have been counted.
    pub(super) fn add_count(&mut self, slots: &SlotSet) {
        if let Some((uncounted, _)) = &mut self.uncounted {
            *uncounted = uncounted.difference(slots);
        }
    }

    /// Adds a view, and returns whether the loss is still open. `counted` is the number of keys in the moved slots by the last
    /// counts; `None` if an owner cannot be counted. The owners that are to be counted now are added to `to_count`.
    pub(super) fn update(
        &mut self,
        view: &ClusterView,
        counted: Option<u64>,
        to_count: &mut BTreeSet<NodeId>,
    ) -> bool {
        let owners = Vec::from_iter(view.owners().filter(|owner| !owner.slots.is_disjoint(&self.loss.slots)));
        self.add_totals(&owners);

        if let Some(counted) = counted
            && self.uncounted.as_ref().is_some_and(|(slots, _)| slots.is_empty())
        {
            self.uncounted = None;
            self.keys = subtract(counted, 0);
            return self.is_most_lost();
        }

        if view.polled_at.seconds_since(self.loss.seen_at) >= MAX_LOSS_AGE {
            return false;
        }
        if self.is_most_lost() {
            self.uncounted = None;
            return true;
        }

        let (slots, since) = self.uncounted.get_or_insert_with(|| (self.loss.slots.clone(), view.polled_at));
        to_count.extend(owners.iter().filter(|owner| !owner.slots.is_disjoint(slots)).map(|owner| owner.id));
        counted.is_some() && view.polled_at.seconds_since(*since) < MAX_COUNT_TIME
    }

    fn is_most_lost(&self) -> bool {
        is_most_lost(self.loss.keys_before, self.keys.try_into().unwrap_or(0))
    }

    fn add_totals(&mut self, owners: &[&Member]) {
        self.owners.retain(|id, _| owners.iter().any(|owner| owner.id == *id));
        for owner in owners {
            let Some(total) = count_keys(owner) else { continue };
            if let Some((before, slots)) = self.owners.insert(owner.id, (total, owner.slots.clone()))
                && !is_resharded(owner, &slots)
            {
                self.keys = self.keys.saturating_add(subtract(total, before));
            }
        }
    }
}
