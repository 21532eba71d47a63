//! A plan of slot moves as JSON: what `plan rebalance` and `plan drain` print.

use serde_json::{Value as Json, json};

use crate::status::facts::words::{describe_assumption, describe_goal};
use rce_analysis::maintenance::slot_moves::{Load, Measure, Move, MovePlan};

/// Returns the plan as JSON, version 1 of the schema.
pub fn render_json(cluster: &str, plan: &MovePlan) -> Json {
    let nodes = plan.before.iter().zip(&plan.after).map(|(before, after)| {
        json!({
            "node": &*before.label,
            "id": before.id.to_string(),
            "before": load_to_json(&before.total()),
            "after": load_to_json(&after.total()),
        })
    });
    let batches = plan.batches.iter().zip(&plan.commands).map(|(batch, commands)| {
        json!({
            "moves": batch.iter().map(|slot_move| move_to_json(plan, slot_move)).collect::<Vec<_>>(),
            "commands": commands,
        })
    });

    let assumed = plan.assumed_goal();
    let doubt = find_doubt(plan);
    json!({
        "version": 1,
        "cluster": cluster,
        "goal": describe_goal(plan),
        "assumes_even_load": assumed.is_some(),
        "assumption": assumed.map(describe_assumption),
        "how_to_measure": assumed.map(Measure::how_to_measure),
        "unmeasured": plan.unmeasured.iter().map(|measure| measure.as_str()).collect::<Vec<_>>(),
        "reached": doubt.is_none(),
        "obstacle": doubt,
        "risk": plan.risk(),
        "moved": load_to_json(&plan.moved()),
        "expected_seconds": plan.expected_seconds(),
        "nodes": nodes.collect::<Vec<_>>(),
        "batches": batches.collect::<Vec<_>>(),
    })
}

/// Returns, as JSON, why there is no plan.
pub fn render_missing_plan(cluster: &str, reason: &str) -> Json {
    json!({ "version": 1, "cluster": cluster, "reached": null, "obstacle": reason, "batches": [] })
}

fn load_to_json(load: &Load) -> Json {
    json!({
        "slots": load.slots as u64,
        "memory_bytes": load.bytes.round() as u64,
        "keys": load.keys.round() as u64,
        "commands_per_second": load.commands_per_second,
    })
}

fn move_to_json(plan: &MovePlan, slot_move: &Move) -> Json {
    json!({
        "source": &*plan.before[slot_move.source].label,
        "target": &*plan.before[slot_move.target].label,
        "slots": slot_move.slots.to_string(),
        "load": load_to_json(&slot_move.load),
    })
}

/// Why the plan cannot promise its goal; `None` if it can.
fn find_doubt(plan: &MovePlan) -> Option<String> {
    if let Some(obstacle) = &plan.obstacle {
        return Some(obstacle.clone());
    }
    if plan.batches.is_empty() {
        return None;
    }

    let assumed = plan.assumed_goal()?;
    Some(format!("there is no measurement of {} per slot", assumed.as_str()))
}
