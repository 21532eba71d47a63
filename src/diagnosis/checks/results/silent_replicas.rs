//! Makes one problem of a replica that lags because it does not reply. The finding about the lag states both facts, and its steps begin
//! with the process of the replica.

use super::evaluation::CheckResult;
use crate::checks::prelude::*;
use crate::checks::reachability::node_unreachable;
use crate::checks::replication::replication_lag;

/// Marks `node_unreachable` for a replica that does not reply in time as a consequence of the `replication_lag` of that replica.
pub(super) fn explain_by_lag(results: &mut [CheckResult]) {
    let Some(lag) = results.iter().find(|result| result.check.is(&replication_lag::CHECK)) else { return };
    let lags = lag.state.findings();
    // If a lag has a cause itself, such as a script that blocks the replica, nothing is marked: two checks must not explain each other.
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
