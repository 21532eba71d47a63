//! Whether a node that serves clients stalls again and again, and why.

use super::load_causes::find_load;
use crate::checks::node_states::has_series_ended;
use crate::checks::prelude::*;
use rce_cluster::model::event_log::stall::{LACK_OF_CPU, Stall, StallCause};
use rce_cluster::model::formats::format_short_time;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::load::{STALL_WINDOW, find_tolerated_wait};
use rce_trackers::requests::serves_clients;
use rce_trackers::statistics::lower_median;

/// Number of stalls within [`STALL_WINDOW`] from which they count as repeated.
const MIN_STALLS: u64 = 5;

/// The stalls of a node in the five minutes up to its last one.
pub(super) struct RepeatedStalls<'a> {
    pub(super) count: usize,
    pub(super) seconds: f64,
    /// The seconds from which a wait counts as a stall.
    tolerated: f64,
    pub(super) first_at: MonotonicTime,
    /// The stalls of the main cause, which is the cause whose stalls have blocked the node longest in total.
    pub(super) main: Vec<&'a Stall>,
}

/// Finds the series of stalls of a node with clients. Saturated nodes are left out: their clients wait all the time, which other
/// findings describe better.
pub(super) fn find_repeated_stalls<'a>(context: &Context<'a>, node: Node<'_>) -> Option<RepeatedStalls<'a>> {
    let min_stalls = context.choose_whole_limit(Level::Fluctuating, MIN_STALLS) as usize;
    let min_seconds = context.choose_limit(Level::Fluctuating, context.limits.stalled_ratio) * STALL_WINDOW;

    let load = find_load(context, node).filter(|load| load.stalls.len() >= min_stalls)?;
    if !serves_clients(node.member, context.history.requests.get(node.index)?) || load.is_saturated {
        return None;
    }

    let tolerated = find_tolerated_wait(context.limits);
    let mut stalls = load.stalls.iter().filter(|stall| stall.seconds >= tolerated).collect_vec();
    let last = stalls.last()?.before;
    stalls.retain(|stall| last.seconds_since(stall.before) <= STALL_WINDOW);

    let has_ended = has_series_ended(context, &stalls.iter().map(|stall| stall.before).collect_vec());
    let count = stalls.len();
    let seconds = sum_seconds(&stalls);
    if has_ended || count < min_stalls || seconds < min_seconds {
        return None;
    }

    let first_at = stalls.first()?.before;
    let by_cause = group_by(stalls, |stall| (&stall.cause, stall.lacked_cpu)).into_values();
    let main = by_cause.max_by(|one, other| sum_seconds(one).total_cmp(&sum_seconds(other)))?;
    Some(RepeatedStalls { count, seconds, tolerated, first_at, main })
}

fn sum_seconds(stalls: &[&Stall]) -> f64 {
    stalls.iter().map(|stall| stall.seconds).sum()
}

impl RepeatedStalls<'_> {
    pub(super) fn to_finding(&self, node: Node<'_>) -> Finding {
        let each = lower_median(self.main.iter().map(|stall| stall.seconds).collect()).unwrap_or_default();
        let count = self.count;
        let total = format_short_time(self.seconds);
        let each = format_short_time(each);

        let which =
            if self.main.len() == count { "them".to_owned() } else { format!("{} of them", self.main.len()) };
        let cause = match &self.main[0].cause {
            _ if node.snapshot.command_counts.is_none() => {
                "It does not report the time of its commands".to_owned()
            }
            StallCause::Unknown => {
                format!("No command, fork, expiry or eviction explains {which}, so check its host")
            }
            cause if self.main[0].lacked_cpu => {
                format!("{} ran during {which}, {LACK_OF_CPU}", cause.describe())
            }
            cause => format!("{} caused {which}", cause.describe()),
        };

        let headline =
            format!("{count} stalls of about {each} blocked {node} for at least {total} in 5 min.");
        Finding::new(Subject::node(node.member), headline)
            .with_details(format!(
                "{cause}. Waits below {} are not counted.",
                format_short_time(self.tolerated)
            ))
            .with_magnitude(self.seconds / count as f64)
    }
}
