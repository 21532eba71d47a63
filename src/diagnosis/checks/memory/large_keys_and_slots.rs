//! Whether big keys or one slot are most of the data of a node, and the steps that find them.
//!
//! The evidence has `big_keys` if the keys have 100 kB or more on average. On Redis 8, INFO keysizes also shows a few big keys
//! among many small strings. It has `large_slot` if one slot has more than half of the keys of the node, or of its memory where
//! the server measures that for each slot.

use crate::checks::prelude::*;
use rce_cluster::model::formats::format_percent;
use rce_cluster::model::node_snapshot::SlotStat;

/// A slot is named as filling a node if it has more than this share of the node's keys or data.
const SLOT_SHARE: f64 = 0.5;

/// The fewest keys that a slot must have to be named as filling a node, unless it has all keys of the node.
const MIN_KEYS_IN_SLOT: u64 = 100;

#[derive(Clone, Copy)]
struct LargeSlot {
    slot: u16,
    share: f64,
    /// What `share` is a share of, as part of a sentence.
    of: &'static str,
}

/// Adds what is known about the data of a primary to a finding, and sets the roles of the steps that find its largest keys. Without a node
/// these steps are left out.
pub(in crate::checks) fn with_large_data(
    context: &Context<'_>,
    mut finding: Finding,
    node: Option<Node<'_>>,
) -> Finding {
    let big = node.and_then(|node| node.find_big_keys());
    let large_slot = node.and_then(|node| find_large_slot(context, node));
    let name = match node {
        Some(node) if finding.subject.nodes != [node.member.label.clone()] => node.to_string(),
        _ => "it".to_owned(),
    };

    if let Some(big) = big {
        let keys = if big.keys == 1 { "1 key takes".to_owned() } else { format!("{} keys take", big.keys) };
        let bound = if big.are_all { "" } else { "at least " };
        finding.add_details(format!("Big keys fill {name}: {keys} {bound}{}.", format_bytes(big.bytes)));
        finding = finding.with_map("big_keys", [("keys", Count(big.keys)), ("size", Bytes(big.bytes))]);
    }

    if let Some(LargeSlot { slot, share, of }) = large_slot {
        let percent = format_percent(share);
        finding.add_details(format!("One slot fills {name}: slot {slot} has {percent} of its {of}."));
        finding = finding
            .with_map("large_slot", [("slot", Count(slot.into())), ("share", Ratio(share))])
            .with_word("SLOT", slot);
    }

    let databases = node.iter().flat_map(|node| &node.snapshot.databases);
    let mut databases = databases.map(|database| database.number.to_string()).collect_vec();
    if databases.is_empty() {
        databases.push("0".to_owned());
    }

    let member = node.map(|node| node.member);
    finding
        .with_nodes(role::GROWN, [])
        .with_nodes("NUMEROUS", [])
        .with_nodes("FULL", member)
        .with_nodes("TAGGED", if large_slot.is_some() { member } else { None })
        .with_words("DATABASE", databases)
}

/// Chooses the `--by` value for a plan of slot moves that relieves a primary of data. That is `memory` if memory is the problem and all
/// primaries measure it per slot, or else `keys`. Returns `None` if the plan would have to guess, or if no move of slots helps.
pub(in crate::checks) fn find_plan_for_data(
    context: &Context<'_>,
    node: Node<'_>,
    is_about_memory: bool,
) -> Option<&'static str> {
    if find_large_slot(context, node).is_some() {
        return None;
    }
    if is_about_memory && owners_measure(context, |stat| stat.memory_bytes.is_some()) {
        return Some("memory");
    }

    // The number of keys does not show the memory if a few keys take most of it.
    let is_counted = context.history.fullest_slots.contains_key(&node.member.id);
    let keys = context.view.primaries().filter_map(Member::keys).map(|keys| keys as f64).collect_vec();
    let limit = keys.iter().sum::<f64>() / keys.len() as f64 * (1.0 + context.limits.load_imbalance_ratio);
    let has_more_keys = node.member.keys().is_some_and(|keys| keys as f64 > limit);
    (is_counted && has_more_keys && node.find_big_keys().is_none()).then_some("keys")
}

/// Whether every primary with slots reports the CLUSTER SLOT-STATS field that `has_value` tests.
pub(in crate::checks) fn owners_measure(context: &Context<'_>, has_value: fn(&SlotStat) -> bool) -> bool {
    context.view.owners().all(|owner| {
        context
            .replying_node(owner.id)
            .is_some_and(|node| node.snapshot.slot_stats.iter().flatten().any(has_value))
    })
}

fn find_large_slot(context: &Context<'_>, node: Node<'_>) -> Option<LargeSlot> {
    if node.member.slots.len() < 2 {
        return None;
    }

    let stats = node.snapshot.slot_stats.iter().flatten();
    let largest = stats.filter_map(|stat| Some((stat.memory_bytes?, stat.slot))).max();
    let large = match largest.zip(node.snapshot.dataset_memory()) {
        Some(((bytes, slot), data)) => {
            LargeSlot { slot, share: bytes as f64 / data.max(bytes).max(1) as f64, of: "data" }
        }
        None => {
            let fullest = context.history.fullest_slots.get(&node.member.id);
            let fullest = fullest.filter(|it| it.keys >= MIN_KEYS_IN_SLOT.min(it.node_keys.max(2)))?;
            // If a few big keys fill the node, they need not be in the slot with most keys.
            if node.find_big_keys().is_some_and(|big| big.keys < fullest.node_keys / 2) {
                return None;
            }
            LargeSlot {
                slot: fullest.slot,
                share: fullest.keys as f64 / fullest.node_keys as f64,
                of: "keys",
            }
        }
    };
    (large.share > SLOT_SHARE).then_some(large)
}
