//! Section "Watched keys" of a cluster's page.

use maud::{Markup, html};

use super::html::{render_name, render_table_head, truncate};
use crate::status::facts::watched_keys::{describe_further_keys, list_key_rows};
use rce_cluster::model::cluster_view::ClusterView;

/// Keys that the page shows, at most.
const MAX_KEYS: usize = 100;

/// Up to this number of keys, the section is open.
const MAX_UNFOLDED_KEYS: usize = 20;

/// Renders the section, if the cluster has watched keys.
pub(super) fn render_section(view: &ClusterView) -> Markup {
    let keys = &view.watched_keys;
    html! {
        @if !keys.is_empty() {
            section #keys aria-labelledby="keys-title" {
                details #keys-list open[keys.len() <= MAX_UNFOLDED_KEYS] {
                    summary { h2 #keys-title { "Watched keys (" (keys.len()) ")" } }
                    div.scroll tabindex="0" role="group" aria-labelledby="keys-title" {
                        table {
                            (render_table_head(&["Key", "Length", "Jobs and consumer groups"]))
                            tbody {
                                @for row in list_key_rows(keys, MAX_KEYS) {
                                    tr {
                                        th scope="row" { (render_name(row.name)) }
                                        td { (truncate(&row.length)) }
                                        td { @for line in &row.details { div { bdi { (truncate(line)) } } } }
                                    }
                                }
                            }
                        }
                    }
                    @if let Some(further) = describe_further_keys(keys, MAX_KEYS) { p.quiet { (further) } }
                }
            }
        }
    }
}
