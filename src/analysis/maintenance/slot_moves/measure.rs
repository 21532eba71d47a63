//! Measures the load of every slot of the primaries: from CLUSTER SLOT-STATS where servers have it, else from the number of
//! keys in each slot, else from the mean of the node.
//!
//! The commands of a node are divided among its slots by their CPU time, with these exceptions:
//!
//! - Short peaks in the CPU time of a slot are ignored. If the server is interrupted during one command, this command seems to
//!   cost as much as thousands of commands.
//! - If the commands of a node use less than 1 % of a CPU core, CPU time is too imprecise. The network traffic of each slot is
//!   used instead, unless one slot takes more than half of the node's CPU time.
//! - Each slot that got fewer than ten commands during the measurement gets the mean of these slots.

use std::collections::BTreeMap;

use super::{FreeMemory, Load, Measure, MovePlan, NodeLoad};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member, explain_missing_cluster};
use rce_cluster::model::node_snapshot::{NodeSnapshot, SlotStat};
use rce_cluster::model::plural::format_count_with;
use rce_diagnosis::checks::Context;
use rce_diagnosis::checks::migrations::{MigrationMemory, estimate_migration_memory};
use rce_trackers::counters::measure_growth;
use rce_trackers::requests::NodeRequests;
use rce_trackers::statistics::lower_median;

/// A slot with fewer commands than this between the two readings gets the mean load of such slots, because its own count is mostly chance.
const MIN_COMMANDS_OF_SLOT: f64 = 10.0;

/// The CPU time of a slot between two readings counts up to this multiple of its median, or up to [`ALWAYS_COUNTED_MICROS`]. For example,
/// of readings of 100, 120 and 5000 µs, the last counts as 240 µs.
const MAX_TIME_FACTOR: f64 = 2.0;

/// Microseconds of a slot between two readings that are never cut off as a peak. So single commands of quiet slots count in full.
const ALWAYS_COUNTED_MICROS: f64 = 50.0;

/// Share of a CPU core below which the time of commands says little about their number: the first command after a pause takes
/// many times as long as the next.
const MIN_CPU_RATIO: f64 = 0.01;

/// CLUSTER SLOT-STATS of all slots of the primaries, read twice, so that the work between the two is known.
#[derive(Clone, Debug, Default)]
pub struct SlotStatistics {
    /// The first reading, by node address. Nodes whose servers do not have the command are missing.
    pub first: BTreeMap<Target, Vec<SlotStat>>,
    /// The second reading.
    pub last: BTreeMap<Target, Vec<SlotStat>>,
    /// Readings between the two, at equal distances. These readings distinguish steady work from a single stall.
    pub between: Vec<BTreeMap<Target, Vec<SlotStat>>>,
}

/// Measures the primaries, ascending by label.
///
/// # Errors
/// The state of the cluster does not allow to move slots, or too little is known of it.
pub(crate) fn measure_nodes(
    context: &Context<'_>,
    statistics: &SlotStatistics,
    measure: Measure,
) -> Result<Vec<NodeLoad>, String> {
    let view = context.view;
    let lack = explain_missing_cluster(view).or_else(|| view.find_lack_of_files());
    if let Some(reason) = lack.or_else(|| context.find_no_majority()) {
        return Err(reason);
    }

    let uncovered = view.coverage.count_uncovered();
    let conflicting = &view.coverage.conflicting;
    if uncovered > 0 {
        let slots = format_count_with(uncovered, "slot has", "slots have");
        return Err(format!("{slots} no working owner: repair the cluster first"));
    }
    if !conflicting.is_empty() {
        return Err(format!(
            "slots {} have two primaries: repair the cluster first",
            conflicting.abbreviate()
        ));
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
    let keys_total = keys.values().sum::<f64>();
    let dataset = snapshot.dataset_memory().unwrap_or(0) as f64;
    let bytes = bytes_by_slot(snapshot, statistics);
    let work = weigh_slots(snapshot, statistics, context.interval.as_secs_f64());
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

    level_quiet_slots(&mut slots, MIN_COMMANDS_OF_SLOT / context.interval.as_secs_f64());
    Ok(NodeLoad { id: member.id, label: member.label.clone(), slots, memory })
}

/// Gives all slots with fewer commands per second than `limit` the mean of these slots. It is chance which of them got a command
/// during the measurement, so a plan that moved just those would promise too much.
fn level_quiet_slots(slots: &mut BTreeMap<u16, Load>, limit: f64) {
    let quiet: Vec<&mut Load> = slots.values_mut().filter(|load| load.commands_per_second < limit).collect();
    let mean = quiet.iter().map(|load| load.commands_per_second).sum::<f64>() / quiet.len() as f64;
    for load in quiet {
        load.commands_per_second = mean;
    }
}

/// The measures that an owner of slots did not report per slot.
pub(super) fn find_unmeasured(
    view: &ClusterView,
    statistics: &SlotStatistics,
    plan: &MovePlan,
) -> Vec<Measure> {
    let mut unmeasured = Vec::new();
    for (index, node) in plan.before.iter().enumerate().filter(|(_, node)| !node.slots.is_empty()) {
        let Some(snapshot) = view.member(node.id).and_then(Member::snapshot_with_info) else { continue };
        let has_keys = snapshot.count_keys().is_none_or(|(keys, _)| keys > 0);
        if has_keys && !statistics.last.contains_key(&snapshot.target) && snapshot.full_key_count.is_err() {
            unmeasured.push(Measure::Keys);
        }
        if bytes_by_slot(snapshot, statistics).is_empty() {
            unmeasured.push(Measure::Memory);
        }

        let work = work_by_slot(snapshot, statistics);
        // Commands without keys, such as PUBLISH, belong to no slot, and stay where they are.
        let has_only_other_commands =
            node.total().commands_per_second > 0.0 && work.values().sum::<f64>() <= 0.0;
        let gives_slots = plan.batches.iter().flatten().any(|slot_move| slot_move.source == index);
        if work.is_empty() || (has_only_other_commands && gives_slots) {
            unmeasured.push(Measure::Commands);
        }
    }

    Measure::ALL.into_iter().filter(|measure| unmeasured.contains(measure)).collect()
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

/// Returns the weights by which the commands of a node are divided among its slots. They are the CPU times of the slots, or their network
/// traffic if the node is nearly idle. CPU time is still used if one slot has more than half of it, because that slot is hot even if others
/// transfer more bytes.
fn weigh_slots(snapshot: &NodeSnapshot, statistics: &SlotStatistics, seconds: f64) -> BTreeMap<u16, f64> {
    let work = work_by_slot(snapshot, statistics);
    let micros: f64 = work.values().sum();
    if micros >= seconds * 1e6 * MIN_CPU_RATIO || work.values().any(|of_slot| *of_slot > micros / 2.0) {
        return work;
    }

    let first = statistics.first.get(&snapshot.target).into_iter().flatten();
    let before: BTreeMap<u16, u64> =
        first.filter_map(|stat| Some((stat.slot, stat.network_bytes?))).collect();
    let mut traffic = BTreeMap::new();
    for stat in statistics.last.get(&snapshot.target).into_iter().flatten() {
        let growth = before.get(&stat.slot).and_then(|before| measure_growth(stat.network_bytes?, *before));
        traffic.extend(growth.filter(|bytes| *bytes > 0).map(|bytes| (stat.slot, bytes as f64)));
    }

    if traffic.is_empty() { work } else { traffic }
}

/// Returns the CPU time of each slot from the first reading to the last, if the server measures it. Servers measure elapsed time, so a
/// command that the kernel interrupts can count like thousands of commands. Such peaks are cut off.
fn work_by_slot(snapshot: &NodeSnapshot, statistics: &SlotStatistics) -> BTreeMap<u16, f64> {
    let readings = [&statistics.first].into_iter().chain(&statistics.between).chain([&statistics.last]);
    let mut counters: BTreeMap<u16, Vec<u64>> = BTreeMap::new();
    for stat in readings.filter_map(|reading| reading.get(&snapshot.target)).flatten() {
        counters.entry(stat.slot).or_default().extend(stat.cpu_micros);
    }

    let mut work = BTreeMap::new();
    for (slot, counters) in counters {
        let growths = counters.windows(2).filter_map(|pair| measure_growth(pair[1], pair[0]));
        let growths: Vec<f64> = growths.map(|micros| micros as f64).collect();
        let Some(median) = lower_median(growths.clone()) else { continue };
        let limit = (median * MAX_TIME_FACTOR).max(ALWAYS_COUNTED_MICROS);
        work.insert(slot, growths.iter().map(|micros| micros.min(limit)).sum());
    }
    work
}

/// Memory that a primary has for the keys of other nodes; `None` if it does not report it.
fn measure_memory(context: &Context<'_>, member: &Member) -> Option<FreeMemory> {
    let memory = estimate_migration_memory(context, context.replying_node(member.id)?)?;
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
