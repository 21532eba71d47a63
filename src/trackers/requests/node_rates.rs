//! All that is known about the requests to one node when they are judged.

use super::baseline::{Baseline, Level};
use super::facts::RequestRates;
use super::old_errors::NewErrors;
use rce_cluster::model::check_limits::Limits;

/// What the other nodes and the other trackers show about a node.
pub(super) struct OutsideFacts {
    /// The highest usual rate of refused logins on any node, per second. It applies to all nodes, because a forgotten client with a wrong
    /// password moves to another node in a failover.
    pub(super) refused_logins: f64,
    /// The successful requests per second of all other owners of slots.
    pub(super) elsewhere: f64,
    /// The failed scripts per second of all other owners of slots.
    pub(super) failed_scripts_elsewhere: f64,
    pub(super) has_paused_writes: bool,
    /// Whether the present load of the node must not be learned as its usual load.
    pub(super) is_abnormal: bool,
}

pub(super) struct NodeRates<'a> {
    pub(super) rates: &'a RequestRates,
    pub(super) new_errors: NewErrors,
    pub(super) level: Level,
    pub(super) outside: &'a OutsideFacts,
    pub(super) baseline: &'a Baseline,
    /// The usual load, with the refused logins of [`OutsideFacts`].
    pub(super) usual: Option<Level>,
    pub(super) limits: &'a Limits,
}
