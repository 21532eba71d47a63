//! Runs every check on every recorded state. A state of one name is the same situation in all server versions.

use std::collections::{BTreeMap, BTreeSet};

use common::captures::{self, State};
use common::scenario::{Analyzer, CheckedPoll};

/// The checks that fire in the second poll of each recorded state; in states without an entry none does. A code with a
/// question mark fires in some versions only. Settings differ where one was changed by hand, in this state or in an
/// earlier one. Open slots and keys that one state leaves behind remain in the later ones.
const EXPECTED_FINDINGS: [(&str, &str); 53] = [
    // Valkey was recorded with each shard in one zone.
    ("announce_hostname", "failure_domain_risk?"),
    ("announce_hostname_preferred", "failure_domain_risk?"),
    ("asm_failed", "migration_stalled"),
    ("asm_target_killed", "node_unreachable migration_stalled"),
    ("bgsave_failed", "persistence_failing config_drift"),
    ("busy_script", "node_unreachable config_drift"),
    ("client_pause_all", "node_unreachable config_drift"),
    ("clients_near_max", "clients_near_limit config_drift nodes_differ"),
    ("config_mismatch", "failover_not_ready config_drift config_risky"),
    (
        "delslots_owner_only",
        "slots_uncovered commands_refused nodes_unexpected slot_maps_disagree migration_stalled? orphaned_keys",
    ),
    ("empty_master", "config_drift nodes_misplaced"),
    ("forgotten_10s", "membership_disagrees"),
    ("forgotten_1s", "membership_disagrees"),
    ("ghost_failed_node", "node_failed config_drift? ghost_nodes"),
    ("handshake_pending", "membership_disagrees ghost_nodes"),
    ("manual_failover_done", "config_drift"),
    ("master_fail_no_failover", "slots_uncovered failover_stalled replica_orphaned node_failed"),
    ("master_failed_over", "replicas_missing node_failed ghost_nodes"),
    ("master_hung_1s", "node_unreachable"),
    ("master_hung_failed_over", "replicas_missing node_failed ghost_nodes"),
    ("master_killed_1s", "failover_not_ready node_unreachable config_drift"),
    ("master_pfail", "slots_uncovered failover_not_ready node_unreachable config_drift"),
    ("maxmemory_reached", "memory_exhaustion config_drift"),
    ("mem_frag", "config_drift"),
    // On Redis 7.0, the replica of the source keeps the keys of the slot.
    ("mig_dest_claims", "migration_stalled? orphaned_keys?"),
    ("mig_half_importing", "migration_stalled"),
    ("mig_half_migrating", "migration_stalled"),
    ("noaddr_ghost_stays", "config_drift? ghost_nodes"),
    ("noaddr_replaced", "replicas_missing config_drift? ghost_nodes"),
    ("orphan_keys_moved", "migration_stalled? orphaned_keys"),
    ("orphan_keys_stable", "orphaned_keys"),
    ("partial_partition", "node_suspected"),
    ("partition_masters_2_1", "slots_uncovered failover_stalled node_failed node_suspected partitioned"),
    ("partition_shard_isolated", "slots_uncovered failover_stalled node_failed node_suspected partitioned"),
    ("quorum_lost", "quorum_lost commands_refused node_unreachable view_incomplete"),
    ("replica_full_sync_disk", "replica_link_down replicas_missing failover_not_ready"),
    ("replica_full_sync_diskless", "replica_link_down replicas_missing failover_not_ready"),
    ("replica_full_sync_dual", "replica_link_down replicas_missing failover_not_ready"),
    ("replica_full_sync_loading", "replica_link_down replicas_missing failover_not_ready"),
    ("replica_isolated", "node_failed node_suspected partitioned"),
    ("replica_killed", "replicas_missing node_failed"),
    ("replica_lag_bandwidth_later", "replication_lag_critical"),
    ("replica_lag_sigstop", "replication_lag node_unreachable"),
    ("replica_link_down_auth", "replica_link_down replicas_missing failover_not_ready"),
    ("replica_link_down_net", "replica_link_down replicas_missing failover_not_ready"),
    ("shard_dead", "slots_uncovered node_failed"),
    ("slot_conflict_settled", "migration_stalled?"),
    (
        "split_brain_active",
        "split_brain replicas_missing node_failed node_suspected slot_maps_disagree config_drift",
    ),
    ("split_brain_healed", "config_drift config_risky"),
    (
        "split_brain_minority_failed",
        "split_brain replicas_missing node_failed node_suspected partitioned slot_maps_disagree config_drift config_risky",
    ),
    (
        "split_brain_permanent",
        "split_brain replicas_missing nodes_unexpected slot_maps_disagree membership_disagrees config_drift",
    ),
    ("uncovered_full_no", "slots_uncovered migration_stalled? orphaned_keys?"),
    ("uncovered_full_yes", "slots_uncovered commands_refused migration_stalled? orphaned_keys"),
];

/// Whether a state was recorded in the middle of a change: any check may fire, because alerts wait for their `for`.
fn is_transient(state: &State) -> bool {
    state.name.ends_with("_instant") || state.name.ends_with("_first_ms")
}

/// The results of two polls of a state.
fn poll_twice(state: &State) -> [CheckedPoll; 2] {
    let replies: Vec<_> = state.nodes().into_iter().map(|(_, replies)| replies).collect();
    let mut analyzer = Analyzer::new();
    [analyzer.replies(&replies), analyzer.replies(&replies)]
}

#[test]
fn recorded_states_have_the_expected_findings() {
    let expected: BTreeMap<&str, &str> = EXPECTED_FINDINGS.into_iter().collect();
    let mut recorded = BTreeSet::new();
    let mut seen = BTreeSet::new();
    let mut unexpected = Vec::new();

    for state in captures::states().iter().filter(|state| !is_transient(state)) {
        let codes: Vec<&str> = expected.get(&*state.name).copied().unwrap_or("").split_whitespace().collect();
        recorded.insert(state.name.clone());

        let [_, checked] = poll_twice(state);
        let firing = checked.firing();
        seen.extend(firing.iter().map(|code| (state.name.clone(), (*code).to_owned())));

        let may_fire = |code: &str| codes.iter().any(|known| known.trim_end_matches('?') == code);
        let has_extra_code = !firing.iter().all(|code| may_fire(code));
        let lacks_code = codes.iter().any(|code| !code.ends_with('?') && !firing.contains(code));
        if has_extra_code || lacks_code {
            unexpected.push(format!("{state}: {}", firing.join(" ")));
        }
    }

    assert!(unexpected.is_empty(), "unexpected findings:\n{}", unexpected.join("\n"));

    for (name, codes) in EXPECTED_FINDINGS {
        assert!(recorded.contains(name), "{name} was not recorded");
        for code in codes.split_whitespace().map(|code| code.trim_end_matches('?')) {
            assert!(seen.contains(&(name.to_owned(), code.to_owned())), "{code} never fires in {name}");
        }
    }
}

#[test]
fn healthy_states_have_no_finding_in_any_version() {
    let mut versions = BTreeSet::new();
    for state in captures::states().into_iter().filter(|state| state.name.starts_with("healthy")) {
        for checked in poll_twice(&state) {
            assert!(checked.firing().is_empty(), "{state}: {:?}", checked.firing());
        }
        versions.insert(state.server);
    }

    assert!(versions.len() > 5, "{versions:?}");
}
