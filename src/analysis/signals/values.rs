//! The values that describe a node, a shard or a cluster, and how those of several nodes are combined.

use std::cmp::{Ordering, Reverse};

use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::{
    Check, FRAGMENTATION_ELEVATED, FRAGMENTATION_HIGH, GOSSIP_RATE_HIGH, REPLICATION_LAG,
    REPLICATION_LAG_CRITICAL, SLOTS_UNCOVERED,
};
use rce_trackers::replication::ReplicationLag;

/// One of the four signals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    Coverage,
    Lag,
    Fragmentation,
    Gossip,
}

impl Signal {
    pub const ALL: [Self; 4] = [Self::Coverage, Self::Lag, Self::Fragmentation, Self::Gossip];

    /// Whether a check compares the signal with its limits.
    pub(super) fn is_judged_by(self, check: &Check) -> bool {
        match self {
            Self::Coverage => check.is(&SLOTS_UNCOVERED),
            Self::Lag => check.is(&REPLICATION_LAG) || check.is(&REPLICATION_LAG_CRITICAL),
            Self::Fragmentation => check.is(&FRAGMENTATION_ELEVATED) || check.is(&FRAGMENTATION_HIGH),
            Self::Gossip => check.is(&GOSSIP_RATE_HIGH),
        }
    }
}

/// How many slots have a live owner.
#[derive(Clone, Copy, Debug)]
pub struct CoverageSignal {
    pub covered: u32,
    /// The slots that must be covered: those of a primary, or all 16384.
    pub slots: u32,
}

/// The replication lag of a replica.
#[derive(Clone, Copy, Debug)]
pub struct LagSignal {
    /// The index of the replica in the members of the view.
    pub node: usize,
    pub lag: ReplicationLag,
    /// `None` if no check judges the lag of this replica.
    pub limit_bytes: Option<u64>,
    pub limit_seconds: f64,
}

/// The memory fragmentation of a node. A check fires only if the node exceeds both limits.
#[derive(Clone, Copy, Debug)]
pub struct FragmentationSignal {
    /// The index of the node in the members of the view.
    pub node: usize,
    pub ratio: f64,
    /// Negative if a part of the node's memory is swapped out.
    pub wasted_bytes: f64,
    pub limit_ratio: f64,
    pub limit_bytes: f64,
    /// Whether the node uses and wastes little memory. Its ratio then means nothing: an empty healthy node has one of 3 to 5.
    pub is_low: bool,
}

/// The cluster bus messages that a node has sent in the last minute, without those of `PUBLISH`.
#[derive(Clone, Copy, Debug)]
pub struct GossipSignal {
    /// The index of the node in the members of the view.
    pub node: usize,
    pub per_second: f64,
    pub limit_per_second: f64,
}

/// Used memory and its limit, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct MemoryUse {
    pub used: u64,
    /// `maxmemory`, else the memory of the host. A cluster has a limit only if each primary has a `maxmemory`, because hosts are shared.
    pub limit: Option<u64>,
    pub has_maxmemory: bool,
}

impl MemoryUse {
    /// The used share of the limit.
    pub fn share(self) -> Option<f64> {
        let limit = self.limit.filter(|limit| *limit > 0)?;
        Some(self.used as f64 / limit as f64)
    }
}

/// Describes a node, a shard or a cluster; `None` is unknown. Lag, fragmentation, gossip and the time until full of several nodes are
/// those of the worst node. The other values are those of the primaries.
#[derive(Clone, Copy, Debug, Default)]
pub struct Signals {
    pub coverage: Option<CoverageSignal>,
    pub lag: Option<LagSignal>,
    pub fragmentation: Option<FragmentationSignal>,
    pub gossip: Option<GossipSignal>,
    pub memory: Option<MemoryUse>,
    pub keys: Option<u64>,
    /// The share of the recent reads that found their key. It is measured for a whole shard, so a replica has none.
    pub hit_rate: Option<f64>,
    /// Seconds until the memory is full; `None` without a forecast.
    pub full_in_seconds: Option<f64>,
    pub(super) severities: [Option<Severity>; Signal::ALL.len()],
}

/// Orders the values of one signal, so that the worst is the greatest. A value with a finding is worse than any without.
#[derive(PartialEq, PartialOrd)]
struct SignalRank {
    severity: Option<Reverse<Severity>>,
    is_meaningful: bool,
    value: f64,
}

impl Signals {
    /// The severity of the worst finding about a signal.
    pub fn severity(&self, signal: Signal) -> Option<Severity> {
        self.severities[signal as usize]
    }

    /// The value of a signal as one number: covered slots, bytes, a ratio or messages per second. Low fragmentation counts as 1.
    pub fn value(&self, signal: Signal) -> Option<f64> {
        match signal {
            Signal::Coverage => self.coverage.map(|it| it.covered.into()),
            Signal::Lag => self.lag.map(|it| it.lag.bytes as f64),
            Signal::Fragmentation => self.fragmentation.map(|it| if it.is_low { 1.0 } else { it.ratio }),
            Signal::Gossip => self.gossip.map(|it| it.per_second),
        }
    }

    /// The limit of a signal, in the unit of [`Self::value`].
    pub fn limit(&self, signal: Signal) -> Option<f64> {
        match signal {
            Signal::Coverage => self.coverage.map(|it| it.slots.into()),
            Signal::Lag => self.lag?.limit_bytes.map(|bytes| bytes as f64),
            Signal::Fragmentation => self.fragmentation.map(|it| it.limit_ratio),
            Signal::Gossip => self.gossip.map(|it| it.limit_per_second),
        }
    }

    /// The index of the member whose value a signal has.
    pub fn node(&self, signal: Signal) -> Option<usize> {
        match signal {
            Signal::Coverage => None,
            Signal::Lag => self.lag.map(|it| it.node),
            Signal::Fragmentation => self.fragmentation.map(|it| it.node),
            Signal::Gossip => self.gossip.map(|it| it.node),
        }
    }

    /// Whether a signal is worse here than in `other`. Any known value is worse than an unknown one.
    pub fn is_worse_than(&self, other: &Self, signal: Signal) -> bool {
        self.rank(signal).partial_cmp(&other.rank(signal)) == Some(Ordering::Greater)
    }

    /// Adds another node of the same shard or cluster: takes its lag, fragmentation, gossip and time until full where they are worse.
    pub fn add_node(&mut self, node: &Self) {
        if node.is_worse_than(self, Signal::Lag) {
            self.lag = node.lag;
        }
        if node.is_worse_than(self, Signal::Fragmentation) {
            self.fragmentation = node.fragmentation;
        }
        if node.is_worse_than(self, Signal::Gossip) {
            self.gossip = node.gossip;
        }

        self.full_in_seconds = self.full_in_seconds.into_iter().chain(node.full_in_seconds).reduce(f64::min);
        for signal in Signal::ALL {
            if let Some(severity) = node.severity(signal) {
                self.add_finding(signal, severity);
            }
        }
    }

    pub(super) fn add_finding(&mut self, signal: Signal, severity: Severity) {
        let worst = &mut self.severities[signal as usize];
        *worst = Some(worst.map_or(severity, |known| known.min(severity)));
    }

    fn rank(&self, signal: Signal) -> Option<SignalRank> {
        let severity = self.severity(signal).map(Reverse);
        let value = match (signal, self.fragmentation) {
            (Signal::Fragmentation, Some(low)) if low.is_low => {
                return Some(SignalRank { severity, is_meaningful: false, value: low.wasted_bytes });
            }
            (Signal::Coverage, _) => self.limit(signal)? - self.value(signal)?,
            _ => self.value(signal)?,
        };
        Some(SignalRank { severity, is_meaningful: true, value })
    }
}
