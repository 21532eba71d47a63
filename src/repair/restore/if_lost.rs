//! Decides which keys `restore --if-lost` restores, and whether the run can tell that no other keys were lost.

use crate::error::{RepairError, Result};
use crate::key_file::file_reader::Contents;
use crate::session::Session;
use rce_cluster::model::formats::{format_keys, join_first};
use rce_cluster::model::slots::SlotSet;

/// The last line of a restore that finds no proof of a loss.
const NO_PROOF: &str = "No key is restored: no loss since the save is proven. To restore anyway, leave out --if-lost. \
    Keys that clients have deleted then come back.";

/// The slots of a source, by what a restore does with their keys. The other slots have had no loss.
#[derive(Default)]
pub(super) struct Selection {
    /// The slots whose keys are restored.
    pub(super) restored: SlotSet,
    /// The slots for which nothing shows whether keys were lost.
    pub(super) doubtful: SlotSet,
}

impl Selection {
    /// The selection of a restore without `--if-lost`.
    pub(super) fn all() -> Self {
        Self { restored: SlotSet::all(), doubtful: SlotSet::new() }
    }
}

/// Decides for each owner of the saved slots whether it has lost keys since the save, and prints the decision.
pub(super) async fn select_lost_slots(session: &mut Session, contents: &Contents) -> Result<Selection> {
    let slots = if contents.is_complete { contents.slots.clone() } else { contents.list_own_slots() };
    if !slots.is_disjoint(&session.view.coverage.unassigned) {
        return Err(RepairError::refuse("Some slots of these keys have no owner. Assign them first."));
    }

    // The rest of a stream can have keys in any slot.
    let possible = if contents.is_complete { slots.clone() } else { SlotSet::all() };
    let Some(origin) = &contents.origin else { return Ok(select_empty_owners(session, &possible)) };

    let mut selection = Selection { restored: SlotSet::new(), doubtful: possible };
    let owners = session.view.owners().filter(|owner| !owner.slots.is_disjoint(&slots));
    for id in Vec::from_iter(owners.map(|owner| owner.id)) {
        session.wait_for_node(&id.to_string()).await?;
        let Some(owner) = session.view.member(id) else { continue };

        if let Some(loss) = origin.find_loss(owner) {
            session.print(format!("The loss is proven: {owner} {loss}."));
            selection.restored.insert_all(&owner.slots.intersection(&selection.doubtful));
        } else if origin.is_kept_by(owner) {
            session.print(format!(
                "{owner} gets no keys: it has neither restarted nor been flushed since the save."
            ));
        } else {
            session.print(format!(
                "{owner} gets no keys: nothing shows whether it has lost keys since the save."
            ));
            continue;
        }
        selection.doubtful = selection.doubtful.difference(&owner.slots);
    }
    Ok(selection)
}

/// Whether the servers prove that no owner of the saved keys has lost its dataset since the save.
pub(super) fn is_kept_by_all_owners(session: &Session, contents: &Contents) -> bool {
    let Some(origin) = &contents.origin else { return false };

    let keepers = session.view.owners().filter(|owner| origin.is_kept_by(owner));
    contents.is_complete && contents.slots.is_subset(&SlotSet::union_of(keepers.map(|owner| &owner.slots)))
}

/// Selects the slots whose owner has no keys. That is the only sign of a loss if a source does not state its origin.
pub(super) fn select_empty_owners(session: &Session, slots: &SlotSet) -> Selection {
    let mut empty = Vec::new();
    for owner in session.view.owners() {
        if !owner.slots.is_disjoint(slots) && owner.is_up() && !owner.is_loading() && owner.keys() == Some(0)
        {
            empty.push(owner);
        }
    }

    session.print(
        "The source does not state when its keys were saved, so only a primary without keys gets them.",
    );
    if !empty.is_empty() {
        session.print(format!("These primaries have no keys: {}.", join_first(&empty, 5)));
    }

    let restored = SlotSet::union_of(empty.iter().map(|owner| &owner.slots)).intersection(slots);
    Selection { doubtful: slots.difference(&restored), restored }
}

/// Fails unless the cluster has all keys of the `doubtful` slots. `count_missing` counts those that it lacks, if the source allows that.
/// `result` describes what was restored to the other slots, and is `None` if no loss was proven.
pub(super) async fn require_no_doubt(
    session: &mut Session,
    doubtful: &SlotSet,
    count_missing: impl AsyncFn(&Session, &SlotSet) -> Option<u64>,
    result: Option<String>,
) -> Result<String> {
    let missing = if doubtful.is_empty() { Some(0) } else { count_missing(session, doubtful).await };
    let lack = match missing {
        Some(0) => return Ok(result.unwrap_or_else(|| NO_PROOF.to_owned())),
        Some(keys) => format!("The cluster still lacks {} of the source.", format_keys(keys)),
        None => "The cluster may still lack keys of the source.".to_owned(),
    };

    if let Some(result) = result {
        session.print(result);
    }
    session.set_way_forward([]);
    Err(RepairError::Failed(format!(
        "{lack} Nothing shows whether they were lost, or deleted by clients. To restore anyway, leave out --if-lost. Keys that \
         clients have deleted then come back."
    )))
}
