//! Decides from poll to poll whether the main thread of a node is saturated.
//!
//! A node that loads its dataset is not judged. In two cases, a busy thread can still take more load, so more proof is needed:
//!
//! - The thread mostly waits: its CPU time is less than 70 % of its busy time. With `appendfsync always`, a single client that
//!   writes does that, and more clients add almost no time. Such a node is saturated only if its replies are slow, too.
//! - Valkey before 9.1 counts the time in which the main thread waits for I/O threads as work. Such a node is saturated only if
//!   its replies are slow, too, or if commands take at least 70 % of the time.

use super::facts::{Activity, NodeLoad};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::level::Level;

/// On a server that counts waiting for I/O threads as work, commands must take this share of the time for the node to be saturated.
const MIN_COMMAND_SHARE: f64 = 0.7;

/// Returns the busy share from which a node counts as saturated. It is lower for a node that was saturated in the last poll, so that the
/// state does not flap.
pub(super) fn find_busy_limit(load: &NodeLoad, limits: &Limits) -> f64 {
    Level::Steady.choose_limit(limits.busy_ratio, load.is_saturated)
}

/// Whether the main thread is busy for at least the share `limit`. A thread that mostly waits is saturated only if its replies are
/// slow.
pub(super) fn is_saturated(load: &NodeLoad, limit: f64) -> bool {
    let commands = load.time_use.as_ref().map_or(0.0, |time| time.share_of(Activity::Commands));
    load.busy.is_some_and(|busy| {
        let works = !busy.is_waiting() && (!busy.is_overstated || commands >= MIN_COMMAND_SHARE);
        busy.share >= limit && (works || load.slow_replies.is_some())
    })
}
