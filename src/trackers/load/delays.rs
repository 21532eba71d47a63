//! Decides whether the requests to a node may time out.
//!
//! No server counts a request for which its client has stopped waiting, and the exporter does not know the timeouts of clients. So
//! while requests are held up, a count of errors is only a lower limit. Everything that states a share of failing requests reads
//! [`Delays`].

use super::facts::{Delays, NodeLoad};
use super::stalls::find_shortest_stall;
use crate::recent::Recent;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::node_snapshot::pings::Scope;
use rce_cluster::model::time::MonotonicTime;

/// Seconds for which a delay counts, so that one scrape a minute shows it.
const RECENT_SECONDS: f64 = 60.0;

/// Number of recent requests of the exporter that the network must have held up. Healthy networks lose single packets, too.
const MIN_HELD_UP: usize = 3;

/// Remembers the last requests of the exporter to one node that were delayed or lost a packet, although the node had no stall.
#[derive(Clone, Debug, Default)]
pub(super) struct DelayTracker {
    /// The time of the poll of each such request, oldest first.
    held_up: Recent<MonotonicTime>,
}

impl DelayTracker {
    /// Adds a query and the PINGs before it, and returns what delays the node's requests. `load` must already contain the stalls and the
    /// slow replies of this query.
    pub(super) fn add_query(&mut self, snapshot: &NodeSnapshot, load: &NodeLoad, limits: &Limits) -> Delays {
        let now = snapshot.queried_at;
        let is_recent = |at: MonotonicTime| now.seconds_since(at) <= RECENT_SECONDS;

        let unexplained_waits =
            count_long_waits(snapshot, load, limits).saturating_sub(load.new_stalls.len());
        let held_up = unexplained_waits.saturating_add(snapshot.pings.lost as usize);
        for _ in 0..held_up.min(MIN_HELD_UP) {
            self.held_up.push_limited(now, MIN_HELD_UP);
        }
        self.held_up.forget_older(now, RECENT_SECONDS);

        let new_stalls = load.new_stalls.iter().filter(|stall| is_recent(stall.before));
        let longest_stall = new_stalls.map(|stall| stall.seconds).reduce(f64::max);
        let slow_reply = load.slow_replies.map_or(0.0, |slow| slow.seconds);

        Delays {
            has_new_stall: longest_stall.is_some(),
            wait_seconds: longest_stall.unwrap_or(0.0).max(slow_reply),
            has_recent_stall: load.stalls.last().is_some_and(|stall| is_recent(stall.before)),
            is_lasting: self.held_up.len() >= MIN_HELD_UP || load.slow_replies.is_some(),
        }
    }
}

/// Counts the PINGs whose reply took longer than usual by at least the length of the shortest stall. Waits for a lost packet are left
/// out.
fn count_long_waits(snapshot: &NodeSnapshot, load: &NodeLoad, limits: &Limits) -> usize {
    let Some(usual) = load.usual_response else { return 0 };
    let shortest = usual + find_shortest_stall(limits);

    let waits = snapshot.pings.waits.iter();
    waits.filter(|wait| wait.scope != Scope::OneConnection && wait.seconds() >= shortest).count()
}
