//! The results of the checks as reports list them: findings with their steps, and the checks without a result.

use itertools::Itertools;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::{CheckState, Finding};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::advice::{Causes, LastResort, MarkedStep, Reader};
use rce_diagnosis::checks::CheckResult;

/// A finding with everything that the report shows about it.
pub(in crate::status) struct ReportedFinding<'a> {
    pub(in crate::status) check_result: &'a CheckResult,
    pub(in crate::status) finding: &'a Finding,
    pub(in crate::status) since: MonotonicTime,
    /// The check whose steps come first, such as that of the root cause. If there is one, the steps of this finding are left out.
    pub(in crate::status) cause: Option<&'static str>,
    /// The finding whose steps come first: its root cause, or itself.
    pub(in crate::status) root: &'a Finding,
    /// Whether another finding explains this one. A finding that is no consequence has a `cause` only while its steps must wait
    /// for the steps of that check.
    pub(in crate::status) is_consequence: bool,
    pub(in crate::status) steps: Vec<MarkedStep>,
    pub(in crate::status) last_resort: Option<LastResort>,
}

/// Returns all findings, worst first.
pub(in crate::status) fn findings_by_severity(
    result: &PollResult,
    reader: Reader,
) -> Vec<ReportedFinding<'_>> {
    let causes = Causes::new(&result.check_results, &result.view);
    let mut findings = Vec::new();

    for check_result in result.check_results.iter().sorted_by_cached_key(|it| it.position()) {
        for (index, finding) in check_result.state.findings().iter().enumerate() {
            let since = check_result.since.get(index).copied().unwrap_or(result.view.polled_at);
            let (root_result, root) = causes.find_root(check_result, finding);
            let cause = (!std::ptr::eq(root, finding)).then_some(root_result.check.code);
            let is_consequence = causes.find_explanation(check_result, finding).is_some();

            let (steps, last_resort) = match cause {
                Some(_) => (Vec::new(), None),
                None => (
                    causes.find_steps_for(reader, check_result, finding),
                    causes.find_last_resort_for(reader, check_result, finding),
                ),
            };
            findings.push(ReportedFinding {
                check_result,
                finding,
                since,
                cause,
                root,
                is_consequence,
                steps,
                last_resort,
            });
        }
    }

    findings
}

/// Returns the codes of the checks with unknown result, each with the reason.
pub(in crate::status) fn unknown_checks(result: &PollResult) -> impl Iterator<Item = (&'static str, &str)> {
    result.check_results.iter().filter_map(|check_result| match &check_result.state {
        CheckState::Unknown(reason) => Some((check_result.check.code, reason.as_str())),
        _ => None,
    })
}

/// Returns the codes of the checks that do not apply to these servers, each with the reason.
pub(in crate::status) fn not_applicable_checks(
    result: &PollResult,
) -> impl Iterator<Item = (&'static str, &str)> {
    result.check_results.iter().filter_map(|check_result| match &check_result.state {
        CheckState::NotApplicable(reason) => Some((check_result.check.code, reason.as_str())),
        _ => None,
    })
}
