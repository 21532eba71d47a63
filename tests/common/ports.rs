//! Hands out ports for servers that cannot bind port 0, such as Redis. No two tests get the same port, even in test programs
//! that run at the same time: the next port is in a file that all programs lock.

use std::fs::OpenOptions;
use std::io::{Read, Seek, Write};
use std::ops::Range;

use tokio::net::TcpSocket;

/// The ports to hand out, which are lower than those that the kernel gives to outgoing connections and to port 0. They are
/// handed out in order, so that the port of an ended server is reused as late as possible.
const PORTS: Range<u16> = 20_000..32_768;

/// A port on which nobody listens.
pub fn free_port() -> u16 {
    free_ports(1)
}

/// The first of so many consecutive ports on which nobody listens.
pub fn free_ports(count: u16) -> u16 {
    let user = rustix::process::getuid().as_raw();
    let path = std::env::temp_dir().join(format!("redis-cluster-exporter-next-port-{user}"));
    let mut file =
        OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path).expect("a file");
    file.lock().expect("a lock");
    let mut text = String::new();
    file.read_to_string(&mut text).expect("a number");

    let mut first = text.parse().unwrap_or(PORTS.start);
    let mut next = first;
    while next < first + count {
        if next == PORTS.end {
            next = PORTS.start;
            first = next;
        }
        let is_free = can_bind(next);
        next += 1;
        if !is_free {
            first = next;
        }
    }

    file.rewind().expect("a file");
    // Always five digits, which replace the previous ones.
    write!(file, "{next}").expect("a file");
    first
}

/// Whether the port is free. The probe does not listen: a process that another thread starts has a copy of the socket for a
/// moment, and would keep the port from its server.
fn can_bind(port: u16) -> bool {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_reuseaddr(true).expect("an option of sockets");
    socket.bind(([127, 0, 0, 1], port).into()).is_ok()
}
