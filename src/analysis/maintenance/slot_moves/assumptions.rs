//! Reports which measures of a plan are not known per slot. The plan assumes that they are spread evenly over the slots of a node, so its
//! figures for them are estimates.

use super::{Measure, MovePlan};

impl Measure {
    /// Returns the advice on how to have this measure reported per slot.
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
    pub fn assumed_goal(&self) -> Option<Measure> {
        Some(self.goal.measure()).filter(|measure| self.unmeasured.contains(measure))
    }
}
