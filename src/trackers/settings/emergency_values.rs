//! The values of settings that repair steps ask for during an outage, and that must not stay afterwards. Reported by `config_drift`.

use crate::data_loss::Flushes;
use rce_cluster::model::cluster_view::{ClusterView, Member};

/// A value that gives up some safety, to keep a cluster serving or to protect a file.
pub struct EmergencyValue {
    pub setting: &'static str,
    pub value: &'static str,
    /// A sentence that describes the risk of keeping this value.
    pub risk: &'static str,
    /// Whether this value is also the servers' default, so that finding it does not suggest an earlier outage.
    pub is_default: bool,
    /// Whether this value keeps the server from overwriting an RDB or AOF file that may still have the lost keys.
    pub protects_file: bool,
    /// Returns whether a node is in the outage whose repair steps ask for this value. The last argument is the usual value of the setting.
    pub is_needed: fn(&Outages, &Member, &str) -> bool,
}

pub static EMERGENCY_VALUES: [EmergencyValue; 5] = [
    EmergencyValue {
        setting: "auto-aof-rewrite-percentage",
        value: "0",
        risk: "The AOF grows until the disk is full.",
        is_default: false,
        protects_file: true,
        is_needed: |outages, _, _| outages.are_keys_lost,
    },
    EmergencyValue {
        setting: "cluster-require-full-coverage",
        value: "no",
        risk: "Clients get a part of the keys when a shard is down.",
        is_default: false,
        protects_file: false,
        is_needed: |outages, _, _| outages.are_slots_uncovered,
    },
    EmergencyValue {
        setting: "min-replicas-to-write",
        value: "0",
        risk: "A primary without replicas accepts writes that a failover loses.",
        is_default: true,
        protects_file: false,
        is_needed: |_, node, usual| lacks_replicas(node, usual),
    },
    EmergencyValue {
        setting: "save",
        value: "",
        risk: "No RDB file is written, so a restart can lose keys.",
        is_default: false,
        protects_file: true,
        is_needed: |outages, _, _| outages.are_keys_lost,
    },
    EmergencyValue {
        setting: "stop-writes-on-bgsave-error",
        value: "no",
        risk: "Writes are accepted although they cannot be saved.",
        is_default: false,
        protects_file: false,
        is_needed: |_, node, _| node.has_failed_to_save(),
    },
];

/// The outages of one poll that concern the whole cluster.
pub struct Outages {
    are_slots_uncovered: bool,
    are_keys_lost: bool,
}

impl Outages {
    /// Finds the outages in a view. `has_data_loss` is whether a shard has lost keys in a restart or a failover.
    pub fn new(view: &ClusterView, flushes: &Flushes, has_data_loss: bool) -> Self {
        Self {
            are_slots_uncovered: view.coverage.count_uncovered() > 0,
            are_keys_lost: has_data_loss || flushes.recent.iter().any(|flush| flush.is_loss),
        }
    }
}

/// Whether a primary has fewer replicas online than this value of `min-replicas-to-write` demands.
fn lacks_replicas(node: &Member, wanted: &str) -> bool {
    let replicas = node.replication().into_iter().flat_map(|replication| &replication.replicas);
    let online = replicas.filter(|replica| replica.state == "online").count();
    node.owns_slots() && wanted.parse().is_ok_and(|wanted: usize| online < wanted)
}
