//! Whether the peers of a node still get replies from it. A missing flag does not prove that: peers flag late with a long node
//! timeout, and perhaps never after their clocks were set back.
//!
//! A single poll shows all of this, so `check` and `repair` decide as the running exporter does.

use super::{ClusterView, Member};
use crate::model::cluster_nodes::{DoubtfulLink, NodeId, NodeRow};
use crate::model::time::WallTime;

/// How long the exporter waits for peers to flag an unreachable node, in node timeouts. Peers need 1.5 node timeouts.
const WAIT_IN_TIMEOUTS: f64 = 2.0;

/// The shortest wait for peers to flag a node, in seconds. In this time, an idle primary pings its replicas three times by default.
const MIN_WAIT: f64 = 30.0;
/// The longest wait for peers to flag a node, in seconds, however long the node timeout is.
const MAX_WAIT: f64 = 60.0;

/// What the peers of a node report about their bus links to that node.
#[derive(Clone, Copy, Debug, Default)]
pub struct PeerContact {
    /// The number of peers that have a link to the node, and miss no pong.
    pub reaching: usize,
    /// The number of peers that flag the node, have no link to it, or wait for its pong.
    pub missing: usize,
    /// The number of peers that have not pinged the node since their clocks were set back. That happens to healthy nodes, too.
    pub undecided: usize,
    /// The shortest time for which one of the `missing` peers has had no pong, in seconds.
    pub silence: Option<f64>,
}

impl PeerContact {
    /// Whether no peer reaches the node, and the peers that miss it outnumber the `undecided` ones.
    pub fn is_broken(&self) -> bool {
        self.reaching == 0 && self.missing > self.undecided
    }

    fn add_peer(&mut self, view: &ClusterView, peer: &Member, row: &NodeRow) {
        let link = peer.find_doubtful_link(row.id);
        let ping = link.and_then(|link| link.unanswered_ping);

        if row.is_flagged() || peer.is_disconnected_from(row.id) || ping.is_some() {
            let pong = link.map(|link| link.last_pong).or_else(|| peer.find_last_pong(row.id));
            let silence = [pong, ping].into_iter().flatten().find_map(|at| measure_age(view, peer, at));
            self.missing += 1;
            self.silence = self.silence.into_iter().chain(silence).reduce(f64::min);
        } else if link.is_some() {
            self.undecided += 1;
        } else {
            self.reaching += 1;
        }
    }
}

impl Member {
    /// Whether the node reports a pong or its own start in the future, which shows that its clock was set back.
    pub fn has_clock_set_back(&self) -> bool {
        let uptime = self.info().and_then(|info| info.text("uptime_in_seconds"));
        uptime.is_some_and(|uptime| uptime.starts_with('-'))
            || self.doubtful_links().iter().any(|link| link.is_pong_in_future)
    }

    fn doubtful_links(&self) -> &[DoubtfulLink] {
        self.snapshot.as_ref().and_then(|snapshot| snapshot.doubtful_links.as_deref()).unwrap_or_default()
    }

    fn find_doubtful_link(&self, peer: NodeId) -> Option<&DoubtfulLink> {
        let links = self.doubtful_links();
        links.get(links.binary_search_by_key(&peer, |link| link.peer).ok()?)
    }

    fn find_last_pong(&self, peer: NodeId) -> Option<WallTime> {
        let pongs = self.last_pongs();
        let (_, pong) = pongs[pongs.binary_search_by_key(&peer, |(id, _)| *id).ok()?];
        Some(pong)
    }
}

impl ClusterView {
    /// Counts the peers that get replies from a member, and those that do not. Node tables that are 30 seconds old or older are
    /// ignored; a large cluster has such tables.
    pub fn find_peer_contact(&self, member: &Member) -> PeerContact {
        let mut contact = PeerContact::default();
        for (peer, row) in self.peer_rows(member.id) {
            let Some(table) = peer.cluster_nodes() else { continue };
            if self.polled_at.seconds_since(table.queried_at) < MIN_WAIT {
                contact.add_peer(self, peer, row);
            }
        }
        contact
    }

    /// Lists the peers from which a member awaits an overdue pong, although it does not flag them. Each peer comes with the age of the
    /// unanswered ping in seconds, at the time when the node table was read.
    pub fn list_late_pings<'a>(&'a self, member: &'a Member) -> impl Iterator<Item = (&'a Member, f64)> {
        member.doubtful_links().iter().filter_map(move |link| {
            let seconds = measure_age(self, member, link.unanswered_ping?)?;
            Some((self.member(link.peer)?, seconds))
        })
    }
}

/// Whether no other node gets replies from a member, for long enough that its peers should have flagged it. `was_lost` is the result of
/// the previous poll, and skips the wait. Otherwise the wait could begin again: when a clock that was set back catches up with the last
/// pong, that pong looks new.
pub(super) fn is_lost_to_peers(view: &ClusterView, member: &Member, was_lost: bool) -> bool {
    if view.is_pasted || !view.facts.has_gossip {
        return false;
    }

    let contact = view.find_peer_contact(member);
    if !contact.is_broken() || view.followers(member.id).any(hears_primary) {
        return false;
    }
    if was_lost {
        return true;
    }

    match contact.silence {
        Some(silence) => silence >= (WAIT_IN_TIMEOUTS * view.node_timeout()).clamp(MIN_WAIT, MAX_WAIT),
        // No peer can measure the silence. If a clock was set back, the flags may never come, so the exporter does not wait for them.
        None => view.members.iter().any(Member::has_clock_set_back),
    }
}

/// Whether a replica has lately received data from its primary. A link that gets no packets counts as up until `repl-timeout`, so its
/// idle time decides. That time is negative if the clock was set back since.
fn hears_primary(replica: &Member) -> bool {
    let idle = replica.info().and_then(|info| info.text("master_last_io_seconds_ago")?.parse::<f64>().ok());
    replica.is_link_up() && idle.is_none_or(|idle| idle.abs() < MIN_WAIT)
}

/// The age in seconds of a ping or pong time in the node table of a peer, when that table was read. It is measured by the peer's own
/// clock; `None` if the time is in the future.
fn measure_age(view: &ClusterView, peer: &Member, at: WallTime) -> Option<f64> {
    let snapshot = peer.snapshot.as_deref()?;
    // A time of 0 means that the peer has had no pong since its start.
    if at.0 == 0 {
        return snapshot.uptime_seconds().map(|uptime| uptime as f64);
    }

    let table_age = view.polled_at.duration_since(peer.cluster_nodes()?.queried_at).as_secs_f64();
    let age = peer.replication()?.server_time?.seconds_since(at);
    (age >= -DoubtfulLink::TOLERANCE).then_some((age - table_age).max(0.0))
}
