//! A configured seed leads to another cluster than the monitored one: its address was given to a node of that cluster, its
//! name is being moved to a new cluster, or the configuration mixes two clusters. The exporter keeps monitoring the same
//! cluster and takes nothing from the other one. After a restart it monitors the cluster to which most seeds lead.

use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::NonMember;

pub(in crate::checks) static CHECK: Check = check! {
    code: "seeds_disagree",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Seeds disagree: they lead to different clusters, so a restarted exporter may monitor the wrong one.",
    question: Question::MonitoringWorks,
    evaluate: evaluate,
    required_replies: RequiredReplies::Nothing,
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let view = context.view;
    let elsewhere: Vec<&NonMember> =
        view.non_members.iter().filter(|node| node.is_seed && !node.is_alone).collect();
    if elsewhere.is_empty() {
        return Clear;
    }

    let labels = elsewhere.iter().map(|node| node.target.to_string()).collect_vec();
    let subject = if labels.len() == 1 { "seed leads" } else { "seeds lead" };
    let headline = format!("{} {subject} to another cluster.", labels.len());
    let details = format!(
        "{} {}. The exporter monitors the cluster with {}.",
        choose_form(labels.len(), "This seed is", "These seeds are"),
        labels.join(", "),
        view.any_replying_member()
            .map_or_else(|| "the known nodes".to_owned(), |node| node.label.to_string()),
    );

    let found = elsewhere.iter().map(|node| format!("node {} of a cluster of {}", node.id, node.node_count));
    // A server that starts with keys and without its nodes.conf claims the slots of those keys.
    let lone = elsewhere.iter().filter(|node| node.node_count == 1 && node.slots != SlotSet::all());
    let finding = Finding::new(Subject::nodes(&labels), headline)
        .with_details(details)
        .with_servers(role::SEED, elsewhere.iter().map(|node| node.target.clone()).collect())
        .with_servers("LONE", lone.clone().map(|node| node.target.clone()).collect())
        .with_words("LONE_FILE", lone.map(|node| format!("keys-{:.8}.resp", node.id.to_string())).collect())
        .with_map("seeds", labels.iter().zip(found))
        .with_evidence("watched_nodes", Count(view.members.len() as u64));
    finding.into()
}
