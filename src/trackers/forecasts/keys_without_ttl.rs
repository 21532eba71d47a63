//! Estimates how much a node under a `volatile-*` policy can evict while a job adds keys without a TTL.
//!
//! Usually the share of the keys with a TTL counts as their share of the memory. But 4,000 large reports next to 100,000 small sessions are
//! 96 % evictable by number, even if the reports fill the node. So the size of the job's keys is measured in a time in which few keys with
//! a TTL are added. For example, if 1,000 new keys without a TTL took 20 MB, the 4,000 keys of the job take 80 MB.

use rce_cluster::model::eviction::Eviction;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;

/// The fewest new keys without a TTL that can explain a growth of the memory.
pub const MIN_NEW_KEYS: u64 = 20;

/// The share of the job's keys whose size must have been measured.
const MIN_MEASURED_SHARE: f64 = 0.2;

/// For each measured key without a TTL, there may be this many new keys with a TTL.
const MAX_NEW_WITH_TTL: f64 = 0.3;

/// The factor by which the keys without a TTL must have risen for an estimate.
const MIN_RISE: f64 = 1.1;

/// The job is over unless the keys without a TTL rise by this factor within [`MAX_PAUSE`] seconds.
const STEP: f64 = 1.01;
const MAX_PAUSE: f64 = 180.0;

#[derive(Clone, Copy, Debug)]
struct KeyReading {
    at: MonotonicTime,
    with_ttl: f64,
    without_ttl: f64,
    /// The bytes of all keys.
    data: f64,
}

impl KeyReading {
    fn from_node(node: Node<'_>, at: MonotonicTime) -> Option<Self> {
        if node.member.is_loading() || node.snapshot.eviction()? != Eviction::KeysWithTtl {
            return None;
        }

        let (keys, with_ttl) = node.snapshot.count_keys()?;
        let added_since_start = node.counted_memory()?.saturating_sub(node.amount("used_memory_startup"));
        let (_, data) = node.measure_kept_memory(added_since_start, 0.0);
        Some(Self { at, with_ttl: with_ttl as f64, without_ttl: keys.saturating_sub(with_ttl) as f64, data })
    }

    fn average_size(&self) -> f64 {
        self.data / (self.with_ttl + self.without_ttl).max(1.0)
    }
}

/// A lasting rise of the keys without a TTL. Sizes are the bytes of one key.
#[derive(Clone, Copy, Debug)]
struct KeyRise {
    start: KeyReading,
    last_step: KeyReading,
    /// The reading since which few keys with a TTL were added.
    measured_from: KeyReading,
    size_of_new_keys: Option<f64>,
    size_with_ttl: f64,
}

impl KeyRise {
    fn new(now: KeyReading) -> Self {
        Self {
            start: now,
            last_step: now,
            measured_from: now,
            size_of_new_keys: None,
            size_with_ttl: now.average_size(),
        }
    }

    fn goes_on(&self, now: KeyReading) -> bool {
        now.without_ttl > self.start.without_ttl
            && now.without_ttl * STEP >= self.last_step.without_ttl
            && now.at.seconds_since(self.last_step.at) <= MAX_PAUSE
    }

    fn add(&mut self, now: KeyReading) {
        // Only a step is measured, so that nothing counts that is written after the job.
        if now.without_ttl <= self.last_step.without_ttl * STEP {
            return;
        }
        self.last_step = now;

        let measured = now.without_ttl - self.measured_from.without_ttl;
        let new_with_ttl = now.with_ttl - self.measured_from.with_ttl;
        if new_with_ttl > measured * MAX_NEW_WITH_TTL {
            self.measured_from = now;
            return;
        }

        let of_job = now.without_ttl - self.start.without_ttl;
        if measured < (of_job * MIN_MEASURED_SHARE).max(MIN_NEW_KEYS as f64) {
            return;
        }

        // On a full node, the new keys take the place of evicted ones.
        let freed = (-new_with_ttl).max(0.0) * self.size_with_ttl;
        self.size_of_new_keys = Some((now.data - self.measured_from.data + freed) / measured);
        if let Some(evictable) = self.estimate_evictable(now) {
            self.size_with_ttl = evictable / now.with_ttl.max(1.0);
        }
    }

    /// The bytes of the keys with a TTL; `None` unless they are less than their number suggests.
    fn estimate_evictable(&self, now: KeyReading) -> Option<f64> {
        if now.without_ttl < self.start.without_ttl * MIN_RISE {
            return None;
        }

        let before_job = self.start.without_ttl * self.start.average_size();
        let of_job = (now.without_ttl - self.start.without_ttl) * self.size_of_new_keys?;
        let evictable = (now.data - before_job - of_job).max(0.0);
        (evictable < now.with_ttl * now.average_size()).then_some(evictable)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct KeysWithoutTtl(Option<Box<KeyRise>>);

impl KeysWithoutTtl {
    /// Adds a reply. Returns the bytes of the keys with a TTL, if a job shows that they are less than their number suggests.
    pub(super) fn update(&mut self, node: Node<'_>, at: MonotonicTime) -> Option<u64> {
        let known = self.0.take();
        let now = KeyReading::from_node(node, at)?;

        let ongoing = known.filter(|rise| rise.goes_on(now));
        let rise = self.0.insert(ongoing.unwrap_or_else(|| Box::new(KeyRise::new(now))));
        rise.add(now);
        rise.estimate_evictable(now).map(|bytes| bytes as u64)
    }
}
