//! The command `capture`: writes the replies of all nodes into a directory, for a bug report or a test.

use std::path::Path;

use super::check::create_pollers;
use crate::storage::to_file_stem;
use rce_config::Config;
use rce_polling::capture::{self, Anonymiser, CaptureError};
use rce_polling::poll::ConcurrencyLimit;

/// Polls every configured cluster once and writes a directory per node into `out`; with several clusters, into a directory
/// per cluster. Returns the number of nodes.
///
/// # Errors
/// A directory or file cannot be written. Existing directories are not overwritten.
pub async fn capture(config: &Config, out: &Path, anonymise: bool) -> Result<usize, CaptureError> {
    // Nothing is written before all polls have ended. Writing blocks the thread, and queries would time out meanwhile.
    let polls = create_pollers(config, &[])
        .into_iter()
        .map(async |poller| poller.with_replies().query_cluster().await.0);
    let polled = ConcurrencyLimit::for_clusters(config.poll.timeout).join_all(polls).await;

    let mut written = 0;
    for (cluster, mut replies) in config.clusters.iter().zip(polled) {
        if anonymise {
            Anonymiser::from_replies(&replies).anonymise(&mut replies);
        }
        let has_several = config.clusters.len() > 1;
        let dir = if has_several { out.join(name_directory(&cluster.name)) } else { out.to_owned() };
        written += capture::write(&dir, &replies)?;
    }
    Ok(written)
}

/// Returns the name of the directory for a cluster. The name of a cluster has no slash, so only `.` and `..` would lead elsewhere.
fn name_directory(cluster: &str) -> String {
    if matches!(cluster, "." | "..") { to_file_stem(cluster) } else { cluster.to_owned() }
}
