//! Section "Load" of a cluster's page: a row for each shard with its requests, failed share, longest PING and busy share, each
//! with a chart, and the commands that take most time. The order and the folding are those of the section "Shards".

mod chart;
mod marks;

use std::collections::BTreeMap;

use maud::{Markup, html};

use super::html::{render_badge, render_name, truncate};
use super::step_line::GROWTH_STEPS;
use super::usage;
use crate::status::facts::cluster_facts::{ClusterFacts, ShardFacts};
use crate::status::facts::shard_row::{ShardRow, list_rows};
use crate::status::facts::shards::Shard;
use crate::status::facts::verdict::Verdict;
use chart::Chart;
use marks::Marks;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::command_kinds::format_command;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::{format_byte_rate, format_response_time, format_short_percent};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::time::Now;
use rce_trackers::load::{Figure, Point, STEP_SECONDS};

/// Number of steps that are drawn as one in a folded row, so that the page of a large cluster stays small.
const FOLDED_RESOLUTION: usize = 4;

/// Requests per second below which differences between the shards are noise.
const NOTABLE_REQUESTS: f64 = 10.0;

/// Renders the section; nothing if no shard has slots.
pub(super) fn render_section(
    result: &PollResult,
    shards: &[Shard],
    facts: &ClusterFacts<'_>,
    api: &str,
    now: Now,
) -> Markup {
    let steps = result.history.shard_series.count_steps().next_multiple_of(GROWTH_STEPS);
    let rows = list_rows(result, shards, steps);
    if rows.is_empty() {
        return html! {};
    }

    // A shard without slots has no row, and the two primaries of a split brain share one.
    let mut by_name = BTreeMap::from_iter(rows.iter().map(|row| (&row.shard.name, row)));
    let mut take_rows = |shards: &[ShardFacts<'_>]| {
        Vec::from_iter(shards.iter().filter_map(|shard| Some((by_name.remove(&shard.name)?, shard.severity))))
    };
    let chosen = facts.choose_shards();
    let unfolded = take_rows(chosen.shown);
    let folded = take_rows(chosen.hidden);

    // Without PINGs, the response time of the polls is all that is known about the latency.
    let latency = if result.history.ping_times.is_empty() { Figure::Response } else { Figure::ShardPing };
    let columns = [Figure::Requests, Figure::Failed, latency, Figure::ShardBusy]
        .map(|figure| (figure, find_scale(&rows, figure)));
    let table = Table { columns, marks: Marks::new(result, shards, steps) };
    html! {
        section #load aria-labelledby="load-title" {
            h2 #load-title { "Load in the last " (steps as u64 * STEP_SECONDS / 60) " minutes" }
            table.load {
                (table.render_head())
                tbody { @for (row, severity) in &unfolded { (table.render_row(row, *severity, false)) } }
            }
            @if !folded.is_empty() {
                details #more-load {
                    summary { (format_count(folded.len(), "more shard")) }
                    table.load {
                        (table.render_head())
                        tbody { @for (row, severity) in &folded { (table.render_row(row, *severity, true)) } }
                    }
                }
            }
            (table.marks.render_legend(now))
            p.quiet {
                "A gap is unknown. Red is a time in which the primary was unreachable. Vertical lines are events. "
                a href={ (api) "/load" } { "All figures as JSON" } "."
            }
            (usage::render_tables(result))
        }
    }
}

/// The value at the top of the charts of a figure. All shards have the same scale, so that a hot shard stands out. Each scale
/// has a minimum, such as 10 requests per second, so that noise stays flat.
fn find_scale(rows: &[ShardRow<'_>], figure: Figure) -> f64 {
    let peaks = rows.iter().filter_map(|row| Point::find_peak(&row.points, figure));
    match figure {
        Figure::Requests | Figure::SentBytes => round_up(peaks.fold(NOTABLE_REQUESTS, f64::max)),
        Figure::Failed => round_up(peaks.fold(0.05, f64::max)),
        Figure::Response | Figure::Ping | Figure::ShardPing => round_up(peaks.fold(0.01, f64::max)),
        Figure::Busy | Figure::ShardBusy => 1.0,
    }
}

/// Rounds up to 1, 2 or 5 times a power of ten: 130 becomes 200.
fn round_up(value: f64) -> f64 {
    let power = 10_f64.powf(value.log10().floor());
    [1.0, 2.0, 5.0]
        .map(|digit| digit * power)
        .into_iter()
        .find(|top| value <= top * 1.0001)
        .unwrap_or(10.0 * power)
}

struct Table<'a> {
    /// The figure of each chart, with the value at its top.
    columns: [(Figure, f64); 4],
    marks: Marks<'a>,
}

impl Table<'_> {
    fn render_head(&self) -> Markup {
        html! {
            thead { tr {
                th scope="col" { "Shard" }
                @for (figure, scale) in self.columns {
                    th scope="col" { (name_figure(figure)) " " span.scale { "0 to " (format_figure(figure, scale).replace(".0 ", " ")) } }
                }
                th scope="col" { "Most time" }
            } }
        }
    }

    fn render_row(&self, row: &ShardRow<'_>, severity: Option<Severity>, is_folded: bool) -> Markup {
        let chart = Chart::new(&row.points, if is_folded { FOLDED_RESOLUTION } else { 1 });
        let lines = self.marks.render_lines(&row.shard.name);
        let letters = (!is_folded).then(|| self.marks.render_letters(&row.shard.name));

        html! {
            tr {
                th scope="row" {
                    span.swatch.{ "s" (row.shard.colour) } {} " " (render_name(&row.primary.label))
                    @if let Some(severity @ (Severity::P1 | Severity::P2)) = severity { " " (render_badge(Verdict::Firing(severity))) }
                    @if let Some(name) = row.host_name { div { (render_name(name)) } }
                    div.quiet { (format_count(row.shard.slots.len(), "slot")) }
                }
                @for (figure, scale) in self.columns {
                    td data-name=(name_figure(figure)) {
                        (render_value(row, figure))
                        @if let Some(letters) = &letters { (letters) }
                        (chart.render(figure, scale, &lines))
                    }
                }
                td {
                    @for (command, replica) in row.list_costliest_commands() {
                        div {
                            bdi { (truncate(&format_command(&command.name))) } " " span.quantity { (format_short_percent(command.share)) }
                            @if let Some(replica) = replica { " " (render_replica(replica)) }
                        }
                    }
                }
            }
        }
    }
}

/// Renders the value of the last poll, and the peak of the chart if that is more than 1.5 times as high.
fn render_value(row: &ShardRow<'_>, figure: Figure) -> Markup {
    let latest = row.latest.get(figure);
    let peak = Point::find_peak(&row.points, figure).filter(|peak| *peak > 1.5 * latest.unwrap_or(0.0));
    html! {
        @match latest {
            Some(value) => b { (format_figure(figure, value)) },
            None if matches!(figure, Figure::Response | Figure::ShardPing) && row.latest.is_up() == Some(false) => span.bad { "unreachable" },
            None if figure == Figure::Failed && row.latest.get(Figure::Requests) == Some(0.0) => span.quiet { "no requests" },
            None => span.quiet { "unknown" },
        }
        @if let Some(peak) = peak { " " span.peak { "max " (format_figure(figure, peak)) } }
        @match (figure, row.latest.get(Figure::SentBytes), row.busy_replica) {
            (Figure::Requests, Some(bytes), _) => { " " span.peak { (format_figure(Figure::SentBytes, bytes)) " sent" } }
            (Figure::ShardBusy, _, Some(replica)) => { " " (render_replica(replica)) }
            _ => {}
        }
    }
}

fn render_replica(replica: &Member) -> Markup {
    html! { span.quiet { "on the replica " (render_name(&replica.label)) } }
}

fn name_figure(figure: Figure) -> &'static str {
    match figure {
        Figure::Requests | Figure::SentBytes => "Requests",
        Figure::Failed => "Failed",
        Figure::Response => "Response time",
        Figure::Ping | Figure::ShardPing => "Longest PING",
        Figure::Busy | Figure::ShardBusy => "Busy",
    }
}

fn format_figure(figure: Figure, value: f64) -> String {
    match figure {
        Figure::Requests if value > 0.0 && value < 9.95 => format!("{value:.1}/s"),
        Figure::Requests => format!("{value:.0}/s"),
        Figure::SentBytes => format_byte_rate(value),
        Figure::Response | Figure::Ping | Figure::ShardPing => format_response_time(value),
        Figure::Failed | Figure::Busy | Figure::ShardBusy => format_short_percent(value),
    }
}
