//! The values that a finding gives to its steps.

use crate::model::address::Target;
use crate::model::cluster_nodes::NodeId;

/// What a word in capitals in the steps of a runbook stands for.
#[derive(Clone, Debug, PartialEq)]
pub enum Placeholder {
    /// Nodes. `REPLICA` stands for their names in a text, `REPLICA_HOST`, `REPLICA_PORT` and `REPLICA_ID` for one of them in a
    /// command, which is repeated for each.
    Nodes(Vec<NodeId>),
    /// Servers that are not in the cluster. They have a host and a port, and no id.
    Servers(Vec<Target>),
    /// Words of a command line, quoted for the shell where needed. With several values, the command is repeated for each.
    Words(Vec<String>),
}
