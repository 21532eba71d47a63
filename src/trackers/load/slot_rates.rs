//! The slots and keys that keep a node busy.

use std::collections::BTreeMap;

use crate::counters::measure_growth;
use rce_cluster::model::node_snapshot::SlotStat;
use rce_cluster::model::sorting::Order;

/// Number of hot slots that are reported by CPU time. As many more are reported by network traffic.
const SLOTS_OF_KIND: usize = 5;

/// A slot that keeps its node busy.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct HotSlot {
    /// The number of the slot.
    pub slot: u16,
    /// Number of keys in the slot.
    pub keys: u64,
    /// Share of the time of one CPU core that the slot's commands take; `None` if the server does not measure CPU time.
    pub cpu_ratio: Option<f64>,
    /// Bytes received and sent for the slot's commands, per second; `None` if the server does not measure traffic.
    pub network_bytes_per_second: Option<f64>,
}

/// Finds the slots with the most CPU time and network traffic between two readings of CLUSTER SLOT-STATS, which are `seconds` apart. Empty
/// if the server measures neither.
pub fn find_hot_slots(first: &[SlotStat], last: &[SlotStat], seconds: f64) -> Vec<HotSlot> {
    let rate = |now: Option<u64>, before: Option<u64>| Some(measure_growth(now?, before?)? as f64 / seconds);
    let mut slots = Vec::new();
    let first = BTreeMap::from_iter(first.iter().map(|stat| (stat.slot, stat)));

    for stat in last {
        let Some(before) = first.get(&stat.slot) else { continue };
        slots.push(HotSlot {
            slot: stat.slot,
            keys: stat.keys,
            cpu_ratio: rate(stat.cpu_micros, before.cpu_micros).map(|micros| micros / 1e6),
            network_bytes_per_second: rate(stat.network_bytes, before.network_bytes),
        });
    }

    let mut hot = take_highest(&mut slots, |slot| slot.cpu_ratio.unwrap_or(0.0));
    hot.extend(take_highest(&mut slots, |slot| slot.network_bytes_per_second.unwrap_or(0.0)));
    hot
}

/// Removes the slots with the highest `load` from `slots`, and returns them in descending order. Slots without any load are left out.
fn take_highest(slots: &mut Vec<HotSlot>, load: fn(&HotSlot) -> f64) -> Vec<HotSlot> {
    slots.order_by(|one, other| load(other).total_cmp(&load(one)));
    let count = slots.iter().take(SLOTS_OF_KIND).filter(|slot| load(slot) > 0.0).count();
    slots.drain(..count).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stat(slot: u16, cpu: u64, network: u64) -> SlotStat {
        SlotStat { slot, keys: 1, cpu_micros: Some(cpu), network_bytes: Some(network), memory_bytes: None }
    }

    #[test]
    fn finds_slots_that_are_busy_now_and_not_those_that_once_were() {
        let first: Vec<_> = (0..100).map(|slot| stat(slot, 1_000_000 * u64::from(100 - slot), 0)).collect();
        let mut last = first.clone();
        last[70].cpu_micros = last[70].cpu_micros.map(|micros| micros + 2_000_000);
        last[80].network_bytes = Some(4000);

        let hot = find_hot_slots(&first, &last, 4.0);

        assert_eq!(hot.iter().map(|slot| slot.slot).collect::<Vec<_>>(), [70, 80]);
        assert_eq!(hot[0].cpu_ratio, Some(0.5));
        assert_eq!(hot[1].network_bytes_per_second, Some(1000.0));
    }

    #[test]
    fn finds_nothing_if_the_server_only_counts_keys() {
        let stats = [SlotStat { cpu_micros: None, network_bytes: None, ..stat(1, 0, 0) }];
        assert_eq!(find_hot_slots(&stats, &stats, 3.0), []);
    }
}
