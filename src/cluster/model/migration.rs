//! Slot migrations. Servers have three mechanisms and report each in another place: `CLUSTER SETSLOT` on the `myself`
//! line of `CLUSTER NODES`; Valkey 9 in `CLUSTER GETSLOTMIGRATIONS`; Redis 8.4 in `CLUSTER MIGRATION STATUS`.

use serde::{Deserialize, Serialize};

use super::cluster_nodes::NodeId;
use super::slots::SlotSet;
use super::time::{MonotonicTime, WallTime};

/// Side of an atomic migration on which a node is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MigrationSide {
    /// The node that gives the slots away: operation `EXPORT`, `migrate`.
    Source,
    /// The node that receives them: operation `IMPORT`, `import`.
    Target,
}

impl MigrationSide {
    /// The opposite side.
    pub fn other(self) -> Self {
        match self {
            Self::Source => Self::Target,
            Self::Target => Self::Source,
        }
    }
}

/// Status of an atomic migration. Unknown states count as running.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MigrationStatus {
    /// Not finished yet.
    Running,
    /// The target owns the slots now.
    Succeeded,
    /// The migration ended without effect.
    Failed,
    /// The migration was cancelled.
    Cancelled,
}

impl MigrationStatus {
    /// Whether the migration ended as somebody wanted: it succeeded or was cancelled.
    pub fn is_settled(self) -> bool {
        matches!(self, Self::Succeeded | Self::Cancelled)
    }
}

/// Entry in a node's log of atomic migrations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MigrationLogEntry {
    /// `name` (Valkey) or `id` (Redis); the same on source and target.
    pub name: String,
    /// Side on which the reporting node is.
    pub side: MigrationSide,
    /// The slots that are migrated.
    pub slots: SlotSet,
    /// Node that gives the slots away.
    pub source: Option<NodeId>,
    /// Node that receives the slots.
    pub target: Option<NodeId>,
    /// Whether this node knows why the migration ended: on Valkey the source does, and on Redis the target. The other node only sees a
    /// lost connection, even if the migration was cancelled.
    pub knows_outcome: bool,
    /// Status, the same for all servers.
    pub status: MigrationStatus,
    /// Status as the server writes it.
    pub server_state: String,
    /// `message` (Valkey) or `last_error` (Redis); can be empty.
    pub message: String,
    /// When the migration was requested, by the server's clock.
    pub requested_at: Option<WallTime>,
    /// Last update, by the server's clock: `last_ack_time` or `last_update_time` (Valkey), `end_time` (Redis, only if
    /// it has ended).
    pub updated_at: Option<WallTime>,
    /// Whether the migration has ended (Redis: `end_time` is not -1; Valkey: a final state).
    pub ended: bool,
}

impl MigrationLogEntry {
    /// The node on this side.
    pub fn node_of(&self, side: MigrationSide) -> Option<NodeId> {
        match side {
            MigrationSide::Source => self.source,
            MigrationSide::Target => self.target,
        }
    }

    /// Whether the migration is still in progress.
    pub fn is_open(&self) -> bool {
        // A target running Redis retries a failed migration until it sets the end time. On a source the entry can stay
        // failed forever.
        let is_retried = self.status == MigrationStatus::Failed && self.side == MigrationSide::Target;
        !self.ended && (self.status == MigrationStatus::Running || is_retried)
    }
}

/// How slots are migrated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MigrationMechanism {
    /// `CLUSTER SETSLOT … MIGRATING|IMPORTING`: slot by slot and key by key.
    SetSlot,
    /// Whole ranges at once: `CLUSTER MIGRATESLOTS` (Valkey 9), `CLUSTER MIGRATION` (Redis 8.4).
    Atomic,
}

impl MigrationMechanism {
    /// Both mechanisms, in the order of their metrics.
    pub const ALL: [Self; 2] = [Self::SetSlot, Self::Atomic];

    /// Value of the label `mechanism`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::SetSlot => "setslot",
            Self::Atomic => "atomic",
        }
    }
}

/// A slot migration in progress, joined from what source and target report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenMigration {
    /// How the slots are migrated.
    pub mechanism: MigrationMechanism,
    /// One slot for SETSLOT, any number for atomic migrations. Empty if the exporter may not read the migration log.
    pub slots: SlotSet,
    /// Node that gives the slots away.
    pub source: Option<NodeId>,
    /// Node that receives the slots.
    pub target: Option<NodeId>,
    /// Whether the migration has ended, although a node still shows the slot as migrating or importing: see
    /// [`ClusterView::is_left_over`].
    ///
    /// [`ClusterView::is_left_over`]: super::cluster_view::ClusterView::is_left_over
    pub is_left_over: bool,
    /// When the migration began: as reported by the server, else when it was first seen.
    pub started_at: Option<MonotonicTime>,
    /// Number of keys that are still on the source. Only the slots whose keys were counted are included.
    pub keys_remaining: Option<u64>,
    /// Bytes that the target of an atomic migration has received since the server started: INFO
    /// `total_net_repl_input_bytes` (Redis), whose migration log has no acknowledgements, or
    /// `total_net_cluster_slot_import_bytes` (Valkey).
    pub received_bytes: Option<u64>,
    /// Last poll that showed fewer keys or more received bytes than before; at first, the poll that first showed the
    /// migration.
    pub progressed_at: Option<MonotonicTime>,
}

impl OpenMigration {
    /// Creates a migration of which nothing else is known.
    pub fn new(mechanism: MigrationMechanism, slots: SlotSet) -> Self {
        Self {
            mechanism,
            slots,
            source: None,
            target: None,
            is_left_over: false,
            started_at: None,
            keys_remaining: None,
            received_bytes: None,
            progressed_at: None,
        }
    }
}
