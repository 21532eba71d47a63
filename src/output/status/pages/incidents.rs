//! Incidents on the pages: the list of a cluster, its last incident, and the page of one incident.

mod chart;
mod figures;
mod follow_ups;
mod markdown;

use maud::{Markup, html};

use super::headline::render_changes;
use super::html::{Page, render_badge, render_clock_time, render_name, render_time_ago, verdict_class};
use crate::status::ClusterStatus;
use crate::status::facts::paths::{encode_path_segment, find_incident_path};
use crate::status::facts::verdict::Verdict;
use figures::{describe_omitted, list_figures, list_timelines};
use follow_ups::render_follow_ups;
use rce_analysis::incidents::{Incident, MAX_AGE, Timeline};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::time::WallClock;

pub(super) use follow_ups::{NO_LOSS_SEEN, render_remaining_steps};
pub use markdown::render_incident_markdown;

/// Renders the list of all incidents. Resolved notifications link to the HTML id of this section.
pub(super) fn render_section(status: &ClusterStatus<'_>, result: &PollResult) -> Markup {
    let clock = status.now.wall_clock;
    html! {
        section #incidents aria-labelledby="incidents-title" {
            h2 #incidents-title { "Incidents" }
            @for incident in status.incidents() {
                details.incident #{ "incident-" (incident.id) } {
                    summary { (render_line(incident, clock)) }
                    (render_figures(incident, clock))
                    p { a href=(find_incident_path(status, incident)) { "Chart, events and Markdown of this incident" } }
                }
            }
            @if status.incidents().is_empty() {
                p.quiet {
                    @match result.watched.since.filter(|since| status.now.monotonic.duration_since(*since) < MAX_AGE) {
                        Some(since) => { "No incident since the record began at " (render_clock_time(since, status.now)) " UTC." }
                        None => { "The exporter has recorded no incident in the last " (MAX_AGE.as_secs() / 86_400) " days." }
                    }
                }
            }
        }
    }
}

/// Renders a link to the incident that has ended last, unless one is going on.
pub(super) fn render_last(status: &ClusterStatus<'_>) -> Markup {
    let is_urgent = matches!(status.verdict(), Verdict::Firing(severity) if Incident::is_caused_by(severity));
    if is_urgent {
        return html! {};
    }

    let all = status.incidents().iter();
    let last = all.filter_map(|incident| Some((incident.ended_at?, incident))).max_by_key(|(end, _)| *end);
    html! {
        @if let Some((ended_at, incident)) = last {
            div.last-incident.quiet {
                a href=(find_incident_path(status, incident)) { "Last incident: " (render_time_ago(ended_at, status.now)) }
            }
        }
    }
}

pub fn render_incident_page(status: &ClusterStatus<'_>, incident: &Incident) -> String {
    let clock = status.now.wall_clock;
    let verdict = Verdict::Firing(incident.severity);
    let markdown = render_incident_markdown(status, incident);

    let content = html! {
        section.verdict.(verdict_class(verdict)) #verdict {
            h1 { (render_badge(verdict)) " Incident in " (render_name(status.name)) }
            p { (incident.describe_time(clock)) @if incident.ended_at.is_none() { ", still going on" } }
            p.headline { bdi { (incident.describe_cause(clock)) } }
            p { (incident.describe_cost()) }
            (render_changes(&incident.changes))
            p.quiet { a href={ "/clusters/" (encode_path_segment(status.name)) "#incidents" } { "All incidents, and the cluster now" } }
        }
        (render_follow_ups(incident, status.now))
        section #failing aria-labelledby="failing-title" {
            h2 #failing-title { "Share of failing requests" }
            (chart::render_chart(incident, clock))
        }
        section #figures aria-labelledby="figures-title" {
            h2 #figures-title { "Figures" }
            (render_figures(incident, clock))
        }
        @for (index, (heading, timeline)) in list_timelines(incident).into_iter().enumerate() {
            section #{ "timeline-" (index) } aria-label=(heading) {
                h2 { (heading) }
                (render_timeline(incident, timeline, clock))
            }
        }
        section #markdown aria-labelledby="markdown-title" {
            h2 #markdown-title { "Markdown for a postmortem" }
            p {
                button.copy type="button" data-copy=(markdown) { "Copy" span.hidden { " Markdown" } } " "
                a href={ (find_incident_path(status, incident)) ".md" } { "Markdown file" }
            }
            pre.markdown tabindex="0" { (markdown) }
        }
    };

    let (date, time) = clock.to_wall_time(incident.started_at).to_date_and_time();
    let title = format!("Incident {date} {time} · {}", status.name);
    let refresh_seconds = if incident.ended_at.is_none() { status.refresh_seconds() } else { None };
    Page { title: &title, depth: 3, verdict: None, breadcrumb: Some(&title), refresh_seconds, content }
        .render()
}

fn render_line(incident: &Incident, clock: WallClock) -> Markup {
    html! {
        (render_badge(Verdict::Firing(incident.severity))) " " b { (incident.describe_time(clock)) "." } " "
        bdi { (incident.describe_cause(clock)) } " " (incident.describe_cost())
        @if incident.first_alert.is_none() { " No alert was due." }
        @if incident.follow_ups.has_work() { " " b { "Work may remain." } }
    }
}

fn render_figures(incident: &Incident, clock: WallClock) -> Markup {
    html! { dl.figures { @for (name, value) in list_figures(incident, clock) { dt { (name) } dd { bdi { (value) } } } } }
}

fn render_timeline(incident: &Incident, timeline: &Timeline, clock: WallClock) -> Markup {
    html! {
        @if timeline.entries.is_empty() {
            p.quiet { "The exporter has seen none." }
        } @else {
            ol.events {
                @for entry in timeline.entries.iter() {
                    li {
                        time.when datetime=(clock.to_wall_time(entry.at).to_rfc3339()) { (incident.describe_moment(entry.at, clock)) }
                        span {
                            @if let Some((code, severity)) = &entry.check {
                                (render_badge(Verdict::Firing(*severity))) " " b { (code) } ": "
                            }
                            bdi { (entry.text) }
                        }
                    }
                }
            }
        }
        @if let Some(omitted) = describe_omitted(timeline) { p.quiet { (omitted) } }
    }
}
