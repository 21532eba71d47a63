//! Relays in front of the bus ports of a cluster. They can cut the bus between groups of nodes while the client ports
//! stay open. A relay recognises a connection by the id of the sender, which every bus message contains.

use std::collections::BTreeSet;
use std::io::{Read, Write, copy};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread::spawn;

use common::real_servers::{Cluster, await_that};
use common::real_servers::{id, set};

/// Position of the sender's id in the header of a message.
const SENDER_ID: std::ops::Range<usize> = 40..80;

/// The relays of all nodes.
pub(crate) struct BusRelays {
    ids: Vec<(String, String)>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// Pairs of sender and receiver whose connections are cut.
    cut: BTreeSet<(String, String)>,
    links: Vec<BusConnection>,
}

struct BusConnection {
    ends: (String, String),
    streams: [TcpStream; 2],
}

impl BusRelays {
    /// Starts a relay for every node, and returns when all bus connections use them.
    pub(crate) fn start(cluster: &Cluster) -> Self {
        let ids = cluster.nodes().iter().map(|node| (node.clone(), id(cluster, node))).collect();
        let this = Self { ids, state: Arc::default() };

        for (node, receiver) in &this.ids {
            let host = node.rsplit_once(':').expect("host:port").0;
            let port = cluster.cli(node, &["CONFIG", "GET", "cluster-port"]);
            let to = format!("{host}:{}", port.lines().nth(1).expect("a value"));
            let listener = TcpListener::bind((host, 0)).expect("bind");
            let announced = listener.local_addr().expect("address").port().to_string();
            let state = Arc::clone(&this.state);
            let receiver = receiver.clone();

            spawn(move || {
                for peer in listener.incoming().flatten() {
                    let state = Arc::clone(&state);
                    let receiver = receiver.clone();
                    let to = to.clone();
                    spawn(move || forward(peer, &to, receiver, &state));
                }
            });

            set(cluster, node, "cluster-announce-bus-port", &announced);
        }

        let pairs = this.ids.len() * (this.ids.len() - 1);
        await_that("all bus connections use the relays", || {
            let state = this.state.lock().expect("no panic while it is held");
            state.links.iter().map(|link| &link.ends).collect::<BTreeSet<_>>().len() == pairs
        });

        this
    }

    /// Isolates these nodes from all others.
    pub(crate) fn isolate(&self, nodes: &[&str]) {
        let inside = |node: &str| nodes.contains(&node);
        let mut state = self.state.lock().expect("no panic while it is held");
        for (one, one_id) in &self.ids {
            for (other, other_id) in &self.ids {
                if inside(one) != inside(other) {
                    state.cut.insert((one_id.clone(), other_id.clone()));
                }
            }
        }

        let State { cut, links } = &mut *state;
        for stream in links.iter().filter(|link| cut.contains(&link.ends)).flat_map(|link| &link.streams) {
            // One of the ends may have closed it already.
            drop(stream.shutdown(Shutdown::Both));
        }
        links.retain(|link| !cut.contains(&link.ends));
    }

    /// Ends the isolation.
    pub(crate) fn reconnect(&self) {
        self.state.lock().expect("no panic while it is held").cut.clear();
    }
}

/// Forwards one connection until either end closes it.
fn forward(mut peer: TcpStream, to: &str, receiver: String, state: &Mutex<State>) {
    let mut head = [0; SENDER_ID.end];
    if peer.read_exact(&mut head).is_err() {
        return;
    }

    let ends = (String::from_utf8_lossy(&head[SENDER_ID]).into_owned(), receiver);
    let Ok(mut node) = TcpStream::connect(to) else { return };
    let clone = |stream: &TcpStream| stream.try_clone().expect("a second handle");

    {
        let mut state = state.lock().expect("no panic while it is held");
        if state.cut.contains(&ends) {
            return;
        }
        state.links.push(BusConnection { ends, streams: [clone(&peer), clone(&node)] });
    }

    let mut node_reader = clone(&node);
    let mut peer_writer = clone(&peer);
    spawn(move || {
        drop(copy(&mut node_reader, &mut peer_writer));
        drop(peer_writer.shutdown(Shutdown::Both));
    });

    if node.write_all(&head).is_ok() {
        drop(copy(&mut peer, &mut node));
    }
    drop(node.shutdown(Shutdown::Both));
}
