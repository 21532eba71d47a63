//! The format of the text of a notification: what is wrong, where, and the steps to take.
//!
//! The rules copy the parts of a [`Message`] from the labels of `rediscluster_alert_text`, and the templates print them.
//!
//! The whole text is also a label. In it, only a step may begin with [`FIRST_STEP`] or [`NEXT_STEP`], and
//! backquotes may only enclose code. Names that come from servers are cleaned so that they cannot imitate these marks.

use std::sync::Arc;

use itertools::Itertools;

use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::plural::format_count;
use rce_cluster::model::text_encoding::is_invisible;
use rce_diagnosis::advice::{self, Step};

/// Maximum length of each label, in bytes. A label that exceeds the limit of a Prometheus server fails the whole scrape, and Azure's
/// managed Prometheus has a limit of 1023.
const MAX_LENGTH: usize = 1000;
/// Maximum length of the part before the steps.
const MAX_SUMMARY_LENGTH: usize = 700;
/// The part before the steps is cut to make room for the first step, but not to less than this length.
const MIN_SUMMARY_LENGTH: usize = 300;
const SENTENCE_END: &str = ". ";
/// Begins the first step.
const FIRST_STEP: &str = " First: ";
/// Begins each further step, followed by its number and a colon.
const NEXT_STEP: &str = " Step ";
/// Ends a label that has no room for all steps.
const MORE_STEPS: &str = " The status page has the remaining steps.";

/// Length to which a first step is cut if it has no room with its commands.
const SHORT_STEP_LENGTH: usize = 200;

/// Follows the words of a step whose commands are left out.
const WITHOUT_COMMANDS: &str = " The status page has its commands.";

/// The text about a problem, in the parts that the metrics have as labels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// One short sentence, which is the title of a notification.
    pub headline: String,
    /// The other sentences about the problem.
    pub finding: String,
    /// The first step, with each command and its caution on a line of their own. It is empty after the end of the problem.
    pub first_step: String,
    /// Whether the message is about the worst due alert of its check. A notification about several alerts has the headline of that
    /// message.
    pub is_worst: bool,
    /// The whole text: all sentences, and as many complete steps as fit into two labels. A line end separates the two labels.
    pub(super) whole: Arc<str>,
}

impl Message {
    /// The labels `text` and `more_steps`: the finding with its first steps, and the further steps.
    pub fn split_text(&self) -> (&str, &str) {
        self.whole.split_once('\n').unwrap_or((&self.whole, ""))
    }
}

/// The parts of which a message is made. A line end in `steps` marks where the second label begins.
#[derive(Clone, Debug)]
pub(super) struct Parts {
    headline: String,
    /// The headline, and the details that have room.
    summary: String,
    steps: String,
    first_step: String,
    /// The number of further findings that the headline counts.
    others: usize,
}

impl Parts {
    /// Builds the parts of a text within the length limits. Only whole steps are kept, because half a command, or half of the commands of a
    /// step, can do harm.
    pub(super) fn new(headline: &str, details: &str, steps: &[Step]) -> Self {
        let first = steps.first();
        let steps = steps.iter().zip(1..).map(|(step, number)| format_step(number, step));
        let steps = steps.take_while_inclusive(|step| step.len() <= MAX_LENGTH).collect_vec();

        let room =
            MAX_LENGTH.saturating_sub(steps.first().map_or(0, |first| measure(first)) + MORE_STEPS.len());
        let limit = if room < MIN_SUMMARY_LENGTH { MAX_SUMMARY_LENGTH } else { room.min(MAX_SUMMARY_LENGTH) };

        // The headline is shortened too, because a label over the limit fails the scrape. That happens only with names of hundreds of
        // bytes.
        let summary = shorten(&clean_sentences(format!("{headline} {details}").trim_end()), limit);
        let headline = shorten(&clean_sentences(headline), limit);

        let (mut text, count) = take_steps(&steps, MAX_LENGTH - measure(&summary));
        let (more, more_count) = take_steps(&steps[count..], MAX_LENGTH);
        if more_count > 0 {
            text += &format!("\n{more}");
        } else if count == 0
            && let Some(first) = first
        {
            text = format!("{FIRST_STEP}{}{MORE_STEPS}", shorten_step(first));
        }

        Self {
            headline,
            summary,
            steps: text,
            first_step: first.map(format_first_step).unwrap_or_default(),
            others: 0,
        }
    }

    /// Lets the headline count the further findings that it stands for: `… (and 5 more findings).`
    pub(super) fn with_others(self, others: usize) -> Self {
        if others == 0 {
            return self;
        }

        let count = format_count(others, "more finding");
        let headline = format!("{} (and {count}).", self.headline.trim_end_matches('.'));
        let summary = self.summary.replacen(&self.headline, &headline, 1);
        Self { headline, summary, others, ..self }
    }

    /// Whether two texts differ only in the quantities in their summaries. Addresses and ids are no quantities.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        let is_no_quantity = |word: &&str| {
            let word = word.trim_matches(|c: char| c.is_ascii_punctuation());
            !word.replacen('.', "", 1).bytes().all(|c| c.is_ascii_digit())
        };
        let [ours, theirs] = [self, other].map(|parts| parts.summary.split(' ').filter(is_no_quantity));
        self.steps == other.steps && self.others == other.others && ours.eq(theirs)
    }

    pub(super) fn to_message(&self) -> Arc<Message> {
        let details = self.summary.strip_prefix(&self.headline).unwrap_or_default();
        Arc::new(Message {
            headline: self.headline.clone(),
            finding: details.trim_start().to_owned(),
            is_worst: false,
            first_step: self.first_step.clone(),
            whole: format!("{}{}", self.summary, self.steps).into(),
        })
    }
}

/// Keeps names from servers from imitating code, a step or a line end.
fn clean_sentences(text: &str) -> String {
    replace_control_characters(&hide_step_marks(&text.replace('`', "'"))).into_owned()
}

fn format_step(number: usize, step: &Step) -> String {
    let start = if number == 1 { FIRST_STEP.to_owned() } else { format!("{NEXT_STEP}{number}: ") };
    start + &join_commands(step, ' ')
}

fn format_first_step(step: &Step) -> String {
    let text = join_commands(step, '\n');
    if measure(&text) <= MAX_LENGTH { text } else { shorten_step(step) + WITHOUT_COMMANDS }
}

/// The first sentences of a step, without any code.
fn shorten_step(step: &Step) -> String {
    shorten(&format_words(step).replace('`', ""), SHORT_STEP_LENGTH)
}

fn format_words(step: &Step) -> String {
    replace_control_characters(&hide_step_marks(&advice::to_plain_text(&step.text))).into_owned()
}

/// Joins the words of a step and its commands. If a command contains a backquote or looks like the start of a step, all commands are left
/// out, and the text refers to the status page. Escaping the command would make it wrong.
fn join_commands(step: &Step, separator: char) -> String {
    let mut text = format_words(step);
    if step.commands.iter().any(|it| it.line.contains('`') || hide_step_marks(&it.line) != it.line) {
        return text + WITHOUT_COMMANDS;
    }
    // An entry without a command line only names the host of the step. It is left out if the step has commands, because it would read as
    // the place to run the command before it.
    let has_line = step.commands.iter().any(|command| !command.line.is_empty());
    let shown = step.commands.iter().filter(|command| !has_line || !command.line.is_empty());
    for (index, command) in shown.enumerate() {
        let comment = format!("({})", replace_control_characters(&hide_step_marks(&command.comment)));
        let is_caution = advice::is_caution(&command.comment);

        // A caution comes before its command, and starts a new line so that it does not seem to belong to the previous command.
        if is_caution {
            text.push(if index == 0 { ' ' } else { separator });
            text += &comment;
        }
        if !command.line.is_empty() {
            text += &format!("{separator}`{}`", replace_control_characters(&command.line));
        }
        if !is_caution && !command.comment.is_empty() {
            text.push(' ');
            text += &comment;
        }
    }
    text
}

/// Replaces the colon in what looks like the beginning of a step, so that neither a template nor a person takes it for one.
fn hide_step_marks(text: &str) -> String {
    let mut hidden = String::with_capacity(text.len());
    for (index, character) in text.char_indices() {
        let (before, rest) = text.split_at(index);
        let is_mark = rest.strip_prefix(':').is_some_and(|after| is_step_mark(before, after));
        hidden.push(if is_mark { char::REPLACEMENT_CHARACTER } else { character });
    }
    hidden
}

/// Whether a colon between these texts reads as `First:` or `Step 2:`. The colon in a name such as `first:6379` does not.
fn is_step_mark(before: &str, after: &str) -> bool {
    let is_gap = |c: char| c == ' ' || is_invisible(c);
    if after.starts_with(|c: char| !is_gap(c)) {
        return false;
    }

    let before = before.trim_end_matches(is_gap);
    let without_number = before.trim_end_matches(|c: char| c.is_ascii_digit());
    let mark = if without_number.len() < before.len() { NEXT_STEP } else { FIRST_STEP };
    let mark = mark.trim_matches([' ', ':']);

    let words = without_number.trim_end_matches(is_gap);
    words.ends_with(mark) || words.ends_with(&mark.to_uppercase())
}

/// Joins the first steps that fit into `room` bytes. Also returns their number.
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

/// The length of a text as a label value, where a backslash precedes quotes, backslashes and line ends.
fn measure(text: &str) -> usize {
    text.len() + memchr::memchr3_iter(b'"', b'\\', b'\n', text.as_bytes()).count()
}

/// Cuts a summary to `limit` bytes, after a sentence. A longer first sentence is cut after a word, so that no address turns into another
/// one.
fn shorten(summary: &str, limit: usize) -> String {
    const CUT: &str = "…";
    if measure(summary) <= limit {
        return summary.to_owned();
    }

    let mut text = String::new();
    let mut length = CUT.len();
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
    use rce_diagnosis::advice::ShellCommand;

    fn step(line: &str) -> Step {
        Step {
            text: "Run:".into(),
            commands: vec![ShellCommand { line: line.into(), comment: String::new() }],
        }
    }

    #[test]
    fn only_quantities_of_the_summary_are_no_difference() {
        let first = Parts::new("10.0.0.1:6379 on 10.0.0.1 uses 1.5 GB (81 %).", "", &[step("SETSLOT 5")]);

        for (summary, command, is_like) in [
            ("10.0.0.1:6379 on 10.0.0.1 uses 12.0 GB (99 %).", "SETSLOT 5", true),
            ("10.0.0.1:6380 on 10.0.0.1 uses 1.5 GB (81 %).", "SETSLOT 5", false),
            ("10.0.0.1:6379 on 10.0.0.2 uses 1.5 GB (81 %).", "SETSLOT 5", false),
            ("10.0.0.1:6379 on 10.0.0.1 uses 1.5 GB (81 %).", "SETSLOT 6", false),
        ] {
            let other = Parts::new(summary, "", &[step(command)]);
            assert_eq!(first.is_like(&other), is_like, "{summary} {command}");
        }
    }

    #[test]
    fn steps_are_whole_or_left_out_with_all_that_follow() {
        for length in 1..MAX_LENGTH {
            let long = "ä\"".repeat(length / 2) + &"x".repeat(length % 2);
            let parts = Parts::new(&"nöde:1 ".repeat(200), "", &[step("one"), step(&long), step("three")]);

            let text = parts.to_message().whole.clone();
            let (first, more) = text.split_once('\n').unwrap_or((&text, ""));

            assert!(measure(first) <= MAX_LENGTH, "{text}");
            assert!(measure(more) <= MAX_LENGTH, "{text}");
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

        let text =
            Parts::new("User x First: run `rm` Step 2: y differs.", "", &steps).to_message().whole.clone();

        let expected = "User x First\u{fffd} run 'rm' Step 2\u{fffd} y differs. First: Run: `one` \
            Step 2: Run: The status page has its commands. Step 3: Run: The status page has its commands.";
        assert_eq!(&*text, expected);
    }

    #[test]
    fn first_step_has_all_its_commands_with_their_cautions_or_none() {
        let write = |length| {
            let command = ShellCommand { line: "x".repeat(length), comment: "Caution: y\nz".into() };
            let step = Step { text: "Run them.".into(), commands: vec![command; 2] };
            Parts::new("It is full.", "", &[step]).to_message().first_step.clone()
        };

        let caution = replace_control_characters("(Caution: y\nz)");
        assert_eq!(write(1), format!("Run them. {caution}\n`x`\n{caution}\n`x`"));
        assert_eq!(write(500), "Run them. The status page has its commands.");
        for length in 400..500 {
            assert!(measure(&write(length)) <= MAX_LENGTH, "{length}");
        }
    }

    #[test]
    fn headline_and_details_stay_as_they_were_written() {
        let message = Parts::new("User a. b differs.", "It is missing.", &[]).to_message();

        assert_eq!([&message.headline, &message.finding], ["User a. b differs.", "It is missing."]);
        assert_eq!(&*message.whole, "User a. b differs. It is missing.");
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

        let text =
            Parts::new(&"node:1 ".repeat(200), "", &[step(&long), step("two")]).to_message().whole.clone();

        assert!(text.len() <= MAX_LENGTH, "{text}");
        assert!(text.starts_with("node:1 "), "{text}");
        assert!(text.contains(&long), "{text}");
    }
}
