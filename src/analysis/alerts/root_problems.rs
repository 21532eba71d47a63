//! The P1 and P2 problems of a poll that no other problem explains. The text of an alert names those that its reader should know of.

use super::alert::AlertPlace;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Severity, Subject};
use rce_cluster::model::formats::join_first;
use rce_diagnosis::checks::Check;
use rce_diagnosis::problems::{OpenFinding, Problems};

/// The most problems that a sentence names.
const MAX_NAMED: usize = 2;

pub(super) struct RootProblem {
    pub(super) check: &'static Check,
    pub(super) severity: Severity,
    pub(super) subject: Subject,
    pub(super) place: AlertPlace,
    title: String,
}

/// Lists the problems, worst first.
pub(super) fn list_root_problems(problems: &Problems, view: &ClusterView) -> Vec<RootProblem> {
    let mut roots = Vec::new();
    for OpenFinding { result, finding, .. } in problems.list_unexplained() {
        if result.severity == Severity::P3 {
            continue;
        }

        roots.push(RootProblem {
            check: result.check,
            severity: result.severity,
            subject: finding.subject.clone(),
            place: AlertPlace::from_finding(result.check, finding, view),
            title: result.check.write_title_of_group(finding, view),
        });
    }
    roots
}

/// Names problems with their priorities, as in `P2 Failed node (10.0.0.6:6379)`. The text is empty if there are none.
pub(super) fn name_problems<'a>(problems: impl Iterator<Item = &'a RootProblem>) -> String {
    let names =
        Vec::from_iter(problems.map(|problem| format!("{} {}", problem.severity.as_str(), problem.title)));
    join_first(&names, MAX_NAMED)
}
