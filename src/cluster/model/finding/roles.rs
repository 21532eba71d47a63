//! The values that a finding gives to its steps.

use crate::model::address::Target;
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::Member;

/// What the words in capitals in a list of steps stand for, such as the nodes with the role `REPLICA`. A finding has the roles for the
/// steps of its runbook, and each procedure gets roles of its own.
///
/// A role without nodes differs from a role that is not set: a step that names the first is left out.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Roles(Vec<(&'static str, Placeholder)>);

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

impl Roles {
    /// Sets the nodes that a role stands for, in place of those set before.
    #[must_use]
    pub fn with_nodes<'a>(mut self, role: &'static str, nodes: impl IntoIterator<Item = &'a Member>) -> Self {
        let ids = nodes.into_iter().map(|member| member.id).collect();
        self.0.retain(|(name, _)| *name != role);
        self.0.push((role, Placeholder::Nodes(ids)));
        self
    }

    /// Sets the servers outside the cluster that a role stands for.
    #[must_use]
    pub fn with_servers(mut self, role: &'static str, servers: Vec<Target>) -> Self {
        self.0.push((role, Placeholder::Servers(servers)));
        self
    }

    /// Sets the values of a word in the commands, quoted for the shell where needed. A command is repeated for each value.
    #[must_use]
    pub fn with_words(mut self, name: &'static str, words: Vec<String>) -> Self {
        self.0.push((name, Placeholder::Words(words)));
        self
    }

    /// Takes these nodes out of all roles.
    #[must_use]
    pub fn without_nodes(mut self, removed: &[NodeId]) -> Self {
        for (_, placeholder) in &mut self.0 {
            if let Placeholder::Nodes(ids) = placeholder {
                ids.retain(|id| !removed.contains(id));
            }
        }
        self
    }

    /// What a word stands for; `None` if it is not set.
    pub fn get(&self, word: &str) -> Option<&Placeholder> {
        self.0.iter().find(|(name, _)| *name == word).map(|(_, placeholder)| placeholder)
    }

    /// The nodes that have a role; empty if it is not set.
    pub fn nodes(&self, role: &str) -> &[NodeId] {
        match self.get(role) {
            Some(Placeholder::Nodes(ids)) => ids,
            _ => &[],
        }
    }

    /// The servers outside the cluster that have a role; empty if it is not set.
    pub fn servers(&self, role: &str) -> &[Target] {
        match self.get(role) {
            Some(Placeholder::Servers(targets)) => targets,
            _ => &[],
        }
    }

    /// The nodes of all roles. A node with several roles is repeated.
    pub fn all_nodes(&self) -> impl Iterator<Item = &NodeId> {
        self.0.iter().flat_map(|(_, placeholder)| match placeholder {
            Placeholder::Nodes(ids) => ids.as_slice(),
            Placeholder::Servers(_) | Placeholder::Words(_) => &[],
        })
    }

    /// Each word with what it stands for, in the order in which they were set.
    pub fn entries(&self) -> &[(&'static str, Placeholder)] {
        &self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
