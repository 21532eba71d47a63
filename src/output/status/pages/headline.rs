//! The sentence that pages show first about a cluster: what fails, and where. It is the headline of a finding, so that
//! `check`, notifications and dashboards have the same words.

use maud::{Markup, html};

use super::html::truncate;
use crate::status::facts::grouping::group_by_key;
use crate::status::facts::open_migrations::format_running_reshard;
use crate::status::facts::verdict::{Verdict, compute_verdict};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::{CHANGED_AT_SAME_TIME, Change, Severity};
use rce_cluster::model::formats::join_first;
use rce_diagnosis::problems::OpenFinding;

/// Maximum number of problems that are named besides the headline.
const MAX_OTHER_PROBLEMS: usize = 3;

/// What matters most about a cluster now.
pub(super) enum Headline<'a> {
    /// The worst finding of the worst root cause.
    Finding(OpenFinding<'a>),
    /// Slots move, and nothing is urgent.
    Reshard(String),
    Healthy,
    /// No check fires, but too few nodes replied.
    Unknown,
}

impl<'a> Headline<'a> {
    pub(super) fn new(result: &'a PollResult) -> Self {
        let verdict = compute_verdict(result);
        if matches!(verdict, Verdict::Ok | Verdict::Firing(Severity::P3))
            && let Some(reshard) = format_running_reshard(result)
        {
            return Self::Reshard(reshard);
        }
        match result.problems.list_unexplained().next() {
            Some(worst) => Self::Finding(worst),
            None if verdict == Verdict::Ok => Self::Healthy,
            None => Self::Unknown,
        }
    }

    pub(super) fn render(&self) -> Markup {
        html! { bdi { (render_quantities(&truncate(self.as_str()))) } }
    }

    fn as_str(&self) -> &str {
        match self {
            Self::Finding(open) => &open.finding.headline,
            Self::Reshard(text) => text,
            Self::Healthy => "No problems found.",
            Self::Unknown => "Unknown: too few nodes replied to judge the cluster.",
        }
    }

    /// Names the findings that neither the headline describes nor another finding explains: `Also: Failed node (2), Big keys`. Returns `None`
    /// if there are none.
    pub(super) fn name_others(&self, result: &PollResult) -> Option<String> {
        let others = result.problems.list_unexplained().filter(|open| !self.is_about(*open));
        let by_name = group_by_key(others.map(|open| (open.result.check.name_problem(), ())));
        if by_name.is_empty() {
            return None;
        }

        let names = by_name.into_iter().map(|(name, findings)| match findings.len() {
            1 => name.to_owned(),
            count => format!("{name} ({count})"),
        });
        Some(format!("Also: {}", join_first(names, MAX_OTHER_PROBLEMS)))
    }

    /// Whether this is the headline of this finding.
    pub(super) fn is_about(&self, open: OpenFinding<'_>) -> bool {
        matches!(self, Self::Finding(own) if own.id == open.id)
    }
}

/// Renders a text so that no line ends between a number and its unit.
pub(super) fn render_quantities(text: &str) -> Markup {
    let words: Vec<&str> = text.split(' ').collect();
    html! {
        @for (n, part) in words.chunk_by(|number, unit| is_quantity(number, unit)).enumerate() {
            @if n > 0 { " " }
            @if let [word] = part { (word) } @else { span.quantity { (part.join(" ")) } }
        }
    }
}

/// Whether two words are a short number and a short unit, such as `33 %` or `(74 s)`.
fn is_quantity(number: &str, unit: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit();
    number.len() <= 6 && number.ends_with(is_digit) && unit.len() <= 5 && !unit.contains(is_digit)
}

/// Renders what has changed at the same time as a finding; nothing without changes.
pub(super) fn render_changes(changes: &[Change]) -> Markup {
    html! {
        @if !changes.is_empty() {
            div.changes {
                span.quiet { (CHANGED_AT_SAME_TIME) }
                ul { @for change in changes { li { bdi { (change.describe()) } } } }
            }
        }
    }
}
