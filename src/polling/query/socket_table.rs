//! What the kernel knows about the exporter's TCP connections. It tells a blocked server from a broken network.

use std::collections::BTreeMap;
use std::os::fd::AsFd;
use std::sync::Arc;

use tokio::sync::Mutex;

use crate::model::time::MonotonicTime;
use crate::system_clock::now;

/// The inode of a socket.
pub(super) type SocketId = u64;

pub(super) fn identify_socket(socket: impl AsFd) -> Option<SocketId> {
    rustix::fs::fstat(socket).ok().map(|status| status.st_ino)
}

/// What has become of the last request on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SocketState {
    Unacknowledged,
    /// It was sent again, and is still not acknowledged.
    Lost,
    /// It is acknowledged, and there is nothing to read.
    Delivered,
    Answered,
}

/// The sockets of this network namespace. It is empty on systems other than Linux.
pub(crate) struct SocketTable {
    pub(super) read_at: MonotonicTime,
    pub(super) states: BTreeMap<SocketId, SocketState>,
}

impl SocketTable {
    /// A table that is not older than this time. Reading it takes milliseconds, so all clusters share it.
    pub(crate) async fn read_since(oldest: MonotonicTime) -> Arc<Self> {
        static LAST: Mutex<Option<Arc<SocketTable>>> = Mutex::const_new(None);
        let mut last = LAST.lock().await;
        if let Some(table) = last.as_ref().filter(|table| table.read_at >= oldest) {
            return Arc::clone(table);
        }
        let mut table = Self { read_at: now(), states: BTreeMap::new() };
        for path in ["/proc/self/net/tcp", "/proc/self/net/tcp6"] {
            let text = tokio::fs::read_to_string(path).await.unwrap_or_default();
            table.states.extend(text.lines().filter_map(parse_line));
        }
        Arc::clone(last.insert(Arc::new(table)))
    }
}

fn parse_line(line: &str) -> Option<(SocketId, SocketState)> {
    let mut columns = line.split_ascii_whitespace();
    let (unacknowledged, unread) = columns.nth(4)?.split_once(':')?;
    let (retransmissions, inode) = (columns.nth(1)?, columns.nth(2)?);
    let state = match [unread, unacknowledged, retransmissions].map(|number| number != "00000000") {
        [true, ..] => SocketState::Answered,
        [_, true, true] => SocketState::Lost,
        [_, true, _] => SocketState::Unacknowledged,
        _ => SocketState::Delivered,
    };
    Some((inode.parse().ok()?, state))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_queues_and_the_retransmissions() {
        for (sent, unread, retries, state) in [
            (0, 0, 0, SocketState::Delivered),
            (14, 0, 0, SocketState::Unacknowledged),
            (14, 0, 2, SocketState::Lost),
            (0, 7, 0, SocketState::Answered),
        ] {
            let line = format!(
                " 3: 0100007F:A2C4 0100007F:18EB 01 {sent:08X}:{unread:08X} 02:000005A1 {retries:08X} 99 0 4711 2"
            );
            assert_eq!(parse_line(&line), Some((4711, state)));
        }
    }
}
