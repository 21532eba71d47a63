//! The connections that each node accepts and rejects, and who holds them.
//!
//! Checks may read `NewConnections`.

mod client_groups;
mod new_connections;

pub(super) use client_groups::ClientGroupTracker;
pub use client_groups::{ClientGroup, ClientGroups};
pub(super) use new_connections::NewConnectionTracker;
pub use new_connections::{NewConnections, OTHER_EXPORTERS, Standstill};
