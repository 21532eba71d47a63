//! The decisions of the operations on the topology. Each is a pure function of a [`ClusterView`](crate::model::cluster_view::ClusterView).

pub(crate) mod addresses;
pub mod assign;
pub mod close_slots;
pub mod forget;
pub mod functions;
mod liveness;
pub mod meet;
pub mod plan;
pub mod promote;
mod replicas;
pub mod resync;
pub mod set;
