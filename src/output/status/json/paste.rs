//! The report of `check` on pasted text, as JSON.

use serde_json::{Value as Json, json};

use super::check_report::cluster_to_json;
use crate::status::facts::verdict::compute_paste_verdict;
use crate::status::facts::words::describe_skip_reason;
use rce_analysis::paste::{JudgedReply, Lines, PasteResult};

/// Returns the report as JSON: that of a live cluster, with the key `paste`.
pub fn render_paste_json(paste: &PasteResult) -> Json {
    let mut replies = Vec::new();
    for JudgedReply { lines, kind, node, is_node_known } in &paste.replies {
        replies.push(json!({ "lines": lines_to_json(lines), "kind": kind.as_str(), "node": node, "is_node_known": is_node_known }));
    }
    let skipped = paste
        .skipped
        .iter()
        .map(|it| json!({ "lines": lines_to_json(&it.lines), "why": describe_skip_reason(it.reason) }));
    let refused = paste.refusals.iter().map(|it| {
        json!({ "lines": lines_to_json(&it.lines), "fault": it.describe_fault(), "refused_by": it.list_servers() })
    });

    let mut cluster = cluster_to_json(&paste.result);
    cluster["verdict"] = compute_paste_verdict(paste).as_str().into();
    cluster["paste"] = json!({ "judged": replies, "is_inconclusive": paste.is_inconclusive, "cannot_tell": paste.limits, "skipped": Json::from_iter(skipped) });
    cluster["paste"]["refused_files"] = refused.collect();
    json!({ "version": 1, "clusters": [cluster] })
}

fn lines_to_json(lines: &Lines) -> Json {
    json!({ "file": &*lines.text, "first": lines.first, "last": lines.last })
}
