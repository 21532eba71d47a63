//! The text of a notification: what is wrong, where, and the steps to take. It is a label in Prometheus, where each change makes
//! a new series, so it changes rarely.

use std::sync::Arc;
use std::time::Duration;

use crate::advice::{self, Causes, Step};
use crate::checks::CheckResult;
use crate::model::cluster_view::ClusterView;
use crate::model::control_characters::replace_control_characters;
use crate::model::finding::{Finding, Severity};
use crate::model::time::MonotonicTime;

/// Shortest time between two changes of a text.
const MIN_TIME: Duration = Duration::from_secs(60);

/// Time after which other quantities are worth a new text. For a P1 they always are.
const MAX_AGE: Duration = Duration::from_secs(3600);

/// Maximum length in bytes. Mimir rejects label values of more than 2048.
const MAX_LENGTH: usize = 2000;

/// Maximum length of the part before the steps.
const MAX_SUMMARY_LENGTH: usize = 700;

/// Ends a text that has no room for all steps.
const MORE_STEPS: &str = " The status page has the remaining steps.";

/// Replaces the steps once the problem has not been seen for half of [`MIN_TIME`].
const NOT_SEEN: &str = " The latest polls no longer show this problem.";

/// A finding, and the one whose steps repair it: itself, or its root cause.
pub(super) struct Description<'a> {
    problem: (&'a CheckResult, &'a Finding),
    cause: (&'a CheckResult, &'a Finding),
    view: &'a ClusterView,
}

impl<'a> Description<'a> {
    pub(super) fn new(
        result: &'a CheckResult,
        finding: &'a Finding,
        causes: &Causes<'a>,
        view: &'a ClusterView,
    ) -> Self {
        let mut cause = (result, finding);
        // The chain ends: no check explains itself through others, and only a guard comes before a guard.
        while let Some(next) = causes.find(cause.0, cause.1) {
            let shard = cause.1.subject.shard_in(view);
            let rank = |other: &&Finding| (other.subject.shard_in(view) != shard, !other.guards_last_copy);
            let Some(closest) = next.state.findings().iter().min_by_key(rank) else { break };
            cause = (next, closest);
        }
        Self { problem: (result, finding), cause, view }
    }

    /// Check and situation of the steps, if they guard the last copy of some keys.
    fn find_guard(&self) -> Option<(&'static str, &'static str)> {
        let (result, finding) = self.cause;
        finding.guards_last_copy.then_some((result.check.code, finding.situation))
    }

    fn write(&self) -> Parts {
        let (result, finding) = self.cause;
        let mut summary = self.problem.1.summary.clone();
        if result.check.code != self.problem.0.check.code {
            summary += &format!(" The steps are those of {}: {}", result.check.code, finding.summary);
        }
        Parts::new(&summary, &advice::find_steps(result, finding, self.view))
    }
}

/// The two parts of a text, which fit into [`MAX_LENGTH`] together.
#[derive(Clone, Debug)]
struct Parts {
    summary: String,
    steps: String,
}

impl Parts {
    /// Keeps as many whole steps as fit: half a command, or half of the commands of a step, can do harm.
    fn new(summary: &str, steps: &[Step]) -> Self {
        let summary = shorten(&replace_control_characters(summary));
        let mut text = String::new();
        for (index, step) in steps.iter().enumerate() {
            let step = format_step(index + 1, step);
            if summary.len() + text.len() + step.len() + MORE_STEPS.len() > MAX_LENGTH {
                text += MORE_STEPS;
                break;
            }
            text += &step;
        }
        Self { summary, steps: text }
    }

    /// Whether they differ in nothing but quantities in the summary. Addresses and ids are no quantities.
    fn is_like(&self, other: &Self) -> bool {
        let is_no_quantity = |word: &&str| {
            let word = word.trim_matches(|c: char| c.is_ascii_punctuation());
            !word.replacen('.', "", 1).bytes().all(|c| c.is_ascii_digit())
        };
        let [ours, theirs] = [self, other].map(|parts| parts.summary.split(' ').filter(is_no_quantity));
        self.steps == other.steps && ours.eq(theirs)
    }

    fn join(&self) -> Arc<str> {
        format!("{}{}", self.summary, self.steps).into()
    }
}

/// The text of an alert, which changes at most once a minute.
#[derive(Clone, Debug)]
pub(super) struct AlertText {
    current: Option<Arc<str>>,
    parts: Parts,
    guard: Option<(&'static str, &'static str)>,
    /// When the parts were written.
    written_at: MonotonicTime,
    /// When the text last could change.
    renewed_at: MonotonicTime,
}

impl AlertText {
    pub(super) fn new(description: &Description<'_>) -> Self {
        let (parts, now) = (description.write(), description.view.polled_at);
        Self {
            current: Some(parts.join()),
            parts,
            guard: description.find_guard(),
            written_at: now,
            renewed_at: now,
        }
    }

    pub(super) fn current(&self) -> Option<Arc<str>> {
        self.current.clone()
    }

    /// Writes the text again if it is old enough. Until then there is none if its steps might delete the last copy of some keys.
    pub(super) fn renew(&mut self, description: &Description<'_>) {
        let now = description.view.polled_at;
        if now.duration_since(self.renewed_at) < MIN_TIME {
            if description.find_guard().is_some_and(|guard| Some(guard) != self.guard) {
                self.current = None;
            }
            return;
        }
        let old = std::mem::replace(self, Self::new(description));
        let is_recent =
            description.problem.0.severity != Severity::P1 && now.duration_since(old.written_at) < MAX_AGE;
        if is_recent && old.parts.is_like(&self.parts) {
            (self.current, self.parts, self.written_at) = (Some(old.parts.join()), old.parts, old.written_at);
        }
    }

    /// Removes the steps from the text of an alert that outlasts its problem: nobody should follow them any more.
    pub(super) fn drop_steps(&mut self, last_seen: MonotonicTime, now: MonotonicTime) {
        let is_done = self.current.as_ref().is_some_and(|text| text.ends_with(NOT_SEEN));
        if !is_done
            && now.duration_since(self.renewed_at) >= MIN_TIME
            && now.duration_since(last_seen) >= MIN_TIME / 2
        {
            self.current = Some(format!("{}{NOT_SEEN}", self.parts.summary).into());
            self.renewed_at = now;
        }
    }
}

fn format_step(number: usize, step: &Step) -> String {
    let mut text = if number == 1 { " First: ".to_owned() } else { format!(" Step {number}: ") };
    text += &advice::to_plain_text(&step.text);
    for command in &step.commands {
        if !command.line.is_empty() {
            text += &format!(" `{}`", command.line);
        }
        if !command.comment.is_empty() {
            text += &format!(" ({})", command.comment);
        }
    }
    replace_control_characters(&text).into_owned()
}

/// Cuts a summary after a word, so that no address turns into another one.
fn shorten(summary: &str) -> String {
    let mut text = String::new();
    for word in summary.split_inclusive(' ') {
        if text.len() + word.len() > MAX_SUMMARY_LENGTH {
            return text + "…";
        }
        text += word;
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::advice::ShellCommand;

    fn step(line: &str) -> Step {
        Step {
            text: "Run:".into(),
            commands: vec![ShellCommand { line: line.into(), comment: String::new() }],
        }
    }

    #[test]
    fn only_quantities_of_the_summary_are_no_difference() {
        let first = Parts::new("10.0.0.1:6379 on 10.0.0.1 uses 1.5 GB (81 %).", &[step("SETSLOT 5")]);
        for (summary, command, is_like) in [
            ("10.0.0.1:6379 on 10.0.0.1 uses 12.0 GB (99 %).", "SETSLOT 5", true),
            ("10.0.0.1:6380 on 10.0.0.1 uses 1.5 GB (81 %).", "SETSLOT 5", false),
            ("10.0.0.1:6379 on 10.0.0.2 uses 1.5 GB (81 %).", "SETSLOT 5", false),
            ("10.0.0.1:6379 on 10.0.0.1 uses 1.5 GB (81 %).", "SETSLOT 6", false),
        ] {
            assert_eq!(first.is_like(&Parts::new(summary, &[step(command)])), is_like, "{summary} {command}");
        }
    }

    #[test]
    fn steps_are_whole_or_left_out_with_all_that_follow() {
        for length in 1..MAX_LENGTH {
            let long = "ä".repeat(length);
            let text = Parts::new(&"nöde:1 ".repeat(200), &[step("one"), step(&long), step("three")]).join();
            assert!(text.len() <= MAX_LENGTH && text.contains("nöde:1 … First: Run: `one`"), "{text}");
            assert_eq!(text.contains("Step"), text.contains(&format!(" Step 2: Run: `{long}`")), "{text}");
            assert!(text.ends_with("`three`") || text.ends_with(MORE_STEPS), "{text}");
        }
    }
}
