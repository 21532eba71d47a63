//! How the slots of an owner can be served again: selects the situation of the runbook and the nodes in its steps.
//!
//! The best copy of the keys decides. A replica that followed the owner until it failed has them; one whose link was down before
//! has old keys, and what the owner has on disk is newer. An owner that saves nothing to disk must not be started while a
//! replica has keys: it comes back empty, and the replica copies that.

use super::super::context::Candidates;
use super::is_busy;
use crate::checks::prelude::*;
use crate::model::persistence::Persistence;

/// Adds the situation and its nodes to the finding about the slots of an owner that does not serve them.
pub(super) fn add_remedy(
    context: &Context<'_>,
    reason: &str,
    owner: &Member,
    replicas: &Candidates<'_>,
    finding: Finding,
) -> Finding {
    let best = replicas.with_keys.first().or(replicas.with_old_keys.first()).copied();
    let finding = finding.with_nodes("OWNER", [owner]).with_nodes("REPLICA", best);
    if reason == "owner_loading" {
        return finding.in_situation("owner_is_loading");
    }
    if is_busy(owner) {
        return finding.in_situation("owner_runs_a_script");
    }
    if owner.is_up() {
        return finding.in_situation("owner_is_cut_off");
    }
    if reason == "owner_unresponsive" {
        return finding.in_situation("owner_does_not_reply");
    }
    let persistence = match context.last_persistence(owner.id) {
        Seen { value, .. } => Some(value),
        NeverSeen => None,
    };
    if !replicas.with_keys.is_empty() {
        return finding.in_situation("replica_has_the_keys");
    }
    if let Some(replica) = replicas.without_votes.first() {
        return finding.with_nodes("REPLICA", [*replica]).in_situation("replica_gets_no_votes");
    }
    if let Some(replica) = replicas.indirect.first() {
        return finding.with_nodes("REPLICA", [*replica]).in_situation("indirect_replica_has_the_keys");
    }
    let finding = finding.guarding_last_copy();
    match persistence {
        Some(Persistence::EveryWrite) => finding.in_situation("owner_has_the_keys"),
        _ if best.is_some() => finding.in_situation("replica_has_old_keys"),
        Some(Persistence::Nothing) => finding.in_situation("only_a_backup_has_the_keys"),
        Some(Persistence::Snapshots) | None => finding.in_situation("owner_has_the_keys"),
    }
}
