//! [`Member`]: one node of the cluster, with what it reports about itself and what its peers report about it.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::model::address::{Address, Target};
use crate::model::cluster_nodes::{ClusterNodes, FailureFlag, NodeId, NodeRow, Role};
use crate::model::errors::{ErrorCause, QueryError};
use crate::model::info::Info;
use crate::model::node_snapshot::{ClusterInfo, NodeSnapshot, PrimaryLink, Replication};
use crate::model::server_version::{Feature, ServerVersion};
use crate::model::slots::SlotSet;
use crate::model::time::{MonotonicTime, WallTime};

/// A node of the cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Member {
    /// The id of the node.
    pub id: NodeId,
    /// Value of the label `redis_node`: the announced `host:port`, translated by `address_map`, or the id if no address
    /// is known (flag `noaddr`).
    pub label: Arc<str>,
    /// Whether metrics with this label belong to this member. A node that was replaced in place leaves its old id
    /// behind, so two members can have the same address: the one that replies owns the label.
    pub owns_label: bool,
    /// Where the exporter connects; `None` if no address is known.
    pub target: Option<Target>,
    /// The address that the node announces.
    pub announced_address: Option<Address>,
    /// The node's replies in this poll, or the error of the query. `None` if it was not queried: it has no address, or has only just
    /// appeared in a node table.
    #[serde(skip)]
    pub snapshot: Option<Arc<NodeSnapshot>>,
    /// Why the exporter cannot connect to the announced address, although the node replies at another one.
    #[serde(skip)]
    pub announced_address_error: Option<QueryError>,
    /// The cause of `announced_address_error`.
    #[serde(skip)]
    pub announced_address_cause: Option<ErrorCause>,
    /// The replies of another server with the same id, which runs with a copy of this node's `nodes.conf`.
    #[serde(skip)]
    pub duplicate: Option<Arc<NodeSnapshot>>,
    /// Where the exporter connected before the node tables lost its address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_address: Option<FormerAddress>,
    /// The keys that the node still holds from another shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub foreign_keys: Option<Box<ForeignKeys>>,
    /// Id of another node that replied at this member's address, or at its former one.
    #[serde(skip)]
    pub replaced_by: Option<NodeId>,
    /// The role, as reported by the node itself, or else by the reference table. `primary`, `config_epoch` and `slots` have the same
    /// source.
    pub role: Option<Role>,
    /// The primary that the node replicates.
    pub primary: Option<NodeId>,
    /// Configuration epoch.
    pub config_epoch: u64,
    /// The slots that the node owns.
    pub slots: SlotSet,
    /// Shard id if the server has one, else the smallest node id of the shard.
    pub shard: Arc<str>,
    /// Number of peers that flag the node PFAIL or FAIL.
    #[serde(skip)]
    pub flagged_by: u32,
    /// Whether a majority of the other voting primaries that reply flag the node FAIL.
    pub is_failed: bool,
}

/// The address that a member had before all node tables lost it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FormerAddress {
    pub(super) target: Target,
    /// The last poll in which the member had this address, or in which any server replied there.
    pub(super) used_at: MonotonicTime,
    /// Whether the server there has refused the exporter's password, and so belongs to somebody else.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_stranger: bool,
}

/// The keys that a node still holds from its time as a replica in another shard.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForeignKeys {
    /// The replication id of the other shard.
    pub(super) replid: String,
    /// The slots of the other shard.
    pub(super) slots: SlotSet,
    /// The number of these keys. After a promotion, it is the lowest key count seen since then, because the keys that clients add
    /// belong to the new shard.
    pub(super) count: u64,
}

impl Member {
    /// Whether the node replied to every required command.
    pub fn is_up(&self) -> bool {
        self.query_error().is_none() && self.snapshot.is_some()
    }

    /// Why the query failed; `None` if it succeeded or the node was not queried.
    pub fn query_error(&self) -> Option<&QueryError> {
        self.snapshot.as_ref()?.query_result.as_ref().err()
    }

    pub fn error_cause(&self) -> Option<ErrorCause> {
        self.snapshot.as_ref()?.error_cause
    }

    /// Whether the query failed because no connection was made.
    pub fn has_connect_failure(&self) -> bool {
        matches!(self.query_error(), Some(QueryError::Connect(_) | QueryError::Resolve { .. }))
            || self.error_cause() == Some(ErrorCause::ConnectTimeout)
    }

    /// Where the node replied, else where the exporter connects. Some nodes do not reply at the address that they announce.
    pub fn replies_at(&self) -> Option<&Target> {
        match &self.snapshot {
            Some(snapshot) if self.is_up() => Some(&snapshot.target),
            _ => self.target.as_ref(),
        }
    }

    /// Where peers can reach the node: its announced address, or if it does not reply there, the address at which it replies.
    pub fn current_address(&self) -> Option<&Address> {
        match self.replies_at() {
            Some(Target::Tcp(address)) if self.replies_at() != self.target.as_ref() => Some(address),
            _ => self.announced_address.as_ref(),
        }
    }

    /// The node's reply to `CLUSTER NODES`.
    pub fn cluster_nodes(&self) -> Option<&ClusterNodes> {
        self.snapshot.as_ref()?.cluster_nodes.as_ref().ok()
    }

    /// Whether the member's node table has probably changed since it was read.
    pub fn has_outdated_table(&self) -> bool {
        self.snapshot.as_ref().is_some_and(|snapshot| snapshot.is_table_outdated)
    }

    /// The time of the last pong from each peer that the node flags or has no link to, ascending by id.
    pub fn last_pongs(&self) -> &[(NodeId, WallTime)] {
        let shared = self.snapshot.as_ref().and_then(|snapshot| snapshot.shared_pongs.as_deref());
        self.cluster_nodes().map_or(&[], |reply| shared.unwrap_or(&reply.last_pongs))
    }

    /// The member's row in its own node table.
    pub fn own_row(&self) -> Option<&NodeRow> {
        self.cluster_nodes().and_then(ClusterNodes::own_row)
    }

    /// The row of a node in this member's node table.
    pub fn row_of(&self, id: NodeId) -> Option<&NodeRow> {
        self.cluster_nodes()?.table.row(id)
    }

    /// Whether the node reports that its bus link to a peer is down.
    pub fn is_disconnected_from(&self, peer: NodeId) -> bool {
        self.cluster_nodes().is_some_and(|reply| reply.disconnected_peers.binary_search(&peer).is_ok())
    }

    /// The node's snapshot, if it replied to `INFO`.
    pub fn snapshot_with_info(&self) -> Option<&NodeSnapshot> {
        self.info().and(self.snapshot.as_deref())
    }

    /// The node's reply to `INFO`.
    pub fn info(&self) -> Option<&Info> {
        self.snapshot.as_ref()?.info.as_deref().ok()
    }

    /// The node's reply to `CLUSTER INFO`.
    pub fn cluster_info(&self) -> Option<&ClusterInfo> {
        self.snapshot.as_deref()?.cluster_info.as_ref().ok()
    }

    /// The replication section of the node's `INFO`.
    pub fn replication(&self) -> Option<&Replication> {
        self.snapshot.as_deref()?.replication.as_ref().ok()
    }

    /// The link of a replica to its primary, as the replica reports it.
    pub fn link(&self) -> Option<&PrimaryLink> {
        self.replication().and_then(|replication| replication.link.as_ref())
    }

    /// Whether the node reports that the link to its primary is up.
    pub fn is_link_up(&self) -> bool {
        self.link().is_some_and(|link| link.up)
    }

    /// The value of one of the node's settings.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.snapshot.as_ref()?.setting(name)
    }

    /// A `repl-diskless-sync-delay` of at least this many seconds counts as a hold, which keeps replicas from copying the node. That
    /// is so even if a person has set the value. A shorter delay only gathers replicas for one transfer.
    pub const SHORTEST_HOLD: u64 = 300;

    /// The node's `repl-diskless-sync-delay` in seconds; `None` if the delay is too short to count as a hold.
    pub fn hold_seconds(&self) -> Option<u64> {
        self.setting("repl-diskless-sync-delay")?.parse().ok().filter(|delay| *delay >= Self::SHORTEST_HOLD)
    }

    /// Whether the node holds back full syncs with a long `repl-diskless-sync-delay`.
    pub fn has_hold(&self) -> bool {
        self.hold_seconds().is_some()
    }

    /// Whether one of the node's replicas waits for a full sync that has not begun.
    pub fn has_replica_waiting_for_sync(&self) -> bool {
        self.snapshot.as_deref().is_some_and(NodeSnapshot::has_replica_waiting_for_sync)
    }

    /// The address at which a replica connects to its primary (INFO `master_host` and `master_port`). The replica can keep using it
    /// after the node tables have lost or changed the address of that primary.
    pub fn called_address(&self) -> Option<Address> {
        let info = self.info()?;
        Some(Address::new(info.text("master_host")?, info.text("master_port")?.parse().ok()?))
    }

    /// Whether the node reports that it has taken over the replication history of another primary.
    pub fn was_promoted(&self) -> bool {
        self.is_primary() && self.replication().is_some_and(|replication| replication.second_offset.is_some())
    }

    /// Number of the node's keys in all databases.
    pub fn keys(&self) -> Option<u64> {
        Some(self.snapshot.as_ref()?.count_keys()?.0)
    }

    /// The node's availability zone, if one is configured.
    pub fn availability_zone(&self) -> Option<&str> {
        self.snapshot.as_ref()?.availability_zone()
    }

    /// Why the node has paused writes, if it has (Valkey 8.1 and later).
    pub fn pause_reason(&self) -> Option<&str> {
        let info = self.info()?;
        info.text("paused_actions").filter(|actions| *actions != "none")?;
        Some(info.text("paused_reason").unwrap_or_default())
    }

    /// Whether the node reports that its last RDB save or AOF write has failed.
    pub fn has_failed_to_save(&self) -> bool {
        self.snapshot.as_deref().is_some_and(NodeSnapshot::has_failed_to_save)
    }

    /// Whether the node reports that it writes an AOF.
    pub fn has_aof(&self) -> bool {
        self.info().and_then(|info| info.text("aof_enabled")) == Some("1")
    }

    /// The node's successful calls of these commands since it was started, by the last reading of `INFO commandstats`; 0 without one.
    pub fn count_calls(&self, names: &[&str]) -> u64 {
        let all = self.snapshot.as_ref().and_then(|snapshot| snapshot.command_counts.as_ref());
        let calls = names.iter().filter_map(|name| Some(all?.find(name)?.count_successes()));
        calls.fold(0, u64::saturating_add)
    }

    /// The slots that have no owner in the member's node table, or an owner with the flag FAIL. Empty if the member reported no table.
    pub fn find_slots_without_live_owner(&self) -> SlotSet {
        let Some(own) = self.cluster_nodes() else { return SlotSet::new() };
        let live = own.table.rows.iter().filter(|row| row.failure_flag != FailureFlag::Fail);
        let owners = live.filter(|row| row.is_voting_primary());
        SlotSet::all().difference(&SlotSet::union_of(owners.map(|row| &row.slots)))
    }

    /// Whether the member's address is known, and no other server replies there. Only then can the node be started again at that
    /// address.
    pub fn has_its_address(&self) -> bool {
        self.target.is_some() && self.replaced_by.is_none()
    }

    /// Whether the server has this feature; `None` if it has reported no version.
    pub fn has_feature(&self, feature: Feature) -> Option<bool> {
        feature.is_in(self.info()?)
    }

    /// The version of the server; `None` if it has not reported one.
    pub fn server_version(&self) -> Option<ServerVersion> {
        self.snapshot.as_ref()?.server_version()?.parse().ok()
    }

    /// Whether the node runs a script that blocks all other commands.
    pub fn is_busy(&self) -> bool {
        matches!(self.query_error(), Some(QueryError::Busy(_)))
    }

    /// Returns `FUNCTION` if the blocked node needs `FUNCTION KILL`, and otherwise `SCRIPT` for `SCRIPT KILL`. The server names the
    /// right command in its `BUSY` error.
    pub fn find_script_kind(&self) -> &'static str {
        match self.query_error() {
            Some(QueryError::Busy(text)) if text.contains("FUNCTION KILL") => "FUNCTION",
            _ => "SCRIPT",
        }
    }

    /// Whether the node is loading its dataset.
    pub fn is_loading(&self) -> bool {
        self.snapshot.as_deref().is_some_and(NodeSnapshot::is_loading)
    }

    /// Slots that the node claims as a primary in its own node table; `None` if it reported no table, or is a replica.
    pub fn claimed_slots(&self) -> Option<&SlotSet> {
        let own_row = self.own_row()?;
        (own_row.role == Some(Role::Primary)).then_some(&own_row.slots)
    }

    /// Whether the node is a primary, with or without slots.
    pub fn is_primary(&self) -> bool {
        self.role == Some(Role::Primary)
    }

    /// Whether the node is a primary with slots.
    pub fn owns_slots(&self) -> bool {
        !self.slots.is_empty() && self.is_primary()
    }

    /// Number of the node's function libraries. `None` if it does not report them (before Redis 7.0), or may not have all of them
    /// yet: they are part of the dataset that it loads, or copies from its primary.
    pub fn count_function_libraries(&self) -> Option<u64> {
        let has_dataset = !self.is_loading() && (self.is_primary() || self.is_link_up());
        if !has_dataset {
            return None;
        }
        self.info()?.unsigned("number_of_libraries")
    }
}

/// Writes the label of the node.
impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.label)
    }
}
