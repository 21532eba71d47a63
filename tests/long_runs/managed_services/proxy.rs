//! Listens for each endpoint of a managed service and forwards requests to the real node behind it.

use std::io::{Error, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{JoinHandle, spawn};

use rce_cluster::model::reply::Reply;

use super::profile::ShownCluster;
use common::resp::take_request;

/// The running endpoints. They end when the proxy is dropped.
pub(crate) struct Proxy {
    /// Listen address of each endpoint.
    pub(crate) addresses: Vec<String>,
    has_ended: Arc<AtomicBool>,
    acceptors: Vec<JoinHandle<()>>,
}

impl Proxy {
    /// Starts one listener for each endpoint.
    pub(crate) fn start(cluster: ShownCluster) -> Self {
        let cluster = Arc::new(cluster);
        let has_ended = Arc::new(AtomicBool::new(false));
        let mut addresses = Vec::new();
        let mut acceptors = Vec::new();

        for endpoint in 0..cluster.endpoint_count() {
            let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
            addresses.push(listener.local_addr().expect("address").to_string());

            let cluster = Arc::clone(&cluster);
            let has_ended = Arc::clone(&has_ended);
            acceptors.push(spawn(move || {
                for client in listener.incoming().flatten() {
                    if has_ended.load(Ordering::SeqCst) {
                        return;
                    }
                    let cluster = Arc::clone(&cluster);
                    // The thread ends when either side closes the connection.
                    spawn(move || drop(serve(&cluster, endpoint, client)));
                }
            }));
        }

        Self { addresses, has_ended, acceptors }
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.has_ended.store(true, Ordering::SeqCst);
        // Wakes the threads that accept connections.
        for address in &self.addresses {
            drop(TcpStream::connect(address));
        }
        for acceptor in self.acceptors.drain(..) {
            drop(acceptor.join());
        }
    }
}

fn serve(cluster: &ShownCluster, endpoint: usize, mut client: TcpStream) -> Result<(), Error> {
    let Some(mut node) = connect(cluster, endpoint) else { return Ok(()) };
    client.set_nodelay(true)?;

    let mut requests = Vec::new();
    let mut chunk = [0; 4096];
    loop {
        let length = client.read(&mut chunk)?;
        if length == 0 {
            return Ok(());
        }
        requests.extend_from_slice(&chunk[..length]);

        let mut replies = Vec::new();
        while let Some(words) = take_request(&mut requests) {
            let reply = match cluster.refusal(&words) {
                Some(refusal) => refusal,
                None => cluster.rewrite(endpoint, &words, exchange(&mut node, &words)?),
            };
            reply.write_resp(&mut replies);
        }

        client.write_all(&replies)?;
    }
}

/// Connects to the real node behind an endpoint; `None` if there is none now.
fn connect(cluster: &ShownCluster, endpoint: usize) -> Option<TcpStream> {
    let (ports, role) = cluster.candidates(endpoint);
    ports.into_iter().find_map(|port| {
        let mut node = TcpStream::connect(("127.0.0.1", port)).ok()?;
        let Some(wanted) = role else { return Some(node) };
        let reply = exchange(&mut node, &["ROLE".to_owned()]).ok()?;
        (reply.array()?.first()?.text() == Some(wanted)).then_some(node)
    })
}

/// Sends one request to a node and reads the reply.
fn exchange(node: &mut TcpStream, words: &[String]) -> Result<Reply, Error> {
    let words = words.iter().map(|word| Reply::Bulk(word.clone().into_bytes()));
    let mut bytes = Vec::new();
    Reply::Array(words.collect()).write_resp(&mut bytes);
    node.write_all(&bytes)?;

    let mut reply = Vec::new();
    let mut chunk = vec![0; 1 << 16];
    loop {
        let length = node.read(&mut chunk)?;
        if length == 0 {
            return Err(Error::other("the node closed the connection"));
        }
        reply.extend_from_slice(&chunk[..length]);
        if let Some(reply) = Reply::from_resp(&reply) {
            return Ok(reply);
        }
    }
}
