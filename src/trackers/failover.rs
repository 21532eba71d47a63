//! Changes of the topology, the owners of slots over time, and whether clients follow a failover.

mod slot_owners;
mod topology;
mod traffic;

pub(super) use topology::TopologyTracker;
pub use topology::{ChangeTotals, Failover};
pub(super) use traffic::TrafficTracker;
pub use traffic::facts::{ClientListResult, FailoverTraffic, MIN_REDIRECTS};
