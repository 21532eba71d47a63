//! Draws the share of failing requests during an incident. A point is one unit wide, and the chart is 100 units high.

use maud::{Markup, html};

use rce_analysis::incidents::Incident;
use rce_cluster::model::formats::{format_exact_duration, format_percent};
use rce_cluster::model::time::WallClock;

/// The possible upper ends of the chart's scale. The lowest one that fits the values is used.
const SCALES: [f32; 5] = [0.01, 0.1, 0.25, 0.5, 1.0];

pub(super) fn render_chart(incident: &Incident, clock: WallClock) -> Markup {
    let chart = incident.to_shown_chart();
    let peak = chart.points.iter().flatten().copied().fold(0.0, f32::max);
    let scale = SCALES.into_iter().find(|scale| *scale >= peak && peak > 0.0).unwrap_or(1.0);

    let mut bars = String::new();
    let mut gaps = String::new();
    for (x, point) in chart.points.iter().enumerate() {
        match point {
            None => gaps += &format!("M{x} 0h1v100h-1z"),
            Some(share) if *share > 0.0 => {
                bars += &format!("M{x} 100v-{:.0}h1V100z", (share / scale * 100.0).max(1.0));
            }
            Some(_) => {}
        }
    }

    let alert = incident
        .first_alert
        .as_ref()
        .map(|alert| alert.at.seconds_since(chart.start) / chart.step.as_secs_f64());
    html! {
        figure.failing {
            div aria-hidden="true" { span { (format_percent(scale.into())) } span { "0" } }
            svg.chart.change viewBox={ "0 0 " (chart.points.len().max(1)) " 100" } preserveAspectRatio="none" role="img" aria-labelledby="failing-title" {
                @if !gaps.is_empty() { path.gap d=(gaps) {} }
                @if !bars.is_empty() { path.share d=(bars) {} }
                @if let Some(x) = alert { path.mark d=(format!("M{x:.1} 0v100")) {} }
            }
            div { span { (incident.describe_moment(chart.start, clock)) } span { (incident.describe_moment(chart.end(), clock)) " UTC" } }
            figcaption {
                "A bar is the highest share within " (format_exact_duration(chart.step.as_secs_f64())) "."
                @if alert.is_some() { " The dashed line is the first alert." }
                @if !gaps.is_empty() { " Where the chart is grey, the share is unknown." }
            }
        }
    }
}
