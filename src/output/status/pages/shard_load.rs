//! Section "Load" of a cluster's page: a row for each shard with its requests, failed share, longest PING and busy share, each
//! with a chart, and the commands that take most time. In a large cluster, all but the most remarkable shards are folded.

mod chart;
mod marks;

use std::cmp::Reverse;

use maud::{Markup, html};

use super::html::{render_badge, render_name, truncate};
use super::step_line::GROWTH_STEPS;
use super::usage;
use crate::status::facts::shard_row::{ShardRow, list_rows};
use crate::status::facts::shards::{Shard, find_severities};
use crate::status::facts::verdict::Verdict;
use chart::Chart;
use marks::Marks;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::command_kinds::format_command;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::{format_response_time, format_short_percent};
use rce_cluster::model::plural::format_count;
use rce_cluster::model::time::Now;
use rce_trackers::load::{Figure, Point, STEP_SECONDS};

/// Up to this number of shards, all rows are shown in the order of their slots.
const MAX_PLAIN_ROWS: usize = 8;

/// Number of rows that are not folded in a larger cluster.
const UNFOLDED_ROWS: usize = 5;

/// Number of steps that are drawn as one in a folded row, so that the page of a large cluster stays small.
const FOLDED_RESOLUTION: usize = 4;

/// The share of failed requests from which a shard counts as failing when the rows are sorted.
const NOTABLE_FAILED_RATIO: f64 = 0.01;

/// Requests per second below which differences between the shards are noise.
const NOTABLE_REQUESTS: f64 = 10.0;

/// Renders the section; nothing if no shard has slots.
pub(super) fn render_section(result: &PollResult, shards: &[Shard], api: &str, now: Now) -> Markup {
    let steps = result.history.shard_series.count_steps().next_multiple_of(GROWTH_STEPS);
    let mut rows = list_rows(result, shards, steps);
    if rows.is_empty() {
        return html! {};
    }

    let severities = find_severities(result, Severity::P2);
    let find_severity = |row: &ShardRow<'_>| severities.get(&*row.shard.name).copied();
    let is_large = rows.len() > MAX_PLAIN_ROWS;
    if is_large {
        let traffic = Traffic::from_rows(&rows);
        rows.sort_by_cached_key(|row| {
            (find_severity(row).unwrap_or(Severity::P3), Reverse(Rank::new(row, &traffic)))
        });
    }

    // Without PINGs, the response time of the polls is all that is known about the latency.
    let latency = if result.history.ping_times.is_empty() { Figure::Response } else { Figure::Ping };
    let columns = [Figure::Requests, Figure::Failed, latency, Figure::Busy]
        .map(|figure| (figure, find_scale(&rows, figure)));
    let table = Table { columns, marks: Marks::new(result, shards, steps) };
    let (unfolded, folded) = rows.split_at(if is_large { UNFOLDED_ROWS } else { rows.len() });
    html! {
        section #load aria-labelledby="load-title" {
            h2 #load-title { "Load in the last " (steps as u64 * STEP_SECONDS / 60) " minutes" }
            table.load {
                (table.render_head())
                tbody { @for row in unfolded { (table.render_row(row, find_severity(row), false)) } }
            }
            @if !folded.is_empty() {
                details #more-load {
                    summary { (format_count(folded.len(), "more shard")) ", with fewer problems or less load" }
                    table.load {
                        (table.render_head())
                        tbody { @for row in folded { (table.render_row(row, find_severity(row), true)) } }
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

/// The present requests per second of the shards. Both values are at least [`NOTABLE_REQUESTS`].
struct Traffic {
    total: f64,
    highest: f64,
}

impl Traffic {
    fn from_rows(rows: &[ShardRow<'_>]) -> Self {
        let rates = rows.iter().filter_map(|row| row.latest.get(Figure::Requests));
        Self {
            total: rates.clone().sum::<f64>().max(NOTABLE_REQUESTS),
            highest: rates.fold(NOTABLE_REQUESTS, f64::max),
        }
    }
}

/// How remarkable a shard is; earlier fields count more. The present decides, in coarse steps, so that rows seldom move. The peaks of
/// the charts only order shards that are alike now.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_failing: bool,
    /// The busy share or the share of all requests, whichever is higher.
    load_tenths: u8,
    /// The requests as a share of those of the shard with the most. Among 100 shards, even a hot shard has less than a tenth of all.
    request_quarters: u8,
    /// The highest busy share or failed share in the charts.
    peak_tenths: u8,
    peak_requests: u64,
}

impl Rank {
    fn new(row: &ShardRow<'_>, traffic: &Traffic) -> Self {
        let latest = |figure| row.latest.get(figure).unwrap_or(0.0);
        let peak = |figure| Point::find_peak(&row.points, figure).unwrap_or(0.0);
        let tenths = |ratio: f64| (ratio * 10.0).round() as u8;
        let requests = latest(Figure::Requests);

        Self {
            is_failing: row.latest.is_up() == Some(false) || latest(Figure::Failed) >= NOTABLE_FAILED_RATIO,
            load_tenths: tenths(latest(Figure::Busy).max(requests / traffic.total)),
            request_quarters: (requests / traffic.highest * 4.0).round() as u8,
            peak_tenths: tenths(peak(Figure::Busy).max(peak(Figure::Failed))),
            peak_requests: peak(Figure::Requests) as u64,
        }
    }
}

/// The value at the top of the charts of a figure. All shards have the same scale, so that a hot shard stands out. Each scale
/// has a minimum, such as 10 requests per second, so that noise stays flat.
fn find_scale(rows: &[ShardRow<'_>], figure: Figure) -> f64 {
    let peaks = rows.iter().filter_map(|row| Point::find_peak(&row.points, figure));
    match figure {
        Figure::Requests => round_up(peaks.fold(NOTABLE_REQUESTS, f64::max)),
        Figure::Failed => round_up(peaks.fold(0.05, f64::max)),
        Figure::Response | Figure::Ping => round_up(peaks.fold(0.01, f64::max)),
        Figure::Busy => 1.0,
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
                    @if let Some(severity) = severity { " " (render_badge(Verdict::Firing(severity))) }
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
                    @for (command, is_on_replica) in row.list_costliest_commands() {
                        div {
                            bdi { (truncate(&format_command(&command.name))) } " " span.quantity { (format_short_percent(command.share)) }
                            @if is_on_replica { " " span.quiet { "of a replica" } }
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
            None if matches!(figure, Figure::Response | Figure::Ping) && row.latest.is_up() == Some(false) => span.bad { "unreachable" },
            None if figure == Figure::Failed && row.latest.get(Figure::Requests) == Some(0.0) => span.quiet { "no requests" },
            None => span.quiet { "unknown" },
        }
        @if let Some(peak) = peak { " " span.peak { "max " (format_figure(figure, peak)) } }
    }
}

fn name_figure(figure: Figure) -> &'static str {
    match figure {
        Figure::Requests => "Requests",
        Figure::Failed => "Failed",
        Figure::Response => "Response time",
        Figure::Ping => "Longest PING",
        Figure::Busy => "Busy",
    }
}

fn format_figure(figure: Figure, value: f64) -> String {
    match figure {
        Figure::Requests if value > 0.0 && value < 9.95 => format!("{value:.1}/s"),
        Figure::Requests => format!("{value:.0}/s"),
        Figure::Response | Figure::Ping => format_response_time(value),
        Figure::Failed | Figure::Busy => format_short_percent(value),
    }
}
