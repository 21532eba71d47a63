//! A child process that has written an RDB file or an AOF for far longer than usual. A server runs one child at a time, so no other
//! save, rewrite or full sync can start.
//!
//! It is reported after `save_duration_seconds`, if it has run four times as long as usual. Usual is the time of the previous
//! one, and at least ten seconds for each gigabyte of memory. A child that feeds another node is no save: `replica_link_down`
//! reports a full sync without progress, and `migration_stalled` such a migration.

use crate::checks::prelude::*;
use rce_cluster::model::child_process::{ChildProcess, list_replicas};
use rce_cluster::model::formats::format_percent;

/// How many times longer than usual a save must have run to be reported.
const FACTOR: f64 = 4.0;
/// Bytes of memory that a child process writes per second on a fast host.
const FAST: f64 = 100e6;
/// Bytes of memory that a child process writes per second on a very slow host.
const SLOW: f64 = 2e6;
/// Limit for the usual duration that is taken from the previous save, in seconds, because that save may have hung. The limit is higher
/// for a dataset that needs longer at the speed `SLOW`.
const MAX_USUAL_SECONDS: f64 = 3600.0;
/// Seconds without a progress report after which the child process counts as hanging. A child reports every few seconds while it writes
/// keys.
const MAX_SILENCE: f64 = 600.0;

pub(super) struct LongSave {
    pub(super) is_rdb: bool,
    pub(super) seconds: f64,
    /// The seconds that the previous save or rewrite took.
    pub(super) previous: Option<f64>,
    /// The share of the keys that the child process has written, if it still reports its progress.
    pub(super) progress: Option<f64>,
}

impl LongSave {
    pub(super) fn find(context: &Context<'_>, node: Node<'_>) -> Option<Self> {
        let is_rdb = node.text("rdb_bgsave_in_progress") == Some("1");
        let current = if is_rdb { "rdb_current_bgsave_time_sec" } else { "aof_current_rewrite_time_sec" };
        let last = if is_rdb { "rdb_last_bgsave_time_sec" } else { "aof_last_rewrite_time_sec" };
        let seconds = node.unsigned(current)? as f64;
        let previous = node.unsigned(last).map(|seconds| seconds as f64);

        // The previous duration is bounded by the size of the dataset, which may have been much smaller then. That save may also have
        // hung.
        let used = node.amount("used_memory") as f64;
        let usual = previous.unwrap_or(0.0).min(MAX_USUAL_SECONDS.max(used / SLOW)).max(used / FAST);
        let limit = context.limits.save_duration_seconds.max(usual * FACTOR);
        (seconds >= limit).then(|| Self { is_rdb, seconds, previous, progress: read_progress(node, seconds) })
    }

    pub(super) fn write_headline(&self, node: Node<'_>) -> String {
        let what = if self.is_rdb { "background save" } else { "AOF rewrite" };
        let state = if self.progress.is_some() { "is too slow" } else { "hangs" };
        let time = format_seconds(self.seconds);
        format!("Persistence failing on {node}: its {what} {state}, and has run for {time}.")
    }

    pub(super) fn write_details(&self) -> String {
        let mut details = String::new();
        if let Some(share) = self.progress {
            details += &format!("It has written {} of the keys. ", format_percent(share));
        }
        if let Some(seconds) = self.previous {
            details += &format!("The previous one took {}. ", format_seconds(seconds));
        }

        details + "No other save, rewrite or full sync can start."
    }

    /// Whether the child process sends a full sync or slots. Returns `None` if a replica that may get a full sync does not reply.
    pub(super) fn feeds_other_node(&self, context: &Context<'_>, node: Node<'_>) -> Option<bool> {
        if ChildProcess::find(context.view, node, &context.history.migrations) != Some(ChildProcess::Save) {
            return Some(self.is_rdb);
        }
        let mut connected = node.member.replication().into_iter().flat_map(|own| &own.replicas);
        let may_get_sync = connected.any(|replica| replica.state == "wait_bgsave")
            && list_replicas(context.view, node).any(|it| it.query_error().is_some() && !it.is_failed);
        (!may_get_sync).then_some(false)
    }
}

/// Returns the share of the keys that a child process has written. Returns `None` if it seems to hang: it has reported no progress for
/// `MAX_SILENCE`, or for half of the `seconds` that it has run.
fn read_progress(node: Node<'_>, seconds: f64) -> Option<f64> {
    let silence = node.unsigned("current_cow_size_age")? as f64;
    let written = node.unsigned("current_save_keys_processed").filter(|keys| *keys > 0)?;
    let share = written as f64 / node.amount("current_save_keys_total").max(written) as f64;
    (silence < MAX_SILENCE.min(seconds / 2.0)).then_some(share)
}
