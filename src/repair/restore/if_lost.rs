//! Decides which keys `restore --if-lost` restores.

use crate::error::{RepairError, Result};
use crate::key_file::file_reader::Contents;
use crate::session::Session;
use rce_cluster::model::slots::SlotSet;

/// The result of a run without any proof.
pub(super) const NO_PROOF: &str = "No key is restored: no loss since the save is proven. To restore anyway, leave out --if-lost. \
    Keys that clients have deleted then come back.";

/// Why a source without an origin has no proof.
pub(super) const UNKNOWN_AGE: &str = "The source does not state when its keys were saved.";

/// The saved slots whose owner has a proven loss. Prints the result for each owner.
pub(super) async fn find_lost_slots(session: &mut Session, contents: &Contents) -> Result<SlotSet> {
    let slots = if contents.is_complete { contents.slots.clone() } else { contents.list_own_slots() };
    if !slots.is_disjoint(&session.view.coverage.unassigned) {
        return Err(RepairError::refuse("Some slots of these keys have no owner. Assign them first."));
    }
    let Some(origin) = &contents.origin else {
        session.print(UNKNOWN_AGE);
        return Ok(SlotSet::new());
    };

    let mut lost = SlotSet::new();
    let owners = session.view.owners().filter(|owner| !owner.slots.is_disjoint(&slots));
    for id in Vec::from_iter(owners.map(|owner| owner.id)) {
        session.wait_for_node(&id.to_string()).await?;
        let Some(owner) = session.view.member(id) else { continue };

        if let Some(loss) = origin.find_loss(owner) {
            session.print(format!("The loss is proven: {owner} {loss}."));
            lost.insert_all(&owner.slots.intersection(&slots));
        } else {
            session.print(format!(
                "{owner} gets no keys: neither a flush nor an empty start since the save is proven."
            ));
        }
    }
    Ok(lost)
}
