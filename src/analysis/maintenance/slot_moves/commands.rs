//! The shell commands that move slots, for the servers of the cluster.

use super::{Move, MovePlan};
use crate::maintenance::waits::{scale_by_memory, write_wait};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::SlotSet;
use rce_diagnosis::checks::{Context, format_redis_cli, format_redis_cli_cluster};

/// Seconds that a move may take if its source has no data. The limit grows with the source's memory.
const MOVE_SECONDS: u64 = 3600;

/// Time in which the source must show the new owner when a move has ended.
const PROOF_SECONDS: u64 = 30;

/// A shell test that succeeds on a Valkey source if no migration runs. It also succeeds if the node does not reply, but the next command,
/// which verifies the new owner, then fails.
const MIGRATIONS_ENDED: &str = r#"! "$@" CLUSTER GETSLOTMIGRATIONS | grep -A1 -x state | grep -qvxE "state|--|success|failed|cancelled""#;

/// Succeeds on a Redis target if no migration runs.
const IMPORTS_ENDED: &str = r#""$@" CLUSTER INFO | grep -q cluster_slot_migration_active_tasks:0"#;

/// How the servers move slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MoveCommand {
    /// `CLUSTER MIGRATESLOTS` at the source (Valkey 9).
    MigrateSlots,
    /// `CLUSTER MIGRATION IMPORT` at the target (Redis 8.4 and later).
    MigrationImport,
    /// `redis-cli --cluster reshard`, which moves the first slots of the source.
    Reshard,
}

impl MoveCommand {
    /// Chooses the best command that all primaries support, judging by their replies.
    pub(super) fn detect(view: &ClusterView) -> Self {
        let mut tasks = view.primaries().map(|member| member.cluster_info()?.active_migrations);
        if view.primaries().all(has_migrateslots) {
            Self::MigrateSlots
        } else if tasks.all(|count| count.is_some()) {
            Self::MigrationImport
        } else {
            Self::Reshard
        }
    }

    /// Whether this command can move any slots, and not only the first ones of the source.
    pub(super) fn takes_any_slots(self) -> bool {
        self != Self::Reshard
    }

    /// The commands of each batch. They run one after the other, and the last one of each move fails unless its slots have moved.
    pub(super) fn write_commands(self, context: &Context<'_>, plan: &MovePlan) -> Vec<Vec<String>> {
        let nodes = Vec::from_iter(plan.before.iter().map(|node| context.view.member(node.id)));
        let mut owned =
            Vec::from_iter(nodes.iter().map(|node| node.map_or_else(SlotSet::new, |it| it.slots.clone())));

        let mut batches = Vec::new();
        for batch in &plan.batches {
            let mut commands = Vec::new();
            for Move { source, target, slots, .. } in batch {
                owned[*source] = owned[*source].difference(slots);
                owned[*target] = owned[*target].union(slots);

                let (Some(from), Some(to)) = (nodes[*source], nodes[*target]) else { continue };
                commands.extend(self.write_move(context, from, to, slots));
                commands.extend(write_proof(context, from, to, slots, &owned[*target]));
            }
            batches.push(commands);
        }
        batches
    }

    fn write_move(
        self,
        context: &Context<'_>,
        source: &Member,
        target: &Member,
        slots: &SlotSet,
    ) -> Vec<String> {
        let ranges = slots.to_range_arguments();
        let seconds = scale_by_memory(MOVE_SECONDS, source);
        let (node, start, has_ended) = match self {
            Self::MigrateSlots => (
                source,
                format!("-e CLUSTER MIGRATESLOTS SLOTSRANGE {ranges} NODE {}", target.id),
                MIGRATIONS_ENDED,
            ),
            Self::MigrationImport => (target, format!("-e CLUSTER MIGRATION IMPORT {ranges}"), IMPORTS_ENDED),
            Self::Reshard => {
                let arguments = format!(
                    "--cluster-from {} --cluster-to {} --cluster-slots {} --cluster-yes",
                    source.id,
                    target.id,
                    slots.len()
                );
                return vec![format!(
                    "timeout {seconds} {}",
                    format_redis_cli_cluster(context, "reshard", source, &arguments)
                )];
            }
        };

        vec![
            format!("timeout 10 {}", format_redis_cli(context, node, &start)),
            write_wait(context, node, seconds, has_ended),
        ]
    }
}

/// Writes the command that proves a move. It succeeds only if the source lists the last of the `moved` slots under the target, which
/// then has the slots `owned`. A move is either atomic or in ascending order, so the last slot stands for all.
fn write_proof(
    context: &Context<'_>,
    source: &Member,
    target: &Member,
    moved: &SlotSet,
    owned: &SlotSet,
) -> Option<String> {
    let (_, slot) = moved.ranges().pop()?;
    let (first, last) = owned.ranges().into_iter().find(|(first, last)| (*first..=*last).contains(&slot))?;
    let range = if first == last { first.to_string() } else { format!("{first}-{last}") };
    let test = format!(r#""$@" CLUSTER NODES | grep -E "^{} .*connected.* {range}( |$)""#, target.id);
    Some(write_wait(context, source, PROOF_SECONDS, &test))
}

fn has_migrateslots(member: &Member) -> bool {
    let Some(snapshot) = &member.snapshot else { return false };
    let counts_imports = snapshot.text("total_net_cluster_slot_import_bytes").is_some();
    snapshot.text("valkey_version").is_some() && (snapshot.migration_log.is_ok() || counts_imports)
}
