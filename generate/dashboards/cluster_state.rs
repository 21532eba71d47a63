//! The queries for the verdict and for the failing commands, which the dashboards of the fleet and of a cluster share.
//!
//! Both use some numbers as codes, such as 3 for the verdict "unknown". With a plain `max`, one exporter's "unknown" would hide another
//! exporter's P2. So codes and real values are aggregated separately, and `or` chooses among them.

use super::queries::*;
use super::shared_panels::state_in_row;
use super::style::{VERDICT_OK, VERDICT_UNKNOWN};

/// The verdict on each cluster now.
pub(super) fn find_verdict(scope: DashboardScope) -> String {
    choose_verdict(scope, &scope.keep_best("@verdict"))
}

/// The query for the worst verdict on each cluster since the previous point of the graph.
pub(super) fn find_worst_verdict(scope: DashboardScope) -> String {
    let verdict = choose_verdict(scope, &scope.keep_best_of_half_minute("@verdict"));
    format!("max_over_time({verdict}{HALF_MINUTES})")
}

/// The query for the row that a table of problems has if the verdict on each cluster is ok.
pub(super) fn state_if_all_is_well(scope: DashboardScope) -> String {
    state_in_row("No problem is open.", &format!("{} == {VERDICT_OK}", max(ALL, find_verdict(scope))))
}

/// The worst of the verdicts of several exporters. It is unknown only if none of them can judge the cluster.
fn choose_verdict(scope: DashboardScope, verdicts: &str) -> String {
    let known = max(scope.by_cluster(), format!("({verdicts}) != {VERDICT_UNKNOWN}"));
    let any = max(scope.by_cluster(), verdicts);
    format!("({known}\nor {any})")
}

const FAILING_REQUESTS: &str = r#"@impact_commands_ratio{effect="commands_fail"}"#;
const FAILING_SLOTS: &str = r#"@impact_slots_ratio{effect="commands_fail"}"#;

/// The queries for a panel with the style `FAILING`, in the order in which the panel prefers them.
pub(super) struct FailingCommands {
    /// The share of the requests that fail, if it is above 0.
    pub(super) requests: String,
    /// The share of the slots that fail, if it is above 0. It comes from the exporters that do not know the share of the requests.
    pub(super) slots: String,
    /// The code for "delayed" or "at risk" if clients are harmed although no request is known to fail. Otherwise the share of failing
    /// requests, which is 0 when this query is reached.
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
