//! Remembers the memory and the keys of a primary from before its memory grew. The memory is compared with its lowest earlier size, however
//! long ago that was, so that slow growth shows, too.

use rce_cluster::model::eviction::Eviction;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::replying_node::buffer_kinds::BufferKind;
use rce_cluster::model::time::MonotonicTime;

/// Factor by which the memory must exceed its lowest size to count as one step of growth.
const STEP: f64 = 1.05;

/// Seconds without a step after which the memory no longer counts as growing.
const MAX_AGE: f64 = 86_400.0;

/// The most seconds between a step and an eviction that counts as its consequence.
const MAX_PAUSE: f64 = 600.0;

/// What a node has in its memory. Sizes are in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Contents {
    pub at: MonotonicTime,
    pub used: u64,
    pub buffers: u64,
    pub keys: u64,
    pub keys_without_ttl: u64,
    /// The size whose growth is tracked: the used memory. Under a `volatile-*` policy, it is only the part that cannot be evicted, because
    /// that part still grows when the node is full.
    pub size: f64,
}

impl Contents {
    /// Reads the contents of a node; `None` if it does not report its memory or its keys.
    pub fn from_node(node: Node<'_>) -> Option<Self> {
        let used = node.unsigned("used_memory")?;
        let (keys, expiring) = node.snapshot.count_keys()?;

        let policy = node.maxmemory().and(node.text("maxmemory_policy"));
        let policy = policy.filter(|policy| Eviction::parse(policy) == Eviction::KeysWithTtl);
        let buffers = node.sum_buffers(&BufferKind::ALL).min(used);
        let size = used as f64 - (used - buffers) as f64 * policy.map_or(0.0, |it| node.evictable_share(it));
        let at = node.snapshot.queried_at;
        let keys_without_ttl = keys.saturating_sub(expiring);
        Some(Self { at, used, buffers, keys, keys_without_ttl, size })
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct MemoryGrowth {
    /// The smallest contents since the last step.
    lowest: Option<Contents>,
    /// The contents before the last step, and the time of that step.
    pub(super) before: Option<(Contents, MonotonicTime)>,
}

impl MemoryGrowth {
    pub(super) fn update(&mut self, node: Node<'_>) {
        if !node.member.owns_slots() || node.member.is_loading() {
            *self = Self::default();
            return;
        }

        let Some(now) = Contents::from_node(node) else { return };
        let lowest = self.lowest.get_or_insert(now);
        if now.size > lowest.size * STEP {
            let previous = std::mem::replace(lowest, now);
            let before = match self.before {
                // Evicting many small keys makes steps within seconds. Only the contents from before them show what has filled the node.
                Some((earlier, at)) if now.keys < previous.keys && now.at.seconds_since(at) <= MAX_PAUSE => {
                    earlier
                }
                _ => previous,
            };
            self.before = Some((before, now.at));
        } else if now.size <= lowest.size {
            *lowest = now;
        }

        self.before
            .take_if(|(old, at)| now.size < old.size * STEP.sqrt() || now.at.seconds_since(*at) > MAX_AGE);
    }
}
