//! The report of `check` on pasted text: whose replies were judged, the findings, and what the text cannot tell.

use std::fmt::Write;

use super::check_report::{list_by_reason, write_all_findings, write_note, write_table};
use super::lines::write_list;
use super::style::{PART_GAP, TextOptions};
use crate::status::facts::check_results::unknown_checks;
use crate::status::facts::grouping::group_by_key;
use crate::status::facts::text::write_to_string;
use crate::status::facts::verdict::{Verdict, compute_paste_verdict};
use crate::status::facts::words::describe_skip_reason;
use rce_analysis::paste::{JudgedReply, Lines, PasteResult, REFUSAL_ADVICE, ReplyKind};
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::grouping::group_by;

/// Maximum number of nodes in the first line, and of ranges of lines for each text and reason. JSON has all of them.
const MAX_LISTED: usize = 12;

pub fn render_paste_text(paste: &PasteResult, options: &TextOptions) -> String {
    write_to_string(|out| {
        let result = &paste.result;
        writeln!(out, "{}", list_paste_verdict_parts(paste, options).join(PART_GAP))?;

        write_list(out, "files that a server refuses", list_refusals(paste).into_iter())?;
        write_all_findings(out, result, options)?;
        write_table(out, result, options)?;
        for note in &result.notes {
            write_note(out, note, &result.view)?;
        }

        write_list(out, "what was judged", paste.replies.iter().map(describe_reply))?;
        write_list(out, "what this text cannot tell", paste.limits.iter().cloned())?;
        write_list(out, "lines that were skipped", list_skipped_lines(paste).into_iter())?;
        write_list(out, "checks with unknown result", list_by_reason(unknown_checks(result)))?;
        writeln!(out)
    })
}

/// Returns the parts of the first line: the verdict, and whose replies it rests on.
pub(super) fn list_paste_verdict_parts(paste: &PasteResult, options: &TextOptions) -> Vec<String> {
    let verdict = compute_paste_verdict(paste);
    let scope = match verdict {
        _ if !paste.refusals.is_empty() => "a server does not start with a nodes.conf in this text",
        Verdict::Ok => "no finding in pasted text",
        Verdict::Firing(Severity::P2 | Severity::P3) if paste.is_inconclusive => {
            "judged from pasted text that cannot rule out a P1"
        }
        _ => "judged from pasted text",
    };

    let views = describe_views(paste);
    vec![
        format!("{}: {}", paste.result.cluster, options.paint_verdict(verdict)),
        format!("{scope}: {}", replace_control_characters(&views)),
    ]
}

/// Returns one line for each fault that makes a server refuse a pasted `nodes.conf`, and a last line with advice. Empty without faults.
pub(super) fn list_refusals(paste: &PasteResult) -> Vec<String> {
    let mut list = Vec::from_iter(paste.refusals.iter().map(ToString::to_string));
    if !list.is_empty() {
        list.push(REFUSAL_ADVICE.to_owned());
    }
    list
}

fn describe_views(paste: &PasteResult) -> String {
    let nodes = group_by(&paste.replies, |reply| reply.node.clone());
    match nodes.len() {
        _ if paste.replies.iter().all(|reply| reply.kind == ReplyKind::ClusterCheck) => {
            "the output of --cluster check".to_owned()
        }
        1 if paste.replies.iter().all(|reply| !reply.is_node_known) => "one node's view".to_owned(),
        1 => format!("one node's view, that of {}", join_first(nodes.keys(), 1)),
        count => format!("the views of {count} nodes, {}", join_first(nodes.keys(), MAX_LISTED)),
    }
}

fn describe_reply(JudgedReply { lines, kind, node, is_node_known }: &JudgedReply) -> String {
    let unknown = if *is_node_known { "" } else { "a node that the text does not name, shown as " };
    format!("{lines}: {} of {unknown}{node}", kind.as_str())
}

/// Lists the skipped lines of the pasted text, with one entry for each input file and reason.
fn list_skipped_lines(paste: &PasteResult) -> Vec<String> {
    let keyed = paste
        .skipped
        .iter()
        .map(|skipped| ((&*skipped.lines.text, describe_skip_reason(skipped.reason)), &skipped.lines));

    let mut list = Vec::new();
    for ((text, reason), ranges) in group_by_key(keyed) {
        let numbers = ranges.iter().map(|lines| {
            let Lines { first, last, .. } = lines;
            if first == last { first.to_string() } else { format!("{first}-{last}") }
        });
        list.push(match ranges[..] {
            [only] => format!("{only}: {reason}"),
            _ => format!("{text}, lines {}: {reason}", join_first(numbers, MAX_LISTED)),
        });
    }
    list
}
