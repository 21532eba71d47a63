//! How many of a shard's commands reach its new primary after a failover, and which clients still use the old one.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::client_list::RedirectedClients;

/// MOVED replies per second from which clients count as still using a node.
pub const MIN_REDIRECTS: f64 = 1.0;

/// The traffic of a shard after its last failover. All rates are per second.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FailoverTraffic {
    /// Time of the first poll that showed the new primary.
    pub promoted_at: MonotonicTime,
    /// The id of the replica that was promoted.
    pub new_primary: NodeId,
    /// The id of the primary that was replaced.
    pub old_primary: NodeId,
    /// The label of the previous primary, which may have left the cluster since.
    pub old_label: Arc<str>,
    /// The usual commands of clients before the failover.
    pub before: f64,
    /// The commands of clients now; `None` until the new primary has served for `failover_traffic_seconds`.
    pub now: Option<f64>,
    /// MOVED replies of the previous primary; `None` if it does not reply or does not count them.
    pub redirects: Option<f64>,
    /// Whether too many commands are still missing, and less load on the whole cluster does not explain that.
    pub is_missing: bool,
    /// The clients that the previous primary redirects; `None` until they were queried.
    #[serde(skip)]
    pub clients: Option<ClientListResult>,
}

impl FailoverTraffic {
    /// The commands now as a share of those before.
    pub fn ratio(&self) -> Option<f64> {
        Some(self.now? / self.before)
    }

    /// Whether clients still send commands to the previous primary.
    pub fn is_redirected(&self) -> bool {
        self.redirects.is_some_and(|rate| rate >= MIN_REDIRECTS)
    }
}

/// The clients that a node redirects, or why they are not known.
pub type ClientListResult = Result<RedirectedClients, &'static str>;

/// The traffic of the shards that have failed over lately.
#[derive(Clone, Debug, Default)]
pub struct TrafficAfterFailovers {
    /// The shards that had enough commands before their failover for a comparison.
    pub shards: Vec<FailoverTraffic>,
    /// The new primaries that get fewer commands than expected, because some clients have not found them yet.
    pub unfound_primaries: Vec<NodeId>,
    /// Whether the commands of a shard seem to be back, but further polls must confirm that.
    pub is_returning: bool,
}
