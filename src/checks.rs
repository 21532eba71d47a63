//! The table of checks. Each file defines one check: its module documentation describes the condition, `CHECK` is its row in
//! the table, and a function evaluates it. The code of a check is also the name of its file and of its runbook, and its
//! label value.
//!
//! A check reads one cluster view, the history that concerns it and the configured limits; it cannot fail. Which nodes must
//! have replied before its result counts is part of the row, so that this rule is applied in one place: without replies of a
//! majority of the voting primaries, results about the cluster are *unknown*, and so are results about nodes if no node
//! replies.

mod addresses;
mod cluster_impact;
mod connections;
mod context;
mod data_loss;
mod denied_settings;
mod evaluation;
pub(crate) mod failover;
mod forecasts;
mod impact;
mod inhibition;
mod last_reply;
mod load;
mod membership;
mod memory;
pub(crate) mod migrations;
pub(crate) mod note;
mod notes;
pub(crate) mod prelude;
mod reachability;
pub(crate) mod redis_cli;
mod remembered;
pub(crate) mod replication;
mod requests;
mod setting_change;
mod settings;
mod slots;
mod source;

use std::time::Duration;

pub use context::Context;
#[doc(hidden)]
pub use denied_settings::{SETTINGS_USES, SettingsUse};
pub use evaluation::{CheckResult, CheckSettings, evaluate_all};
pub use failover::Redundancy;
pub(crate) use failover::{DOMAINS, Promotion, link_down_reason};
pub(crate) use inhibition::find_older_consequences;
pub(crate) use migrations::MigrationMemory;
pub use notes::notes;
pub(crate) use settings::find_handover_risks;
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
    &replication::replication_lag::CHECK,
    &replication::replication_lag_critical::CHECK,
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
