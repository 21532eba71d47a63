//! Groups of checks. A scenario states which checks of one group fire, and leaves out the others.

use common::scenario::{CheckedPoll, analyze};
use common::simulated_cluster::Cluster;

/// The checks that read the INFO of single nodes.
pub(super) const NODE_CHECKS: [&str; 14] = [
    "commands_refused",
    "memory_exhaustion",
    "replication_lag_critical",
    "replica_link_down",
    "resync_loop",
    "replicas_missing",
    "node_slow",
    "fragmentation_high",
    "fragmentation_elevated",
    "memory_swapping",
    "eviction_pressure",
    "redirect_storm",
    "persistence_failing",
    "clients_near_limit",
];

/// The checks of how the cluster is set up: migrations, settings, balance, clocks and certificates.
pub(super) const SETUP_CHECKS: [&str; 16] = [
    "big_keys",
    "bus_links_saturated",
    "cert_expiring",
    "clock_skew",
    "config_drift",
    "config_risky",
    "failure_domain_risk",
    "gossip_rate_high",
    "load_imbalanced",
    "lua_memory_high",
    "migration_slow",
    "migration_stalled",
    "migration_unsafe",
    "orphaned_keys",
    "slots_imbalanced",
    "versions_mixed",
];

/// The checks that read node tables.
pub(super) const TOPOLOGY_CHECKS: [&str; 21] = [
    "slots_uncovered",
    "split_brain",
    "quorum_lost",
    "failover_stalled",
    "cluster_unreachable",
    "clusters_merged",
    "replication_lag",
    "replica_orphaned",
    "failover_not_ready",
    "nodes_unexpected",
    "node_failed",
    "node_unreachable",
    "node_suspected",
    "partitioned",
    "slot_maps_disagree",
    "membership_disagrees",
    "epoch_collision",
    "view_incomplete",
    "too_few_primaries",
    "ghost_nodes",
    "failover_happened",
];

/// Fails unless exactly these of the checks that read node tables fire.
pub(super) fn assert_firing(checked: &CheckedPoll, codes: &[&str]) {
    assert_eq!(checked.firing_of(&TOPOLOGY_CHECKS), codes);
}

/// Fails unless exactly these checks fire.
pub(super) fn assert_fires_only(cluster: &Cluster, codes: &[&str]) -> CheckedPoll {
    let checked = analyze(cluster);
    assert_firing(&checked, codes);
    checked
}
