//! A simulated cluster. A test starts with a healthy cluster and changes it with a few method calls; the result is reply
//! text, which runs through the same parsers as the replies of a real server.
//!
//! Primaries are called m1, m2, …; with one replica each these are r1, r2, …, with more r1_1, r1_2, …, r2_1, ….
//! Every node has a row in the node table. `everywhere` changes this row on all nodes; `told` changes it on one node
//! only.

mod changes;
mod info;
mod replies;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rce_cluster::commands::CommandId;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::{FailureFlag, NodeId, SlotDirection};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_cluster::model::time::MonotonicTime;

pub use replies::Shared;

/// Time of the first poll.
pub const START: MonotonicTime = MonotonicTime(1_760_000_000_000_000);

/// The simulated server version: decides INFO and which commands exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Server {
    Redis72,
    Redis84,
    Valkey9,
}

/// One node's row in a node table.
#[derive(Clone, Debug)]
pub struct Row {
    pub address: Option<Address>,
    pub hostname: Option<String>,
    /// Name of its primary; `None` for a primary.
    pub primary: Option<String>,
    pub slots: SlotSet,
    pub epoch: u64,
    pub health: FailureFlag,
    pub link_up: bool,
    /// Time since the last pong.
    pub last_pong_ago: Duration,
    /// Time for which a ping has waited for its pong.
    pub unanswered_for: Option<Duration>,
    pub handshake: bool,
    pub nofailover: bool,
}

/// How the process of a node replies.
#[derive(Clone, Debug, PartialEq)]
enum Process {
    CannedReplies,
    Loading,
    Busy,
    Silent(QueryError),
    /// There is no process, and the exporter does not query it.
    Gone,
}

#[derive(Clone, Debug)]
struct Node {
    id: NodeId,
    /// Where the exporter connects; changes of rows do not affect it.
    address: Address,
    shard: String,
    process: Process,
    offset: u64,
    link: Link,
    late: Duration,
    /// How far the clock of the node is ahead of the exporter's.
    ahead: Duration,
    set_back: Duration,
    open: Vec<(u16, SlotDirection, String)>,
    migrations: Vec<Atomic>,
    info: Vec<(String, String)>,
    cluster_info: Vec<(String, String)>,
    settings: BTreeMap<String, String>,
    users: Vec<String>,
    refused: BTreeMap<CommandId, String>,
    key_counts: BTreeMap<u16, u64>,
    /// Names of the nodes that are missing in the node table of this node.
    unknown: BTreeSet<String>,
}

/// State of a replica's replication link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Link {
    Up,
    Down {
        seconds: u64,
    },
    /// The link has not been up since the replica was started or demoted.
    NeverUp,
    Syncing,
}

/// One end of an atomic slot migration.
#[derive(Clone, Debug)]
struct Atomic {
    source: String,
    target: String,
    slots: SlotSet,
    state: String,
}

/// A simulated cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    at: MonotonicTime,
    server: Server,
    current_epoch: u64,
    nodes: BTreeMap<String, Node>,
    rows: BTreeMap<String, Row>,
    /// Rows that differ on single nodes: by the node that shows them, then by the node that they describe.
    told: BTreeMap<String, BTreeMap<String, Row>>,
}

/// Derives a node id from a name. The same in every run; another seed gives another id.
fn node_id(name: &str, seed: u64) -> NodeId {
    // FNV-1a hashes the name, and a step like that of SplitMix64 stretches the hash.
    let mut state = seed ^ 0xcbf2_9ce4_8422_2325;
    for byte in name.bytes() {
        state = (state ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    }

    let mut text = String::new();
    while text.len() < 40 {
        state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        text.push_str(&format!("{:016x}", mixed ^ (mixed >> 27)));
    }

    NodeId::parse(&text.as_bytes()[..40]).unwrap()
}

impl Cluster {
    /// A healthy cluster: `primaries` that share all slots evenly, with `replicas` each.
    pub fn healthy(primaries: u16, replicas: u16) -> Self {
        let mut cluster = Self {
            at: START,
            server: Server::Redis72,
            current_epoch: u64::from(primaries),
            nodes: BTreeMap::new(),
            rows: BTreeMap::new(),
            told: BTreeMap::new(),
        };

        let bound = |number: u16| (u32::from(number) * u32::from(SLOT_COUNT) / u32::from(primaries)) as u16;
        for number in 1..=primaries {
            let primary = format!("m{number}");
            cluster.insert(&primary, None, u64::from(number));
            cluster.row(&primary).slots.insert_range(bound(number - 1), bound(number) - 1);
        }

        for number in 1..=primaries {
            for copy in 1..=replicas {
                let name = if replicas == 1 { format!("r{number}") } else { format!("r{number}_{copy}") };
                cluster.insert(&name, Some(format!("m{number}")), u64::from(number));
            }
        }

        cluster
    }

    fn insert(&mut self, name: &str, primary: Option<String>, epoch: u64) {
        let number = self.nodes.len();
        let address = Address::new(&format!("10.0.{}.{}", number / 250, number % 250 + 1), 6379);
        let shard = primary.clone().unwrap_or_else(|| name.to_owned());

        let node = Node {
            id: node_id(name, 0),
            address: address.clone(),
            shard,
            process: Process::CannedReplies,
            offset: 1_000_000,
            link: Link::Up,
            late: Duration::ZERO,
            ahead: Duration::ZERO,
            set_back: Duration::ZERO,
            open: Vec::new(),
            migrations: Vec::new(),
            info: Vec::new(),
            cluster_info: Vec::new(),
            settings: BTreeMap::new(),
            users: Vec::new(),
            refused: BTreeMap::new(),
            key_counts: BTreeMap::new(),
            unknown: BTreeSet::new(),
        };

        let row = Row {
            address: Some(address),
            hostname: None,
            primary,
            slots: SlotSet::new(),
            epoch,
            health: FailureFlag::NotFlagged,
            link_up: true,
            last_pong_ago: Duration::from_secs(1),
            unanswered_for: None,
            handshake: false,
            nofailover: false,
        };

        self.nodes.insert(name.to_owned(), node);
        self.rows.insert(name.to_owned(), row);
    }

    fn row(&mut self, name: &str) -> &mut Row {
        self.rows.get_mut(name).unwrap_or_else(|| panic!("no node {name} in this cluster"))
    }

    fn node(&mut self, name: &str) -> &mut Node {
        self.nodes.get_mut(name).unwrap_or_else(|| panic!("no node {name} in this cluster"))
    }

    fn with(mut self, name: &str, change: impl FnOnce(&mut Node)) -> Self {
        change(self.node(name));
        self
    }

    /// Names of all nodes in the order of [`Cluster::replies`], which leaves out nodes without a process.
    pub fn names(&self) -> Vec<String> {
        self.nodes.keys().cloned().collect()
    }

    /// The id of a node.
    pub fn id(&self, name: &str) -> NodeId {
        self.nodes[name].id
    }

    /// Where the exporter connects to a node.
    pub fn address(&self, name: &str) -> Address {
        self.nodes[name].address.clone()
    }

    /// Whether the node table of another node leads to an address.
    pub fn is_listed(&self, target: &Target) -> bool {
        let leads_there = |viewer: &str, name: &str| {
            let is_known = viewer != name && !self.nodes[viewer].unknown.contains(name);
            is_known && self.seen(viewer, name).address.clone().map(Target::Tcp).as_ref() == Some(target)
        };
        self.nodes.keys().any(|viewer| self.nodes.keys().any(|name| leads_there(viewer, name)))
    }

    /// The row of `name` in the node table of `viewer`.
    pub fn seen(&self, viewer: &str, name: &str) -> &Row {
        self.told.get(viewer).and_then(|told| told.get(name)).unwrap_or(&self.rows[name])
    }

    /// Changes a node's row in the node tables of all nodes, also where a single one was changed before.
    pub fn everywhere(mut self, name: &str, change: impl Fn(&mut Row)) -> Self {
        change(self.row(name));
        for row in self.told.values_mut().filter_map(|told| told.get_mut(name)) {
            change(row);
        }
        self
    }

    /// Changes a node's row in the node table of `viewer` only.
    pub fn told(mut self, viewer: &str, name: &str, change: impl FnOnce(&mut Row)) -> Self {
        self.node(viewer);
        let shared = self.row(name).clone();
        let own_rows = self.told.entry(viewer.to_owned()).or_default();
        change(own_rows.entry(name.to_owned()).or_insert(shared));
        self
    }

    /// Moves the clock forward.
    pub fn later(mut self, by: Duration) -> Self {
        self.at = self.at.plus(by);
        self
    }

    /// Sets the clock.
    pub fn at_time(mut self, time: MonotonicTime) -> Self {
        self.at = time;
        self
    }

    /// Sets the server version; Redis 7.2 is the default.
    pub fn server(mut self, server: Server) -> Self {
        self.server = server;
        self
    }

    /// Sets the id of a node, in all node tables.
    pub fn with_id(self, name: &str, id: NodeId) -> Self {
        self.with(name, |node| node.id = id)
    }

    /// Like `renamed`, but the ids keep their order: the smallest one names a shard without a shard id.
    pub fn renamed_in_order(&self, seed: u64) -> Self {
        let mut renamed = self.clone().renamed(seed);
        let mut ids: Vec<_> = renamed.nodes.values().map(|node| node.id).collect();
        ids.sort_unstable();

        for (name, node) in &mut renamed.nodes {
            let rank = self.nodes.values().filter(|other| other.id < self.nodes[name].id).count();
            node.id = ids[rank];
        }
        renamed
    }

    /// The time of the poll.
    pub fn time(&self) -> MonotonicTime {
        self.at
    }

    /// Puts a text before all hosts and host names, and into the settings that steps repeat.
    pub fn with_hostile_names(mut self, text: &str) -> Self {
        let rename =
            |address: &mut Address| *address = Address::new(&format!("{text}{}", address.host), address.port);

        for node in self.nodes.values_mut() {
            rename(&mut node.address);
            for name in
                ["save", "cluster-announce-ip", "maxmemory-policy", "client-output-buffer-limit", "timeout"]
            {
                let value = node.settings.get_mut(name).filter(|value| !value.is_empty());
                if let Some(value) = value {
                    value.insert_str(0, text);
                }
            }
        }

        for row in self.rows.values_mut().chain(self.told.values_mut().flat_map(|told| told.values_mut())) {
            if let Some(address) = &mut row.address {
                rename(address);
            }
            if let Some(name) = &mut row.hostname {
                name.insert_str(0, text);
            }
        }

        self
    }

    /// Gives all nodes other ids and addresses.
    pub fn renamed(mut self, seed: u64) -> Self {
        let moved = |address: &mut Address| {
            let tail = address.host.strip_prefix("10.0").unwrap_or(&address.host).to_owned();
            *address = Address::new(&format!("10.{}{tail}", seed % 255 + 1), address.port);
        };

        for (name, node) in &mut self.nodes {
            node.id = node_id(name, seed);
            moved(&mut node.address);
        }

        let told = self.told.values_mut().flat_map(|told| told.values_mut());
        for address in self.rows.values_mut().chain(told).filter_map(|row| row.address.as_mut()) {
            moved(address);
        }

        self
    }
}
