//! Decides for which saved nodes the steps offer no restore. Their copies have no write that the cluster lacks, so a restore could only
//! bring deleted keys back.

use super::at_failure::persistence_at_failure;
use super::copy_ages::is_file_newer;
use super::disks::has_failed_to_save;
use super::losses::{has_missed_loss_of_slots, has_seen_evidence};
use super::recovery::is_started_first;
use crate::checks::framework::remembered::{absence, has_spare_copy};
use crate::checks::node_states::seconds_since_last_reply;
use crate::checks::prelude::*;
use rce_cluster::model::persistence::Persistence;

/// Seconds by which a primary must have outlived the next poll. With `appendfsync everysec`, an AOF can lack two seconds of writes.
const MIN_LEAD: f64 = 3.0;

pub(super) fn is_restore_useless(context: &Context<'_>, node: &Member) -> bool {
    has_spare_copy(context, node.id) || is_older_than_files_of_primary(context, node)
}

/// Whether a replica has no write that the files of its stopped primary lack, because that primary wrote them later. Such a replica is
/// saved only in case these files do not load, which `data_lost` then reports.
fn is_older_than_files_of_primary(context: &Context<'_>, replica: &Member) -> bool {
    let Some(primary) = context.view.primary_of(replica) else { return false };
    if !is_started_first(context, primary)
        || !primary.has_its_address()
        || has_failed_to_save(context, primary)
    {
        return false;
    }
    if has_seen_evidence(context, replica) || has_missed_loss_of_slots(context, replica) {
        return false;
    }

    if persistence_at_failure(context, primary) == Some(Persistence::EveryWrite) {
        return has_stopped_before(context, replica, primary);
    }
    let is_observed = matches!(absence(context, replica.id), Seen { value, .. } if value.is_observed);
    is_observed && is_file_newer(context, primary, replica)
}

fn has_stopped_before(context: &Context<'_>, replica: &Member, primary: &Member) -> bool {
    if !context.view.is_stopped(replica) {
        return false;
    }

    let silences =
        seconds_since_last_reply(context, replica.id).zip(seconds_since_last_reply(context, primary.id));
    silences.is_some_and(|(own, of_primary)| own - of_primary >= context.interval.as_secs_f64() + MIN_LEAD)
}
