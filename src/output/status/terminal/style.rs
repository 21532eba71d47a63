//! The options and the colours that the reports of `check` share.

use crate::status::facts::verdict::Verdict;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::finding::{Finding, Severity};
use rce_diagnosis::checks::CheckResult;

/// Parameters of the ANSI sequences for summaries and for commands.
pub(super) const BOLD: &str = "1";
pub(super) const CYAN: &str = "36";

/// The separator between the parts of the report's first line.
pub(in crate::status) const PART_GAP: &str = "   ";

/// What the text depends on besides the results.
#[derive(Clone, Debug, Default)]
pub struct TextOptions {
    /// Whether to use ANSI colours.
    pub has_colours: bool,
    /// Whether the command has made the polls itself, so that it cannot know for how long a problem has lasted.
    pub is_live: bool,
    /// Scheme, host and port of the exporter that serves the runbooks.
    pub exporter_url: String,
}

impl TextOptions {
    pub(in crate::status) fn paint_verdict(&self, verdict: Verdict) -> String {
        self.paint(style_of(verdict), verdict.as_str())
    }

    /// Returns the priority and the code of a check, such as `P1 split_brain`.
    pub(super) fn paint_check(&self, check_result: &CheckResult) -> String {
        let title = format!("{} {}", check_result.severity.as_str(), check_result.check.code);
        self.paint(style_of(Verdict::Firing(check_result.severity)), &title)
    }

    /// Returns the summary of a finding, with the headline in bold.
    pub(super) fn paint_summary(&self, finding: &Finding) -> String {
        let details = replace_control_characters(&finding.details);
        format!("{} {details}", self.paint(BOLD, &finding.headline)).trim_end().to_owned()
    }

    pub(super) fn paint(&self, style: &str, text: &str) -> String {
        let text = replace_control_characters(text);
        if self.has_colours { format!("\x1b[{style}m{text}\x1b[0m") } else { text.into_owned() }
    }
}

pub(super) fn style_of(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Firing(Severity::P1) => "1;31",
        Verdict::Firing(Severity::P2) => "1;33",
        Verdict::Firing(Severity::P3) => "33",
        Verdict::Ok => "1;32",
        Verdict::Unknown => "1;35",
    }
}
