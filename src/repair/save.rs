//! The operation `save` with a file: copies the keys of a running node.

use std::fs;
use std::path::{Path, PathBuf};

use super::connection::Connection;
use super::error::{RepairError, Result};
use super::keys::batch::format_keys;
use super::keys::file_writer::{KeyWriter, is_file_of_save, name_with_time};
use super::keys::foreign_keys::{count_foreign_keys, import_foreign_slots, read_table};
use super::keys::scanner::KeyScanner;
use super::session::Session;
use super::terminal::Progress;
use crate::model::address::Target;
use crate::model::info::Info;
use crate::model::shell_quote::quote_for_shell;
use crate::model::slots::SlotSet;
use crate::repair_plan::decision::Announcement;
use crate::repair_plan::key_access::{find_importing_slots, find_readable_slots, has_same_dataset};

/// What a person can do if DUMP cannot read all keys.
const USE_BGSAVE: &str = "`repair save` without a file lets the node save all keys on its own disk.";

pub(super) async fn run(session: &mut Session, node: &str, path: &Path) -> Result<()> {
    let way_out = format!(
        "Choose another path, or use standard output: `repair save {} - --yes > FILE`.",
        quote_for_shell(node)
    );
    let newer = is_file_of_save(path).then(|| name_with_time(path, "newer"));
    let mut file = if path == Path::new("-") {
        KeyWriter::for_standard_output()?
    } else {
        KeyWriter::create(newer.as_deref().unwrap_or(path), &way_out)?
    };
    let mut server = session.wait_for_named_server(node, true).await?;
    let announcement = Announcement::new(format!("Copy the keys of {} to {}.", server.target, file.name));
    let announcement = announce(announcement, &mut server).await?;
    session.confirm(&announcement).await?;
    let keys = save_node(session, &server.target, &mut file).await?;
    file.finish().await?;
    if let Some(newer) = newer {
        session
            .print(format!("The earlier file is kept as {}.", give_name_to_newer(&newer, path)?.display()));
        file.name = path.display().to_string();
    }
    session.print(match keys {
        0 => format!("{} has no keys. Wrote an empty copy to {}.", server.target, file.name),
        _ => format!(
            "Saved {} of {} to {}. Later writes are not in it.",
            format_keys(keys),
            server.target,
            file.name
        ),
    });
    Ok(())
}

/// Lets a new file take the name of an earlier one, so that a list of steps can be repeated. Returns the new name of the earlier file.
fn give_name_to_newer(newer: &Path, path: &Path) -> Result<PathBuf> {
    let fail = |error| RepairError::Failed(format!("Cannot rename {}: {error}", newer.display()));
    if fs::metadata(newer).map_err(fail)?.len() < fs::metadata(path).map_err(fail)?.len() / 2 {
        return Err(RepairError::Failed(format!(
            "The node may have lost keys: its copy {} is far smaller than the earlier {}, which keeps its name.",
            newer.display(),
            path.display()
        )));
    }
    let earlier = name_with_time(path, "earlier");
    fs::rename(path, &earlier).and_then(|()| fs::rename(newer, path)).map_err(fail)?;
    Ok(earlier)
}

/// Adds the commands with which [`save_node`] reads this server.
pub(super) async fn announce(
    mut announcement: Announcement,
    server: &mut Connection,
) -> Result<Announcement> {
    let info = server.read_info().await?;
    let settings = list_needed_settings(server, &info).await?;
    for name in &settings {
        announcement = announcement.send(&server.target, format!("CONFIG SET {name} yes"));
    }
    if !settings.is_empty() {
        announcement = announcement
            .caution(format!("Clients can read outdated values from {} until it is saved.", server.target));
    }
    Ok(announcement.send(&server.target, "SCAN, and for each key: MEMORY USAGE, DUMP, PEXPIRETIME"))
}

/// Writes all keys and libraries of a server into the file, and returns the number of keys. It fails if any could be missing.
pub(super) async fn save_node(session: &mut Session, target: &Target, file: &mut KeyWriter) -> Result<u64> {
    let mut server = session.connect(target).await?;
    let (before, earlier_undo, earlier_keys) = (server.read_info().await?, session.count_undo(), file.keys);
    allow_reads(session, &mut server).await?;
    let is_in_cluster = before.text("cluster_enabled") == Some("1");
    let slots = if is_in_cluster { Some(open_all_slots(session, &mut server, &before).await?) } else { None };
    let mut scanner = KeyScanner::new(server, &before, session.terminal);
    scanner.importing = slots.as_ref().map(|(_, importing)| importing.clone()).unwrap_or_default();
    file.write_batch(&scanner.read_libraries(&before).await?).await?;
    let mut progress = Progress::new(session.terminal);
    loop {
        let batch = match scanner.read_batch().await {
            // The node has noticed that it is cut off, or has lost its link.
            Err(error) if error.has_code("CLUSTERDOWN") || error.has_code("MASTERDOWN") => {
                allow_reads(session, &mut scanner.server).await?;
                scanner.read_batch().await
            }
            result => result,
        };
        match batch {
            Ok(Some(batch)) => file.write_batch(&batch).await?,
            Ok(None) => break,
            Err(error) if error.has_code("MOVED") || error.has_code("LOADING") => {
                return Err(fail_for_change(target));
            }
            Err(error) => return Err(error),
        }
        progress.report(|| format!("So far: {} saved.", format_keys(file.keys - earlier_keys)));
    }
    let mut server = scanner.server;
    let has_lost_slots = match &slots {
        Some((readable, _)) => {
            !readable.difference(&find_readable_slots(&read_table(&mut server).await?)).is_empty()
        }
        None => false,
    };
    if has_lost_slots || !has_same_dataset(&before, &server.read_info().await?) {
        return Err(fail_for_change(target));
    }
    // What cannot be undone now is tried again, and named, at the end of the run. The keys are complete in any case.
    session.undo_since(earlier_undo, &mut server).await.unwrap_or_default();
    Ok(file.keys - earlier_keys)
}

fn fail_for_change(target: &Target) -> RepairError {
    RepairError::Failed(format!(
        "{target} has changed its role, its slots or its data during the save, so keys can be missing."
    ))
}

/// The settings that must be `yes` so that the server lets a client read its keys now.
async fn list_needed_settings(server: &mut Connection, info: &Info) -> Result<Vec<&'static str>> {
    let mut wanted = Vec::new();
    if info.text("master_link_status") == Some("down") {
        wanted.push("replica-serve-stale-data");
    }
    if info.text("cluster_enabled") == Some("1") {
        let state = Info::parse(&server.call_for_text(&["CLUSTER", "INFO"]).await?);
        wanted.extend((state.text("cluster_state") != Some("ok")).then_some("cluster-allow-reads-when-down"));
    }
    let mut needed = Vec::new();
    for name in wanted {
        match server.read_setting(name).await {
            Ok(value) => needed.extend((value.as_deref() == Some("no")).then_some(name)),
            // A managed service has no CONFIG. If it refuses the reads, that is the error to report.
            Err(RepairError::ErrorReply { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(needed)
}

async fn allow_reads(session: &mut Session, server: &mut Connection) -> Result<()> {
    let info = server.read_info().await?;
    for name in list_needed_settings(server, &info).await? {
        session.set_temporarily(server, name, "yes").await?;
    }
    Ok(())
}

/// Makes the keys of all slots of a node readable. Returns the readable slots, and those of them that it imports.
async fn open_all_slots(
    session: &mut Session,
    server: &mut Connection,
    info: &Info,
) -> Result<(SlotSet, SlotSet)> {
    let table = read_table(server).await?;
    let is_replica = info.text("role") != Some("master");
    if is_replica {
        server.call(&["READONLY"]).await?;
    }
    let foreign = count_foreign_keys(server, info, &table).await?;
    let mut imported = SlotSet::new();
    if foreign.keys > 0 && is_replica {
        let (node, keys) = (&server.target, format_keys(foreign.keys));
        return Err(RepairError::refuse(format!(
            "{node} has {keys} in slots that its primary does not own, where DUMP fails. {USE_BGSAVE}"
        )));
    } else if foreign.keys > 0 {
        imported = import_foreign_slots(session, server, &table, &foreign).await?;
    }
    Ok((find_readable_slots(&table).union(&imported), find_importing_slots(&table).union(&imported)))
}
