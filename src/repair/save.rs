//! The operation `save` with a file: copies the keys of a running node.

use std::fs;
use std::path::{Path, PathBuf};

use super::connection::Connection;
use super::error::{RepairError, Result};
use super::key_file::batch::describe_vanished;
use super::key_file::file_reader::{Contents, KeyReader};
use super::key_file::file_writer::{KeyWriter, is_file_of_save, name_with_time};
use super::keys::foreign_keys::{count_foreign_keys, import_foreign_slots};
use super::keys::scanner::KeyScanner;
use super::session::Session;
use super::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::info::Info;
use rce_cluster::model::slots::SlotSet;
use rce_diagnosis::operations::decision::Announcement;
use rce_diagnosis::operations::key_access::{find_importing_slots, find_readable_slots};
use rce_diagnosis::operations::server_state::{Reliance, count_keys};

/// What a person can do if DUMP cannot read all keys.
const USE_BGSAVE: &str = "`repair save` without a file lets the node save all keys on its own disk.";

pub(super) async fn run(session: &mut Session, node: &str, path: &Path) -> Result<()> {
    let [save, restore] = session.write_streams(node, path);
    let way_out = format!(
        "Choose another path, or use standard output.{}\n{save}\nWhen the keys are to be restored, run:\n{restore}",
        session.describe_stream_login()
    );
    let newer = is_file_of_save(path).then(|| name_with_time(path, "newer"));
    let file = if path == Path::new("-") {
        KeyWriter::for_standard_output()?
    } else {
        KeyWriter::create(newer.as_deref().unwrap_or(path), &way_out)?
    };

    let mut server = session.wait_for_named_server(node, true).await?;
    let target = server.target.clone();
    let info = server.read_info().await?;
    let announced = count_keys(&info);
    session.watch(&target, Reliance::RoleAndKeys).await?;

    let mut announcement =
        Announcement::new(format!("Copy the {} of {target} to {}.", format_keys(announced), file.name));
    let earlier = if newer.is_some() {
        let _permit = session.reserve_transfer().await;
        read_head(path).await.origin
    } else {
        None
    };
    let replaced = earlier.filter(|origin| origin.is_replaced_on(&session.view, &info));
    let mut obstacle = replaced.map(|origin| {
        format!(
            "{} was saved from {origin}, and {target} has another replication history now. That file may have the only copy of some keys.",
            path.display()
        )
    });
    if session.terminal.is_dry_run || session.terminal.accepts_risk {
        announcement = announcement.risk(obstacle.take());
    }
    session.confirm(&announce(announcement, &mut server).await?).await?;

    // What has gone to standard output cannot be taken back for another login.
    session.has_changed |= path == Path::new("-");
    let _permit = session.reserve_transfer().await;
    // The waits can be long, and the origin must have the offset at which the copy begins.
    let mut server = session.connect(&target).await?;
    let info = server.read_info().await?;
    let mut file = file.with_origin(&session.read_origin(&mut server, &info).await?);
    let keys = copy_keys(session, &target, &mut file).await?;
    file.finish().await?;

    if let Some(newer) = newer {
        session.set_way_forward([]);
        if let Some(text) = obstacle {
            return Err(RepairError::Failed(format!(
                "{text} It keeps its name until you rename it, and the present keys are in {}.",
                file.name
            )));
        }
        let earlier = give_name_to_newer(&newer, path).await?;
        session.print(format!("The earlier file is kept as {}.", earlier.display()));
        file.name = path.display().to_string();
    }

    session.print(match keys {
        0 => format!("{target} has no keys. Wrote an empty copy to {}.", file.name),
        _ => format!(
            "Saved {} of {target} to {}.{} Later writes are not in it.",
            format_keys(keys),
            file.name,
            describe_vanished(announced, keys)
        ),
    });
    Ok(())
}

/// What the first command of a file states; nothing if it is damaged.
async fn read_head(path: &Path) -> Contents {
    KeyReader::open(path).await.map(|reader| reader.contents).unwrap_or_default()
}

/// Whether a file has earlier keys of the server at this address, as far as it states its origin.
pub(super) async fn is_earlier_copy(session: &Session, path: &Path, server: &str, info: &Info) -> bool {
    let _permit = session.reserve_transfer().await;
    read_head(path)
        .await
        .origin
        .is_none_or(|it| it.server == server && !it.is_replaced_on(&session.view, info))
}

/// The size of a file without its origin, which can be larger than a few keys.
async fn measure_keys(path: &Path) -> std::io::Result<u64> {
    Ok(fs::metadata(path)?.len().saturating_sub(read_head(path).await.head_bytes))
}

/// Lets a new file take the name of an earlier one, so that a list of steps can be repeated. Returns the new name of the earlier file.
pub(super) async fn give_name_to_newer(newer: &Path, path: &Path) -> Result<PathBuf> {
    let fail = |error| RepairError::Failed(format!("Cannot rename {}: {error}", newer.display()));
    if measure_keys(newer).await.map_err(fail)? < measure_keys(path).await.map_err(fail)? / 2 {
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

    if info.text("cluster_enabled") == Some("1") && info.text("role") == Some("master") {
        let table = server.read_table().await?;
        if let keys @ 1.. = count_foreign_keys(server, &info, &table).await?.keys {
            let command = format!(
                "CLUSTER SETSLOT SLOT IMPORTING OWNER until the end, for {} in foreign slots",
                format_keys(keys)
            );
            announcement = announcement.send(&server.target, command);
        }
    }

    Ok(announcement
        .send(&server.target, "SCAN, and for each key: MEMORY USAGE, DUMP, and its time of expiry"))
}

/// Writes all keys and libraries of a server into the file, and returns the number of keys. It fails if any could be missing.
pub(super) async fn save_node(session: &mut Session, target: &Target, file: &mut KeyWriter) -> Result<u64> {
    session.watch(target, Reliance::RoleAndKeys).await?;
    let _permit = session.reserve_transfer().await;
    copy_keys(session, target, file).await
}

/// Does the work of [`save_node`], for a caller that watches the server and has reserved a transfer.
async fn copy_keys(session: &mut Session, target: &Target, file: &mut KeyWriter) -> Result<u64> {
    let mut server = session.connect(target).await?;
    let before = server.read_info().await?;
    let earlier_keys = file.keys;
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

    if let Some((readable, _)) = &slots
        && !readable.difference(&find_readable_slots(&scanner.server.read_table().await?)).is_empty()
    {
        return Err(fail_for_change(target));
    }

    session.conclude("").await?;
    // What cannot be undone now is tried again, and named, at the end of the run. The keys are complete in any case.
    session.undo().await.unwrap_or_default();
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
        if state.text("cluster_state") != Some("ok") {
            wanted.push("cluster-allow-reads-when-down");
        }
    }

    let mut needed = Vec::new();
    for name in wanted {
        match server.read_setting(name).await {
            Ok(Some(value)) if value == "no" => needed.push(name),
            Ok(_) => {}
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

/// Makes the keys of all slots of a node readable. Returns the readable slots, and those that need `ASKING`.
async fn open_all_slots(
    session: &mut Session,
    server: &mut Connection,
    info: &Info,
) -> Result<(SlotSet, SlotSet)> {
    let table = server.read_table().await?;
    let is_replica = info.text("role") != Some("master");
    if is_replica {
        server.call(&["READONLY"]).await?;
    }

    let foreign = count_foreign_keys(server, info, &table).await?;
    if !is_replica {
        let imported = import_foreign_slots(session, server, &table, &foreign).await?;
        // A migration can bring the keys of any further slot meanwhile.
        let owned = table.own_row().map(|row| row.slots.clone()).unwrap_or_default();
        return Ok((find_readable_slots(&table).union(&imported), SlotSet::all().difference(&owned)));
    }

    if foreign.keys > 0 {
        let node = &server.target;
        let keys = format_keys(foreign.keys);
        return Err(RepairError::refuse(format!(
            "{node} has {keys} in slots that its primary does not own, where DUMP fails. {USE_BGSAVE}"
        )));
    }
    Ok((find_readable_slots(&table), find_importing_slots(&table)))
}
