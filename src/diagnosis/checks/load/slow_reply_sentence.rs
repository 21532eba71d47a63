//! The sentence about how much slower than usual a node replies.

use rce_cluster::model::formats::{capitalize, format_percent, format_short_time};
use rce_trackers::load::SlowReplies;

/// Share of slow replies from which the sentence has "replies" instead of a percentage of them.
const ALL_REPLIES: f64 = 0.9;

/// A sentence: `Replies take 280 ms instead of 1.0 ms.`
pub(super) fn describe_slow_replies(slow: &SlowReplies) -> String {
    format!("{}.", capitalize(&describe_reply_times(slow)))
}

/// Describes the slow replies in a clause: `replies take 280 ms instead of 1.0 ms`.
pub(super) fn describe_reply_times(slow: &SlowReplies) -> String {
    let which = match slow.share {
        ALL_REPLIES.. => "replies".to_owned(),
        share => format!("{} of its replies", format_percent(share)),
    };
    let usual =
        (slow.usual_seconds > 0.0).then(|| format!(" instead of {}", format_short_time(slow.usual_seconds)));
    format!("{which} take {}{}", format_short_time(slow.seconds), usual.unwrap_or_default())
}
