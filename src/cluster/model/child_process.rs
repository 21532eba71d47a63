//! Finds out what the child process of a server does. A server has one child at a time. INFO can report a save, a full sync and an
//! atomic slot migration all as a background save.

use serde::{Deserialize, Serialize};

use super::cluster_view::{ClusterView, Member};
use super::migration::{MigrationMechanism, OpenMigration};
use super::replying_node::Node;

/// Seconds by which a child process may be older than a migration, and still count as the child that sends its slots. Without the
/// migration log, the start of a migration is the first poll that shows it, which is later than the real start.
const MAX_LEAD: f64 = 60.0;

/// The purpose of a child process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChildProcess {
    /// The child writes an RDB file, to the disk or to a backup tool.
    Save,
    AofRewrite,
    FullSync,
    /// The child sends the keys of an atomic slot migration.
    Migration,
    Module,
}

/// INFO fields that are 1 while the node has a child process.
const CHILD_PROCESSES: [(&str, ChildProcess); 4] = [
    ("rdb_bgsave_in_progress", ChildProcess::Save),
    ("aof_rewrite_in_progress", ChildProcess::AofRewrite),
    ("module_fork_in_progress", ChildProcess::Module),
    ("slot_migration_fork_in_progress", ChildProcess::Migration),
];

impl Node<'_> {
    /// The child process of the node, as INFO names it. [`ChildProcess::find`] tells the kinds of saves apart.
    pub fn find_child_process(&self) -> Option<ChildProcess> {
        CHILD_PROCESSES.iter().find(|(field, _)| self.text(field) == Some("1")).map(|(_, child)| *child)
    }

    /// Whether the node has a child process, which shares its memory to write a file or to feed another node.
    pub fn has_child_process(&self) -> bool {
        self.find_child_process().is_some()
    }
}

impl ChildProcess {
    /// Finds what the child process of a node is for; `None` if it has no child. `migrations` are all open migrations.
    pub fn find(view: &ClusterView, node: Node<'_>, migrations: &[OpenMigration]) -> Option<Self> {
        Some(match node.find_child_process()? {
            Self::Save if migrations.iter().any(|open| is_sending_slots(view, node, open)) => Self::Migration,
            Self::Save if list_replicas(view, node).any(is_in_full_sync) => Self::FullSync,
            reported => reported,
        })
    }

    /// Describes what the child process does, in words that follow "it is" or "it was".
    pub fn describe(self) -> &'static str {
        match self {
            Self::Save => "saving its keys",
            Self::AofRewrite => "rewriting its AOF",
            Self::FullSync => "sending a full sync",
            Self::Migration => "sending slots to another shard",
            Self::Module => "running the child process of a module",
        }
    }
}

/// Lists the replicas of a node. Pasted INFO does not show whose replica a node is, so there the list also has all other nodes without
/// a known primary.
pub fn list_replicas<'a>(view: &'a ClusterView, node: Node<'_>) -> impl Iterator<Item = &'a Member> {
    let id = node.member.id;
    let pasted = view.members.iter().take_while(|_| view.is_pasted);
    view.followers(id).chain(pasted.filter(move |other| other.id != id && other.primary.is_none()))
}

/// Whether a replica receives a full sync. Only the replica shows that the child process of its primary sends one.
fn is_in_full_sync(replica: &Member) -> bool {
    replica.link().is_some_and(|link| link.sync_in_progress)
}

/// Whether the RDB child process of a node sends the slots of this migration. Redis sends slots from an RDB child that reports no
/// progress, while Valkey has a field of its own for that child. A save that began before the migration is a real save, for which the
/// migration waits.
fn is_sending_slots(view: &ClusterView, node: Node<'_>, open: &OpenMigration) -> bool {
    let active_migrations = node.member.cluster_info().and_then(|info| info.active_migrations);
    let takes_part = active_migrations.is_some_and(|count| count > 0);
    let is_source = match open.source {
        Some(source) => source == node.member.id,
        None => takes_part && open.target != Some(node.member.id),
    };
    let age = open.started_at.map_or(0.0, |at| view.polled_at.seconds_since(at));
    let has_sent = open.slots.is_empty() && open.progressed_at > open.started_at;

    open.mechanism == MigrationMechanism::Atomic
        && is_source
        && node.text("slot_migration_fork_in_progress").is_none()
        && node.amount("current_save_keys_processed") == 0
        && (has_sent || node.amount("rdb_current_bgsave_time_sec") as f64 <= age + MAX_LEAD)
}
