//! The start page: one row per cluster, the greatest harm first.

use std::cmp::Reverse;

use maud::{Markup, html};

use super::cluster_filter::ClusterFilter;
use super::headline::Headline;
use super::html::{Page, render_badge, render_name, render_table_head, render_time_ago, verdict_class};
use super::incidents;
use super::signals::render_cluster_value;
use super::watched_keys::describe_urgent_keys;
use crate::status::ClusterStatus;
use crate::status::facts::impact::format_impact;
use crate::status::facts::paths::encode_path_segment;
use crate::status::facts::urgency::Urgency;
use crate::status::facts::verdict::{Verdict, worst_verdict};
use rce_analysis::poll_result::PollResult;
use rce_analysis::signals::{Signal, Signals};
use rce_cluster::model::plural::{choose_form, format_count};
use rce_cluster::model::sorting::Order;

/// Seconds between two refreshes until a cluster has a result with its own interval.
const DEFAULT_REFRESH_SECONDS: f64 = 5.0;

const COLUMNS: [&str; 10] = [
    "Verdict",
    "Cluster",
    "Findings",
    "Slot coverage",
    "Lag",
    "Fragmentation",
    "Gossip",
    "Nodes up",
    "Last poll",
    "Metrics",
];

/// Renders the start page for the clusters that a filter selects. `reload` is whether `POST /-/reload` is enabled.
pub fn render_start_page(clusters: &[ClusterStatus<'_>], filter: &ClusterFilter, reload: bool) -> String {
    let selected = clusters.iter().filter(|status| filter.matches(status.labels));
    let mut rows: Vec<_> = selected.map(|status| (status.verdict(), status)).collect();
    // A stable sort: clusters that are equally urgent keep the order of the configuration.
    rows.order_by_key(|(verdict, status)| {
        Reverse((Urgency::new(*verdict, status.recent_result()), status.is_stale()))
    });

    let worst = worst_verdict(rows.iter().map(|(verdict, _)| *verdict));
    let unhealthy = rows.iter().filter(|(verdict, _)| *verdict != Verdict::Ok).count();
    let refresh = clusters
        .iter()
        .filter_map(ClusterStatus::refresh_seconds)
        .reduce(f64::min)
        .unwrap_or(DEFAULT_REFRESH_SECONDS);

    let content = html! {
        section.verdict.(verdict_class(worst)) #verdict {
            h1 {
                (render_badge(worst))
                @match (rows.len(), unhealthy) {
                    (0, _) if !filter.is_empty() => " No cluster matches the filter",
                    (0, _) => " No clusters configured",
                    (1, 0) => " Cluster healthy",
                    (all, 0) => { " All " (all) " clusters healthy" }
                    (all, some) => { " " (some) " of " (format_count(all, "cluster")) " " (choose_form(some, "needs", "need")) " attention" }
                }
            }
            @if rows.len() < clusters.len() {
                p { "The filter hides " (clusters.len() - rows.len()) " of " (format_count(clusters.len(), "cluster")) "." }
            }
        }
        section #clusters aria-label="Clusters" {
            (filter.render_links(&Vec::from_iter(clusters.iter().map(|status| status.labels))))
            div.scroll tabindex="0" role="group" aria-label="Clusters" {
                table.clusters {
                    (render_table_head(&COLUMNS))
                    tbody { @for (verdict, status) in &rows { (render_row(*verdict, status)) } }
                }
            }
        }
        @if reload {
            p { code { "POST /-/reload" } " reloads the configuration." }
        }
    };

    let title = format!("{} · {unhealthy} of {}", worst.as_str(), format_count(rows.len(), "cluster"));
    Page {
        title: &title,
        depth: 0,
        verdict: Some(worst),
        breadcrumb: None,
        refresh_seconds: Some(refresh),
        content,
    }
    .render()
}

fn render_row(verdict: Verdict, status: &ClusterStatus<'_>) -> Markup {
    let labels = Vec::from_iter(status.labels.values().into_iter().flatten());
    html! {
        tr {
            td { (render_badge(verdict)) }
            th scope="row" {
                a href={ "/clusters/" (encode_path_segment(status.name)) } { (render_name(status.name)) }
                @if let [first, others @ ..] = &labels[..] {
                    div.quiet { (render_name(first)) @for other in others { " · " (render_name(other)) } }
                }
            }
            @match status.result {
                Some(result) => (render_state(result, status)),
                None => td colspan="7" { "first poll still running" },
            }
            td { a href={ "/metrics?cluster=" (encode_path_segment(status.name)) } { "metrics" span.hidden { " of " (render_name(status.name)) } } }
        }
    }
}

fn render_state(result: &PollResult, status: &ClusterStatus<'_>) -> Markup {
    let view = &result.view;
    let reachable = view.count_reachable();
    let known = view.members.len().max(view.failed_seeds.len());
    let signals = if status.is_stale() { Signals::default() } else { result.measure_signals().cluster };

    html! {
        td { @if status.is_stale() { b { "Stale data, as of the last poll: " } } (render_headline(result)) (incidents::render_last(status)) }
        @for signal in Signal::ALL { td.reading { (render_cluster_value(view, &signals, signal)) } }
        td.bad[reachable < known || known == 0] { (reachable) " of " (known) }
        td.bad[status.is_stale()] { (render_time_ago(view.polled_at, status.now)) @if status.is_stale() { ", stale" } }
    }
}

/// Renders the headline, what clients notice, and the names of the other problems.
fn render_headline(result: &PollResult) -> Markup {
    let headline = Headline::new(result);
    html! {
        (headline.render())
        @if let Some(impact) = format_impact(result) { div.quiet { (impact) "." } }
        @if let Some(others) = headline.name_others(result) { div.quiet { (others) } }
        @if let Some(keys) = describe_urgent_keys(&result.view) { div.bad { (keys) } }
    }
}
