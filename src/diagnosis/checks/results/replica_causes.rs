//! Makes one problem of the findings about a replica that have one cause.

use super::evaluation::CheckResult;
use crate::checks::prelude::*;
use crate::checks::reachability::node_unreachable;
use crate::checks::replication::{replica_link_down, replication_lag, replication_lag_critical, resync_loop};

/// Marks `node_unreachable` for a replica that does not reply in time as a consequence of the `replication_lag` of that replica. The
/// finding about the lag states both facts, and its steps begin with the process of the replica.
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

/// Marks the lag and the broken link of a replica as consequences of `resync_loop`, if that replica has the full syncs.
pub(super) fn explain_by_loop(context: &Context<'_>, results: &mut [CheckResult]) {
    let effects = [&replica_link_down::CHECK, &replication_lag::CHECK, &replication_lag_critical::CHECK];
    for result in results.iter_mut().filter(|result| effects.iter().any(|check| result.check.is(check))) {
        let CheckState::Firing(findings) = &mut result.state else { continue };
        for finding in findings.iter_mut().filter(|finding| finding.caused_by.is_none()) {
            if finding.list_members(context.view).any(|replica| resync_loop::is_in_loop(context, replica)) {
                finding.caused_by = Some(resync_loop::CHECK.code);
            }
        }
    }
}
