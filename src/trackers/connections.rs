//! The connections that each node accepts and rejects, and who holds them.
//!
//! Checks may read `NewConnections` and `LeadingClient`.

mod client_groups;
mod new_connections;
mod node_clients;

pub(super) use client_groups::ClientGroupTracker;
pub use client_groups::{ClientGroup, ClientLists, Clients};
pub(super) use new_connections::NewConnectionTracker;
pub use new_connections::{NewConnections, OTHER_EXPORTERS, Standstill};
pub use node_clients::LeadingClient;
