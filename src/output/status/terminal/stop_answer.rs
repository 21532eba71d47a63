//! Whether nodes may be stopped as text: what `ok-to-stop` prints and `/api/v1/clusters/NAME/ok-to-stop` returns.

use std::fmt::Write;

use super::check_report::write_evidence;
use super::lines::{write_line, write_list};
use crate::status::facts::text::write_to_string;
use rce_analysis::maintenance::named_nodes::list_named_handovers;
use rce_analysis::maintenance::ok_to_stop::{Answer, Reason, StopAnswer};
use rce_cluster::model::cluster_view::ClusterView;

/// Returns the answer as text. The first line has the answer in one word.
pub fn render_text(cluster: &str, answer: &StopAnswer) -> String {
    write_to_string(|out| write_answer(out, cluster, answer, &[]))
}

/// Returns the answer as text, with the names of the pods or hosts. If the nodes run in containers, the handovers are calls of
/// `repair`.
pub fn render_text_with_names(cluster: &str, answer: &StopAnswer, view: &ClusterView) -> String {
    let repairs = list_named_handovers(answer, view);
    add_host_names(&write_to_string(|out| write_answer(out, cluster, answer, &repairs)), view)
}

/// Adds the names of the nodes to the text of an answer or a plan, except to its commands.
pub fn add_host_names(text: &str, view: &ClusterView) -> String {
    let mut named = String::new();
    for line in text.lines() {
        named +=
            &if line.trim_start().starts_with("$ ") { line.to_owned() } else { view.add_host_names(line) };
        named.push('\n');
    }
    named
}

/// Returns the beginning of the text of an answer, which scripts and `ok-to-stop --exporter` read.
pub fn begin_text(verdict: Answer) -> &'static str {
    match verdict {
        Answer::Yes => "yes:",
        Answer::No => "no:",
        Answer::CannotTell => "cannot tell:",
    }
}

fn write_answer(
    out: &mut String,
    cluster: &str,
    answer: &StopAnswer,
    repairs: &[String],
) -> std::fmt::Result {
    let verdict = begin_text(answer.verdict());
    match &answer.nodes[..] {
        [] => writeln!(out, "{verdict} {cluster}")?,
        nodes => writeln!(out, "{verdict} stop {} in {cluster}", nodes.join(", "))?,
    }

    for reason in &answer.reasons {
        write_reason(out, "", reason)?;
    }
    for unknown in &answer.unknown {
        writeln!(out)?;
        write_line(out, &format!("not known: {unknown}"))?;
    }

    if !answer.handovers.is_empty() {
        let handovers = if answer.handovers.len() > 1 { "these handovers" } else { "a handover" };
        writeln!(out, "\nyes after {handovers}:")?;
    }
    for handover in &answer.handovers {
        writeln!(out, "  $ {}\n  $ {}", handover.command, handover.wait_command)?;
    }
    write_list(out, "or without a shell", repairs.iter().cloned())?;

    answer.risks.iter().try_for_each(|risk| write_reason(out, "risk: ", risk))
}

fn write_reason(out: &mut String, kind: &str, reason: &Reason) -> std::fmt::Result {
    writeln!(out, "\n{kind}{}", reason.code)?;
    write_line(out, &format!("  {}", reason.content.summary()))?;
    write_evidence(out, &reason.content)
}
