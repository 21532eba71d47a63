//! A plan of slot moves as text: what `plan rebalance` and `plan drain` print.

use std::fmt::Write;

use crate::status::facts::text::write_to_string;
use crate::status::facts::words::{describe_assumption, describe_goal};
use rce_analysis::maintenance::slot_moves::{Load, Measure, Move, MovePlan};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::{format_bytes, format_seconds};
use rce_cluster::model::plural::{choose_form, format_count};

/// Printed in place of a node's load after the plan if that load was not measured per slot.
const UNKNOWN: &str = "?";

/// Returns the plan as text, with the names that `view` has for the pods or hosts.
pub fn render_text(cluster: &str, plan: &MovePlan, view: &ClusterView) -> String {
    write_to_string(|out| write_plan(out, cluster, plan, view))
}

fn write_plan(out: &mut String, cluster: &str, plan: &MovePlan, view: &ClusterView) -> std::fmt::Result {
    write!(out, "{cluster}: {}", view.add_host_names(&describe_goal(plan)))?;
    if let Some(measure) = plan.assumed_goal() {
        let assumption = describe_assumption(measure);
        write!(out, ", not measured per slot: this plan {assumption}.\n{}", measure.how_to_measure())?;
    }
    writeln!(out, "\n")?;

    write_table(out, plan)?;
    if !plan.batches.is_empty() && !plan.unmeasured.is_empty() {
        writeln!(
            out,
            "  {UNKNOWN} stands for a load that is not measured per slot (see `cluster-slot-stats-enabled`)."
        )?;
    }

    let moved = plan.moved();
    if plan.batches.is_empty() {
        writeln!(
            out,
            "\n{}",
            if plan.obstacle.is_none() { "No slot has to move." } else { "No slot moves." }
        )?;
    } else {
        let slots = format_count(moved.slots, "slot");
        let bytes = format_moved_bytes(plan, &moved);
        let verb = choose_form(moved.slots, "moves", "move");
        let batches = match plan.batches.len() {
            1 => "one batch".to_owned(),
            count => format!("{count} batches"),
        };
        let duration = plan.expected_seconds().zip(plan.past_speed).map(|(seconds, speed)| {
            let speed = format_bytes(speed as u64);
            format!(", in about {} at the speed of earlier migrations ({speed}/s)", format_seconds(seconds))
        });
        writeln!(out, "\n{slots} with {bytes} {verb} in {batches}{}.", duration.unwrap_or_default())?;
    }

    if let Some(obstacle) = &plan.obstacle {
        writeln!(out, "The goal is not reached: {obstacle}.")?;
    }
    if let Some(risk) = plan.risk() {
        writeln!(out, "Risk: {risk}.")?;
    }

    for (number, (batch, commands)) in (1..).zip(plan.batches.iter().zip(&plan.commands)) {
        writeln!(out, "\nbatch {number}")?;
        for slot_move in batch {
            *out += &view.add_host_names(&write_to_string(|line| write_move(line, plan, slot_move)));
        }
        for command in commands {
            writeln!(out, "  $ {command}")?;
        }
    }
    Ok(())
}

fn write_move(out: &mut String, plan: &MovePlan, slot_move: &Move) -> std::fmt::Result {
    let [source, target] = [slot_move.source, slot_move.target].map(|node| &plan.before[node].label);
    let slots = slot_move.slots.len();
    let bytes = format_moved_bytes(plan, &slot_move.load);
    writeln!(out, "  {} with {bytes} from {source} to {target}", format_count(slots, "slot"))
}

fn format_moved_bytes(plan: &MovePlan, load: &Load) -> String {
    let prefix = if plan.unmeasured.contains(&Measure::Memory) { "an estimated " } else { "" };
    format!("{prefix}{}", format_bytes(load.bytes as u64))
}

/// Writes the loads of each node before and after the moves.
fn write_table(out: &mut String, plan: &MovePlan) -> std::fmt::Result {
    let mut rows =
        vec![["node".to_owned()].into_iter().chain(Measure::ALL.map(column_head)).collect::<Vec<_>>()];
    for (index, (before, after)) in plan.before.iter().zip(&plan.after).enumerate() {
        let cells = Measure::ALL.map(|measure| {
            let [before, after] = [before, after].map(|node| format_load(measure, &node.total()));
            format!("{before} -> {}", if knows_result(plan, index, measure) { &after } else { UNKNOWN })
        });
        rows.push([before.label.to_string()].into_iter().chain(cells).collect());
    }

    let widths = (0..=Measure::ALL.len()).filter_map(|column| rows.iter().map(|row| row[column].len()).max());
    let widths: Vec<usize> = widths.collect();
    for row in &rows {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}"));
        writeln!(out, "  {}", cells.collect::<Vec<_>>().join("   ").trim_end())?;
    }
    Ok(())
}

fn column_head(measure: Measure) -> String {
    match measure {
        Measure::Commands => "commands/s".to_owned(),
        measure => measure.as_str().to_owned(),
    }
}

fn format_load(measure: Measure, load: &Load) -> String {
    match measure {
        Measure::Memory => format_bytes(load.bytes.round() as u64),
        measure => format!("{:.0}", load.get(measure)),
    }
}

/// Whether the load of a node after the plan is known: the measure is available per slot, or none of the node's slots moves.
fn knows_result(plan: &MovePlan, node: usize, measure: Measure) -> bool {
    let mut moves = plan.batches.iter().flatten();
    !plan.unmeasured.contains(&measure) || moves.all(|it| it.source != node && it.target != node)
}
