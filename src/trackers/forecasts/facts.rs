//! The types that describe a limited resource of a node, its usage, and the forecast of when the limit is reached.

use serde::{Deserialize, Serialize};

use super::usage_series::Trend;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;

/// A resource of a node whose usage is compared with a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resource {
    /// Memory that eviction cannot free, against `maxmemory`.
    Memory,
    /// Resident memory of all nodes of a host. It is forecast unless the `maxmemory` of the nodes will stop their growth
    /// first.
    HostMemory,
    /// Connections, against `maxclients`.
    Connections,
    /// The bytes written in `backlog_write_seconds`, against the size of the replication backlog.
    Backlog,
    /// The bytes written during a full sync, against the output buffer limit for replicas.
    SyncBuffer,
    /// The busy share of the main thread, against `busy_ratio`.
    MainThread,
}

impl Resource {
    /// Value of the label `resource`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Memory => "memory",
            Self::HostMemory => "host_memory",
            Self::Connections => "connections",
            Self::Backlog => "backlog",
            Self::SyncBuffer => "sync_buffer",
            Self::MainThread => "main_thread",
        }
    }

    /// Whether the limit of this resource applies to a member in its present role.
    pub(super) fn limits(self, member: &Member) -> bool {
        member.is_primary() || matches!(self, Self::HostMemory | Self::Connections)
    }
}

/// How much of a resource a node uses, in bytes, in connections or as a share of the time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Usage {
    /// The node that uses the resource.
    pub node: NodeId,
    /// The resource that is measured.
    pub resource: Resource,
    /// The amount in use.
    pub used: f64,
    /// The amount that the node can use.
    pub limit: f64,
    /// What explains the usage.
    pub detail: UsageDetail,
    /// The bytes that replication backlogs will still take of this resource before they have their configured size.
    pub unfilled_backlog: f64,
}

impl Usage {
    /// The bytes that samples count in advance, so that a backlog which fills up to its size is no growth. A backlog that does not fit
    /// below the limit is not counted in advance, because it does fill the memory.
    pub(super) fn reserved_for_backlog(&self) -> f64 {
        if self.used + self.unfilled_backlog < self.limit { self.unfilled_backlog } else { 0.0 }
    }
}

/// What explains the usage of a resource.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum UsageDetail {
    /// The resource has no details.
    None,
    /// The contents of the memory, which show whether buffers or keys grow.
    Memory {
        /// Bytes of buffers and scripts.
        buffers: f64,
        /// Number of keys.
        keys: f64,
    },
    /// The number of seconds whose writes must fit into the backlog or the sync buffer.
    Seconds(f64),
}

/// A limit that a node will reach.
#[derive(Clone, Debug, PartialEq)]
pub struct Forecast {
    /// The latest sample.
    pub usage: Usage,
    /// The growth of the usage; `None` if the next full sync will fail even without growth.
    pub trend: Option<Trend>,
    /// The cause of the growth as a phrase for a sentence, such as "more keys".
    pub cause: &'static str,
    /// Whether only this shard grows: the usage of every other shard grows less than a quarter as fast.
    pub is_only_shard: bool,
}

impl Forecast {
    /// Seconds until the limit is reached.
    pub fn seconds_left(&self) -> f64 {
        self.trend.map_or(0.0, |trend| trend.seconds_left)
    }

    /// Whether clients will be affected within hours. The replication buffers are never urgent, because they matter only once a link
    /// breaks. Nor is the main thread, because its load rises every morning.
    pub fn is_urgent(&self) -> bool {
        self.trend.is_some_and(|trend| trend.is_urgent)
            && !matches!(self.usage.resource, Resource::Backlog | Resource::SyncBuffer | Resource::MainThread)
    }
}
