//! The shards of the judge's cluster, and what happens to them: failovers, reshards, full nodes and nodes that cannot be read.

use std::fmt;
use std::time::Duration;

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};

use super::random::Random;
use common::simulated_cluster::{Cluster, Server};

pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(15);
pub(super) const SLOW_INTERVAL: Duration = Duration::from_secs(30);

/// The chance of each kind of event in one poll.
const CHANCE: f64 = 0.05;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Condition {
    Healthy,
    /// The primary is at its `maxmemory`, and has little room for replies.
    Full,
    /// The primary replies to the polls, but all reads between them fail.
    Unreadable,
    Silent,
}

pub(super) struct Shard {
    pub(super) primary: String,
    pub(super) replica: String,
    pub(super) slots: SlotSet,
    pub(super) condition: Condition,
    /// The poll at which the shard is healthy again.
    healthy_at: u32,
}

pub(super) struct World {
    pub(super) server: Server,
    pub(super) shards: Vec<Shard>,
    /// The number of the present poll.
    pub(super) poll: u32,
    /// The last poll before which a node was disturbed, or slots have moved.
    pub(super) disturbed_at: u32,
    /// The node, the command and the number of the calls that the samples of keys have sent since the last poll.
    pub(super) sample_calls: Vec<(String, String, u64)>,
    cluster: Cluster,
    events: Vec<String>,
}

impl World {
    pub(super) fn draw(random: &mut Random) -> Self {
        let server = random.choose(&[Server::Redis72, Server::Redis84, Server::Valkey9]);
        let count = random.choose(&[1, 3, 3, 5, 12]);
        let cluster = Cluster::healthy(count, 1).server(server);

        let shards = (1..=count).map(|number| {
            let primary = format!("m{number}");
            let slots = cluster.seen(&primary, &primary).slots.clone();
            Shard {
                primary,
                replica: format!("r{number}"),
                slots,
                condition: Condition::Healthy,
                healthy_at: 0,
            }
        });
        Self {
            server,
            shards: shards.collect(),
            poll: 0,
            disturbed_at: 0,
            sample_calls: Vec::new(),
            cluster,
            events: Vec::new(),
        }
    }

    pub(super) fn is_slow_poll(&self) -> bool {
        self.poll % 2 == 1
    }

    /// Goes on to the next poll, and draws what has happened before it.
    pub(super) fn advance(&mut self, random: &mut Random) {
        self.poll += 1;
        for shard in self.shards.iter_mut().filter(|shard| shard.healthy_at <= self.poll) {
            shard.condition = Condition::Healthy;
        }

        let index = random.draw(0..=self.shards.len() - 1);
        if random.has_chance(CHANCE) {
            self.fail_over(index);
        } else if random.has_chance(CHANCE) {
            self.move_slots(index, random);
        } else if random.has_chance(2.0 * CHANCE) {
            let shard = &mut self.shards[index];
            shard.condition =
                random.choose(&[Condition::Full, Condition::Full, Condition::Unreadable, Condition::Silent]);
            shard.healthy_at = self.poll + random.draw(1..=12) as u32;
            self.events.push(format!("{}: {} is {:?}", self.poll, shard.primary, shard.condition));
        }

        if !self.shards.iter().all(Shard::is_readable) {
            self.disturbed_at = self.poll;
        }
    }

    fn fail_over(&mut self, index: usize) {
        let shard = &mut self.shards[index];
        self.cluster = self.cluster.clone().promote(&shard.replica);
        std::mem::swap(&mut shard.primary, &mut shard.replica);
        self.events.push(format!("{}: {} takes over", self.poll, shard.primary));
    }

    /// Moves up to a third of the slots of a shard to the next one.
    fn move_slots(&mut self, source: usize, random: &mut Random) {
        let target = (source + 1) % self.shards.len();
        let (first, last) = self.shards[source].slots.ranges()[0];
        let last = first + random.draw(0..=usize::from(last - first) / 3) as u16;
        let moved = SlotSet::from_slots(first..=last);
        if moved == self.shards[source].slots {
            return;
        }

        self.shards[source].slots = self.shards[source].slots.difference(&moved);
        self.shards[target].slots.insert_all(&moved);
        self.cluster = self.cluster.clone().assign(&self.shards[target].primary, first..=last);
        self.disturbed_at = self.poll;
        self.events.push(format!("{}: slots {moved} move to {}", self.poll, self.shards[target].primary));
    }

    /// The name of each node, with its condition.
    pub(super) fn list_nodes(&self) -> impl Iterator<Item = (&str, Condition)> {
        self.shards.iter().flat_map(|it| [(&*it.primary, it.condition), (&*it.replica, Condition::Healthy)])
    }

    pub(super) fn find_id(&self, node: &str) -> NodeId {
        self.cluster.id(node)
    }

    /// The index of the shard of each slot.
    pub(super) fn list_owners(&self) -> Vec<usize> {
        let mut owners = vec![0; SLOT_COUNT.into()];
        for (index, shard) in self.shards.iter().enumerate() {
            for slot in shard.slots.iter() {
                owners[usize::from(slot)] = index;
            }
        }
        owners
    }

    pub(super) fn to_cluster(&self) -> Cluster {
        let mut cluster = self.cluster.clone().later(POLL_INTERVAL * self.poll);
        for shard in self.shards.iter().filter(|shard| shard.condition == Condition::Silent) {
            cluster = cluster.hang(&shard.primary);
        }
        cluster
    }
}

impl Shard {
    pub(super) fn is_readable(&self) -> bool {
        matches!(self.condition, Condition::Healthy | Condition::Full)
    }
}

impl fmt::Display for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "at poll {} of {} shards of {:?}, after {:?}",
            self.poll,
            self.shards.len(),
            self.server,
            self.events
        )
    }
}
