//! How the slots of an owner can be served again: selects the situation of the runbook and the nodes in its steps.
//!
//! An owner that is silent may still run, and has the newest keys then. If it is stopped, the best copy of the keys decides.
//! A replica that followed the owner until it failed has them. The keys of any other replica are compared with the files of the
//! owner. An AOF is always newer.

use super::{full_coverage, left_behind};
use crate::checks::data_loss::{
    find_silent_copies, is_file_preferred, may_have_rdb_file, persistence_at_failure,
};
use crate::checks::failover::Candidates;
use crate::checks::framework::remembered::last_keys;
use crate::checks::prelude::*;
use crate::model::persistence::Persistence;
use crate::shard::{Presence, describe_outdated_epoch, failover_candidates, is_most_lost};

/// Adds the situation and its nodes to the finding about the slots of an owner that does not serve them.
pub(super) fn add_remedy(
    context: &Context<'_>,
    reason: &str,
    owner: &Member,
    replicas: &Candidates<'_>,
    finding: Finding,
) -> Finding {
    let electable = replicas.with_keys.iter().chain(&replicas.with_old_keys).copied();
    let best = electable.clone().find(|replica| describe_outdated_epoch(context.view, replica).is_none());
    let persistence = persistence_at_failure(context, owner);
    let outdated = failover_candidates(context.view, owner)
        .filter(|replica| describe_outdated_epoch(context.view, replica).is_some());
    let finding = finding
        .with_nodes(role::OWNER, [owner])
        .with_nodes(role::REPLICA, best)
        .with_nodes(role::UNSEEN, (persistence.is_none() && may_write_aof(context)).then_some(owner))
        .with_nodes(role::UNELECTABLE, outdated);
    if reason == "owner_loading" {
        return finding.in_situation("owner_is_loading");
    }
    if owner.is_busy() {
        return finding.with_word("KIND", owner.find_script_kind()).in_situation("owner_runs_a_script");
    }
    if owner.is_up() {
        return finding.in_situation(situation::OWNER_IS_CUT_OFF);
    }
    if !context.view.is_pasted && context.view.find_presence(owner) == Presence::Silent {
        // A promotion ends the outage as quickly as a changed setting would.
        let finding = if best.is_some() { finding.with_nodes(role::REFUSING, []) } else { finding };
        return full_coverage::turn_off(context, finding)
            .in_situation(situation::OWNER_DOES_NOT_REPLY)
            .guarding_last_copy();
    }
    let is_newer = |replica: &&Member| !is_file_preferred(context, owner, replica);
    let best = best.filter(is_newer);
    let is_current = |replica: &Member| replicas.with_keys.iter().any(|current| current.id == replica.id);
    if best.is_some_and(is_current) {
        return finding.in_situation(situation::REPLICA_HAS_THE_KEYS);
    }
    if let Some(replica) = replicas.with_keys.first().copied().filter(is_newer) {
        return add_takeover(finding, owner, replica);
    }
    let cut_off = replicas
        .without_votes
        .iter()
        .find(|replica| replica.count_shard_keys() != Some(0) && is_newer(replica));
    if let Some(replica) = cut_off.filter(|_| persistence != Some(Persistence::EveryWrite)) {
        return finding.with_nodes(role::REPLICA, [*replica]).in_situation("replica_gets_no_votes");
    }
    if let Some(replica) = replicas.indirect.first() {
        return finding.with_nodes(role::REPLICA, [*replica]).in_situation("indirect_replica_has_the_keys");
    }
    if let Some(heir) = left_behind::find_heir(context, owner) {
        return left_behind::add_remedy(finding, owner, &heir);
    }
    add_recovery_from_files(
        context,
        owner,
        best,
        replicas.with_old_keys.first().copied().filter(is_newer),
        finding,
    )
    .guarding_last_copy()
}

/// Whether a node that the exporter has never seen may write an AOF: the nodes of a cluster are set up alike.
fn may_write_aof(context: &Context<'_>) -> bool {
    context.view.is_pasted
        || context.replying_nodes().any(|node| node.snapshot.text("aof_enabled") != Some("0"))
}

/// The remedy if no replica that replies has the current keys. `old` has old ones, and so has `electable`, which would get votes.
fn add_recovery_from_files(
    context: &Context<'_>,
    owner: &Member,
    electable: Option<&Member>,
    old: Option<&Member>,
    finding: Finding,
) -> Finding {
    let persistence = persistence_at_failure(context, owner);
    if persistence == Some(Persistence::EveryWrite) {
        return full_coverage::turn_off(context, finding).in_situation(situation::OWNER_HAS_THE_KEYS);
    }
    if electable.is_some() {
        return finding.in_situation(situation::REPLICA_HAS_OLD_KEYS);
    }
    if let Some(replica) = old {
        let keys = replica.keys().unwrap_or(0);
        let lacks_keys =
            matches!(last_keys(context, owner.id), Seen { value, .. } if is_most_lost(value, keys));
        if !lacks_keys || persistence == Some(Persistence::Nothing) {
            return add_takeover(finding, owner, replica);
        }
        return full_coverage::turn_off(context, finding).in_situation(situation::OWNER_HAS_THE_KEYS);
    }
    let finding = full_coverage::turn_off(context, finding);
    let silent = find_silent_copies(context, owner);
    if let Some(first) = silent.first() {
        return finding
            .with_nodes(role::REPLICA, [*first])
            // A pasted node table shows no keys, but it shows that a replica runs.
            .with_nodes(
                role::SILENT,
                silent.iter().copied().filter(|it| !context.view.is_pasted || !context.view.is_running(it)),
            )
            .in_situation(situation::SILENT_REPLICA_MAY_HAVE_THE_KEYS);
    }
    match persistence {
        Some(Persistence::Nothing) if !may_have_rdb_file(context, owner) => {
            finding.in_situation(situation::ONLY_A_BACKUP_HAS_THE_KEYS)
        }
        _ => finding.in_situation(situation::OWNER_HAS_THE_KEYS),
    }
}

/// The remedy for a replica with an outdated epoch. It needs no votes, so a majority must agree that the owner has failed.
fn add_takeover(finding: Finding, owner: &Member, replica: &Member) -> Finding {
    let failed = owner.is_failed.then_some(owner);
    finding
        .with_nodes("SUSPECTED", (!owner.is_failed).then_some(owner))
        .with_nodes("FAILED", failed)
        .with_nodes(role::REPLICA, failed.map(|_| replica))
        .in_situation("replica_has_an_outdated_epoch")
}
