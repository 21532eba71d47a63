//! Caches values that do not change within a poll, and that many findings need in a large outage.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::slots::SlotSet;

/// The cached values of one poll. Each value is computed on first use.
#[derive(Default)]
pub(in crate::checks) struct AnswerCache {
    /// The slots for which working primaries refuse commands because other slots are uncovered.
    pub(in crate::checks) refused_slots: OnceCell<SlotSet>,
    /// Whether a majority of the voting primaries reach each other, and at least one owner of slots serves commands.
    pub(in crate::checks) is_cluster_up: OnceCell<bool>,
    /// Whether each side of a partition has a quorum, by the index of that side.
    pub(in crate::checks) sides_with_quorum: OnceCell<Vec<bool>>,
    /// The number of nodes with `tls-cluster yes`, and the number of nodes that report the setting.
    pub(in crate::checks) tls_buses: OnceCell<(usize, usize)>,
    pub(in crate::checks) last_copies: ByNode<LastCopy>,
    /// For each node, the roles that it gets in every finding because it may have the last copy of some keys.
    pub(in crate::checks) copy_roles: ByNode<Vec<&'static str>>,
    /// For each node that the steps save: its additional roles, and the text about what a restore of its keys would bring back.
    pub(in crate::checks) saves: ByNode<(Vec<&'static str>, String)>,
    /// The missing nodes whose last save has failed, and those whose disk is in doubt.
    pub(in crate::checks) failing_disks: OnceCell<(Vec<NodeId>, Vec<NodeId>)>,
    /// The replicas that only a failing disk keeps from a full sync.
    pub(in crate::checks) blocked_replicas: OnceCell<Vec<NodeId>>,
    /// A connected replica that its primary does not need.
    pub(in crate::checks) spare_replica: OnceCell<Option<NodeId>>,
    /// For each node, the seconds since any peer last received a pong from it. Sorted by node id.
    pub(in crate::checks) pong_ages: OnceCell<Vec<(NodeId, Option<f64>)>>,
}

pub(in crate::checks) struct ByNode<T>(RefCell<BTreeMap<NodeId, T>>);

impl<T> Default for ByNode<T> {
    fn default() -> Self {
        Self(RefCell::default())
    }
}

impl<T: Clone> ByNode<T> {
    pub(in crate::checks) fn get_or_init(&self, id: NodeId, compute: impl FnOnce() -> T) -> T {
        if let Some(known) = self.0.borrow().get(&id) {
            return known.clone();
        }
        let value = compute();
        self.0.borrow_mut().insert(id, value.clone());
        value
    }
}

/// Whether a node has keys that no other node has, and that a full sync would therefore destroy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::checks) enum LastCopy {
    No,
    /// The exporter cannot tell, because it did not see the node before the node failed or lost its link.
    Unknown,
    /// There is evidence that the node has keys which no other node has.
    Probable,
}

impl From<bool> for LastCopy {
    fn from(has_evidence: bool) -> Self {
        if has_evidence { Self::Probable } else { Self::No }
    }
}
