//! The table of checks. Each file defines one check: its module documentation describes the condition, `CHECK` is its row in
//! the table, and a function evaluates it. The code of a check is also the name of its file and of its runbook, and its
//! label value.
//!
//! A check reads one cluster view, the history that concerns it and the configured limits; it cannot fail. Which nodes must
//! have replied before its result counts is part of the row, so that this rule is applied in one place: without replies of a
//! majority of the voting primaries, results about the cluster are *unknown*, and so are results about nodes if no node
//! replies.

mod address_lost;
mod big_keys;
mod bus_links_saturated;
mod cert_expiring;
mod client_errors;
mod clients_near_limit;
mod clients_rejected;
mod clock_skew;
mod cluster_not_formed;
mod cluster_unreachable;
mod clusters_merged;
mod commands_refused;
mod config_drift;
mod config_risky;
mod connections_refused;
mod context;
mod data_lost;
mod denied_settings;
mod duplicate_ids;
mod epoch_collision;
mod evaluation;
mod eviction_pressure;
mod failover_happened;
mod failover_not_ready;
mod failover_stalled;
mod failover_traffic_missing;
mod failure_domain_risk;
mod fragmentation_elevated;
mod fragmentation_high;
mod full_within_days;
mod full_within_hours;
mod ghost_nodes;
mod gossip_rate_high;
mod hostname_unresolved;
mod inhibition;
mod internal_addresses;
mod keys_flushed;
mod load_imbalanced;
mod lua_memory_high;
mod membership_disagrees;
mod memory_exhaustion;
mod memory_swapping;
mod migration_slow;
mod migration_stalled;
mod migration_unsafe;
mod missing_rights;
mod node_failed;
mod node_saturated;
mod node_slow;
mod node_stalled;
mod node_suspected;
mod node_unreachable;
mod nodes_differ;
mod nodes_misplaced;
mod nodes_unexpected;
mod notes;
mod orphaned_keys;
mod partitioned;
mod persistence_failing;
mod prelude;
mod quorum_lost;
mod redirect_storm;
mod replica_link_down;
mod replica_orphaned;
mod replicas_missing;
mod replication_lag;
mod replication_lag_critical;
mod requests_failing;
mod resync_loop;
mod seeds_disagree;
mod shard_overloaded;
mod slot_maps_disagree;
mod slots_flapping;
mod slots_imbalanced;
mod slots_interrupted;
mod slots_uncovered;
mod source;
mod split_brain;
mod too_few_primaries;
mod versions_mixed;
mod view_incomplete;

use std::time::Duration;

pub use context::{Context, Redundancy};
pub(crate) use context::{DOMAINS, MigrationMemory, Promotion, link_down_reason};
#[doc(hidden)]
pub use denied_settings::{SETTINGS_USES, SettingsUse};
pub use evaluation::{CheckResult, CheckSettings, evaluate_all};
pub(crate) use inhibition::find_older_consequences;
pub(crate) use nodes_differ::find_handover_risks;
pub use notes::notes;
pub use source::Source;

use crate::model::finding::{CheckState, Severity};

/// Which nodes must have replied before a check is evaluated; its result is unknown otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequiredReplies {
    /// None: the check also evaluates missing replies.
    Nothing,
    /// At least one node.
    AnyNode,
    /// A majority of the voting primaries.
    Majority,
}

/// One check: a row of the table.
#[derive(Debug)]
pub struct Check {
    /// Stable name; never reused.
    pub code: &'static str,
    /// How soon somebody must act, unless the configuration sets another severity.
    pub severity: Severity,
    /// How long the check must fire before its alert is due.
    pub hold: Duration,
    /// What is wrong and what that means for clients: the summary of the alert. It contains no values.
    pub summary: &'static str,
    /// Codes of the checks that this one explains while it fires: their alerts are inhibited, and the status page folds them
    /// under this one. This holds within a shard: see [`Check::explains_in_every_shard`].
    pub explains: &'static [&'static str],
    /// What to do, in Markdown.
    pub runbook: &'static str,
    /// The check whose runbook has the steps for the situations that its own lacks.
    #[doc(hidden)]
    pub shares_steps_of: Option<&'static str>,
    /// Which nodes must have replied.
    pub required_replies: RequiredReplies,
    /// What the check reads, if some servers do not have it: the check is not applicable there.
    pub sources: &'static [Source],
    /// Evaluates the check.
    pub evaluate: fn(&Context<'_>) -> CheckState,
}

/// Causes that concern the whole cluster.
const CLUSTER_WIDE_CAUSES: [&str; 4] =
    ["cluster_unreachable", "quorum_lost", "clusters_merged", "partitioned"];

/// How much of a hold may be missing. Polls start a little late, so the one that ends a hold would miss it every other time.
pub(crate) const POLL_JITTER: Duration = Duration::from_millis(500);

impl Check {
    /// Whether a problem that polls have shown for this time has lasted for the hold.
    pub(crate) fn has_held(&self, time: Duration) -> bool {
        time + POLL_JITTER >= self.hold
    }

    /// Whether this check explains findings of `effect` in every shard. All other causes explain only findings in their own
    /// shard, and those that concern no single shard.
    pub fn explains_in_every_shard(&self, effect: &Self) -> bool {
        // A lost quorum makes the whole cluster refuse commands, which is a finding without a shard. If a single node
        // refuses them, it has a reason of its own, such as full memory.
        CLUSTER_WIDE_CAUSES.contains(&self.code) && effect.code != "commands_refused"
    }

    /// Whether a finding of this check explains one of `effect`. The shards are empty for findings that concern no single
    /// shard.
    pub fn explains_finding(&self, shard: &str, effect: &Self, effect_shard: &str) -> bool {
        let same_shard = effect_shard.is_empty() || effect_shard == shard;
        self.explains.contains(&effect.code) && (same_shard || self.explains_in_every_shard(effect))
    }
}

/// All checks, by severity.
pub static CHECKS: [&Check; 71] = [
    &slots_uncovered::CHECK,
    &split_brain::CHECK,
    &quorum_lost::CHECK,
    &failover_stalled::CHECK,
    &commands_refused::CHECK,
    &memory_exhaustion::CHECK,
    &cluster_unreachable::CHECK,
    &clusters_merged::CHECK,
    &address_lost::CHECK,
    &connections_refused::CHECK,
    &data_lost::CHECK,
    &slots_flapping::CHECK,
    &shard_overloaded::CHECK,
    &replication_lag::CHECK,
    &replication_lag_critical::CHECK,
    &replica_link_down::CHECK,
    &resync_loop::CHECK,
    &replicas_missing::CHECK,
    &replica_orphaned::CHECK,
    &failover_not_ready::CHECK,
    &nodes_unexpected::CHECK,
    &node_failed::CHECK,
    &node_unreachable::CHECK,
    &node_suspected::CHECK,
    &partitioned::CHECK,
    &slot_maps_disagree::CHECK,
    &membership_disagrees::CHECK,
    &epoch_collision::CHECK,
    &node_slow::CHECK,
    &fragmentation_high::CHECK,
    &memory_swapping::CHECK,
    &eviction_pressure::CHECK,
    &migration_stalled::CHECK,
    &migration_unsafe::CHECK,
    &orphaned_keys::CHECK,
    &redirect_storm::CHECK,
    &persistence_failing::CHECK,
    &clients_near_limit::CHECK,
    &bus_links_saturated::CHECK,
    &config_drift::CHECK,
    &view_incomplete::CHECK,
    &seeds_disagree::CHECK,
    &cluster_not_formed::CHECK,
    &slots_interrupted::CHECK,
    &hostname_unresolved::CHECK,
    &clients_rejected::CHECK,
    &failover_traffic_missing::CHECK,
    &full_within_hours::CHECK,
    &requests_failing::CHECK,
    &keys_flushed::CHECK,
    &node_saturated::CHECK,
    &fragmentation_elevated::CHECK,
    &gossip_rate_high::CHECK,
    &migration_slow::CHECK,
    &slots_imbalanced::CHECK,
    &load_imbalanced::CHECK,
    &config_risky::CHECK,
    &nodes_differ::CHECK,
    &failure_domain_risk::CHECK,
    &too_few_primaries::CHECK,
    &ghost_nodes::CHECK,
    &lua_memory_high::CHECK,
    &big_keys::CHECK,
    &versions_mixed::CHECK,
    &failover_happened::CHECK,
    &clock_skew::CHECK,
    &cert_expiring::CHECK,
    &nodes_misplaced::CHECK,
    &full_within_days::CHECK,
    &client_errors::CHECK,
    &node_stalled::CHECK,
];

/// The check with this code.
pub(crate) fn find_check(code: &str) -> Option<&'static Check> {
    CHECKS.into_iter().find(|check| check.code == code)
}

/// Creates a row of the table. The first five fields are required. Unless further ones say otherwise, a check explains no
/// other, needs the reply of any node, and applies to all servers. The build fails if its runbook is missing.
macro_rules! check {
    (
        code: $code:literal, severity: $severity:expr, hold: $hold:expr, summary: $summary:expr,
        evaluate: $evaluate:expr, $($field:ident: $value:expr,)*
    ) => {
        Check {
            $($field: $value,)*
                ..Check {
                code: $code,
                severity: $severity,
                hold: $hold,
                summary: $summary,
                evaluate: $evaluate,
                runbook: include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/runbooks/", $code, ".md")),
                explains: &[],
                shares_steps_of: None,
                required_replies: RequiredReplies::AnyNode,
                sources: &[],
            }
        }
    };
}
use check;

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
        assert!(CLUSTER_WIDE_CAUSES.iter().all(|code| !row(code).explains.is_empty()));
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
