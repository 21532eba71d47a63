//! The servers of the model together, and what they do by themselves: take writes, gossip, elect and replicate.

use std::collections::BTreeSet;

use rce_cluster::model::persistence::Persistence;

use super::server::{Id, Link, NAMES, Position, Process, RANGES, Server, Table, Write};

/// The seconds between two polls. It is also the node timeout, so a fault is flagged in the next poll.
pub(super) const TICK: u64 = 15;

/// For how many seconds a replica without a link can still be elected.
const VALIDITY: u64 = 10 * TICK;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct World {
    pub(super) now: u64,
    pub(super) servers: Vec<Server>,
    pub(super) has_elections: bool,
    /// Whether a server that cannot write to its disk exits. It is false while a state is built.
    pub(super) is_disk_fatal: bool,
    /// The writes that must not vanish.
    pub(super) confirmed: BTreeSet<Write>,
    /// The writes in the files that a person has saved or copied.
    pub(super) copied: BTreeSet<Write>,
    /// Why servers have exited.
    pub(super) exits: Vec<String>,
    /// The highest epoch or replication id so far.
    counter: u64,
}

impl World {
    pub(super) fn new(persistence: Persistence) -> Self {
        Self {
            now: 0,
            servers: (0..NAMES.len()).map(|id| Server::new(id, persistence)).collect(),
            has_elections: true,
            is_disk_fatal: false,
            confirmed: BTreeSet::new(),
            copied: BTreeSet::new(),
            exits: Vec::new(),
            counter: NAMES.len() as u64,
        }
    }

    /// Lets the time until the next poll pass.
    pub(super) fn tick(&mut self) {
        self.now += TICK;
        let tables = self.list_tables();

        self.gossip();
        self.replicate();
        self.take_writes();
        self.flag_silent_peers();
        self.elect();
        self.gossip();
        self.replicate();

        self.write_changed_tables(&tables);
    }

    pub(super) fn list_tables(&self) -> Vec<Table> {
        self.servers.iter().map(|server| server.table.clone()).collect()
    }

    /// Lets each server write its `nodes.conf` if its table differs from `before`.
    pub(super) fn write_changed_tables(&mut self, before: &[Table]) {
        for (id, table) in before.iter().enumerate() {
            if self.servers[id].table != *table && self.servers[id].is_connected() {
                self.write_table(id);
            }
        }
    }

    pub(super) fn write_table(&mut self, id: Id) {
        if self.servers[id].is_running() && self.servers[id].is_disk_full {
            self.exit(id, "it cannot write its nodes.conf");
        }
    }

    fn exit(&mut self, id: Id, reason: &str) {
        if self.is_disk_fatal {
            self.servers[id].stop();
            self.exits.push(format!("{}: {reason}", NAMES[id]));
        }
    }

    pub(super) fn next_number(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    pub(super) fn start(&mut self, id: Id) {
        if self.servers[id].process == Process::Stopped && !self.servers[id].is_dead() {
            let history = self.next_number();
            self.servers[id].start(self.now, history);
            self.write_table(id);
        }
    }

    /// Makes a replica the primary of the slots of its own primary. Only its own table shows that at first.
    pub(super) fn promote(&mut self, id: Id) {
        let number = self.next_number();
        let server = &mut self.servers[id];
        let Some(primary) = server.table.rows[id].primary.take() else { return };

        server.table.rows[id].epoch = number;
        for range in server.table.list_ranges(primary) {
            server.table.owners[range] = Some(id);
        }
        server.former_position = Some(server.position);
        server.position = Position { history: number, ..server.position };
    }

    /// Gives slots to a server with a new epoch, as `CLUSTER ADDSLOTS` and `CLUSTER BUMPEPOCH` do.
    pub(super) fn claim(&mut self, id: Id, ranges: &[usize]) {
        let epoch = self.next_number();
        let server = &mut self.servers[id];
        if ranges.iter().any(|range| server.table.owners[*range].is_some()) {
            server.table.rows[id].epoch = epoch;
            server.epoch_bumps += 1;
        }
        for &range in ranges {
            server.table.owners[range] = Some(id);
        }
    }

    pub(super) fn list_connected(&self) -> Vec<Id> {
        self.servers.iter().filter(|server| server.is_connected()).map(|server| server.id).collect()
    }

    pub(super) fn reaches(&self, one: Id, other: Id) -> bool {
        let is_known = |id: Id, peer: Id| !self.servers[id].table.rows[peer].is_forgotten;
        let are_connected = self.servers[one].is_connected() && self.servers[other].is_connected();
        one == other || (are_connected && is_known(one, other) && is_known(other, one))
    }

    /// Whether a server reaches a majority of the primaries that have slots in its table.
    fn has_majority(&self, id: Id) -> bool {
        let voters = BTreeSet::from_iter(self.servers[id].table.owners.into_iter().flatten());
        voters.iter().filter(|voter| self.reaches(id, **voter)).count() * 2 > voters.len()
    }

    /// Whether a majority of the primaries votes for a replica. A primary votes only if its own table gives it slots.
    pub(super) fn has_votes(&self, id: Id) -> bool {
        let primaries = BTreeSet::from_iter(self.servers[id].table.owners.into_iter().flatten());
        let votes = |voter: Id| self.reaches(id, voter) && !self.servers[voter].own_ranges().is_empty();
        primaries.iter().filter(|voter| votes(**voter)).count() * 2 > primaries.len()
    }

    /// Whether a replica has asked for a full sync, which its primary holds back.
    pub(super) fn is_held(&self, id: Id) -> bool {
        let replica = &self.servers[id];
        let is_holding = |primary: Id| self.reaches(id, primary) && self.servers[primary].has_hold;
        replica.link != Link::Up && replica.primary().is_some_and(is_holding)
    }

    /// Whether a server applies the deletions of its shard when it returns, despite a hold. That is so unless its primary has become the
    /// replica of a server with another history, because only a full sync can be held back.
    pub(super) fn gets_deletions_on_return(&self, id: Id) -> bool {
        let server = &self.servers[id];
        let successor = server.primary().and_then(|primary| self.servers[primary].primary());
        successor.is_none_or(|successor| self.servers[successor].can_continue(server.position))
    }

    /// The writes that no server and no copy has.
    pub(super) fn list_lost_writes(&self) -> Vec<Write> {
        let kept = BTreeSet::from_iter(self.servers.iter().flat_map(Server::list_writes));
        self.confirmed
            .iter()
            .filter(|write| !kept.contains(write) && !self.copied.contains(write))
            .copied()
            .collect()
    }

    /// Lets each primary that accepts commands confirm one write. A primary that was cut off does so until the node timeout.
    fn take_writes(&mut self) {
        for id in 0..NAMES.len() {
            let server = &self.servers[id];
            let is_served =
                |owner: &Option<Id>| owner.is_some_and(|owner| !server.table.rows[owner].is_failed);
            let is_covered = !server.needs_full_coverage || server.table.owners.iter().all(is_served);
            let has_heard_of_majority =
                server.heard_at.iter().filter(|at| **at + TICK >= self.now).count() > 3;
            let is_new = server.started_at.is_some_and(|at| at + TICK >= self.now);
            let has_majority =
                self.has_majority(id) || (has_heard_of_majority && !server.is_connected() && !is_new);
            if !server.is_running() || !is_covered || !has_majority || server.has_failed_to_save {
                continue;
            }

            let writes = Vec::from_iter(server.own_ranges().into_iter().map(|range| Write {
                at: self.now,
                range,
                by: id,
            }));
            self.confirmed.extend(&writes);
            let server = &mut self.servers[id];
            server.change_memory(server.memory.iter().chain(&writes).copied().collect(), self.now);
            server.position.offset += 10_000 * writes.len() as u64;
        }
    }

    fn flag_silent_peers(&mut self) {
        for id in 0..NAMES.len() {
            if !self.servers[id].is_running() {
                continue;
            }

            let has_majority = self.has_majority(id);
            for peer in 0..NAMES.len() {
                let is_reached = self.reaches(id, peer);
                let server = &mut self.servers[id];
                // A primary with slots keeps the flag FAIL for a while after its return.
                let keeps_flag =
                    server.heard_at[peer] + TICK < self.now && !server.table.list_ranges(peer).is_empty();
                let is_failed = &mut server.table.rows[peer].is_failed;
                if is_reached {
                    *is_failed &= keeps_flag;
                    server.heard_at[peer] = self.now;
                } else {
                    *is_failed |= has_majority;
                }
            }
        }
    }

    /// Promotes the best replica of each failed primary.
    fn elect(&mut self) {
        if !self.has_elections {
            return;
        }

        for primary in 0..NAMES.len() {
            let is_candidate = |replica: &&Server| {
                let is_recent = match replica.link {
                    Link::Up => true,
                    Link::Down { since } => self.now - since <= VALIDITY,
                    Link::NeverUp => false,
                };
                let has_failed = replica.table.rows[primary].is_failed && !self.reaches(replica.id, primary);
                let has_slots = !replica.table.list_ranges(primary).is_empty();
                let has_votes = replica.is_connected() && self.has_votes(replica.id);
                replica.primary() == Some(primary) && is_recent && has_failed && has_slots && has_votes
            };

            let best =
                self.servers.iter().rev().filter(is_candidate).max_by_key(|replica| replica.position.offset);
            if let Some(id) = best.map(|replica| replica.id) {
                self.promote(id);
            }
        }
    }

    /// Lets the connected servers exchange messages until their tables stay the same.
    fn gossip(&mut self) {
        loop {
            let before = self.list_tables();
            for sender in self.list_connected() {
                for receiver in self.list_connected() {
                    if sender != receiver && self.reaches(sender, receiver) {
                        self.ping(sender, receiver);
                    }
                }
            }
            if self.list_tables() == before {
                return;
            }
        }
    }

    /// Lets a server announce its role and slots. If the receiver knows a newer owner of these slots, it replies with that owner.
    fn ping(&mut self, sender: Id, receiver: Id) {
        let table = self.servers[sender].table.clone();
        let primary = table.rows[sender].primary;
        let claimant = primary.unwrap_or(sender);
        let epoch = table.rows[claimant].epoch;
        let ranges = table.list_ranges(claimant);

        let server = &mut self.servers[receiver];
        if primary.is_some() {
            server.table.rows[sender].primary = primary;
            server.table.remove_owner(sender);
        } else {
            server.learn_claim(sender, epoch, &ranges, self.now);
        }

        let known = server.table.clone();
        for owner in ranges.into_iter().filter_map(|range| known.owners[range]) {
            if known.rows[owner].epoch > epoch {
                self.servers[sender].learn_claim(
                    owner,
                    known.rows[owner].epoch,
                    &known.list_ranges(owner),
                    self.now,
                );
            }
        }
    }

    /// Lets each replica sync. The second round reaches the replicas of replicas.
    fn replicate(&mut self) {
        for id in (0..NAMES.len()).chain(0..NAMES.len()) {
            if let Some(primary) = self.servers[id].primary()
                && self.servers[id].is_running()
            {
                let is_linked = self.sync(id, primary);
                let link = &mut self.servers[id].link;
                if is_linked {
                    *link = Link::Up;
                } else if *link == Link::Up {
                    *link = Link::Down { since: self.now - TICK };
                }
            }
        }
    }

    /// Gives a replica the keys of its primary, and returns whether that was possible.
    fn sync(&mut self, id: Id, primary: Id) -> bool {
        let source = self.servers[primary].clone();
        let has_own_link = source.primary().is_none() || source.link == Link::Up;
        if !self.servers[id].is_connected() || !source.is_connected() || !has_own_link {
            return false;
        }

        let replica = &mut self.servers[id];
        if source.can_continue(replica.position) {
            if replica.has_failed_to_save
                && replica.position.offset < source.position.offset
                && self.is_disk_fatal
            {
                self.exit(id, "it gets a write while its last save has failed");
                return false;
            }
            if replica.position.history != source.position.history {
                replica.former_position = Some(replica.position);
            }
            replica.position = source.position;
            replica.change_memory(source.memory, self.now);
            return true;
        }
        if source.has_hold || replica.is_disk_full {
            return false;
        }

        // A full sync also replaces the file of a replica that saves nothing by itself.
        replica.position = source.position;
        replica.former_position = None;
        replica.memory = source.memory;
        replica.loaded_keys = replica.count_keys();
        replica.write_file(self.now);
        self.servers[primary].full_syncs += 1;
        true
    }

    /// The ranges of slots that not exactly one connected primary claims.
    pub(super) fn list_unserved_ranges(&self) -> Vec<usize> {
        let count_owners = |range: usize| {
            self.list_connected()
                .into_iter()
                .filter(|id| self.servers[*id].own_ranges().contains(&range))
                .count()
        };
        (0..RANGES.len()).filter(|range| count_owners(*range) != 1).collect()
    }
}
