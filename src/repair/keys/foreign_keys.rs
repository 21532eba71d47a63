//! Finds the keys that a node has in slots which it neither owns nor imports, and makes them readable.

use itertools::Itertools;

use crate::model::cluster_nodes::{ClusterNodes, NodeId};
use crate::model::info::Info;
use crate::model::reply::Reply;
use crate::model::slots::SlotSet;
use crate::parse::parse_single_table;
use crate::repair::connection::Connection;
use crate::repair::error::{RepairError, Result};
use crate::repair::session::Session;
use crate::repair_plan::key_access::{find_owners, find_readable_slots, hides_foreign_keys, list_databases};

/// Slots that are counted in one pipeline. A full node must not evict keys for it.
const SLOTS_AT_ONCE: usize = 512;

/// The keys of a node in slots that it does not let clients read.
#[derive(Default)]
pub(in crate::repair) struct ForeignKeys {
    pub(in crate::repair) keys: u64,
    /// Their slots; empty if the server hides the keys.
    pub(in crate::repair) slots: SlotSet,
}

/// The node table of a server.
pub(in crate::repair) async fn read_table(server: &mut Connection) -> Result<ClusterNodes> {
    parse_single_table(&server.call(&["CLUSTER", "NODES"]).await?)
        .ok_or_else(|| server.reject_reply("CLUSTER NODES"))
}

/// Counts them in all databases, and changes nothing.
pub(in crate::repair) async fn count_foreign_keys(
    server: &mut Connection,
    info: &Info,
    table: &ClusterNodes,
) -> Result<ForeignKeys> {
    let readable = find_readable_slots(table);
    let mut found = ForeignKeys::default();
    for database in list_databases(info) {
        server.select(database).await?;
        let (counts, _) = count_slots(server, &SlotSet::all().difference(&readable)).await?;
        found.keys += counts.iter().map(|(_, keys)| keys).sum::<u64>();
        found.slots = found.slots.union(&SlotSet::with_keys(&counts));
    }
    if found.keys == 0 && hides_foreign_keys(info) {
        // Writes distort a count, so three in a row must miss keys.
        found.keys = u64::MAX;
        for _ in 0..3 {
            let (counts, total) = count_slots(server, &readable).await?;
            found.keys = found.keys.min(total.saturating_sub(counts.iter().map(|(_, keys)| keys).sum()));
            if found.keys == 0 {
                break;
            }
        }
    }
    Ok(found)
}

/// The keys in each of these slots of the selected database, and its smallest size meanwhile.
pub(in crate::repair) async fn count_slots(
    server: &mut Connection,
    slots: &SlotSet,
) -> Result<(Vec<(u16, u64)>, u64)> {
    let (mut counts, mut total) = (Vec::new(), server.call_for_count(&["DBSIZE"]).await?);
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

/// Lets a primary import the slots of its foreign keys until the session undoes that, and returns these slots.
pub(in crate::repair) async fn import_foreign_slots(
    session: &mut Session,
    server: &mut Connection,
    table: &ClusterNodes,
    foreign: &ForeignKeys,
) -> Result<SlotSet> {
    let slots = match foreign.slots.non_empty() {
        Some(slots) => slots,
        None => find_hidden_slots(session, server, table).await?,
    };
    let owners = find_owners(table, &slots).map_err(|unowned| refuse_unowned(server, &unowned))?;
    if !slots.is_empty() {
        session.print(format!(
            "If this run is killed, send: {}> CLUSTER SETSLOT SLOT STABLE, for the slots {slots}",
            server.target
        ));
    }
    for chunk in owners.into_iter().collect_vec().chunks(SLOTS_AT_ONCE) {
        import_slots(session, server, chunk).await?;
    }
    Ok(slots)
}

/// The refusal for keys in slots without an owner, which no command can read.
pub(in crate::repair) fn refuse_unowned(server: &Connection, slots: &SlotSet) -> RepairError {
    RepairError::refuse(format!(
        "{} has keys in slots that no node owns. Give them an owner first: `repair assign {}`. Or let the node save them on its own \
         disk: `repair save` without a file.",
        server.target,
        slots.to_string().replace(' ', ",")
    ))
}

/// A server shows hidden keys while it imports their slot. So each foreign slot is imported for a moment.
async fn find_hidden_slots(
    session: &mut Session,
    server: &mut Connection,
    table: &ClusterNodes,
) -> Result<SlotSet> {
    let foreign = SlotSet::all().difference(&find_readable_slots(table));
    let mut peers = table.table.rows.iter().filter(|row| row.id != table.myself && row.is_voting_primary());
    let peer = peers.next().ok_or_else(|| refuse_unowned(server, &foreign))?.id;
    session.print(format!(
        "Looking for hidden keys. If this run is killed, run `repair close-slots {}`.",
        server.target
    ));
    let mut found = SlotSet::new();
    for chunk in foreign.iter().map(|slot| (slot, peer)).collect_vec().chunks(SLOTS_AT_ONCE) {
        let earlier = session.count_undo();
        import_slots(session, server, chunk).await?;
        let (counts, _) =
            count_slots(server, &SlotSet::from_slots(chunk.iter().map(|(slot, _)| *slot))).await?;
        found = found.union(&SlotSet::with_keys(&counts));
        session.undo_since(earlier, server).await?;
    }
    Ok(found)
}

async fn import_slots(
    session: &mut Session,
    server: &mut Connection,
    sources: &[(u16, NodeId)],
) -> Result<()> {
    let earlier = session.count_undo();
    for (slot, _) in sources {
        session.add_undo(&server.target, &["CLUSTER", "SETSLOT", &slot.to_string(), "STABLE"]);
    }
    let commands = sources
        .iter()
        .map(|(slot, source)| format_words(&format!("CLUSTER SETSLOT {slot} IMPORTING {source}")));
    let result = server.call_all(&commands.collect_vec()).await;
    if matches!(result, Err(RepairError::Denied { .. })) {
        session.forget_undo_since(earlier);
    }
    result.map(drop)
}

fn format_words(command: &str) -> Vec<String> {
    command.split(' ').map(str::to_owned).collect()
}
