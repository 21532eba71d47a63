//! The commands that nodes have refused since the previous poll, by their error counts (INFO errorstats).

use super::request_errors::find_requests;
use crate::checks::prelude::*;

/// Error, INFO field with its count, the situation in the runbook, and whether only writes get the error.
pub(in crate::checks) const REFUSALS: [(&str, &str, &str, bool); 4] = [
    ("CLUSTERDOWN", "errorstat_CLUSTERDOWN", "slots_have_no_live_owner", false),
    ("OOM", "errorstat_OOM", "memory_is_full", true),
    ("MISCONF", "errorstat_MISCONF", "saving_fails", true),
    ("NOREPLICAS", "errorstat_NOREPLICAS", "replicas_are_missing", true),
];

/// Commands of clients per second that got the error which this field of INFO counts. PINGs get MISCONF, too, so that rate
/// is known only in a poll with the counts by command.
pub(in crate::checks) fn rate_of_refusals(context: &Context<'_>, node: Node<'_>, field: &str) -> Option<f64> {
    match context.new_errors(node, field)? {
        (1.., _) if field == "errorstat_MISCONF" => {
            Some(find_requests(context, node)?.latest.as_ref()?.failed_with("MISCONF"))
        }
        (count, seconds) => Some(count as f64 / seconds),
    }
}
