//! The keys of a simulated cluster, and the replies of a primary to the calls of a sample.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;

use futures_util::FutureExt;
use rce_analysis::history::History;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet, compute_slot};
use rce_trackers::memory::SampleRound;
use rce_trackers::memory::key_sampler::{Arguments, KeySampler, SamplePosition, SampleSettings, SampledNode};

use super::random::Random;
use super::world::SLOW_INTERVAL;
use common::simulated_cluster::{Cluster, Server};

/// The memory of a node without keys.
const BASE_BYTES: u64 = 3_000_000;
/// The bytes of each key in the hash tables, which `MEMORY USAGE` does not count.
const TABLE_BYTES: u64 = 200;

pub(super) struct Key {
    name: Vec<u8>,
    pub(super) slot: u16,
    /// The reply to `MEMORY USAGE`.
    pub(super) bytes: u64,
    pub(super) has_ttl: bool,
    /// The prefix that a person would name for the key.
    pub(super) family: &'static str,
}

/// The keys in the order of their hashes, as a server lists them.
pub(super) struct Keyspace {
    keys: BTreeMap<u64, Key>,
    by_slot: Vec<BTreeSet<u64>>,
    positions: BTreeMap<NodeId, SamplePosition>,
}

/// What limits the samples of one node.
#[derive(Clone, Copy)]
pub(super) struct Access {
    pub(super) reply_limit: u64,
    pub(super) refused: Option<(CommandId, ReadFailure)>,
}

impl Access {
    pub(super) const FREE: Self = Self { reply_limit: u64::MAX, refused: None };
}

fn hash_name(name: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(name);
    hasher.finish()
}

impl Keyspace {
    pub(super) fn new() -> Self {
        let by_slot = vec![BTreeSet::new(); SLOT_COUNT.into()];
        Self { keys: BTreeMap::new(), by_slot, positions: BTreeMap::new() }
    }

    pub(super) fn insert(&mut self, family: &'static str, name: String, value_bytes: usize, has_ttl: bool) {
        let name = name.into_bytes();
        let hash = hash_name(&name);
        let slot = compute_slot(&name);
        let bytes = (name.len() + value_bytes + 56) as u64;
        self.by_slot[usize::from(slot)].insert(hash);
        self.keys.insert(hash, Key { name, slot, bytes, has_ttl, family });
    }

    pub(super) fn remove(&mut self, mut is_removed: impl FnMut(&Key) -> bool) {
        self.keys.retain(|_, key| !is_removed(key));
        for hashes in &mut self.by_slot {
            hashes.retain(|hash| self.keys.contains_key(hash));
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Key> {
        self.keys.values()
    }

    /// Sets the keys and the memory in the INFO of a node that has these slots.
    pub(super) fn add_to_info(
        &self,
        cluster: Cluster,
        server: Server,
        node: &str,
        slots: &SlotSet,
    ) -> Cluster {
        let keys = Vec::from_iter(self.iter().filter(|key| slots.contains(key.slot)));
        let count = keys.len() as u64;
        let expiring = keys.iter().filter(|key| key.has_ttl).count();
        let bytes: u64 = keys.iter().map(|key| key.bytes).sum();
        let outside_dataset = if server == Server::Redis72 { 40 } else { 16 };

        cluster
            .info(node, "db0", &format!("keys={count},expires={expiring},avg_ttl=0"))
            .info(node, "used_memory", &(BASE_BYTES + bytes + count * TABLE_BYTES).to_string())
            .info(node, "used_memory_dataset", &(bytes - count * outside_dataset).to_string())
    }

    /// Samples each primary that has replied to a poll. Returns how often each node has run each command.
    pub(super) fn take_samples(
        &mut self,
        view: &ClusterView,
        history: &mut History,
        random: &mut Random,
        find_access: impl Fn(NodeId) -> Access,
    ) -> BTreeMap<(NodeId, CommandId), u64> {
        let mut round = SampleRound { interval: SLOW_INTERVAL, ..SampleRound::default() };
        let mut calls = BTreeMap::new();
        for node in view.owners().filter_map(|owner| view.replying_node(owner.id)) {
            let id = node.member.id;
            let primaries = view.owners().count();
            let settings = SampleSettings { separator: ":".into(), primaries, random: random.draw_share() };
            let mut position = self.positions.remove(&id).unwrap_or_default();
            let mut primary = Primary {
                keyspace: self,
                slots: &node.member.slots,
                access: find_access(id),
                calls: BTreeMap::new(),
            };

            let sampler = KeySampler::new(node, view.polled_at, settings);
            let result = sampler.run(&mut primary, &mut position).now_or_never().unwrap();

            calls.extend(primary.calls.into_iter().map(|(command, count)| ((id, command), count)));
            round.add_result(Arc::clone(&node.member.shard), result);
            self.positions.insert(id, position);
        }
        history.add_key_samples(round);
        calls
    }
}

struct Primary<'a> {
    keyspace: &'a Keyspace,
    slots: &'a SlotSet,
    access: Access,
    calls: BTreeMap<CommandId, u64>,
}

impl Primary<'_> {
    fn reply(&self, id: CommandId, arguments: &Arguments) -> Reply {
        let Keyspace { keys, by_slot, .. } = self.keyspace;
        let read_number = |index: usize| str::from_utf8(&arguments[index]).unwrap().parse::<usize>().unwrap();
        let find_key = || keys.get(&hash_name(&arguments[0]));
        let to_name = |key: &Key| Reply::Bulk(key.name.clone());

        match id {
            CommandId::DbSize => {
                Reply::Int(self.slots.iter().map(|slot| by_slot[usize::from(slot)].len() as i64).sum())
            }
            CommandId::CountKeysInSlot => Reply::Int(by_slot[read_number(0)].len() as i64),
            CommandId::KeysInSlot => {
                let hashes = by_slot[read_number(0)].iter().take(read_number(1));
                Reply::Array(hashes.map(|hash| to_name(&keys[hash])).collect())
            }
            CommandId::Scan => {
                let mut own =
                    keys.range(read_number(0) as u64..).filter(|(_, key)| self.slots.contains(key.slot));
                let names = own.by_ref().take(read_number(2)).map(|(_, key)| to_name(key)).collect();
                let cursor = own.next().map_or(0, |(hash, _)| *hash);
                Reply::Array(vec![Reply::Bulk(cursor.to_string().into_bytes()), Reply::Array(names)])
            }
            CommandId::MemoryUsage => find_key().map_or(Reply::Nil, |key| Reply::Int(key.bytes as i64)),
            CommandId::ExpiryTime => {
                Reply::Int(find_key().map_or(-2, |key| if key.has_ttl { 1 << 41 } else { -1 }))
            }
            _ => unreachable!("{id:?} is no part of a sample"),
        }
    }
}

impl SampledNode for Primary<'_> {
    fn reply_limit(&self) -> u64 {
        self.access.reply_limit
    }

    async fn send(
        &mut self,
        id: CommandId,
        calls: &[Arguments],
        reply_bytes: u64,
    ) -> Result<Vec<Arc<Reply>>, ReadFailure> {
        if reply_bytes > self.access.reply_limit {
            return Err(ReadFailure::NoRoom);
        }
        if let Some((refused, failure)) = self.access.refused
            && refused == id
        {
            return Err(failure);
        }

        *self.calls.entry(id).or_default() += calls.len() as u64;
        Ok(calls.iter().map(|arguments| Arc::new(self.reply(id, arguments))).collect())
    }
}
