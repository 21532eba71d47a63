//! Simulated clusters of up to thousands of nodes, served over TCP. Every node listens on a loopback address of its
//! own, counts the requests, and replies like Redis 7.0: each with its own node table, with counters and offsets that
//! grow between two polls, and nothing that a check would report.
//!
//! Nodes are numbered through all clusters; in a cluster the primaries come first, then one replica of each, and so on.
#![allow(dead_code, reason = "each test binary uses its own part")]
#![allow(clippy::disallowed_methods, reason = "the simulated servers need a clock and threads")]
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod info;
mod node_table;
mod replies;
mod serve;

use std::io::Result;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::sync::oneshot;

use node_table::{Layout, Table};

/// The number of clusters, and the size of each.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape {
    pub(crate) clusters: usize,
    /// Per cluster.
    pub(crate) primaries: usize,
    /// Per primary.
    pub(crate) replicas: usize,
}

impl Shape {
    /// Number of nodes of one cluster.
    pub(crate) fn nodes(self) -> usize {
        self.primaries * (1 + self.replicas)
    }
}

/// How the replies of one node deviate from those of a healthy one. Other nodes are given by their number in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Deviation {
    /// The node is healthy.
    None,
    /// Flags that node PFAIL. CLUSTER INFO shows this for a primary, not for a replica.
    Suspects(usize),
    /// The node table lacks that node. CLUSTER INFO shows this.
    Forgets(usize),
    /// The node table has the previous epoch of that primary. CLUSTER INFO does not show this.
    Outdated(usize),
    /// A replica that claims its primary's slots. INFO shows this, CLUSTER INFO does not.
    Promoted,
    /// Reads requests and does not reply.
    Silent,
    /// All replies are delayed.
    Delayed(Duration),
    /// Flags that node PFAIL, and all replies are delayed.
    SuspectsSlowly(usize, Duration),
}

/// Counts of the requests to a node, and the bytes of its replies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RequestCounts {
    pub(crate) commands: u64,
    /// `INFO`, sent once in every poll.
    pub(crate) infos: u64,
    /// `CLUSTER NODES`
    pub(crate) tables: u64,
    /// `CLUSTER COUNTKEYSINSLOT`
    pub(crate) counted_slots: u64,
    pub(crate) bytes: u64,
}

/// The servers of all nodes, which run until this is dropped.
pub(crate) struct Fleet {
    shape: Shape,
    nodes: Vec<Arc<Node>>,
    server: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

/// A simulated node.
struct Node {
    /// Number of the node in its cluster.
    number: usize,
    layout: Arc<Layout>,
    /// Number in all clusters. The load of a node depends on it, so that no two are equal.
    place: usize,
    shown: Mutex<(Deviation, Arc<Table>)>,
    heard: Mutex<RequestCounts>,
    /// See [`Fleet::add_application`].
    has_application: AtomicBool,
}

impl Fleet {
    /// Listens on one address for each node: on `port`, or on any free port if it is 0.
    ///
    /// # Errors
    /// An address is in use, or the limit of open files is too low.
    pub(crate) fn start(shape: Shape, port: u16) -> Result<Self> {
        let listen = |place: usize| TcpListener::bind((address(place), port));
        let listeners = (0..shape.clusters * shape.nodes()).map(listen).collect::<Result<Vec<_>>>()?;
        let addresses = listeners.iter().map(TcpListener::local_addr).collect::<Result<Vec<_>>>()?;

        let started = now();
        let mut nodes = Vec::with_capacity(addresses.len());
        for addresses in addresses.chunks(shape.nodes()) {
            let layout = Arc::new(Layout::new(shape, addresses.to_vec(), started));
            let table = Arc::new(Table::of(&layout, 0, Deviation::None));
            for number in 0..shape.nodes() {
                let node = Node {
                    number,
                    layout: Arc::clone(&layout),
                    place: nodes.len(),
                    shown: Mutex::new((Deviation::None, Arc::clone(&table))),
                    heard: Mutex::default(),
                    has_application: AtomicBool::new(false),
                };
                nodes.push(Arc::new(node));
            }
        }

        let (stop, stopped) = oneshot::channel();
        let served: Vec<_> = listeners.into_iter().zip(nodes.iter().cloned()).collect();
        let thread = std::thread::spawn(move || serve::until(stopped, served));
        Ok(Self { shape, nodes, server: Some((stop, thread)) })
    }

    /// The number of clusters, and the size of each.
    pub(crate) fn shape(&self) -> Shape {
        self.shape
    }

    /// Listen address of a node.
    pub(crate) fn address(&self, node: usize) -> SocketAddr {
        let node = &self.nodes[node];
        node.layout.addresses[node.number]
    }

    /// Changes how the replies of a node deviate.
    pub(crate) fn deviate(&self, node: usize, act: Deviation) {
        let node = &self.nodes[node];
        let table = Arc::new(Table::of(&node.layout, node.number, act));
        *node.shown.lock().unwrap() = (act, table);
    }

    /// Lets all nodes report the traffic of a grown application: 60 commands, of which a few fail all the time.
    pub(crate) fn add_application(&self) {
        for node in &self.nodes {
            node.has_application.store(true, Ordering::Relaxed);
        }
    }

    /// Requests to a node since the start.
    pub(crate) fn heard(&self, node: usize) -> RequestCounts {
        *self.nodes[node].heard.lock().unwrap()
    }

    /// Requests to all nodes since the start.
    pub(crate) fn heard_by_all(&self) -> RequestCounts {
        let mut sum = RequestCounts::default();
        for node in &self.nodes {
            sum.add(*node.heard.lock().unwrap());
        }
        sum
    }
}

impl RequestCounts {
    fn add(&mut self, more: Self) {
        self.commands += more.commands;
        self.infos += more.infos;
        self.tables += more.tables;
        self.counted_slots += more.counted_slots;
        self.bytes += more.bytes;
    }
}

impl Node {
    fn shown(&self) -> (Deviation, Arc<Table>) {
        self.shown.lock().unwrap().clone()
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        let Some((stop, thread)) = self.server.take() else { return };
        drop(stop);

        let ended = thread.join();
        assert!(ended.is_ok() || std::thread::panicking(), "the thread of the simulated servers panicked");
    }
}

/// A loopback address for each node, as if it had a machine of its own.
fn address(place: usize) -> Ipv4Addr {
    let byte = |number: usize| u8::try_from(number).unwrap();
    Ipv4Addr::new(127, 64 + byte(place / 62_500), byte(place / 250 % 250), byte(place % 250 + 1))
}

/// Microseconds since the Unix epoch.
fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64
}
