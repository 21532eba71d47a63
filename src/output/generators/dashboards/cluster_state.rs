//! The queries for the verdict and for the failing commands, which the dashboards of the fleet and of a cluster share.
//!
//! Both have codes for words such as "unknown" among their values. A plain `max` would let the code of one exporter hide what another
//! exporter knows. So each kind of value is aggregated alone, and `or` chooses among the kinds.

use super::queries::*;
use super::style::VERDICT_UNKNOWN;

/// The verdict on each cluster now.
pub(super) fn find_verdict(scope: DashboardScope) -> String {
    choose_verdict(scope, &scope.keep_best("@verdict"))
}

/// The worst verdict on each cluster since the previous point.
pub(super) fn find_worst_verdict(scope: DashboardScope) -> String {
    let verdict = choose_verdict(scope, &scope.keep_best_of_half_minute("@verdict"));
    format!("max_over_time({verdict}{HALF_MINUTES})")
}

/// The worst of the verdicts of several exporters. It is unknown only if none of them can judge the cluster.
fn choose_verdict(scope: DashboardScope, verdicts: &str) -> String {
    let known = max(scope.by_cluster(), format!("({verdicts}) != {VERDICT_UNKNOWN}"));
    let any = max(scope.by_cluster(), verdicts);
    format!("({known}\nor {any})")
}

const FAILING_REQUESTS: &str = r#"@impact_commands_ratio{effect="commands_fail"}"#;
const FAILING_SLOTS: &str = r#"@impact_slots_ratio{effect="commands_fail"}"#;

/// The values of the style `FAILING`, in the order in which a panel prefers them.
pub(super) struct FailingCommands {
    /// The share of the requests that fail, if it is above 0.
    pub(super) requests: String,
    /// The share of the slots that fail, if it is above 0. It comes from the exporters that do not know the share of the requests.
    pub(super) slots: String,
    /// The code for harm that the shares lack, or else the share 0.
    pub(super) harm_or_zero: String,
}

impl FailingCommands {
    pub(super) fn new(scope: DashboardScope) -> Self {
        let highest = |series: &str| max(scope.by_cluster(), scope.keep_best(series));
        let requests = highest(FAILING_REQUESTS);
        let slots = highest(&format!("({FAILING_SLOTS} unless {FAILING_REQUESTS})"));
        let harm = highest("@uncounted_harm");

        Self {
            requests: format!("{requests} > 0"),
            slots: format!("{slots} > 0"),
            harm_or_zero: format!("(2 + ({harm} > 0)\nor {requests})"),
        }
    }
}
