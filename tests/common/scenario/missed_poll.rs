//! Replays every scenario of the checks with one poll in which an affected node does not reply to the exporter. A problem that
//! lasts may then be unknown, but never clear.

use std::collections::BTreeSet;

use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::Replies;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::finding::CheckState;

use super::replay::is_repeated;

/// Number of polls for which each replay is followed, the missed one included.
const FOLLOWED_POLLS: usize = 4;

/// A problem is replayed with its first poll missing, and with its second one.
const MISSED_POLLS: usize = 2;

/// The checks whose problem begins later without its first poll. Two of them count gaps in service, and that poll shows the end of a
/// gap. Without it, this gap and the next one are a single gap. For a hit rate, that poll completes a step.
const NEED_FIRST_POLL: [&str; 3] = ["slots_flapping", "slots_interrupted", "eviction_pressure"];

/// An exporter that has missed one reply.
struct MissingExporter {
    history: History,
    node: Target,
    /// The checks that have reported the node in every poll since.
    checks: BTreeSet<&'static str>,
    polls: usize,
}

/// The exporters that accompany one scenario.
#[derive(Default)]
pub(super) struct MissedPolls {
    exporters: Vec<MissingExporter>,
    /// The problems of the previous poll, each with the number of polls in a row that have shown it.
    problems: Vec<(Problem, usize)>,
}

/// A check, and a node that it reports.
type Problem = (&'static str, Target);

impl MissedPolls {
    /// Compares the `full` result of a poll with the results of exporters that have missed a reply. `before` is the history before
    /// this poll, and `poll` analyses replies with a history.
    pub(super) fn compare(
        &mut self,
        full: &PollResult,
        before: &History,
        replies: &[Replies],
        poll: impl Fn(&[Replies], &mut History) -> PollResult,
    ) {
        let earlier = std::mem::take(&mut self.problems);
        for problem in list_problems(full) {
            let polls = earlier.iter().find(|(known, _)| *known == problem).map_or(0, |(_, polls)| *polls);
            self.problems.push((problem, polls + 1));
        }

        for exporter in &mut self.exporters {
            exporter.checks.retain(|code| {
                self.problems.iter().any(|((other, node), _)| other == code && *node == exporter.node)
            });
            exporter.polls += 1;

            let result = poll(replies, &mut exporter.history);
            exporter.assert_not_clear(&result, |_| true);
        }
        self.exporters.retain(|exporter| exporter.polls < FOLLOWED_POLLS && !exporter.checks.is_empty());

        for node in self.choose_nodes() {
            let of_node = Vec::from_iter(self.problems.iter().filter(|((_, other), _)| *other == node));
            let lasting =
                of_node.iter().filter(|((code, _), polls)| *polls > 1 || !NEED_FIRST_POLL.contains(code));
            let checks = lasting.map(|((code, _), _)| *code).collect();
            let mut exporter = MissingExporter { history: before.clone(), node, checks, polls: 1 };

            let result = poll(&drop_reply(replies, &exporter.node), &mut exporter.history);
            // Without seeds, a server that no other node lists is known only while it replies.
            if result.view.members.len() < full.view.members.len() {
                continue;
            }

            // Nothing shows a problem that begins in the missed poll.
            exporter.assert_not_clear(&result, |code| {
                of_node.iter().any(|((other, _), polls)| *other == code && *polls > 1)
            });
            self.exporters.push(exporter);
        }
    }

    /// One node of each check whose problem is new enough.
    fn choose_nodes(&self) -> BTreeSet<Target> {
        let mut new = Vec::from_iter(self.problems.iter().filter(|(_, polls)| *polls <= MISSED_POLLS));
        new.dedup_by_key(|((code, _), _)| *code);
        new.into_iter().map(|((_, node), _)| node.clone()).collect()
    }
}

impl MissingExporter {
    fn assert_not_clear(&self, result: &PollResult, is_lasting: impl Fn(&str) -> bool) {
        let results = result.problems.check_results().iter().filter(|it| it.state == CheckState::Clear);
        let clear = Vec::from_iter(
            results.map(|it| it.check.code).filter(|code| self.checks.contains(code) && is_lasting(code)),
        );

        assert!(
            clear.is_empty(),
            "{clear:?} clear, {} polls after one without a reply of {}",
            self.polls - 1,
            self.node
        );
    }
}

/// The nodes that findings name and that have replied, in the order of the checks. The owners stand for a shard.
fn list_problems(result: &PollResult) -> Vec<Problem> {
    let mut problems = Vec::new();
    for check_result in result.problems.check_results() {
        for finding in check_result.state.findings().iter().filter(|finding| !is_repeated(finding)) {
            let subject = &finding.subject;
            for member in result.view.members.iter().filter(|member| can_miss_a_poll(member)) {
                let is_owner = member.owns_slots() && subject.shard.as_ref() == Some(&member.shard);
                let is_affected =
                    subject.nodes.contains(&member.label) || (subject.nodes.is_empty() && is_owner);
                if is_affected && let Some(snapshot) = &member.snapshot {
                    problems.push((check_result.check.code, snapshot.target.clone()));
                }
            }
        }
    }
    problems
}

/// Whether a node can miss a poll without a change of the diagnosis. A silent node that its peers flag as FAIL is a failed node. If
/// a second server has the id of the node, that server would reply in its place.
fn can_miss_a_poll(member: &Member) -> bool {
    member.is_up() && !member.is_failed && member.duplicate.is_none()
}

fn drop_reply(replies: &[Replies], node: &Target) -> Vec<Replies> {
    let mut replies = replies.to_vec();
    for missed in replies.iter_mut().filter(|it| it.target == *node) {
        let error = QueryError::Timeout { during: "reading the replies", after_ms: 2000 };
        *missed = Replies::from_error(node.clone(), missed.queried_at, missed.duration, error);
    }
    replies
}
