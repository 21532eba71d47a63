//! The connections that each node accepts and rejects.
//!
//! Checks may read `NewConnections`.

mod new_connections;

pub(super) use new_connections::NewConnectionTracker;
pub use new_connections::{NewConnections, OTHER_EXPORTERS, Standstill};
