//! The commands, clients and key prefixes in the section "Load" of a cluster's page.

use maud::{Markup, html};

use super::html::{render_name, render_table_head};
use crate::status::facts::usage::Usage;
use rce_analysis::poll_result::PollResult;
use rce_cluster::commands::OptIns;

/// The most entries of each table. The JSON and the metrics have all.
const MAX_ROWS: usize = 8;

pub(super) fn render_tables(result: &PollResult) -> Markup {
    let tables = Usage::new(result).list_tables(MAX_ROWS);
    html! {
        @if !tables.is_empty() {
            div.usage {
                @for table in tables {
                    table {
                        caption { (table.title) }
                        (render_table_head(table.columns))
                        tbody { @for row in &table.rows { tr { @for cell in row { td { (render_name(cell)) } } } } }
                    }
                }
            }
        }
        (render_hint(result.opt_ins))
    }
}

/// Names the settings that are off, each with the question that it answers.
fn render_hint(opt_ins: OptIns) -> Markup {
    html! {
        @if !opt_ins.key_prefixes || !opt_ins.client_stats {
            p.quiet {
                @if !opt_ins.key_prefixes { "To see which keys take the memory, set " code { "key_prefixes: true" } ". " }
                @if !opt_ins.client_stats { "To see who holds the connections, set " code { "client_stats: true" } "." }
            }
        }
    }
}
