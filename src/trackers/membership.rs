//! Nodes that were forgotten and returned, and the nodes of other clusters.
//!
//! Checks read the results as fields of the `HistorySummary`.

mod forgotten_nodes;
mod other_clusters;

pub(super) use forgotten_nodes::ForgottenNodes;
pub use other_clusters::SeparateClusters;
