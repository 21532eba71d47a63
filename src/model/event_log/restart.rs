//! The restart of a server, with what its previous process last showed.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::cluster_nodes::NodeId;

/// A restart of one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Restart {
    pub(crate) node: NodeId,
    pub(crate) label: Arc<str>,
}

impl Restart {
    /// A sentence without its full stop.
    pub(crate) fn describe(&self) -> String {
        format!("{} restarted", self.label)
    }
}
