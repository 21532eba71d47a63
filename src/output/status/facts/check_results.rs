//! The results of the checks as reports list them: findings with their steps, and the checks without a result.

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::CheckState;
use rce_diagnosis::advice::{LastResort, MarkedStep, Reader};
use rce_diagnosis::problems::{FindingId, OpenFinding};

/// A finding with everything that the report shows about it.
pub(in crate::status) struct ReportedFinding<'a> {
    pub(in crate::status) open: OpenFinding<'a>,
    /// The check whose steps come first, such as that of the root cause. If there is one, the steps of this finding are left out. A finding
    /// that is no consequence has a `cause` only while its steps must wait for the steps of that check.
    pub(in crate::status) cause: Option<&'static str>,
    /// The finding whose steps come first: its root cause, or itself.
    pub(in crate::status) root: FindingId,
    pub(in crate::status) steps: Vec<MarkedStep>,
    pub(in crate::status) last_resort: Option<LastResort>,
}

/// Returns all findings, worst first.
pub(in crate::status) fn findings_by_severity(
    result: &PollResult,
    reader: Reader,
) -> Vec<ReportedFinding<'_>> {
    let view = &result.view;
    let mut findings = Vec::new();

    for open in result.problems.list_by_urgency() {
        let root = result.problems.find_root(open, view);
        let cause = (root.id != open.id).then_some(root.result.check.code);

        let (steps, last_resort) = match cause {
            Some(_) => (Vec::new(), None),
            None => {
                (result.problems.find_safe_steps(open, view, reader), open.find_last_resort(view, reader))
            }
        };
        findings.push(ReportedFinding { open, cause, root: root.id, steps, last_resort });
    }

    findings
}

/// Returns the codes of the checks with unknown result, each with the reason.
pub(in crate::status) fn unknown_checks(result: &PollResult) -> impl Iterator<Item = (&'static str, &str)> {
    result.problems.check_results().iter().filter_map(|check_result| match &check_result.state {
        CheckState::Unknown(reason) => Some((check_result.check.code, reason.as_str())),
        _ => None,
    })
}

/// Returns the codes of the checks that do not apply to these servers, each with the reason.
pub(in crate::status) fn not_applicable_checks(
    result: &PollResult,
) -> impl Iterator<Item = (&'static str, &str)> {
    result.problems.check_results().iter().filter_map(|check_result| match &check_result.state {
        CheckState::NotApplicable(reason) => Some((check_result.check.code, reason.as_str())),
        _ => None,
    })
}
