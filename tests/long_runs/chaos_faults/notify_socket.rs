//! Receives the messages that the exporter sends to systemd.

use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::soak_run::Over;

/// A socket for `NOTIFY_SOCKET`.
pub(crate) struct NotifySocket {
    socket: UnixDatagram,
    dir: TempDir,
}

impl NotifySocket {
    pub(crate) fn bind() -> Self {
        let dir = TempDir::with_prefix("rce-notify-").expect("temporary directory");
        let socket = UnixDatagram::bind(dir.path().join("notify")).expect("a socket");
        socket.set_read_timeout(Some(Duration::from_millis(100))).expect("a socket");
        Self { socket, dir }
    }

    /// The value for `NOTIFY_SOCKET`.
    pub(crate) fn path(&self) -> PathBuf {
        self.dir.path().join("notify")
    }

    /// Reads until `over` is set, and returns the times of the watchdog messages.
    pub(crate) fn read_pings(&self, over: &Over) -> Vec<Instant> {
        let mut pings = Vec::new();
        let mut buffer = [0; 256];
        while !over.is() {
            let Ok(size) = self.socket.recv(&mut buffer) else { continue };
            let text = std::str::from_utf8(&buffer[..size]).expect("UTF-8");
            for line in text.lines() {
                if line == "WATCHDOG=1" {
                    pings.push(Instant::now());
                }
            }
        }
        pings
    }
}
