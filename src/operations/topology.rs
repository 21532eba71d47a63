//! The decisions of the operations on the topology. Each is a pure function of a [`ClusterView`](rce_cluster::model::cluster_view::ClusterView).

pub mod absent;
pub mod addresses;
pub mod assign;
pub mod close_slots;
pub mod forget;
pub mod functions;
pub mod meet;
pub mod plan;
pub mod promote;
mod requirements;
pub mod resync;
pub mod set;
pub mod writers;
