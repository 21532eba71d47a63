//! Finds the nodes that went away together, and the zone or host that they share.

use crate::checks::framework::remembered::{last_keys, last_zone, observed_seconds};
use crate::checks::node_states::seconds_since_pong_to;
use crate::checks::prelude::*;
use rce_cluster::model::control_characters::quote_free_text;
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::model::hosts::find_host;
use rce_cluster::shard::{find_winner, is_claimant};

/// Two failures that are at most this many seconds apart always count as simultaneous.
const MIN_GAP: f64 = 5.0;

/// The maximum number of zones or hosts in the name of a group, and the maximum length of each.
const MAX_PLACES: usize = 3;
const MAX_NAME_LENGTH: usize = 100;

/// Finds the groups of at least two nodes that failed or were cut off at the same time. The nodes on one side of a partition stay together.
/// A node that is down since an unknown time is in no group. All split brains are in one group, because one repair of the network can end
/// them all.
pub(super) fn find_groups<'a>(context: &Context<'a>) -> Vec<AwayNodes<'a>> {
    let view = context.view;
    let main = view.find_main_group();
    let sides = view.partitions.iter().filter(|side| main.is_some_and(|main| main != *side));
    let mut units = sides.map(|side| view.members_at(side)).collect_vec();
    // Nodes that their peers have forgotten also look like a side of a partition, so only sides with a flagged node are kept.
    units.retain(|side| side.iter().any(|node| node.flagged_by > 0));
    let outside = BTreeSet::from_iter(units.iter().flatten().map(|node| node.id));

    // A cut-off node may be in none of these sides, because it still reaches both, or has not noticed the partition. It is added alone.
    let is_loser = |node: &Member| {
        is_claimant(view, node) && find_winner(view, node).is_some_and(|it| !outside.contains(&it.id))
    };
    let is_cut_off =
        |node: &Member| node.is_up() && !outside.contains(&node.id) && (node.is_failed || is_loser(node));
    units.extend(
        view.members.iter().filter(|node| is_down(context, node) || is_cut_off(node)).map(|node| vec![node]),
    );
    if units.iter().map(Vec::len).sum::<usize>() < 2 {
        return Vec::new();
    }

    let peers = view.members_at(main.or(view.partitions.first().map(Vec::as_slice)).unwrap_or_default());
    let mut timed = Vec::new();
    for unit in units {
        let seconds = unit.iter().filter_map(|node| measure_absence(context, node, &peers)).reduce(f64::min);
        match seconds {
            Some(seconds) => timed.push((seconds, unit)),
            None if unit[0].is_up() => timed.push((0.0, unit)),
            None => {}
        }
    }
    timed.order_by(|(one, _), (other, _)| one.total_cmp(other));

    // The times of failure are inexact: the last reply can be one poll earlier, and the last pong half a node timeout earlier.
    let max_gap = (1.5 * context.interval.as_secs_f64()).max(context.node_timeout() / 2.0).max(MIN_GAP);
    let mut groups = vec![BTreeSet::new()];
    for together in timed.chunk_by(|(one, _), (next, _)| next - one <= max_gap) {
        let nodes = together.iter().flat_map(|(_, unit)| unit);
        if nodes.clone().any(|node| is_claimant(view, node)) {
            groups[0].extend(nodes.map(|node| node.id));
        } else {
            groups.push(nodes.map(|node| node.id).collect());
        }
    }
    groups.into_iter().filter(|ids| ids.len() > 1).map(|ids| AwayNodes::new(view, ids)).collect()
}

fn is_down(context: &Context<'_>, node: &Member) -> bool {
    let is_silent =
        node.has_connect_failure() || node.error_cause().is_some_and(ErrorCause::is_missing_reply);
    !node.is_up()
        && is_silent
        && node.has_its_address()
        && !context.history.topology.removed.contains(&node.id)
}

/// Returns the seconds since a node last replied to the exporter, or to any of `peers`, whichever is longer ago.
fn measure_absence(context: &Context<'_>, node: &Member, peers: &[&Member]) -> Option<f64> {
    let to_peers = seconds_since_pong_to(context, node.id, peers.iter().copied());
    to_peers.into_iter().chain(measure_silence(context, node)).reduce(f64::max)
}

/// Seconds since the last reply of a node that is down, if the exporter has watched since then.
fn measure_silence(context: &Context<'_>, node: &Member) -> Option<f64> {
    match last_keys(context, node.id) {
        Seen { age, .. } if !node.is_up() && age <= observed_seconds(context) => Some(age),
        Seen { .. } | NeverSeen => None,
    }
}

/// Returns the seconds between the first and the last failure in a group. The value is rounded up to a multiple of `MIN_GAP`, so that it
/// stays the same from poll to poll.
pub(super) fn measure_spread(context: &Context<'_>, away: &AwayNodes<'_>) -> f64 {
    let seen: Option<Vec<f64>> = away.list().map(|node| measure_silence(context, node)).collect();
    let resolution = if seen.is_some() { context.interval.as_secs_f64() } else { 0.0 };
    let pongs =
        away.list().filter_map(|node| seconds_since_pong_to(context, node.id, context.view.members.iter()));
    let (last, first) =
        seen.unwrap_or_else(|| pongs.collect()).into_iter().minmax().into_option().unwrap_or_default();
    ((first - last + resolution).round() / MIN_GAP).ceil().max(1.0) * MIN_GAP
}

/// Names the zones of a group, or else its hosts, such as `zone b`. Returns the text and the number of places. Returns `None` if another
/// node there still replies, or if there are too many places.
///
/// Only Valkey reports zones, and a dead node reports none. The command `check` knows no earlier reply, so it can name a zone only if the
/// nodes of the group still reply.
pub(super) fn name_places<'a>(context: &Context<'a>, away: &AwayNodes<'a>) -> Option<(String, usize)> {
    name_places_by(away, "zone", |node| last_zone(context, node))
        .or_else(|| name_places_by(away, "host", |node| find_host(context.view, node)))
}

fn name_places_by<'a>(
    away: &AwayNodes<'a>,
    kind: &str,
    find: impl Fn(&'a Member) -> Option<&'a str>,
) -> Option<(String, usize)> {
    let places: BTreeSet<&str> = away.list().map(&find).collect::<Option<_>>()?;
    let others = away.view.members.iter().filter(|node| node.is_up() && !away.contains(node));
    let is_shared = others.filter_map(&find).any(|place| places.contains(place));
    let is_short = places.len() <= MAX_PLACES && places.iter().all(|place| place.len() <= MAX_NAME_LENGTH);

    let names = places.iter().map(|place| quote_free_text(place)).join(" and ");
    let name = format!("{kind}{} {names}", choose_form(places.len(), "", "s"));
    (!is_shared && is_short && places.len() * 2 <= away.ids.len()).then_some((name, places.len()))
}
