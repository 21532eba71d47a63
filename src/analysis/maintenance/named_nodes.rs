//! Rewrites the commands of a plan for nodes that get new addresses when they restart. These commands name a node by its pod or its id,
//! and need neither a shell nor `redis-cli`.

use super::ok_to_stop::{Handover, StopAnswer};
use super::restart_plan::{RestartPlan, RestartStep, find_run_id};
use rce_cluster::model::cluster_view::{ClusterView, Member, has_containers};
use rce_diagnosis::advice::{Reader, write_planned_repair};
use rce_operations::node_selection::{NodeNames, select_nodes};

/// Whether the commands for this reader must name nodes by pod or id, and not by address. A pod always returns at a new address, and
/// another container may. In other cases the commands keep the form that scripts rely on.
pub fn needs_names(view: &ClusterView, reader: Reader) -> bool {
    view.has_pods()
        || (reader == Reader::Person && (view.operator.exporter.is_some() || has_containers(view)))
}

/// The same plan with commands that name the nodes, if the reader needs them.
pub fn name_nodes_in_plan(mut plan: RestartPlan, view: &ClusterView, reader: Reader) -> RestartPlan {
    if !needs_names(view, reader) {
        return plan;
    }

    for step in &mut plan.steps {
        match step {
            RestartStep::HandOver(handover) => {
                // No command to wait is needed, because `repair promote` waits for the handover itself.
                handover.command = write_handover(handover, view, reader);
                handover.wait_command = String::new();
            }
            RestartStep::Restart(nodes) => {
                for node in nodes {
                    let Some(member) = view.member_by_label(&node.node) else { continue };
                    let old =
                        find_run_id(member).map(|id| format!(" --old-process {id}")).unwrap_or_default();
                    let arguments = format!("wait {}{old}", write_name(view, member));
                    node.wait_command = write_planned_repair(view, reader, &arguments);
                }
            }
        }
    }
    plan
}

/// Lists the handover commands of an answer for a person who has no shell. The list is empty if the answer's own commands are enough.
/// Those commands stay in the answer, because hooks read them.
pub fn list_named_handovers(answer: &StopAnswer, view: &ClusterView) -> Vec<String> {
    if !needs_names(view, Reader::Person) {
        return Vec::new();
    }
    answer.handovers.iter().map(|handover| write_handover(handover, view, Reader::Person)).collect()
}

fn write_handover(handover: &Handover, view: &ClusterView, reader: Reader) -> String {
    write_planned_repair(
        view,
        reader,
        &format!("promote {}", write_name(view, &view.members[handover.replica])),
    )
}

/// Names a node by its pod, if that selects no other node, or else by the beginning of its id. The pod is preferred, because a pod
/// without a volume returns with a new id.
fn write_name(view: &ClusterView, member: &Member) -> String {
    let pod = view.pod_of(member).map(|pod| pod.name.to_owned());
    let names = NodeNames { nodes: Vec::from_iter(pod.clone()), zones: Vec::new() };
    let is_unique = select_nodes(view, &names).members == Vec::from_iter(view.index_of(member.id));
    match pod {
        Some(pod) if is_unique => pod,
        _ => format!("{:.8}", member.id.to_string()),
    }
}
