//! [`Node`]: a member that replied to INFO, and how much of its memory and connections it uses.

pub mod buffer_kinds;
mod connections;
mod key_sizes;
mod memory;
pub mod modules;
mod replica_buffers;

use super::cluster_nodes::NodeId;
use super::cluster_view::{ClusterView, Member};
use super::info::Number;
use super::node_snapshot::NodeSnapshot;

pub use connections::Connections;

/// A node that replied, with its snapshot.
#[derive(Clone, Copy)]
pub struct Node<'a> {
    /// Index in the members of the view.
    pub index: usize,
    pub member: &'a Member,
    pub snapshot: &'a NodeSnapshot,
}

impl Node<'_> {
    pub fn unsigned(&self, field: &str) -> Option<u64> {
        self.snapshot.unsigned(field)
    }

    /// A field of INFO that counts as 0 on servers that do not have it.
    pub fn amount(&self, field: &str) -> u64 {
        self.unsigned(field).unwrap_or_default()
    }

    pub fn number(&self, field: &str) -> Option<f64> {
        self.snapshot.info.as_ref().ok()?.number(field).map(Number::as_f64)
    }

    pub fn text(&self, field: &str) -> Option<&str> {
        self.snapshot.text(field)
    }

    /// Name and version of the server: `valkey 9.1.2`.
    pub fn version(&self) -> Option<String> {
        let valkey = self.text("valkey_version").map(|version| format!("valkey {version}"));
        valkey.or_else(|| Some(format!("redis {}", self.text("redis_version")?)))
    }

    pub fn setting(&self, name: &str) -> Option<&str> {
        self.snapshot.setting(name)
    }
}

/// Writes the label of the node.
impl std::fmt::Display for Node<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.member.fmt(f)
    }
}

impl ClusterView {
    /// The node with this id, if it replied to INFO.
    pub fn replying_node(&self, id: NodeId) -> Option<Node<'_>> {
        let index = self.index_of(id)?;
        let member = &self.members[index];
        Some(Node { index, member, snapshot: member.snapshot_with_info()? })
    }

    /// The nodes that replied to INFO.
    pub fn replying_nodes(&self) -> impl Iterator<Item = Node<'_>> {
        let members = self.members.iter().enumerate();
        members.filter_map(|(index, member)| {
            Some(Node { index, member, snapshot: member.snapshot_with_info()? })
        })
    }
}
