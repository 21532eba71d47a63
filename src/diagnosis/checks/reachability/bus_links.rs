//! Links of the cluster bus that live nodes have lost.

use itertools::EitherOrBoth;

use crate::checks::prelude::*;

/// By how much the port of the cluster bus is higher than the client port, unless `cluster-port` is set.
const BUS_PORT_OFFSET: u16 = 10_000;

/// Finds, for each live node, the peers that had no bus link to it in both this poll and the previous one. One poll is not enough,
/// because a broken link is usually back within a second. These peers do not flag the node as long as it still connects to them.
pub(super) fn find_lost_bus_links<'a>(context: &Context<'a>) -> BTreeMap<NodeId, Vec<&'a Member>> {
    // A node id that two servers use is skipped, because each peer is connected to only one of them.
    let live = context
        .view
        .ids()
        .filter_map(|id| context.view.member(id))
        .filter(|node| node.is_up() && node.duplicate.is_none());
    let mut lost = live.map(|node| (node.id, Vec::new())).collect_vec();

    // Peers that have failed or are loading are skipped. They lack links to all nodes, so the fault is their own.
    for peer in context.view.members.iter().filter(|peer| !peer.is_failed) {
        let Some(reply) =
            peer.cluster_nodes().filter(|it| !it.disconnected_peers.is_empty() && !peer.is_loading())
        else {
            continue;
        };
        let Some(before) = context.previous.view.as_ref().and_then(|view| view.member(peer.id)) else {
            continue;
        };

        let is_unchanged =
            before.cluster_nodes().is_some_and(|it| it.disconnected_peers == reply.disconnected_peers)
                && before.last_pongs() == peer.last_pongs();
        let pairs =
            lost.iter_mut().merge_join_by(&reply.disconnected_peers, |(live, _), id| NodeId::cmp(live, id));
        for ((id, peers), _) in pairs.filter_map(EitherOrBoth::both) {
            if (is_unchanged || has_stayed_down(before, peer, *id))
                && reply.table.row(*id).is_some_and(|row| row.address.is_some())
            {
                peers.push(peer);
            }
        }
    }

    lost.into_iter().filter(|(_, peers)| !peers.is_empty()).collect()
}

/// Whether a peer's link to the node `id`, which is down now, has not worked since the previous poll. `before` and `now` are that peer
/// in the two polls. A new pong shows that the link has worked, as when each `CLUSTER MEET` closes it for a moment. A pong time in
/// whole seconds does not count, because such times come by gossip from other nodes.
fn has_stayed_down(before: &Member, now: &Member, id: NodeId) -> bool {
    if !before.is_disconnected_from(id) {
        return false;
    }

    let find_pong_micros = |member: &Member| {
        let pongs = member.last_pongs();
        let index = pongs.binary_search_by_key(&id, |(known, _)| *known).ok()?;
        let (_, pong) = pongs[index];
        Some(pong.0)
    };
    let Some(pong) = find_pong_micros(now) else { return true };

    let is_new = find_pong_micros(before).is_none_or(|earlier| pong > earlier);
    let is_whole_second = pong % 1_000_000 == 0;
    !is_new || is_whole_second
}

/// Returns a sentence, with a space before it, if the `tls-cluster` of a node differs from that of at least half of the nodes, which
/// then cannot connect to its cluster bus. Otherwise the text is empty.
pub(super) fn describe_bus_difference(context: &Context<'_>, member: &Member) -> String {
    let Some(own) = member.setting("tls-cluster") else { return String::new() };
    let (with_tls, all) = *context.cache.tls_buses.get_or_init(|| {
        let values = context.view.members.iter().filter_map(|peer| peer.setting("tls-cluster"));
        (values.clone().filter(|value| *value == "yes").count(), values.count())
    });

    let different = if own == "yes" { all - with_tls } else { with_tls };
    if different * 2 < all {
        return String::new();
    }
    format!(
        " It has tls-cluster {own}, unlike {}: set the same value on all nodes.",
        format_count(different, "peer")
    )
}

/// The port on which the cluster bus of a live node listens, if peers look for it at another one, and none is connected
/// there. `is_cut_off` is whether peers flag the node, or have no link to it.
pub(super) fn find_unannounced_bus_port(
    context: &Context<'_>,
    member: &Member,
    is_cut_off: bool,
) -> Option<u16> {
    if !member.is_up() {
        return None;
    }

    let snapshot = member.snapshot.as_deref()?;
    let own_row = member.own_row()?;
    let client_port = if context.view.facts.uses_tls {
        own_row.address.as_ref()?.port
    } else {
        snapshot.unsigned("tcp_port")?.try_into().ok()?
    };

    let configured = snapshot.unsigned_setting("cluster-port").and_then(|port| u16::try_from(port).ok());
    let listens_on =
        configured.filter(|port| *port > 0).or_else(|| client_port.checked_add(BUS_PORT_OFFSET))?;
    if own_row.bus_port == listens_on && !is_cut_off {
        return None;
    }

    let mut is_wrong = false;
    for (peer, row) in context
        .view
        .matching_peer_rows(member.id, |row| row.bus_port != listens_on || own_row.bus_port != listens_on)
    {
        if row.bus_port != listens_on && !peer.is_disconnected_from(member.id) {
            return None;
        }
        is_wrong = true;
    }
    is_wrong.then_some(listens_on)
}
