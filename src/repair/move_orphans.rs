//! The operation `move-orphans`: moves the keys that a primary has in the slots of others to their owners.

use std::collections::BTreeSet;

use super::connection::Connection;
use super::disks::announce_test;
use super::error::{RepairError, Result};
use super::key_file::batch::Batch;
use super::keys::foreign_keys::{
    ForeignKeys, count_foreign_keys, count_keys_in, import_foreign_slots, list_servers_to_test,
    refuse_unowned,
};
use super::keys::reads::{KEY, call_for_keys};
use super::keys::restorer::Restorer;
use super::keys::scanner::KeyScanner;
use super::restore;
use super::session::Session;
use rce_cluster::model::cluster_nodes::{ClusterNodes, NodeId};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::info::Info;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::shard::is_serving;
use rce_operations::arguments::MoveOrphans;
use rce_operations::decision::Announcement;
use rce_operations::key_access::{find_abandoned_imports, find_owners};
use rce_operations::origin::Origin;
use rce_operations::routes::describe_unmovable_slot;
use rce_operations::server_state::Reliance;

/// The orphaned keys of a node, before anything moves.
struct Orphans {
    server: Connection,
    info: Info,
    table: ClusterNodes,
    foreign: ForeignKeys,
    /// The slots that the node imports although no node migrates them, as after a run that was killed.
    abandoned: SlotSet,
    /// The number of keys in the foreign and the abandoned slots.
    keys: u64,
}

pub(super) async fn run(session: &mut Session, arguments: &MoveOrphans) -> Result<()> {
    let id = session.wait_for_node(&arguments.node).await?;
    // Just after a failover, the node has not noticed yet that all slots are served, and refuses to read keys.
    let is_ready = |view: &ClusterView| {
        (view.coverage.count_uncovered() > 0 || view.member(id).is_some_and(is_serving)).then_some(())
    };
    if is_ready(&session.view).is_none() {
        session.wait_for("the node to serve again", session.gossip_wait(), is_ready).await;
    }

    let (mut orphans, origin) = loop {
        let mut orphans = find_orphans(session, id).await?;
        if orphans.keys == 0 {
            session.print(format!("{} has no orphaned keys.", orphans.server.target));
            return Ok(());
        }

        let origin = session.read_origin(&mut orphans.server, &orphans.info).await?;
        let backup = session.open_backup(&id.to_string(), &origin);
        let announcement = announce(session, &orphans, backup).await;
        if !session.confirm(&announcement).await? {
            break (orphans, origin);
        }
        session.reach_cluster().await?;
    };

    let node = orphans.server.target.clone();
    session.watch(&node, Reliance::Role).await?;
    let slots =
        import_foreign_slots(session, &mut orphans.server, &orphans.table, &orphans.foreign, &SlotSet::all())
            .await?;
    let slots = slots.union(&orphans.abandoned);
    session.add_marks(&node, &orphans.abandoned);
    check_owners(session, id, &slots)?;

    let mut scanner = KeyScanner::open(session, orphans.server, &orphans.info).await?;
    scanner.importing = slots.clone();
    scanner.reads_only_importing = true;
    let mut restorer = Restorer::start(session, orphans.keys).await?;
    let mut obstacle = None;
    while let Some(batch) = scanner.read_batch().await? {
        if !batch.keys.is_empty() {
            let names = copy_batch(session, &mut restorer, &batch, id, &origin, &mut obstacle).await?;
            // If the node has become the owner of a slot meanwhile, UNLINK would delete the only copy of a key.
            check_owners(session, id, &slots)?;
            call_for_keys(&mut scanner.server, &[&["UNLINK", KEY]], &names, &slots).await?;
        }
    }

    if let left @ 1.. = count_keys_in(&mut scanner.server, &orphans.info, &slots).await? {
        let reason = obstacle.map(|error| format!("\n{error}")).unwrap_or_default();
        return Err(RepairError::Failed(format!(
            "{node} still has {} in these slots.{reason}",
            format_keys(left)
        )));
    }

    session.undo().await?;
    let tally = restorer.finish(session).await?;
    let gone = tally.describe_rest(orphans.keys);
    session.conclude(format!("{tally}{gone} {node} has no orphaned keys now.")).await
}

async fn find_orphans(session: &Session, id: NodeId) -> Result<Orphans> {
    let mut server = session.connect_to(id).await?;
    let info = server.read_info().await?;
    let table = server.read_table().await?;
    if info.text("role") != Some("master") {
        return Err(RepairError::refuse(format!(
            "{} is a replica. Run the command for its primary.",
            server.target
        )));
    }

    let foreign = count_foreign_keys(&mut server, &info, &table).await?;
    let abandoned = find_abandoned_imports(&session.view, &table);
    let keys = foreign.keys + count_keys_in(&mut server, &info, &abandoned).await?;
    find_owners(&table, &foreign.slots).map_err(|slots| refuse_unowned(&server, &slots))?;
    check_owners(session, id, &foreign.slots)?;
    Ok(Orphans { server, info, table, foreign, abandoned, keys })
}

async fn announce(session: &Session, orphans: &Orphans, backup: Option<String>) -> Announcement {
    let node = &orphans.server.target;
    let keys = format_keys(orphans.keys);
    let announcement = Announcement::new(format!("Move {keys} from {node} to the owners of the slots."))
        .send(node, "CLUSTER SETSLOT SLOT IMPORTING OWNER, then SCAN and DUMP");
    let announcement = announce_test(announcement, &session.view, &list_servers_to_test(session, node).await);
    let announcement = restore::announce(announcement, &session.view, &format!("the {keys} of {node}")).send(
        node,
        "UNLINK for each key that its owner and the replicas have, then CLUSTER SETSLOT SLOT STABLE",
    );
    announcement.note(match backup {
        Some(file) => format!("{file} has a copy until the end. If the owner has a key already, the orphaned value is saved to a file."),
        None => "No file can be written here. If the owner has a key already, the orphaned value stays.".to_owned(),
    })
}

/// Copies keys to their owners, and returns the names of the keys that are safe to delete.
///
/// If an owner has a key already, the orphaned value is saved to a file. If that file cannot be written, the error is stored in
/// `obstacle`, and from then on such keys are not deleted.
async fn copy_batch<'a>(
    session: &mut Session,
    restorer: &mut Restorer,
    batch: &'a Batch,
    node: NodeId,
    origin: &Origin,
    obstacle: &mut Option<RepairError>,
) -> Result<Vec<&'a [u8]>> {
    session.back_up(batch.database, &batch.keys).await;
    let dropped = restorer.restore(session, batch).await?;
    restorer.tally.check()?;

    if !dropped.is_empty() && obstacle.is_none() {
        let saved =
            session.save_dropped(&node.to_string(), origin, batch.database, dropped.iter().copied()).await;
        *obstacle = saved.err();
    }

    restorer.require_copies(session).await?;
    if !session.has_backup() {
        session.check_watched().await?;
    }

    let mut staying = BTreeSet::new();
    if obstacle.is_some() {
        staying.extend(dropped.iter().map(|key| &key.name));
    }
    Ok(batch.keys.iter().filter(|key| !staying.contains(&key.name)).map(|key| &key.name[..]).collect())
}

/// Refuses unless each slot is served by a primary other than `node`, and is not migrating.
fn check_owners(session: &Session, node: NodeId, slots: &SlotSet) -> Result<()> {
    describe_unmovable_slot(&session.view, node, slots).map_or(Ok(()), |text| Err(RepairError::refuse(text)))
}
