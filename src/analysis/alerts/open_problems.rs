//! The problems that the dashboards list: one for each firing check, also before its alert is due. Their texts are labels, and so
//! change about as rarely as those of the alerts.

use std::collections::BTreeMap;
use std::iter::once;
use std::sync::Arc;
use std::time::Duration;

use super::description::{Description, TextSources};
use super::text::{MAX_AGE, MIN_TIME};
use super::text_format::{Message, Parts};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::advice::Step;
use rce_diagnosis::problems::OpenFinding;

/// For how long after the start of a problem its text is rewritten even if only its numbers have changed. The first numbers are only just
/// beyond their limits, and would understate the problem.
pub(super) const NEW_FOR: Duration = Duration::from_secs(600);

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
pub(super) struct ProblemTexts(BTreeMap<&'static str, ProblemText>);

#[derive(Clone, Debug)]
struct ProblemText {
    topic: Topic,
    parts: Parts,
    message: Arc<Message>,
    written_at: MonotonicTime,
    compared_at: MonotonicTime,
}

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
        let code = result.check.code;
        let now = poll.view.polled_at;
        let description = Description::new(worst, poll);
        let cause = description.cause.result.check.code;
        let topic = Topic {
            subject: finding.subject.key(),
            situation: finding.situation,
            cause,
            guard: description.find_guard(),
        };

        let known = self.0.get_mut(code).filter(|known| known.topic == topic);
        if let Some(known) = known.as_ref().filter(|it| now.duration_since(it.compared_at) < MIN_TIME) {
            return Arc::clone(&known.message);
        }

        let parts = if !worst.is_consequence() || cause == code {
            let unexplained = poll.problems.list_findings_of(result.check).filter(|it| !it.is_consequence());
            let others = unexplained.count().saturating_sub(1);
            let (_, timeless) = description.write(false);
            timeless.with_others(others)
        } else {
            // A check of the same value with a lower limit has the same headline as its cause. Its title is shown instead.
            let is_repeated = finding.headline == description.cause.finding.headline;
            let summary = if is_repeated {
                &(result.check.write_title(finding, poll.view) + ".")
            } else {
                &finding.headline
            };
            Parts::new(
                summary,
                "",
                &[Step { text: format!("Follow the steps of {cause}."), commands: Vec::new() }],
            )
        };

        let is_settled = result.severity != Severity::P1 && now.duration_since(since) >= NEW_FOR;
        if let Some(known) = known
            && is_settled
            && now.duration_since(known.written_at) < MAX_AGE
            && known.parts.is_like(&parts)
        {
            known.compared_at = now;
            return Arc::clone(&known.message);
        }

        let message = parts.to_message();
        self.0.insert(
            code,
            ProblemText { topic, parts, message: Arc::clone(&message), written_at: now, compared_at: now },
        );
        message
    }
}
