//! What the replies of a node show about its ability to take new connections.

use super::NodeSnapshot;
use crate::model::new_connections::ConnectionProbe;

/// INFO fields of the listeners. Servers number them without gaps: TCP, Unix socket, TLS, RDMA.
const LISTENERS: [&str; 4] = ["listener0", "listener1", "listener2", "listener3"];

impl NodeSnapshot {
    /// The lines of INFO about the sockets on which the server listens (7.2 and later).
    pub(crate) fn listeners(&self) -> impl Iterator<Item = &str> {
        LISTENERS.iter().map_while(|field| self.text(field))
    }

    /// Whether the server reports no resident memory. On Linux it reads that from a file, so it has none while it can open no file.
    pub(crate) fn lacks_resident_memory(&self) -> bool {
        self.unsigned("used_memory_rss") == Some(0)
    }

    /// Whether the newest probe has failed.
    pub(crate) fn has_failed_probe(&self) -> bool {
        matches!(self.connection_probe, ConnectionProbe::Failed { .. })
    }
}
