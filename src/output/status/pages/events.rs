//! The events of a cluster: section "Changes" of its page, and a page with all of them. Changes, such as failovers, restarts and settings,
//! stand apart from the findings that began or ended. The events of one operation are one line; the JSON API has each of them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use maud::{Markup, html};

use super::html::{Page, render_badge, render_clock_time, render_name, shorten_id, truncate};
use crate::status::ClusterStatus;
use crate::status::facts::paths::encode_path_segment;
use crate::status::facts::verdict::Verdict;
use rce_analysis::incidents::Period;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::event_log::phrase::{MAX_NAMED, Part};
use rce_cluster::model::event_log::setting_event::SettingEvent;
use rce_cluster::model::event_log::{
    CloseReason, Event, EventLog, LoggedEvent, NodeChange, REPORTING_SECONDS, TopologyChange,
};
use rce_cluster::model::finding::{Severity, Subject};
use rce_cluster::model::formats::{format_exact_duration, format_seconds, join_first};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::{MonotonicTime, Now};
use rce_diagnosis::checks::find_check;
use rce_trackers::migrations::Reshard;

/// Maximum number of changes on the page of a cluster.
const MAX_CHANGES: usize = 12;

/// Maximum number of lines about findings on the page of a cluster.
const MAX_FINDINGS: usize = 20;

const FINDINGS_HEADING: &str = "Findings that began or ended";

/// Whether the line of an event has its further sentences.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Length {
    Short,
    Full,
}

/// A line in a list of events.
struct Line<'a> {
    at: MonotonicTime,
    /// The kind of the events in the line.
    kind: &'static str,
    content: Content<'a>,
}

enum Content<'a> {
    /// Events that differ only in their subjects.
    Events(Vec<&'a LoggedEvent>),
    Reshard(&'a Reshard),
    /// The exporter did not poll until this time.
    Absence(MonotonicTime),
    /// The first poll.
    Start,
}

/// Renders the section of a cluster's page.
pub(super) fn render_section(status: &ClusterStatus<'_>, result: &PollResult) -> Markup {
    let mut changes = list_changes(result);
    let omitted = changes.len().saturating_sub(MAX_CHANGES);
    keep_newest_of_each_kind(&mut changes);
    let mut findings = list_finding_lines(result);
    findings.truncate(MAX_FINDINGS);

    html! {
        section #events aria-labelledby="events-title" {
            h2 #events-title { "Changes (UTC)" }
            (render_lines(&changes, result, Length::Short, status.now))
            p.quiet {
                @if omitted > 0 { "These are the newest of each kind, without " (format_count(omitted, "older change")) ". " }
                a href={ "/clusters/" (encode_path_segment(status.name)) "/events" } { "All changes and findings" }
            }
            @if !findings.is_empty() {
                details #finding-events { summary { (FINDINGS_HEADING) } (render_lines(&findings, result, Length::Short, status.now)) }
            }
        }
    }
}

/// Renders the page with all events of a cluster.
pub fn render_events_page(status: &ClusterStatus<'_>) -> String {
    let name = encode_path_segment(status.name);
    let content = html! {
        h1 { "Events of " (render_name(status.name)) }
        p {
            "Times are in UTC, and the newest come first. See also " a href={ "/clusters/" (name) } { "the cluster now" } ", or "
            a href={ "/api/v1/clusters/" (name) "/events" } { "these events as JSON" } "."
        }
        @if let Some(result) = status.result {
            @if result.history.event_log.dropped() > 0 { p.quiet { "The log is full, so the oldest events of some kinds are gone." } }
            @for (id, heading, lines) in [("changes", "Changes", list_changes(result)), ("findings", FINDINGS_HEADING, list_finding_lines(result))] {
                @if !lines.is_empty() {
                    section #(id) aria-label=(heading) { h2 { (heading) } (render_lines(&lines, result, Length::Full, status.now)) }
                }
            }
        }
    };

    let title = format!("Events · {}", status.name);
    let refresh_seconds = status.refresh_seconds().or(Some(1.0));
    Page { title: &title, depth: 2, verdict: None, breadcrumb: Some(&title), refresh_seconds, content }
        .render()
}

fn is_about_finding(record: &LoggedEvent) -> bool {
    matches!(record.event, Event::FindingOpened { .. } | Event::FindingClosed { .. })
}

/// Lists the lines of the events that `is_wanted` accepts, newest first.
fn list_event_lines(result: &PollResult, is_wanted: fn(&LoggedEvent) -> bool) -> Vec<Line<'_>> {
    let log = &result.history.event_log;
    let mut events = log.newest_first();
    events.retain(|record| is_wanted(record));

    let groups = group_events(&events, &result.history.transfers.reshards, log).into_iter();
    groups
        .map(|group| Line {
            at: find_first_time(&group),
            kind: group[0].event.kind(),
            content: Content::Events(group),
        })
        .collect()
}

/// When the first event of a line happened. A loop of `CONFIG SET` over all nodes can span two polls, and causes a finding in the first.
pub(super) fn find_first_time(group: &[&LoggedEvent]) -> MonotonicTime {
    group.iter().map(|record| record.happened_at()).min().unwrap_or_default()
}

fn list_finding_lines(result: &PollResult) -> Vec<Line<'_>> {
    list_event_lines(result, is_about_finding)
}

/// Lists the changes, and the times in which the exporter could see none, newest first.
fn list_changes(result: &PollResult) -> Vec<Line<'_>> {
    let mut lines = list_event_lines(result, |record| !is_about_finding(record));
    for reshard in result.history.transfers.reshards.iter() {
        lines.push(Line { at: reshard.progressed_at, kind: "reshard", content: Content::Reshard(reshard) });
    }
    for absence in result.watched.absences.iter() {
        lines.push(Line { at: absence.from, kind: "absence", content: Content::Absence(absence.until) });
    }

    // A state file of an older version has events from before the first poll that it knows.
    let first_poll = result.watched.since.filter(|since| lines.iter().all(|line| line.at >= *since));
    lines.extend(first_poll.map(|at| Line { at, kind: "start", content: Content::Start }));

    lines.order_by_key(|line| Reverse(line.at));
    lines
}

/// Shortens a list to [`MAX_CHANGES`] lines, by removing the oldest lines of the most frequent kinds. So the restarts and failovers of a
/// rolling restart do not push out a changed setting.
fn keep_newest_of_each_kind(lines: &mut Vec<Line<'_>>) {
    let mut counts = BTreeMap::new();
    let mut ranked = Vec::new();
    for line in lines.drain(..) {
        let newer_of_kind: &mut usize = counts.entry(line.kind).or_default();
        ranked.push((*newer_of_kind, line));
        *newer_of_kind += 1;
    }

    ranked.order_by_key(|(newer_of_kind, _)| *newer_of_kind);
    lines.extend(ranked.into_iter().take(MAX_CHANGES).map(|(_, line)| line));
    lines.order_by_key(|line| Reverse(line.at));
}

fn render_lines(lines: &[Line<'_>], result: &PollResult, length: Length, now: Now) -> Markup {
    html! {
        ol.events {
            @for line in lines {
                li {
                    span.when { (render_clock_time(line.at, now)) }
                    span {
                        @match &line.content {
                            Content::Events(group) => {
                                (render_events(group, result, length))
                                @if let Some(doubt) = describe_doubt(group[0], result) { " " span.quiet { "(" (doubt) ")" } }
                            }
                            Content::Reshard(reshard) => (render_reshard(reshard)),
                            Content::Absence(until) => {
                                b { "exporter away" } " for " (format_exact_duration(until.seconds_since(line.at))) ", until " (render_clock_time(*until, now))
                            }
                            Content::Start => "The exporter began to watch this cluster.",
                        }
                    }
                }
            }
        }
    }
}

/// Describes what the exporter does not know about a change.
fn describe_doubt(record: &LoggedEvent, result: &PollResult) -> Option<&'static str> {
    if is_about_finding(record) {
        return None;
    }
    if result.watched.is_return(record.seen_at) && record.find_earlier_time().is_none() {
        return Some("first seen then, after the exporter was away");
    }

    let Event::TopologyChanged(NodeChange { change, .. }) = &record.event else { return None };
    matches!(change, TopologyChange::Failover { is_planned: None, .. }).then_some("not known whether planned")
}

/// Groups the events that share a line on the page. Events that are part of a reshard or a failover are left out, because those have a
/// line of their own. So is the end of a finding that only changes its subject.
pub(super) fn group_events<'a>(
    events: &[&'a LoggedEvent],
    reshards: &[Reshard],
    log: &EventLog,
) -> Vec<Vec<&'a LoggedEvent>> {
    let mut groups: Vec<Vec<&LoggedEvent>> = Vec::new();
    for &event in events {
        let is_recent = |group: &&mut Vec<&LoggedEvent>| {
            group[0].seen_at.seconds_since(event.seen_at) <= REPORTING_SECONDS
        };
        match groups.iter_mut().rev().take_while(is_recent).find(|group| is_same_change(group[0], event, log))
        {
            Some(group) => group.push(event),
            None => groups.push(vec![event]),
        }
    }

    groups.retain(|group| {
        let first = group[0];
        let goes_on = matches!(first.event, Event::FindingClosed { check, .. } if log.find_next_check(first) == Some(check));
        !goes_on && !reshards.iter().any(|reshard| reshard.includes(first)) && !log.is_part_of_failover(first)
    });
    groups
}

pub(super) fn render_reshard(reshard: &Reshard) -> Markup {
    html! { span { b { "reshard" } " " bdi { (truncate(&reshard.describe())) } } }
}

/// Whether two events belong on one line. Findings do if they are of the same check and began, or began and ended, in the same polls and
/// in the same way. Equal changes of a setting do even if they were seen in different polls.
fn is_same_change(one: &LoggedEvent, other: &LoggedEvent, log: &EventLog) -> bool {
    if let (Event::SettingChanged(ours), Event::SettingChanged(theirs)) = (&one.event, &other.event) {
        return [&ours.setting, &ours.before, &ours.now] == [&theirs.setting, &theirs.before, &theirs.now];
    }

    let [ours, theirs] = [one, other].map(|record| match &record.event {
        Event::FindingOpened { check, .. } => Some((*check, None)),
        Event::FindingClosed { check, since, .. } => Some((*check, Some(*since))),
        _ => None,
    });
    one.seen_at == other.seen_at
        && ours.is_some()
        && ours == theirs
        && Ending::find(one, log) == Ending::find(other, log)
}

/// Renders events that differ only in their subjects.
pub(super) fn render_events(records: &[&LoggedEvent], result: &PollResult, length: Length) -> Markup {
    let log = &result.history.event_log;
    let phrase = match &records[0].event {
        Event::FindingOpened { check, severity, .. } => {
            return render_finding_change(*severity, check, "began", records);
        }
        Event::FindingClosed { check, severity, since, .. } => {
            let open = Period { from: *since, until: records[0].seen_at };
            let ending = Ending::find(records[0], log).describe();
            let change = if result.watched.may_have_missed_end(open) {
                format!("{ending} when the exporter was back")
            } else {
                format!("{ending} after {}", format_seconds(open.seconds()))
            };
            return render_finding_change(*severity, check, &change, records);
        }
        Event::SettingChanged(change) => {
            Event::SettingChanged(join_setting_changes(change, records)).to_phrase(None)
        }
        event => event.to_phrase(log.find_cause_of_failover(records[0])),
    };

    html! {
        span {
            @for part in phrase.iter().flat_map(|phrase| &phrase.0) {
                @match part {
                    Part::Words(text) => (text),
                    Part::Keyword(text) => b { (text) },
                    Part::Name(text) => (render_name(text)),
                    Part::Quoted(text) => bdi { (truncate(text)) },
                    Part::Details(text) => @if length == Length::Full { bdi { (truncate(text)) } },
                }
            }
        }
    }
}

/// How a finding has ended. Only `Resolved` is good news.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Resolved,
    /// Another check has begun to report the node or its shard.
    ReplacedBy(&'static str),
    /// The finding may have ended only because of its age.
    NoLongerReported,
    Unknown,
    NotApplicable,
    Disabled,
}

impl Ending {
    /// Finds the ending that an event shows. It is unknown for an event that ends no finding.
    pub(super) fn find(record: &LoggedEvent, log: &EventLog) -> Self {
        let Event::FindingClosed { check, reason, .. } = &record.event else { return Self::Unknown };
        let can_expire = find_check(check).is_some_and(|check| check.alerting.expiry.is_some());
        match reason {
            CloseReason::Clear if can_expire => Self::NoLongerReported,
            CloseReason::Clear => log.find_next_check(record).map_or(Self::Resolved, Self::ReplacedBy),
            CloseReason::Unknown => Self::Unknown,
            CloseReason::NotApplicable => Self::NotApplicable,
            CloseReason::Disabled => Self::Disabled,
        }
    }

    fn describe(self) -> String {
        match self {
            Self::Resolved => "resolved".to_owned(),
            Self::ReplacedBy(check) => format!("replaced by {check}"),
            Self::NoLongerReported => "no longer reported".to_owned(),
            Self::Unknown => "unknown".to_owned(),
            Self::NotApplicable => "not applicable".to_owned(),
            Self::Disabled => "disabled".to_owned(),
        }
    }
}

fn render_finding_change(severity: Severity, check: &str, change: &str, records: &[&LoggedEvent]) -> Markup {
    let subjects = records.iter().rev().filter_map(|record| match &record.event {
        Event::FindingOpened { subject, .. } | Event::FindingClosed { subject, .. } => Some(Subject {
            shard: subject.shard.as_deref().map(|id| shorten_id(id).into()),
            ..subject.clone()
        }),
        _ => None,
    });
    html! {
        span {
            (render_badge(Verdict::Firing(severity))) " " b { (check) } " " (change) ": "
            bdi { (truncate(&join_first(subjects, MAX_NAMED))) }
        }
    }
}

/// Returns a copy of the change of a setting that has the nodes of all these events.
fn join_setting_changes(change: &SettingEvent, records: &[&LoggedEvent]) -> SettingEvent {
    let nodes = records.iter().rev().flat_map(|record| match &record.event {
        Event::SettingChanged(change) => &change.nodes[..],
        _ => &[],
    });
    SettingEvent { nodes: nodes.cloned().collect(), ..change.clone() }
}
