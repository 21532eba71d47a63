//! One server of the model: its process, its keys in memory and in files, its disk, and its own node table.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use rce_cluster::model::persistence::Persistence;

/// The names of the servers. The states differ in the first shard, which has two replicas, and in the primary of the second.
pub(super) const NAMES: [&str; 7] = ["m1", "r1", "r1b", "m2", "r2", "m3", "r3"];
pub(super) const M1: Id = 0;
pub(super) const R1: Id = 1;
pub(super) const R1B: Id = 2;
pub(super) const M2: Id = 3;
pub(super) const M3: Id = 5;
pub(super) const R3: Id = 6;

/// The primary of each server at the beginning.
const PRIMARIES: [Option<Id>; 7] = [None, Some(M1), Some(M1), None, Some(M2), None, Some(M3)];

/// The ranges of slots that change their owner as a whole. The first two belong to the first shard.
pub(super) const RANGES: [RangeInclusive<u16>; 4] = [0..=1999, 2000..=5460, 5461..=10921, 10922..=16383];
const OWNERS: [Id; 4] = [M1, M1, M2, M3];

/// The position of a server in [`NAMES`].
pub(super) type Id = usize;

/// Keys that a client has written to a range of slots, and that a primary has confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Write {
    /// The time of the write in seconds.
    pub(super) at: u64,
    pub(super) range: usize,
    pub(super) by: Id,
}

impl Write {
    /// The writes of the beginning stand for most of the keys.
    pub(super) fn count_keys(self) -> u64 {
        if self.at == 0 { 5000 } else { 150 }
    }
}

/// A place in a history of replication: a replication id and an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) history: u64,
    pub(super) offset: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct File {
    pub(super) writes: BTreeSet<Write>,
    /// An RDB file has the position of its keys. An AOF has none.
    pub(super) position: Option<Position>,
    pub(super) written_at: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Process {
    Running,
    Frozen,
    Stopped,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Network {
    Works,
    /// Only the exporter and clients reach the server.
    CutOff,
    /// Only clients next to the server reach it.
    Unreachable,
    /// The host is gone with its disk.
    Dead,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Link {
    Up,
    Down {
        since: u64,
    },
    /// The link has not been up since the server was started or got its primary.
    NeverUp,
}

/// What a server knows of another one, or of itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) primary: Option<Id>,
    pub(super) epoch: u64,
    pub(super) is_failed: bool,
    pub(super) is_forgotten: bool,
}

/// The contents of `nodes.conf`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Table {
    pub(super) rows: [Row; NAMES.len()],
    pub(super) owners: [Option<Id>; RANGES.len()],
}

impl Table {
    pub(super) fn list_ranges(&self, owner: Id) -> Vec<usize> {
        (0..RANGES.len()).filter(|range| self.owners[*range] == Some(owner)).collect()
    }

    pub(super) fn remove_owner(&mut self, owner: Id) {
        for range in self.list_ranges(owner) {
            self.owners[range] = None;
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "these facts of a server are independent")]
pub(super) struct Server {
    pub(super) id: Id,
    pub(super) process: Process,
    pub(super) network: Network,
    pub(super) table: Table,
    /// When each peer has last replied on the cluster bus.
    pub(super) heard_at: [u64; NAMES.len()],
    /// The other end of a migration that this server has left open.
    pub(super) open_slot: Option<Id>,

    pub(super) memory: BTreeSet<Write>,
    pub(super) persistence: Persistence,
    pub(super) file: Option<File>,
    pub(super) is_disk_full: bool,
    pub(super) has_failed_to_save: bool,

    pub(super) position: Position,
    /// The end of the history that the server had before its promotion or its start.
    pub(super) former_position: Option<Position>,
    pub(super) link: Link,
    pub(super) full_syncs: u64,

    pub(super) has_hold: bool,
    pub(super) needs_full_coverage: bool,
    pub(super) has_save_points: bool,

    pub(super) started_at: Option<u64>,
    pub(super) saved_at: u64,
    pub(super) loaded_keys: u64,
    pub(super) unsaved_changes: u64,
    pub(super) commands: u64,
    pub(super) epoch_bumps: u64,
}

impl Server {
    /// Creates a server of a healthy cluster that has just saved.
    pub(super) fn new(id: Id, persistence: Persistence) -> Self {
        let owner = PRIMARIES[id].unwrap_or(id);
        let row = |id: Id| Row {
            primary: PRIMARIES[id],
            epoch: PRIMARIES[id].unwrap_or(id) as u64 + 1,
            is_failed: false,
            is_forgotten: false,
        };
        let table = Table { rows: std::array::from_fn(row), owners: OWNERS.map(Some) };
        let memory =
            table.list_ranges(owner).into_iter().map(|range| Write { at: 0, range, by: owner }).collect();

        let mut server = Self {
            id,
            process: Process::Running,
            network: Network::Works,
            table,
            heard_at: [0; NAMES.len()],
            open_slot: None,
            memory,
            persistence,
            file: None,
            is_disk_full: false,
            has_failed_to_save: false,
            position: Position { history: owner as u64 + 1, offset: 1_000_000 },
            former_position: None,
            link: Link::Up,
            full_syncs: 0,
            has_hold: false,
            needs_full_coverage: true,
            has_save_points: persistence == Persistence::Snapshots,
            started_at: None,
            saved_at: 0,
            loaded_keys: 0,
            unsaved_changes: 0,
            commands: 0,
            epoch_bumps: 0,
        };
        if persistence != Persistence::Nothing {
            server.write_file(0);
        }
        server
    }

    pub(super) fn primary(&self) -> Option<Id> {
        self.table.rows[self.id].primary
    }

    /// The ranges that the server serves. A replica serves none, even if its table gives it some.
    pub(super) fn own_ranges(&self) -> Vec<usize> {
        if self.primary().is_some() {
            return Vec::new();
        }
        self.table.list_ranges(self.id)
    }

    pub(super) fn is_running(&self) -> bool {
        self.process == Process::Running
    }

    pub(super) fn is_dead(&self) -> bool {
        self.network == Network::Dead
    }

    /// Whether the server reaches its peers.
    pub(super) fn is_connected(&self) -> bool {
        self.is_running() && self.network == Network::Works
    }

    /// Whether the server replies to the exporter.
    pub(super) fn replies(&self) -> bool {
        self.is_running() && matches!(self.network, Network::Works | Network::CutOff)
    }

    pub(super) fn count_keys(&self) -> u64 {
        self.memory.iter().map(|write| write.count_keys()).sum()
    }

    pub(super) fn list_filed_writes(&self) -> BTreeSet<Write> {
        self.file.iter().flat_map(|file| &file.writes).copied().collect()
    }

    /// The writes that the server has if nothing more happens to it. A running server overwrites its files sooner or later.
    pub(super) fn list_writes(&self) -> BTreeSet<Write> {
        match self.process {
            _ if self.is_dead() => BTreeSet::new(),
            Process::Stopped => self.list_filed_writes(),
            Process::Running | Process::Frozen => self.memory.clone(),
        }
    }

    /// Whether clients cannot read some keys. A replica serves only the slots of its primary, and a primary none without an owner.
    pub(super) fn hides_keys(&self) -> bool {
        self.memory.iter().map(|write| self.table.owners[write.range]).any(|owner| match self.primary() {
            Some(primary) => owner != Some(primary),
            None => owner.is_none(),
        })
    }

    /// Replaces the keys in memory. An AOF follows at once.
    pub(super) fn change_memory(&mut self, memory: BTreeSet<Write>, now: u64) {
        let changed: u64 = memory.symmetric_difference(&self.memory).map(|write| write.count_keys()).sum();
        self.unsaved_changes += changed;
        self.commands += changed;
        self.memory = memory;

        if changed > 0 && self.persistence == Persistence::EveryWrite {
            self.write_file(now);
        }
    }

    /// Runs `BGSAVE`, and returns whether that has succeeded.
    pub(super) fn save(&mut self, now: u64) -> bool {
        self.has_failed_to_save = self.is_disk_full;
        if self.is_disk_full {
            return false;
        }

        self.write_file(now);
        self.saved_at = now;
        self.unsaved_changes = 0;
        true
    }

    pub(super) fn write_file(&mut self, now: u64) {
        let position = (self.persistence != Persistence::EveryWrite).then_some(self.position);
        self.file = Some(File { writes: self.memory.clone(), position, written_at: now });
    }

    /// Ends the process without a save.
    pub(super) fn stop(&mut self) {
        self.process = Process::Stopped;
        self.memory.clear();
    }

    /// Starts a stopped server with its files. Its settings are those of its configuration file again.
    pub(super) fn start(&mut self, now: u64, new_history: u64) {
        let loaded = self.file.as_ref().and_then(|file| file.position);
        let offset = loaded.map_or(0, |position| position.offset);
        let is_replica = self.primary().is_some();

        *self = Self {
            table: self.table.clone(),
            network: self.network,
            heard_at: self.heard_at,
            open_slot: self.open_slot,
            memory: self.list_filed_writes(),
            file: self.file.take(),
            is_disk_full: self.is_disk_full,
            position: loaded.filter(|_| is_replica).unwrap_or(Position { history: new_history, offset }),
            former_position: if is_replica { None } else { loaded },
            link: Link::NeverUp,
            started_at: Some(now),
            saved_at: now,
            ..Self::new(self.id, self.persistence)
        };
        self.loaded_keys = self.count_keys();

        // A primary claims the slots without an owner in which it has keys.
        if !is_replica {
            for write in &self.memory {
                self.table.owners[write.range].get_or_insert(self.id);
            }
        }
    }

    /// Makes the server a replica. It keeps its keys until it syncs.
    pub(super) fn follow(&mut self, primary: Id) {
        self.table.remove_owner(self.id);
        self.table.rows[self.id].primary = Some(primary);
        self.open_slot = None;
        self.link = Link::NeverUp;
    }

    /// Takes the claim of a primary into the node table. A server whose shard loses its last slots follows that primary. A primary that
    /// loses only some slots deletes their keys.
    pub(super) fn learn_claim(&mut self, claimant: Id, epoch: u64, ranges: &[usize], now: u64) {
        if claimant == self.id || self.table.rows[claimant].is_forgotten {
            return;
        }

        self.table.rows[claimant].primary = None;
        self.table.rows[claimant].epoch = self.table.rows[claimant].epoch.max(epoch);

        let own_primary = self.primary().unwrap_or(self.id);
        let owners_before = self.table.owners;
        let mut lost = Vec::new();
        for &range in ranges {
            let owner = self.table.owners[range];
            if owner.is_none_or(|owner| self.table.rows[owner].epoch < epoch) {
                self.table.owners[range] = Some(claimant);
                lost.extend((owner == Some(own_primary)).then_some(range));
            }
        }

        if lost.is_empty() {
            // When slots change their owner, the replica of a replica moves up to the primary.
            if let Some(root) = self.table.rows[own_primary].primary.filter(|root| *root != self.id)
                && self.table.owners != owners_before
            {
                self.follow(root);
            }
            return;
        }
        if self.table.list_ranges(own_primary).is_empty() {
            self.follow(claimant);
        } else if self.primary().is_none() {
            let kept = self.memory.iter().filter(|write| !lost.contains(&write.range)).copied().collect();
            self.change_memory(kept, now);
            self.position.offset += 1000;
        }
    }

    /// Whether a replica at `position` gets a partial sync from this server.
    pub(super) fn can_continue(&self, position: Position) -> bool {
        let ends = self.former_position.into_iter().chain([self.position]);
        ends.into_iter().any(|end| end.history == position.history && position.offset <= end.offset)
    }
}
