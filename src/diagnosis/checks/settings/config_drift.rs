//! A safety setting differs between the nodes, so the cluster may behave differently after a failover.
//!
//! Safety settings decide when a node counts as failed, what is served while slots are uncovered, how much memory a node may
//! use and what it evicts, and how safe writes are. Settings that may differ on purpose are not compared:
//! `replica-priority`, `cluster-replica-no-failover`, `save` (replicas may save for their primaries), addresses. Neither are
//! nodes that do not report a setting or do not have it.
//!
//! During a rolling upgrade, a setting that was never set changes with the default of the new version. Valkey 8 has raised that of
//! `repl-backlog-size`. So a difference in this setting is no drift as long as all nodes of each version agree.
//!
//! Some differences have no effect on a failover, and are often made on purpose: shards of different sizes with a `maxmemory`
//! each, shards with many writes and larger replication buffers, and files written by replicas only (`appendonly`). Such
//! settings are compared within a shard, or among the nodes of one role.
//!
//! An emergency value that has stayed after its outage has a finding of its own, also if all nodes have it. No step gives such a value
//! to further nodes.
//!
//! A replica with fewer databases than its primary has a finding of its own, because only a restart changes that setting.

use std::sync::Arc;

use super::emergency_values::{find_emergency_values, is_emergency_value};
use super::known_settings::{find_disabled_config, nodes_with_settings};
use super::missing_databases::find_replicas_with_fewer_databases;
use crate::checks::framework::setting_change::{SettingChange, with_harmless_changes};
use crate::checks::prelude::*;
use rce_cluster::commands::CommandId;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::service::SELF_HOSTED;
use rce_cluster::model::setting_values::format_setting_value;

pub(in crate::checks) static CHECK: Check = check! {
    code: "config_drift",
    severity: Severity::P2,
    hold: minutes(10),
    summary: "Configuration drift: nodes differ in a safety setting, so a failover may change behaviour.",
    question: Question::SurvivesNextFailure,
    evaluate: |context| evaluate(context).or_unknown(find_disabled_config(context)),
    sources: &[Source::Command(CommandId::ConfigGet)],
    inputs.without_settings: Some(SettingsUse::new(
        "It finds nodes that differ in `maxmemory`, `maxmemory-policy` or `repl-backlog-size`.",
    )),
};

/// Nodes that should have the same value of a setting.
#[derive(Clone, Copy)]
enum SettingScope {
    Cluster,
    Shard,
    Role,
}

/// The compared settings. Others that the exporter reads are left out on purpose.
const SAFETY_SETTINGS: [(&str, SettingScope); 13] = [
    ("appendonly", SettingScope::Role),
    ("client-output-buffer-limit", SettingScope::Shard),
    ("cluster-allow-reads-when-down", SettingScope::Cluster),
    ("cluster-node-timeout", SettingScope::Cluster),
    ("cluster-replica-validity-factor", SettingScope::Cluster),
    ("cluster-require-full-coverage", SettingScope::Cluster),
    ("maxmemory", SettingScope::Shard),
    ("maxmemory-policy", SettingScope::Cluster),
    ("min-replicas-max-lag", SettingScope::Cluster),
    ("min-replicas-to-write", SettingScope::Cluster),
    ("repl-backlog-size", SettingScope::Shard),
    ("repl-timeout", SettingScope::Cluster),
    ("stop-writes-on-bgsave-error", SettingScope::Cluster),
];

/// The compared settings whose default differs between versions. Any other difference comes from the configuration.
const CHANGED_DEFAULTS: [&str; 1] = ["repl-backlog-size"];

type NodesByValue<'a> = BTreeMap<String, Vec<Node<'a>>>;

fn evaluate(context: &Context<'_>) -> CheckState {
    let emergency = find_emergency_values(context);
    match compare_nodes(context, &emergency.explained) {
        drift if emergency.findings.is_empty() => drift,
        drift => CheckState::from_findings(emergency.findings.into_iter().chain(drift.findings().to_vec())),
    }
}

/// Compares the safety settings of all nodes. `explained` are the pairs of node and setting to skip, because they have an emergency
/// value.
fn compare_nodes(context: &Context<'_>, explained: &BTreeSet<(NodeId, &'static str)>) -> CheckState {
    let reported = nodes_with_settings(context).count();
    if reported < 2 {
        let nodes = format_count_with(reported, "node reports its", "nodes report their");
        return Unknown(format!("{nodes} settings, and a comparison needs two"));
    }

    // Nodes with equal settings share one stored copy of them.
    let mut stored =
        context.replying_nodes().map(|node| node.snapshot.settings.as_ref().ok().map(Arc::as_ptr));
    if stored.all_equal_value().is_ok_and(|settings| settings.is_some()) && are_all_reported(context) {
        return Clear;
    }

    let differing = SAFETY_SETTINGS.iter().filter(|(name, scope)| {
        differs(context, name, *scope)
            && !(*name == "maxmemory" && is_sized_by_service(context))
            && !(CHANGED_DEFAULTS.contains(name) && depends_on_version(context, name))
    });

    let mut drifted = Vec::new();
    let mut changes = Vec::new();
    for (name, scope) in differing {
        let nodes = context.replying_nodes().filter(|node| !explained.contains(&(node.member.id, *name)));
        let nodes = nodes.collect_vec();
        let values = nodes_by_value(nodes.iter().copied(), name);
        if values.len() > 1 {
            drifted.push((*name, values));
            changes.extend(find_changes(&nodes, name, *scope));
        }
    }

    let mut findings = find_replicas_with_fewer_databases(context);
    if !drifted.is_empty() {
        findings.push(build_finding(context, &drifted, &changes));
    }
    CheckState::from_findings(findings)
}

/// Whether the first node's reply to CONFIG GET has all safety settings. Missing ones are taken from INFO, where they may still differ.
fn are_all_reported(context: &Context<'_>) -> bool {
    let settings = context.replying_nodes().next().and_then(|node| node.snapshot.settings.as_ref().ok());
    settings.is_some_and(|settings| SAFETY_SETTINGS.iter().all(|(name, _)| settings.get(name).is_some()))
}

/// Whether a managed service sets `maxmemory` by the size of the nodes. It resizes one node after the other, so a difference is no
/// drift.
fn is_sized_by_service(context: &Context<'_>) -> bool {
    let facts = &context.view.facts;
    facts.service.name != SELF_HOSTED.name && facts.refuses("CONFIG SET")
}

/// Returns the name of the group in which a node's setting is compared: the whole cluster, its shard, or its role.
fn group_of(member: &Member, scope: SettingScope) -> &str {
    match scope {
        SettingScope::Cluster => "",
        SettingScope::Shard => &member.shard,
        SettingScope::Role if member.is_primary() => "primary",
        SettingScope::Role => "replica",
    }
}

/// Whether two nodes of one group report different texts for a setting. Usually none do, which saves the comparison by value.
fn differs(context: &Context<'_>, name: &str, scope: SettingScope) -> bool {
    if context.replying_nodes().filter_map(|node| node.snapshot.setting(name)).all_equal() {
        return false;
    }
    let mut values: BTreeMap<&str, &str> = BTreeMap::new();
    context.replying_nodes().any(|node| {
        let group = group_of(node.member, scope);
        node.snapshot.setting(name).is_some_and(|value| *values.entry(group).or_insert(value) != value)
    })
}

/// Whether the nodes of each version agree on a setting. For a setting that differs between nodes, the versions then explain the
/// difference.
fn depends_on_version(context: &Context<'_>, name: &str) -> bool {
    let by_version = group_by(context.replying_nodes(), Node::version);
    by_version.values().all(|nodes| nodes.iter().filter_map(|node| node.setting(name)).all_equal())
}

fn nodes_by_value<'a>(nodes: impl Iterator<Item = Node<'a>>, name: &str) -> NodesByValue<'a> {
    let reporting = nodes.filter(|node| node.setting(name).is_some());
    group_by(reporting, |node| normalize(node.setting(name).unwrap_or_default()))
}

/// Returns the changes after which all nodes of a group have the same value: that of the shard's primary, or else that of most nodes.
/// `VALUE` stands for a value that the reader must choose, for example in place of an emergency value.
fn find_changes<'a>(nodes: &[Node<'a>], name: &'static str, scope: SettingScope) -> Vec<SettingChange<'a>> {
    let mut groups: BTreeMap<&str, Vec<(&'a Member, String)>> = BTreeMap::new();
    for Node { member, snapshot, .. } in nodes.iter().copied() {
        if let Some(value) = snapshot.setting(name) {
            groups.entry(group_of(member, scope)).or_default().push((member, normalize(value)));
        }
    }

    let mut changes = Vec::new();
    for nodes in groups.values() {
        let mut weighted = Vec::new();
        for (member, value) in nodes {
            let decides = matches!(scope, SettingScope::Shard) && member.is_primary();
            weighted.push((value, (decides, nodes.iter().filter(|(_, other)| other == value).count())));
        }

        let best = weighted.into_iter().max_set_by_key(|(_, weight)| *weight);
        let Some((usual, _)) = best.last() else { continue };
        let is_certain = best.iter().all_equal() && !is_emergency_value(name, usual);
        let value = if is_certain { quote_for_shell(usual) } else { "VALUE".into() };
        for (node, _) in nodes.iter().filter(|(_, value)| value != *usual) {
            changes.push(SettingChange { node, setting: name, value: value.to_string() });
        }
    }
    changes
}

fn build_finding(
    context: &Context<'_>,
    drifted: &[(&'static str, NodesByValue<'_>)],
    changes: &[SettingChange<'_>],
) -> Finding {
    let mut differences = Vec::new();
    let mut evidence = Vec::new();
    for (name, values) in drifted {
        let (text, nodes) = describe_values(name, values);
        differences.push(format!("{name} ({text})"));
        evidence.push((name, nodes));
    }

    let noun = if differences.len() == 1 { "setting differs" } else { "settings differ" };
    let names = join_first(drifted.iter().map(|(name, _)| name), 1);
    let headline = format!("{} {noun} between nodes: {names}.", differences.len());
    let details = format!("Found: {}.", differences.join("; "));

    let labels = changes.iter().map(|change| &change.node.label).ordered().dedup();
    with_harmless_changes(
        context,
        Finding::new(Subject::nodes(labels), headline).with_details(details).with_map("settings", evidence),
        changes,
    )
}

/// Replaces the client class `replica` in a value by its other name `slave`, which all versions accept.
fn normalize(value: &str) -> String {
    value.replace("replica ", "slave ")
}

/// Describes which nodes have which value of a setting: as a text, and as evidence.
pub(super) fn describe_values(setting: &str, values: &NodesByValue<'_>) -> (String, EvidenceValue) {
    let all = values.keys().map(String::as_str).collect_vec();
    let mut texts = Vec::new();
    let mut evidence = Vec::new();
    for (value, nodes) in values {
        let value = if value.is_empty() { "nothing" } else { value };
        let shown = format_setting_value(setting, value, &all);
        texts.push(match &nodes[..] {
            [node] => format!("{shown} on {node}"),
            _ => format!("{shown} on {} nodes", nodes.len()),
        });
        evidence.push((value, EvidenceValue::list(nodes)));
    }
    (texts.join(", "), EvidenceValue::map(evidence))
}
