//! The page of one cluster: verdict, findings with their first steps, then incidents, load, slots, nodes and events.

use maud::{Markup, html};

use super::headline::{Headline, render_changes};
use super::html::{Page, render_badge, render_name, render_time_ago, truncate, verdict_class};
use super::{
    events, findings, incidents, migrations, reachability_matrix, shard_load, shards, slot_map, watched_keys,
};
use crate::status::ClusterStatus;
use crate::status::facts::paths::encode_path_segment;
use crate::status::facts::shards::group_by_shard;
use crate::status::facts::text::format_covered_slots;
use crate::status::facts::{check_results, impact, open_migrations};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::count_contested_slots;
use rce_cluster::model::formats::format_seconds;
use rce_cluster::model::plural::format_count;
use rce_cluster::model::service::SELF_HOSTED;
use rce_diagnosis::advice::Causes;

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
        verdict: Some(verdict),
        breadcrumb: Some(status.name),
        refresh_seconds: refresh,
        content,
    }
    .render()
}

fn render_content(status: &ClusterStatus<'_>, result: &PollResult) -> Markup {
    let api = format!("/api/v1/clusters/{}", encode_path_segment(status.name));
    let causes = Causes::new(&result.check_results, &result.view);
    let roots = causes.group();
    let shards = group_by_shard(&result.view);
    let problems = causes.list_problems();
    let headline = Headline::new(result, &problems);

    html! {
        (render_verdict(status, result, &headline, problems.len()))
        (findings::render_section(&causes, &roots, &headline, result, &api, status.now))
        (incidents::render_remaining_steps(status))
        (render_overview(result, status))
        (render_notes(result))
        (render_checks_without_result("unknown", "Checks with unknown result", check_results::unknown_checks(result)))
        (incidents::render_section(status))
        (migrations::render_section(result))
        (shard_load::render_section(result, &shards, &api, status.now))
        (watched_keys::render_section(&result.view))
        (slot_map::render_section(result, &shards))
        (reachability_matrix::render_section(&result.view))
        (shards::render_section(result, &shards))
        (events::render_section(result, &api, status.now))
        (render_checks_without_result("not-applicable", "Checks that do not apply here", check_results::not_applicable_checks(result)))
    }
}

fn render_verdict(
    status: &ClusterStatus<'_>,
    result: &PollResult,
    headline: &Headline<'_>,
    problems: usize,
) -> Markup {
    let others = headline.count_others(problems);
    let verdict = status.verdict();
    let impact = if status.is_stale() { None } else { impact::format_impact(result) };

    html! {
        section.verdict.(verdict_class(verdict)) #verdict {
            h1 { (render_badge(verdict)) " " (render_name(status.name)) }
            @if status.is_stale() {
                p.bad { "Stale data: polling has stopped, the last poll was " (render_time_ago(result.view.polled_at, status.now)) ". See the log of the exporter." }
            }
            p.headline { (headline.render()) }
            @if let Headline::Finding(finding) = headline {
                @if !finding.details().is_empty() { p { bdi { (truncate(finding.details())) } } }
            }
            @if let Some(impact) = impact {
                p.bad { (impact) "." }
            }
            @if let Headline::Finding(finding) = headline { (render_changes(&finding.changes)) }
            @if let Headline::Reshard(_) = headline {
                p { "It needs no action." }
            } @else if let Some(reshard) = open_migrations::format_running_reshard(result) {
                p { bdi { (truncate(&reshard)) } }
            }
            (incidents::render_last(status))
            @if others > 0 { p.quiet { a href="#findings" { (format_count(others, "other finding")) } } }
        }
    }
}

/// Renders the key figures and the time of the poll. The page puts them after the findings, so that the first repair command fits on
/// the first screen of a phone.
fn render_overview(result: &PollResult, status: &ClusterStatus<'_>) -> Markup {
    html! {
        section #overview aria-label="Key figures" {
            (render_key_figures(result))
            p.quiet {
                "Last poll: " (render_time_ago(result.view.polled_at, status.now)) ", took " (format_seconds(result.view.duration.as_secs_f64()))
                ". Time between polls: " (format_seconds(result.interval.as_secs_f64())) "."
                @if result.view.facts.service.name != SELF_HOSTED.name { " Service: " (result.view.facts.service.title) "." }
            }
        }
    }
}

/// Key figures of the cluster; those that indicate a problem are highlighted.
fn render_key_figures(result: &PollResult) -> Markup {
    let view = &result.view;
    let coverage = &result.view.coverage;
    let reachable = view.count_reachable();
    let known = view.members.len().max(view.failed_seeds.len());
    let votes = view.count_reachable_voting_primaries();
    let quorum = view.quorum();

    let shards = view.count_shards();
    let migrating: u32 = result.history.migrations.iter().map(|migration| migration.slots.len().max(1)).sum();
    let partitions = match view.partitions.len() {
        0 => "unknown".to_owned(),
        1 => "none seen".to_owned(),
        groups => groups.to_string(),
    };

    // Only a majority can show that something is absent.
    let format_seen = |is_seen: bool, value: &dyn ToString| {
        if is_seen || result.has_majority { value.to_string() } else { "unknown".to_owned() }
    };

    html! {
        dl.facts {
            (render_key_figure("nodes reachable", &format!("{reachable} of {known}"), reachable < known || known == 0))
            (render_key_figure("slots covered", format_covered_slots(result).as_deref().unwrap_or("unknown"), coverage.count_uncovered() > 0))
            @let contested = count_contested_slots(view);
            (render_key_figure("slot conflicts", &format_seen(contested > 0, &contested), contested > 0))
            (render_key_figure("slots migrating", &format_seen(migrating > 0, &migrating), false))
            (render_key_figure("network partitions", &partitions, view.partitions.len() != 1))
            (render_key_figure("distinct slot maps", &format_seen(view.count_slot_maps() > 0, &view.count_slot_maps()), view.count_slot_maps() != 1))
            @if view.facts.has_gossip {
                (render_key_figure("votes reachable / quorum", &format_seen(shards > 0, &format!("{votes} / {quorum}")), votes < quorum))
            }
            (render_key_figure("shards", &format_seen(shards > 0, &shards), shards == 0))
        }
    }
}

fn render_key_figure(label: &str, value: &str, is_bad: bool) -> Markup {
    html! { div.bad[is_bad] { dt { (label) } dd { (value) } } }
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
                        p { bdi { (truncate(&note.content.summary)) } }
                        (findings::render_evidence(&note.content))
                        (findings::render_commands(&note.shell_commands, &result.view.operator))
                    }
                }
            }
        }
    }
}
