//! The commands, clients and key prefixes in the reports of `check --exporter`.

use itertools::Itertools;
use textwrap::core::display_width;

use crate::status::facts::usage::{Usage, UsageTable};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::control_characters::replace_control_characters;

/// Returns the lines of each table, with up to `limit` entries. No line has a control character.
pub(super) fn list_usage_tables(result: &PollResult, limit: usize) -> Vec<Vec<String>> {
    Usage::new(result).list_tables(limit).iter().map(list_lines).collect()
}

fn list_lines(table: &UsageTable) -> Vec<String> {
    let mut rows = vec![Vec::from_iter(table.columns.iter().map(|column| column.to_uppercase()))];
    for row in &table.rows {
        rows.push(row.iter().map(|cell| replace_control_characters(cell).into_owned()).collect());
    }

    let measure_column =
        |column: usize| rows.iter().map(|row| display_width(&row[column])).max().unwrap_or(0);
    let widths = Vec::from_iter((0..table.columns.len()).map(measure_column));
    let pad = |(cell, width): (&String, &usize)| cell.clone() + &" ".repeat(width - display_width(cell));
    rows.iter().map(|row| row.iter().zip(&widths).map(pad).join("  ").trim_end().to_owned()).collect()
}
