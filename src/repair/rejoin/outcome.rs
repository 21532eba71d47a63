//! The end of a `rejoin`: whether its node has lost keys that no file has, and which file the person finds under `--file`.

use std::path::{Path, PathBuf};

use super::files::{Files, is_saved_by_group};
use crate::earlier_file::{EarlierFile, give_name_to_newer, list_neighbours, read_link, record_end};
use crate::error::Result;
use crate::key_file::file_writer::{KeyWriter, name_with_time};
use crate::session::Session;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_operations::arguments::Rejoin;
use rce_operations::nodes::find_node;
use rce_operations::origin::{IncidentEnd, Origin};
use rce_operations::rejoin::links::{
    Protection, describe_keys_deleted_with_slots, describe_sync_without_hold,
};
use rce_polling::system_clock::wall_time;

/// What a person can still do about keys that no file has.
const USE_COPY: &str = "If you have copied its data directory, restore the keys from that copy.";

/// Describes the keys that the node of the call has deleted when it learned that their slots belong to another shard. This can be
/// detected only before the node has synced.
pub(super) fn describe_deleted_keys(session: &Session, arguments: &Rejoin, id: NodeId) -> Option<String> {
    let successor = find_node(&session.view, arguments.primary.as_ref()?).ok()?;
    let text = describe_keys_deleted_with_slots(&session.view, session.view.member(id)?, successor)?;
    Some(format!("{text} {USE_COPY}"))
}

/// Describes the keys that the node of the call has deleted in a full sync; `None` if a file has them, or if there was no such sync.
pub(super) async fn describe_missed_keys(
    session: &Session,
    files: &Files<'_>,
    id: NodeId,
    protection: Protection,
) -> Option<String> {
    if files.saved.contains(&id) || is_saved_by_group(session, id) {
        return None;
    }

    let node = session.view.member(id)?;
    let Some(link) = read_link(session, id).await else {
        if node.is_link_up() {
            session.print(format!(
                "Caution: Without CLIENT LIST, this command cannot tell whether {node} has synced without a hold."
            ));
        }
        return None;
    };
    let expects_hold = files.arguments.primary.is_some() || !files.holders.is_empty();
    let sync = describe_sync_without_hold(&session.view, node, &link, protection, expects_hold)?;

    let mut consequence =
        "If this node had keys of its own, they are deleted, and this command has not saved them.".to_owned();
    for file in list_files(session, files, id).await {
        let is_complete = file.origin.as_ref().is_some_and(|origin| !origin.may_lack_later_writes());
        let has_all_keys = match &file.end {
            Some(end) => end.link == link.name && !end.has_missed_keys,
            None => file.is_current && !file.is_empty && is_complete,
        };
        if has_all_keys {
            return None;
        }

        if file.is_current && !file.is_empty {
            let name = file.path.display();
            consequence =
                format!("{name} has its earlier keys. The writes that it took after that save are deleted.");
        }
    }
    Some(format!("{sync} {consequence} {USE_COPY}"))
}

/// Lists the saved files of a node: the one that `--file` names, and those with a generated name in the same directory.
async fn list_files(session: &Session, files: &Files<'_>, id: NodeId) -> Vec<EarlierFile> {
    let given = files.arguments.file.as_deref();
    let start = KeyWriter::write_name_start(&id.to_string());
    let mut paths = list_neighbours(given.unwrap_or(Path::new(&start)), &start);
    paths.retain(|path| path.extension().is_some_and(|ending| ending == "resp") && Some(&**path) != given);
    paths.extend(given.map(Path::to_owned));

    let mut found = Vec::new();
    for path in paths {
        let file = EarlierFile::examine(session, &path).await;
        found.extend(file.filter(|file| file.node == Some(id)));
    }
    found
}

/// Makes sure that `--file` names a file of the present incident, because a person may restore it next. Fails if an older file stays
/// under that name.
pub(super) async fn leave_file(session: &Session, files: &mut Files<'_>) -> Result<()> {
    let arguments = files.arguments;
    let Some(path) = &arguments.file else { return Ok(()) };
    if files.written.contains(path) {
        return Ok(());
    }

    let name = path.display();
    let id = session.find(&files.arguments.node).await.ok();
    let earlier = EarlierFile::examine(session, path).await;
    if let Some(earlier) = &earlier
        && files.is_in_place(session, earlier, id)
    {
        if let (Some(origin), false) = (&earlier.origin, earlier.is_empty) {
            session.print(format!("{name} stays as it is. Its keys were saved from {origin}."));
        }
        return Ok(());
    }

    let new_path = if earlier.is_some() { name_with_time(path, "newer") } else { path.clone() };
    let result = match write_substitute(session, files, id, &new_path).await {
        Ok(result) => result,
        // The error is only printed: no older file has this name, so a later restore cannot take a wrong file.
        Err(error) if earlier.is_none() => {
            session.print(format!("No file {name} is written. {}", error.to_string().trim_end()));
            return Ok(());
        }
        Err(error) => {
            session.print(format!("Caution: {name} is from before this incident. Do not restore it."));
            return Err(error);
        }
    };

    if earlier.is_some() {
        give_name_to_newer(session, &new_path, path)?;
    }
    files.written.push(path.clone());
    session.print(match result {
        Some(other) => {
            format!("{name} is another name for {}, which an earlier call has saved.", other.display())
        }
        None => format!("Wrote {name} as an empty file, because no keys were saved to it."),
    });
    Ok(())
}

/// Creates the file of a node that this run has not saved. If the call for another node has saved it, the file is a link to that copy,
/// whose path is returned. Otherwise the file has no keys.
async fn write_substitute(
    session: &Session,
    files: &Files<'_>,
    id: Option<NodeId>,
    path: &Path,
) -> Result<Option<PathBuf>> {
    if let Some(id) = id
        && let Some(copy) =
            list_files(session, files, id).await.into_iter().rfind(|file| file.is_current && !file.is_empty)
    {
        let is_linked = std::fs::hard_link(&copy.path, path).is_ok();
        if is_linked {
            return Ok(Some(copy.path));
        }
        session.print(format!("The saved keys of this node are in {}.", copy.path.display()));
    }

    let origin = Origin::without_keys(files.arguments.node.clone(), id, wall_time());
    KeyWriter::create(path, "")?.with_origin(&origin).finish().await?;
    Ok(None)
}

/// Records on the files of a call that their nodes have rejoined. A repeated call then leaves the files in place, while a call in a
/// later incident replaces them.
pub(super) async fn record_ends(session: &Session, files: &Files<'_>, has_missed_keys: bool) {
    for path in files.written.iter().chain(&files.arguments.file) {
        let Some(file) = EarlierFile::examine(session, path).await else { continue };
        let Some(id) = file.node else { continue };
        let is_current = file.is_current || files.written.contains(path);
        if !is_current || file.end.is_some() {
            continue;
        }

        if let Some(link) = read_link(session, id).await {
            let has_missed_keys = has_missed_keys && files.named == Some(id);
            let ended_at = wall_time().as_seconds() as u64;
            record_end(path, &IncidentEnd { link: link.name, has_missed_keys, ended_at });
        }
    }
}
