//! How much of the time of a flush has blocked its node.
//!
//! From Redis 7.4 on, a flush frees the keys in a background thread, and only the client that sent it waits. INFO commandstats and the
//! slow log still report that whole time. `eventloop_duration_cmd_sum` has only the time that commands spent in the main thread. So the
//! flushes have blocked the node for that sum minus the time of all other commands.

use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::command_counts::CallField;

/// The field of INFO with the microseconds that all commands have spent in the main thread.
pub(super) const MAIN_THREAD_MICROS: &str = "eventloop_duration_cmd_sum";

pub(super) fn is_flush(command: &str) -> bool {
    matches!(command, "flushall" | "flushdb" | "sflush")
}

/// Computes the time that flushes can have taken in the main thread: its time for all commands, less that of the other commands.
pub(super) fn measure_time_left<'a>(main_thread: f64, commands: impl Iterator<Item = (&'a str, f64)>) -> f64 {
    let others: f64 = commands.filter(|(name, _)| !is_flush(name)).map(|(_, time)| time).sum();
    (main_thread - others).max(0.0)
}

/// Whether an entry of the slow log is a flush that ran in the background. That is assumed if all flushes since the start of the
/// server have blocked it for less than half of the entry's `seconds`.
pub(super) fn has_run_in_background(snapshot: &NodeSnapshot, command: &str, seconds: f64) -> bool {
    let Some((micros, counts)) = snapshot.unsigned(MAIN_THREAD_MICROS).zip(snapshot.command_counts.as_ref())
    else {
        return false;
    };
    let commands = counts.iter().map(|(name, counts)| (&**name, counts.count(CallField::Micros) as f64));
    is_flush(command) && measure_time_left(micros as f64, commands) / 1e6 < seconds / 2.0
}
