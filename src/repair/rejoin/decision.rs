//! Shows the person what a restore would do, for a file that `rejoin` does not restore.

use std::fs;
use std::path::Path;

use crate::key_file::batch::SavedKey;
use crate::key_file::file_writer::name_with_time;
use crate::keys::missing::{count_missing_in_file, describe_missing};
use crate::session::Session;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::slots::compute_slot;
use rce_operations::arguments::{Operation, Restore};
use rce_operations::rejoin::OutdatedCopy;

/// Prints how many of the `keys` of a file the cluster lacks, and the command that restores them.
pub(super) async fn offer_restore(session: &Session, restore: Restore, keys: u64) {
    let missing = count_missing_in_file(session, Path::new(&restore.source), |_| true).await;
    if missing == Some(0) {
        return session.print("The cluster lacks none of these keys, so there is nothing to restore.");
    }

    let lack = describe_missing(missing, keys);
    session.print(format!(
        "No key is restored from it. {lack}. The keys that clients have deleted are among them. To add all missing keys, run:"
    ));
    session.print(format!("  $ {}", session.write_call(&Operation::Restore(restore))));
}

/// Renames the saved file of a node to `PATH.outdated-TIME` if its primary has received all its writes. Restoring it would only bring
/// back deleted keys, so the printed restore step must not find it. Returns whether the file was renamed.
pub(super) async fn set_aside_if_outdated(session: &Session, node: NodeId, path: &Path) -> bool {
    let Some(copy) = OutdatedCopy::find(&session.view, node) else { return false };

    // A primary also deletes the keys of slots that it loses, without any client asking for it. So the file stays if the cluster lacks
    // any of its keys outside the primary's slots.
    let may_be_lost = |key: &SavedKey| {
        !copy.primary.slots.contains(compute_slot(&key.name)) || copy.may_hide(key.count_bytes())
    };
    if count_missing_in_file(session, path, may_be_lost).await != Some(0) {
        return false;
    }

    let new_path = name_with_time(path, "outdated");
    if fs::rename(path, &new_path).is_err() {
        return false;
    }

    session.print(format!(
        "{} So a restore would only bring back keys that were deleted or evicted since. The file is kept as {}.",
        copy.describe(),
        new_path.display()
    ));
    true
}
