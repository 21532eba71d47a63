//! The table of checks. Each subject has a folder, and each check has a file in it. The module documentation of that file describes
//! the condition, `CHECK` is its row in the table, and a function evaluates it. The code of a check is also the name of its file and
//! of its runbook, and its label value.
//!
//! A check reads one cluster view, the history that concerns it and the configured limits; it cannot fail. Which nodes must
//! have replied before its result counts is part of the row, so that this rule is applied in one place: without replies of a
//! majority of the voting primaries, results about the cluster are *unknown*, and so are results about nodes if no node
//! replies.

pub mod addresses;
mod connections;
mod data_loss;
pub mod failover;
mod forecasts;
pub mod framework;
mod impact;
mod load;
mod membership;
mod memory;
pub mod migrations;
mod node_states;
mod reachability;
pub mod replication;
mod requests;
mod results;
pub mod settings;
mod slots;

pub use data_loss::reports_losses;
pub(crate) use data_loss::{DISPLACED, DISPLACING};
pub use failover::Redundancy;
pub use framework::context::Context;
pub use framework::note::{NOTE_CODES, Note};
pub use framework::paste_use::{Clearing, ClusterStateUse, Reads};
pub(crate) use framework::prelude;
pub use framework::redis_cli::guard_user_placeholder;
pub use framework::redis_cli::{format_redis_cli, format_redis_cli_cluster};
pub use framework::row::{
    AlertRules, Check, CheckSettings, ExtraQuery, POLL_JITTER, Question, RequiredReplies, Symptom,
    UncountedHarm,
};
pub use framework::source::Source;
pub use impact::find_client_delays;
pub use memory::compute_fragmentation_limit;
pub use reachability::{compute_gossip_limit, has_moved_slots};
pub use replication::list_lag_limits;
pub use results::client_failures::{assume_total_outage, measure_failures};
pub use results::cluster_impact::measure_cluster_impact;
pub use results::coverage::find_uncovered_slots;
pub use results::evaluation::{CheckResult, evaluate_all, evaluate_with_lower_limits};
pub use results::groups::group_findings;
pub use results::notes::notes;
pub use results::uncounted_harm::find_uncounted_harm;

// The checks that other code refers to directly, such as `paste` and the grouping of findings.
pub use data_loss::orphaned_keys::CHECK as ORPHANED_KEYS;
pub use failover::replicas_missing::CHECK as REPLICAS_MISSING;
pub use failover::too_few_primaries::CHECK as TOO_FEW_PRIMARIES;
pub use membership::cluster_not_formed::CHECK as CLUSTER_NOT_FORMED;
pub use memory::fragmentation_elevated::CHECK as FRAGMENTATION_ELEVATED;
pub use memory::fragmentation_high::CHECK as FRAGMENTATION_HIGH;
pub use memory::memory_exhaustion::CHECK as MEMORY_EXHAUSTION;
pub use migrations::migration_stalled::CHECK as MIGRATION_STALLED;
pub use reachability::cluster_unreachable::CHECK as CLUSTER_UNREACHABLE;
pub use reachability::gossip_rate_high::CHECK as GOSSIP_RATE_HIGH;
pub(crate) use reachability::node_failed::CHECK as NODE_FAILED;
pub use reachability::node_suspected::CHECK as NODE_SUSPECTED;
pub use reachability::node_unreachable::CHECK as NODE_UNREACHABLE;
pub use reachability::quorum_lost::CHECK as QUORUM_LOST;
pub use replication::replication_lag::CHECK as REPLICATION_LAG;
pub use replication::replication_lag_critical::CHECK as REPLICATION_LAG_CRITICAL;
pub use requests::commands_refused::CHECK as COMMANDS_REFUSED;
pub use slots::slot_maps_disagree::CHECK as SLOT_MAPS_DISAGREE;
pub use slots::slots_uncovered::{CHECK as SLOTS_UNCOVERED, KNOWS_NO_OTHER};
pub use slots::split_brain::CHECK as SPLIT_BRAIN;

/// All checks, by severity.
pub static CHECKS: [&Check; 71] = [
    &slots::slots_uncovered::CHECK,
    &slots::split_brain::CHECK,
    &reachability::quorum_lost::CHECK,
    &failover::failover_stalled::CHECK,
    &requests::commands_refused::CHECK,
    &memory::memory_exhaustion::CHECK,
    &reachability::cluster_unreachable::CHECK,
    &membership::clusters_merged::CHECK,
    &addresses::address_lost::CHECK,
    &connections::connections_refused::CHECK,
    &data_loss::data_lost::CHECK,
    &slots::slots_flapping::CHECK,
    &load::shard_overloaded::CHECK,
    &replication::replication_lag_critical::CHECK,
    &replication::replication_lag::CHECK,
    &replication::replica_link_down::CHECK,
    &replication::resync_loop::CHECK,
    &failover::replicas_missing::CHECK,
    &replication::replica_orphaned::CHECK,
    &failover::failover_not_ready::CHECK,
    &membership::nodes_unexpected::CHECK,
    &reachability::node_failed::CHECK,
    &reachability::node_unreachable::CHECK,
    &reachability::node_suspected::CHECK,
    &reachability::partitioned::CHECK,
    &slots::slot_maps_disagree::CHECK,
    &membership::membership_disagrees::CHECK,
    &slots::epoch_collision::CHECK,
    &load::node_slow::CHECK,
    &memory::fragmentation_high::CHECK,
    &memory::memory_swapping::CHECK,
    &memory::eviction_pressure::CHECK,
    &migrations::migration_stalled::CHECK,
    &migrations::migration_unsafe::CHECK,
    &data_loss::orphaned_keys::CHECK,
    &requests::redirect_storm::CHECK,
    &data_loss::persistence_failing::CHECK,
    &connections::clients_near_limit::CHECK,
    &reachability::bus_links_saturated::CHECK,
    &settings::config_drift::CHECK,
    &reachability::view_incomplete::CHECK,
    &membership::seeds_disagree::CHECK,
    &membership::cluster_not_formed::CHECK,
    &slots::slots_interrupted::CHECK,
    &addresses::hostname_unresolved::CHECK,
    &connections::clients_rejected::CHECK,
    &failover::failover_traffic_missing::CHECK,
    &forecasts::full_within_hours::CHECK,
    &requests::requests_failing::CHECK,
    &data_loss::keys_flushed::CHECK,
    &load::node_saturated::CHECK,
    &memory::fragmentation_elevated::CHECK,
    &reachability::gossip_rate_high::CHECK,
    &migrations::migration_slow::CHECK,
    &slots::slots_imbalanced::CHECK,
    &load::load_imbalanced::CHECK,
    &settings::config_risky::CHECK,
    &settings::nodes_differ::CHECK,
    &failover::failure_domain_risk::CHECK,
    &failover::too_few_primaries::CHECK,
    &membership::ghost_nodes::CHECK,
    &memory::lua_memory_high::CHECK,
    &memory::big_keys::CHECK,
    &settings::versions_mixed::CHECK,
    &failover::failover_happened::CHECK,
    &replication::clock_skew::CHECK,
    &connections::cert_expiring::CHECK,
    &membership::nodes_misplaced::CHECK,
    &forecasts::full_within_days::CHECK,
    &requests::client_errors::CHECK,
    &load::node_stalled::CHECK,
];

/// The check with this code.
pub fn find_check(code: &str) -> Option<&'static Check> {
    CHECKS.into_iter().find(|check| check.code == code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_unique_and_in_snake_case() {
        let mut codes: Vec<_> = CHECKS.iter().map(|check| check.code).collect();
        assert!(codes.iter().all(|code| code.bytes().all(|c| c.is_ascii_lowercase() || c == b'_')));

        codes.sort_unstable();
        codes.dedup();
        assert_eq!(codes.len(), CHECKS.len());
    }

    #[test]
    fn checks_are_sorted_by_severity_and_explain_existing_checks() {
        assert!(CHECKS.is_sorted_by_key(|check| check.severity));

        for check in CHECKS {
            for code in check.explains {
                assert!(CHECKS.iter().any(|other| other.code == *code), "{} explains {code}", check.code);
                assert_ne!(*code, check.code);
            }
        }
    }

    #[test]
    fn causes_explain_findings_of_their_own_shard_and_of_the_whole_cluster() {
        let row = |code: &str| CHECKS.into_iter().find(|check| check.code == code).unwrap();
        let explains = |cause: &str, shard: &str, effect: &str, effect_shard: &str| {
            row(cause).explains_finding(shard, row(effect), effect_shard)
        };

        assert!(explains("node_failed", "s1", "replicas_missing", "s1"));
        assert!(!explains("node_failed", "s1", "replicas_missing", "s2"));
        assert!(explains("slots_uncovered", "s1", "commands_refused", ""), "CLUSTERDOWN on all nodes");
        assert!(
            !explains("slots_uncovered", "s1", "commands_refused", "s2"),
            "another node is out of memory"
        );
        assert!(!explains("quorum_lost", "", "commands_refused", "s2"));
        assert!(explains("quorum_lost", "", "node_unreachable", "s2"));
        assert!(!explains("quorum_lost", "", "big_keys", ""));

        assert!(CHECKS.iter().all(|check| !check.causes.is_cluster_wide || !check.explains.is_empty()));
    }

    /// Shared steps name what the extra query has found, such as a hot slot.
    #[test]
    fn checks_that_share_steps_have_the_same_extra_query() {
        for check in CHECKS {
            // The steps for a busy replica name no slot, and its primary must not get the query.
            if check.sources == framework::source::REPLICATION_OFFSETS {
                continue;
            }
            let Some(other) = check.steps.shares_steps_of.and_then(find_check) else { continue };

            if other.inputs.extra_query.is_some() {
                assert_eq!(check.inputs.extra_query, other.inputs.extra_query, "{}", check.code);
            }
        }
    }

    #[test]
    fn no_check_explains_itself_through_others() {
        let row = |code: &str| CHECKS.into_iter().find(|check| check.code == code).unwrap();

        for check in CHECKS {
            let mut reached = check.explains.to_vec();
            let mut next = 0;
            while let Some(code) = reached.get(next).copied() {
                let more = row(code).explains.iter().filter(|code| !reached.contains(code));
                reached.extend(more.copied().collect::<Vec<_>>());
                next += 1;
            }

            assert!(!reached.contains(&check.code), "{} explains itself", check.code);
        }
    }
}
