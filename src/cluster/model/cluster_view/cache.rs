//! Caches values that are computed from a cluster view. In a large outage, thousands of findings and steps read the same values.

use std::sync::OnceLock;

use crate::model::cluster_nodes::NodeId;

/// Values that are computed from the view on first use.
#[derive(Debug, Default)]
pub(crate) struct ViewCache {
    pub(super) quorum: OnceLock<usize>,
    /// The index of the successor of each member, by its index.
    pub(super) successors: OnceLock<Vec<Option<usize>>>,
    /// The index of the side of a partition with most votes.
    pub(crate) main_group: OnceLock<Option<usize>>,
    /// All voting primaries, ascending.
    pub(crate) voters: OnceLock<Vec<NodeId>>,
    /// The voting primaries that work, ascending.
    pub(crate) working_voters: OnceLock<Vec<NodeId>>,
    /// Whether each member is cut off, by its index.
    pub(crate) cut_off: OnceLock<Vec<bool>>,
}

/// A copy of a view may be changed, so its cache is empty.
impl Clone for ViewCache {
    fn clone(&self) -> Self {
        Self::default()
    }
}
