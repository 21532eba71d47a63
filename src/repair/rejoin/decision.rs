//! Shows the person what a restore would do, for a file that `rejoin` does not restore.

use std::path::Path;

use crate::keys::missing::{count_missing_in_file, describe_missing};
use crate::session::Session;
use rce_cluster::model::slots::SlotSet;
use rce_diagnosis::operations::arguments::{Operation, Restore};

/// Prints how many of the `keys` of a file the cluster lacks, and the command that restores them.
pub(super) async fn offer_restore(session: &Session, restore: Restore, keys: u64) {
    let missing = count_missing_in_file(session, Path::new(&restore.source), &SlotSet::all()).await;
    if missing == Some(0) {
        return session.print("The cluster lacks none of these keys, so there is nothing to restore.");
    }

    let lack = describe_missing(missing, keys);
    session.print(format!(
        "No key is restored from it. {lack}. The keys that clients have deleted are among them. To add all missing keys, run:"
    ));
    session.print(format!("  $ {}", session.write_call(&Operation::Restore(restore))));
}
