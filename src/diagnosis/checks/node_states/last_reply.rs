//! Nodes that do not reply: when they last did, and whether they were removed from the cluster.

use crate::checks::framework::remembered::{last_keys, observed_seconds};
use crate::checks::prelude::*;
use rce_cluster::model::time::WallTime;

/// The most seconds from the start of a server until it has read `nodes.conf`. Servers count their uptime in whole seconds.
const START_SECONDS: f64 = 2.0;

/// The last reply of a node counts as its state at failure if the node ran for at most this many seconds, plus two polls, afterwards.
const MAX_UNSEEN_SECONDS: f64 = 60.0;

/// Seconds since a peer last received a pong from the node; the smallest value of all peers whose node table row of the
/// node matches `is_relevant`. Nodes report it for peers that they flag or whose bus link is down, by their own clock.
/// `None` if no peer reports it.
pub(in crate::checks) fn seconds_since_last_pong(
    context: &Context<'_>,
    id: NodeId,
    is_relevant: impl Fn(&NodeRow) -> bool,
) -> Option<f64> {
    // Nothing shows when a pasted table was printed.
    let viewers = context.view.matching_peer_rows(id, |row| !context.view.is_pasted && is_relevant(row));
    seconds_since_pong_to(context, id, viewers.map(|(viewer, _)| viewer))
}

/// Seconds since any peer has received a pong from a node.
pub(in crate::checks) fn seconds_since_any_pong(context: &Context<'_>, id: NodeId) -> Option<f64> {
    let ages = context.cache.pong_ages.get_or_init(|| list_pong_ages(context));
    ages[ages.binary_search_by_key(&id, |(id, _)| *id).ok()?].1
}

/// Lists the seconds since any peer has received a pong from each member, in one pass over the node tables.
fn list_pong_ages(context: &Context<'_>) -> Vec<(NodeId, Option<f64>)> {
    let mut ages = context.view.ids().map(|id| (id, None)).collect_vec();
    if context.view.is_pasted {
        return ages;
    }

    for viewer in &context.view.members {
        let pongs = viewer.last_pongs();
        let mut position = 0;
        for (id, pong) in pongs.iter().filter(|(id, _)| *id != viewer.id) {
            position += ages[position..].iter().take_while(|(known, _)| known < id).count();
            if let Some((_, age)) = ages.get_mut(position).filter(|(known, _)| known == id) {
                *age = measure_pong_age(context, viewer, *pong).into_iter().chain(*age).reduce(f64::min);
            }
        }
    }
    ages
}

fn measure_pong_age(context: &Context<'_>, viewer: &Member, pong: WallTime) -> Option<f64> {
    let snapshot = viewer.snapshot.as_deref()?;
    let age = snapshot.server_time(context.view.wall_clock).seconds_since(pong);
    // A peer that was restarted and has received no pong since reports 0, or the time of its start.
    let is_own_start = snapshot.uptime_seconds().is_some_and(|uptime| age + START_SECONDS > uptime as f64);
    let is_in_future = age < 0.0 && viewer.has_clock_set_back();
    (pong.0 > 0 && !is_own_start && !is_in_future).then_some(age)
}

/// Seconds since any of the `viewers` has received a pong from a node.
pub(in crate::checks) fn seconds_since_pong_to<'a>(
    context: &Context<'_>,
    id: NodeId,
    viewers: impl Iterator<Item = &'a Member>,
) -> Option<f64> {
    let mut position = 0;
    let ages = viewers.filter_map(|viewer| {
        let pongs = viewer.last_pongs();
        // Most peers miss the same nodes, so the position in the previous peer's list usually fits.
        if pongs.get(position).is_none_or(|(known, _)| *known != id) {
            position = pongs.binary_search_by_key(&id, |(known, _)| *known).ok()?;
        }
        measure_pong_age(context, viewer, pongs[position].1)
    });
    ages.reduce(f64::min)
}

/// Whether a fact of this `age` about a node that is down shows how the node was when it failed. It does not if the node ran on for
/// long afterwards, or if the exporter was away so that the node may have run on.
pub(in crate::checks) fn was_seen_until_failure(context: &Context<'_>, member: &Member, age: f64) -> bool {
    let silent = seconds_since_any_pong(context, member.id).unwrap_or(observed_seconds(context));
    age - silent <= MAX_UNSEEN_SECONDS + 2.0 * context.interval.as_secs_f64()
}

/// Seconds since a node that does not reply now last replied to this exporter or to a peer; `None` if neither is known.
pub(in crate::checks) fn seconds_since_last_reply(context: &Context<'_>, id: NodeId) -> Option<f64> {
    let to_peers = seconds_since_any_pong(context, id);
    match last_keys(context, id) {
        Seen { age, .. } => Some(to_peers.map_or(age, |since| since.min(age))),
        NeverSeen => to_peers,
    }
}

/// A sentence about the peers of a node that nobody reaches and nobody flags, with a space before it; empty for other nodes.
pub(in crate::checks) fn describe_missing_flags(view: &ClusterView, member: &Member) -> String {
    if !view.find_signs(member).is_lost || member.flagged_by > 0 {
        return String::new();
    }

    let cause = if view.members.iter().any(Member::has_clock_set_back) {
        ": clocks of the nodes were set back".to_owned()
    } else if let Some(timeout) = view.known_node_timeout() {
        format!(", with a cluster-node-timeout of {}", format_seconds(timeout))
    } else {
        String::new()
    };
    format!(" No peer reaches it, but none flags it{cause}.")
}
