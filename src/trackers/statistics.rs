//! Summaries of several measurements.

/// Returns the median, or the lower of the two middle values for an even count; `None` without values.
pub fn lower_median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    values.get(values.len().checked_sub(1)? / 2).copied()
}
