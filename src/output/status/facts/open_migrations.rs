//! Open slot migrations and their speed, in the text report of `check` and on the page. They are no finding while they make
//! progress, but good to know for anyone who looks at the cluster.

use super::node_facts::node_label;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::formats::{format_bytes, format_percent, format_seconds};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::migrations::SlotTransfer;

/// Returns one line per open migration: slots, source, target, mechanism, age, keys left at the source.
pub(in crate::status) fn format_migrations(result: &PollResult) -> impl Iterator<Item = String> {
    result.history.migrations.iter().map(|migration| {
        let slots = if migration.slots.is_empty() {
            "slots".to_owned()
        } else {
            format!("slots {}", migration.slots.abbreviate())
        };
        let [source, target] = [migration.source, migration.target]
            .map(|id| id.map_or("?".to_owned(), |id| node_label(&result.view, id)));
        let keys = migration
            .keys_remaining
            .map_or_else(String::new, |keys| format!(", {} at the source", format_count(keys, "key")));

        let age = migration.started_at.map_or(0.0, |at| result.view.polled_at.seconds_since(at).max(0.0));
        let mechanism = migration.mechanism.as_str();
        let age = format_seconds(age);
        let at_least = if migration.started_at == result.history.observed_since { "at least " } else { "" };
        format!("{slots} from {source} to {target} by {mechanism}, open for {at_least}{age}{keys}")
    })
}

/// Returns one line per pair of nodes between which slots move: `from a:1 to b:1: 120 slots moved, 3500 keys/s, 1.2 MB/s,
/// 45 % done, 3 min left`.
pub(in crate::status) fn format_transfers(result: &PollResult) -> impl Iterator<Item = String> {
    result.history.transfers.running.iter().map(|transfer| {
        let [source, target] = [transfer.source, transfer.target].map(|id| node_label(&result.view, id));
        let slots = format_count(transfer.moved_slots, "slot");
        format!("from {source} to {target}: {slots} moved{}", describe_speed(transfer, result.view.polled_at))
    })
}

/// Returns one sentence about the reshard that is in progress, if there is one.
pub(in crate::status) fn format_running_reshard(result: &PollResult) -> Option<String> {
    let now = result.view.polled_at;
    let transfers = &result.history.transfers;
    let reshard = transfers.find_running_reshard(now)?;

    let moving = Vec::from_iter(transfers.running.iter().filter(|transfer| transfer.is_moving(now)));
    let speed = match moving[..] {
        [] => return None,
        [only] => describe_speed(only, now),
        _ => String::new(),
    };
    let state = if is_reshard_paused(result) { "paused" } else { "in progress" };
    Some(format!("Reshard {state} {}{speed}.", reshard.describe()))
}

/// Whether the last poll has shown no progress of any transfer. A tool that was killed looks the same as one that moves a large key.
pub(in crate::status) fn is_reshard_paused(result: &PollResult) -> bool {
    result.history.transfers.running.iter().all(|transfer| transfer.moved_at != Some(result.view.polled_at))
}

/// Returns what is known of speed and remaining time, each part after a comma.
fn describe_speed(transfer: &SlotTransfer, now: MonotonicTime) -> String {
    if let Some(moved_at) = transfer.moved_at.filter(|at| *at < now) {
        return format!(", and nothing in the last {}", format_seconds(now.seconds_since(moved_at)));
    }

    let keys = transfer.keys_per_second.map(|rate| format!("{rate:.0} keys/s"));
    let bytes = transfer.bytes_per_second.map(|rate| format!("{}/s", format_bytes(rate as u64)));
    let done = transfer.done_ratio.map(|done| format!("{} of the open slots done", format_percent(done)));
    let left = transfer.seconds_left.map(|left| format!("{} left", format_seconds(left)));
    [keys, bytes, done, left].into_iter().flatten().map(|part| format!(", {part}")).collect()
}
