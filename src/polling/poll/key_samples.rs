//! Samples the keys of all primaries for `key_prefixes`, between the polls. [`KeySampler`] chooses the calls.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, stream};

use super::background_reads::BackgroundReads;
use super::nodes::Nodes;
use crate::query::{AdmittedRead, ReadKind, call};
use rce_analysis::history::History;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;
use rce_trackers::memory::SampleRound;
use rce_trackers::memory::key_sampler::{
    Arguments, KeySampler, SamplePosition, SampleResult, SampleSettings, SampledNode,
};

/// The most nodes that are sampled at the same time.
const NODES_AT_ONCE: usize = 8;

/// A round starts early if the data of a primary has grown by this share and by [`MIN_SURGE_BYTES`] since the last one. An alert about a fast
/// fill would otherwise be sent before any sample has seen the new keys.
const SURGE_SHARE: f64 = 0.1;
const MIN_SURGE_BYTES: f64 = 4e6;

struct SampledPrimary {
    node: NodeId,
    shard: Arc<str>,
    position: SamplePosition,
}

struct SampleRead {
    read: AdmittedRead,
    /// Why the node gets no `PEXPIRETIME` now.
    ttl_refusal: Option<ReadFailure>,
}

pub(super) struct KeySampleReader {
    interval: Duration,
    round: BackgroundReads<(), Vec<(SampledPrimary, SampleResult)>>,
    positions: BTreeMap<NodeId, SamplePosition>,
    /// The bytes of each primary's data at the start of the last round.
    data_bytes: BTreeMap<NodeId, u64>,
}

impl KeySampleReader {
    pub(super) fn new(interval: Duration) -> Self {
        Self {
            interval,
            round: BackgroundReads::default(),
            positions: BTreeMap::new(),
            data_bytes: BTreeMap::new(),
        }
    }

    /// Adds a finished round to the history.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        for ((), finished) in self.round.collect() {
            let mut round = SampleRound { interval: self.interval, ..SampleRound::default() };
            self.positions.clear();

            for (primary, result) in finished {
                self.positions.insert(primary.node, primary.position);
                history.own_reads.add_lookups(primary.node, result.lookups);
                round.add_result(primary.shard, result);
            }
            history.add_key_samples(round);
        }
    }

    /// Starts a round after a slow poll or a surge, unless the last one still runs.
    pub(super) fn start_round(&mut self, view: &ClusterView, nodes: &Nodes) {
        let is_due = !view.skips_slow_commands || self.has_surge(view);
        if !is_due || !self.round.is_empty() {
            return;
        }
        self.data_bytes = list_data_bytes(view).collect();

        let primaries = view.owners().count();
        let mut samples = Vec::new();
        for node in view.owners().filter_map(|owner| view.replying_node(owner.id)) {
            if node.member.claimed_slots().is_none() || node.snapshot.is_loading() {
                continue;
            }

            let id = node.member.id;
            let separator = Arc::clone(&nodes.cluster().key_prefix_separator);
            let settings = SampleSettings { separator, primaries, random: rand::random() };
            let primary = SampledPrimary {
                node: id,
                shard: Arc::clone(&node.member.shard),
                position: self.positions.get(&id).cloned().unwrap_or_default(),
            };
            let ttl_refusal = nodes.admit(view, id, ReadKind::KeyTtls).err();
            let read =
                nodes.admit(view, id, ReadKind::KeySample).map(|read| SampleRead { read, ttl_refusal });
            samples.push(take_sample(primary, KeySampler::new(node, view.polled_at, settings), read));
        }

        self.round.start((), stream::iter(samples).buffer_unordered(NODES_AT_ONCE).collect());
    }

    fn has_surge(&self, view: &ClusterView) -> bool {
        list_data_bytes(view).any(|(id, bytes)| {
            let Some(before) = self.data_bytes.get(&id) else { return false };
            bytes.saturating_sub(*before) as f64 > MIN_SURGE_BYTES.max(SURGE_SHARE * *before as f64)
        })
    }
}

fn list_data_bytes(view: &ClusterView) -> impl Iterator<Item = (NodeId, u64)> {
    view.owners().filter_map(|owner| Some((owner.id, owner.snapshot_with_info()?.dataset_memory()?)))
}

async fn take_sample(
    mut primary: SampledPrimary,
    sampler: KeySampler,
    read: Result<SampleRead, ReadFailure>,
) -> (SampledPrimary, SampleResult) {
    let result = match read {
        Ok(mut read) => Box::pin(sampler.run(&mut read, &mut primary.position)).await,
        Err(failure) => SampleResult { sample: Err(failure), ttl_failure: None, lookups: Default::default() },
    };
    (primary, result)
}

impl SampledNode for SampleRead {
    fn reply_limit(&self) -> u64 {
        self.read.reply_limit()
    }

    async fn send(
        &mut self,
        id: CommandId,
        calls: &[Arguments],
        reply_bytes: u64,
    ) -> Result<Vec<Arc<Reply>>, ReadFailure> {
        if id == CommandId::ExpiryTime
            && let Some(refusal) = self.ttl_refusal
        {
            return Err(refusal);
        }

        let calls = Vec::from_iter(calls.iter().map(|arguments| call(id, arguments)));
        self.read.send(id, &calls, reply_bytes).await
    }
}
