//! The host names of nodes.

mod host_names;

pub(super) use host_names::HostNameTracker;
