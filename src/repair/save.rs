//! The operation `save` with a file: copies the keys of a running node.

pub(super) mod own_file;

use std::path::Path;

use super::connection::Connection;
use super::disks::announce_test;
use super::earlier_file::{EarlierFile, give_name_to_newer, require_similar_size};
use super::error::{RepairError, Result};
use super::key_file::batch::describe_vanished;
use super::key_file::file_writer::{KeyWriter, is_file_of_save, name_with_time};
use super::keys::foreign_keys::{count_foreign_keys, import_foreign_slots, list_servers_to_test};
use super::keys::scanner::KeyScanner;
use super::session::Session;
use super::terminal::Progress;
use own_file::{refer_to_own_file, require_readable_keys, show_way};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::info::Info;
use rce_cluster::model::slots::SlotSet;
use rce_operations::decision::Announcement;
use rce_operations::key_access::{
    find_assigned_slots, find_importing_slots, find_readable_slots, list_databases,
};
use rce_operations::rejoin::is_outdated_primary;
use rce_operations::server_state::{Reliance, count_keys};

/// The errors with which a node refuses all reads until [`allow_reads`].
const REFUSED_READS: [&str; 2] = ["CLUSTERDOWN", "MASTERDOWN"];

/// The numbers of keys in a finished save.
pub(super) struct Copied {
    /// The keys that the server counted at the start.
    counted: u64,
    pub(super) saved: u64,
}

pub(super) async fn run(session: &mut Session, node: &str, path: &Path) -> Result<()> {
    let result = save_to_file(session, node, path).await;
    if matches!(result, Err(RepairError::NeedsOwnFile(_))) {
        show_way(session, &[node.to_owned()], &[]);
    }
    result
}

async fn save_to_file(session: &mut Session, node: &str, path: &Path) -> Result<()> {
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
    if session.terminal.can_stop_at_announcement() {
        check_in_advance(session, &target).await?;
    }

    let mut announcement =
        Announcement::new(format!("Copy the {} of {target} to {}.", format_keys(announced), file.name));
    let earlier = EarlierFile::examine(session, path).await;
    let is_superseded =
        earlier.as_ref().is_some_and(|earlier| is_superseded(&session.view, earlier, &target));
    let protected = if is_superseded { None } else { earlier.and_then(|earlier| earlier.origin) };
    let replaced = protected.filter(|origin| origin.is_replaced_on(&session.view, &info));
    let mut obstacle = replaced.map(|origin| {
        format!(
            "{} was saved from {origin}, and {target} has another replication history now. That file may have the only copy of some keys.",
            path.display()
        )
    });
    if session.terminal.is_dry_run || session.terminal.accepts_risk {
        announcement = announcement.risk(obstacle.take());
    }
    let announcement = announce(session, announcement, &mut server).await?;
    session.confirm(&announcement).await?;

    // Keys that were written to standard output cannot be taken back, so the run must not start again with another login.
    session.has_changed |= path == Path::new("-");
    let _permit = session.reserve_transfer().await;
    // The server is read again, because the waits can be long, and the origin must have the offset at which the copy begins.
    let mut server = session.connect(&target).await?;
    let info = server.read_info().await?;
    let mut file = file.with_origin(&session.read_origin(&mut server, &info).await?);
    let Copied { counted, saved: keys } = copy_keys(session, &target, &mut file).await?;
    file.finish().await?;

    if let Some(newer) = newer {
        session.set_way_forward([]);
        if let Some(text) = obstacle {
            return Err(RepairError::Failed(format!(
                "{text} It keeps its name until you rename it, and the present keys are in {}.",
                file.name
            )));
        }
        if !is_superseded {
            require_similar_size(&newer, path).await?;
        }
        give_name_to_newer(session, &newer, path)?;
        file.name = path.display().to_string();
    }

    session.print(match keys {
        0 => format!("{target} has no keys. Wrote an empty copy to {}.", file.name),
        _ => format!(
            "Saved {} of {target} to {}.{} Later writes are not in it.",
            format_keys(keys),
            file.name,
            describe_vanished(counted, keys)
        ),
    });
    Ok(())
}

/// Whether a new save replaces an earlier file without any check of its size or origin. That is so if the earlier file is empty. It is
/// also so if the node is in an incident, and the file is from an earlier one or was fully restored: the restore step of the present
/// incident expects the new keys under that name.
fn is_superseded(view: &ClusterView, earlier: &EarlierFile, target: &Target) -> bool {
    let has_incident = find_member(view, target).is_some_and(|node| {
        if node.link().is_some() { !is_replicated(view, node) } else { is_outdated_primary(view, node) }
    });
    let is_done_with = !earlier.is_current || earlier.restored.is_some_and(|restored| restored.is_complete);
    earlier.is_empty || (has_incident && is_done_with)
}

fn find_member<'a>(view: &'a ClusterView, target: &Target) -> Option<&'a Member> {
    view.members.iter().find(|node| node.is_up() && node.replies_at() == Some(target))
}

/// Whether the primary of a node replies, and confirms that the node receives its writes.
fn is_replicated(view: &ClusterView, node: &Member) -> bool {
    view.primary_of(node).is_some_and(|primary| primary.is_up() && primary.is_followed_by(node))
}

/// Adds the commands with which [`save_node`] reads this server.
pub(super) async fn announce(
    session: &Session,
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
            let keys = format_keys(keys);
            let marks =
                format!("CLUSTER SETSLOT SLOT IMPORTING OWNER until the end, for {keys} in foreign slots");
            let tested = list_servers_to_test(session, &server.target).await;
            announcement = announce_test(announcement, &session.view, &tested).send(&server.target, marks);
        }
    }

    Ok(announcement
        .send(&server.target, "SCAN, and for each key: MEMORY USAGE, DUMP, and its time of expiry"))
}

/// Finds the reasons to refuse a save that show without any change of the server. The save itself looks for them again.
pub(super) async fn check_in_advance(session: &Session, target: &Target) -> Result<()> {
    let check = async {
        let mut server = session.connect(target).await?;
        let info = server.read_info().await?;
        let mut importing = SlotSet::new();
        if info.text("cluster_enabled") == Some("1") {
            let table = server.read_table().await?;
            require_readable_keys(&mut server, &info, &table).await?;
            importing = find_importing_slots(&table);
        }

        let mut scanner = KeyScanner::open(session, server, &info).await?;
        scanner.importing = importing;
        scanner.require_room().await.map_err(refer_to_own_file)
    };

    match check.await {
        Err(error) if refuses_reads(&error) || error.has_code("MOVED") => Ok(()),
        result => result,
    }
}

/// Writes all keys and libraries of a server into the file. It fails if any could be missing.
pub(super) async fn save_node(
    session: &mut Session,
    target: &Target,
    file: &mut KeyWriter,
) -> Result<Copied> {
    session.watch(target, Reliance::RoleAndKeys).await?;
    let _permit = session.reserve_transfer().await;
    copy_keys(session, target, file).await
}

/// Does the work of [`save_node`], for a caller that watches the server and has reserved a transfer.
async fn copy_keys(session: &mut Session, target: &Target, file: &mut KeyWriter) -> Result<Copied> {
    let mut server = session.connect(target).await?;
    let before = server.read_info().await?;
    allow_reads(session, &mut server).await?;

    let mut scanner = KeyScanner::open(session, server, &before).await?;
    let mut readable = None;
    if before.text("cluster_enabled") == Some("1") {
        readable = Some(open_all_slots(session, &mut scanner, &before).await?);
    }
    let counted = count_listed_keys(&mut scanner.server, &before).await?;

    read_patiently(session, &mut scanner, KeyScanner::require_room).await?;
    file.write_batch(&scanner.read_libraries(&before).await?).await?;
    let mut progress = Progress::new(session.terminal);
    scanner.may_read_ahead = true;
    while let Some(batch) = read_patiently(session, &mut scanner, KeyScanner::read_batch).await? {
        file.write_batch(&batch).await?;
        progress.advance(file.keys, counted, || format!("So far: {} saved", format_keys(file.keys)));
    }

    if let Some(slots) = readable
        && !slots.is_subset(&find_readable_slots(&scanner.server.read_table().await?))
    {
        return Err(fail_for_change(target));
    }

    session.conclude("").await?;
    // An error is ignored here, because the keys are complete. The end of the run tries the undo again, and reports what is left.
    session.undo().await.unwrap_or_default();
    Ok(Copied { counted, saved: file.keys })
}

/// Counts the keys that `SCAN` lists. `INFO` also counts those of an atomic import.
async fn count_listed_keys(server: &mut Connection, info: &Info) -> Result<u64> {
    let mut keys = 0;
    for database in list_databases(info) {
        server.select(database).await?;
        keys += server.call_for_count(&["DBSIZE"]).await?;
    }
    Ok(keys)
}

/// Runs a step of the scanner. If the node has noticed meanwhile that it is cut off, or has lost its link, reads are allowed again, and
/// the step is repeated.
async fn read_patiently<T>(
    session: &mut Session,
    scanner: &mut KeyScanner,
    read: impl AsyncFn(&mut KeyScanner) -> Result<T>,
) -> Result<T> {
    let mut result = read(scanner).await;
    if result.as_ref().is_err_and(refuses_reads) {
        allow_reads(session, &mut scanner.server).await?;
        result = read(scanner).await;
    }

    match result {
        Err(error) if error.has_code("MOVED") || error.has_code("LOADING") => {
            Err(fail_for_change(&scanner.server.target))
        }
        result => result.map_err(refer_to_own_file),
    }
}

fn refuses_reads(error: &RepairError) -> bool {
    REFUSED_READS.iter().any(|code| error.has_code(code))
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
            // A managed service may have no CONFIG, so this error is ignored. If the server then refuses the reads, that error is
            // reported.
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

/// Makes all keys of a node readable for the scanner, or refuses. Returns the slots that must stay readable.
async fn open_all_slots(session: &mut Session, scanner: &mut KeyScanner, info: &Info) -> Result<SlotSet> {
    let server = &mut scanner.server;
    let table = server.read_table().await?;
    let foreign = require_readable_keys(server, info, &table).await?;
    let readable = find_readable_slots(&table);
    if info.text("role") != Some("master") {
        scanner.importing = find_importing_slots(&table);
        return Ok(readable);
    }

    let imported =
        import_foreign_slots(session, server, &table, &foreign, &find_assigned_slots(&table)).await?;
    // All slots that the node does not own are read with `ASKING`, because a migration into any of them can begin during the save.
    let owned = table.own_row().map(|row| row.slots.clone()).unwrap_or_default();
    scanner.importing = SlotSet::all().difference(&owned);
    Ok(readable.union(&imported))
}
