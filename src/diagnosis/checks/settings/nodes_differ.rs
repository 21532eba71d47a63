//! Nodes differ in something that applications depend on: function libraries, modules, settings for clients, or the names of
//! users. Requests that work today can fail after a failover, or after slots have moved.
//!
//! Each submodule compares one of these. Safety settings are left to `config_drift`. On a managed service only functions are
//! compared: the provider sets the rest, and changes it one node after the other.

mod functions;
mod modules;
mod settings;
mod users;

use super::known_settings::find_disabled_config;
use super::missing_databases::compare_databases;
use crate::checks::prelude::*;
use rce_cluster::model::formats::join_first;

pub(in crate::checks) static CHECK: Check = check! {
    code: "nodes_differ",
    severity: Severity::P3,
    hold: minutes(15),
    summary: "Nodes differ in functions, modules, users or client settings: requests may fail after a failover.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    sources: &[Source::Info("number_of_libraries")],
    inputs.extra_query: Some(ExtraQuery::UserNames),
    inputs.without_settings: Some(SettingsUse::new(
        "It finds nodes that differ in functions, modules, users or `maxclients`.",
    )),
};

/// The most differences that a summary names. The evidence has more.
const MAX_NAMED: usize = 3;

fn evaluate(context: &Context<'_>) -> CheckState {
    let nodes = context.replying_nodes().collect_vec();
    let mut findings = Vec::from_iter(functions::compare(context, &nodes));
    if context.view.facts.is_managed() {
        let has_counts = nodes.iter().any(|node| node.member.count_function_libraries().is_some());
        return CheckState::from_findings(findings)
            .or_unknown((!has_counts).then_some("no node reports its function libraries"));
    }

    findings.extend(modules::compare(&nodes, &nodes));
    findings.extend(settings::compare(context, &nodes));
    findings.extend(users::compare(&nodes, &nodes));

    let is_alone = nodes.len() < 2 && context.view.members.len() >= 2;
    CheckState::from_findings(findings)
        .or_unknown(is_alone.then_some("a comparison needs the replies of two nodes"))
        .or_unknown(find_disabled_config(context))
}

/// The differences that clients would meet if a replica took over from its primary. Modules and users that only the replica has
/// do no harm, and a connected replica has the functions of its primary.
pub fn find_handover_risks(context: &Context<'_>, primary: NodeId, replica: NodeId) -> Vec<Finding> {
    let (Some(primary), Some(replica)) = (context.replying_node(primary), context.replying_node(replica))
    else {
        return Vec::new();
    };
    if context.view.facts.is_managed() {
        return Vec::new();
    }

    let both = [primary, replica];
    let differences = [
        modules::compare(&[primary], &both),
        settings::compare(context, &both),
        users::compare(&[primary], &both),
    ];

    let mut risks =
        Vec::from_iter(differences.into_iter().flatten().chain(compare_databases(primary, replica)));
    for risk in &mut risks {
        risk.details = risk.summary();
        risk.headline = format!("Requests may fail after the handover to {replica}.");
    }
    risks
}

/// Creates a finding about `count` things of one kind that differ on these nodes, such as "2 modules differ between nodes".
fn start_finding(nodes: &[&Member], noun: &str, count: usize, differences: &[String]) -> Finding {
    let subject = if count == 1 { format!("1 {noun} differs") } else { format!("{count} {noun}s differ") };
    let more = if count > MAX_NAMED { format!("; and {} more", count - MAX_NAMED) } else { String::new() };

    Finding::new(Subject::nodes(nodes), format!("{subject} between nodes, on {}.", join_first(nodes, 1)))
        .with_details(format!("Found: {}{more}.", differences.iter().take(MAX_NAMED).join("; ")))
}

/// These nodes, each of them once and in the order of their labels.
fn list_members<'a>(nodes: impl IntoIterator<Item = Node<'a>>) -> Vec<&'a Member> {
    let members =
        nodes.into_iter().map(|node| node.member).ordered_by_key(|member| (&member.label, member.id));
    members.dedup_by(|one, other| one.id == other.id).collect()
}
