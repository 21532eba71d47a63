//! The one description of a cluster, its shards and its nodes that the pages, the JSON and `check` print.

use std::cmp::Reverse;
use std::sync::Arc;

use super::node_facts::NodeFacts;
use super::shard_order::list_levels;
use super::shards::{find_severities, group_by_shard};
use rce_analysis::poll_result::PollResult;
use rce_analysis::signals::{Signal, Signals};
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::plural::format_count;

/// Up to this number of shards, all are shown.
const MAX_SHARDS: usize = 8;

/// The least and the most shards that are shown of a larger cluster.
const MIN_SHOWN: usize = 3;
const MAX_SHOWN: usize = 5;

pub(in crate::status) struct ClusterFacts<'a> {
    pub(in crate::status) signals: Signals,
    /// Those with the worst problems first, then those that stand out most, and the others in the order of their slots.
    pub(in crate::status) shards: Vec<ShardFacts<'a>>,
}

/// A primary with its replicas. A shard has two of these in a split brain.
pub(in crate::status) struct ShardFacts<'a> {
    pub(in crate::status) name: Arc<str>,
    /// The number of the shard's colour on the pages.
    pub(in crate::status) colour: usize,
    /// The primary, or a replica if the shard has no primary.
    pub(in crate::status) primary: NodeFacts<'a>,
    /// First those with a fault, then those that lag most.
    pub(in crate::status) replicas: Vec<NodeFacts<'a>>,
    pub(in crate::status) signals: Signals,
    /// The worst severity of the findings about the shard.
    pub(in crate::status) severity: Option<Severity>,
    /// How far the shard stands out from the others; 0 if it does not.
    level: u8,
}

/// The shards that a short view shows, and the others.
pub(in crate::status) struct ChosenShards<'a> {
    pub(in crate::status) shown: &'a [ShardFacts<'a>],
    pub(in crate::status) hidden: &'a [ShardFacts<'a>],
}

impl<'a> ClusterFacts<'a> {
    pub(in crate::status) fn new(result: &'a PollResult) -> Self {
        let signals = result.measure_signals();
        let mut shards = list_shards(result, &signals.nodes);
        for shard in &mut shards {
            shard
                .replicas
                .sort_by_key(|it| (it.fault.is_none(), Reverse(it.signals.lag.map(|it| it.lag.bytes))));
            for replica in &shard.replicas {
                shard.signals.add_node(&replica.signals);
            }
        }

        let nodes = Vec::from_iter(shards.iter().map(|shard| (&*shard.name, shard.nodes().collect())));
        let levels = list_levels(result, &nodes);
        for (shard, level) in shards.iter_mut().zip(levels) {
            shard.level = level;
        }

        shards.sort_by_key(|it| {
            (!it.has_problem(), it.severity.unwrap_or(Severity::P3), !it.has_fault(), Reverse(it.level))
        });
        Self { signals: signals.cluster, shards }
    }

    /// Counts the nodes that should have a value of a signal, but have none.
    pub(in crate::status) fn count_unknown(&self, signal: Signal) -> usize {
        let nodes = self.shards.iter().flat_map(ShardFacts::nodes);
        let expected = nodes.filter(|node| match signal {
            Signal::Coverage => false,
            Signal::Lag => node.member.role == Some(Role::Replica),
            Signal::Fragmentation | Signal::Gossip => true,
        });
        expected.filter(|node| node.signals.value(signal).is_none()).count()
    }

    /// Chooses the shards for a short view. Of a large cluster, these are the first shards that have a problem or stand out.
    pub(in crate::status) fn choose_shards(&self) -> ChosenShards<'_> {
        if self.shards.len() <= MAX_SHARDS {
            return self.choose_all_shards();
        }

        let notable = self.shards.iter().filter(|shard| shard.has_problem() || shard.level > 0).count();
        self.choose_first(notable.clamp(MIN_SHOWN, MAX_SHOWN))
    }

    /// Chooses only the first shards with a problem.
    pub(in crate::status) fn choose_shards_with_problems(&self) -> ChosenShards<'_> {
        self.choose_first(self.shards.iter().filter(|shard| shard.has_problem()).count().min(MAX_SHOWN))
    }

    pub(in crate::status) fn choose_all_shards(&self) -> ChosenShards<'_> {
        self.choose_first(self.shards.len())
    }

    fn choose_first(&self, count: usize) -> ChosenShards<'_> {
        let (shown, hidden) = self.shards.split_at(count);
        ChosenShards { shown, hidden }
    }
}

impl<'a> ShardFacts<'a> {
    /// The primary, and then the replicas.
    pub(in crate::status) fn nodes(&self) -> impl Iterator<Item = &NodeFacts<'a>> {
        [&self.primary].into_iter().chain(&self.replicas)
    }

    pub(in crate::status) fn has_problem(&self) -> bool {
        self.severity.is_some() || self.has_fault()
    }

    fn has_fault(&self) -> bool {
        self.nodes().any(|node| node.fault.is_some())
    }
}

impl ChosenShards<'_> {
    /// Writes `46 more shards, none with a problem`; `None` if all shards are shown.
    pub(in crate::status) fn describe_hidden(&self) -> Option<String> {
        if self.hidden.is_empty() {
            return None;
        }

        let shards = format_count(self.hidden.len(), "more shard");
        Some(match self.hidden.iter().filter(|shard| shard.has_problem()).count() {
            0 => format!("{shards}, none with a problem"),
            count => format!("{shards}, {count} of them with a problem"),
        })
    }
}

/// Lists the shards in the order of their slots. Their signals are still those of the primary alone.
fn list_shards<'a>(result: &'a PollResult, signals: &[Signals]) -> Vec<ShardFacts<'a>> {
    let view = &result.view;
    let severities = find_severities(result);

    let mut shards: Vec<ShardFacts<'_>> = Vec::new();
    for shard in group_by_shard(view) {
        let first = shards.len();
        for node in shard.members.iter().map(|index| NodeFacts::new(result, *index, signals[*index])) {
            // If a pasted table does not show which node it is from, that node is only a placeholder.
            if view.is_pasted && node.member.role.is_none() && node.signals.memory.is_none() {
                continue;
            }

            if node.member.is_primary() || shards.len() == first {
                shards.push(ShardFacts {
                    name: Arc::clone(&shard.name),
                    colour: shard.colour,
                    primary: node,
                    replicas: Vec::new(),
                    signals: node.signals,
                    severity: severities.get(&*shard.name).copied(),
                    level: 0,
                });
                continue;
            }

            let followed =
                shards[first..].iter().position(|it| Some(it.primary.member.id) == node.member.primary);
            shards[first + followed.unwrap_or(0)].replicas.push(node);
        }
    }
    shards
}
