//! Which cluster a server or a file of saved keys belongs to.

mod counters;
mod incident;
mod losses;

use std::fmt;

use serde::{Deserialize, Serialize};

use super::key_access::find_readable_slots;
use counters::Counters;
use incident::Circumstances;
pub use incident::{IncidentEnd, Restored};
pub use losses::Loss;
use rce_cluster::model::cluster_nodes::{ClusterNodes, NodeId};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::info::Info;
use rce_cluster::model::plural::format_count;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_cluster::model::time::WallTime;
use rce_cluster::shard::Histories;

/// Where and when keys were saved. It is stored as JSON in the file of the keys, and unknown fields are ignored when it is read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Origin {
    /// The address of the server.
    pub server: String,
    /// Milliseconds since the Unix epoch.
    saved_at_ms: u64,
    /// The name of the server's cluster, if one is configured.
    cluster: Option<String>,
    /// The ids of the nodes of the server's cluster; empty for a server that is in no cluster.
    nodes: Vec<String>,
    /// The replication id of the server. `offset` is its position in that history.
    replid: String,
    offset: u64,
    /// The first and the last slot of each range of the server's shard. A file of version 0.7.0 lacks this field and those below.
    slots: Vec<(u16, u16)>,
    /// Whether the server was a replica with a link.
    was_linked: bool,
    /// The counters of the nodes that had the same replication id as the server, and no higher offset.
    counters: Vec<Counters>,
    /// The node id of the server. Files up to version 0.10.0 lack this field and the next.
    node: String,
    circumstances: Circumstances,
}

impl Origin {
    /// The origin of the keys of a server. `table` is its own node table, and `cluster` the configured name of its cluster.
    pub fn new(
        server: String,
        info: &Info,
        table: Option<&ClusterNodes>,
        cluster: Option<&str>,
        now: WallTime,
    ) -> Self {
        // A server without peers counts as a cluster only if it owns all slots. One that has lost its `nodes.conf` is alone too, but claims
        // only the slots of its keys.
        let is_cluster =
            |table: &&ClusterNodes| has_peers(table) || count_own_slots(table) == u32::from(SLOT_COUNT);
        let rows = table.filter(is_cluster).into_iter().flat_map(|table| &table.table.rows);
        Self {
            server,
            saved_at_ms: now.0 / 1000,
            cluster: cluster.map(str::to_owned),
            nodes: rows.map(|row| row.id.to_string()).collect(),
            replid: info.text("master_replid").unwrap_or_default().to_owned(),
            offset: info.unsigned("master_repl_offset").unwrap_or(0),
            slots: table.map(|table| find_readable_slots(table).ranges()).unwrap_or_default(),
            was_linked: info.text("master_link_status") == Some("up"),
            counters: Vec::new(),
            node: table.map(|table| table.myself.to_string()).unwrap_or_default(),
            circumstances: Circumstances::default(),
        }
    }

    /// Creates the origin for an empty file, which records that no keys of the node were saved.
    pub fn without_keys(server: String, node: Option<NodeId>, now: WallTime) -> Self {
        let node = node.map(|id| id.to_string()).unwrap_or_default();
        Self { server, saved_at_ms: now.0 / 1000, node, ..Self::default() }
    }

    /// Adds the counters that an earlier poll has shown for the nodes with the same replication id. A node with a higher offset
    /// is left out: it may have counted a flush that the saved keys have missed.
    pub fn with_counters(mut self, view: &ClusterView) -> Self {
        for member in &view.members {
            if let Some(info) = member.info()
                && info.text("master_replid") == Some(&self.replid)
                && info.unsigned("master_repl_offset").is_none_or(|offset| offset <= self.offset)
            {
                self.counters.extend(Counters::from_member(member));
            }
        }

        if let Some(node) = self.find_node(view) {
            self.circumstances = Circumstances::from_member(view, node);
        }
        self
    }

    /// Returns the slots of the saved shard, as far as the file records them. For a cluster of one node, these are all slots.
    pub fn list_slots(&self) -> SlotSet {
        if self.nodes.len() == 1 {
            return SlotSet::all();
        }
        self.slots.iter().copied().filter(|(first, last)| first <= last && *last < SLOT_COUNT).collect()
    }

    pub fn saved_at(&self) -> WallTime {
        WallTime(self.saved_at_ms.saturating_mul(1000))
    }

    /// Whether the server with this `info` has all writes that the saved node had, by its replication id and offset. It does not after a
    /// restart, or after a full sync from another server.
    pub(crate) fn is_in_history_of(&self, info: &Info) -> bool {
        Histories::from_info(info).measure_missing(&self.replid, self.offset) == Some(0)
    }

    /// Whether the keys are from another cluster than this one, which has the configured name `name`.
    pub fn is_foreign_to(&self, view: &ClusterView, name: Option<&str>) -> bool {
        let mut ids = self.nodes.iter().filter_map(|id| NodeId::parse(id.as_bytes()));
        let shares_name = name.is_some() && self.cluster.as_deref() == name;
        !self.nodes.is_empty() && !shares_name && !ids.any(|id| view.member(id).is_some())
    }
}

/// Writes the server, its cluster and the time.
impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (date, time) = self.saved_at().to_date_and_time();
        let cluster = self.cluster.as_ref().map(|name| format!(" of the cluster {name}")).unwrap_or_default();
        write!(f, "{}{cluster} on {date} at {time} UTC", self.server)
    }
}

fn has_peers(table: &ClusterNodes) -> bool {
    table.table.rows.iter().any(|row| row.id != table.myself && !row.handshake)
}

fn count_own_slots(table: &ClusterNodes) -> u32 {
    table.own_row().map_or(0, |row| row.slots.len())
}

/// Whether the server with this node table belongs to another cluster.
///
/// A server without peers counts as another cluster only if it is a seed and owns slots. If such a server is only the receiver of
/// a command, it is taken for a new server, or for one that has lost its `nodes.conf`.
pub fn is_in_other_cluster(view: &ClusterView, table: &ClusterNodes, is_seed: bool) -> bool {
    let is_cluster = has_peers(table) || (is_seed && count_own_slots(table) > 0);
    let is_formed = view.members.len() > 1 || view.owners().next().is_some();
    is_formed && is_cluster && table.table.rows.iter().all(|row| view.member(row.id).is_none())
}

/// Names a cluster for a person: by its configured name, and by its primaries.
pub fn describe_cluster(view: &ClusterView, name: Option<&str>) -> String {
    let name = name.map(|name| format!("{name}, ")).unwrap_or_default();
    let nodes = format_count(view.members.len(), "node");
    match join_first(view.owners(), 3) {
        owners if owners.is_empty() => format!("{name}{nodes}: {}", join_first(&view.members, 3)),
        owners => format!("{name}{nodes}, with slots on {owners}"),
    }
}
