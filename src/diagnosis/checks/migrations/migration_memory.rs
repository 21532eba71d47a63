//! The memory of a node that receives slots.

use crate::checks::prelude::*;
use rce_cluster::shard::is_cache;

/// The memory limit that applies to the target of a slot migration, and how much of it is in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MigrationMemory {
    /// No limit applies: the node may evict any key and its cluster is a cache, so it makes space for the new keys.
    Evicts,
    /// The node's `maxmemory`, compared with what the server itself counts as used.
    OfNode {
        /// Bytes in use.
        used: u64,
        /// Bytes that the node may use.
        size: u64,
    },
    /// Without `maxmemory`: the memory of its host.
    OfHost {
        /// Resident bytes of all nodes on the host.
        used: u64,
        /// Bytes that the nodes on the host may use together.
        size: u64,
        /// Number of nodes that share the memory of the host.
        nodes: usize,
    },
}

impl MigrationMemory {
    /// Bytes in use, and bytes that may be used; `None` for a node that makes space.
    pub fn used_and_size(self) -> Option<(u64, u64)> {
        match self {
            Self::Evicts => None,
            Self::OfNode { used, size } | Self::OfHost { used, size, .. } => Some((used, size)),
        }
    }
}

/// Finds the memory limit and the usage of a node that receives slots. Returns `None` if the node does not report them.
pub fn estimate_migration_memory(context: &Context<'_>, node: Node<'_>) -> Option<MigrationMemory> {
    let Some(maxmemory) = node.maxmemory() else {
        let (used, size) = context.hosts().host_memory(node.member)?;
        let nodes = context
            .hosts()
            .host(node.member)
            .filter(|host| host.is_machine)
            .map_or(1, |host| host.nodes.len());
        return Some(MigrationMemory::OfHost { used, size, nodes });
    };

    if is_cache(node.snapshot) {
        return Some(MigrationMemory::Evicts);
    }
    Some(MigrationMemory::OfNode { used: node.counted_memory()?, size: maxmemory })
}
