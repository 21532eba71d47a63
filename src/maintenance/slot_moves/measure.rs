//! Measures the load of every slot of the primaries: from CLUSTER SLOT-STATS where servers have it, else from the number of
//! keys in each slot, else from the mean of the node.

use std::collections::BTreeMap;

use super::{FreeMemory, Load, Measure, NodeLoad};
use crate::checks::{Context, MigrationMemory};
use crate::model::address::Target;
use crate::model::cluster_view::Member;
use crate::model::node_snapshot::{NodeSnapshot, SlotStat};
use crate::model::requests::NodeRequests;

/// CLUSTER SLOT-STATS of all slots of the primaries, read twice, so that the work between the two is known.
#[derive(Clone, Debug, Default)]
pub struct SlotStatistics {
    /// The first reading, by node address. Nodes whose servers do not have the command are missing.
    pub first: BTreeMap<Target, Vec<SlotStat>>,
    /// The second reading.
    pub last: BTreeMap<Target, Vec<SlotStat>>,
}

/// Measures the primaries, ascending by label.
///
/// # Errors
/// The state of the cluster does not allow to move slots, or too little is known of it.
pub fn measure_nodes(
    context: &Context<'_>,
    statistics: &SlotStatistics,
    measure: Measure,
) -> Result<Vec<NodeLoad>, String> {
    let view = context.view;
    if let Some(reason) = context.find_no_majority() {
        return Err(reason);
    }
    let (uncovered, conflicting) = (view.coverage.count_uncovered(), &view.coverage.conflicting);
    if uncovered > 0 {
        return Err(format!("{uncovered} slots have no working owner: repair the cluster first"));
    }
    if !conflicting.is_empty() {
        return Err(format!("slots {conflicting} have two primaries: repair the cluster first"));
    }
    if !context.history.migrations.is_empty() {
        return Err("slots are being moved already: wait until that is done".to_owned());
    }
    let primaries = view.members.iter().filter(|member| member.is_primary() && !member.is_failed);
    primaries.map(|member| measure_node(context, statistics, measure, member)).collect()
}

fn measure_node(
    context: &Context<'_>,
    statistics: &SlotStatistics,
    measure: Measure,
    member: &Member,
) -> Result<NodeLoad, String> {
    let snapshot = member.snapshot_with_info();
    let snapshot = snapshot.ok_or_else(|| format!("{member} does not reply"))?;
    let memory = measure_memory(context, member)
        .ok_or_else(|| format!("{member} does not report its memory, so nothing can be planned"))?;
    let index = context.view.index_of(member.id).unwrap_or_default();
    let commands = context.history.requests.get(index).and_then(NodeRequests::load);
    if measure == Measure::Commands && commands.is_none() {
        return Err(format!(
            "the commands per second of {member} are not known: the time between two polls must be at least 3 s"
        ));
    }
    let keys = keys_by_slot(member, snapshot, statistics);
    let (keys_total, dataset) = (keys.values().sum::<f64>(), snapshot.dataset_memory().unwrap_or(0) as f64);
    let bytes = bytes_by_slot(snapshot, statistics);
    let work = work_by_slot(snapshot, statistics);
    let work_total: f64 = work.values().sum();
    let count = f64::from(member.slots.len().max(1));
    let mut slots = BTreeMap::new();
    for slot in member.slots.iter() {
        let keys = keys.get(&slot).copied().unwrap_or(0.0);
        let share_of_keys = if keys_total > 0.0 { keys / keys_total } else { 0.0 };
        let bytes = bytes.get(&slot).copied().unwrap_or(share_of_keys * dataset);
        let work = work.get(&slot).copied().unwrap_or(0.0);
        let share_of_work = if work_total > 0.0 { work / work_total } else { 1.0 / count };
        let commands_per_second = commands.unwrap_or(0.0) * share_of_work;
        slots.insert(slot, Load { slots: 1.0, bytes, keys, commands_per_second });
    }
    Ok(NodeLoad { id: member.id, label: member.label.clone(), slots, memory })
}

/// Number of keys in each slot of a node; the mean if they were not counted.
fn keys_by_slot(member: &Member, snapshot: &NodeSnapshot, statistics: &SlotStatistics) -> BTreeMap<u16, f64> {
    if let Some(stats) = statistics.last.get(&snapshot.target) {
        return stats.iter().map(|stat| (stat.slot, stat.keys as f64)).collect();
    }
    if let Ok(count) = &snapshot.full_key_count {
        return count.keys_by_slot.iter().map(|(slot, keys)| (*slot, *keys as f64)).collect();
    }
    let keys = snapshot.count_keys().map_or(0, |(keys, _)| keys) as f64;
    member.slots.iter().map(|slot| (slot, keys / f64::from(member.slots.len()))).collect()
}

/// Memory of each slot, where the server measures it.
fn bytes_by_slot(snapshot: &NodeSnapshot, statistics: &SlotStatistics) -> BTreeMap<u16, f64> {
    let stats = statistics.last.get(&snapshot.target).into_iter().flatten();
    stats.filter_map(|stat| Some((stat.slot, stat.memory_bytes? as f64))).collect()
}

/// CPU time that each slot took between the two readings, where the server measures it.
fn work_by_slot(snapshot: &NodeSnapshot, statistics: &SlotStatistics) -> BTreeMap<u16, f64> {
    let first = statistics.first.get(&snapshot.target).into_iter().flatten();
    let before: BTreeMap<u16, u64> = first.filter_map(|stat| Some((stat.slot, stat.cpu_micros?))).collect();
    let mut work = BTreeMap::new();
    for stat in statistics.last.get(&snapshot.target).into_iter().flatten() {
        let growth = before.get(&stat.slot).and_then(|before| stat.cpu_micros?.checked_sub(*before));
        work.extend(growth.map(|micros| (stat.slot, micros as f64)));
    }
    work
}

/// Memory that a primary has for the keys of other nodes; `None` if it does not report it.
fn measure_memory(context: &Context<'_>, member: &Member) -> Option<FreeMemory> {
    let memory = context.migration_memory(context.replying_node(member.id)?)?;
    let Some((used, size)) = memory.used_and_size() else { return Some(FreeMemory::Evicts) };
    // Nodes on one machine share its memory, and may all receive slots at the same time.
    let nodes = match memory {
        MigrationMemory::OfHost { nodes, .. } => nodes.max(1) as f64,
        _ => 1.0,
    };
    let limit = size as f64 * context.limits.migration_target_memory_ratio;
    let until = |limit: f64| (limit - used as f64).max(0.0) / nodes;
    Some(FreeMemory::Bytes { free: until(size as f64), below_limit: until(limit) })
}
