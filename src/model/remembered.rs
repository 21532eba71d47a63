//! Facts from earlier polls. A check gets such a fact as `Remembered`: with its age, or as never seen. The exporter may have
//! started a moment ago, so a fact that is missing says nothing about the cluster.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::cluster_nodes::NodeId;
use super::slots::SlotSet;
use super::time::MonotonicTime;

/// A fact that the current replies do not show. It has no default and no conversion to `Option`: a check handles both cases.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Remembered<T> {
    /// An earlier poll showed it.
    Seen {
        value: T,
        /// Seconds since that poll.
        age: f64,
    },
    /// No poll that the exporter remembers has shown it.
    NeverSeen,
}

impl<T> Remembered<T> {
    /// Creates it from a value and the time at which that was seen.
    pub(crate) fn new(seen: Option<(T, MonotonicTime)>, now: MonotonicTime) -> Self {
        seen.map_or(Self::NeverSeen, |(value, at)| Self::Seen { value, age: now.seconds_since(at) })
    }
}

/// A setting that a node has changed while the exporter watched it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ChangedSetting {
    /// The value before the change.
    pub(crate) before: String,
    /// The first poll that showed the new value.
    pub(crate) seen_at: MonotonicTime,
}

/// When the facts of a `HistorySummary` were seen that do not contain their time.
#[derive(Clone, Debug, Default)]
pub struct FactTimes {
    /// The first poll of this process in which a node replied.
    pub(crate) observed_since: Option<MonotonicTime>,
    /// The last poll in which a node served slots.
    pub(crate) slots_served: Option<MonotonicTime>,
    /// The last known owners with their slots and the last poll in which they served, while some slots are unassigned.
    pub(crate) owned_slots: BTreeMap<NodeId, (SlotSet, MonotonicTime)>,
    /// The last poll that showed what a member saves to disk.
    pub(crate) persistence: BTreeMap<NodeId, MonotonicTime>,
    /// The first poll in which the directions to a member could be followed.
    pub(crate) followed_directions: BTreeMap<NodeId, MonotonicTime>,
    /// The last poll in which another cluster shared no node with this one.
    pub(crate) separate_clusters: Arc<BTreeMap<Arc<str>, MonotonicTime>>,
    /// The last poll that showed a larger replication backlog or output buffer for replicas than the poll before, by node.
    pub(crate) enlarged_buffers: BTreeMap<NodeId, MonotonicTime>,
    /// The last poll in which the cluster was healthy.
    pub(crate) healthy_rates: Option<MonotonicTime>,
    /// The last change of the settings that steps change for a while, by node and name.
    pub(crate) changed_settings: BTreeMap<(NodeId, String), ChangedSetting>,
}
