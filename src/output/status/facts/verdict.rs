//! The verdict on a cluster, and on pasted text.

use rce_analysis::paste::PasteResult;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::{CheckState, Severity};
use rce_diagnosis::checks::{CheckResult, RequiredReplies};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// At least one check fires; the worst severity.
    Firing(Severity),
    /// No check fires, and enough nodes replied to judge the cluster.
    Ok,
    /// No P1 fires, but too few nodes replied to judge the cluster.
    Unknown,
}

impl Verdict {
    /// Returns `P1`, `P2`, `P3`, `ok` or `unknown`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Firing(severity) => severity.as_str(),
            Self::Ok => "ok",
            Self::Unknown => "unknown",
        }
    }

    /// Returns a number that is higher for worse verdicts: P1, unknown, P2, P3, ok.
    pub(crate) fn rank(self) -> u8 {
        match self {
            Self::Firing(Severity::P1) => 4,
            Self::Unknown => 3,
            Self::Firing(Severity::P2) => 2,
            Self::Firing(Severity::P3) => 1,
            Self::Ok => 0,
        }
    }
}

/// Returns the verdict on a cluster. If too few nodes replied, only a P1 counts: P2 and P3 would suggest that nothing worse
/// is wrong. A capture that lacks nodes is never ok, because these nodes can have any problem.
pub fn compute_verdict(result: &PollResult) -> Verdict {
    match decide_verdict(result, is_majority_missing(result)) {
        Verdict::Ok if result.count_missing_in_capture() > 0 => Verdict::Unknown,
        verdict => verdict,
    }
}

/// Returns the verdict on pasted text. Checks that need more than the text do not count. Unlike for a live cluster, a P2 or P3 stays
/// the verdict even if the text is inconclusive, because most pasted texts are incomplete.
pub fn compute_paste_verdict(paste: &PasteResult) -> Verdict {
    match decide_verdict(&paste.result, false) {
        Verdict::Ok if paste.is_inconclusive => Verdict::Unknown,
        verdict => verdict,
    }
}

fn decide_verdict(result: &PollResult, is_inconclusive: bool) -> Verdict {
    let firing =
        result.problems.check_results().iter().filter(|it| matches!(it.state, CheckState::Firing(_)));
    match firing.map(|check_result| check_result.severity).min() {
        Some(Severity::P1) => Verdict::Firing(Severity::P1),
        _ if is_inconclusive => Verdict::Unknown,
        Some(worst) => Verdict::Firing(worst),
        None => Verdict::Ok,
    }
}

/// Whether every applicable check that needs replies from a majority of the voting primaries is unknown.
fn is_majority_missing(result: &PollResult) -> bool {
    list_majority_checks(result)
        .all(|it| matches!(it.state, CheckState::Unknown(_) | CheckState::NotApplicable(_)))
}

/// The results of the checks that need replies from a majority of the voting primaries.
pub(in crate::status) fn list_majority_checks(result: &PollResult) -> impl Iterator<Item = &CheckResult> {
    result.problems.check_results().iter().filter(|it| it.check.required_replies == RequiredReplies::Majority)
}

/// Returns the worst of several verdicts; unknown if there is none.
pub fn worst_verdict(verdicts: impl Iterator<Item = Verdict>) -> Verdict {
    verdicts.max_by_key(|verdict| verdict.rank()).unwrap_or(Verdict::Unknown)
}
