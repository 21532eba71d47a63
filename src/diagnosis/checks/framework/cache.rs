//! Answers that are constant within a poll, and that many findings of a large outage ask for.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::slots::SlotSet;

/// The cached answers of one poll. Each value is computed on first use, by the function that answers the question.
#[derive(Default)]
pub(in crate::checks) struct AnswerCache {
    /// The slots that working primaries refuse while others are uncovered.
    pub(in crate::checks) refused_slots: OnceCell<SlotSet>,
    /// Whether a majority of the voting primaries reach each other, and at least one owner of slots serves commands.
    pub(in crate::checks) is_cluster_up: OnceCell<bool>,
    /// Whether each side of a partition has a quorum, by the index of that side.
    pub(in crate::checks) sides_with_quorum: OnceCell<Vec<bool>>,
    /// The number of nodes with `tls-cluster yes`, and the number of nodes that report the setting.
    pub(in crate::checks) tls_buses: OnceCell<(usize, usize)>,
    pub(in crate::checks) last_copies: ByNode<LastCopy>,
    /// The roles that a node has in every finding because of the keys that it may have.
    pub(in crate::checks) copy_roles: ByNode<Vec<&'static str>>,
    /// The further roles of a node whose keys the steps save, and the words on what a restore gains and brings back.
    pub(in crate::checks) saves: ByNode<(Vec<&'static str>, String)>,
    /// A connected replica that its primary does not need.
    pub(in crate::checks) spare_replica: OnceCell<Option<NodeId>>,
    /// Seconds since any peer has received a pong, ascending by id.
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

/// Whether a node has keys that it loses when it has to copy another node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::checks) enum LastCopy {
    No,
    /// The exporter has not seen the node before it failed, or lost its link.
    Unknown,
    /// There is evidence that the node has keys which no other node has.
    Probable,
}

impl From<bool> for LastCopy {
    fn from(has_evidence: bool) -> Self {
        if has_evidence { Self::Probable } else { Self::No }
    }
}
