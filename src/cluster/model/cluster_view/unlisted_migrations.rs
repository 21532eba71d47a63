//! Finds atomic slot migrations without the migration log, which the exporter's user may not read everywhere: on Redis the
//! permission also allows starting and cancelling migrations. Both servers show in INFO and CLUSTER INFO that a node takes
//! part in one, but not which slots it moves.

use itertools::Itertools;

use super::ClusterView;
use crate::model::cluster_nodes::NodeId;
use crate::model::migration::{MigrationMechanism, MigrationSide, OpenMigration};
use crate::model::node_snapshot::NodeSnapshot;
use crate::model::slots::SlotSet;

impl ClusterView {
    /// Finds the migrations of primaries whose log cannot be read. The `listed` migrations are left out, because the log of their
    /// other node has them.
    ///
    /// There is one migration for each target that replies, or for each source if no target does. Both ends are known only while
    /// there is a single migration. A primary that does not reply is taken for the missing end, if it is the only such primary.
    pub(super) fn unlisted_migrations(&self, listed: &[OpenMigration]) -> Vec<OpenMigration> {
        let listed = listed.iter().flat_map(|open| [open.source, open.target]).flatten().collect_vec();
        let mut sources = Vec::new();
        let mut targets = Vec::new();
        for member in self.primaries().filter(|member| !listed.contains(&member.id)) {
            match member.snapshot.as_deref().and_then(find_side) {
                Some(MigrationSide::Source) => sources.push(member.id),
                Some(MigrationSide::Target) => targets.push(member.id),
                None => {}
            }
        }

        let not_replying = self.primaries().filter(|member| !member.is_up());
        let only_missing = not_replying.exactly_one().ok().map(|member| member.id);
        match (&sources[..], &targets[..]) {
            ([source], []) => vec![between(Some(*source), only_missing)],
            ([], [target]) => vec![between(only_missing, Some(*target))],
            ([source], [target]) => vec![between(Some(*source), Some(*target))],
            (sources, []) => sources.iter().map(|source| between(Some(*source), None)).collect(),
            (_, targets) => targets.iter().map(|target| between(None, Some(*target))).collect(),
        }
    }
}

fn between(source: Option<NodeId>, target: Option<NodeId>) -> OpenMigration {
    OpenMigration { source, target, ..OpenMigration::new(MigrationMechanism::Atomic, SlotSet::new()) }
}

/// The side on which a node takes part in an atomic migration; `None` if it does not, or if its log can be read.
fn find_side(snapshot: &NodeSnapshot) -> Option<MigrationSide> {
    if snapshot.migration_log.is_ok() {
        return None;
    }

    let info = snapshot.info.as_ref().ok()?;
    let tasks = snapshot.cluster_info.as_ref().ok().and_then(|cluster| cluster.active_migrations);
    match tasks {
        Some(0) => None,
        Some(_) if sends_to_more_than_replicas(snapshot) => Some(MigrationSide::Source),
        Some(_) => Some(MigrationSide::Target),
        // Valkey has no number of tasks, but counts the memory of their connections.
        None if info.unsigned("mem_cluster_slot_export").is_some_and(|bytes| bytes > 0) => {
            Some(MigrationSide::Source)
        }
        None => (info.unsigned("mem_cluster_slot_import")? > 0).then_some(MigrationSide::Target),
    }
}

/// Whether `connected_slaves` is higher than the number of `slaveN` lines. That marks the source of an atomic migration on Redis, which
/// counts the target as a replica without listing it.
fn sends_to_more_than_replicas(snapshot: &NodeSnapshot) -> bool {
    let listed = snapshot.replication.as_ref().map_or(0, |replication| replication.replicas.len());
    snapshot.unsigned("connected_slaves").is_some_and(|connected| connected > listed as u64)
}
