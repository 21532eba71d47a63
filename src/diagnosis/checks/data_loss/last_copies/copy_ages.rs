//! How old the copies of a shard are whose primary has stopped: compares them, and describes them for the person who chooses one.

use crate::checks::framework::remembered::find_copy_times;
use crate::checks::node_states::seconds_since_last_reply;
use crate::checks::prelude::*;
use rce_trackers::data_loss::FileTime;

/// Seconds by which times can be wrong that servers report in whole seconds.
const ROUNDING: f64 = 2.0;

/// Whether a replica has only the keys of its files, because it is stopped or has had no link since its start.
pub(super) fn has_only_its_files(view: &ClusterView, replica: &Member) -> bool {
    view.is_stopped(replica)
        || replica.is_loading()
        || replica.link().is_some_and(|link| link.has_never_been_up)
}

/// Whether a primary was seen to save after the last moment in which a replica can have received a write.
pub(super) fn is_file_newer(context: &Context<'_>, primary: &Member, replica: &Member) -> bool {
    let Some(saved) = seconds_since_save(context, primary) else { return false };
    measure_least_age(context, replica).is_some_and(|age| age >= saved + ROUNDING)
}

/// The age of the RDB file that a node was seen to have written.
pub(super) fn seconds_since_save(context: &Context<'_>, node: &Member) -> Option<f64> {
    let file = find_file_time(context, node).filter(|file| !file.may_be_older)?;
    Some(context.view.polled_at.seconds_since(file.until))
}

/// Returns a lower bound for the age of a replica's keys: the seconds for which it has certainly received no write. `None` if that is
/// unknown.
pub(super) fn measure_least_age(context: &Context<'_>, replica: &Member) -> Option<f64> {
    let Some(snapshot) = replica.snapshot_with_info() else {
        // Peers ping a node only after half of the node timeout, so the replica may have run that much longer than its last reply
        // shows.
        return Some(seconds_since_last_reply(context, replica.id)? - context.node_timeout() / 2.0);
    };

    if has_only_its_files(context.view, replica) {
        return Some(snapshot.uptime_seconds()? as f64);
    }
    seconds_since_received(context, replica)
}

fn seconds_since_received(context: &Context<'_>, replica: &Member) -> Option<f64> {
    let received_at = find_copy_times(context, replica.id)?.received_at?;
    Some(context.view.polled_at.seconds_since(received_at))
}

fn find_file_time(context: &Context<'_>, node: &Member) -> Option<FileTime> {
    find_copy_times(context, node.id)?.file
}

/// The age of the RDB file of a node, as the rest of a sentence after its name.
pub(super) fn describe_file(context: &Context<'_>, node: &Member, primary: &Member) -> String {
    let Some(file) = find_file_time(context, node) else { return "has a file of unknown age".to_owned() };

    // A replica without a link saves old keys, so the file counts as no newer than the last write that the node received.
    let saved = context.view.polled_at.seconds_since(file.until);
    let age = saved.max(seconds_since_received(context, node).unwrap_or(0.0));
    format!("was last seen with a file of {}", describe_moment(context, age, file.may_be_older, primary))
}

/// The age of the keys that a replica has in its memory or its AOF, as the rest of a sentence after its name.
pub(super) fn describe_keys(context: &Context<'_>, replica: &Member, primary: &Member) -> String {
    if replica.is_up() {
        if let Some(age) = seconds_since_received(context, replica) {
            return format!("has the writes until about {}", describe_moment(context, age, false, primary));
        }
    } else if let Some(age) = seconds_since_last_reply(context, replica.id) {
        return format!("last replied at {}", describe_moment(context, age, false, primary));
    }

    "has keys of unknown age".to_owned()
}

/// The moment `age` seconds ago: `03:14:58 UTC (45 s before the primary failed)`.
fn describe_moment(context: &Context<'_>, age: f64, may_be_older: bool, primary: &Member) -> String {
    let view = context.view;
    let mut text = view.format_time(view.polled_at.minus(seconds(age.round() as u64)));
    if may_be_older {
        text += " or earlier";
    }

    if let Some(since_failure) = seconds_since_last_reply(context, primary.id)
        && age - since_failure >= ROUNDING
    {
        let at_least = if may_be_older { "at least " } else { "" };
        let gap = format_seconds((age - since_failure).round());
        text += &format!(" ({at_least}{gap} before the primary failed)");
    }
    text
}
