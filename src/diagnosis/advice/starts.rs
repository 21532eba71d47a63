//! Adds advice to each step that starts a server: where to look if the server exits again, and which failed starts polls have shown.

use super::placeholders::{MAX_NAMED_NODES, find_nodes, find_values, to_code};
use super::step::MarkedStep;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Finding, role};

/// The manual actions that start a node of the cluster, or may start one.
const STARTS: [&str; 5] = ["start", "resume_or_start", "restart", "start_empty", "start_with_old_volume"];

const PLACES_ON_HOST: &str = "read the end of its log, and look for a kill in `dmesg -T`";
const PLACES_IN_POD: &str = "read `kubectl logs --previous` and `kubectl describe pod`";

pub(super) fn is_start(action: &str) -> bool {
    STARTS.contains(&action)
}

/// Adds to a step that starts a node where to look if the server exits, and which starts have failed already.
pub(super) fn add_advice(marked: &mut MarkedStep, finding: &Finding, view: &ClusterView) {
    let Some(action) = marked.action.as_ref().filter(|action| is_start(action.name)) else { return };
    let text = &mut marked.step.text;

    let server = match (action.name, action.nodes.len()) {
        ("resume_or_start", _) => "a server that you start",
        (_, 1) => "the server",
        _ => "a server",
    };
    let places = if view.has_pods() { PLACES_IN_POD } else { PLACES_ON_HOST };
    *text += &format!(" If {server} exits again, {places}.");

    let crashing = find_nodes(role::CRASHING, &finding.roles, view).into_iter();
    let with_restarts = crashing.zip(find_values(role::RESTARTS, &finding.roles, view));
    let started = Vec::from_iter(with_restarts.filter(|(node, _)| action.nodes.contains(&node.label)));
    for (node, restarts) in started.iter().take(MAX_NAMED_NODES) {
        *text += &format!(" {} {restarts}, and is down again.", to_code(&node.label));
    }
    if !started.is_empty() {
        *text += " So look there first: another start will probably fail, too.";
    }
}
