//! Finds the nodes that a question is about, by the names that people and scripts have for them.

pub use rce_diagnosis::operations::node_selection::{NodeNames, Selection, select_nodes};
