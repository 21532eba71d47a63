//! The operations of `repair`: their arguments, and the decisions on which commands to send or why to refuse. The decisions are pure
//! functions. The crate `repair` carries them out.

pub mod arguments;
pub mod decision;
pub mod holds;
pub mod huge_keys;
pub mod key_access;
pub mod managed;
pub mod node_selection;
pub mod nodes;
pub mod origin;
pub mod rejoin;
pub mod reply_room;
pub mod restarts;
pub mod room;
pub mod routes;
pub mod server_state;
pub mod topology;
