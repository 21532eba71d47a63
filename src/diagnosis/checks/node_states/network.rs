//! Distinguishes a saturated network link of a node from a bad network path of the exporter. Only on a saturated link do the delays
//! coincide with the node's own traffic.

use super::series::has_series_ended;
use crate::checks::prelude::*;
use rce_trackers::load::{LinkDelay, PacketLoss, STALL_WINDOW};

/// Traffic in bytes per second below which the network link of a node never counts as saturated.
const MIN_BYTES: f64 = 250e3;
/// Factor by which the traffic of a burst exceeds that of the times without a delay.
const BURST_FACTOR: f64 = 2.0;
/// The fewest poll intervals with both a traffic burst and a delayed reply that show a saturated link.
const MIN_BURSTS: usize = 3;
/// Share of the total delay that must coincide with traffic bursts for a link to count as saturated.
const MIN_SHARE_IN_BURSTS: f64 = 0.75;

/// A saturated network link of a node: the reply delays of the last five minutes that coincided with bursts of its traffic.
pub(in crate::checks) struct FullLink {
    pub(in crate::checks) seconds: f64,
    /// The delay with the most traffic.
    pub(in crate::checks) peak: LinkDelay,
}

pub(in crate::checks) fn find_full_link(context: &Context<'_>, index: usize) -> Option<FullLink> {
    let load = context.history.loads.get(index)?;
    let bursts = load.link_delays.iter().filter(|delay| is_in_burst(delay)).collect_vec();
    if bursts.len() < MIN_BURSTS || load.is_saturated {
        return None;
    }

    let seconds: f64 = bursts.iter().map(|delay| delay.seconds).sum();
    let all_seconds: f64 = load.link_delays.iter().map(|delay| delay.seconds).sum();
    if seconds < context.choose_limit(Level::Fluctuating, context.limits.stalled_ratio) * STALL_WINDOW
        || seconds < all_seconds * MIN_SHARE_IN_BURSTS
    {
        return None;
    }
    if has_series_ended(context, &bursts.iter().map(|delay| delay.at).collect_vec()) {
        return None;
    }

    let peak = *bursts.into_iter().max_by(|one, other| one.bytes.total_cmp(&other.bytes))?;
    Some(FullLink { seconds, peak })
}

fn is_in_burst(delay: &LinkDelay) -> bool {
    delay.calm_bytes.is_some_and(|calm| delay.bytes >= MIN_BYTES.max(calm * BURST_FACTOR))
}

/// Returns the heavy packet loss on the path to a node. Returns `None` if the node or its link is saturated, because that delays single
/// connections in the same way.
pub(in crate::checks) fn find_packet_loss(context: &Context<'_>, member: &Member) -> Option<PacketLoss> {
    let index = context.view.index_of(member.id)?;
    let load = context.history.loads.get(index)?;
    let loss = load.packet_loss?;
    if load.is_saturated || find_full_link(context, index).is_some() {
        return None;
    }
    Some(loss)
}
