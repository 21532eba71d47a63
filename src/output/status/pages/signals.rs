//! The four signals on the pages: a tile with the limit and the last half hour for the page of a cluster, and a value for a table.

use maud::{Markup, html};

use super::headline::render_quantities;
use super::html::{render_badge, render_name, verdict_class};
use super::step_line::{GROWTH_STEPS, draw_line, find_height, write_view_box};
use crate::status::facts::cluster_facts::ClusterFacts;
use crate::status::facts::signal_words::{format_limit, format_signal, format_signal_value, name_signal};
use crate::status::facts::verdict::Verdict;
use rce_analysis::poll_result::PollResult;
use rce_analysis::signals::{Signal, SignalSeries, Signals};
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::format_bytes;
use rce_cluster::model::plural::format_count;
use rce_cluster::model::slots::SLOT_COUNT;
use rce_diagnosis::checks::has_moved_slots;
use rce_trackers::load::STEP_SECONDS;

/// The scale of a chart is at least this many times as high as its limit, so that the line of the limit is inside the chart.
const ROOM_ABOVE_LIMIT: f64 = 1.25;

/// Renders the tiles. If the result `is_stale`, they have only their charts.
pub(super) fn render_section(result: &PollResult, facts: &ClusterFacts<'_>, is_stale: bool) -> Markup {
    let signals = if is_stale { Signals::default() } else { facts.signals };
    let series = &result.signal_series;
    let steps = series.count_steps().next_multiple_of(GROWTH_STEPS);

    html! {
        section #signals aria-labelledby="signals-title" {
            h2.hidden #signals-title { "Signals" }
            @for signal in Signal::ALL {
                @let verdict = signals.severity(signal).map(Verdict::Firing);
                article class={ "signal " (verdict.map(verdict_class).unwrap_or_default()) } {
                    h3 { (name_signal(signal)) @if let Some(verdict) = verdict { " " (render_badge(verdict)) } }
                    p.value { (render_cluster_value(&result.view, &signals, signal)) }
                    div.quiet {
                        @if let Some(limit) = format_limit(&signals, signal) { div { "Limit: " (render_quantities(&limit)) } }
                        @if signal == Signal::Gossip && let Some(reason) = excuse_gossip(result, &signals) { div { b { (reason) } } }
                        (render_worst_node(&result.view, &signals, signal))
                        @let unknown = facts.count_unknown(signal);
                        @if unknown > 0 && signals.value(signal).is_some() { div { b { "Unknown for " (format_count(unknown, "node")) } } }
                    }
                    @if let Some(worst) = series.find_worst(signal) {
                        (render_chart(series, signal, signals.limit(signal), steps))
                        p.period {
                            span { "last " (steps as u64 * STEP_SECONDS / 60) " min" } " "
                            @if let Some(peak) = describe_peak(signal, worst) { span { (peak) } }
                        }
                    }
                }
            }
        }
    }
}

/// Describes the worst value of a chart; `None` if no value could be better.
fn describe_peak(signal: Signal, worst: f64) -> Option<String> {
    let (word, best) = match signal {
        Signal::Coverage => ("lowest", f64::from(SLOT_COUNT)),
        Signal::Fragmentation => ("highest", 1.0),
        Signal::Lag | Signal::Gossip => ("highest", 0.0),
    };
    (worst != best).then(|| format!("{word} {}", format_signal_value(signal, worst)))
}

/// Explains why a gossip rate above its limit has no finding.
fn excuse_gossip(result: &PollResult, signals: &Signals) -> Option<&'static str> {
    let gossip = signals.gossip?;
    if gossip.per_second <= gossip.limit_per_second || signals.severity(Signal::Gossip).is_some() {
        return None;
    }

    let view = &result.view;
    let reshards = &result.history.transfers.reshards;
    if has_moved_slots(&view.members[gossip.node].label, reshards, view.polled_at, result.interval) {
        return Some("The limit does not apply in a reshard, which announces each slot to all nodes.");
    }
    let has_failed_node = view.members.iter().any(|member| member.flagged_by > 0);
    has_failed_node.then_some("Pings to failed nodes do not count for the limit.")
}

/// Renders the value of a signal, in the colour of its finding; `None` if it is unknown. A lag has its age from one second on, because few
/// bytes can be far too old.
pub(super) fn render_value(signals: &Signals, signal: Signal) -> Option<Markup> {
    if signal == Signal::Lag
        && let Some(old) = signals.lag.filter(|it| it.lag.seconds >= 1.0)
    {
        return Some(mark_finding(signals, signal, &old.lag.to_string()));
    }
    Some(mark_finding(signals, signal, &format_signal(signals, signal)?))
}

/// Renders a text about a signal in the colour of the signal's finding.
pub(super) fn mark_finding(signals: &Signals, signal: Signal, text: &str) -> Markup {
    html! {
        @match signals.severity(signal) {
            Some(severity) => b.exceeded.(verdict_class(Verdict::Firing(severity))) { (render_quantities(text)) },
            None => (render_quantities(text)),
        }
    }
}

/// Renders the value of a signal of a whole cluster, or why there is none.
pub(super) fn render_cluster_value(view: &ClusterView, signals: &Signals, signal: Signal) -> Markup {
    let lacks_replicas = view.has_reply() && view.members.iter().all(|it| it.role == Some(Role::Primary));
    let reason = if signal == Signal::Lag && lacks_replicas { "no replicas" } else { "unknown" };
    render_value(signals, signal).unwrap_or_else(|| html! { span.missing { (reason) } })
}

/// Names the node whose value a tile shows. If nothing lags, or all fragmentation is low, no node stands out.
fn render_worst_node(view: &ClusterView, signals: &Signals, signal: Signal) -> Markup {
    if signal == Signal::Fragmentation
        && let Some(low) = signals.fragmentation.filter(|it| it.is_low)
    {
        return html! { div { "At most " (format_bytes(low.wasted_bytes as u64)) " wasted" } };
    }

    html! {
        @if let Some(index) = signals.node(signal) && signals.value(signal) != Some(0.0) {
            div { "Highest: " (render_name(&view.add_host_names(&view.members[index].label))) }
        }
    }
}

/// Draws the last `steps` steps of a signal, and a dashed line at its present limit.
fn render_chart(series: &SignalSeries, signal: Signal, limit: Option<f64>, steps: usize) -> Markup {
    let bottom = if signal == Signal::Fragmentation { 1.0 } else { 0.0 };
    let above_limit = limit.map_or(0.0, |limit| (limit - bottom) * ROOM_ABOVE_LIMIT);
    let values = series.list_values(signal).flatten();
    let scale = values.map(|value| value - bottom).fold(above_limit, f64::max).max(f64::MIN_POSITIVE);
    let to_height = |value: f64| find_height((value - bottom) / scale);

    let before_first_poll = std::iter::repeat_n(None, steps - series.count_steps());
    let heights = before_first_poll.chain(series.list_values(signal)).map(|value| value.map(to_height));
    html! {
        svg.chart viewBox=(write_view_box(steps)) preserveAspectRatio="none" aria-hidden="true" {
            @if let Some(limit) = limit { path.limit d=(draw_line([Some(to_height(limit))], steps)) {} }
            path.history d=(draw_line(heights, 1)) {}
        }
    }
}
