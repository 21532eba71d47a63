//! The plan of a restart as text: what `plan restart` prints.

use std::fmt::Write;

use super::stop_answer;
use crate::status::facts::text::write_to_string;
use rce_analysis::maintenance::restart_plan::{RestartPlan, RestartStep, RestartedNode};
use rce_cluster::model::plural::format_count;

/// Returns the plan as text.
pub fn render_text(cluster: &str, plan: &RestartPlan) -> String {
    write_to_string(|out| write_plan(out, cluster, plan))
}

/// Returns the step that is safe now, as text. If there is none, the text states that all nodes are restarted, or gives the first
/// reason to wait.
pub fn render_next_step(cluster: &str, plan: &RestartPlan) -> String {
    let (heading, step) = match (&plan.steps[..], plan.blocked.first()) {
        ([], None) => return format!("{cluster}: all nodes are restarted\n"),
        ([], Some(why)) => return format!("{cluster}: wait\n\n{}", stop_answer::render_text(cluster, why)),
        ([step], _) => ("last step".to_owned(), step),
        ([step, ..], _) => (format!("next of {} steps", plan.steps.len()), step),
    };
    format!("{cluster}: {heading}\n{}", write_to_string(|out| write_step(out, 1, step)))
}

fn write_plan(out: &mut String, cluster: &str, plan: &RestartPlan) -> std::fmt::Result {
    if let ([], [why]) = (&plan.steps[..], &plan.blocked[..])
        && why.nodes.is_empty()
    {
        return out.write_str(&stop_answer::render_text(cluster, why));
    }

    let restarts = plan.steps.iter().map(|step| match step {
        RestartStep::Restart(nodes) => nodes.len(),
        RestartStep::HandOver(_) => 0,
    });
    let nodes = format_count(restarts.sum::<usize>(), "node");
    let steps = format_count(plan.steps.len(), "step");
    writeln!(out, "{cluster}: {nodes} can be restarted, in {steps}")?;

    for (step, number) in plan.steps.iter().zip(1..) {
        write_step(out, number, step)?;
    }
    for answer in &plan.blocked {
        write!(out, "\n{}", stop_answer::render_text(cluster, answer))?;
    }
    Ok(())
}

fn write_step(out: &mut String, number: usize, step: &RestartStep) -> std::fmt::Result {
    match step {
        RestartStep::Restart(nodes) => {
            let several = if nodes.len() > 1 { ", also at the same time" } else { "" };
            let names: Vec<_> = nodes.iter().map(describe_node).collect();
            writeln!(out, "\n{number}. Restart {}{several}", names.join(", "))?;
            writeln!(out, "   then wait:")?;
            nodes.iter().try_for_each(|node| writeln!(out, "   $ {}", node.wait_command))
        }
        RestartStep::HandOver(handover) => {
            writeln!(out, "\n{number}. Hand over from {} to {}", handover.from, handover.to)?;
            writeln!(out, "   $ {}", handover.command)?;
            match handover.wait_command.as_str() {
                "" => Ok(()),
                wait => writeln!(out, "   then wait:\n   $ {wait}"),
            }
        }
    }
}

fn describe_node(node: &RestartedNode) -> String {
    let state = if node.is_up { "" } else { " (does not reply now)" };
    format!("{}{state}", node.node)
}
