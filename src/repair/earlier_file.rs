//! A file of `save` that exists already: whether it belongs to the present incident, and how a newer file takes its name.

use std::fs;
use std::path::{Path, PathBuf};

use rustix::fs::{XattrFlags, getxattr, setxattr};

use super::error::{RepairError, Result};
use super::key_file::file_reader::{Contents, KeyReader};
use super::key_file::file_writer::{is_file_of_save, name_with_time};
use super::session::Session;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::sorting::Order;
use rce_operations::origin::{IncidentEnd, Origin, Restored};
use rce_operations::rejoin::links::ReplicaLink;
use rce_polling::system_clock::wall_time;

/// The extended attribute that records the end of the incident in which a file was saved. An attribute is used because it does not
/// change the content of the file, and survives a rename.
const END_ATTRIBUTE: &str = "user.redis-cluster-exporter.incident-end";

/// The extended attribute of a file whose keys have been restored.
const RESTORED_ATTRIBUTE: &str = "user.redis-cluster-exporter.restored";

/// The value of `RESTORED_ATTRIBUTE` that version 0.11.0 has written after a complete restore.
const UNDATED_RESTORE: &[u8] = b"1";

const MAX_ATTRIBUTE_BYTES: usize = 512;

/// The size in bytes of the closing command in a file without keys. A file with any key or library has more bytes after its first
/// command.
const END_COMMAND_BYTES: u64 = 46;

/// The word that is appended to the name of a file when a newer file replaces it: `keys.resp.earlier-TIME`.
const EARLIER: &str = "earlier";

/// What is known about a file of `save`.
pub(super) struct EarlierFile {
    pub(super) path: PathBuf,
    pub(super) origin: Option<Origin>,
    /// The member whose keys the file has.
    pub(super) node: Option<NodeId>,
    pub(super) is_empty: bool,
    /// Whether the file was saved in the present incident of that member.
    pub(super) is_current: bool,
    pub(super) end: Option<IncidentEnd>,
    pub(super) restored: Option<Restored>,
}

impl EarlierFile {
    /// Reads the beginning of a file, and compares it with the cluster. Returns `None` if it is no file of `save`.
    pub(super) async fn examine(session: &Session, path: &Path) -> Option<Self> {
        if !is_file_of_save(path) {
            return None;
        }

        let origin = {
            let _permit = session.reserve_transfer().await;
            read_head(path).await.origin
        };
        let node = origin.as_ref().and_then(|origin| origin.find_node(&session.view)).map(|node| node.id);
        let link = match node {
            Some(id) => read_link(session, id).await,
            None => None,
        };

        let end = read_end(path);
        let restored = read_restored(path);
        let is_past = match (&end, &origin) {
            (Some(end), _) => {
                let is_held = node.is_some_and(|id| session.had_hold_for(id));
                end.is_followed_by_incident(link.as_ref(), is_held, restored.map(|it| it.at), wall_time())
            }
            (None, Some(origin)) => origin.is_before_incident(&session.view, link.as_ref(), wall_time()),
            (None, None) => true,
        };
        let is_empty = measure_keys(path).await.is_ok_and(|bytes| bytes <= END_COMMAND_BYTES);
        Some(Self { path: path.to_owned(), origin, node, is_empty, is_current: !is_past, end, restored })
    }
}

/// Reads a replica's connection to its primary with `CLIENT LIST`. Returns `None` if the link is down, or if the command fails.
pub(super) async fn read_link(session: &Session, id: NodeId) -> Option<ReplicaLink> {
    let node = session.view.member(id).filter(|node| node.is_link_up())?;
    let of_replica = list_clients(session, id, "master").await?;

    let of_primary = match session.view.primary_of(node) {
        Some(primary) if primary.is_up() => list_clients(session, primary.id, "slave").await,
        _ => None,
    };
    ReplicaLink::from_clients(node.info()?.text("run_id")?, &of_replica, &of_primary.unwrap_or_default())
}

async fn list_clients(session: &Session, id: NodeId, kind: &str) -> Option<String> {
    session.connect_to(id).await.ok()?.call_for_text(&["CLIENT", "LIST", "TYPE", kind]).await.ok()
}

/// Records in an extended attribute that the incident of a file has ended. Errors are ignored: without the attribute, a later run
/// judges the file by its origin alone.
pub(super) fn record_end(path: &Path, end: &IncidentEnd) {
    let value = serde_json::to_vec(end).unwrap_or_default();
    setxattr(path, END_ATTRIBUTE, &value, XattrFlags::empty()).unwrap_or_default();
}

/// Records that keys of a file were restored now. `is_complete` is whether those were all its keys.
pub(super) fn record_restore(path: &Path, is_complete: bool) {
    let was_complete = read_restored(path).is_some_and(|earlier| earlier.is_complete);
    let restored = Restored { at: wall_time().as_seconds() as u64, is_complete: is_complete || was_complete };

    let value = serde_json::to_vec(&restored).unwrap_or_default();
    setxattr(path, RESTORED_ATTRIBUTE, &value, XattrFlags::empty()).unwrap_or_default();
}

fn read_restored(path: &Path) -> Option<Restored> {
    let value = read_attribute(path, RESTORED_ATTRIBUTE)?;
    if value == UNDATED_RESTORE {
        return Some(Restored { at: 0, is_complete: true });
    }
    serde_json::from_slice(&value).ok()
}

fn read_end(path: &Path) -> Option<IncidentEnd> {
    serde_json::from_slice(&read_attribute(path, END_ATTRIBUTE)?).ok()
}

fn read_attribute(path: &Path, name: &str) -> Option<Vec<u8>> {
    let mut value = [0_u8; MAX_ATTRIBUTE_BYTES];
    let length = getxattr(path, name, &mut value[..]).ok()?;
    Some(value[..length].to_vec())
}

/// Reads the first command of a file, which has the origin. Returns empty contents if the file cannot be read.
async fn read_head(path: &Path) -> Contents {
    KeyReader::open(path).await.map(|reader| reader.contents).unwrap_or_default()
}

/// The size of a file in bytes, without its first command. That command holds the origin, which can be larger than a few keys and would
/// distort a comparison.
async fn measure_keys(path: &Path) -> std::io::Result<u64> {
    Ok(fs::metadata(path)?.len().saturating_sub(read_head(path).await.head_bytes))
}

/// Fails if the file `newer` is less than half as large as the earlier file at `path`. The node may then have lost keys, so the earlier
/// file must keep its name.
pub(super) async fn require_similar_size(newer: &Path, path: &Path) -> Result<()> {
    let fail = |error| RepairError::Failed(format!("Cannot rename {}: {error}", newer.display()));
    if measure_keys(newer).await.map_err(fail)? >= measure_keys(path).await.map_err(fail)? / 2 {
        return Ok(());
    }

    Err(RepairError::Failed(format!(
        "The node may have lost keys: its copy {} is far smaller than the earlier {}, which keeps its name.",
        newer.display(),
        path.display()
    )))
}

/// Renames the file at `path` to `PATH.earlier-TIME`, and then `newer` to `path`. Prints the new name of the earlier file.
pub(super) fn give_name_to_newer(session: &Session, newer: &Path, path: &Path) -> Result<()> {
    let earlier = name_with_time(path, EARLIER);
    fs::rename(path, &earlier)
        .and_then(|()| fs::rename(newer, path))
        .map_err(|error| RepairError::Failed(format!("Cannot rename {}: {error}", newer.display())))?;

    session.print(format!("The earlier file is kept as {}.", earlier.display()));
    Ok(())
}

/// Finds the file that was at `path` until a newer one replaced it: the latest `PATH.earlier-TIME`.
pub(super) fn find_predecessor(path: &Path) -> Option<PathBuf> {
    let start = format!("{}.{EARLIER}-", path.file_name()?.to_string_lossy());
    list_neighbours(path, &start).pop()
}

/// The files in the directory of `path` whose names begin with `start`, in the order of their names.
pub(super) fn list_neighbours(path: &Path, start: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(path.with_file_name(".")).into_iter().flatten().flatten();
    let names =
        entries.map(|entry| entry.file_name()).filter(|name| name.to_string_lossy().starts_with(start));

    let mut paths = Vec::from_iter(names.map(|name| path.with_file_name(name)));
    paths.order();
    paths
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_stays_completely_restored_after_a_later_partial_restore() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let is_complete = || read_restored(file.path()).map(|restored| restored.is_complete);
        assert_eq!(is_complete(), None);

        record_restore(file.path(), false);
        assert_eq!(is_complete(), Some(false));

        record_restore(file.path(), true);
        record_restore(file.path(), false);
        assert_eq!(is_complete(), Some(true));
    }

    #[test]
    fn attribute_of_version_0_11_0_shows_a_complete_restore() {
        let file = tempfile::NamedTempFile::new().unwrap();
        setxattr(file.path(), "user.redis-cluster-exporter.restored", b"1", XattrFlags::empty()).unwrap();

        assert!(read_restored(file.path()).unwrap().is_complete);
    }
}
