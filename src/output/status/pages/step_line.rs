//! Draws the lines of the small charts as SVG. Each time step is one SVG unit wide.

use std::fmt::Write;

use crate::status::facts::text::write_to_string;

/// The time range of the charts grows by this many steps (five minutes) at a time, until it covers the whole stored history.
pub(super) const GROWTH_STEPS: usize = 20;

/// Number of units between 0 and the top of the scale.
const HEIGHT: f64 = 32.0;

/// Units of space above and below the scale, so that a line at its edge is not cut off.
const MARGIN: f64 = 2.0;

/// The attribute `viewBox` of a chart with this number of steps.
pub(super) fn write_view_box(steps: usize) -> String {
    format!("0 -{MARGIN} {steps} {}", HEIGHT + 2.0 * MARGIN)
}

/// The distance from the top of the scale to a value that has this share of the scale.
pub(super) fn find_height(share: f64) -> u8 {
    (HEIGHT * (1.0 - share.clamp(0.0, 1.0))).round() as u8
}

/// The path of a line with a horizontal piece of `resolution` steps for each point. It is interrupted where a point has no height.
pub(super) fn draw_line(heights: impl IntoIterator<Item = Option<u8>>, resolution: usize) -> String {
    let heights = Vec::from_iter(heights);
    write_to_string(|path| {
        let mut x = 0;
        let mut is_drawing = false;

        for run in heights.chunk_by(PartialEq::eq) {
            let width = run.len() * resolution;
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

/// The path of a vertical line through the whole chart, or of a short one at its top.
pub(super) fn draw_vertical_line(x: f64, is_short: bool) -> String {
    format!("M{x:.1} -{MARGIN}v{}", if is_short { 2.0 * MARGIN } else { HEIGHT + 2.0 * MARGIN })
}
