//! Forwards TCP connections from one port to another, like a load balancer or a NAT in front of a node.

use std::io::copy;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{JoinHandle, spawn};

/// A relay. When dropped it accepts no more connections; open ones last until one end closes them.
pub struct Relay {
    /// Listen address.
    pub address: String,
    to: Arc<Mutex<String>>,
    counts: Arc<Counts>,
    acceptor: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct Counts {
    taken: AtomicUsize,
    open: AtomicUsize,
    end: AtomicBool,
}

impl Relay {
    /// Forwards connections from a listening socket to an address.
    pub fn new(listener: TcpListener, to: &str) -> Self {
        let address = listener.local_addr().expect("address").to_string();
        let counts = Arc::<Counts>::default();
        let to = Arc::new(Mutex::new(to.to_owned()));

        let shared = Arc::clone(&counts);
        let now_to = Arc::clone(&to);
        let acceptor = spawn(move || {
            for client in listener.incoming() {
                if shared.end.load(Ordering::SeqCst) {
                    return;
                }

                let server = TcpStream::connect(&*now_to.lock().expect("no panic"));
                let Ok(client) = client else { continue };
                let Ok(server) = server else { continue };
                join(client, server, Arc::clone(&shared));
            }
        });

        Self { address, to, counts, acceptor: Some(acceptor) }
    }

    /// Forwards new connections to another address.
    pub fn lead_to(&self, to: &str) {
        to.clone_into(&mut self.to.lock().expect("no panic"));
    }

    /// Number of connections accepted so far.
    pub fn taken(&self) -> usize {
        self.counts.taken.load(Ordering::SeqCst)
    }

    /// Number of open connections.
    pub fn open(&self) -> usize {
        self.counts.open.load(Ordering::SeqCst)
    }
}

fn join(client: TcpStream, server: TcpStream, counts: Arc<Counts>) {
    counts.taken.fetch_add(1, Ordering::SeqCst);
    counts.open.fetch_add(1, Ordering::SeqCst);

    let client_too = client.try_clone().expect("a second handle");
    let server_too = server.try_clone().expect("a second handle");
    spawn(move || {
        let back = spawn(move || forward(server_too, client_too));
        forward(client, server);
        back.join().expect("forwarded");
        counts.open.fetch_sub(1, Ordering::SeqCst);
    });
}

/// Copies until the sender closes its end, then closes that direction to the receiver.
fn forward(mut from: TcpStream, mut to: TcpStream) {
    // A connection that is reset ends the same way.
    drop(copy(&mut from, &mut to));
    drop(to.shutdown(Shutdown::Write));
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.counts.end.store(true, Ordering::SeqCst);
        // Wakes the thread that accepts connections.
        drop(TcpStream::connect(&self.address));
        if let Some(acceptor) = self.acceptor.take() {
            drop(acceptor.join());
        }
    }
}
