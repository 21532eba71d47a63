//! Which loads of a plan were not measured per slot. The plan assumes that they are even, and so cannot promise them.

use super::{Measure, MovePlan};

impl Measure {
    /// What a plan assumes where this is not measured per slot, as part of a sentence.
    #[doc(hidden)]
    pub fn assumption(self) -> &'static str {
        match self {
            Self::Memory => "all keys of a node have the same size",
            Self::Keys => "all slots of a node have the same number of keys",
            Self::Slots | Self::Commands => "all slots of a node get the same number of commands",
        }
    }

    /// How to have it measured per slot.
    #[doc(hidden)]
    pub fn how_to_measure(self) -> &'static str {
        match self {
            Self::Memory => {
                "To measure memory per slot, start all primaries with `cluster-slot-stats-enabled yes` (newer versions of \
                 Redis 8; not Valkey). To find big keys, run `redis-cli --memkeys`."
            }
            Self::Keys => {
                "To count keys per slot, grant `+cluster|slot-stats` or `+cluster|countkeysinslot`. That needs no \
                 `cluster-slot-stats-enabled`."
            }
            Self::Slots | Self::Commands => {
                "To measure commands per slot, set `cluster-slot-stats-enabled yes` on all primaries (Redis 8.2, Valkey 8.0 \
                 and later; Redis 8.6 takes only `cpu` while it runs), and grant `+cluster|slot-stats`."
            }
        }
    }
}

impl MovePlan {
    /// The measure of the goal, if it was not measured per slot.
    #[doc(hidden)]
    pub fn assumed_goal(&self) -> Option<Measure> {
        Some(self.goal.measure()).filter(|measure| self.unmeasured.contains(measure))
    }

    /// Whether the load of a node after the plan is known. It is if none of the node's slots changes.
    #[doc(hidden)]
    pub fn knows_result(&self, node: usize, measure: Measure) -> bool {
        let mut moves = self.batches.iter().flatten();
        !self.unmeasured.contains(&measure) || moves.all(|it| it.source != node && it.target != node)
    }

    /// Why the plan cannot promise its goal; `None` if it can.
    #[doc(hidden)]
    pub fn find_doubt(&self) -> Option<String> {
        let assumed = self.assumed_goal().filter(|_| !self.batches.is_empty());
        let doubt =
            assumed.map(|measure| format!("there is no measurement of {} per slot", measure.as_str()));
        self.obstacle.clone().or(doubt)
    }
}
