//! Draws the small charts of a shard as SVG.

use maud::{Markup, html};

use crate::status::pages::step_line::{draw_line, find_height, write_view_box};
use rce_trackers::load::{Figure, Point};

/// The points of one shard, as they are drawn.
pub(super) struct Chart {
    points: Vec<Point>,
    /// Number of steps in each point.
    resolution: usize,
}

impl Chart {
    /// Creates a chart that merges every `resolution` steps into one point with their highest values.
    pub(super) fn new(steps: &[Point], resolution: usize) -> Self {
        let merge = |chunk: &[Point]| chunk.iter().copied().fold(Point::default(), Point::merge);
        Self { points: steps.chunks(resolution).map(merge).collect(), resolution }
    }

    /// Renders the chart of a figure, from 0 to `scale`, with the `marks` of events.
    pub(super) fn render(&self, figure: Figure, scale: f64, marks: &Markup) -> Markup {
        let to_height = |value: f64| find_height(value / scale);
        let line =
            draw_line(self.points.iter().map(|point| point.get(figure).map(to_height)), self.resolution);
        let outages = self.points.iter().map(|point| (point.is_up() == Some(false)).then_some(0));
        let outages = draw_line(outages, self.resolution);
        let area = write_view_box(self.points.len() * self.resolution);
        html! {
            svg.chart viewBox=(area) preserveAspectRatio="none" aria-hidden="true" {
                @if !outages.is_empty() { path.outage d=(outages) {} }
                (marks)
                @if !line.is_empty() { path.line d=(line) {} }
            }
        }
    }
}
