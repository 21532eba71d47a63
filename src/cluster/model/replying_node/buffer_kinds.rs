//! The kinds of buffers in the memory of a node, and their fields in INFO.

use serde::{Deserialize, Serialize};

/// A kind of memory that a node uses for something other than keys. The kinds do not overlap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BufferKind {
    /// Requests and replies of clients, subscribers included.
    Clients,
    Backlog,
    /// Messages that other nodes have not read yet.
    ClusterBus,
    Scripts,
    /// Writes that replicas have not read yet, as far as the backlog does not hold them.
    Replicas,
    /// Writes that are not in the append-only file yet.
    Aof,
}

impl BufferKind {
    /// All kinds. State files have values in this order.
    pub const ALL: [Self; 6] =
        [Self::Clients, Self::Backlog, Self::ClusterBus, Self::Scripts, Self::Replicas, Self::Aof];

    /// The kinds that count towards `maxmemory`. The other kinds only use up the memory of the host.
    pub const IN_MAXMEMORY: [Self; 4] = [Self::Clients, Self::Backlog, Self::ClusterBus, Self::Scripts];

    /// The field of INFO with the size of this kind of buffer. `mem_total_replication_buffers` is the sum of backlog and replicas.
    pub(crate) fn field(self) -> &'static str {
        match self {
            Self::Clients => "mem_clients_normal",
            Self::Backlog => "mem_replication_backlog",
            Self::ClusterBus => "mem_cluster_links",
            Self::Scripts => "used_memory_scripts",
            Self::Replicas => "mem_clients_slaves",
            Self::Aof => "mem_aof_buffer",
        }
    }

    /// The key of this kind in the evidence `buffers`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Clients => "clients",
            Self::Backlog => "backlog",
            Self::ClusterBus => "cluster_bus",
            Self::Scripts => "scripts",
            Self::Replicas => "replicas",
            Self::Aof => "aof",
        }
    }

    /// The name of this kind in a sentence.
    pub fn describe(self) -> &'static str {
        match self {
            Self::Clients => "buffers of clients",
            Self::Backlog => "the replication backlog",
            Self::ClusterBus => "buffers of the cluster bus",
            Self::Scripts => "cached scripts",
            Self::Replicas => "buffers for replicas",
            Self::Aof => "the AOF buffer",
        }
    }
}
