//! Whether the network between the exporter and a node loses many packets.
//!
//! A packet loss of 5 % in both directions delays a tenth of the requests, and a loss of 20 % in one direction delays a fifth. The
//! tolerated share, a seventh of the requests, lies between the two. The lost packets beyond that share are added up, and the loss is
//! *heavy* when they reach 15. So a higher loss is detected sooner: after about 260 requests if a fifth of them lose a packet, and after
//! 42 if half of them do.

use super::facts::PacketLoss;
use crate::counters::count_growth;
use rce_cluster::model::node_snapshot::NodeSnapshot;

/// Share of the requests that may lose a packet.
const TOLERATED_SHARE: f64 = 1.0 / 7.0;
/// Number of losses above [`TOLERATED_SHARE`] from which the loss is heavy. The loss stays heavy until no such excess is left.
const HEAVY_EXCESS: f64 = 15.0;
/// Upper limit of the sum of losses above [`TOLERATED_SHARE`], so that a heavy loss ends soon after the network has recovered.
const MAX_EXCESS: f64 = 30.0;
/// Number of lost packets from which the path counts as lossy. Fewer can be a single mishap.
const MIN_LOST: u64 = 3;
/// Requests in a row without a loss after which the loss has ended.
const CLEAN_REQUESTS: u64 = 60;
/// If a node misses more polls in a row than this, packet loss does not explain its silence, and is not reported.
const MAX_MISSED_POLLS: u64 = 3;

/// The requests to one node since they began to lose more packets than is tolerated.
#[derive(Clone, Debug, Default)]
pub(super) struct LossTracker {
    /// The number of PINGs up to the last poll.
    sent_pings: u64,
    counts: PacketLoss,
    /// The losses above [`TOLERATED_SHARE`].
    excess: f64,
    is_heavy: bool,
    clean_requests: u64,
    missed_polls: u64,
}

impl LossTracker {
    /// Adds a query and the PINGs before it. Returns the loss if it is heavy.
    pub(super) fn add_query(&mut self, snapshot: &NodeSnapshot) -> Option<PacketLoss> {
        let lost = snapshot.pings.lost;
        let requests = (count_growth(snapshot.pings.sent, self.sent_pings) + 1).max(lost);
        self.sent_pings = snapshot.pings.sent;
        self.counts.requests += requests;
        self.counts.lost += lost;

        self.excess = (self.excess + lost as f64 - requests as f64 * TOLERATED_SHARE).min(MAX_EXCESS);
        self.clean_requests = if lost == 0 { self.clean_requests + requests } else { 0 };
        self.missed_polls = if snapshot.info.is_ok() { 0 } else { self.missed_polls + 1 };
        if self.excess <= 0.0 || self.clean_requests >= CLEAN_REQUESTS {
            *self = Self { sent_pings: self.sent_pings, ..Self::default() };
        }

        self.is_heavy |= self.excess >= HEAVY_EXCESS;
        (self.is_heavy && self.missed_polls <= MAX_MISSED_POLLS).then_some(self.counts)
    }

    /// Whether the loss is above [`TOLERATED_SHARE`] now, even if that may still be chance.
    pub(super) fn is_lossy(&self) -> bool {
        self.counts.lost >= MIN_LOST
    }
}
