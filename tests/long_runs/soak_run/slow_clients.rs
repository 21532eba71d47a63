//! Clients that open connections without a complete request. Some send nothing, some send the head of a request byte by
//! byte, some close their sending side in the middle of it. When the server closes a connection, a new one replaces it.

use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::thread::sleep;
use std::time::Duration;

use super::Over;

/// Number of open connections. Every second one sends its head byte by byte, the others send nothing.
pub(crate) const HELD: usize = 500;
/// Number of further connections, whose sending side is closed in the middle of the head. The server closes them soon.
pub(crate) const HALF_CLOSED: usize = 50;
/// Most connections opened in one step, so that they neither start nor time out all at once: `header_timeout` is ten
/// steps.
const AT_ONCE: usize = 60;
/// Time between two checks of each connection, and between two bytes of a slow head.
const STEP: Duration = Duration::from_millis(500);
/// A head that never ends.
const HEAD: &[u8] = b"GET /metrics HTTP/1.1\r\nHost: exporter\r\nX-Slow: ";

/// Counts of all connections.
#[derive(Default)]
pub(crate) struct Slow {
    /// Connections opened.
    pub(crate) opened: usize,
    /// Connections that the server closed.
    pub(crate) closed: usize,
    /// Connections that the server did not accept.
    pub(crate) refused: usize,
}

struct Held {
    stream: TcpStream,
    sent: usize,
}

fn open(address: SocketAddr, number: usize) -> Option<Held> {
    let mut stream = TcpStream::connect_timeout(&address, Duration::from_secs(1)).ok()?;
    let half_closed = number >= HELD;
    if half_closed {
        stream.write_all(HEAD).ok()?;
        stream.shutdown(Shutdown::Write).ok()?;
    }

    stream.set_nonblocking(true).ok()?;
    let silent = half_closed || number.is_multiple_of(2);
    Some(Held { stream, sent: if silent { HEAD.len() } else { 0 } })
}

impl Held {
    /// Sends the next byte; returns whether the connection is still open.
    fn drip(&mut self) -> bool {
        if let Some(byte) = HEAD.get(self.sent..=self.sent) {
            self.sent += 1;
            if self.stream.write_all(byte).is_err() {
                return false;
            }
        }
        matches!(self.stream.read(&mut [0; 512]), Err(error) if error.kind() == ErrorKind::WouldBlock)
    }
}

/// Keeps the connections open until `over` is set.
pub(crate) fn hold(address: &str, over: &Over) -> Slow {
    let address: SocketAddr = address.parse().expect("host:port");
    let mut all: Vec<Option<Held>> = (0..HELD + HALF_CLOSED).map(|_| None).collect();
    let mut slow = Slow::default();

    while !over.is() {
        let mut room = AT_ONCE;
        for (number, place) in all.iter_mut().enumerate() {
            if let Some(held) = place {
                let is_open = held.drip();
                if !is_open {
                    *place = None;
                    slow.closed += 1;
                }
            }

            if place.is_none() && (number >= HELD || room > 0) {
                if number < HELD {
                    room -= 1;
                }
                *place = open(address, number);
                if place.is_some() { slow.opened += 1 } else { slow.refused += 1 }
            }
        }

        sleep(STEP);
    }
    slow
}
