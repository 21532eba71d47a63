//! The command `check`: runs all checks once, on live nodes or on capture directories.

#![allow(clippy::disallowed_methods, reason = "part of the shell: waits between two polls")]

use std::io::IsTerminal;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::future::join_all;

use crate::capture::{self, CaptureError};
use crate::config::{Config, Web, web_config};
use crate::history::History;
use crate::poll::{Poller, PollerContext};
use crate::poll_result::{
    AnalysisSettings, PollResult, Snapshots, analyze_snapshots, parse_all_nodes_with_causes,
};
use crate::status::check_report::TextOptions;

/// Time limit for counting all keys of a cluster. If it is exceeded, the result of `orphaned_keys` is unknown.
const KEY_COUNT_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs all checks on every configured cluster. Polls twice, one interval apart, because rates and some findings need two
/// polls. All keys are counted in between.
pub async fn check_live_nodes(config: &Config) -> Vec<PollResult> {
    let mut pollers = create_pollers(config);
    for poller in &mut pollers {
        poller.poll().await;
    }
    let key_counts = join_all(pollers.iter_mut().map(|poller| poller.count_all_keys(KEY_COUNT_TIMEOUT)));
    tokio::join!(key_counts, tokio::time::sleep(config.poll.interval));
    let mut results = Vec::with_capacity(pollers.len());
    for mut poller in pollers {
        results.push(poller.poll_and_name_clients().await);
    }
    results
}

/// Creates a poller for every configured cluster that queries as much as possible in its first poll.
pub(super) fn create_pollers(config: &Config) -> Vec<Poller> {
    let (context, clusters) = (PollerContext::default(), config.clusters.iter());
    let pollers = clusters.map(|cluster| {
        Poller::new(cluster, config.poll, History::default(), context.clone()).with_local_commands(cluster)
    });
    pollers.map(Poller::with_complete_first_poll).collect()
}

/// Runs all checks on recorded polls of one cluster, oldest first, and returns the last result.
///
/// # Errors
/// A directory is not a capture.
pub fn check_captures(
    settings: &AnalysisSettings,
    directories: &[PathBuf],
) -> Result<Option<PollResult>, CaptureError> {
    let mut history = History::for_captures();
    let mut last = None;
    for directory in directories {
        let recorded = capture::read_with_causes(directory)?;
        let polled_at = recorded.iter().map(|(_, node)| node.replies.queried_at).max().unwrap_or_default();
        let replies = recorded.iter().map(|(_, node)| node.as_pair());
        let nodes =
            parse_all_nodes_with_causes(replies, &mut history.parse_cache, history.last_view.as_deref());
        let snapshots = Snapshots { nodes, polled_at, ..Snapshots::default() };
        last = Some(analyze_snapshots(settings, snapshots, &mut history));
    }
    Ok(last)
}

/// Chooses how the report is written: in colour on a terminal, unless `NO_COLOR` is set or `TERM` is `dumb`; with links to an
/// exporter that runs with the same configuration.
pub fn choose_text_options(web: &Web, is_live: bool) -> TextOptions {
    let has_colours = std::io::stdout().is_terminal()
        && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
        && std::env::var_os("TERM").is_none_or(|name| name != "dumb");
    let access = web.config_file.as_deref().and_then(|file| web_config::read(file).outcome.ok());
    let scheme = if access.is_some_and(|access| access.tls.is_some()) { "https" } else { "http" };
    let exporter_url = match web.listen.first() {
        Some(address) if address.ip().is_unspecified() => format!("{scheme}://localhost:{}", address.port()),
        Some(address) => format!("{scheme}://{address}"),
        None => String::new(),
    };
    TextOptions { has_colours, is_live, exporter_url }
}
