//! What faults cost clients: at the top of the page and of the report of `check`, and the key `impact` in JSON.

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::Finding;
use rce_cluster::model::impact::Impact;

/// The effects on clients that are present now; `None` if it is not known whether there are any.
pub(in crate::status) fn current_impacts(result: &PollResult) -> Option<impl Iterator<Item = &Impact>> {
    let mut all = result.impact.as_ref()?.iter();
    // A primary refuses commands for some seconds after its start, which is no finding. Only the metrics show that.
    let has_finding = result.check_results.iter().any(|it| !it.state.findings().is_empty());
    if !has_finding && all.clone().any(|it| it.slots_ratio > 0.0) {
        return None;
    }
    let present = all.clone().filter(|it| it.is_present());
    (present.clone().next().is_some() || !all.any(Impact::is_unknown)).then_some(present)
}

/// Returns what clients notice now, in one line; `None` if nothing is known to affect them.
pub(in crate::status) fn format_impact(result: &PollResult) -> Option<String> {
    let sentences: Vec<String> = current_impacts(result)?.map(Impact::to_string).collect();
    (!sentences.is_empty()).then(|| sentences.join("; "))
}

/// The impact of a finding, unless it is that on the whole cluster, which is shown above all findings.
pub(in crate::status) fn find_own_impact(result: &PollResult, finding: &Finding) -> Option<Impact> {
    finding
        .impact
        .filter(|own| !finding.carries_group && !result.impact.iter().flatten().any(|impact| impact == own))
}
