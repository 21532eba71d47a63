//! Refuses to save a node whose keys no client can read, and shows the way through the RDB file of that node, which has all its keys.

use crate::connection::Connection;
use crate::error::{RepairError, Result};
use crate::keys::foreign_keys::{ForeignKeys, count_foreign_keys, count_keys_in};
use crate::session::Session;
use rce_cluster::model::cluster_nodes::ClusterNodes;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::info::Info;
use rce_cluster::model::slots::SlotSet;
use rce_operations::arguments::{Operation, Release, Save};
use rce_operations::decision::Refusal;
use rce_operations::key_access::{find_assigned_slots, find_importing_slots, hides_foreign_keys};
use rce_operations::server_state::count_keys;

/// Refuses a node that has keys which it gives to no client. Returns the keys in other slots that a primary gives out while it imports
/// these slots. A replica is left ready for reads.
pub(super) async fn require_readable_keys(
    server: &mut Connection,
    info: &Info,
    table: &ClusterNodes,
) -> Result<ForeignKeys> {
    let is_primary = info.text("role") == Some("master");
    if !is_primary {
        server.call(&["READONLY"]).await?;
    }

    let foreign = count_foreign_keys(server, info, table).await?;
    let unassigned = SlotSet::all().difference(&find_assigned_slots(table));
    let (keys, place) = if !is_primary {
        (
            count_withheld_by_replica(server, info, table, &foreign).await?,
            "in slots that its shard does not own",
        )
    } else if foreign.slots.is_empty() && !unassigned.is_empty() {
        (foreign.keys, "that it hides, and that may be in slots without an owner")
    } else {
        (
            count_keys_in(server, info, &foreign.slots.intersection(&unassigned)).await?,
            "in slots without an owner",
        )
    };
    if keys == 0 {
        return Ok(foreign);
    }

    Err(RepairError::NeedsOwnFile(Refusal::Unsafe(format!(
        "{} has {} {place}. No client can read such keys, so a file would lack them.",
        server.target,
        format_keys(keys)
    ))))
}

async fn count_withheld_by_replica(
    server: &mut Connection,
    info: &Info,
    table: &ClusterNodes,
    foreign: &ForeignKeys,
) -> Result<u64> {
    if !hides_foreign_keys(info) {
        return count_keys_in(server, info, &foreign.slots.difference(&find_importing_slots(table))).await;
    }

    // `INFO` counts the hidden keys, and `DBSIZE` does not.
    let commands: [&[&str]; 3] = [&["DBSIZE"], &["INFO", "keyspace"], &["DBSIZE"]];
    let replies = server.call_all(&commands).await?;
    let [before, info, after] = &replies[..] else { return Err(server.reject_reply("INFO")) };

    let visible = before.unsigned().max(after.unsigned()).unwrap_or(0);
    Ok(count_keys(&Info::parse(info.text().unwrap_or_default())).saturating_sub(visible))
}

/// Turns the refusal to read a key into one that [`show_way`] follows.
pub(super) fn refer_to_own_file(error: RepairError) -> RepairError {
    match error {
        RepairError::Refused(refusal) => RepairError::NeedsOwnFile(refusal),
        other => other,
    }
}

/// Makes the run end with the steps that preserve the keys of `nodes`, and then end the holds of `holders`.
pub(crate) fn show_way(session: &mut Session, nodes: &[String], holders: &[String]) {
    let mut lines =
        vec!["Way forward: The RDB file of a server has all its keys. Let it write that file:".to_owned()];
    for node in nodes {
        let save = Operation::Save(Save { node: node.clone(), file: None, aof: false });
        lines.push(format!("  $ {}", session.write_call(&save)));
    }
    lines.push("The command prints where the file is. Copy it from that host to a safe place.".to_owned());

    if !holders.is_empty() {
        lines.push(
            "Only when you have the copy, end the hold. The full sync then replaces that file.".to_owned(),
        );
    }
    for node in holders {
        let release = Operation::Release(Release { node: node.clone(), discard_keys: true });
        lines.push(format!("  $ {}", session.write_call(&release)));
    }
    session.replace_way_forward(lines.join("\n"));
}
