//! Samples the keys of all primaries for `key_prefixes`, between the polls and on connections of their own.
//!
//! `RANDOMKEY` is never sent. It deletes expired keys until it finds another one, and older servers loop in it for ever while writes are
//! paused. The names come from a command that lists keys in the order of their hashes, and whose work is limited:
//!
//! - If all keys are in one hash table, that is `SCAN`.
//! - If each slot has a hash table, `SCAN` would stay in a few slots, whose keys can share a hash tag and a prefix. So the keys of all slots
//!   are counted, and `CLUSTER GETKEYSINSLOT` takes a part of the sample from each slot.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use rand::seq::IndexedRandom;

use super::background_reads::BackgroundReads;
use super::nodes::Nodes;
use crate::query::{NodeClient, call};
use crate::system_clock::now;
use rce_analysis::history::History;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::key_sample::{KeySample, MIN_KEYS_PER_SCAN, spread_over_slots};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::time::MonotonicTime;
use rce_trackers::memory::SampleRound;

/// The size of the sample of a primary, in a cluster of up to ten.
const MAX_SIZE: usize = 1000;
/// The size of all samples of a larger cluster together.
const CLUSTER_SIZE: usize = 10 * MAX_SIZE;
/// The least size of the sample of a primary.
const MIN_SIZE: usize = 100;

/// The names that are listed of a slot beyond those that the sample takes. The very first names are not random, because the keys in one
/// bucket of a hash table are in the order of their age.
const SPARE_NAMES: u64 = 31;

/// The most slots whose keys one request lists.
const LISTS_PER_REQUEST: usize = 20;
/// The most keys that one request scans or measures, so that it takes a server far less than a millisecond.
const KEYS_PER_REQUEST: usize = 100;
/// The most slots whose keys one request counts.
const SLOTS_PER_REQUEST: usize = 512;
/// A key with a longer name is left out, because sending such names takes too long.
const LONGEST_NAME: usize = 1024;

/// The most nodes that are sampled at the same time.
const NODES_AT_ONCE: usize = 8;

/// The pause after a refusal. A node logs each one.
const PAUSE_AFTER_REFUSAL: Duration = Duration::from_secs(300);

/// Why a node has no sample.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SampleFailure {
    Denied,
    Unsupported,
    Failed,
}

/// Where the names of a sample come from.
enum KeySource {
    /// These slots, which the node owns.
    Slots(Vec<u16>),
    /// `SCAN` from this cursor on.
    Scan(u64),
}

/// Takes one sample of a primary.
struct NodeSampler {
    node: NodeId,
    shard: Arc<str>,
    client: NodeClient,
    source: KeySource,
    separator: Arc<str>,
    size: usize,
    sample: KeySample,
}

type FinishedSampler = (NodeSampler, Result<(), SampleFailure>);

#[derive(Default)]
pub(super) struct KeySampler {
    round: BackgroundReads<(), Vec<FinishedSampler>>,
    /// Where the next `SCAN` of each node continues.
    cursors: BTreeMap<NodeId, u64>,
    paused_until: MonotonicTime,
}

impl KeySampler {
    /// Adds a finished round to the history.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        for ((), finished) in self.round.collect() {
            let mut round = SampleRound::default();
            let mut is_refused = false;
            self.cursors.clear();

            for (sampler, result) in finished {
                if let KeySource::Scan(cursor) = sampler.source {
                    self.cursors.insert(sampler.node, cursor);
                }
                if result.is_ok() {
                    round.samples.insert(sampler.shard, sampler.sample);
                }
                round.is_denied |= result == Err(SampleFailure::Denied);
                is_refused |= matches!(result, Err(SampleFailure::Denied | SampleFailure::Unsupported));
            }

            if is_refused {
                self.paused_until = now().plus(PAUSE_AFTER_REFUSAL);
            }
            history.add_key_samples(round);
        }
    }

    /// Starts a round after a slow poll, unless the last one still runs.
    pub(super) fn start_round(&mut self, view: &ClusterView, nodes: &Nodes) {
        if view.skips_slow_commands || !self.round.is_empty() || view.polled_at < self.paused_until {
            return;
        }

        let size = (CLUSTER_SIZE / view.owners().count().max(1)).clamp(MIN_SIZE, MAX_SIZE);
        let mut samplers = Vec::new();
        for node in view.owners().filter_map(|owner| view.replying_node(owner.id)) {
            let target = &node.snapshot.target;
            let is_short_of_places =
                nodes.clients.get(target).is_some_and(|it| it.idle.lock().is_short_of_places);
            let Some(slots) = node.member.claimed_slots() else { continue };
            if is_short_of_places || node.snapshot.is_loading() {
                continue;
            }

            let source = if node.member.has_feature(Feature::HashTableForEachSlot) == Some(true) {
                KeySource::Slots(slots.iter().collect())
            } else {
                KeySource::Scan(self.cursors.get(&node.member.id).copied().unwrap_or(0))
            };
            samplers.push(NodeSampler {
                node: node.member.id,
                shard: Arc::clone(&node.member.shard),
                client: NodeClient::for_probes(target.clone(), Arc::clone(&nodes.connector)),
                source,
                separator: Arc::clone(&nodes.connector.cluster.key_prefix_separator),
                size,
                sample: KeySample::from_node(node),
            });
        }

        self.round.start(
            (),
            stream::iter(samplers).map(NodeSampler::run).buffer_unordered(NODES_AT_ONCE).collect(),
        );
    }
}

impl NodeSampler {
    async fn run(mut self) -> FinishedSampler {
        let result = self.take_sample().await;
        self.client.report_probe_commands();
        self.client.disconnect();
        (self, result)
    }

    async fn take_sample(&mut self) -> Result<(), SampleFailure> {
        if self.sample.population == 0 {
            return Ok(());
        }

        let mut names = match &mut self.source {
            KeySource::Slots(slots) => list_keys_of_slots(&mut self.client, slots, self.size).await?,
            KeySource::Scan(cursor) => scan_keys(&mut self.client, cursor, self.size).await?,
        };
        names.retain(|name| name.len() <= LONGEST_NAME);

        let calls = Vec::from_iter(names.iter().map(|name| call(CommandId::MemoryUsage, name.as_slice())));
        let sizes = send_in_parts(&mut self.client, CommandId::MemoryUsage, &calls, KEYS_PER_REQUEST).await?;
        for (name, reply) in names.iter().zip(sizes) {
            // The key may be gone by now.
            let Some(bytes) = reply.unsigned() else { continue };
            self.sample.add_key(name, bytes, &self.separator, self.size as u64);
        }
        Ok(())
    }
}

/// Lists about `size` keys of these slots, so that each key has the same chance.
async fn list_keys_of_slots(
    client: &mut NodeClient,
    slots: &[u16],
    size: usize,
) -> Result<Vec<Vec<u8>>, SampleFailure> {
    let mut keys_by_slot = Vec::with_capacity(slots.len());
    for part in slots.chunks(SLOTS_PER_REQUEST) {
        let count = client.count_keys(part).await.map_err(|failure| classify_error(&failure.error))?;
        keys_by_slot.extend(count.keys_by_slot);
    }

    let chosen = spread_over_slots(&keys_by_slot, size as u64, rand::random());
    let calls = Vec::from_iter(
        chosen.iter().map(|(slot, count)| call(CommandId::KeysInSlot, (slot, count + SPARE_NAMES))),
    );
    let replies = send_in_parts(client, CommandId::KeysInSlot, &calls, LISTS_PER_REQUEST).await?;

    let mut names = Vec::with_capacity(size);
    for ((_, count), reply) in chosen.into_iter().zip(replies) {
        names.extend(list_names(reply.array().unwrap_or_default().sample(&mut rand::rng(), count as usize)));
    }
    Ok(names)
}

/// Lists about `size` keys from a cursor on, and advances the cursor. It stops at the end of the keys, so that none is listed twice.
async fn scan_keys(
    client: &mut NodeClient,
    cursor: &mut u64,
    size: usize,
) -> Result<Vec<Vec<u8>>, SampleFailure> {
    let mut names = Vec::new();
    while names.len() < size {
        let calls = [call(CommandId::Scan, (*cursor, "COUNT", KEYS_PER_REQUEST))];
        let replies = send_in_parts(client, CommandId::Scan, &calls, 1).await?;
        let Some([next, keys]) = replies.first().and_then(|reply| reply.array()) else {
            return Err(SampleFailure::Failed);
        };

        let earlier = names.len();
        names.extend(list_names(keys.array().unwrap_or_default().iter()));
        *cursor = next.text().and_then(|text| text.parse().ok()).ok_or(SampleFailure::Failed)?;
        if *cursor == 0 || names.len() - earlier < MIN_KEYS_PER_SCAN {
            break;
        }
    }
    Ok(names)
}

fn list_names<'a>(replies: impl Iterator<Item = &'a Reply>) -> impl Iterator<Item = Vec<u8>> {
    replies.filter_map(Reply::bytes).map(<[u8]>::to_vec)
}

/// Sends calls in several requests, and stops at the first error. The first request has a single call, so that a node logs a missing
/// permission only once.
async fn send_in_parts(
    client: &mut NodeClient,
    id: CommandId,
    calls: &[redis::Cmd],
    calls_per_request: usize,
) -> Result<Vec<Arc<Reply>>, SampleFailure> {
    let Some((first, rest)) = calls.split_at_checked(1) else { return Ok(Vec::new()) };

    let mut all = Vec::with_capacity(calls.len());
    for part in std::iter::once(first).chain(rest.chunks(calls_per_request)) {
        for reply in client.send_calls(id, part).await.ok_or(SampleFailure::Failed)? {
            if let Reply::Error { code, text } = &*reply {
                return Err(classify_error(&QueryError::from_error_reply(code, text)));
            }
            all.push(reply);
        }
    }
    Ok(all)
}

fn classify_error(error: &QueryError) -> SampleFailure {
    match error {
        QueryError::Denied(_) => SampleFailure::Denied,
        QueryError::Unsupported(_) => SampleFailure::Unsupported,
        _ => SampleFailure::Failed,
    }
}
