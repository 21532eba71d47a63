//! The plan of a restart as JSON: what `plan restart` prints.

use serde_json::{Value as Json, json};

use super::stop_answer;
use rce_analysis::maintenance::restart_plan::{RestartPlan, RestartStep};
use rce_cluster::model::cluster_view::ClusterView;

/// Returns the plan as JSON, version 1 of the schema.
pub fn render_json(cluster: &str, plan: &RestartPlan, view: &ClusterView) -> Json {
    json!({
        "version": 1,
        "cluster": cluster,
        "complete": plan.verdict().as_str(),
        "steps": plan.steps.iter().map(|step| step_to_json(step, view)).collect::<Vec<_>>(),
        "blocked": plan.blocked.iter().map(|answer| stop_answer::render_json(cluster, answer, None)).collect::<Vec<_>>(),
    })
}

/// Returns a step as JSON, with the `names` of the pods or hosts of its nodes.
fn step_to_json(step: &RestartStep, view: &ClusterView) -> Json {
    let mut json = match step {
        RestartStep::Restart(nodes) => json!({
            "action": "restart",
            "nodes": nodes.iter().map(|node| &*node.node).collect::<Vec<_>>(),
            "commands": [],
            "wait_for": nodes.iter().map(|node| node.wait_command.as_str()).collect::<Vec<_>>(),
        }),
        RestartStep::HandOver(handover) => json!({
            "action": "hand_over",
            "nodes": [&*handover.from, &*handover.to],
            "commands": [handover.command],
            "wait_for": Vec::from_iter(Some(&handover.wait_command).filter(|command| !command.is_empty())),
        }),
    };

    let labels = json["nodes"].as_array().into_iter().flatten();
    let members = labels.map(|label| view.member_by_label(label.as_str()?));
    json["names"] = members.map(|it| view.host_name(it?).or(view.pod_of(it?).map(|pod| pod.name))).collect();
    json
}
