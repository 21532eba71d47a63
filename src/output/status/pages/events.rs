//! Section "Events" of a cluster's page: topology changes, changed settings, and findings that began or ended. The events of one operation
//! are one line; the JSON API has each of them.

use std::cmp::Reverse;

use maud::{Markup, html};

use super::html::{render_badge, render_name, render_time_ago, truncate};
use crate::status::facts::verdict::Verdict;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::event_log::phrase::{MAX_NAMED, Part};
use rce_cluster::model::event_log::setting_event::SettingEvent;
use rce_cluster::model::event_log::{CloseReason, Event, EventLog, LoggedEvent, REPORTING_SECONDS};
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::{format_seconds, join_first};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::time::{MonotonicTime, Now};
use rce_diagnosis::checks::find_check;
use rce_trackers::migrations::Reshard;

/// Maximum number of lines on the page.
const MAX_EVENTS: usize = 40;

/// Renders the section. `api` is the path of the cluster in the JSON API, which returns all events.
pub(super) fn render_section(result: &PollResult, api: &str, now: Now) -> Markup {
    let events = EventLog::newest_first(&result.history.event_log);
    let lines = fold_events(&events, &result.history.transfers.reshards, &result.history.event_log);
    html! {
        section #events aria-labelledby="events-title" {
            h2 #events-title { "Events" }
            @if lines.is_empty() {
                p.quiet { "No events so far." }
            } @else {
                ol.events { @for (at, line) in &lines { li { span.when { (render_time_ago(*at, now)) } (line) } } }
                p.quiet { a href={ (api) "/events" } { @if events.len() > 1 { "All " } (format_count(events.len(), "event")) " as JSON" } "." }
            }
        }
    }
}

/// Renders the newest lines of the event list, each with its time. A line is a group of equal events, or a whole reshard.
fn fold_events(
    events: &[&LoggedEvent],
    reshards: &[Reshard],
    log: &EventLog,
) -> Vec<(MonotonicTime, Markup)> {
    let shown = group_events(events, reshards, log);
    let mut lines: Vec<_> =
        shown.iter().take(MAX_EVENTS).map(|group| (group[0].seen_at, render_events(group, log))).collect();
    for reshard in reshards.iter().rev().take(MAX_EVENTS) {
        lines.push((reshard.progressed_at, render_reshard(reshard)));
    }

    lines.sort_by_key(|(at, _)| Reverse(*at));
    lines.truncate(MAX_EVENTS);
    lines
}

/// Groups the events that share a line on the page. Events that are part of a reshard or a failover are left out, because those have a
/// line of their own.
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
        !reshards.iter().any(|reshard| reshard.includes(group[0])) && !log.is_part_of_failover(group[0])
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
pub(super) fn render_events(records: &[&LoggedEvent], log: &EventLog) -> Markup {
    let phrase = match &records[0].event {
        Event::FindingOpened { check, severity, .. } => {
            return render_finding_change(*severity, check, "firing", records);
        }
        Event::FindingClosed { check, severity, since, .. } => {
            let duration = format_seconds(records[0].seen_at.seconds_since(*since).max(0.0));
            let change = format!("{} after {duration}", Ending::find(records[0], log).describe());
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
        Event::FindingOpened { subject, .. } | Event::FindingClosed { subject, .. } => Some(subject),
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
