//! Whether a primary that works may hand its slots over to a replica.

use super::capacity::list_weaknesses;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::formats::format_bytes;
use crate::model::migration::OpenMigration;

/// Bytes that a replica may be behind for a handover. The primary pauses its clients for it, and aborts it after five seconds
/// if the replica has not caught up.
const MAX_LAG: u64 = 10_000_000;

/// Why a replica must not get a handover. Each text is one sentence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HandoverObstacle {
    /// The handover would fail. The reason can end within seconds.
    NotReady(String),
    /// The handover would work, and do harm.
    Harmful(String),
}

/// Finds what prevents a handover (a manual failover) to a replica. `cluster-replica-no-failover` is no obstacle, because it allows
/// `CLUSTER FAILOVER`.
///
/// `migrations` are the open migrations of the cluster. `lag` is the number of bytes by which the replica is behind.
pub fn find_handover_obstacle(
    view: &ClusterView,
    replica: &Member,
    migrations: &[OpenMigration],
    lag: u64,
) -> Option<HandoverObstacle> {
    let weakness = list_weaknesses(view, replica).into_iter().next().map(|weakness| weakness.text);
    if let Some(text) = weakness.or_else(|| describe_broken_migration(view, replica, migrations)) {
        return Some(HandoverObstacle::Harmful(text));
    }

    let text = if !replica.is_up() || !replica.is_link_up() || replica.is_loading() {
        format!("{replica} has no link to its primary.")
    } else if view.is_flagged(replica) {
        format!("Other nodes flag {replica} as failing.")
    } else if view.has_never_acknowledged(replica) {
        format!("{replica} acknowledges no writes.")
    } else if lag > MAX_LAG {
        format!("{replica} is {} behind its primary.", format_bytes(lag))
    } else {
        return None;
    };
    Some(HandoverObstacle::NotReady(text))
}

/// The bytes by which a replica is behind in this poll alone; 0 if that is not known.
pub fn measure_lag(view: &ClusterView, replica: &Member) -> u64 {
    let read_offset = |node: &Member| node.replication()?.offset;
    let primary = view.primary_of(replica).filter(|primary| primary.has_history_of(replica));
    let offsets = primary.and_then(read_offset).zip(read_offset(replica));
    offsets.map_or(0, |(written, copied)| written.saturating_sub(copied))
}

/// Describes the migration that a handover to this replica would break. A new primary does not go on with a migration, and may not
/// even know of it. Left-over open slots, which nothing moves any more, do no harm.
fn describe_broken_migration(
    view: &ClusterView,
    replica: &Member,
    migrations: &[OpenMigration],
) -> Option<String> {
    let primary = view.primary_of(replica)?;
    let mut running = migrations.iter().filter(|migration| !migration.is_left_over);
    let slots = &running.find(|it| [it.source, it.target].contains(&Some(primary.id)))?.slots;
    let shown =
        if slots.is_empty() { "slots".to_owned() } else { format!("the slots {}", slots.abbreviate()) };
    Some(format!(
        "{primary} takes part in a migration of {shown}, and after a handover clients can miss the keys that have moved."
    ))
}
