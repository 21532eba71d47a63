//! The questions by which `docs/reference/alerts.md` groups the alerts. Each check belongs to exactly one question.

use rce_diagnosis::checks::{CHECKS, Check};

/// A question about a cluster. The answer is yes if all its checks are clear.
pub(crate) struct Question {
    /// The question, which is also the heading of its section.
    pub(crate) text: &'static str,
    /// What its checks look for, in a few words.
    pub(crate) topics: &'static str,
    /// Codes of its checks.
    codes: &'static [&'static str],
}

pub(crate) static QUESTIONS: [Question; 8] = [
    Question {
        text: "Are applications served?",
        topics: "failing requests, refused connections, wrong addresses, repeated short outages",
        codes: &[
            "address_lost",
            "client_errors",
            "clients_rejected",
            "cluster_unreachable",
            "commands_refused",
            "connections_refused",
            "failover_traffic_missing",
            "hostname_unresolved",
            "requests_failing",
            "slots_flapping",
            "slots_interrupted",
        ],
    },
    Question {
        text: "Does every slot have exactly one primary?",
        topics: "slots without a live primary, split brain, failovers, unfinished slot migrations",
        codes: &[
            "cluster_not_formed",
            "epoch_collision",
            "failover_happened",
            "failover_stalled",
            "migration_slow",
            "migration_stalled",
            "slot_maps_disagree",
            "slots_uncovered",
            "split_brain",
        ],
    },
    Question {
        text: "Is the data safe?",
        topics: "lost or flushed keys, failing saves, replication lag, wrong clocks",
        codes: &[
            "clock_skew",
            "data_lost",
            "keys_flushed",
            "orphaned_keys",
            "persistence_failing",
            "replication_lag",
            "replication_lag_critical",
        ],
    },
    Question {
        text: "Would the cluster survive the next failure?",
        topics: "lost quorum, missing or unusable replicas, shared hosts and zones, risky or differing settings",
        codes: &[
            "config_drift",
            "config_risky",
            "failover_not_ready",
            "failure_domain_risk",
            "nodes_differ",
            "nodes_misplaced",
            "quorum_lost",
            "replica_link_down",
            "replica_orphaned",
            "replicas_missing",
            "resync_loop",
            "too_few_primaries",
            "versions_mixed",
        ],
    },
    Question {
        text: "Are the right nodes up and connected?",
        topics: "failed nodes, network partitions, missing or foreign nodes, an overloaded cluster bus",
        codes: &[
            "bus_links_saturated",
            "clusters_merged",
            "ghost_nodes",
            "gossip_rate_high",
            "membership_disagrees",
            "node_failed",
            "node_suspected",
            "node_unreachable",
            "nodes_unexpected",
            "partitioned",
        ],
    },
    Question {
        text: "Are replies fast?",
        topics: "busy or blocked nodes, swapping, many redirects, big keys",
        codes: &[
            "big_keys",
            "memory_swapping",
            "node_saturated",
            "node_slow",
            "node_stalled",
            "redirect_storm",
            "shard_overloaded",
        ],
    },
    Question {
        text: "Is every node far from its limits?",
        topics: "memory, connections, unbalanced shards, expiring certificates, forecasts",
        codes: &[
            "cert_expiring",
            "clients_near_limit",
            "eviction_pressure",
            "fragmentation_elevated",
            "fragmentation_high",
            "full_within_days",
            "full_within_hours",
            "load_imbalanced",
            "lua_memory_high",
            "memory_exhaustion",
            "migration_unsafe",
            "slots_imbalanced",
        ],
    },
    Question {
        text: "Does the monitoring work?",
        topics: "nodes that the exporter cannot query, wrong seed addresses, problems of the exporter itself",
        codes: &["seeds_disagree", "view_incomplete"],
    },
];

impl Question {
    /// Its checks, the most urgent first.
    pub(crate) fn checks(&self) -> Vec<&'static Check> {
        CHECKS.into_iter().filter(|check| self.codes.contains(&check.code)).collect()
    }

    /// A link to its section.
    pub(crate) fn to_link(&self) -> String {
        let anchor = self.text.trim_end_matches('?').to_lowercase().replace(' ', "-");
        format!("[{}](#{anchor})", self.text)
    }
}

#[test]
fn every_check_belongs_to_exactly_one_question() {
    let listed: Vec<&str> = QUESTIONS.iter().flat_map(|question| question.codes).copied().collect();

    for check in CHECKS {
        let count = listed.iter().filter(|code| **code == check.code).count();
        assert_eq!(count, 1, "list {} exactly once in QUESTIONS", check.code);
    }

    for code in listed {
        assert!(CHECKS.iter().any(|check| check.code == code), "QUESTIONS lists {code}, which is no check");
    }
}
