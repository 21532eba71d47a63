//! The steps after a failed `MIGRATE`: they remove its cause, and then finish the migration.

use super::MigrationEnds;
use crate::checks::framework::setting_change::{raise_maxmemory, with_changes};
use crate::checks::prelude::*;
use rce_cluster::model::node_snapshot::command_counts::CallField;
use rce_trackers::migrations::MigrateError;

/// Chooses the situation whose steps remove the cause of an `error`. The finding must have the roles for finishing the migration. It
/// stays as it is if the key is on both nodes, or if the target does not import the slot, because finishing is enough then.
pub(super) fn add_remedy(context: &Context<'_>, error: &MigrateError, finding: Finding) -> Finding {
    let find = |role| finding.nodes_with_role(role).first().and_then(|id| context.replying_node(*id));
    let Some((owner, target)) = find(role::OWNER).zip(find(role::TARGET)) else { return finding };
    let target_if = |has_role: bool| has_role.then_some(target.member);

    match error {
        MigrateError::KeyExists | MigrateError::NotImporting => finding,
        MigrateError::TimedOut | MigrateError::NoReply => finding
            .with_nodes("UNTESTED", target_if(*error == MigrateError::NoReply))
            .in_situation("migrate_timed_out"),
        MigrateError::NotConnected => finding.in_situation("migrate_cannot_connect"),
        MigrateError::TargetFull => {
            let changes = raise_maxmemory(context, target);
            with_changes(finding, &changes)
                .with_nodes("CRAMPED", target_if(changes.is_empty()))
                .in_situation("target_is_full")
        }
        MigrateError::LoginFailed => finding.in_situation("migrate_cannot_log_in"),
        MigrateError::DeniedOnSource | MigrateError::DeniedOnTarget => {
            let refusing = if *error == MigrateError::DeniedOnSource { owner } else { target };
            finding.with_nodes(role::REFUSING, [refusing.member]).in_situation("migrate_is_denied")
        }
        MigrateError::WritesRefused(_)
        | MigrateError::UnreadableValue
        | MigrateError::MissingDatabase
        | MigrateError::Unexplained => finding
            .with_nodes(role::REFUSING, target_if(matches!(error, MigrateError::WritesRefused(_))))
            .with_nodes("OLDER", target_if(*error == MigrateError::UnreadableValue))
            .with_nodes("LACKING", target_if(*error == MigrateError::MissingDatabase))
            .with_nodes("UNEXPLAINED", target_if(*error == MigrateError::Unexplained))
            .in_situation("target_refuses_keys"),
    }
}

/// Adds how often `MIGRATE` has failed on each of the two nodes.
pub(super) fn add_failed_calls(context: &Context<'_>, ends: MigrationEnds, finding: Finding) -> Finding {
    let mut failed = Vec::new();
    for node in [ends.source, ends.target].into_iter().flatten().filter_map(|id| context.replying_node(id)) {
        let stats = node.snapshot.command_counts.as_ref().and_then(|all| all.find("migrate"));
        // IOERR replies count as failed calls, too, because only MIGRATE sends them and the error counts are read in every poll.
        let timeouts = node.snapshot.error_counts.get("IOERR").unwrap_or(0);
        let calls = stats.map_or(0, |stats| stats.count(CallField::Failed)).max(timeouts);
        if calls > 0 {
            failed.push((node.member, Count(calls)));
        }
    }
    if failed.is_empty() { finding } else { finding.with_map("failed_migrate_calls", failed) }
}
