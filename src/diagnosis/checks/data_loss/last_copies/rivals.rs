//! Finds the stopped primaries for which a person must choose a copy, because the polls do not show which one is newer.
//!
//! The *rival* of a primary without an AOF is a replica that may have writes which the RDB file of the primary lacks. The file may
//! also have writes that the rival lacks, because a server saves when it is shut down, and no poll shows that.

use super::at_failure::{has_no_keys_left, was_empty_at_failure};
use super::copy_ages::{
    describe_file, describe_keys, has_only_its_files, is_file_newer, measure_least_age, seconds_since_save,
};
use super::hidden_winners::would_displace_at_start;
use super::recovery::{Recovery, choose_recovery, find_persistence, list_outdated_replicas};
use crate::checks::framework::remembered::has_lacked_keys;
use crate::checks::prelude::*;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::shard::replicas_of;

/// Adds the rival of each stopped primary to a finding, with the ages of both copies.
pub(in crate::checks) fn with_rivals(
    context: &Context<'_>,
    finding: Finding,
    primaries: &[&Member],
) -> Finding {
    let mut rivals = Vec::new();
    let mut preferred = Vec::new();
    let mut file_ages = Vec::new();
    let mut rival_ages = Vec::new();
    for primary in primaries.iter().filter(|primary| may_have_old_file(context, primary)) {
        let rival = match choose_recovery(context, primary) {
            Recovery::Start => find_replica_with_files(context, primary),
            Recovery::Promote(replica) => keep_if_outdated(context, replica, primary),
            Recovery::BringBack { replicas, .. } => {
                replicas.first().and_then(|replica| keep_if_outdated(context, replica, primary))
            }
        };
        let Some(rival) = rival else { continue };

        rivals.push(rival);
        if !has_only_its_files(context.view, rival) {
            preferred.push(rival);
        }
        file_ages.push(describe_file(context, primary, primary));
        rival_ages.push(describe_rival(context, rival, primary));
    }

    if rivals.is_empty() {
        return finding;
    }
    finding
        .with_nodes(role::RIVAL, rivals)
        .with_nodes(role::PREFERRED, preferred)
        .with_words(role::FILE_AGES, file_ages)
        .with_words(role::RIVAL_AGES, rival_ages)
}

/// Whether a primary is stopped, and would start from an RDB file.
fn may_have_old_file(context: &Context<'_>, primary: &Member) -> bool {
    let view = context.view;
    if view.is_pasted || !view.is_stopped(primary) || !primary.has_its_address() {
        return false;
    }

    match find_persistence(context, primary) {
        Some(Persistence::EveryWrite) => false,
        // A primary without save points can still have an RDB file, because a backup job can run BGSAVE.
        Some(Persistence::Nothing) => seconds_since_save(context, primary).is_some(),
        Some(Persistence::Snapshots) | None => !was_empty_at_failure(context, primary),
    }
}

/// Returns `replica` if it lacks writes or keys that its primary had, which makes it a rival of the primary's file. Otherwise returns
/// `None`.
fn keep_if_outdated<'a>(context: &Context<'a>, replica: &'a Member, primary: &Member) -> Option<&'a Member> {
    let is_outdated = list_outdated_replicas(context, primary).iter().any(|it| it.id == replica.id);
    (is_outdated || has_lacked_keys(context, replica.id)).then_some(replica)
}

/// The replica that has stopped last, among those whose files may be newer than that of their primary.
fn find_replica_with_files<'a>(context: &Context<'a>, primary: &Member) -> Option<&'a Member> {
    let mut replicas = replicas_of(context.view, primary).collect_vec();
    replicas.retain(|replica| has_only_its_files(context.view, replica) && replica.has_its_address());
    replicas.retain(|replica| !replica.is_loading() && may_have_files_with_keys(context, replica));
    replicas.retain(|replica| {
        !is_file_newer(context, primary, replica) && !would_displace_at_start(context, replica)
    });

    replicas.into_iter().min_by_key(|replica| measure_least_age(context, replica).map(|age| age as u64))
}

fn may_have_files_with_keys(context: &Context<'_>, replica: &Member) -> bool {
    if replica.has_foreign_keys() || find_persistence(context, replica) == Some(Persistence::Nothing) {
        return false;
    }
    replica.keys().map_or_else(|| !has_no_keys_left(context, replica), |keys| keys > 0)
}

fn describe_rival(context: &Context<'_>, rival: &Member, primary: &Member) -> String {
    if has_lacked_keys(context, rival.id) {
        return "lacked most keys of its primary".to_owned();
    }
    if !has_only_its_files(context.view, rival) {
        return describe_keys(context, rival, primary);
    }

    if find_persistence(context, rival) == Some(Persistence::EveryWrite) {
        format!("writes an AOF, and {}", describe_keys(context, rival, primary))
    } else {
        describe_file(context, rival, primary)
    }
}
