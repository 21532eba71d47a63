//! The target of a migration may run out of memory: it uses more than the limit's share of its memory, or the data that is
//! still to come exceeds the limit's share of its free memory. Under `noeviction` the import then fails half way.
//!
//! The memory of a node is its `maxmemory`, compared with what the server itself counts as used; without `maxmemory`, the
//! configured or reported memory of its host, which all nodes there share. The data still to come is the dataset of the
//! source times the share of its keys left in the open slots, or times the share of its slots if keys were not counted. A
//! target that may evict any key (`allkeys-*`) is skipped if a primary is a cache, because it makes room by design.

use super::migration_memory::{MigrationMemory, estimate_migration_memory};
use crate::checks::prelude::*;
use rce_cluster::model::migration::{MigrationMechanism, OpenMigration};
use rce_trackers::forecasts::Resource;

pub(in crate::checks) static CHECK: Check = check! {
    code: "migration_unsafe",
    severity: Severity::P2,
    hold: minutes(5),
    summary: "Unsafe slot migration: the target node may run out of memory.",
    question: Question::FarFromLimits,
    evaluate: evaluate,
    limits: &["migration_target_memory_ratio", "migration_incoming_ratio"],
    metrics: &["node_memory_used_bytes", "node_memory_limit_bytes"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let moving = context.history.migrations.iter().filter(|migration| !migration.is_left_over);
    let mut findings = Vec::new();
    let mut unknown = None;
    for (target, open) in group_by(moving, |migration| migration.target) {
        match evaluate_target(context, target, &open) {
            Unknown(why) => unknown = Some(why),
            state => findings.extend_from_slice(state.findings()),
        }
    }

    CheckState::from_findings(findings).or_unknown(unknown)
}

fn evaluate_target(context: &Context<'_>, target: Option<NodeId>, open: &[&OpenMigration]) -> CheckState {
    let Some(target) = target else {
        return Unknown("the target of a running migration is not known".to_owned());
    };
    let node = context.replying_node(target);
    let Some((node, memory)) = node.zip(node.and_then(|node| estimate_migration_memory(context, node)))
    else {
        return Unknown(format!("the target {} does not report its memory", context.label(target)));
    };
    let Some((used, may_use)) = memory.used_and_size() else { return Clear };

    let share = used as f64 / may_use.max(1) as f64;
    let free = may_use.saturating_sub(used);
    let incoming =
        open.iter().filter_map(|open| estimate_incoming_bytes(context, open)).reduce(u64::saturating_add);

    let limits = context.limits;
    let allowed = context.choose_limit(Level::Steady, limits.migration_target_memory_ratio);
    let too_full = share > allowed;
    let too_much =
        incoming.is_some_and(|incoming| incoming as f64 > free as f64 * limits.migration_incoming_ratio);
    if !too_full && open.iter().any(|open| open.slots.is_empty()) {
        return Unknown("how much data an atomic migration moves is not known without its log".to_owned());
    }
    if !too_full && !too_much {
        return Clear;
    }

    let sources = open.iter().filter_map(|open| Some(context.label(open.source?))).ordered().dedup();
    let known_slots = SlotSet::union_of(open.iter().map(|open| &open.slots)).non_empty();
    let basis = if matches!(memory, MigrationMemory::OfNode { .. }) { "maxmemory" } else { "host" };
    let incoming_text = incoming.map_or("an unknown amount".to_owned(), format_bytes);
    let slots_text =
        known_slots.as_ref().map_or_else(String::new, |slots| format!(" of slots {}", slots.abbreviate()));
    let headline = format!(
        "Migration target {:.0} % full: {node} uses {} of {}.",
        share * 100.0,
        format_bytes(used),
        format_bytes(may_use)
    );
    let details = format!("In addition, {incoming_text}{slots_text} is still to come.");

    // A target that is not too full yet, and has room for what is still to come, stops growing below its limit.
    let may_fill_up = too_full || incoming.is_some_and(|incoming| incoming >= free);
    let seconds_to_limit = if may_fill_up { project_memory(context, node, &memory) } else { None };

    let finding =
        Finding::new(Subject { slots: known_slots.clone(), ..Subject::node(node.member) }, headline)
            .with_details(details)
            .with_magnitude(share)
            .with_seconds_to_limit(seconds_to_limit)
            .with_optional_evidence("slots", known_slots)
            .with_evidence("target", &node.member.label)
            .with_list("sources", sources)
            .with_evidence("used", Bytes(used))
            .with_evidence("may_use", Bytes(may_use))
            .with_evidence("basis", basis)
            .with_evidence("used_ratio", Ratio(share))
            .with_evidence("used_limit", Ratio(allowed))
            .with_evidence("free", Bytes(free))
            .with_optional_evidence("incoming", incoming.map(Bytes))
            .with_evidence("incoming_limit", Ratio(limits.migration_incoming_ratio));
    with_cancelling_nodes(context, finding, node, open).into()
}

/// The seconds in which the recent growth fills the `memory` of the target.
fn project_memory(context: &Context<'_>, target: Node<'_>, memory: &MigrationMemory) -> Option<f64> {
    let forecasts = &context.history.forecasts;
    if matches!(memory, MigrationMemory::OfNode { .. }) {
        return forecasts.project_recent_growth(target.member.id, Resource::Memory);
    }

    let nodes = context.hosts().nodes_of_machine(target.member);
    nodes.iter().find_map(|node| forecasts.project_recent_growth(node.member.id, Resource::HostMemory))
}

/// Sets the nodes on which the steps stop the migrations to `target`. Valkey cancels atomic migrations on their source, and Redis on
/// their target.
fn with_cancelling_nodes(
    context: &Context<'_>,
    finding: Finding,
    target: Node<'_>,
    open: &[&OpenMigration],
) -> Finding {
    let is_valkey = target.text("valkey_version").is_some();
    let is_atomic = open.iter().any(|open| open.mechanism == MigrationMechanism::Atomic);
    let sources = if is_atomic && is_valkey {
        list_possible_sources(context.view, target.member, open)
    } else {
        Vec::new()
    };

    finding
        .with_nodes("IMPORTING", (!is_atomic).then_some(target.member))
        .with_nodes(role::SOURCE, sources)
        .with_nodes(role::TARGET, (is_atomic && !is_valkey).then_some(target.member))
}

/// Lists the sources of the migrations to `target`, or all other primaries if a source is not known.
fn list_possible_sources<'a>(
    view: &'a ClusterView,
    target: &Member,
    open: &[&OpenMigration],
) -> Vec<&'a Member> {
    let members = view.members.iter();
    if open.iter().any(|open| open.source.is_none()) {
        return members.filter(|member| member.is_primary() && member.id != target.id).collect();
    }
    members.filter(|member| open.iter().any(|open| open.source == Some(member.id))).collect()
}

/// Estimated bytes of a migration that are still to come; `None` if its slots are not known.
fn estimate_incoming_bytes(context: &Context<'_>, open: &OpenMigration) -> Option<u64> {
    if open.slots.is_empty() {
        return None;
    }

    let source = context.replying_node(open.source?)?;
    let dataset = source.snapshot.dataset_memory()? as f64;
    let keys = source.snapshot.count_keys().map(|(keys, _)| keys as f64);

    // Key counts do not cover all keys of an atomic migration.
    let counted = if open.mechanism == MigrationMechanism::SetSlot { open.keys_remaining } else { None };
    let share = match (counted, keys) {
        (Some(left), Some(keys)) => left as f64 / keys.max(1.0),
        _ => f64::from(open.slots.len()) / f64::from(source.member.slots.len().max(1)),
    };
    Some((dataset * share.min(1.0)) as u64)
}
