//! How the slots of an owner can be served again: selects the situation of the runbook and the nodes in its steps.
//!
//! An owner that is silent may still run, and has the newest keys then. If it is stopped, [`choose_recovery`] decides.

use super::full_coverage;
use crate::checks::data_loss::{
    Recovery, choose_recovery, find_failed_winner, list_outdated_replicas, persistence_at_failure,
    with_rivals,
};
use crate::checks::failover::Candidates;
use crate::checks::prelude::*;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::{Presence, describe_outdated_epoch, failover_candidates, find_heir};

/// Adds the situation and its nodes to the finding about the slots of an owner that does not serve them.
pub(super) fn add_remedy(
    context: &Context<'_>,
    reason: &str,
    owner: &Member,
    replicas: &Candidates<'_>,
    finding: Finding,
) -> Finding {
    let mut electable = replicas.with_keys.iter().chain(&replicas.with_old_keys).copied();
    let best = electable.find(|replica| describe_outdated_epoch(context.view, replica).is_none());
    let outdated = failover_candidates(context.view, owner)
        .filter(|replica| describe_outdated_epoch(context.view, replica).is_some());
    let finding = finding
        .with_nodes(role::OWNER, [owner])
        .with_nodes(role::REPLICA, best)
        .with_nodes(role::UNELECTABLE, outdated);

    if reason == "owner_loading" {
        return finding.in_situation("owner_is_loading");
    }
    if owner.is_busy() {
        return finding.with_word("KIND", owner.find_script_kind()).in_situation("owner_runs_a_script");
    }
    if owner.is_up() {
        let winner = find_failed_winner(context, owner);
        return finding.with_nodes(role::WINNER, winner).in_situation(situation::OWNER_IS_CUT_OFF);
    }

    if !context.view.is_pasted && context.view.find_presence(owner) == Presence::Silent {
        // If a replica can be promoted, the steps leave `cluster-require-full-coverage` alone, because the promotion ends the outage as
        // quickly.
        let finding = if best.is_some() { finding.with_nodes(role::REFUSING, []) } else { finding };
        return full_coverage::turn_off(context, finding)
            .in_situation(situation::OWNER_DOES_NOT_REPLY)
            .guarding_last_copy();
    }

    if let Some(heir) = find_heir(context.view, owner) {
        return finding
            .with_evidence("promoted_replica", &heir.label)
            .with_nodes("HEIR", [heir])
            .with_word("SLOTS", owner.slots.difference(&heir.slots).to_argument())
            .in_situation("slots_were_left_behind");
    }

    let has_no_files = persistence_at_failure(context, owner) == Some(Persistence::Nothing);
    let finding = with_rivals(context, finding, &[owner]);
    let finding = match choose_recovery(context, owner) {
        Recovery::Promote(replica) => return add_promotion(context, owner, replica, replicas, finding),
        Recovery::BringBack { replicas: silent, chosen } => finding
            .with_nodes(role::REPLICA, chosen)
            .with_nodes("FALLBACK", list_outdated_replicas(context, owner).into_iter().find(|it| it.is_up()))
            .with_nodes("REPLACED", chosen.and(Some(owner)))
            .with_nodes(role::POSTPONED, chosen.is_none().then_some(owner))
            // A pasted node table shows no keys, but it shows that a replica runs.
            .with_nodes(
                role::SILENT,
                silent.into_iter().filter(|it| !context.view.is_pasted || !context.view.is_running(it)),
            )
            .in_situation(situation::SILENT_REPLICA_MAY_HAVE_THE_KEYS),
        Recovery::Start if has_no_files => finding.in_situation(situation::ONLY_A_BACKUP_HAS_THE_KEYS),
        Recovery::Start => finding.in_situation(situation::OWNER_HAS_THE_KEYS),
    };
    full_coverage::turn_off(context, finding).guarding_last_copy()
}

fn add_promotion(
    context: &Context<'_>,
    owner: &Member,
    replica: &Member,
    replicas: &Candidates<'_>,
    finding: Finding,
) -> Finding {
    let is_among = |nodes: &[&Member]| nodes.iter().any(|node| node.id == replica.id);
    let is_old = is_among(&replicas.with_old_keys) || is_among(&list_outdated_replicas(context, owner));
    let finding = Finding { guards_last_copy: is_old, ..finding }.with_nodes(role::REPLICA, [replica]);

    if is_among(&replicas.without_votes) {
        return finding.in_situation("replica_gets_no_votes");
    }
    if is_among(&replicas.indirect) {
        return finding.in_situation("indirect_replica_has_the_keys");
    }
    if describe_outdated_epoch(context.view, replica).is_some() {
        return add_takeover(finding, owner, replica);
    }
    if is_old {
        return finding.in_situation(situation::REPLICA_HAS_OLD_KEYS);
    }
    finding.in_situation(situation::REPLICA_HAS_THE_KEYS)
}

/// Adds the takeover for a replica with an outdated epoch. A takeover needs no votes, so a majority must agree that the owner has failed.
fn add_takeover(finding: Finding, owner: &Member, replica: &Member) -> Finding {
    let failed = owner.is_failed.then_some(owner);
    finding
        .with_nodes("SUSPECTED", (!owner.is_failed).then_some(owner))
        .with_nodes("FAILED", failed)
        .with_nodes(role::REPLICA, failed.map(|_| replica))
        .in_situation("replica_has_an_outdated_epoch")
}
