//! Caches values that are computed from a cluster view. In a large outage, thousands of findings and steps read the same values.

use std::sync::OnceLock;

use crate::model::cluster_nodes::NodeId;

/// Values that are computed from the view on first use.
#[derive(Debug, Default)]
pub(crate) struct ViewCache {
    pub(super) quorum: OnceLock<usize>,
    /// For each member, by its index: the index of the node that has taken over its slots.
    pub(super) successors: OnceLock<Vec<Option<usize>>>,
    /// The index in `partitions` of the side that has the most voting primaries.
    pub(crate) main_group: OnceLock<Option<usize>>,
    /// All voting primaries, ascending.
    pub(crate) voters: OnceLock<Vec<NodeId>>,
    /// The voting primaries that work, ascending.
    pub(crate) working_voters: OnceLock<Vec<NodeId>>,
    /// For each member, by its index: whether it is cut off from its peers.
    pub(crate) cut_off: OnceLock<Vec<bool>>,
}

/// Cloning returns an empty cache, because the cloned view may be changed, which would make the cached values wrong.
impl Clone for ViewCache {
    fn clone(&self) -> Self {
        Self::default()
    }
}
