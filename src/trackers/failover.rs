//! Changes of the topology, the owners of slots over time, and whether clients follow a failover.
//!
//! Other modules may read the failovers, the requests for handovers, and the traffic after failovers.

mod failed_handovers;
mod handover_requests;
mod handovers;
mod lost_replicas;
mod slot_owners;
mod topology;
mod traffic;

pub(super) use failed_handovers::FailedHandoverTracker;
pub use failed_handovers::FailedHandovers;
pub(super) use handover_requests::HandoverRequestTracker;
pub use handover_requests::HandoverRequests;
pub(super) use lost_replicas::LostReplicaTracker;
pub(super) use topology::TopologyTracker;
pub use topology::{ChangeTotals, Failover, Topology};
pub(super) use traffic::TrafficTracker;
pub use traffic::facts::{ClientListResult, FailoverTraffic, MIN_REDIRECTS, TrafficAfterFailovers};
