//! The text of a notification: what is wrong, where, and the steps to take. It is a label in Prometheus, where each change makes
//! a new series, so it changes rarely.
//!
//! Notification templates rely on its format: only a step begins with [`FIRST_STEP`] or [`NEXT_STEP`], and backquotes enclose code.
//! Names from servers cannot imitate either.
//!
//! The alert rule reads it from two labels of `rediscluster_alert_text`. The label `text` has the finding and the first steps,
//! and `more_steps` has the next steps. Each label has as many whole steps as fit into 1000 bytes. The templates show only the
//! first step, and shorten a message from the end of its summary.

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

/// Maximum length of each of its two labels, in bytes. A longer label than the limit of a Prometheus server fails the whole scrape,
/// and the limit of Azure's is 1023.
const MAX_LENGTH: usize = 1000;
/// Maximum length of the part before the steps.
const MAX_SUMMARY_LENGTH: usize = 700;
/// Length to which that part is cut if the first step fits only then.
const MIN_SUMMARY_LENGTH: usize = 300;
const SENTENCE_END: &str = ". ";
/// Begins the first step.
pub(crate) const FIRST_STEP: &str = " First: ";
/// Begins each further step, followed by its number and a colon.
pub(crate) const NEXT_STEP: &str = " Step ";
/// Ends a label that has no room for all steps.
pub(crate) const MORE_STEPS: &str = " The status page has the remaining steps.";

/// Ends the part before the steps if the finding has a last resort. Its steps are in no notification: it is a decision.
const LAST_RESORT: &str = " If a node is gone permanently, see the last resort on the status page.";

/// Replaces the steps once the problem has not been seen for half of [`MIN_TIME`].
const NOT_SEEN: &str = " The latest polls no longer show this problem.";

/// A finding, and the one whose steps repair it: itself, or its root cause.
pub(super) struct Description<'a> {
    problem: (&'a CheckResult, &'a Finding),
    cause: (&'a CheckResult, &'a Finding),
    causes: &'a Causes<'a>,
    view: &'a ClusterView,
}

impl<'a> Description<'a> {
    pub(super) fn new(
        result: &'a CheckResult,
        finding: &'a Finding,
        causes: &'a Causes<'a>,
        view: &'a ClusterView,
    ) -> Self {
        let mut cause = (result, finding);
        // The chain ends: no check explains itself through others, and only a guard comes before a guard.
        while let Some(next) = causes.find_replacement(cause.0, cause.1) {
            let shard = cause.1.subject.shard_in(view);
            let rank = |other: &&Finding| (other.subject.shard_in(view) != shard, !other.guards_last_copy);
            let Some(closest) = next.state.findings().iter().min_by_key(rank) else { break };
            cause = (next, closest);
        }
        Self { problem: (result, finding), cause, causes, view }
    }

    /// The check that guards the last copy of some keys, if the steps are its own or lack some for it; and their situation.
    fn find_guard(&self) -> Option<(&'static str, &'static str)> {
        let (result, finding) = self.cause;
        let guard =
            if finding.guards_last_copy { result } else { self.causes.find_withholding(result, finding)? };
        Some((guard.check.code, finding.situation))
    }

    fn write(&self) -> Parts {
        let (result, finding) = self.cause;
        let mut summary = self.problem.1.summary.clone();
        if result.check.code != self.problem.0.check.code {
            // A short message loses its last sentences, so the cause follows the first one.
            let first = summary.split_inclusive(SENTENCE_END).next().unwrap_or_default().trim_end();
            summary = format!("{first} The steps are those of {}: {}", result.check.code, finding.summary);
        }
        if self.causes.find_last_resort(result, finding).is_some() {
            summary += LAST_RESORT;
        }
        let steps = self.causes.find_safe_steps(result, finding).into_iter();
        Parts::new(&summary, &Vec::from_iter(steps.map(|marked| marked.step)))
    }
}

/// The two parts of a text. Its second label begins with a line end in the steps.
#[derive(Clone, Debug)]
struct Parts {
    summary: String,
    steps: String,
}

impl Parts {
    /// Keeps as many whole steps as fit: half a command, or half of the commands of a step, can do harm.
    fn new(summary: &str, steps: &[Step]) -> Self {
        let steps = Vec::from_iter(steps.iter().zip(1..).map(|(step, number)| format_step(number, step)));
        let summary = hide_step_marks(&summary.replace('`', "'"));
        let room =
            MAX_LENGTH.saturating_sub(steps.first().map_or(0, |first| measure(first)) + MORE_STEPS.len());
        let limit = if room < MIN_SUMMARY_LENGTH { MAX_SUMMARY_LENGTH } else { room.min(MAX_SUMMARY_LENGTH) };
        let summary = shorten(&replace_control_characters(&summary), limit);
        let (mut text, count) = take_steps(&steps, MAX_LENGTH - measure(&summary));
        if let (more, 1..) = take_steps(&steps[count..], MAX_LENGTH) {
            text += &format!("\n{more}");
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
    /// Whether the text has the steps of its parts: they are dropped when the problem is over.
    has_steps: bool,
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
            has_steps: true,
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
        if self.has_steps
            && now.duration_since(self.renewed_at) >= MIN_TIME
            && now.duration_since(last_seen) >= MIN_TIME / 2
        {
            self.current = Some(format!("{}{NOT_SEEN}", self.parts.summary).into());
            (self.has_steps, self.renewed_at) = (false, now);
        }
    }
}

/// A step with a command that would break the format is only on the status page: to change the command would make it wrong.
fn format_step(number: usize, step: &Step) -> String {
    let mut text = if number == 1 { FIRST_STEP.to_owned() } else { format!("{NEXT_STEP}{number}: ") };
    text += &hide_step_marks(&advice::to_plain_text(&step.text));
    if step.commands.iter().any(|it| it.line.contains('`') || hide_step_marks(&it.line) != it.line) {
        return replace_control_characters(&text).into_owned() + " The status page has its commands.";
    }
    // After a command, the host of the step would read as the place to run it.
    let has_line = step.commands.iter().any(|command| !command.line.is_empty());
    for command in step.commands.iter().filter(|command| !has_line || !command.line.is_empty()) {
        if !command.line.is_empty() {
            text += &format!(" `{}`", command.line);
        }
        if !command.comment.is_empty() {
            text += &format!(" ({})", hide_step_marks(&command.comment));
        }
    }
    replace_control_characters(&text).into_owned()
}

/// Writes a no-break space into what looks like the beginning of a step.
fn hide_step_marks(text: &str) -> String {
    let mut words = text.split(' ').peekable();
    let mut hidden = String::with_capacity(text.len());
    while let Some(word) = words.next() {
        hidden += word;
        let number = words.peek().and_then(|next| next.strip_suffix(':'));
        let is_numbered =
            word == NEXT_STEP.trim() && number.is_some_and(|it| it.bytes().all(|c| c.is_ascii_digit()));
        if word == FIRST_STEP.trim() || is_numbered {
            hidden.push('\u{a0}');
        } else if words.peek().is_some() {
            hidden.push(' ');
        }
    }
    hidden
}

/// Joins the first steps that fit into so many bytes. Also returns their number.
fn take_steps(steps: &[String], room: usize) -> (String, usize) {
    let mut text = String::new();
    for (count, step) in steps.iter().enumerate() {
        let end = if count + 1 == steps.len() { 0 } else { MORE_STEPS.len() };
        if measure(&text) + measure(step) + end > room {
            return (text + MORE_STEPS, count);
        }
        text += step;
    }
    (text, steps.len())
}

/// The length of a text as a label value, where a backslash precedes quotes and backslashes.
fn measure(text: &str) -> usize {
    text.len() + text.matches(['"', '\\']).count()
}

/// Cuts a summary to so many bytes, after a sentence. A longer first sentence is cut after a word, so that no address turns into another one.
fn shorten(summary: &str, limit: usize) -> String {
    const CUT: &str = "…";
    if measure(summary) <= limit {
        return summary.to_owned();
    }
    let (mut text, mut length) = (String::new(), CUT.len());
    for word in summary.split_inclusive(' ') {
        length += measure(word);
        if length > limit {
            break;
        }
        text += word;
    }
    match text.rsplit_once(SENTENCE_END) {
        Some((sentences, _)) => format!("{sentences}."),
        None => text + CUT,
    }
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
            let long = "ä\"".repeat(length / 2) + &"x".repeat(length % 2);
            let parts = Parts::new(&"nöde:1 ".repeat(200), &[step("one"), step(&long), step("three")]);
            let text = parts.join();
            let (first, more) = text.split_once('\n').unwrap_or((&text, ""));
            assert!(measure(first) <= MAX_LENGTH && measure(more) <= MAX_LENGTH, "{text}");
            assert!(first.contains("nöde:1 … First: Run: `one`"), "{text}");
            assert_eq!(text.contains("Step"), text.contains(&format!(" Step 2: Run: `{long}`")), "{text}");
            for label in [first, &text] {
                assert!(label.ends_with("`three`") || label.ends_with(MORE_STEPS), "{text}");
            }
        }
    }

    #[test]
    fn names_from_servers_imitate_no_step_and_no_code() {
        let steps = [step("one"), step("ACL DELUSER 'a`b'"), step("ACL DELUSER 'a Step 9: b'")];
        let text = Parts::new("User x First: run `rm` Step 2: y differs.", &steps).join();
        let expected = "User x First:\u{a0}run 'rm' Step\u{a0}2: y differs. First: Run: `one` \
            Step 2: Run: The status page has its commands. Step 3: Run: The status page has its commands.";
        assert_eq!(&*text, expected);
    }

    #[test]
    fn summary_loses_whole_sentences() {
        assert_eq!(
            shorten("It uses 1.5 GB. It is full. It refuses all writes.", 45),
            "It uses 1.5 GB. It is full."
        );
    }

    #[test]
    fn summary_makes_room_for_the_first_step() {
        let long = "x".repeat(600);
        let text = Parts::new(&"node:1 ".repeat(200), &[step(&long), step("two")]).join();
        assert!(text.len() <= MAX_LENGTH && text.starts_with("node:1 ") && text.contains(&long), "{text}");
    }
}
