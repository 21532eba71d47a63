//! Measures how fast slots move from one node to another, and how much is left. Shown as progress of migrations.
//!
//! With SETSLOT, the keys leave the source one after the other. If a slot is open in two polls, the fall in its keys has moved. Most slots
//! are open for only milliseconds, so a slot that changed its owner between two polls counts with the source's mean number of keys per
//! slot.
//!
//! With atomic migrations, the target counts the received bytes, and all slots change their owner at the end.

pub(super) mod facts;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::previous_poll::PreviousPoll;
use crate::recent::{Dated, Recent};
use crate::{MIN_RATE_WINDOW, RATE_WINDOW};
use facts::{Reshard, SlotTransfer, TransferTotals};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::migration::{MigrationMechanism, OpenMigration};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;

/// The largest share of an atomic migration that is shown as done while it runs. It is below 100 % because the total is an estimate.
const MAX_DONE_RATIO: f64 = 0.99;

/// The most reshards that are remembered. The oldest is dropped first.
const MAX_RESHARDS: usize = 128;

#[derive(Clone, Copy, Debug, Default)]
struct MovedData {
    keys: f64,
    bytes: f64,
}

/// The progress of the open slots of a transfer. Each figure is `None` if it cannot be estimated.
#[derive(Clone, Copy, Debug, Default)]
struct Completion {
    done_ratio: Option<f64>,
    seconds_left: Option<f64>,
}

/// The keys and bytes that a transfer has moved in total up to the time `at`.
#[derive(Clone, Copy, Debug)]
struct TransferSample {
    at: MonotonicTime,
    keys: f64,
    bytes: f64,
}

impl Dated for TransferSample {
    fn at(&self) -> MonotonicTime {
        self.at
    }
}

#[derive(Clone, Debug)]
struct RunningTransfer {
    /// Whether an atomic migration was seen. The bytes that the target has received then show all that moves.
    is_atomic: bool,
    moved_slots: u32,
    /// The last poll that showed that keys or slots had moved.
    moved_at: Option<MonotonicTime>,
    /// Keys of each open slot when it was first counted.
    first_counts: BTreeMap<u16, u64>,
    /// The samples that cover the last [`RATE_WINDOW`], oldest first.
    samples: Recent<TransferSample>,
    /// Bytes that atomic migrations had transferred before the first sample; `None` if the exporter did not see their start
    /// and cannot estimate it.
    earlier_bytes: Option<f64>,
}

/// The slots that move now, and those that have moved.
#[derive(Clone, Debug, Default)]
pub struct Transfers {
    /// One transfer for each pair of source and target that has open slots, or whose slots changed their owner since the previous poll.
    pub running: Vec<SlotTransfer>,
    /// The latest reshards, oldest first.
    pub reshards: Arc<Vec<Reshard>>,
    /// What has moved since the exporter started.
    pub totals: TransferTotals,
}

impl Transfers {
    /// The reshard that has not ended at this time, if there is one.
    pub fn find_running_reshard(&self, now: MonotonicTime) -> Option<&Reshard> {
        self.reshards.last().filter(|last| last.continues_at(now))
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SlotTransferTracker {
    running: BTreeMap<(NodeId, NodeId), RunningTransfer>,
    /// Keys and bytes that have moved since the exporter started.
    totals: TransferTotals,
    /// The latest reshards, oldest first.
    reshards: Arc<Vec<Reshard>>,
}

impl SlotTransferTracker {
    pub(crate) fn update(
        &mut self,
        view: &ClusterView,
        replies: &PreviousPoll,
        migrations: &[OpenMigration],
    ) -> Transfers {
        let previous = replies.view.as_deref();
        let mut open: BTreeMap<(NodeId, NodeId), Vec<&OpenMigration>> = BTreeMap::new();
        for migration in migrations {
            if let (Some(source), Some(target)) = (migration.source, migration.target) {
                open.entry((source, target)).or_default().push(migration);
            }
        }

        let mut moved = previous.map(|previous| find_moved_slots(previous, view)).unwrap_or_default();
        let pairs: BTreeSet<(NodeId, NodeId)> = open.keys().chain(moved.keys()).copied().collect();

        let mut known = std::mem::take(&mut self.running);
        let mut transfers = Vec::with_capacity(pairs.len());
        for pair in pairs.iter().copied() {
            let (source, target) = pair;
            let step = TransferStep {
                view,
                previous,
                replies,
                source,
                target,
                sources_of_target: pairs.iter().filter(|(_, other)| *other == target).count(),
                moved: moved.remove(&pair).unwrap_or_default(),
                open: open.remove(&pair).unwrap_or_default(),
            };

            let mut transfer = known.remove(&pair).unwrap_or_else(|| step.start());
            let MovedData { keys, bytes } = transfer.add(&step);
            self.totals.keys += keys;
            self.totals.bytes += bytes;
            if keys > 0.0 || bytes > 0.0 || !step.moved.is_empty() {
                transfer.moved_at = Some(view.polled_at);
                self.add_to_reshard(&step);
            }
            transfer.moved_at = transfer.moved_at.max(step.find_last_progress());

            transfers.push(transfer.summarize(&step));
            self.running.insert(pair, transfer);
        }
        Transfers { running: transfers, reshards: Arc::clone(&self.reshards), totals: self.totals }
    }

    /// Adds a step in which something has moved to the last reshard, or begins a new one.
    fn add_to_reshard(&mut self, step: &TransferStep<'_>) {
        let Some(previous) = step.previous else { return };
        let Some(source) = step.source_before() else { return };
        let Some(target) = step.view.member(step.target) else { return };

        // Slots from the same shard, or from or for a failed node, have a new owner, but no keys have moved.
        if source.shard == target.shard || source.is_failed || target.is_failed {
            return;
        }

        let reshards = Arc::make_mut(&mut self.reshards);
        let mut reshard = reshards
            .pop_if(|last| last.continues_at(previous.polled_at))
            .unwrap_or_else(|| Reshard { started_at: previous.polled_at, ..Reshard::default() });
        reshard.sources.insert(source.label.clone());
        reshard.targets.insert(target.label.clone());
        reshard.moved_slots += u64::from(step.moved.len());
        reshard.progressed_at = step.view.polled_at;

        if reshards.len() == MAX_RESHARDS {
            reshards.remove(0);
        }
        reshards.push(reshard);
    }
}

/// Slots that changed their owner between two views, by old and new owner. Slots that a replica took over from its primary have not moved.
fn find_moved_slots(previous: &ClusterView, view: &ClusterView) -> BTreeMap<(NodeId, NodeId), SlotSet> {
    let mut moved = BTreeMap::new();
    for target in view.primaries() {
        let Some(before) = previous.member(target.id).filter(|before| before.slots != target.slots) else {
            continue;
        };

        let gained = target.slots.difference(&before.slots);
        for source in previous.primaries() {
            // The slots of the source are taken from the node table of the target. The source may have been queried later than the target,
            // and would then show that it had already given away more slots.
            let owned = before.row_of(source.id).map_or(&source.slots, |row| &row.slots);
            let slots = owned.intersection(&gained);
            if !slots.is_empty() && source.id != target.id && before.primary != Some(source.id) {
                moved.insert((source.id, target.id), slots);
            }
        }
    }
    moved
}

struct TransferStep<'a> {
    view: &'a ClusterView,
    previous: Option<&'a ClusterView>,
    replies: &'a PreviousPoll,
    source: NodeId,
    target: NodeId,
    /// Number of nodes that give slots to the target now.
    sources_of_target: usize,
    moved: SlotSet,
    open: Vec<&'a OpenMigration>,
}

impl TransferStep<'_> {
    fn is_atomic(&self) -> bool {
        self.open.iter().any(|migration| migration.mechanism == MigrationMechanism::Atomic)
    }

    /// The last progress of any slot that SETSLOT has opened. Its signs can appear in different polls, and then no poll counts moved keys.
    fn find_last_progress(&self) -> Option<MonotonicTime> {
        let slots = self.open.iter().filter(|open| open.mechanism == MigrationMechanism::SetSlot);
        slots.filter(|open| open.progressed_at != open.started_at).filter_map(|open| open.progressed_at).max()
    }

    /// The source in the previous view, when it still had the slots that have moved since.
    fn source_before(&self) -> Option<&Member> {
        self.previous.unwrap_or(self.view).member(self.source)
    }

    /// Mean size of the source's keys.
    fn bytes_per_key(&self) -> Option<f64> {
        let snapshot = self.source_before()?.snapshot.as_ref()?;
        let (keys, _) = snapshot.count_keys().filter(|(keys, _)| *keys > 0)?;
        Some(snapshot.dataset_memory()? as f64 / keys as f64)
    }

    /// Estimates the keys in the slots that changed their owner. A slot has the keys that the previous poll counted in it, or else the
    /// source's mean number of keys per slot.
    fn moved_keys(&self) -> f64 {
        let Some(source) = self.source_before() else { return 0.0 };
        let Some(snapshot) = &source.snapshot else { return 0.0 };
        let all = snapshot.count_keys().map_or(0, |(keys, _)| keys) as f64;
        let mean = all / f64::from(source.slots.len().max(1));

        let mut counted_slots = 0;
        let mut counted_keys = 0.0;
        for (slot, keys) in &snapshot.slot_key_counts {
            if self.moved.contains(*slot) {
                counted_slots += 1;
                counted_keys += *keys as f64;
            }
        }

        counted_keys + mean * f64::from(self.moved.len().saturating_sub(counted_slots))
    }

    /// Returns how many keys the source has in `view`, in each slot that is open now; `None` if the source was not queried.
    fn count_open_slots(&self, view: &ClusterView) -> Option<BTreeMap<u16, u64>> {
        let open = SlotSet::union_of(self.open.iter().map(|migration| &migration.slots));
        let counts = &view.member(self.source)?.snapshot.as_ref()?.slot_key_counts;
        Some(counts.iter().copied().filter(|(slot, _)| open.contains(*slot)).collect())
    }

    /// Keys that have moved out of slots that were open in both polls.
    fn departed_keys(&self) -> Option<f64> {
        let before = self.count_open_slots(self.previous?)?;
        let now = self.count_open_slots(self.view)?;
        let has_moved = self.open.iter().any(|open| open.progressed_at == Some(self.view.polled_at));
        let fewer =
            now.iter().filter_map(|(slot, keys)| Some(before.get(slot)?.saturating_sub(*keys) as f64));
        Some(if has_moved { fewer.sum() } else { 0.0 })
    }

    /// Bytes that the target has received by atomic migrations since its previous reply. The target has one counter for all its imports, so
    /// several sources get equal parts.
    fn received_bytes(&self) -> Option<f64> {
        let target = self.view.replying_node(self.target)?;
        let (bytes, _) =
            self.replies.growth(target.index, target.snapshot, NodeSnapshot::count_imported_bytes)?;
        Some(bytes as f64 / self.sources_of_target.max(1) as f64)
    }

    /// Estimates the bytes in the slots of open atomic migrations. This is the total size, because the source keeps all data until the end.
    fn atomic_bytes(&self) -> Option<f64> {
        let source = self.view.member(self.source)?;
        let mean = source.keys()? as f64 / f64::from(source.slots.len().max(1));
        let mut keys = 0.0;
        for open in &self.open {
            keys += open.keys_remaining.map_or(mean * f64::from(open.slots.len()), |counted| counted as f64);
        }
        Some(keys * self.bytes_per_key()?)
    }

    fn start(&self) -> RunningTransfer {
        let at = self.previous.map_or(self.view.polled_at, |previous| previous.polled_at);
        let mut samples = Recent::default();
        samples.push_back(TransferSample { at, keys: 0.0, bytes: 0.0 });

        let earlier_bytes = self.previous.map(|_| 0.0);
        RunningTransfer {
            is_atomic: false,
            moved_slots: 0,
            moved_at: None,
            first_counts: BTreeMap::new(),
            samples,
            earlier_bytes,
        }
    }
}

impl RunningTransfer {
    /// Adds what has moved since the previous poll, and returns it in keys and bytes.
    fn add(&mut self, step: &TransferStep<'_>) -> MovedData {
        let Some(last) = self.samples.back().copied().filter(|last| last.at < step.view.polled_at) else {
            return MovedData::default();
        };

        let received = step.received_bytes().unwrap_or(0.0);
        self.is_atomic |= step.is_atomic() || received > 0.0;
        self.moved_slots += step.moved.len();

        let key_size = step.bytes_per_key().unwrap_or(0.0);
        let moved = if self.is_atomic {
            let keys = if key_size > 0.0 { received / key_size } else { 0.0 };
            MovedData { keys, bytes: received }
        } else {
            let keys = step.moved_keys() + step.departed_keys().unwrap_or(0.0);
            MovedData { keys, bytes: keys * key_size }
        };

        let sample = TransferSample {
            at: step.view.polled_at,
            keys: last.keys + moved.keys,
            bytes: last.bytes + moved.bytes,
        };
        self.samples.push_covering(sample, RATE_WINDOW);
        moved
    }

    fn summarize(&mut self, step: &TransferStep<'_>) -> SlotTransfer {
        let rates = self.rates();
        let keys_per_second = rates.map(|rates| rates.keys);
        let bytes_per_second = rates.map(|rates| rates.bytes);
        let Completion { done_ratio, seconds_left } = if step.is_atomic() {
            self.atomic_progress(step, bytes_per_second)
        } else {
            self.setslot_progress(step, keys_per_second)
        };

        let transfer = SlotTransfer {
            source: step.source,
            target: step.target,
            moved_slots: self.moved_slots,
            moved_at: self.moved_at,
            keys_per_second,
            bytes_per_second,
            done_ratio,
            seconds_left,
        };
        if transfer.is_moving(step.view.polled_at) {
            return transfer;
        }
        SlotTransfer { keys_per_second: None, bytes_per_second: None, seconds_left: None, ..transfer }
    }

    fn rates(&self) -> Option<MovedData> {
        let first = self.samples.front()?;
        let last = self.samples.back()?;
        let span = self.samples.span_seconds();
        if span < MIN_RATE_WINDOW {
            return None;
        }

        Some(MovedData { keys: (last.keys - first.keys) / span, bytes: (last.bytes - first.bytes) / span })
    }

    /// Estimates the share that is done and the time left for atomic migrations. `rate` is in bytes per second.
    fn atomic_progress(&mut self, step: &TransferStep<'_>, rate: Option<f64>) -> Completion {
        if self.earlier_bytes.is_none() {
            // The migration began before the exporter started, so it is assumed to have had its present speed all along.
            let started_at = step.open.iter().filter_map(|migration| migration.started_at).min();
            let first = self.samples.front().map(|sample| sample.at);
            let earlier = started_at.zip(first).map(|(started, first)| first.seconds_since(started).max(0.0));
            self.earlier_bytes = earlier.zip(rate).map(|(seconds, rate)| seconds * rate);
        }

        let moved = self.earlier_bytes.zip(self.samples.back()).map(|(earlier, last)| earlier + last.bytes);
        let Some((moved, total)) = moved.zip(step.atomic_bytes().filter(|total| *total > 0.0)) else {
            return Completion::default();
        };

        let left = (total - moved).max(0.0);
        let seconds_left = rate.filter(|rate| *rate > 0.0 && left > 0.0).map(|rate| left / rate);
        Completion { done_ratio: Some((moved / total).min(MAX_DONE_RATIO)), seconds_left }
    }

    /// Estimates the share that is done and the time left for the slots that SETSLOT has opened. There is no estimate unless one of them
    /// was already open in an earlier poll. `rate` is in keys per second.
    fn setslot_progress(&mut self, step: &TransferStep<'_>, rate: Option<f64>) -> Completion {
        let Some(open) = step.count_open_slots(step.view) else { return Completion::default() };

        self.first_counts.retain(|slot, _| open.contains_key(slot));
        let is_known = !self.first_counts.is_empty();
        for (slot, keys) in &open {
            let first = self.first_counts.entry(*slot).or_insert(*keys);
            *first = (*first).max(*keys);
        }

        let total: f64 = self.first_counts.values().map(|keys| *keys as f64).sum();
        let left: f64 = open.values().map(|keys| *keys as f64).sum();
        if !is_known || total <= 0.0 {
            return Completion::default();
        }

        let seconds_left = rate.filter(|rate| *rate > 0.0).map(|rate| left / rate);
        Completion { done_ratio: Some(1.0 - left / total), seconds_left }
    }
}
