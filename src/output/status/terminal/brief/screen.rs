//! Collects the lines of the brief report, wraps them, and remembers what they leave out.

use textwrap::core::{Word, display_width};
use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};

use crate::status::terminal::lines::join_with_and;
use crate::status::terminal::style::{CYAN, PART_GAP, TextOptions};
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::plural::format_count;
use rce_diagnosis::advice::{ShellCommand, is_caution};

/// The units that a line break must not separate from the number before them.
const UNITS: [&str; 12] = ["%", "B", "kB", "MB", "GB", "µs", "ms", "s", "min", "h", "d", "UTC"];

/// What the brief report depends on besides the results.
#[derive(Clone, Debug)]
pub struct BriefOptions {
    /// The options that the brief report shares with the whole report.
    pub text: TextOptions,
    /// The number of columns. Only commands and single words can be longer.
    pub width: usize,
    /// Whether the line with the verdict may be wrapped. Scripts read it as one line.
    pub wraps_verdict: bool,
}

impl BriefOptions {
    /// The width if neither a terminal nor `COLUMNS` has one.
    pub const DEFAULT_WIDTH: usize = 100;
}

pub(super) struct Screen<'a> {
    options: &'a BriefOptions,
    lines: Vec<String>,
    /// What only the whole report has.
    pub(super) omitted: Omitted,
}

/// What the brief report leaves out. Its last line names these things.
#[derive(Default)]
pub(super) struct Omitted {
    pub(super) has_evidence: bool,
    /// Whether the brief report leaves out the steps of a problem.
    pub(super) has_steps: bool,
    pub(super) has_last_resort: bool,
    /// Whether the brief report leaves out what pasted text cannot tell.
    pub(super) has_paste_limits: bool,
    /// Whether lines of pasted text were skipped.
    pub(super) has_skipped_lines: bool,
    /// The number of checks that are unknown or do not apply.
    pub(super) checks_without_result: usize,
}

impl<'a> Screen<'a> {
    pub(super) fn new(options: &'a BriefOptions) -> Self {
        Self { options, lines: Vec::new(), omitted: Omitted::default() }
    }

    pub(super) fn style(&self) -> &'a TextOptions {
        &self.options.text
    }

    pub(super) fn width(&self) -> usize {
        self.options.width
    }

    /// Adds an empty line, unless the report is empty or already ends with one.
    pub(super) fn begin_block(&mut self) {
        if self.lines.last().is_some_and(|line| !line.is_empty()) {
            self.lines.push(String::new());
        }
    }

    /// Adds a line as it is. It must have no control characters but those of its colours.
    pub(super) fn add_line(&mut self, line: &str) {
        self.lines.push(line.trim_end().to_owned());
    }

    /// Adds a text, with its control characters replaced, and wraps it. The first line begins with `start`, and the others are indented
    /// by its width.
    pub(super) fn add_text(&mut self, start: &str, text: &str) {
        self.add_painted(start, &replace_control_characters(text));
    }

    /// Adds a remark, with its control characters replaced. If it is wrapped, the further lines are indented.
    pub(super) fn add_note(&mut self, text: &str) {
        self.add_hanging("", "  ", &replace_control_characters(text));
    }

    /// As [`Self::add_text`], for text with colours, whose other control characters are replaced already.
    pub(super) fn add_painted(&mut self, start: &str, text: &str) {
        self.add_hanging(start, &" ".repeat(display_width(start)), text);
    }

    /// Adds a text and wraps it. The first line begins with `start`, and the others with `indent`.
    pub(super) fn add_hanging(&mut self, start: &str, indent: &str, text: &str) {
        let options = Options::new(self.width())
            .initial_indent(start)
            .subsequent_indent(indent)
            .break_words(false)
            .word_splitter(WordSplitter::NoHyphenation)
            .word_separator(WordSeparator::Custom(split_words))
            .wrap_algorithm(WrapAlgorithm::FirstFit);

        for line in textwrap::wrap(text, options) {
            self.add_line(&line);
        }
    }

    /// Adds the line with the verdict. If it is too long, it is broken between its parts.
    pub(super) fn add_verdict(&mut self, parts: &[String]) {
        let line = parts.join(PART_GAP);
        if !self.options.wraps_verdict || display_width(&line) <= self.width() {
            self.add_line(&line);
            return;
        }

        match parts {
            [verdict, impact, counts] => {
                self.add_hanging("", "  ", &format!("{verdict}{PART_GAP}{impact}"));
                self.add_painted("  ", counts);
            }
            _ => self.add_hanging("", "  ", &line),
        }
    }

    /// Adds the commands of a step. Commands in a row that have the same comment share it.
    pub(super) fn add_commands(&mut self, indent: &str, commands: &[ShellCommand]) {
        for equal in commands.chunk_by(|one, next| one.comment == next.comment) {
            self.add_commented(indent, &equal[0].comment, equal);
        }
    }

    /// Adds each command in one line, so that it can be pasted. The comment stands above them, unless it fits behind a single command
    /// and is no caution.
    fn add_commented(&mut self, indent: &str, comment: &str, commands: &[ShellCommand]) {
        let comment = replace_control_characters(comment);
        let with_line = commands.iter().filter(|command| !command.line.is_empty());
        let lines =
            Vec::from_iter(with_line.map(|it| format!("{indent}$ {}", self.style().paint(CYAN, &it.line))));

        if !comment.is_empty() {
            if let [line] = &lines[..] {
                let commented = format!("{line}  # {comment}");
                if !is_caution(&comment) && display_width(&commented) <= self.width() {
                    self.add_line(&commented);
                    return;
                }
            }

            let start = format!("{indent}# ");
            self.add_hanging(&start, &start, &comment);
        }

        for line in lines {
            self.add_line(&line);
        }
    }

    /// Adds the last line, and returns the report.
    pub(super) fn finish(mut self) -> String {
        if let Some(list) = join_with_and(&self.omitted.list()) {
            self.begin_block();
            self.add_text("", &format!("--verbose shows {list}."));
        }

        self.lines.join("\n") + "\n"
    }
}

impl Omitted {
    fn list(&self) -> Vec<String> {
        let mut parts = Vec::new();
        for (is_omitted, name) in [
            (self.has_steps, "more steps"),
            (self.has_evidence, "the evidence"),
            (self.has_last_resort, "a last resort"),
            (self.has_paste_limits, "limits of the text"),
            (self.has_skipped_lines, "skipped lines"),
        ] {
            if is_omitted {
                parts.push(name.to_owned());
            }
        }

        if self.checks_without_result > 0 {
            parts.push(format!("{} without a result", format_count(self.checks_without_result, "check")));
        }
        parts
    }
}

/// Splits a text where a line may end: at spaces, but neither within `code` nor between a number and its unit.
fn split_words(text: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    // A name from a server can contain a single backtick.
    let has_paired_backticks = text.matches('`').count().is_multiple_of(2);

    let mut words = Vec::new();
    let mut rest = text;
    let mut length = 0;
    while length < rest.len() {
        let (_, ahead) = rest.split_at(length);
        length += ahead.find(' ').map_or(ahead.len(), |space| space + 1);

        let (word, after) = rest.split_at(length);
        let is_in_code = has_paired_backticks && !word.matches('`').count().is_multiple_of(2);
        if is_in_code || after.starts_with(' ') || is_before_unit(word, after) {
            continue;
        }

        words.push(Word::from(word));
        rest = after;
        length = 0;
    }
    Box::new(words.into_iter())
}

/// Whether a word ends in a number, and the text after it begins with a unit.
fn is_before_unit(word: &str, after: &str) -> bool {
    let next = after.split([' ', '.', ',', ';', ':', ')', '/']).next().unwrap_or_default();
    word.trim_end().ends_with(|c: char| c.is_ascii_digit()) && UNITS.contains(&next)
}
