//! The watched keys in the report of `check`.

use crate::status::facts::watched_keys::{describe_further_keys, list_key_rows};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::control_characters::replace_control_characters;

/// One line for each of up to `limit` keys, with indented lines for its jobs and groups. No line has a control character.
pub(super) fn list_watched_key_lines(view: &ClusterView, limit: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for row in list_key_rows(view, limit).iter().take(limit) {
        lines.push(format!("{}: {}", row.key.name, row.length.text));
        lines.extend(row.details.iter().map(|detail| format!("  {}", detail.text)));
    }
    lines.extend(describe_further_keys(&view.watched_keys, limit));

    lines.iter().map(|line| replace_control_characters(line).into_owned()).collect()
}
