//! The questions that checks ask about earlier polls. Each answer is [`Remembered`]: it has an age, or was never seen.

use crate::checks::prelude::*;
use crate::model::persistence::Persistence;
use crate::model::time::MonotonicTime;
use crate::trackers::counter_rates::Counter;
use crate::trackers::data_loss::KeyLoss;
use crate::trackers::requests::{NodeRequests, OwnerRate};

impl<'a> Context<'a> {
    fn remember<T>(&self, seen: Option<(T, MonotonicTime)>) -> Remembered<T> {
        Remembered::new(seen, self.view.polled_at)
    }

    /// Seconds since a node first replied to this process.
    pub(in crate::checks) fn observed_seconds(&self) -> f64 {
        self.history.times.observed_since.map_or(0.0, |since| self.view.polled_at.seconds_since(since))
    }

    /// Whether something that was first seen at this time may have begun long before: no earlier poll lacked it.
    pub(in crate::checks) fn may_be_older(&self, first_seen: MonotonicTime) -> bool {
        self.history.times.observed_since.is_none_or(|since| first_seen <= since)
    }

    /// Why a check that compares rates cannot be clear yet; `None` once the polls have measured the commands of any node.
    pub(in crate::checks) fn find_missing_rates(&self) -> Option<&'static str> {
        let mut rates = self.history.counter_rates.iter().map(|rates| rates.get(Counter::ExporterCommands));
        rates.all(|rate| rate.is_none()).then_some("rates are measured over several polls")
    }

    /// The successful requests per second that were usual when a node last served its clients.
    pub(in crate::checks) fn usual_requests(&self, requests: &NodeRequests) -> Remembered<f64> {
        self.remember(requests.usual)
    }

    /// The number of keys of a node at its last reply.
    pub(in crate::checks) fn last_keys(&self, id: NodeId) -> Remembered<u64> {
        self.remember(self.history.key_histories.get(&id).map(|history| (history.keys, history.replied_at)))
    }

    /// The last time that a node lost most of its keys, unless they are back.
    pub(in crate::checks) fn last_key_loss(&self, id: NodeId) -> Remembered<KeyLoss> {
        let loss = self.history.key_histories.get(&id).and_then(|history| history.loss);
        self.remember(loss.map(|loss| (loss, loss.seen_at)))
    }

    /// What a node saved to disk when it last reported that.
    pub(in crate::checks) fn last_persistence(&self, id: NodeId) -> Remembered<Persistence> {
        let seen_at = self.history.times.persistence.get(&id).copied();
        self.remember(self.history.persistence.get(&id).copied().zip(seen_at))
    }

    /// The value that a setting had before its last change; the age is that of the change.
    pub(in crate::checks) fn setting_before_change(&self, id: NodeId, name: &str) -> Remembered<&'a str> {
        let change = self.history.times.changed_settings.get(&(id, name.to_owned()));
        self.remember(change.map(|change| (&*change.before, change.seen_at)))
    }

    /// The moment at which the replication buffers of a node were last enlarged.
    pub(in crate::checks) fn enlarged_buffers(&self, id: NodeId) -> Remembered<()> {
        self.remember(self.history.times.enlarged_buffers.get(&id).map(|at| ((), *at)))
    }

    /// The moment at which an RDB save of a node failed after a successful one.
    pub(in crate::checks) fn failed_save(&self, id: NodeId) -> Remembered<()> {
        self.remember(self.history.failed_saves.get(&id).copied().flatten().map(|at| ((), at)))
    }

    /// The first poll in which a majority flagged a node as FAIL.
    pub(in crate::checks) fn first_failure(&self, id: NodeId) -> Remembered<()> {
        self.remember(self.history.failed_since.get(&id).map(|at| ((), *at)))
    }

    /// The last change of the topology.
    pub(in crate::checks) fn last_topology_change(&self) -> Remembered<()> {
        self.remember(self.history.topology_changed_at.map(|at| ((), at)))
    }

    /// The last poll in which a node served slots.
    pub(in crate::checks) fn last_owners(&self) -> Remembered<()> {
        self.remember(self.history.times.slots_served.map(|at| ((), at)))
    }

    /// The slots of which a node is the last known owner. It is kept only while some slots are unassigned.
    pub(in crate::checks) fn last_owned_slots(&self, id: NodeId) -> Remembered<&'a SlotSet> {
        self.remember(self.history.times.owned_slots.get(&id).map(|(slots, at)| (slots, *at)))
    }

    /// The last poll in which the nodes replied and had never owned slots.
    pub(in crate::checks) fn last_unformed(&self) -> Remembered<()> {
        self.remember(self.history.unformed_at.map(|at| ((), at)))
    }

    /// The first poll in which clients were directed to a node by an IP address, or by a name that resolved.
    pub(in crate::checks) fn followed_directions(&self, id: NodeId) -> Remembered<()> {
        self.remember(self.history.times.followed_directions.get(&id).map(|at| ((), *at)))
    }

    /// The nodes of another configured cluster when it last shared none with this one.
    pub(in crate::checks) fn separate_cluster(&self, name: &str) -> Remembered<&'a BTreeSet<NodeId>> {
        let ids = self.history.separate_clusters.get(name).map(|ids| &**ids);
        self.remember(ids.zip(self.history.times.separate_clusters.get(name).copied()))
    }

    /// The commands per second of each owner when the cluster was last healthy.
    pub(in crate::checks) fn healthy_rates(&self) -> Remembered<&'a [OwnerRate]> {
        self.remember(self.history.times.healthy_rates.map(|at| (&*self.history.healthy_rates, at)))
    }
}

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
