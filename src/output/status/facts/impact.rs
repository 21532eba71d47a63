//! The impact of faults on clients, as shown at the top of the page and of the report of `check`, and under `impact` in JSON.

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::Finding;
use rce_cluster::model::impact::{Effect, Impact};
use rce_diagnosis::checks::find_client_delays;

/// The effects on clients that are present now; `None` if it is not known whether there are any.
pub(in crate::status) fn current_impacts(result: &PollResult) -> Option<impl Iterator<Item = &Impact>> {
    let mut all = result.impact.as_ref()?.iter();
    // A node refuses commands for some seconds after its start, and no check reports that. An impact without any finding is
    // therefore shown only in the metrics.
    let has_finding = result.problems.list_findings().next().is_some();
    if !has_finding && all.clone().any(Impact::is_present) {
        return None;
    }
    let present = all.clone().filter(|it| it.is_present());
    (present.clone().next().is_some() || !all.any(Impact::is_unknown)).then_some(present)
}

/// Returns what clients notice now, in one line; `None` if nothing is known to affect them.
pub(in crate::status) fn format_impact(result: &PollResult) -> Option<String> {
    let sentences: Vec<String> = current_impacts(result)?.map(|it| describe_impact(result, it)).collect();
    (!sentences.is_empty()).then(|| sentences.join("; "))
}

/// Describes an impact on the whole cluster in one sentence. If requests may also time out, it adds that the real share can be higher.
fn describe_impact(result: &PollResult, impact: &Impact) -> String {
    let is_partial =
        impact.effect == Effect::CommandsFail && impact.commands_ratio().is_some_and(|it| it < 1.0);
    if is_partial && find_client_delays(&result.view, &result.history).may_cause_timeouts() {
        return format!("{impact}, and more may time out");
    }
    impact.to_string()
}

/// The impact of a finding; `None` if it is the impact on the whole cluster, which is shown above all findings. Only the whole cluster
/// has a share of failing commands, so that a reader never gets two.
pub(in crate::status) fn find_own_impact(result: &PollResult, finding: &Finding) -> Option<Impact> {
    let own = finding.impact?;
    if finding.carries_group || result.impact.iter().flatten().any(|impact| *impact == own) {
        return None;
    }

    let commands = if own.effect == Effect::CommandsFail { None } else { own.commands };
    Some(Impact { commands, ..own })
}
