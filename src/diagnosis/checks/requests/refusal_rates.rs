//! The commands that nodes have refused since the previous poll, by their error counts (INFO errorstats).

use super::failure_causes::find_requests;
use crate::checks::prelude::*;

/// Code of the error, the situation in the runbook, and whether only writes get the error.
const REFUSALS: [(&str, &str, bool); 4] = [
    ("CLUSTERDOWN", situation::SLOTS_HAVE_NO_LIVE_OWNER, false),
    ("OOM", situation::MEMORY_IS_FULL, true),
    ("MISCONF", situation::SAVING_FAILS, true),
    ("NOREPLICAS", "replicas_are_missing", true),
];

/// Lists the error codes for which `commands_refused` pages on this node, each with its situation. A slot owner pages for all codes. Any
/// other node pages only for CLUSTERDOWN, and only while it has no primary that serves clients.
pub(super) fn list_paged_refusals(
    context: &Context<'_>,
    node: Node<'_>,
) -> impl Iterator<Item = (&'static str, &'static str)> + use<> {
    let is_served = context.view.primary_of(node.member).is_some_and(|primary| {
        let signs = context.view.find_signs(primary);
        primary.owns_slots() && !signs.is_uncovered && !signs.is_refusing
    });
    let is_owner = node.member.owns_slots();
    let rows = REFUSALS.into_iter().filter(move |(.., only_writes)| is_owner || !(*only_writes || is_served));
    rows.map(|(code, situation, _)| (code, situation))
}

/// Returns the client commands per second that got the error `code` since the previous reply. MISCONF also refuses PINGs, which must be
/// subtracted, so its rate is known only in a poll that has read the counts by command.
pub(in crate::checks) fn rate_of_refusals(context: &Context<'_>, node: Node<'_>, code: &str) -> Option<f64> {
    match context.new_errors(node, code)? {
        (1.., _) if code == "MISCONF" => {
            Some(find_requests(context, node)?.latest.as_ref()?.failed_with("MISCONF"))
        }
        (count, seconds) => Some(count as f64 / seconds),
    }
}
