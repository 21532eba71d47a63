//! Takes the signals of each node and of the whole cluster from the results of a poll.

use super::values::{
    CoverageSignal, FragmentationSignal, GossipSignal, LagSignal, MemoryUse, Signal, Signals,
};
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_diagnosis::checks::{
    CheckResult, SLOTS_UNCOVERED, compute_fragmentation_limit, compute_gossip_limit,
};
use rce_trackers::HistorySummary;
use rce_trackers::counter_rates::Counter;
use rce_trackers::forecasts::Resource;

/// The signals of a cluster and of its nodes in one poll.
#[derive(Clone, Debug)]
pub struct ClusterSignals {
    pub cluster: Signals,
    /// By the index of the member.
    pub nodes: Vec<Signals>,
}

/// The parts of a poll's result from which the signals are taken.
pub(crate) struct SignalSources<'a> {
    pub(crate) view: &'a ClusterView,
    pub(crate) history: &'a HistorySummary,
    pub(crate) check_results: &'a [CheckResult],
    pub(crate) limits: &'a Limits,
    pub(crate) lag_limits: &'a [Option<u64>],
    /// The slots without a live owner; `None` if they are not known.
    pub(crate) uncovered: Option<SlotSet>,
}

impl SignalSources<'_> {
    pub(crate) fn measure(&self) -> ClusterSignals {
        let expected_gossip = self.view.max_bus_message_rate(self.view.node_timeout());
        let gossip_limit = compute_gossip_limit(self.limits, expected_gossip);
        let indices = 0..self.view.members.len();
        let mut nodes = Vec::from_iter(indices.map(|index| self.measure_node(index, gossip_limit)));
        self.add_findings_to_nodes(&mut nodes);

        let mut cluster = self.add_up_owners(&nodes);
        for node in &nodes {
            cluster.add_node(node);
        }

        let slots = u32::from(SLOT_COUNT);
        cluster.coverage =
            self.uncovered.as_ref().map(|it| CoverageSignal { covered: slots - it.len(), slots });
        // The finding about unassigned slots names no node. If no node replies, only the cause of the uncovered slots has a finding.
        let has_uncovered = self.uncovered.as_ref().is_some_and(|slots| !slots.is_empty());
        for result in self.check_results.iter().filter(|it| !it.state.findings().is_empty()) {
            let is_cause = has_uncovered && result.check.explains.contains(&SLOTS_UNCOVERED.code);
            if is_cause || Signal::Coverage.is_judged_by(result.check) {
                cluster.add_finding(Signal::Coverage, result.severity);
            }
        }

        ClusterSignals { cluster, nodes }
    }

    fn measure_node(&self, index: usize, gossip_limit: f64) -> Signals {
        let member = &self.view.members[index];
        let rates = self.history.counter_rates.get(index);
        let messages = rates.and_then(|rates| rates.get(Counter::GossipMessages));
        let lag = self.history.replication.lags.get(index).copied().flatten();

        Signals {
            coverage: self.measure_coverage(member),
            lag: lag.map(|lag| LagSignal {
                node: index,
                lag,
                limit_bytes: self.lag_limits.get(index).copied().flatten(),
                limit_seconds: self.limits.replication_lag_seconds,
            }),
            fragmentation: self.measure_fragmentation(index),
            gossip: messages.map(|per_second| GossipSignal {
                node: index,
                per_second,
                limit_per_second: gossip_limit,
            }),
            memory: measure_memory(member),
            keys: member.keys(),
            hit_rate: self.find_hit_rate(member),
            full_in_seconds: self.find_time_until_full(member),
            ..Signals::default()
        }
    }

    fn measure_coverage(&self, member: &Member) -> Option<CoverageSignal> {
        if !member.owns_slots() {
            return None;
        }

        let covered = member.slots.difference(self.uncovered.as_ref()?).len();
        Some(CoverageSignal { covered, slots: member.slots.len() })
    }

    fn measure_fragmentation(&self, index: usize) -> Option<FragmentationSignal> {
        let info = self.view.members[index].info()?;
        let ratio = info.number("mem_fragmentation_ratio")?.as_f64();
        let wasted_bytes = info.number("mem_fragmentation_bytes")?.as_f64();
        let used = info.unsigned("used_memory")?;

        let limit_ratio = self.limits.fragmentation_elevated_ratio.min(self.limits.fragmentation_ratio);
        let limit_bytes = compute_fragmentation_limit(self.limits, used as f64);
        let is_low = used < self.limits.fragmentation_bytes && wasted_bytes <= limit_bytes;
        Some(FragmentationSignal { node: index, ratio, wasted_bytes, limit_ratio, limit_bytes, is_low })
    }

    fn find_hit_rate(&self, member: &Member) -> Option<f64> {
        // While a primary does not reply, its shard keeps the hit rate from before.
        if !member.is_primary() || !member.is_up() {
            return None;
        }

        self.history.hit_rates.get(&member.shard)?.share
    }

    fn find_time_until_full(&self, member: &Member) -> Option<f64> {
        let times = self.history.forecasts.list_times_left(member.id);
        let of_memory =
            [Resource::Memory, Resource::HostMemory].map(|resource| times.get(&resource).copied());
        of_memory.into_iter().flatten().reduce(f64::min)
    }

    fn list_firing_checks(&self, signal: Signal) -> impl Iterator<Item = &CheckResult> {
        let firing = self.check_results.iter().filter(|it| !it.state.findings().is_empty());
        firing.filter(move |it| signal.is_judged_by(it.check))
    }

    fn add_findings_to_nodes(&self, nodes: &mut [Signals]) {
        for signal in Signal::ALL {
            for result in self.list_firing_checks(signal) {
                let labels = result.state.findings().iter().flat_map(|finding| &finding.subject.nodes);
                let members = labels.filter_map(|label| self.view.member_by_label(label));
                for index in members.filter_map(|member| self.view.index_of(member.id)) {
                    nodes[index].add_finding(signal, result.severity);
                }
            }
        }
    }

    /// Adds up the memory, the keys and the hit rates of the owners of slots. A sum is unknown if one of its parts is, or if two primaries
    /// claim the same slots.
    fn add_up_owners(&self, nodes: &[Signals]) -> Signals {
        let all = self.view.members.iter().zip(nodes);
        let owners = Vec::from_iter(all.filter(|(member, _)| member.owns_slots()));
        if owners.is_empty() || !self.view.coverage.conflicting.is_empty() {
            return Signals::default();
        }

        let add_up = |part: fn(&Signals) -> Option<u64>| {
            owners.iter().try_fold(0, |sum: u64, (_, owner)| Some(sum.saturating_add(part(owner)?)))
        };
        let limit = add_up(|owner| owner.memory.filter(|memory| memory.has_maxmemory)?.limit);
        let used = add_up(|owner| Some(owner.memory?.used));

        let mut reads = 0.0;
        let mut hits = 0.0;
        for (member, owner) in &owners {
            let Some((share, shard)) = owner.hit_rate.zip(self.history.hit_rates.get(&member.shard)) else {
                continue;
            };
            reads += f64::from(shard.reads);
            hits += f64::from(shard.reads) * share;
        }

        Signals {
            memory: used.map(|used| MemoryUse { used, limit, has_maxmemory: limit.is_some() }),
            keys: add_up(|owner| owner.keys),
            hit_rate: (reads > 0.0 && used.is_some()).then(|| hits / reads),
            ..Signals::default()
        }
    }
}

fn measure_memory(member: &Member) -> Option<MemoryUse> {
    let info = member.info()?;
    Some(MemoryUse {
        used: info.unsigned("used_memory")?,
        limit: member.snapshot.as_ref()?.memory_limit(),
        has_maxmemory: info.unsigned("maxmemory").is_some_and(|bytes| bytes > 0),
    })
}
