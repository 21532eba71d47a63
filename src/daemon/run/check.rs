//! The command `check`: runs all checks once, on live nodes or on capture directories.

#![allow(clippy::disallowed_methods, reason = "part of the shell: waits between two polls")]

use std::io::IsTerminal;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use crate::cli::{CheckArguments, ReportFormat};
use crate::run::known_names::fetch_names;
use crate::run::output::{print_error, print_with_colours};
use crate::storage::StateFile;
use rce_analysis::history::History;
use rce_analysis::poll_result::{
    AnalysisSettings, PollResult, Snapshots, analyze_snapshots, parse_all_nodes,
};
use rce_cluster::model::finding::CheckState;
use rce_cluster::model::migration::{MigrationMechanism, OpenMigration};
use rce_cluster::model::time::MonotonicTime;
use rce_config::{Cluster, Config, Web, web_config};
use rce_diagnosis::checks::{CheckResult, MIGRATION_STALLED, ORPHANED_KEYS};
use rce_operations::nodes::is_host_name;
use rce_output::status::check_report::{BriefOptions, TextOptions};
use rce_polling::capture::{self, CaptureError};
use rce_polling::poll::{ConcurrencyLimit, NameUse, Poller, PollerContext};

/// Time limit for counting all keys of a cluster. If it is exceeded, the result of `orphaned_keys` is unknown.
const KEY_COUNT_TIMEOUT: Duration = Duration::from_secs(10);
/// For a distant cluster, `KEY_COUNT_TIMEOUT` is extended by 60 round trips to the slowest owner of slots and 20 to each owner, up to
/// `MAX_KEY_COUNT_TIMEOUT`.
const KEY_COUNT_ROUND_TRIPS: (u32, u32) = (60, 20);
const MAX_KEY_COUNT_TIMEOUT: Duration = Duration::from_secs(120);

/// The most key counts that `check` needs to confirm orphaned keys, whatever the configuration demands.
const MAX_KEY_COUNTS: u32 = 2;
/// The most seconds for which `check` watches an open slot. If no key moves in that time, the migration counts as stalled.
const MIGRATION_WATCH_SECONDS: f64 = 30.0;

/// Runs all checks on all configured clusters at the same time. Polls twice, one interval apart, because rates and some findings need two
/// polls. All keys are counted in between, and once more if some are orphaned.
/// A slot that is open in both polls is watched until a key moves, for 30 seconds at most.
pub async fn check_live_nodes(config: &Config, format: ReportFormat) -> Vec<PollResult> {
    let context = PollerContext::default();
    let limit = ConcurrencyLimit::for_clusters(config.poll.timeout);
    let clusters = Vec::from_iter(config.clusters.iter().map(|cluster| Arc::new(shorten_limits(cluster))));
    let started = limit.join_all(clusters.iter().map(|cluster| poll_first(config, cluster, &context))).await;
    let (mut pollers, first_polls): (Vec<_>, Vec<_>) = started.into_iter().unzip();
    if let [first] = &first_polls[..] {
        show_first_poll(first, &config.web, format);
    }

    let key_counts = pollers.iter_mut().zip(&first_polls);
    let key_counts = key_counts.map(|(poller, first)| poller.count_all_keys(choose_count_timeout(first)));
    tokio::join!(join_all(key_counts), tokio::time::sleep(config.poll.interval));
    let start_times = Vec::from_iter(first_polls.into_iter().map(|first| first.view.polled_at));
    let results = limit.join_all(pollers.iter_mut().map(Poller::poll_and_name_clients)).await;

    let watches = itertools::izip!(&mut pollers, results, start_times);
    let mut results = join_all(watches.map(async |(poller, result, first)| {
        let notes = result.notes.clone();
        let result = confirm_orphaned_keys(poller, result).await;
        PollResult { notes, ..watch_open_slots(poller, result, first).await }
    }))
    .await;

    join_all(results.iter_mut().map(|result| name_missing_pods(&config.web, result))).await;
    results
}

/// Prints the result of the first poll if a person waits at a terminal. Programs get only the final report.
fn show_first_poll(first: &PollResult, web: &Web, format: ReportFormat) {
    if matches!(format, ReportFormat::Json) || !std::io::stdout().is_terminal() {
        return;
    }

    let text = choose_brief_options(choose_text_options(web, true)).render_first_poll(first);
    // The exit code depends only on whether the final report can be written.
    print_with_colours(&text, 0, 0);
}

/// Asks a running exporter for the names of the pods that do not reply, because DNS has no name for a pod that is gone.
async fn name_missing_pods(web: &Web, PollResult { cluster, view, .. }: &mut PollResult) {
    if view.has_pods() && view.members.iter().any(|node| !node.is_up() && view.pod_of(node).is_none()) {
        Arc::make_mut(view).add_known_names(&fetch_names(web, cluster).await);
    }
}

fn choose_count_timeout(result: &PollResult) -> Duration {
    let times =
        Vec::from_iter(result.view.owners().filter_map(|owner| owner.snapshot.as_ref()?.response_time));
    let longest = times.iter().copied().max().unwrap_or_default();
    let all = times.iter().sum::<Duration>();
    (KEY_COUNT_TIMEOUT + longest * KEY_COUNT_ROUND_TRIPS.0 + all * KEY_COUNT_ROUND_TRIPS.1)
        .min(MAX_KEY_COUNT_TIMEOUT)
}

/// Runs the first poll on the seeds. If none replies, tries the addresses in the state file, and accepts only the saved node ids there.
async fn poll_first(
    config: &Config,
    cluster: &Arc<Cluster>,
    context: &PollerContext,
) -> (Poller, PollResult) {
    let mut poller = create_poller(config, cluster, History::default(), context, NameUse::Labels);
    let result = poller.poll().await;

    if !result.view.has_reply()
        && let Some(state) =
            config.storage_path.as_ref().and_then(|path| StateFile::new(path, &cluster.name).peek())
    {
        let history = History::from_saved_addresses(state, &cluster.seeds, result.view.polled_at);
        let mut poller = create_poller(config, cluster, history, context, NameUse::Labels);
        let result = poller.poll().await;
        if result.view.count_reachable() > 0 {
            print_error(&format!(
                "{}: no seed replies. Using the addresses in the state file.",
                cluster.name
            ));
            return (poller, result);
        }
    }
    (poller, result)
}

/// Counts the keys again, and polls, if one count has found orphaned keys on a node, or if a replica may have kept some.
async fn confirm_orphaned_keys(poller: &mut Poller, result: PollResult) -> PollResult {
    let found = result
        .history
        .orphaned_keys
        .iter()
        .filter(|(_, orphans)| orphans.keys > 0 && orphans.confirmations < MAX_KEY_COUNTS);
    let replicas = result
        .history
        .nodes_to_count
        .iter()
        .filter_map(|id| result.view.member(*id))
        .filter(|node| !node.is_primary());
    let nodes = Vec::from_iter(found.filter_map(|(id, _)| result.view.member(*id)).chain(replicas));
    if nodes.is_empty() || result.problems.find_result(ORPHANED_KEYS.code).is_none() {
        return result;
    }

    for target in nodes.iter().filter_map(|node| node.replies_at()) {
        poller.request_key_count(target);
    }
    tokio::join!(poller.count_all_keys(choose_count_timeout(&result)), tokio::time::sleep(result.interval));
    poller.poll().await
}

/// Returns the cluster with shorter limits, because a single run cannot wait as long as a running exporter.
fn shorten_limits(cluster: &Cluster) -> Cluster {
    let mut cluster = cluster.clone();
    cluster.limits.orphaned_keys_confirmations =
        cluster.limits.orphaned_keys_confirmations.min(MAX_KEY_COUNTS);
    for limit in [&mut cluster.limits.migration_stalled_seconds, &mut cluster.limits.migration_idle_seconds] {
        *limit = limit.min(MIGRATION_WATCH_SECONDS);
    }
    cluster
}

/// Keeps polling while a slot has been open without progress since the `first` poll, because a working migration can pause for some
/// seconds.
async fn watch_open_slots(poller: &mut Poller, mut result: PollResult, first: MonotonicTime) -> PollResult {
    let mut is_announced = false;
    while has_motionless_slot(&result, first) {
        if !is_announced {
            is_announced = true;
            let cluster = &result.cluster;
            print_error(&format!(
                "{cluster}: a slot is open. Waiting up to {MIGRATION_WATCH_SECONDS} s for its keys to move."
            ));
        }

        let left = MIGRATION_WATCH_SECONDS + 0.1 - result.view.polled_at.seconds_since(first);
        tokio::time::sleep(result.interval.min(Duration::from_secs_f64(left.max(0.0)))).await;
        result = poller.poll().await;
    }
    result
}

/// Whether `check` should keep watching: an open slot has made no progress since the `first` poll, and it is too early to call it stalled.
fn has_motionless_slot(result: &PollResult, first: MonotonicTime) -> bool {
    let is_undecided = |check: &CheckResult| {
        check.check.code == MIGRATION_STALLED.code && matches!(check.state, CheckState::Unknown(_))
    };
    let is_motionless = |open: &OpenMigration| {
        open.mechanism == MigrationMechanism::SetSlot
            && open.keys_remaining.is_some()
            && open.progressed_at == Some(first)
    };
    result.view.polled_at.seconds_since(first) <= MIGRATION_WATCH_SECONDS
        && result.problems.check_results().iter().any(is_undecided)
        && result.history.migrations.iter().any(is_motionless)
}

/// Creates a poller for every configured cluster that queries as much as possible in its first poll. `nodes` are the arguments that
/// name nodes.
pub(super) fn create_pollers(config: &Config, nodes: &[String]) -> Vec<Poller> {
    let has_name = nodes.iter().any(|node| is_host_name(node));
    let name_use = if has_name { NameUse::Selection } else { NameUse::Labels };
    let context = PollerContext::default();
    config
        .clusters
        .iter()
        .map(|cluster| create_poller(config, cluster, History::default(), &context, name_use))
        .collect()
}

/// Polls all clusters at the same time, and returns the results in the order of the pollers.
pub(super) async fn poll_all(config: &Config, pollers: &mut [Poller]) -> Vec<PollResult> {
    ConcurrencyLimit::for_clusters(config.poll.timeout).join_all(pollers.iter_mut().map(Poller::poll)).await
}

fn create_poller(
    config: &Config,
    cluster: &Arc<Cluster>,
    history: History,
    context: &PollerContext,
    name_use: NameUse,
) -> Poller {
    Poller::new(cluster, config.poll, history, context.clone())
        .with_local_commands(cluster)
        .with_complete_first_poll()
        .with_host_names(name_use)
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
        let recorded = Vec::from_iter(capture::read(directory)?.into_iter().map(|(_, replies)| replies));
        let polled_at = recorded.iter().map(|replies| replies.queried_at).max().unwrap_or_default();
        let nodes = parse_all_nodes(&recorded, &mut history.parse_cache, history.last_view.as_deref());
        let snapshots = Snapshots { nodes, polled_at, ..Snapshots::default() };
        last = Some(analyze_snapshots(settings, snapshots, &mut history));
    }
    Ok(last)
}

/// Whether the report has colours: on a terminal, unless `NO_COLOR` is set or `TERM` is `dumb`.
pub(super) fn has_colours() -> bool {
    std::io::stdout().is_terminal()
        && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
        && std::env::var_os("TERM").is_none_or(|name| name != "dumb")
}

/// Chooses how the report is written. Its links lead to an exporter that runs with the same configuration.
pub fn choose_text_options(web: &Web, is_live: bool) -> TextOptions {
    let access = web.config_file.as_deref().and_then(|file| web_config::read(file).outcome.ok());
    let scheme = if access.is_some_and(|access| access.tls.is_some()) { "https" } else { "http" };
    let exporter_url = match web.listen.first() {
        Some(address) if address.ip().is_unspecified() => format!("{scheme}://localhost:{}", address.port()),
        Some(address) => format!("{scheme}://{address}"),
        None => String::new(),
    };
    TextOptions { has_colours: has_colours(), is_live, exporter_url }
}

/// Chooses the format of the report. `is_given`: whether the command line has `--format`. Without it, a terminal gets the brief form.
pub fn choose_format(check: &CheckArguments, is_given: bool) -> ReportFormat {
    match check.format {
        ReportFormat::Json => ReportFormat::Json,
        _ if check.verbose => ReportFormat::Text,
        _ if !is_given && std::io::stdout().is_terminal() => ReportFormat::Brief,
        format => format,
    }
}

/// Chooses the width of the brief report: that of the terminal, else that in `COLUMNS`.
pub fn choose_brief_options(text: TextOptions) -> BriefOptions {
    let of_terminal = rustix::termios::tcgetwinsize(std::io::stdout()).ok().map(|size| size.ws_col);
    let of_variable = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse::<u16>().ok());
    let columns = [of_terminal, of_variable].into_iter().flatten().find(|columns| *columns > 0);

    BriefOptions {
        text,
        width: columns.map_or(BriefOptions::DEFAULT_WIDTH, usize::from),
        wraps_verdict: std::io::stdout().is_terminal(),
    }
}
