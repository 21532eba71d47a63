//! Which nodes the exporter reaches, and which nodes reach each other on the cluster bus.
//!
//! Other modules may call only its notes.

mod bus_links;
pub(super) mod bus_links_saturated;
pub(super) mod cluster_unreachable;
mod flagged_by;
pub(super) mod gossip_rate_high;
mod lossy_path;
mod missing_rights;
pub(super) mod node_failed;
pub(super) mod node_suspected;
pub(super) mod node_unreachable;
mod optional_rights;
pub(super) mod partitioned;
mod query_errors;
pub(super) mod quorum_lost;
pub(super) mod view_incomplete;

pub(super) use cluster_unreachable::note_failing_seeds;
pub use gossip_rate_high::{compute_gossip_limit, has_moved_slots};
pub(super) use gossip_rate_high::{note_publish_load, note_regular_pings};
pub(super) use optional_rights::note_optional_rights;
