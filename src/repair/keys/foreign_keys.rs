//! Finds the keys that a node has in slots which it neither owns nor imports, and makes them readable.

use std::time::Instant;

use itertools::Itertools;

use crate::connection::Connection;
use crate::disks::{SLOW_TEST, TEST_DISK, check_test, leave_out_tolerant, test_disks};
use crate::error::{RepairError, Result};
use crate::session::Session;
use crate::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::{ClusterNodes, NodeId, SlotDirection};
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::info::Info;
use rce_cluster::model::migration::{MigrationMechanism, OpenMigration};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::parse::{parse_atomic_imports, parse_single_table};
use rce_operations::key_access::{find_owners, find_readable_slots, hides_foreign_keys, list_databases};
use rce_operations::topology::writers::list_marking_servers;

/// How many slots are counted in one pipeline, and (`MARKED_AT_ONCE`) marked in one transaction. Both are small, because large
/// client buffers would make a node at `maxmemory` evict keys.
const SLOTS_AT_ONCE: usize = 512;
const MARKED_AT_ONCE: usize = 128;

/// The keys of a node in slots that it does not let clients read.
#[derive(Default)]
pub(crate) struct ForeignKeys {
    pub(crate) keys: u64,
    /// The slots of the keys; empty if the server hides the keys.
    pub(crate) slots: SlotSet,
}

/// Counts the foreign keys of a server in all databases, and changes nothing. Keys that a migration brings meanwhile are not foreign.
pub(crate) async fn count_foreign_keys(
    server: &mut Connection,
    info: &Info,
    table: &ClusterNodes,
) -> Result<ForeignKeys> {
    let unreadable = SlotSet::all().difference(&find_readable_slots(table));
    let mut counts = Vec::new();
    for database in list_databases(info) {
        server.select(database).await?;
        counts.extend(count_slots(server, &unreadable).await?.0);
    }

    let arriving = read_atomic_imports(server, info).await?;
    let readable = find_readable_slots(&server.read_table().await?);
    counts.retain(|(slot, _)| !readable.contains(*slot) && !arriving.contains(*slot));
    let mut found =
        ForeignKeys { keys: counts.iter().map(|(_, keys)| keys).sum(), slots: SlotSet::with_keys(&counts) };

    if found.keys == 0 && hides_foreign_keys(info) {
        // Hidden keys show as a total that is higher than the sum of all slots. Concurrent writes can cause such a difference, too, so
        // the smallest difference of three counts is used.
        found.keys = u64::MAX;
        for _ in 0..3 {
            let (counts, total) = count_slots(server, &SlotSet::all()).await?;
            found.keys = found.keys.min(total.saturating_sub(counts.iter().map(|(_, keys)| keys).sum()));
            if found.keys == 0 {
                break;
            }
        }
    }
    Ok(found)
}

/// The slots that a Valkey shard imports atomically. Their source still serves their keys, and `SCAN` does not list them here.
async fn read_atomic_imports(server: &mut Connection, info: &Info) -> Result<SlotSet> {
    if Feature::SlotMigrationLog.is_in(info) != Some(true) {
        return Ok(SlotSet::new());
    }

    match server.call(&["CLUSTER", "GETSLOTMIGRATIONS"]).await {
        Err(error) if error.is_unavailable() => Ok(SlotSet::new()),
        reply => parse_atomic_imports(&reply?).map_err(|_| server.reject_reply("CLUSTER GETSLOTMIGRATIONS")),
    }
}

/// Counts the keys in these slots, in all databases.
pub(crate) async fn count_keys_in(server: &mut Connection, info: &Info, slots: &SlotSet) -> Result<u64> {
    if slots.is_empty() {
        return Ok(0);
    }

    let mut total = 0;
    for database in list_databases(info) {
        server.select(database).await?;
        total += count_slots(server, slots).await?.0.iter().map(|(_, keys)| keys).sum::<u64>();
    }
    Ok(total)
}

/// Counts the keys in each of these slots of the selected database. Also returns the smallest `DBSIZE` that was seen during the count.
pub(crate) async fn count_slots(server: &mut Connection, slots: &SlotSet) -> Result<(Vec<(u16, u64)>, u64)> {
    let mut counts = Vec::new();
    let mut total = server.call_for_count(&["DBSIZE"]).await?;
    for chunk in slots.iter().collect_vec().chunks(SLOTS_AT_ONCE) {
        let commands = chunk.iter().map(|slot| format_words(&format!("CLUSTER COUNTKEYSINSLOT {slot}")));
        let replies = server.call_all(&commands.chain([format_words("DBSIZE")]).collect_vec()).await?;
        let numbers: Option<Vec<u64>> = replies.iter().map(Reply::unsigned).collect();
        let numbers = numbers.ok_or_else(|| server.reject_reply("CLUSTER COUNTKEYSINSLOT"))?;
        total = numbers.last().map_or(total, |size| total.min(*size));
        counts.extend(chunk.iter().copied().zip(numbers));
    }
    Ok((counts, total))
}

/// Lists the servers whose disks are tested before this primary marks slots. A read must not make it exit, so it is tested even if a
/// replica could replace it.
pub(crate) async fn list_servers_to_test(session: &Session, primary: &Target) -> Vec<Target> {
    leave_out_tolerant(session, list_marking_servers(&session.view, primary)).await
}

/// Marks the slots of a primary's foreign keys as `IMPORTING`, so that the keys can be read after `ASKING`. Only slots in `among` are
/// considered. Returns these slots. The session removes the marks when it undoes its changes.
pub(crate) async fn import_foreign_slots(
    session: &mut Session,
    server: &mut Connection,
    table: &ClusterNodes,
    foreign: &ForeignKeys,
    among: &SlotSet,
) -> Result<SlotSet> {
    if foreign.keys == 0 {
        return Ok(SlotSet::new());
    }

    let marks_reach_replicas = Feature::ReplicatedSlotMarks.is_in(&server.read_info().await?) == Some(true);
    server.check_permission(&TEST_DISK).await?;
    let is_disk_slow = test_disks(session, &list_servers_to_test(session, &server.target).await).await?;
    // A server whose marks reach its replicas waits for them, which it cannot do within a transaction.
    let mut tests_marks = !marks_reach_replicas && !is_disk_slow;

    let slots = match foreign.slots.non_empty() {
        Some(slots) => slots.intersection(among),
        None => find_hidden_slots(session, server, table, foreign.keys, among).await?,
    };

    // Slots that another program has marked since `table` was read are skipped, so that the session does not remove those marks.
    let unmarked = slots.difference(&find_readable_slots(&server.read_table().await?));
    let owners = find_owners(table, &unmarked).map_err(|unowned| refuse_unowned(server, &unowned))?;
    if !unmarked.is_empty() {
        let target = &server.target;
        session.print(format!(
            "If this run is killed, send: {target}> CLUSTER SETSLOT SLOT STABLE, for the slots {unmarked}"
        ));
    }

    session.add_marks(&server.target, &unmarked);
    let mut progress = Progress::new(session.terminal);
    let mut marked = 0;
    for chunk in owners.into_iter().collect_vec().chunks(MARKED_AT_ONCE) {
        if tests_marks {
            let start = Instant::now();
            test_disk_with_marks(session, server, chunk).await?;
            tests_marks = start.elapsed() < SLOW_TEST;
        }
        server.call_all(&chunk.iter().map(|(slot, owner)| write_import(*slot, *owner)).collect_vec()).await?;
        marked += chunk.len() as u64;
        progress.advance(marked, unmarked.len().into(), || format!("Marking the slots on {}", server.target));
    }
    Ok(slots)
}

/// Tests whether a server can write the longer `nodes.conf` that these marks make. A full disk can still have room for the present file.
/// The marks exist only within a transaction, so that a failure is an error reply, and not the end of the server.
async fn test_disk_with_marks(
    session: &Session,
    server: &mut Connection,
    marks: &[(u16, NodeId)],
) -> Result<()> {
    let mut commands = vec![format_words("MULTI")];
    commands.extend(marks.iter().map(|(slot, owner)| write_import(*slot, *owner)));
    commands.push(TEST_DISK.map(str::to_owned).to_vec());
    commands.extend(marks.iter().map(|(slot, _)| write_stable(*slot)));
    commands.push(format_words("EXEC"));

    let replies = server.call_all(&commands).await?;
    let reply = replies.last().and_then(Reply::array).and_then(|replies| replies.get(marks.len()));
    let reply = reply.ok_or_else(|| server.reject_reply("EXEC"))?;
    check_test(session, &server.target, server.check("CLUSTER SAVECONFIG", reply.clone()))
}

/// The refusal to move keys whose slots have no owner.
pub(crate) fn refuse_unowned(server: &Connection, slots: &SlotSet) -> RepairError {
    RepairError::refuse(format!(
        "{} has keys in slots that no node owns. Give them an owner first: `repair assign {}`.",
        server.target,
        slots.to_string().replace(' ', ",")
    ))
}

/// Finds the slots in `among` in which a primary hides keys. A server counts such keys only while it imports their slot. So each slot
/// is marked as `IMPORTING`, counted and unmarked within a transaction, where no other client sees the mark.
async fn find_hidden_slots(
    session: &mut Session,
    server: &mut Connection,
    table: &ClusterNodes,
    keys: u64,
    among: &SlotSet,
) -> Result<SlotSet> {
    let foreign = among.difference(&find_readable_slots(table));
    if foreign.is_empty() {
        return Ok(foreign);
    }

    let mut peers = table.table.rows.iter().filter(|row| row.id != table.myself && row.is_voting_primary());
    let peer = peers.next().ok_or_else(|| refuse_unowned(server, &foreign))?.id;

    let migrations = session.look().await.open_migrations();
    let mut running = migrations.iter().filter(|open| !open.is_left_over && is_moving(session, open));
    if running.any(|open| [open.source, open.target].contains(&Some(table.myself))) {
        session.terminal.accept_risk(format!(
            "{} hides {}, and a search for their slots can abort the migration in which it takes part. Finish that first, or run \
             `repair save` without a file.",
            server.target,
            format_keys(keys)
        ))?;
    }

    let mut found = SlotSet::new();
    for chunk in foreign.iter().collect_vec().chunks(MARKED_AT_ONCE) {
        found = found.union(&search_slots(server, chunk, peer).await?);
    }
    Ok(found)
}

/// Whether a migration is really running: it is atomic, or its source has marked a slot, too. A mark on the target alone is left over
/// from a run that was killed.
fn is_moving(session: &Session, open: &OpenMigration) -> bool {
    let source = open.source.and_then(|id| session.view.member(id)?.cluster_nodes());
    open.mechanism == MigrationMechanism::Atomic
        || source.is_some_and(|table| table.open_slots.iter().any(|mark| open.slots.contains(mark.slot)))
}

/// Returns the slots among `slots` in which a node has hidden keys.
async fn search_slots(server: &mut Connection, slots: &[u16], peer: NodeId) -> Result<SlotSet> {
    let mut commands = vec![format_words("MULTI"), format_words("CLUSTER NODES")];
    for slot in slots {
        commands.push(write_import(*slot, peer));
        commands.push(format_words(&format!("CLUSTER COUNTKEYSINSLOT {slot}")));
        commands.push(write_stable(*slot));
    }
    commands.push(format_words("EXEC"));

    let replies = server.call_all(&commands).await?;
    let replies = replies.last().and_then(Reply::array).and_then(<[Reply]>::split_first);
    let (table, replies) = replies.ok_or_else(|| server.reject_reply("EXEC"))?;
    let table = parse_single_table(table).ok_or_else(|| server.reject_reply("CLUSTER NODES"))?;

    // If a migration began just before the transaction, `STABLE` has removed its marks. They are set again.
    for mark in table.open_slots.iter().filter(|mark| slots.contains(&mark.slot)) {
        let direction = if mark.direction == SlotDirection::Importing { "IMPORTING" } else { "MIGRATING" };
        server
            .call(&format_words(&format!("CLUSTER SETSLOT {} {direction} {}", mark.slot, mark.peer)))
            .await?;
    }

    // Each slot has three replies: to IMPORTING, to COUNTKEYSINSLOT and to STABLE.
    let key_counts = replies.iter().skip(1).step_by(3).map(|count| count.unsigned().unwrap_or(0));
    let counts = slots.iter().copied().zip(key_counts).collect_vec();
    Ok(SlotSet::with_keys(&counts).difference(&find_readable_slots(&table)))
}

fn write_import(slot: u16, source: NodeId) -> Vec<String> {
    format_words(&format!("CLUSTER SETSLOT {slot} IMPORTING {source}"))
}

fn write_stable(slot: u16) -> Vec<String> {
    format_words(&format!("CLUSTER SETSLOT {slot} STABLE"))
}

fn format_words(command: &str) -> Vec<String> {
    command.split(' ').map(str::to_owned).collect()
}
