//! Decides whether `restore --if-lost` restores.

use crate::error::{RepairError, Result};
use crate::key_file::file_reader::Contents;
use crate::session::Session;
use rce_cluster::shard::{SinceCopy, find_loss_proof};
use rce_polling::system_clock::wall_time;

/// Judges the keys that were read so far. Prints the proof of their loss, or else returns the result of the run.
pub(super) async fn find_reason_to_skip(
    session: &mut Session,
    contents: &Contents,
) -> Result<Option<String>> {
    let slots = if contents.is_complete { contents.slots.clone() } else { contents.list_own_slots() };
    if !slots.is_disjoint(&session.view.coverage.unassigned) {
        return Err(RepairError::refuse("Some slots of these keys have no owner. Assign them first."));
    }
    let owners = session.view.owners().filter(|owner| !owner.slots.is_disjoint(&slots));
    let mut reason = "the cluster has got all writes before this save, and shows no loss since".to_owned();
    for id in Vec::from_iter(owners.map(|owner| owner.id)) {
        session.wait_for_node(&id.to_string()).await?;
        let Some(owner) = session.view.member(id) else { continue };
        let since = match &contents.origin {
            Some(origin) => origin.observe(&session.view, owner, contents.keys, wall_time()),
            None => SinceCopy { has_restarted: owner.keys() == Some(0), ..SinceCopy::default() },
        };
        if let Some(proof) = find_loss_proof(owner, since) {
            session.print(format!("The loss is proven: {owner} {proof}."));
            return Ok(None);
        }
        if since.missing_bytes != Some(0) {
            reason = format!(
                "{owner} may lack some saved writes, but shows neither a flush nor an empty start since"
            );
        }
    }
    Ok(Some(format!(
        "No key is restored: {reason}. To restore anyway, leave out --if-lost. Keys that clients have deleted then come back."
    )))
}
