//! Finds the slot migrations in progress, from what both source and target report.

use std::collections::BTreeMap;

use super::{ClusterView, Member};
use crate::model::cluster_nodes::{NodeId, OpenSlot, SlotDirection};
use crate::model::migration::{MigrationMechanism, OpenMigration};
use crate::model::slots::SlotSet;

impl ClusterView {
    /// All open migrations: those by SETSLOT, by slot; then atomic migrations, by name.
    pub fn open_migrations(&self) -> Vec<OpenMigration> {
        let mut open = self.setslot_migrations();
        open.extend(self.atomic_migrations());
        for migration in &mut open {
            migration.keys_remaining =
                migration.source.and_then(|id| self.count_keys_at(id, &migration.slots));
            migration.received_bytes = self.received_bytes(migration);
        }
        open
    }

    /// Whether a node shows a slot as open although nothing moves it any more: the slot has already left this node, or has
    /// arrived, or the node is a replica whose primary does not show it.
    pub fn is_left_over(&self, member: &Member, open: &OpenSlot) -> bool {
        if member.is_primary() {
            return member.slots.contains(open.slot) == (open.direction == SlotDirection::Importing);
        }
        // Since Valkey 8, replicas repeat the open slots of their primary.
        let primary = member.primary.and_then(|id| self.member(id)?.cluster_nodes());
        primary.is_some_and(|reply| reply.open_slots.iter().all(|other| other.slot != open.slot))
    }

    /// Migrations by SETSLOT. Source and target report the slot, since Valkey 8 their replicas too.
    fn setslot_migrations(&self) -> Vec<OpenMigration> {
        let mut slots: BTreeMap<u16, OpenMigration> = BTreeMap::new();
        for member in &self.members {
            let Some(cluster_nodes) = member.cluster_nodes() else { continue };

            // A replica only repeats the open slots of its primary, so the primary is the node that migrates.
            let node = if member.is_primary() { Some(member.id) } else { member.primary };
            for open in &cluster_nodes.open_slots {
                let migration = slots.entry(open.slot).or_insert_with(|| OpenMigration {
                    is_left_over: true,
                    ..OpenMigration::new(MigrationMechanism::SetSlot, SlotSet::from_slots([open.slot]))
                });

                let (source, target) = match open.direction {
                    SlotDirection::Migrating => (node, Some(open.peer)),
                    SlotDirection::Importing => (Some(open.peer), node),
                };
                migration.source = migration.source.or(source);
                migration.target = migration.target.or(target);
                migration.is_left_over &= self.is_left_over(member, open);
            }
        }
        slots.into_values().collect()
    }

    fn atomic_migrations(&self) -> Vec<OpenMigration> {
        let mut by_name: BTreeMap<&str, OpenMigration> = BTreeMap::new();
        for snapshot in self.snapshots() {
            for entry in snapshot.migration_log.iter().flatten().filter(|entry| entry.is_open()) {
                let open = by_name.entry(&entry.name).or_insert_with(|| OpenMigration {
                    started_at: entry.requested_at.map(|created| self.wall_clock.to_monotonic(created)),
                    ..OpenMigration::new(MigrationMechanism::Atomic, entry.slots.clone())
                });
                // Replicas running Valkey list the migrations of their primary without source and target.
                open.source = open.source.or(entry.source);
                open.target = open.target.or(entry.target);
            }
        }

        let mut open: Vec<OpenMigration> = by_name.into_values().collect();
        open.extend(self.unlisted_migrations(&open));
        open
    }

    fn received_bytes(&self, migration: &OpenMigration) -> Option<u64> {
        if migration.mechanism != MigrationMechanism::Atomic {
            return None;
        }
        self.migration_bytes_received(migration.target?)
    }

    /// Bytes that a primary has received by atomic migrations since it was started. Valkey has a separate counter for them. Redis
    /// counts them as replication input, and a primary has no other such input.
    fn migration_bytes_received(&self, target: NodeId) -> Option<u64> {
        self.member(target)?.snapshot.as_ref()?.count_imported_bytes()
    }

    /// Number of keys in these slots on a node; `None` if none of the slots was counted there. Also `None` if the node has keys outside
    /// database 0, which the count misses: somebody might close a slot that only seems empty, and so delete its keys.
    pub fn count_keys_at(&self, id: NodeId, slots: &SlotSet) -> Option<u64> {
        let snapshot = self.member(id)?.snapshot.as_ref()?;
        if snapshot.has_keys_in_other_databases() {
            return None;
        }
        snapshot.count_keys_in(slots)
    }

    /// Chooses at most `limit` slots whose keys the next poll counts on a node. These are the slots that migrate away from the node. On
    /// a primary, the unassigned slots follow, because the node that holds their keys should become their owner.
    pub fn slots_to_count(&self, open: &[OpenMigration], member: &Member, limit: usize) -> Vec<u16> {
        let migrating = open.iter().filter(|migration| migration.source == Some(member.id));
        let unassigned = member.is_primary().then_some(&self.coverage.unassigned);
        let unassigned = unassigned.into_iter().flat_map(SlotSet::iter);
        migrating.flat_map(|migration| migration.slots.iter()).chain(unassigned).take(limit).collect()
    }
}

/// The slots that a primary imports and whose present owner it does not know, each with that owner. A node ignores what its peers
/// report about a slot that it imports. So after a failover of the source, the importing node lists the former primary as the owner,
/// or no owner.
pub fn find_hidden_owners<'a>(view: &'a ClusterView, target: &Member) -> Vec<(u16, &'a Member)> {
    if !target.is_primary() {
        return Vec::new();
    }
    let Some(reply) = target.cluster_nodes() else { return Vec::new() };

    let mut hidden = Vec::new();
    for open in reply.open_slots.iter().filter(|open| open.direction == SlotDirection::Importing) {
        let mut owners = view.owners().filter(|owner| owner.slots.contains(open.slot));
        let Some(owner) = owners.next() else { continue };
        let is_contested = owners.next().is_some();
        if is_contested || !owner.is_up() {
            continue;
        }

        let Some(row) = target.row_of(owner.id) else { continue };
        let is_healthy_primary = row.primary.is_none() && !row.is_flagged();
        if is_healthy_primary && !row.slots.contains(open.slot) {
            hidden.push((open.slot, owner));
        }
    }
    hidden
}
