//! Marks events on the charts of the shards that they concern. Events at about the same time share a letter, which a list
//! below the charts explains.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use maud::{Markup, html};

use crate::status::facts::shards::Shard;
use crate::status::pages::events::{
    Ending, Length, find_first_time, group_events, render_events, render_reshard,
};
use crate::status::pages::html::render_time_ago;
use crate::status::pages::step_line::draw_vertical_line;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::event_log::{Event, EventLog, LoggedEvent, NodeChange, TopologyChange};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::sorting::{Order, Ordered};
use rce_cluster::model::time::{MonotonicTime, Now};
use rce_trackers::load::STEP_SECONDS;

/// Maximum number of marks.
const MAX_MARKS: usize = 40;

/// Number of letters that fit side by side above a chart.
const MAX_LETTERS: f64 = 14.0;

/// What a mark stands for, the most important first. A change comes first, because it may be the cause of the findings.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum MarkKind {
    Change,
    Opened(Severity),
    /// A finding has ended, but its problem may go on.
    Closed,
    Recovered,
}

impl MarkKind {
    fn from_event(record: &LoggedEvent, log: &EventLog) -> Self {
        match &record.event {
            Event::FindingOpened { severity, .. } => Self::Opened(*severity),
            Event::FindingClosed { .. } if Ending::find(record, log) != Ending::Resolved => Self::Closed,
            Event::FindingClosed { .. } | Event::TrafficReturned { .. } => Self::Recovered,
            _ => Self::Change,
        }
    }

    /// The CSS class with its colour.
    fn to_class(self) -> String {
        match self {
            Self::Change => "change".to_owned(),
            Self::Opened(severity) => severity.as_str().to_lowercase(),
            Self::Recovered => "ok".to_owned(),
            Self::Closed => "unknown".to_owned(),
        }
    }
}

/// A mark on the charts. It stands for one line in the list of events.
struct Mark<'a> {
    at: MonotonicTime,
    kind: MarkKind,
    /// Whether the same event occurs earlier on the charts. Repetitions rank last, so that a flapping problem does not push its cause
    /// out of the list.
    is_repeated: bool,
    /// The names of the shards that the event concerns; empty for the whole cluster.
    shards: BTreeSet<&'a str>,
    text: Markup,
    letter: char,
}

pub(super) struct Marks<'a> {
    /// The marks, the most important first.
    marks: Vec<Mark<'a>>,
    /// The time at the left edge of the charts.
    start: MonotonicTime,
    steps: usize,
}

impl<'a> Marks<'a> {
    /// Collects the events of the last `steps` steps.
    pub(super) fn new(result: &'a PollResult, shards: &[Shard], steps: usize) -> Self {
        let history = &result.history;
        let view = &*result.view;
        let start = history.shard_series.find_start(steps);
        let mut events = history.event_log.newest_first();
        events.retain(|event| event.happened_at() >= start);

        let mut groups = Vec::new();
        let mut seen_problems = BTreeSet::new();
        for group in group_events(&events, &history.transfers.reshards, &history.event_log).into_iter().rev()
        {
            let first = group[0];
            let mut is_repeated = false;
            if let Some(problem) = identify_problem(&first.event) {
                is_repeated = !seen_problems.insert(problem);
            }

            let rank = (
                is_repeated,
                MarkKind::from_event(first, &history.event_log),
                Reverse(find_first_time(&group)),
            );
            groups.push((rank, group));
        }
        groups.order_by_key(|(rank, _)| *rank);

        let mut marks = Vec::new();
        for ((is_repeated, kind, Reverse(at)), group) in groups.into_iter().take(MAX_MARKS) {
            let shards = group.iter().flat_map(|event| list_shards(event, view)).collect();
            let text = render_events(&group, result, Length::Short);
            marks.push(Mark { at, kind, is_repeated, shards, text, letter: 'A' });
        }

        for reshard in history.transfers.reshards.iter().filter(|reshard| reshard.progressed_at >= start) {
            let shards =
                find_shards(reshard.sources.iter().chain(&reshard.targets), view).into_iter().collect();
            let at = if reshard.started_at >= start { reshard.started_at } else { reshard.progressed_at };
            let text = render_reshard(reshard);
            marks.push(Mark { at, kind: MarkKind::Change, is_repeated: false, shards, text, letter: 'A' });
        }

        // Shards without slots have no chart, so they are removed from each mark. A mark that has no shard left is drawn on all charts.
        let with_rows =
            BTreeSet::from_iter(shards.iter().filter(|it| !it.slots.is_empty()).map(|it| &*it.name));
        for mark in &mut marks {
            mark.shards.retain(|name| with_rows.contains(name));
        }

        marks.order_by_key(|mark| (mark.is_repeated, mark.kind, Reverse(mark.at)));
        marks.truncate(MAX_MARKS);
        assign_letters(&mut marks, (steps as u64 * STEP_SECONDS) as f64 / MAX_LETTERS);
        Self { marks, start, steps }
    }

    fn of_shard(&self, shard: &str) -> impl Iterator<Item = &Mark<'a>> {
        self.marks.iter().filter(move |mark| mark.shards.is_empty() || mark.shards.contains(shard))
    }

    /// The position of a mark, in steps from the left edge.
    fn to_x(&self, mark: &Mark<'_>) -> f64 {
        mark.at.seconds_since(self.start) / STEP_SECONDS as f64
    }

    /// Renders the vertical lines of the marks in a shard's chart. If several marks fall into one step, only the most important one is
    /// drawn. A repeated event gets a short line, so that it does not hide the curve.
    pub(super) fn render_lines(&self, shard: &str) -> Markup {
        let mut paths = BTreeMap::<MarkKind, String>::new();
        let mut drawn_steps = BTreeSet::new();
        for mark in self.of_shard(shard) {
            let x = self.to_x(mark);
            let is_first_in_step = drawn_steps.insert(x as usize);
            if is_first_in_step {
                paths.entry(mark.kind).or_default().push_str(&draw_vertical_line(x, mark.is_repeated));
            }
        }

        html! { @for (kind, path) in paths { path.mark.(kind.to_class()) d=(path) {} } }
    }

    /// Renders the letters above a chart of a shard, each at the first of its marks.
    pub(super) fn render_letters(&self, shard: &str) -> Markup {
        let marks = self.of_shard(shard).ordered_by_key(|mark| mark.at).dedup_by(|a, b| a.letter == b.letter);
        html! {
            svg.letters aria-hidden="true" {
                @for mark in marks {
                    text x=(format!("{:.1}%", 100.0 * self.to_x(mark) / self.steps as f64)) y="10" { (mark.letter) }
                }
            }
        }
    }

    /// Renders the list that explains the letters. It is folded, because the section "Changes" has the same events.
    pub(super) fn render_legend(&self, now: Now) -> Markup {
        html! {
            @if !self.marks.is_empty() {
                details #more-marks {
                    summary { "What the letters stand for" }
                    ol.legend {
                        @for mark in self.marks.iter().ordered_by_key(|mark| mark.at) {
                            li { b.letter.(mark.kind.to_class()) { (mark.letter) } span.when { (render_time_ago(mark.at, now)) } (mark.text) }
                        }
                    }
                }
            }
        }
    }
}

/// Gives the marks their letters, from left to right. The marks that share a letter are at most `seconds` apart.
fn assign_letters(marks: &mut [Mark<'_>], seconds: f64) {
    let mut letters = 'A'..='Z';
    let mut current = None;
    for mark in marks.iter_mut().ordered_by_key(|mark| mark.at) {
        current.take_if(|(_, since)| mark.at.seconds_since(*since) > seconds);
        mark.letter = current.get_or_insert_with(|| (letters.next().unwrap_or('Z'), mark.at)).0;
    }
}

/// Returns a key that is equal for an event and its repetitions: its kind, its check and its subject. Returns `None` for events that
/// never count as repetitions.
fn identify_problem(event: &Event) -> Option<(&'static str, &'static str, String)> {
    match event {
        Event::FindingOpened { check, subject, .. } | Event::FindingClosed { check, subject, .. } => {
            Some((event.kind(), check, subject.key()))
        }
        Event::TopologyChanged(NodeChange { node, change: TopologyChange::SlotsMoved { .. }, .. }) => {
            Some((event.kind(), "", node.to_string()))
        }
        Event::KeysEvicted(eviction) => Some((event.kind(), "", eviction.label.to_string())),
        Event::NodeStalled(stall) => Some((event.kind(), "", stall.label.to_string())),
        Event::NodeRestarted(restart) => Some((event.kind(), "", restart.label.to_string())),
        _ => None,
    }
}

/// The shards to which the nodes of an event belong now.
fn list_shards<'a>(logged: &'a LoggedEvent, view: &'a ClusterView) -> Vec<&'a str> {
    let of_node = |id| Vec::from_iter(view.member(id).map(|member| &*member.shard));
    match &logged.event {
        Event::TopologyChanged(change) => of_node(change.id),
        Event::TrafficReturned { id, .. } | Event::KeysFlushed { id, .. } => of_node(*id),
        Event::KeysEvicted(eviction) => of_node(eviction.node),
        Event::NodeStalled(stall) => of_node(stall.node),
        Event::NodeRestarted(restart) => of_node(restart.node),
        Event::SettingChanged(change) => find_shards(&change.nodes, view),
        Event::FindingOpened { subject, .. } | Event::FindingClosed { subject, .. } => {
            find_shards(&subject.nodes, view).into_iter().chain(subject.shard.as_deref()).collect()
        }
    }
}

fn find_shards(labels: impl IntoIterator<Item: AsRef<str>>, view: &ClusterView) -> Vec<&str> {
    labels.into_iter().filter_map(|label| Some(&*view.member_by_label(label.as_ref())?.shard)).collect()
}
