//! Samples the keys of all primaries for `key_prefixes`, between the polls.
//!
//! `RANDOMKEY` is never sent. It deletes expired keys until it finds another one, and older servers loop in it for ever while writes are
//! paused. The names come from a command that lists keys in the order of their hashes, and whose work is limited:
//!
//! - If all keys are in one hash table, that is `SCAN`.
//! - If each slot has a hash table, `SCAN` would stay in a few slots, whose keys can share a hash tag and a prefix. So the keys of all slots
//!   are counted, and `CLUSTER GETKEYSINSLOT` takes a part of the sample from each slot.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::{StreamExt, stream};
use rand::seq::IndexedRandom;

use super::background_reads::BackgroundReads;
use super::key_names::{NameLister, WantedNames};
use super::nodes::Nodes;
use crate::query::{AdmittedRead, ReadKind, call};
use rce_analysis::history::History;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::key_sample::{KeySample, MIN_KEYS_PER_SCAN, spread_over_slots};
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::server_version::Feature;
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

/// The most keys that one request scans or measures, so that it takes a server far less than a millisecond.
const KEYS_PER_REQUEST: usize = 100;
/// The most slots whose keys one request counts.
const SLOTS_PER_REQUEST: usize = 512;
/// The bytes of one reply to `MEMORY USAGE`.
const SIZE_BYTES: u64 = 16;
/// A key with a longer name is left out, because sending such names takes too long.
const LONGEST_NAME: usize = 1024;

/// The most nodes that are sampled at the same time.
const NODES_AT_ONCE: usize = 8;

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
    source: KeySource,
    separator: Arc<str>,
    size: usize,
    sample: KeySample,
}

type FinishedSampler = (NodeSampler, Result<(), ReadFailure>);

#[derive(Default)]
pub(super) struct KeySampler {
    round: BackgroundReads<(), Vec<FinishedSampler>>,
    /// Where the next `SCAN` of each node continues.
    cursors: BTreeMap<NodeId, u64>,
}

impl KeySampler {
    /// Adds a finished round to the history.
    pub(super) fn collect_results(&mut self, history: &mut History) {
        for ((), finished) in self.round.collect() {
            let mut round = SampleRound::default();
            self.cursors.clear();

            for (sampler, result) in finished {
                if let KeySource::Scan(cursor) = sampler.source {
                    self.cursors.insert(sampler.node, cursor);
                }
                if result.is_ok() {
                    round.samples.insert(sampler.shard, sampler.sample);
                }
                round.is_denied |= result == Err(ReadFailure::Denied);
            }
            history.add_key_samples(round);
        }
    }

    /// Starts a round after a slow poll, unless the last one still runs.
    pub(super) fn start_round(&mut self, view: &ClusterView, nodes: &Nodes) {
        if view.skips_slow_commands || !self.round.is_empty() {
            return;
        }

        let size = (CLUSTER_SIZE / view.owners().count().max(1)).clamp(MIN_SIZE, MAX_SIZE);
        let mut samplers = Vec::new();
        for node in view.owners().filter_map(|owner| view.replying_node(owner.id)) {
            let Some(slots) = node.member.claimed_slots() else { continue };
            if node.snapshot.is_loading() {
                continue;
            }

            let source = if node.member.has_feature(Feature::HashTableForEachSlot) == Some(true) {
                KeySource::Slots(slots.iter().collect())
            } else {
                KeySource::Scan(self.cursors.get(&node.member.id).copied().unwrap_or(0))
            };
            let sampler = NodeSampler {
                node: node.member.id,
                shard: Arc::clone(&node.member.shard),
                source,
                separator: Arc::clone(&nodes.cluster().key_prefix_separator),
                size,
                sample: KeySample::from_node(node),
            };
            samplers.push(sampler.run(nodes.admit(view, node.member.id, ReadKind::KeySample)));
        }

        self.round.start((), stream::iter(samplers).buffer_unordered(NODES_AT_ONCE).collect());
    }
}

impl NodeSampler {
    async fn run(mut self, read: Result<AdmittedRead, ReadFailure>) -> FinishedSampler {
        let result = match read {
            Ok(read) => Box::pin(self.take_sample(read)).await,
            Err(failure) => Err(failure),
        };
        (self, result)
    }

    async fn take_sample(&mut self, mut read: AdmittedRead) -> Result<(), ReadFailure> {
        if self.sample.population == 0 {
            return Ok(());
        }

        let mut names = match &mut self.source {
            KeySource::Slots(slots) => {
                let wanted = choose_names(&mut read, slots, self.size).await?;
                list_keys_of_slots(NameLister::new(&mut read, self.sample.memory), &wanted).await?
            }
            KeySource::Scan(cursor) => {
                scan_keys(NameLister::new(&mut read, self.sample.memory), cursor, self.size).await?
            }
        };
        names.retain(|name| name.len() <= LONGEST_NAME);

        let sizes = measure_keys(&mut read, &names).await?;
        for (name, reply) in names.iter().zip(sizes) {
            // The key may be gone by now.
            let Some(bytes) = reply.unsigned() else { continue };
            self.sample.add_key(name, bytes, &self.separator, self.size as u64);
        }
        Ok(())
    }
}

/// Counts the keys of these slots, and chooses how many names to take of each, so that each key has the same chance.
async fn choose_names(
    read: &mut AdmittedRead,
    slots: &[u16],
    size: usize,
) -> Result<Vec<WantedNames>, ReadFailure> {
    let mut keys_by_slot = Vec::with_capacity(slots.len());
    for part in slots.chunks(SLOTS_PER_REQUEST) {
        let count = read.count_keys(part).await.map_err(|failure| ReadFailure::from_error(&failure.error))?;
        keys_by_slot.extend(count.keys_by_slot);
    }

    let chosen = spread_over_slots(&keys_by_slot, size as u64, rand::random());
    let keys_by_slot = BTreeMap::from_iter(keys_by_slot);
    let wanted = chosen.into_iter().map(|(slot, count)| {
        let keys = keys_by_slot.get(&slot).copied().unwrap_or(0);
        WantedNames { slot, least: count, most: keys.clamp(count, count + SPARE_NAMES) }
    });
    Ok(wanted.collect())
}

async fn list_keys_of_slots(
    mut lister: NameLister<'_>,
    wanted: &[WantedNames],
) -> Result<Vec<Vec<u8>>, ReadFailure> {
    let lists = lister.list_slots(wanted).await?;

    let mut names = Vec::new();
    for (wanted, list) in wanted.iter().zip(lists) {
        names.extend(list.sample(&mut rand::rng(), wanted.least as usize).cloned());
    }
    Ok(names)
}

/// Lists about `size` keys from a cursor on, and advances the cursor. It stops at the end of the keys, so that none is listed twice.
async fn scan_keys(
    mut lister: NameLister<'_>,
    cursor: &mut u64,
    size: usize,
) -> Result<Vec<Vec<u8>>, ReadFailure> {
    let mut names = Vec::new();
    while names.len() < size {
        let scanned = lister.scan(*cursor, KEYS_PER_REQUEST as u64).await?;
        *cursor = scanned.next_cursor;
        let is_last = *cursor == 0 || scanned.names.len() < MIN_KEYS_PER_SCAN;

        names.extend(scanned.names);
        if is_last {
            break;
        }
    }
    Ok(names)
}

/// Sends `MEMORY USAGE` for each name. The first request has a single call, so that a node logs a missing permission only once.
async fn measure_keys(read: &mut AdmittedRead, names: &[Vec<u8>]) -> Result<Vec<Arc<Reply>>, ReadFailure> {
    const ID: CommandId = CommandId::MemoryUsage;

    let Some((first, rest)) = names.split_at_checked(1) else { return Ok(Vec::new()) };
    let mut sizes = Vec::with_capacity(names.len());
    for part in std::iter::once(first).chain(rest.chunks(KEYS_PER_REQUEST)) {
        let calls = Vec::from_iter(part.iter().map(|name| call(ID, name.as_slice())));
        sizes.extend(read.send(ID, &calls, part.len() as u64 * SIZE_BYTES).await?);
    }
    Ok(sizes)
}
