//! What exists only so that code which was written against a released version of the library still compiles. The exporter itself
//! uses none of it.

mod command_lines;

use crate::model::info::{Info, sub_value};
use crate::model::node_snapshot::NodeSnapshot;

impl Info {
    /// The name of [`Self::text`] in version 0.2.0.
    #[doc(hidden)]
    pub fn get(&self, field: &str) -> Option<&str> {
        self.text(field)
    }
}

impl NodeSnapshot {
    /// Number of error replies of one kind (`errorstat_…` in INFO); 0 if there is no such line. `None` if the server
    /// does not count them.
    pub fn count_error_replies(&self, kind: &str) -> Option<u64> {
        self.text("total_error_replies")?;
        match self.text(kind) {
            _ if self.has_stopped_counting_errors() => None,
            Some(counts) => sub_value(counts, "count")?.parse().ok(),
            None => Some(0),
        }
    }
}

impl crate::model::cluster_nodes::ClusterNodes {
    /// Whether the reply shows something that only this node can report, or that will not last: open slots, peers that
    /// are disconnected or flagged.
    pub fn is_unstable(&self) -> bool {
        !(self.open_slots.is_empty() && self.disconnected_peers.is_empty() && self.last_pongs.is_empty())
    }
}
