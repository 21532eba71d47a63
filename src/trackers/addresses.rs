//! The host names of nodes.
//!
//! Only `Trackers` and `History` use it.

mod host_names;

pub(super) use host_names::HostNameTracker;
