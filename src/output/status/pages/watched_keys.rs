//! Section "Watched keys" of a cluster's page.

use maud::{Markup, html};

use super::html::{render_name, render_table_head, truncate};
use crate::status::facts::watched_keys::{KeyFact, KeyRow, QueueState, describe_further_keys, list_key_rows};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::plural::{choose_form, format_count_with};

/// Keys that the page shows, at most.
const MAX_KEYS: usize = 100;

/// Up to this number of keys, the section is open even if no key needs attention.
const MAX_UNFOLDED_KEYS: usize = 20;

/// Writes `2 watched keys need attention`; `None` if no key does.
pub(super) fn describe_urgent_keys(view: &ClusterView) -> Option<String> {
    let rows = list_key_rows(view, usize::MAX);
    let urgent = rows.iter().filter(|row| row.state == QueueState::NeedsAttention).count();
    (urgent > 0)
        .then(|| format!("{} attention", format_count_with(urgent, "watched key needs", "watched keys need")))
}

/// Renders the section, if the cluster has watched keys.
pub(super) fn render_section(view: &ClusterView) -> Markup {
    let rows = list_key_rows(view, MAX_KEYS);
    if rows.is_empty() {
        return html! {};
    }

    let count = |state| rows.iter().filter(|row| row.state == state).count();
    let urgent = count(QueueState::NeedsAttention);
    let unknown = count(QueueState::Unknown);
    html! {
        section #keys aria-labelledby="keys-title" {
            details #keys-list open[rows.len() <= MAX_UNFOLDED_KEYS || urgent > 0] {
                summary {
                    h2 #keys-title { "Watched keys (" (rows.len()) ")" }
                    @if urgent > 0 { " · " span.bad { (urgent) " " (choose_form(urgent, "needs", "need")) " attention" } }
                    @if unknown > 0 { " · " span.doubt { (unknown) " unknown" } }
                }
                table.keys {
                    (render_table_head(&["Key", "Length", "Jobs and consumer groups"]))
                    tbody { @for row in rows.iter().take(MAX_KEYS) { (render_row(row)) } }
                }
                @if let Some(further) = describe_further_keys(&view.watched_keys, MAX_KEYS) { p.quiet { (further) } }
            }
        }
    }
}

fn render_row(row: &KeyRow<'_>) -> Markup {
    html! {
        tr {
            th scope="row" { (render_name(&row.key.name)) }
            td { (render_fact(&row.length)) }
            td { @for detail in &row.details { (render_fact(detail)) } }
        }
    }
}

fn render_fact(fact: &KeyFact) -> Markup {
    html! { div.bad[fact.state == QueueState::NeedsAttention].doubt[fact.state == QueueState::Unknown] { bdi { (truncate(&fact.text)) } } }
}
