//! Section "Events" of a cluster's page: topology changes, changed settings, and findings that began or ended. The events of one operation
//! are one line; the JSON API has each of them.

use std::cmp::Reverse;

use maud::{Markup, html};

use super::check_report::Verdict;
use super::html::{render_badge, render_name, render_time_ago, truncate};
use super::open_migrations::describe_reshard;
use super::text::join_first;
use crate::model::event_log::setting_event::SettingEvent;
use crate::model::event_log::stall::Stall;
use crate::model::event_log::{CloseReason, Event, EventLog, LoggedEvent, NodeChange, TopologyChange};
use crate::model::finding::Severity;
use crate::model::formats::format_seconds;
use crate::model::plural::format_count;
use crate::model::time::{MonotonicTime, Now};
use crate::poll_result::PollResult;
use crate::trackers::migrations::Reshard;

/// Maximum number of lines on the page.
const MAX_EVENTS: usize = 40;

/// Maximum number of subjects named in a line.
const MAX_SUBJECTS: usize = 4;

/// Seconds around a failover, a reshard or a change of a setting in which its nodes report their parts of it.
const REPORTING_SECONDS: f64 = 15.0;

/// Renders the section. `api` is the path of the cluster in the JSON API, which returns all events.
pub(super) fn render_section(result: &PollResult, api: &str, now: Now) -> Markup {
    let events = EventLog::newest_first(&result.history.event_log);
    let lines = fold_events(&events, &result.history.reshards, &result.history.event_log);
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

/// Returns the newest lines with their times.
fn fold_events(
    events: &[&LoggedEvent],
    reshards: &[Reshard],
    log: &EventLog,
) -> Vec<(MonotonicTime, Markup)> {
    let shown = group_events(events, reshards);
    let mut lines: Vec<_> =
        shown.iter().take(MAX_EVENTS).map(|group| (group[0].seen_at, render_events(group, log))).collect();
    for reshard in reshards.iter().rev().take(MAX_EVENTS) {
        lines.push((reshard.progressed_at, render_reshard(reshard)));
    }
    lines.sort_by_key(|(at, _)| Reverse(*at));
    lines.truncate(MAX_EVENTS);
    lines
}

/// Returns the events of each line, without those that are a part of a reshard or of a failover.
pub(super) fn group_events<'a>(
    events: &[&'a LoggedEvent],
    reshards: &[Reshard],
) -> Vec<Vec<&'a LoggedEvent>> {
    let mut groups: Vec<Vec<&LoggedEvent>> = Vec::new();
    for &event in events {
        let is_recent = |group: &&mut Vec<&LoggedEvent>| {
            group[0].seen_at.seconds_since(event.seen_at) <= REPORTING_SECONDS
        };
        match groups.iter_mut().rev().take_while(is_recent).find(|group| is_same_change(group[0], event)) {
            Some(group) => group.push(event),
            None => groups.push(vec![event]),
        }
    }
    groups.retain(|group| {
        !reshards.iter().any(|reshard| is_part_of_reshard(group[0], reshard))
            && !events.iter().any(|other| is_part_of_failover(group[0], other))
    });
    groups
}

pub(super) fn render_reshard(reshard: &Reshard) -> Markup {
    html! { span { b { "reshard" } " " bdi { (truncate(&describe_reshard(reshard))) } } }
}

/// Whether two findings of one check began together, or also ended together. The same change of a setting may reach the
/// exporter in several polls.
fn is_same_change(one: &LoggedEvent, other: &LoggedEvent) -> bool {
    if let (Event::SettingChanged(ours), Event::SettingChanged(theirs)) = (&one.event, &other.event) {
        return [&ours.setting, &ours.before, &ours.now] == [&theirs.setting, &theirs.before, &theirs.now];
    }
    let [ours, theirs] = [one, other].map(|record| match &record.event {
        Event::FindingOpened { check, .. } => Some((*check, None)),
        Event::FindingClosed { check, since, .. } => Some((*check, Some(*since))),
        _ => None,
    });
    one.seen_at == other.seen_at && ours.is_some() && ours == theirs
}

fn is_part_of_reshard(record: &LoggedEvent, reshard: &Reshard) -> bool {
    let Event::TopologyChanged(event) = &record.event else { return false };
    matches!(event.change, TopologyChange::SlotsMoved { .. })
        && record.seen_at >= reshard.started_at
        && record.seen_at.seconds_since(reshard.progressed_at) <= REPORTING_SECONDS
        && reshard.involves(&event.node)
}

/// Whether `other` is a failover, and the event is the change of role or slots of one of its two nodes.
fn is_part_of_failover(record: &LoggedEvent, other: &LoggedEvent) -> bool {
    let (Event::TopologyChanged(event), Event::TopologyChanged(failover)) = (&record.event, &other.event)
    else {
        return false;
    };
    let TopologyChange::Failover { before_id, .. } = failover.change else { return false };
    matches!(event.change, TopologyChange::SlotsMoved { .. } | TopologyChange::RoleChanged { .. })
        && [failover.id, before_id].contains(&event.id)
        && record.seen_at.seconds_since(other.seen_at).abs() <= REPORTING_SECONDS
}

/// Renders events that differ only in their subjects.
pub(super) fn render_events(records: &[&LoggedEvent], log: &EventLog) -> Markup {
    match &records[0].event {
        Event::TopologyChanged(event) => {
            render_topology_change(event, log.find_cause_of_failover(records[0]))
        }
        Event::SettingChanged(change) => render_setting_change(change, records),
        Event::TrafficReturned { node, seconds, .. } => html! {
            span { (render_name(node)) " had the traffic of its shard back within " (format_seconds(*seconds)) }
        },
        Event::KeysFlushed { node, command, keys, .. } => html! {
            span { (render_name(node)) " lost " (format_count(*keys, "key")) " to " b { (command.describe()) } }
        },
        Event::KeysEvicted(eviction) => {
            html! { span { b { "mass eviction" } ": " bdi { (truncate(&eviction.describe())) } } }
        }
        Event::NodeStalled(stall) => {
            html! { span { b { "stall" } ": " bdi { (truncate(&stall.describe())) } } }
        }
        Event::NodeRestarted(restart) => {
            html! { span { b { "restart" } ": " bdi { (truncate(&restart.describe())) } } }
        }
        Event::FindingOpened { check, severity, .. } => {
            render_finding_change(*severity, check, "firing", records)
        }
        Event::FindingClosed { check, severity, since, reason, .. } => {
            let duration = format_seconds(records[0].seen_at.seconds_since(*since).max(0.0));
            let change = format!("{} after {duration}", describe_ending(*reason));
            render_finding_change(*severity, check, &change, records)
        }
    }
}

fn describe_ending(ending: CloseReason) -> &'static str {
    match ending {
        CloseReason::Clear => "resolved",
        CloseReason::Unknown => "unknown",
        CloseReason::NotApplicable => "not applicable",
        CloseReason::Disabled => "disabled",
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
            bdi { (truncate(&join_first(subjects, MAX_SUBJECTS))) }
        }
    }
}

fn render_setting_change(change: &SettingEvent, records: &[&LoggedEvent]) -> Markup {
    let nodes = records.iter().rev().flat_map(|record| match &record.event {
        Event::SettingChanged(change) => &change.nodes[..],
        _ => &[],
    });
    let render_value = |value: &str| render_name(if value.is_empty() { "\"\"" } else { value });
    html! {
        span {
            b { (change.setting) } " changed from " (render_value(&change.before)) " to " (render_value(&change.now)) " on "
            bdi { (truncate(&join_first(nodes, MAX_SUBJECTS))) }
        }
    }
}

fn render_topology_change(event: &NodeChange, cause: Option<&Stall>) -> Markup {
    html! {
        span {
            (render_name(&event.node)) " "
            @match &event.change {
                TopologyChange::Joined => "joined",
                TopologyChange::Left => "left",
                TopologyChange::AddressChanged { before } => { "changed its address, previously " (render_name(before)) },
                TopologyChange::RoleChanged { now } => { "became a " (now.as_str()) },
                TopologyChange::SlotsMoved { gained, lost } => { "gained " (format_count(*gained, "slot")) " and lost " (lost) },
                TopologyChange::ClusterReplaced { before } => {
                    "is in the cluster that the seeds now point to; previously polled: the cluster of " (render_name(before))
                },
                TopologyChange::Failover { before, .. } => { b { "failover" } ": replaced " (render_name(before)) " as primary" },
            }
            @if let Some(stall) = cause { ". " bdi { (truncate(&stall.describe())) } }
        }
    }
}
