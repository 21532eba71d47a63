//! The operation `save` with a file: copies the keys of a running node.

use std::path::Path;
use std::time::Duration;

use super::connection::Connection;
use super::disks::require_working_disk;
use super::earlier_file::{EarlierFile, give_name_to_newer, is_completely_restored, require_similar_size};
use super::error::{RepairError, Result};
use super::key_file::batch::describe_vanished;
use super::key_file::file_writer::{KeyWriter, is_file_of_save, name_with_time};
use super::keys::claims::{Claims, fail_for_change};
use super::keys::foreign_keys::{count_foreign_keys, import_foreign_slots};
use super::keys::scanner::KeyScanner;
use super::save_on_server::keep_hidden_keys;
use super::session::Session;
use super::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::ClusterNodes;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::info::Info;
use rce_cluster::model::slots::SlotSet;
use rce_diagnosis::operations::decision::Announcement;
use rce_diagnosis::operations::key_access::{find_assigned_slots, find_importing_slots, find_readable_slots};
use rce_diagnosis::operations::rejoin::is_outdated_primary;
use rce_diagnosis::operations::server_state::{Reliance, count_keys};

/// The setting with which a node serves reads although some slots have no owner in its table.
const READS_WHEN_DOWN: &str = "cluster-allow-reads-when-down";

/// How the keys in the slots of a node are read.
#[derive(Default)]
struct SlotAccess {
    /// The slots whose keys the node lets a client read. `importing` has the slots among them that need `ASKING`.
    readable: SlotSet,
    importing: SlotSet,
    /// The other slots with keys.
    claims: Option<Claims>,
}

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
    session.confirm(&announce(announcement, &mut server).await?).await?;

    // Keys that were written to standard output cannot be taken back, so the run must not start again with another login.
    session.has_changed |= path == Path::new("-");
    let _permit = session.reserve_transfer().await;
    // The server is read again, because the waits can be long, and the origin must have the offset at which the copy begins.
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
            describe_vanished(announced, keys)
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
    let is_done_with = !earlier.is_current || is_completely_restored(&earlier.path);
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

    if info.text("cluster_enabled") == Some("1") {
        announcement = match announce_foreign_keys(announcement.clone(), server, &info).await {
            // A replica with `replica-serve-stale-data no` refuses to count its keys, so the announcement can only state what may
            // happen.
            Err(error) if error.has_code("MASTERDOWN") => announcement
                .note(format!("If {} has keys of other shards, a script claims their slots.", server.target)),
            result => result?,
        };
    }

    Ok(announcement
        .send(&server.target, "SCAN, and for each key: MEMORY USAGE, DUMP, and its time of expiry"))
}

/// Adds the commands that read the keys in slots which the shard of a node does not own.
async fn announce_foreign_keys(
    mut announcement: Announcement,
    server: &mut Connection,
    info: &Info,
) -> Result<Announcement> {
    let target = server.target.clone();
    let table = server.read_table().await?;
    let foreign = count_foreign_keys(server, info, &table).await?;
    let is_replica = info.text("role") != Some("master");

    let has_other_owner =
        foreign.slots.is_empty() || !foreign.slots.is_disjoint(&find_assigned_slots(&table));
    if !is_replica && foreign.keys > 0 && has_other_owner {
        let keys = format_keys(foreign.keys);
        let command =
            format!("CLUSTER SETSLOT SLOT IMPORTING OWNER until the end, for {keys} in foreign slots");
        announcement = announcement.send(&target, command);
    }

    let Some(claims) = Claims::find(server, info, &table, &foreign).await? else { return Ok(announcement) };
    if claims.is_hiding_replica() {
        announcement = announcement
            .send(&target, "in one script, to list hidden keys: CLUSTER REPLICATE OWNER, and CLUSTER REPLICATE PRIMARY again")
            .send(&target, "BGREWRITEAOF, only if it writes no AOF and hides keys in slots without an owner");
    }
    if is_replica && has_other_owner {
        if !list_needed_settings(server, info).await?.contains(&READS_WHEN_DOWN) {
            announcement = announcement.send(&target, format!("CONFIG SET {READS_WHEN_DOWN} yes"));
        }
        announcement = announcement
            .caution(format!("{target} does not know the owners of some slots until their next ping."));
    }
    Ok(announcement.send(
        &target,
        "in one script, for keys outside the slots of its shard: CLUSTER ADDSLOTS, DUMP, CLUSTER DELSLOTS",
    ))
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
    let mut access = SlotAccess::default();
    if is_in_cluster {
        access = open_all_slots(session, &mut server, &before).await?;
    }

    let mut scanner = KeyScanner::new(server, &before, session.terminal);
    scanner.importing = access.importing;
    scanner.skipped = access.claims.as_ref().map(|claims| claims.slots.clone()).unwrap_or_default();
    file.write_batch(&scanner.read_libraries(&before).await?).await?;
    write_batches(session, &mut scanner, file).await?;

    let mut server = scanner.server;
    if let Some(claims) = access.claims {
        server = copy_claimed_keys(session, server, claims, file).await?;
    }

    if is_in_cluster && !access.readable.is_subset(&find_readable_slots(&server.read_table().await?)) {
        return Err(fail_for_change(&server));
    }

    session.conclude("").await?;
    // An error is ignored here, because the keys are complete. The end of the run tries the undo again, and reports what is left.
    session.undo().await.unwrap_or_default();
    Ok(file.keys - earlier_keys)
}

/// Writes the keys that a node gives out only while it claims their slots. Returns the connection.
async fn copy_claimed_keys(
    session: &mut Session,
    mut server: Connection,
    mut claims: Claims,
    file: &mut KeyWriter,
) -> Result<Connection> {
    let target = server.target.clone();
    let node = find_member(&session.view, &target);

    // Listing hidden keys switches the replica to another primary, which would interrupt its working link. A replica hides keys during
    // every migration into its shard, so they are left out with a warning.
    if claims.is_hiding_replica() && node.is_some_and(|node| is_replicated(&session.view, node)) {
        session.print(format!(
            "Caution: {target} hides {} in slots that its shard does not own, and the file lacks them. Its primary has the same \
             keys, so save that node to get them.",
            format_keys(claims.hidden_keys)
        ));
        return Ok(server);
    }

    require_working_disk(session, &target)?;

    let info = server.read_info().await?;
    let assigned = find_assigned_slots(&server.read_table().await?);
    let is_replica = info.text("role") != Some("master");
    if is_replica && !claims.slots.is_disjoint(&assigned) {
        session.set_temporarily(&mut server, READS_WHEN_DOWN, "yes").await?;
    }

    claims.locate_hidden_keys(&mut server).await?;
    let unlisted_keys = if claims.is_hiding_replica() { claims.hidden_keys } else { 0 };
    let forgotten = claims.slots.intersection(&assigned);

    let mut scanner = KeyScanner::new(server, &info, session.terminal);
    scanner.claims = Some(claims);
    write_batches(session, &mut scanner, file).await?;

    if !forgotten.is_empty() {
        wait_for_owners(session, &target, &forgotten).await;
    }
    if unlisted_keys > 0 {
        keep_hidden_keys(session, &mut scanner.server, unlisted_keys).await?;
    }
    // The server may have closed a connection that was idle meanwhile.
    session.connect(&target).await
}

/// Waits until a replica knows the owners of these slots again. A replica that is cut off learns them when it returns.
async fn wait_for_owners(session: &mut Session, target: &Target, slots: &SlotSet) {
    let has_owners = |table: &ClusterNodes| slots.is_subset(&find_assigned_slots(table));
    let find = |view: &ClusterView| has_owners(find_member(view, target)?.cluster_nodes()?).then_some(());

    let limit = Duration::from_secs_f64(session.view.node_timeout());
    let learned = session.wait_for(&format!("{target} to learn the owners of its slots"), limit, find).await;
    if learned.is_none() {
        session.print(format!("{target} learns the owners of the slots {slots} again when it reaches them."));
    }
}

/// Writes all batches of a scanner.
async fn write_batches(session: &mut Session, scanner: &mut KeyScanner, file: &mut KeyWriter) -> Result<()> {
    let mut progress = Progress::new(session.terminal);
    loop {
        let batch = match scanner.read_batch().await {
            // During the save, the node has noticed that it is cut off, or has lost its link. Reads are allowed again, and the batch is
            // repeated.
            Err(error) if error.has_code("CLUSTERDOWN") || error.has_code("MASTERDOWN") => {
                allow_reads(session, &mut scanner.server).await?;
                scanner.read_batch().await
            }
            result => result,
        };
        match batch {
            Ok(Some(batch)) => file.write_batch(&batch).await?,
            Ok(None) => return Ok(()),
            Err(error) if error.has_code("MOVED") || error.has_code("LOADING") => {
                return Err(fail_for_change(&scanner.server));
            }
            Err(error) => return Err(error),
        }
        progress.report(|| format!("So far: {} saved.", format_keys(file.keys)));
    }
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
            wanted.push(READS_WHEN_DOWN);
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

/// Makes the keys of a node readable, as far as that needs no script.
async fn open_all_slots(session: &mut Session, server: &mut Connection, info: &Info) -> Result<SlotAccess> {
    let table = server.read_table().await?;
    let is_replica = info.text("role") != Some("master");
    if is_replica {
        server.call(&["READONLY"]).await?;
    }

    let foreign = count_foreign_keys(server, info, &table).await?;
    let claims = Claims::find(server, info, &table, &foreign).await?;
    let readable = find_readable_slots(&table);
    if is_replica {
        return Ok(SlotAccess { readable, importing: find_importing_slots(&table), claims });
    }

    let imported =
        import_foreign_slots(session, server, &table, &foreign, &find_assigned_slots(&table)).await?;
    // All slots that the node does not own are read with `ASKING`, because a migration into any of them can begin during the save.
    let owned = table.own_row().map(|row| row.slots.clone()).unwrap_or_default();
    Ok(SlotAccess {
        readable: readable.union(&imported),
        importing: SlotSet::all().difference(&owned),
        claims,
    })
}
