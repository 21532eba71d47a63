//! One shard has more memory, keys or commands than the mean of all primaries with slots, by more than the limit. It reaches
//! its capacity before the others do, and so limits the whole cluster.
//!
//! If the mean is below a floor, differences are noise: an idle or small cluster is clear. The mean needs a reply of every
//! primary with slots. Commands are the requests of applications. Memory and keys are evaluated from the first poll on.
//!
//! While a node is reported, the poller measures which of its slots are busy. The names of hot keys are part of the evidence
//! and never of the summary, which is in the event log.
//!
//! A step recommends a plan of slot moves only if that plan can measure the load of each slot.

use crate::checks::framework::remembered::find_missing_rates;
use crate::checks::memory::{find_plan_for_data, owners_measure, with_large_data, with_plan};
use crate::checks::prelude::*;
use crate::checks::requests::find_requests;
use rce_cluster::model::formats::format_percent;
use rce_cluster::model::node_snapshot::{HotKey, KeyLoad, SlotStat};
use rce_cluster::model::server_version::Feature;
use rce_trackers::load::HotSlot;

pub(in crate::checks) static CHECK: Check = check! {
    code: "load_imbalanced",
    severity: Severity::P3,
    hold: hours(6),
    summary: "Unbalanced load: one shard will reach its capacity before the others.",
    question: Question::FarFromLimits,
    evaluate: evaluate,
    required_replies: RequiredReplies::Majority,
    alerting.min_clear_time: minutes(10),
    inputs.extra_query: Some(ExtraQuery::HotSlots),
    limits: &["load_imbalance_ratio"],
    metrics: &["node_memory_used_bytes", "node_keys", "node_requests_total"],
};

/// Number of slots that the summary names; the evidence has more.
const SLOTS_IN_SUMMARY: usize = 3;

/// Names of loads, as `plan rebalance --by` takes them.
const MEMORY: &str = "memory";
const COMMANDS: &str = "commands";

struct LoadKind {
    name: &'static str,
    /// Differences are ignored if the mean is below this value.
    floor: f64,
    measure: fn(&Context<'_>, Node<'_>) -> Option<f64>,
    to_value: fn(f64) -> EvidenceValue,
}

const LOADS: [LoadKind; 3] = [
    LoadKind {
        name: MEMORY,
        floor: 100e6,
        measure: |_, node| node.snapshot.dataset_memory().map(|bytes| bytes as f64),
        to_value: |bytes| Bytes(bytes as u64),
    },
    LoadKind {
        name: "keys",
        floor: 100e3,
        measure: |_, node| node.snapshot.count_keys().map(|(keys, _)| keys as f64),
        to_value: |keys| Count(keys as u64),
    },
    LoadKind {
        name: COMMANDS,
        floor: 1000.0,
        measure: |context, node| find_requests(context, node)?.load(),
        to_value: PerSecond,
    },
];

fn evaluate(context: &Context<'_>) -> CheckState {
    let owners = context.replying_nodes().filter(|node| node.member.owns_slots()).collect_vec();
    let all = context.view.owners().count();
    if owners.is_empty() || owners.len() < all {
        let primaries = format_count_with(all, "primary", "primaries");
        let report = choose_form(owners.len(), "reports its", "report their");
        return Unknown(format!("only {} of {primaries} with slots {report} load", owners.len()));
    }
    let high = LOADS.iter().filter_map(|load| find_high_load(context, load, &owners));
    let by_node = group_by(high, |load| load.node.member.id);
    CheckState::from_findings(by_node.values().map(|found| build_finding(context, found[0].node, found)))
        .or_unknown(find_missing_rates(context))
}

struct HighLoad<'a> {
    node: Node<'a>,
    name: &'static str,
    above: f64,
    value: EvidenceValue,
    mean: EvidenceValue,
    all: EvidenceValue,
}

fn find_high_load<'a>(context: &Context<'_>, load: &LoadKind, owners: &[Node<'a>]) -> Option<HighLoad<'a>> {
    let values: Vec<f64> = owners.iter().map(|node| (load.measure)(context, *node)).collect::<Option<_>>()?;
    let mean = values.iter().sum::<f64>() / values.len().max(1) as f64;
    let (node, highest) = owners.iter().zip(&values).max_by(|(_, one), (_, other)| one.total_cmp(other))?;
    let above = highest / mean - 1.0;
    if mean < load.floor || above <= choose_limit(context) {
        return None;
    }
    let all = EvidenceValue::map(owners.iter().zip(values.iter().copied().map(load.to_value)));
    let value = (load.to_value)(*highest);
    let mean = (load.to_value)(mean);
    Some(HighLoad { node: *node, name: load.name, above, value, mean, all })
}

/// By which share a shard may be above the mean.
fn choose_limit(context: &Context<'_>) -> f64 {
    context.choose_limit(Level::Fluctuating, context.limits.load_imbalance_ratio)
}

/// The slots that keep a node busy; empty until they were measured.
fn find_hot_slots<'a>(context: &Context<'a>, node: Node<'_>) -> &'a [HotSlot] {
    context.history.hot_slots.get(&node.snapshot.target).map_or(&[], Vec::as_slice)
}

fn describe_hot_slot(slot: &HotSlot) -> (String, EvidenceValue) {
    let cpu = slot.cpu_ratio.map(|share| ("cpu", EvidenceValue::Text(format_percent(share))));
    let network = slot
        .network_bytes_per_second
        .map(|bytes| ("network", EvidenceValue::Text(format!("{}/s", format_bytes(bytes as u64)))));
    let facts = cpu.into_iter().chain(network).chain([("keys", Count(slot.keys))]);
    (slot.slot.to_string(), EvidenceValue::map(facts))
}

fn describe_hot_key(key: &HotKey) -> (String, EvidenceValue) {
    let load = match key.load {
        KeyLoad::CpuRatio(share) => EvidenceValue::Text(format!("{} of CPU time", format_percent(share))),
        KeyLoad::PerSecond(rate) => PerSecond(rate),
    };
    (key.name.clone(), load)
}

fn build_finding(context: &Context<'_>, node: Node<'_>, found: &[HighLoad<'_>]) -> Finding {
    let mut by_excess = found.iter().ordered_by(|one, other| other.above.total_cmp(&one.above));
    let highest = by_excess.next().unwrap_or(&found[0]);
    let headline = format!("Unbalanced load on {node}: {}.", describe_load(highest));

    let mut details = String::new();
    if found.len() > 1 {
        details = format!("Also high: {}.", by_excess.map(describe_load).join(", "));
    }
    let hot_slots = find_hot_slots(context, node);
    let busiest = hot_slots.iter().take(SLOTS_IN_SUMMARY).map(|slot| slot.slot).join(", ");
    if !busiest.is_empty() {
        details += &format!(" Its busiest slots: {busiest}.");
    }

    let loads = found.iter().map(|hot| (hot.name, hot.all.clone()));
    let mut stats: Vec<_> = hot_slots.iter().map(describe_hot_slot).collect();
    // If the load of the slots was not measured, `hottest_slots` lists them with their key counts.
    if stats.is_empty() {
        for stat in node.snapshot.slot_stats.iter().flatten() {
            stats.push((stat.slot.to_string(), EvidenceValue::map([("keys", Count(stat.keys))])));
        }
    }

    let data = found.iter().any(|load| load.name != COMMANDS).then_some(node);
    let fullest = data.iter().flat_map(|node| node.snapshot.slot_stats.iter().flatten());
    let fullest = fullest.map(|stat| (stat.slot.to_string(), Count(stat.keys))).collect_vec();
    let hot_keys: Vec<_> = node.snapshot.hot_keys.iter().flatten().map(describe_hot_key).collect();

    let finding = Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(highest.above)
        .with_fluctuation(if data.is_some() { Gauge } else { MinuteRate })
        .with_map("loads", loads)
        .with_evidence("limit", Ratio(choose_limit(context)))
        .with_evidence("slots", node.member.slots.clone())
        .with_optional_evidence("hottest_slots", (!stats.is_empty()).then_some(stats))
        .with_optional_evidence("hottest_keys", (!hot_keys.is_empty()).then_some(hot_keys))
        .with_optional_evidence("slots_with_most_keys", (!fullest.is_empty()).then_some(fullest));

    let is_busy = found.iter().any(|load| load.name == COMMANDS);
    let finding =
        with_steps_for_commands(context, with_large_data(context, finding, data), is_busy.then_some(node));
    // For a shard with too many commands, only a plan by commands is offered, because a plan by keys or memory may not lower its load.
    let load = if !is_busy {
        find_plan_for_data(context, node, found.iter().any(|load| load.name == MEMORY))
    } else if owners_measure(context, has_cpu_time) {
        Some(COMMANDS)
    } else {
        None
    };
    with_plan(finding, load.map(|load| (node, load)))
}

fn describe_load(load: &HighLoad<'_>) -> String {
    format!("{} {} ({:.0} % above the mean of {})", load.name, load.value, load.above * 100.0, load.mean)
}

fn has_cpu_time(stat: &SlotStat) -> bool {
    stat.cpu_micros.is_some()
}

/// Sets the roles for the steps that find out why the `busy` node gets so many commands. If `busy` is `None`, these steps are left out.
fn with_steps_for_commands(context: &Context<'_>, finding: Finding, busy: Option<Node<'_>>) -> Finding {
    let hot_slots = busy.map_or(&[][..], |node| find_hot_slots(context, node));
    let slots = hot_slots.iter().take(SLOTS_IN_SUMMARY).map(|slot| slot.slot.to_string()).collect_vec();

    let unmeasured = if busy.is_some() { list_owners_without_cpu_time(context) } else { Vec::new() };

    let member = busy.map(|node| node.member);
    finding
        .with_nodes("BUSY", member)
        .with_nodes("HOT", if slots.is_empty() { None } else { member })
        .with_words("BUSIEST", slots)
        .with_words(
            "SLOT_STATS",
            unmeasured.iter().map(|member| choose_slot_stats(member).to_owned()).collect(),
        )
        .with_nodes("UNMEASURED", unmeasured)
}

/// Lists the owners of slots whose slot statistics lack the CPU time.
fn list_owners_without_cpu_time<'a>(context: &Context<'a>) -> Vec<&'a Member> {
    let mut owners = Vec::new();
    for node in context.replying_nodes().filter(|node| node.member.owns_slots()) {
        let Ok(stats) = &node.snapshot.slot_stats else { continue };
        if !stats.is_empty() && !stats.iter().any(has_cpu_time) {
            owners.push(node.member);
        }
    }
    owners
}

/// Returns the value of `cluster-slot-stats-enabled` that turns on CPU time per slot on a running server. From Redis 8.6 on that is
/// `cpu`, because `yes` includes memory statistics, which can only be turned on at startup.
fn choose_slot_stats(member: &Member) -> &'static str {
    if member.has_feature(Feature::KindsOfSlotStats) == Some(true) { "cpu" } else { "yes" }
}
