//! Serves simulated clusters of up to thousands of nodes over TCP, with a running clock. Every node listens on a loopback address of its
//! own, and counts the requests. Its counters and offsets grow between two polls, and it shows nothing that a check would report.
//!
//! Nodes are numbered through all clusters; in a cluster the primaries come first, then one replica of each, and so on.

mod deviation;
mod replies;
mod serve;
mod workload;

use std::io::Result;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{SystemTime, UNIX_EPOCH};

use rce_cluster::model::time::MonotonicTime;
use tokio::sync::oneshot;

pub use deviation::Deviation;
use replies::RunningCluster;

/// The number of clusters, and the size of each.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    pub clusters: usize,
    /// Per cluster.
    pub primaries: usize,
    /// Per primary.
    pub replicas: usize,
}

impl Shape {
    /// Number of nodes of one cluster.
    pub fn nodes(self) -> usize {
        self.primaries * (1 + self.replicas)
    }

    /// The name that the node with this number has in the simulated cluster.
    fn name(self, number: usize) -> String {
        let shard = number % self.primaries + 1;
        match number / self.primaries {
            0 => format!("m{shard}"),
            _ if self.replicas == 1 => format!("r{shard}"),
            copy => format!("r{shard}_{copy}"),
        }
    }

    /// The numbers of all nodes in the shard of a node.
    fn list_shard(self, number: usize) -> impl Iterator<Item = usize> {
        (number % self.primaries..self.nodes()).step_by(self.primaries)
    }
}

/// Counts of the requests to a node, and the bytes of its replies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RequestCounts {
    pub commands: u64,
    /// `INFO`, sent once in every poll.
    pub infos: u64,
    /// `CLUSTER NODES`
    pub tables: u64,
    /// `CLUSTER COUNTKEYSINSLOT`
    pub counted_slots: u64,
    pub bytes: u64,
}

/// The servers of all nodes, which run until this is dropped.
pub struct Fleet {
    shape: Shape,
    nodes: Vec<Arc<Node>>,
    server: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

/// A simulated node.
struct Node {
    /// Number of the node in its cluster.
    number: usize,
    address: SocketAddr,
    cluster: Arc<Mutex<RunningCluster>>,
    heard: Mutex<RequestCounts>,
}

impl Fleet {
    /// Listens on one address for each node: on `port`, or on any free port if it is 0.
    ///
    /// # Errors
    /// An address is in use, or the limit of open files is too low.
    pub fn start(shape: Shape, port: u16) -> Result<Self> {
        let listen = |place: usize| TcpListener::bind((address(place), port));
        let listeners = (0..shape.clusters * shape.nodes()).map(listen).collect::<Result<Vec<_>>>()?;
        let addresses = listeners.iter().map(TcpListener::local_addr).collect::<Result<Vec<_>>>()?;

        let mut nodes = Vec::with_capacity(addresses.len());
        for addresses in addresses.chunks(shape.nodes()) {
            let cluster = Arc::new(Mutex::new(RunningCluster::new(shape, addresses, nodes.len())));
            for (number, &address) in addresses.iter().enumerate() {
                nodes.push(Arc::new(Node {
                    number,
                    address,
                    cluster: Arc::clone(&cluster),
                    heard: Mutex::default(),
                }));
            }
        }

        let (stop, stopped) = oneshot::channel();
        let served: Vec<_> = listeners.into_iter().zip(nodes.iter().cloned()).collect();
        let thread = std::thread::spawn(move || serve::until(stopped, served));
        Ok(Self { shape, nodes, server: Some((stop, thread)) })
    }

    /// The number of clusters, and the size of each.
    pub fn shape(&self) -> Shape {
        self.shape
    }

    /// Listen address of a node.
    pub fn address(&self, node: usize) -> SocketAddr {
        self.nodes[node].address
    }

    /// Changes how the replies of a node deviate.
    pub fn deviate(&self, node: usize, deviation: Deviation) {
        let node = &self.nodes[node];
        node.cluster.lock().unwrap().deviate(node.number, deviation);
    }

    /// Lets all nodes report the traffic of a grown application: 60 commands, of which a few fail all the time.
    pub fn add_application(&self) {
        for node in &self.nodes {
            node.cluster.lock().unwrap().has_application = true;
        }
    }

    /// Requests to a node since the start.
    pub fn heard(&self, node: usize) -> RequestCounts {
        *self.nodes[node].heard.lock().unwrap()
    }

    /// Requests to all nodes since the start.
    pub fn heard_by_all(&self) -> RequestCounts {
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

/// The time of the simulation, which the nodes report as that of their wall clocks.
fn now() -> MonotonicTime {
    MonotonicTime(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64)
}
