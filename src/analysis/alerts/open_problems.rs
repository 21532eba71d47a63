//! The problems that the dashboards list: one for each firing check, also before its alert is due. Their texts are labels, and so
//! change about as rarely as those of the alerts.

use std::collections::BTreeMap;
use std::iter::once;
use std::sync::Arc;

use super::description::{Description, TextSources};
use super::steady_text::SteadyText;
use super::text_format::{Message, Parts};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::advice::Step;
use rce_diagnosis::problems::OpenFinding;

/// A firing check, described by one of its findings.
#[derive(Clone, Debug)]
pub struct OpenProblem {
    pub check: &'static str,
    pub severity: Severity,
    /// Sorts the problems: `01` is the first cause, and `01.02` is its second consequence.
    pub position: String,
    /// The label of the node; empty unless the finding concerns exactly one node.
    pub node: Arc<str>,
    /// The beginning of the oldest finding of the check.
    pub since: MonotonicTime,
    pub message: Arc<Message>,
}

/// The last text of each check. A text is kept after its finding has closed, so that a flapping problem makes few series.
#[derive(Clone, Debug, Default)]
pub(super) struct ProblemTexts(BTreeMap<&'static str, (Topic, SteadyText)>);

/// The facts that determine the steps of a text. If one of them changes, the text is rewritten at once.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Topic {
    subject: String,
    situation: &'static str,
    cause: &'static str,
    guard: Option<(&'static str, &'static str)>,
}

impl ProblemTexts {
    /// Returns the problems in the order of the status page: the worst cause, its consequences, and then the next cause.
    pub(super) fn update(&mut self, poll: &TextSources<'_>) -> Vec<OpenProblem> {
        let mut problems = Vec::new();
        for (cause, number) in poll.problems.list_root_causes().into_iter().zip(1..) {
            for (index, result) in once(cause.check_result).chain(cause.consequences).enumerate() {
                let findings = poll.problems.list_consequences_last(result.check);
                let Some(worst) = findings.first() else { continue };

                let since = findings.iter().map(|open| open.since).fold(worst.since, MonotonicTime::min);
                problems.push(OpenProblem {
                    check: result.check.code,
                    severity: result.severity,
                    position: if index == 0 {
                        format!("{number:02}")
                    } else {
                        format!("{number:02}.{index:02}")
                    },
                    node: if let [node] = &worst.finding.subject.nodes[..] {
                        Arc::clone(node)
                    } else {
                        Arc::default()
                    },
                    since,
                    message: self.renew(*worst, since, poll),
                });
            }
        }
        problems
    }

    fn renew(
        &mut self,
        worst: OpenFinding<'_>,
        since: MonotonicTime,
        poll: &TextSources<'_>,
    ) -> Arc<Message> {
        let OpenFinding { result, finding, .. } = worst;
        let description = Description::new(worst, poll);
        let topic = Topic {
            subject: finding.subject.key(),
            situation: finding.situation,
            cause: description.cause.result.check.code,
            guard: description.find_guard(),
        };

        let known = self.0.remove(result.check.code).filter(|(known, _)| *known == topic);
        let known = known.map(|(_, text)| text);
        let write = || write_text(&description);
        let text = SteadyText::renew(known, result.severity, since, poll.view.polled_at, write);

        let message = Arc::clone(&text.message);
        self.0.insert(result.check.code, (topic, text));
        message
    }
}

/// Writes the text of a problem. That of a consequence only refers to the steps of its cause.
fn write_text(description: &Description<'_>) -> Parts {
    let Description { problem, cause, poll } = description;
    let check = problem.result.check;

    if !problem.is_consequence() || !description.has_other_cause() {
        let unexplained = poll.problems.list_findings_of(check).filter(|open| !open.is_consequence());
        let (_, timeless) = description.write(false);
        return timeless.with_others(unexplained.count().saturating_sub(1));
    }

    // A check of the same value with a lower limit has the same headline as its cause. Its title is shown instead.
    let headline = if problem.finding.headline == cause.finding.headline {
        check.write_title(problem.finding, poll.view) + "."
    } else {
        problem.finding.headline.clone()
    };
    let text = format!("Follow the steps of {}.", cause.result.check.code);
    Parts::new(&headline, "", &[Step { text, commands: Vec::new() }])
}
