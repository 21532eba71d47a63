//! Chooses the slots whose keys a sample lists, on servers with a hash table for each slot.
//!
//! A hash tag can put most keys into one slot, so the chance of a slot must follow its number of keys. Counting all slots would be most of
//! the cost of a sample. So a sample counts the slots that are known to be large, and a quarter of the others in turn. Only if these
//! do not add up to the keys of the node, it counts the rest. It also counts all slots if the mean size of the keys has changed, because a
//! few large values under a new hash tag would not show in that sum.

use super::calls::{Caller, count_keys, format_number};
use super::spread::draw_by_weight;
use super::{KeySampler, SamplePosition, SampledNode};
use rce_cluster::commands::CommandId;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::slots::SlotSet;

/// The most slots whose keys a full sample lists. A slot is large if it has at least one such part of the keys.
pub(super) const LISTED_SLOTS: usize = 300;

/// Each slot is counted at least once in this many samples.
const TURNS: u16 = 4;

/// The most slots whose keys one request counts.
const SLOTS_PER_REQUEST: usize = 256;

/// The share of the keys by which the counts may differ from their number, besides by chance. Keys come and go during a count.
const TOLERANCE: f64 = 0.005;

/// The share by which the mean size of the keys may change until all slots are counted again.
const MAX_SIZE_CHANGE: f64 = 0.1;

pub(super) struct ChosenSlot {
    pub(super) slot: u16,
    pub(super) keys: u64,
    /// The keys of the node that the slot stands for.
    pub(super) weight: f64,
    /// Whether the slot stands only for itself.
    pub(super) is_certain: bool,
}

struct CountedSlot {
    slot: u16,
    keys: u64,
    /// Whether the slot was counted in its turn, and so stands for slots that were not counted.
    is_in_turn: bool,
}

pub(super) async fn choose_slots(
    sampler: &KeySampler,
    caller: &mut Caller<'_, impl SampledNode>,
    position: &mut SamplePosition,
) -> Result<Vec<ChosenSlot>, ReadFailure> {
    let key_size = sampler.sample.memory as f64 / sampler.sample.population as f64;
    if (key_size - position.key_size).abs() > MAX_SIZE_CHANGE * position.key_size {
        position.key_size = key_size;
        position.large_slots = None;
    }

    position.turn = (position.turn + 1) % TURNS;
    let is_large = |slot: u16| position.large_slots.as_ref().is_none_or(|large| large.contains(slot));
    let (due, others): (Vec<_>, Vec<_>) =
        sampler.sample.slots.iter().partition(|slot| is_large(*slot) || slot % TURNS == position.turn);

    let mut counted = count_slots(caller, &due).await?;
    for slot in &mut counted {
        slot.is_in_turn = !is_large(slot.slot);
    }

    let population = count_keys(caller).await?;
    let lists = sampler.scale_count(LISTED_SLOTS);
    let least_large = (population / lists as f64).max(1.0);
    let factor = find_factor(&counted, population, least_large);
    if factor.is_none() {
        counted.extend(count_slots(caller, &others).await?);
    }

    let large = counted.iter().filter(|it| it.keys as f64 >= least_large);
    position.large_slots = Some(SlotSet::from_slots(large.map(|it| it.slot)));

    // Slots of a similar size tend to have similar keys. In this order, each size gets its share of the draws, and not only on average.
    counted.sort_by_key(|slot| (slot.is_in_turn, slot.keys));

    let find_own_factor = |slot: &CountedSlot| if slot.is_in_turn { factor } else { None };
    let weights =
        Vec::from_iter(counted.iter().map(|it| it.keys as f64 * find_own_factor(it).unwrap_or(1.0)));
    let chosen = draw_by_weight(&weights, lists, sampler.settings.random).into_iter().map(|drawn| {
        let slot = &counted[drawn.index];
        let is_certain = drawn.is_certain && find_own_factor(slot).is_none();
        ChosenSlot { slot: slot.slot, keys: slot.keys, weight: drawn.weight, is_certain }
    });
    Ok(chosen.collect())
}

async fn count_slots(
    caller: &mut Caller<'_, impl SampledNode>,
    slots: &[u16],
) -> Result<Vec<CountedSlot>, ReadFailure> {
    let calls = Vec::from_iter(slots.iter().map(|slot| vec![format_number(slot)]));
    let replies = caller.read_numbers(CommandId::CountKeysInSlot, &calls, SLOTS_PER_REQUEST).await?;

    let counted = slots.iter().zip(replies).map(|(slot, reply)| {
        let keys = reply.unsigned().ok_or(ReadFailure::Failed)?;
        Ok(CountedSlot { slot: *slot, keys, is_in_turn: false })
    });
    counted.collect()
}

/// Computes for how many keys each key of a slot in its turn stands, which is about four. Returns `None` if chance does not explain the
/// difference from four: a slot that is not known as large has then got many keys.
fn find_factor(counted: &[CountedSlot], population: f64, least_large: f64) -> Option<f64> {
    let in_turn = Vec::from_iter(counted.iter().filter(|it| it.is_in_turn).map(|it| it.keys as f64));
    let in_large: f64 = counted.iter().filter(|it| !it.is_in_turn).map(|it| it.keys as f64).sum();
    let seen: f64 = in_turn.iter().sum();
    let rest = (population - in_large).max(0.0);

    // A new large slot must not pass as chance by raising the variance.
    let mean = seen / in_turn.len().max(1) as f64;
    let squares: f64 = in_turn.iter().map(|keys| (keys - mean).abs().min(least_large).powi(2)).sum();
    let turns = f64::from(TURNS);
    let deviation = (turns * (turns - 1.0) * squares).sqrt();

    let is_explained = (seen * turns - rest).abs() <= 3.0 * deviation + TOLERANCE * population;
    is_explained.then(|| rest / seen.max(1.0))
}
