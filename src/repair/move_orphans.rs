//! The operation `move-orphans`: moves the keys that a primary has in the slots of others to their owners.

use super::error::{RepairError, Result};
use super::keys::batch::format_keys;
use super::keys::foreign_keys::{
    count_foreign_keys, count_slots, import_foreign_slots, read_table, refuse_unowned,
};
use super::keys::restorer::Restorer;
use super::keys::scanner::{KeyScanner, call_for_keys};
use super::restore;
use super::session::Session;
use crate::cli::repair::MoveOrphans;
use crate::model::cluster_nodes::NodeId;
use crate::model::slots::SlotSet;
use crate::repair_plan::decision::Announcement;
use crate::repair_plan::key_access::{find_owners, list_databases};
use crate::repair_plan::routes::{Route, Routes};

pub(super) async fn run(session: &mut Session, arguments: &MoveOrphans) -> Result<()> {
    let id = session.wait_for_node(&arguments.node).await?;
    let (mut server, info, table, foreign) = loop {
        let mut server = session.connect_to(id).await?;
        let (node, info, table) =
            (server.target.clone(), server.read_info().await?, read_table(&mut server).await?);
        if info.text("role") != Some("master") {
            return Err(RepairError::refuse(format!(
                "{node} is a replica. Run the command for its primary."
            )));
        }
        let foreign = count_foreign_keys(&mut server, &info, &table).await?;
        if foreign.keys == 0 {
            session.print(format!("{node} has no orphaned keys."));
            return Ok(());
        }
        find_owners(&table, &foreign.slots).map_err(|slots| refuse_unowned(&server, &slots))?;
        check_owners(session, id, &foreign.slots)?;
        let announcement = Announcement::new(format!(
            "Move {} from {node} to the owners of the slots.",
            format_keys(foreign.keys)
        ))
        .send(&node, "CLUSTER SETSLOT SLOT IMPORTING OWNER, then SCAN and DUMP");
        let announcement = restore::announce(announcement, &session.view)
            .send(&node, "UNLINK for each key that its owner has, then CLUSTER SETSLOT SLOT STABLE")
            .caution("If the owner has a key already, the orphaned value is deleted.");
        if !session.confirm(&announcement).await? {
            break (server, info, table, foreign);
        }
        session.reach_cluster().await?;
    };
    let slots = import_foreign_slots(session, &mut server, &table, &foreign).await?;
    check_owners(session, id, &slots)?;
    let mut scanner = KeyScanner::new(server, &info, session.terminal);
    (scanner.importing, scanner.reads_only_importing) = (slots.clone(), true);
    let mut restorer = Restorer::start(session).await?;
    while let Some(batch) = scanner.read_batch().await? {
        restorer.restore(session, &batch).await?;
        restorer.tally.check()?;
        // If the node has got one of the slots meanwhile, its key is the only one.
        check_owners(session, id, &slots)?;
        let names = Vec::from_iter(batch.keys.iter().map(|key| &key.name[..]));
        call_for_keys(&mut scanner.server, &[&["UNLINK"]], &names, &slots).await?;
    }
    let mut server = scanner.server;
    for database in list_databases(&info) {
        server.select(database).await?;
        let left: u64 = count_slots(&mut server, &slots).await?.0.iter().map(|(_, keys)| keys).sum();
        if left > 0 {
            return Err(RepairError::Failed(format!(
                "{} still has {} in these slots.",
                server.target,
                format_keys(left)
            )));
        }
    }
    session.undo().await?;
    let tally = restorer.finish(session)?;
    session.print(format!("{tally} {} has no orphaned keys now.", server.target));
    Ok(())
}

/// Refuses slots that another primary than the node does not serve alone.
fn check_owners(session: &Session, node: NodeId, slots: &SlotSet) -> Result<()> {
    let (routes, own) =
        (Routes::from_view(&session.view), session.view.member(node).and_then(|node| node.replies_at()));
    for slot in slots.iter() {
        let reason = match routes.find(slot) {
            Route::Owner(owner) if Some(owner) != own => continue,
            Route::Owner(_) => "the other nodes report that this node owns it",
            Route::Moving { .. } => "it is migrating. Finish that first, with `repair close-slots`",
            Route::Blocked(reason) => reason,
        };
        return Err(RepairError::refuse(format!("The keys of the slot {slot} cannot move now: {reason}.")));
    }
    Ok(())
}
