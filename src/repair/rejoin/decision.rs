//! Shows the person what a restore would do, for a file that `rejoin` does not restore.

use std::path::Path;

use crate::error::Result;
use crate::key_file::file_reader::KeyReader;
use crate::session::Session;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::formats::{format_keys, format_with_commas};
use rce_cluster::model::reply::Reply;
use rce_diagnosis::operations::arguments::{Operation, Restore};

/// Prints how many of the `keys` of a file their primary lacks, and the command that restores them.
pub(super) async fn offer_restore(session: &Session, restore: Restore, keys: u64, node: Option<&Member>) {
    let primary = node.and_then(|node| session.view.primary_of(node));
    if primary.zip(node).is_some_and(|(it, node)| it.has_history_of(node) && !it.has_run_flush()) {
        return session.print("Its primary has got all its writes, so a restore would add deleted keys.");
    }
    let missing = match primary.and_then(Member::replies_at) {
        Some(primary) => count_missing_keys(session, Path::new(&restore.source), primary).await.ok(),
        None => None,
    };
    let lack = match missing {
        Some(0) => return session.print("The cluster has all these keys, so there is nothing to restore."),
        Some(n) => format!("The cluster lacks {} of the {}", format_with_commas(n), format_keys(keys)),
        None => "The cluster may lack some".to_owned(),
    };
    session.print(format!(
        "No key is restored from it. {lack}: those that it never got, and those that clients have deleted since. To add both kinds, run:"
    ));
    session.print(format!("  $ {}", session.write_call(&Operation::Restore(restore))));
}

/// Fails if the primary does not serve the slot of a key.
async fn count_missing_keys(session: &Session, path: &Path, primary: &Target) -> Result<u64> {
    let _permit = session.reserve_transfer().await;
    let (mut reader, mut server) = (KeyReader::open(path).await?, session.connect(primary).await?);
    let mut missing = 0;
    while let Some(batch) = reader.read_batch().await? {
        server.select(batch.database).await?;
        let commands = Vec::from_iter(batch.keys.iter().map(|key| [&b"EXISTS"[..], &key.name]));
        let replies = server.call_all(&commands).await?;
        missing += replies.iter().filter(|reply| matches!(reply, Reply::Int(0))).count() as u64;
    }
    Ok(missing)
}
