//! The page of one cluster: verdict, signals, findings with their steps, shards, and then slots, load, incidents and changes.

use maud::{Markup, html};

use super::headline::{Headline, render_changes};
use super::html::{Page, render_badge, render_name, render_time_ago, truncate, verdict_class};
use super::{
    events, findings, incidents, migrations, reachability_matrix, shard_load, shards, signals, slot_map,
    watched_keys,
};
use crate::status::ClusterStatus;
use crate::status::facts::cluster_facts::ClusterFacts;
use crate::status::facts::paths::encode_path_segment;
use crate::status::facts::shards::group_by_shard;
use crate::status::facts::signal_words::{format_key_count, format_memory};
use crate::status::facts::{check_results, impact, open_migrations};
use rce_analysis::poll_result::PollResult;
use rce_analysis::signals::Signals;
use rce_cluster::model::formats::{format_seconds, format_short_percent};
use rce_cluster::model::service::SELF_HOSTED;
use rce_diagnosis::problems::OpenFinding;

/// Renders the page of a cluster.
pub fn render_cluster_page(status: &ClusterStatus<'_>) -> String {
    let verdict = status.verdict();
    let title = format!("{} · {}", verdict.as_str(), status.name);
    let content = match status.result {
        Some(result) => render_content(status, result),
        None => html! {
            section.verdict.unknown #verdict {
                h1 { (render_badge(verdict)) " " (render_name(status.name)) }
                p { "The first poll is still running: no data yet." }
            }
        },
    };

    let refresh = Some(status.refresh_seconds().unwrap_or(1.0));
    Page {
        title: &title,
        depth: 1,
        verdict: Some(verdict),
        breadcrumb: Some(status.name),
        refresh_seconds: refresh,
        content,
    }
    .render()
}

fn render_content(status: &ClusterStatus<'_>, result: &PollResult) -> Markup {
    let api = format!("/api/v1/clusters/{}", encode_path_segment(status.name));
    let shards = group_by_shard(&result.view);
    let facts = ClusterFacts::new(result);
    let headline = Headline::new(result);
    let urgent_keys = watched_keys::describe_urgent_keys(&result.view);

    let findings = findings::render_section(&headline, result, &api, status.now);
    let keys = watched_keys::render_section(&result.view);
    let nodes = shards::render_section(result, &facts, status.verdict());
    let load = shard_load::render_section(result, &shards, &facts, &api, status.now);
    let incidents = incidents::render_section(status, result);
    let events = events::render_section(status, result);
    let menu = render_menu(&[
        ("findings", "Steps", &findings),
        ("shards", "Shards", &nodes),
        ("load", "Load", &load),
        ("keys", "Keys", &keys),
        ("incidents", "Incidents", &incidents),
        ("events", "Changes", &events),
    ]);

    html! {
        (render_verdict(status, result, &headline, urgent_keys.as_deref()))
        (menu)
        (signals::render_section(result, &facts, status.is_stale()))
        (render_overview(result, &facts.signals, status))
        (findings)
        (incidents::render_remaining_steps(status, result))
        @if urgent_keys.is_some() { (keys) }
        (migrations::render_section(result))
        (nodes)
        (slot_map::render_section(result, &shards))
        (reachability_matrix::render_section(&result.view))
        (load)
        @if urgent_keys.is_none() { (keys) }
        (incidents)
        (events)
        (render_notes(result))
        (render_checks_without_result("unknown", "Checks with unknown result", check_results::unknown_checks(result)))
        (render_checks_without_result("not-applicable", "Checks that do not apply here", check_results::not_applicable_checks(result)))
    }
}

/// Renders a link to each section that the page has. A section is given by its HTML id, its name and its content.
fn render_menu(sections: &[(&str, &str, &Markup)]) -> Markup {
    html! {
        nav #menu aria-label="Sections" {
            @for (id, name, content) in sections {
                @if !content.0.is_empty() { a href={ "#" (id) } { (name) } }
            }
        }
    }
}

fn render_verdict(
    status: &ClusterStatus<'_>,
    result: &PollResult,
    headline: &Headline<'_>,
    urgent_keys: Option<&str>,
) -> Markup {
    let verdict = status.verdict();
    let impact = if status.is_stale() { None } else { impact::format_impact(result) };

    html! {
        section.verdict.(verdict_class(verdict)) #verdict {
            h1 { (render_badge(verdict)) " " (render_name(status.name)) }
            @if status.is_stale() {
                p.bad { "Stale data: polling has stopped, the last poll was " (render_time_ago(result.view.polled_at, status.now)) ". See the log of the exporter." }
            }
            p.headline { (headline.render()) }
            @if let Headline::Finding(OpenFinding { finding, .. }) = headline {
                @if !finding.details.is_empty() { p { bdi { (truncate(&finding.details)) } } }
            }
            @if let Some(impact) = impact {
                p.bad { (impact) "." }
            }
            @if let Headline::Finding(OpenFinding { finding, .. }) = headline { (render_changes(&finding.changes)) }
            @if let Headline::Reshard(_) = headline {
                @if !open_migrations::is_reshard_paused(result) { p { "It needs no action." } }
            } @else if let Some(reshard) = open_migrations::format_running_reshard(result) {
                p { bdi { (truncate(&reshard)) } }
            }
            @if let Some(others) = headline.name_others(result) { p.quiet { a href="#findings" { (others) } } }
            @if let Some(keys) = urgent_keys { p { a.bad href="#keys" { (keys) } } }
            (incidents::render_last(status))
        }
    }
}

/// Renders the key figures and the time of the poll.
fn render_overview(result: &PollResult, signals: &Signals, status: &ClusterStatus<'_>) -> Markup {
    html! {
        section #overview aria-label="Key figures" {
            (render_key_figures(result, signals))
            p.quiet {
                "Last poll: " (render_time_ago(result.view.polled_at, status.now)) ", took " (format_seconds(result.view.duration.as_secs_f64()))
                ". Time between polls: " (format_seconds(result.interval.as_secs_f64())) "."
                @if result.view.facts.service.name != SELF_HOSTED.name { " Service: " (result.view.facts.service.title) "." }
            }
        }
    }
}

/// Key figures of the cluster; those that indicate a problem are highlighted.
fn render_key_figures(result: &PollResult, signals: &Signals) -> Markup {
    let view = &result.view;
    let reachable = view.count_reachable();
    let known = view.members.len().max(view.failed_seeds.len());
    let shards = (view.count_shards() > 0).then(|| view.count_shards().to_string());
    let partitions = match view.partitions.len() {
        0 => None,
        1 => Some("none seen".to_owned()),
        groups => Some(groups.to_string()),
    };

    html! {
        dl.facts {
            (render_key_figure("nodes reachable", Some(format!("{reachable} of {known}")), reachable < known || known == 0))
            (render_key_figure("shards", shards, false))
            (render_key_figure("network partitions", partitions, view.partitions.len() > 1))
            (render_key_figure("memory of the primaries", signals.memory.map(format_memory), false))
            (render_key_figure("keys", signals.keys.map(format_key_count), false))
            @if let Some(share) = signals.hit_rate { (render_key_figure("hit rate", Some(format_short_percent(share)), false)) }
            @if let Some(seconds) = signals.full_in_seconds {
                @if seconds > 0.0 {
                    (render_key_figure("first node full in", Some(format!("about {}", format_seconds(seconds))), true))
                } @else {
                    (render_key_figure("memory of a node", Some("full".to_owned()), true))
                }
            }
        }
    }
}

fn render_key_figure(label: &str, value: Option<String>, is_bad: bool) -> Markup {
    html! {
        div.bad[is_bad] {
            dt { (label) }
            @match value {
                Some(value) => dd { (value) },
                None => dd.missing { "unknown" },
            }
        }
    }
}

/// Renders the checks without a result, each with the reason. `id` is the HTML id of the section.
fn render_checks_without_result<'a>(
    id: &str,
    heading: &str,
    checks: impl Iterator<Item = (&'static str, &'a str)>,
) -> Markup {
    let checks: Vec<_> = checks.collect();
    html! {
        @if !checks.is_empty() {
            section #(id) aria-labelledby={ (id) "-title" } {
                details #{ (id) "-checks" } {
                    summary { h2 #{ (id) "-title" } { (heading) " (" (checks.len()) ")" } }
                    dl { @for (check, reason) in &checks { dt { a href={ "/runbooks/" (check) } { (check) } } dd { bdi { (reason) } } } }
                }
            }
        }
    }
}

/// Notes: information that does not affect the verdict.
fn render_notes(result: &PollResult) -> Markup {
    html! {
        @if !result.notes.is_empty() {
            section #notes aria-labelledby="notes-title" {
                details #notes-list open[result.view.members.is_empty()] {
                    summary { h2 #notes-title { "Notes (" (result.notes.len()) ")" } }
                    @for note in &result.notes {
                        p { bdi { (truncate(&note.content.summary())) } }
                        (findings::render_evidence(&note.content))
                        (findings::render_commands(&note.shell_commands, &result.view.operator))
                    }
                }
            }
        }
    }
}
