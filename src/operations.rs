//! The operations of `repair`: their arguments, and what they must send or why they refuse. A step holds such an operation, and the
//! module `repair` carries it out. The decisions depend only on their arguments.

pub mod arguments;
pub mod decision;
pub mod holds;
pub mod key_access;
pub mod managed;
pub(crate) mod node_selection;
pub mod nodes;
pub(crate) mod origin;
pub mod rejoin;
pub mod restarts;
pub(crate) mod room;
pub mod routes;
pub(crate) mod server_state;
pub mod topology;
