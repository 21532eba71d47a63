//! The operations of `repair`: their arguments, and what they must send or why they refuse. A step holds such an operation, and the
//! module `repair` carries it out. The decisions depend only on their arguments.

pub mod arguments;
pub mod decision;
pub mod holds;
pub mod key_access;
pub mod managed;
pub mod node_selection;
pub mod nodes;
pub mod origin;
pub mod rejoin;
pub mod restarts;
pub mod room;
pub mod routes;
pub mod server_state;
pub mod topology;
