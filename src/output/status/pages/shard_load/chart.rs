//! Draws the small charts of a shard as SVG. Each time step is one SVG unit wide.

use std::fmt::Write;

use maud::{Markup, html};

use crate::status::facts::text::write_to_string;
use rce_trackers::load::{Figure, Point};

/// Number of units between 0 and the top of the scale.
const HEIGHT: f64 = 32.0;

/// Units of space above and below the scale, so that a line at its edge is not cut off.
const MARGIN: f64 = 2.0;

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
        let to_y = |value: f64| (HEIGHT * (1.0 - (value / scale).min(1.0))).round() as u8;
        let line = self.draw_line(self.points.iter().map(|point| point.get(figure).map(to_y)));
        let outages =
            self.draw_line(self.points.iter().map(|point| (point.is_up() == Some(false)).then_some(0)));
        let area = format!("0 -{MARGIN} {} {}", self.points.len() * self.resolution, HEIGHT + 2.0 * MARGIN);
        html! {
            svg.chart viewBox=(area) preserveAspectRatio="none" aria-hidden="true" {
                @if !outages.is_empty() { path.outage d=(outages) {} }
                (marks)
                @if !line.is_empty() { path.line d=(line) {} }
            }
        }
    }

    /// The path of a line with a horizontal piece for each point. It is interrupted where a point has no height.
    fn draw_line(&self, heights: impl Iterator<Item = Option<u8>>) -> String {
        let heights = Vec::from_iter(heights);
        write_to_string(|path| {
            let mut x = 0;
            let mut is_drawing = false;

            for run in heights.chunk_by(PartialEq::eq) {
                let width = run.len() * self.resolution;
                match run[0] {
                    Some(y) if is_drawing => write!(path, "V{y}h{width}")?,
                    Some(y) => write!(path, "M{x} {y}h{width}")?,
                    None => {}
                }
                x += width;
                is_drawing = run[0].is_some();
            }
            Ok(())
        })
    }
}

/// The path of a vertical line through the whole chart, or of a short one at its top.
pub(super) fn draw_vertical_line(x: f64, is_short: bool) -> String {
    format!("M{x:.1} -{MARGIN}v{}", if is_short { 2.0 * MARGIN } else { HEIGHT + 2.0 * MARGIN })
}
