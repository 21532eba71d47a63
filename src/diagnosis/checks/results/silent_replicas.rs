//! Makes one problem of a replica that lags because it does not reply. The finding about the lag states both facts, and its steps begin
//! with the process of the replica.

use super::evaluation::CheckResult;
use crate::checks::prelude::*;
use crate::checks::reachability::node_unreachable;
use crate::checks::replication::replication_lag;

/// Names the lag as the cause in the findings about replicas that do not reply in time.
pub(super) fn explain_by_lag(results: &mut [CheckResult]) {
    let Some(lag) = results.iter().find(|result| result.check.is(&replication_lag::CHECK)) else { return };
    let lags = lag.state.findings();
    // A script that blocks a replica explains its lag. Two checks must not explain each other.
    if lags.iter().any(|finding| finding.caused_by.is_some()) {
        return;
    }
    let lagging = BTreeSet::from_iter(lags.iter().map(|finding| finding.subject.nodes.clone()));

    for result in results.iter_mut().filter(|result| result.check.is(&node_unreachable::CHECK)) {
        let CheckState::Firing(findings) = &mut result.state else { continue };
        for finding in findings {
            let is_alone = finding.group.is_none() && finding.caused_by.is_none();
            if is_alone
                && finding.situation == node_unreachable::NO_REPLY
                && lagging.contains(&finding.subject.nodes)
            {
                finding.caused_by = Some(replication_lag::CHECK.code);
            }
        }
    }
}
