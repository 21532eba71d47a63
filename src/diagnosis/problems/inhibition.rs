//! Defines which alert inhibits which in Alertmanager. The Alertmanager configuration is generated from these definitions, and the exporter
//! uses them to decide when its alerts begin and end.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use crate::checks::{CHECKS, Check};
use rce_cluster::model::finding::Severity;

/// How far the alert rules look back, so that an exporter that has restarted without its state file continues the earlier alerts.
pub const MAX_INHERITED_AGE: Duration = Duration::from_secs(6 * 3600);

/// The shortest time for which a symptom may outlast its cause while the cluster recovers.
const MIN_RECOVERY_TIME: Duration = Duration::from_secs(60);

/// For how long after its end a cause still explains a symptom that began during the cause. The time is the `hold` of the symptom, but at
/// least 60 s: a hold of 30 s gives 60 s, and a hold of 5 min gives 5 min.
pub fn find_recovery_time(hold: Duration) -> Duration {
    hold.max(MIN_RECOVERY_TIME)
}

/// Whether an alert of `cause` concerns only the alerts of `effect` that have the same label `redis_node`. A check that is P1 by
/// default has one alert for all nodes of a shard, so its alert has no node to compare.
pub fn compares_nodes(cause: &Check, effect: &Check) -> bool {
    cause.severity != Severity::P1 && cause.explains_only_own_node(effect)
}

#[derive(Clone, Copy)]
pub struct AlertLabels<'a> {
    pub check: &'a Check,
    /// The configured severity.
    pub severity: Severity,
    /// The shard of the alert; empty if it concerns no single shard.
    pub shard: &'a str,
    /// The node of the alert; empty if it concerns no single node.
    pub node: &'a str,
}

impl AlertLabels<'_> {
    /// Whether the generated rules of Alertmanager let this alert inhibit another one of its cluster.
    pub fn inhibits(self, target: AlertLabels<'_>) -> bool {
        let is_urgent_enough = if target.check.severity == Severity::P1 {
            self.severity == Severity::P1
        } else {
            self.severity != Severity::P3 && target.severity != Severity::P1
        };
        if !is_urgent_enough {
            return false;
        }

        if !self.check.can_inhibit(target.check) {
            return false;
        }

        if compares_nodes(self.check, target.check) {
            return self.has_same_subject(target);
        }
        self.check.explains_finding(self.shard, target.check, target.shard)
    }

    /// Whether the alert `effect` is in the same shard as this alert, and also on the same node if `compares_nodes` requires that.
    pub fn has_same_subject(self, effect: AlertLabels<'_>) -> bool {
        self.shard == effect.shard && (self.node == effect.node || !compares_nodes(self.check, effect.check))
    }
}

/// The checks whose alerts can inhibit those of a check.
pub fn list_inhibiting_checks(target: &Check) -> &'static [&'static Check] {
    static BY_CODE: LazyLock<BTreeMap<&str, Vec<&Check>>> = LazyLock::new(|| {
        let mut by_code = BTreeMap::new();
        for target in CHECKS {
            let causes = CHECKS.into_iter().filter(|cause| cause.can_inhibit(target));
            by_code.insert(target.code, causes.collect());
        }
        by_code
    });
    BY_CODE.get(target.code).map_or(&[], Vec::as_slice)
}

/// All checks, each after those that can inhibit it.
pub fn list_causes_first() -> &'static [&'static Check] {
    static ORDER: LazyLock<Vec<&Check>> = LazyLock::new(|| {
        let mut checks = Vec::new();
        for check in CHECKS {
            add_after_causes(check, &mut checks);
        }
        checks
    });
    &ORDER
}

fn add_after_causes(check: &'static Check, checks: &mut Vec<&'static Check>) {
    if checks.iter().any(|known| known.is(check)) {
        return;
    }

    for cause in list_inhibiting_checks(check) {
        add_after_causes(cause, checks);
    }
    checks.push(check);
}

/// The `group_interval` of the route for a priority. Alertmanager sends the end of an alert within this time.
pub fn find_group_interval(severity: Severity) -> Duration {
    match severity {
        Severity::P1 => Duration::from_secs(60),
        Severity::P2 => Duration::from_secs(300),
        Severity::P3 => Duration::from_secs(3600),
    }
}
