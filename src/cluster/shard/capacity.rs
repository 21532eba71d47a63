//! Whether a replica would serve as well as its primary. A replica ignores limits that apply as soon as it is promoted.

use super::election::replicas_in_sync;
use super::liveness::is_serving;
use super::missing_keys::find_missing_keys;
use crate::model::check_limits::Limits;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::eviction::{Eviction, StoredKeys};
use crate::model::formats::{format_bytes, format_keys};
use crate::model::info::Info;
use crate::model::plural::format_count;

/// The margin around `maxmemory`, as a divisor: 20 means 5 %. The used memory of a full cache and of its replicas varies by that much.
const FULL_MARGIN: u64 = 20;

/// Up to this multiple of its `maxmemory`, the replica of a full cache is only slightly weaker than its primary. The buffers of its own
/// clients can take that much.
const SLIGHT_EXCESS: f64 = 1.25;

/// The memory use of a server, with its `maxmemory` and eviction policy.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct MemoryUse {
    /// The bytes that count towards the limit.
    pub used: u64,
    /// `maxmemory`; `None` without a limit.
    pub limit: Option<u64>,
    pub eviction: Eviction,
    pub keys: StoredKeys,
    /// The configured `limits.memory_used_ratio`; `None` for the default.
    pub allowed_ratio: Option<f64>,
}

impl MemoryUse {
    pub fn from_info(info: &Info) -> Option<Self> {
        let not_counted = info.unsigned("mem_not_counted_for_evict").unwrap_or(0);
        Some(Self {
            used: info.unsigned("used_memory")?.saturating_sub(not_counted),
            limit: info.unsigned("maxmemory").filter(|limit| *limit > 0),
            eviction: Eviction::from_info(info).unwrap_or(Eviction::NoKeys),
            keys: StoredKeys::from_info(info),
            allowed_ratio: None,
        })
    }

    pub fn from_member(view: &ClusterView, member: &Member) -> Option<Self> {
        Some(Self { allowed_ratio: view.memory_used_ratio, ..Self::from_info(member.info()?)? })
    }

    /// Whether the server can evict any key at its limit.
    pub fn can_evict(self) -> bool {
        self.eviction.measure_share(self.keys) > 0.0
    }

    /// Whether the server would refuse writes at its limit, because eviction can free too little. As in `memory_exhaustion`, that is so
    /// if the share of keys that cannot be evicted exceeds `memory_used_ratio`.
    pub fn refuses_when_full(self) -> bool {
        let allowed = self.allowed_ratio.unwrap_or_else(|| Limits::default().memory_used_ratio);
        !self.can_evict() || 1.0 - self.eviction.measure_share(self.keys) > allowed
    }

    /// The bytes that the server can store before it reaches its limit; `None` without a limit.
    pub fn measure_room(self) -> Option<u64> {
        Some(self.limit?.saturating_sub(self.used))
    }

    /// Whether the server uses at least 95 % of its `maxmemory`.
    pub fn is_full(self) -> bool {
        self.limit.is_some_and(|limit| self.used >= limit - limit / FULL_MARGIN)
    }

    /// Whether the keys do not fit under `maxmemory`. `earlier` has the limit under which the keys were stored, such as that of the
    /// primary; they count as fitting unless the present limit is lower. Without `earlier`, the used memory must exceed the limit by
    /// more than 5 %.
    pub(crate) fn is_overfull(self, earlier: Option<Self>) -> bool {
        let Some(limit) = self.limit else { return false };
        match earlier {
            Some(earlier) => self.used > limit && earlier.limit.is_none_or(|earlier| earlier > limit),
            None => self.is_far_above_limit(),
        }
    }

    /// Whether the used memory exceeds `maxmemory` by more than 5 %.
    pub fn is_far_above_limit(self) -> bool {
        self.limit.is_some_and(|limit| self.used > limit.saturating_add(limit / FULL_MARGIN))
    }

    /// Describes what a primary with this memory and this number of `keys` would do at its limit. The words follow "would", as in
    /// "refuse writes" or "evict all 500 keys".
    pub(crate) fn describe_effect(self, info: &Info, keys: u64) -> String {
        let limit = match self.limit {
            Some(limit) if !self.refuses_when_full() => limit,
            _ => return "refuse writes".to_owned(),
        };

        let without_keys = info.unsigned("used_memory_startup").unwrap_or(0).min(self.used);
        let share = self.used.saturating_sub(limit) as f64 / (self.used - without_keys).max(1) as f64;
        match (share * keys as f64).ceil() as u64 {
            0 => format!("begin to evict its {}", format_keys(keys)),
            evicted if evicted >= keys => format!("evict all {}", format_keys(keys)),
            evicted => format!("evict about {} of {}", format_keys(evicted), format_keys(keys)),
        }
    }
}

/// A way in which a replica would serve worse than its primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Weakness {
    /// Whether the replica lacks keys, or would delete some. Otherwise it would refuse clients.
    pub(crate) loses_keys: bool,
    /// Whether the replica would only evict some more keys of a cache that is full anyway.
    pub is_slight: bool,
    /// One sentence with the node and the values.
    pub text: String,
}

/// Lists the ways in which a replica would serve worse than its primary after a promotion, the worst first. The primary need not reply.
pub fn list_weaknesses(view: &ClusterView, replica: &Member) -> Vec<Weakness> {
    let primary = view.primary_of(replica).filter(|primary| primary.is_up() && primary.is_primary());
    let mut weaknesses = Vec::new();
    if let Some(missing) = find_missing_keys(view, replica) {
        let text = format!("{replica} {}, so clients would miss the others.", missing.describe());
        weaknesses.push(Weakness { loses_keys: true, is_slight: false, text });
    }
    weaknesses.extend(find_lack_of_memory(view, replica, primary));

    let mut texts = Vec::new();
    if replica.has_failed_to_save() && !primary.is_some_and(Member::has_failed_to_save) {
        texts.push(format!("The last save of {replica} has failed, so it can refuse writes as a primary."));
    }
    if let Some(primary) = primary {
        texts.extend(find_lack_of_replicas(view, replica, primary));
        texts.extend(find_lack_of_connections(view, replica, primary));
        if is_serving(primary) && !is_serving(replica) && view.coverage.count_uncovered() > 0 {
            texts.push(format!("{replica} would refuse all keys until all slots are served."));
        }
    }

    weaknesses.extend(texts.into_iter().map(|text| Weakness { loses_keys: false, is_slight: false, text }));
    weaknesses
}

fn find_lack_of_connections(view: &ClusterView, replica: &Member, primary: &Member) -> Option<String> {
    let limit = view.replying_node(replica.id)?.count_connections()?.limit;
    let usual = view.replying_node(primary.id)?.count_connections()?;
    if limit > usual.in_use || limit >= usual.limit {
        return None;
    }

    let connections = format_count(limit, "connection");
    Some(format!("{replica} accepts {connections}, and {primary} has {}.", usual.in_use))
}

fn find_lack_of_memory(view: &ClusterView, replica: &Member, primary: Option<&Member>) -> Option<Weakness> {
    let own = MemoryUse::from_member(view, replica)?;
    let usual = primary.and_then(|primary| MemoryUse::from_member(view, primary));
    let as_usual = MemoryUse { eviction: usual.unwrap_or(own).eviction, ..own };
    let has_other_policy = own.is_full()
        && (own.can_evict(), own.refuses_when_full()) != (as_usual.can_evict(), as_usual.refuses_when_full());
    // A replica can need far more memory than its primary, and so exceed even the limit that both have.
    let is_overfull = own.is_overfull(usual) || own.is_overfull(None);
    if !is_overfull && !has_other_policy {
        return None;
    }

    let text = format!(
        "{replica} uses {} and has a maxmemory of {}, so as a primary it would {}.",
        format_bytes(own.used),
        format_bytes(own.limit?),
        own.describe_effect(replica.info()?, replica.keys()?)
    );
    let is_full_cache = usual.is_some_and(|usual| usual.is_full() && !usual.refuses_when_full());
    let evicts_few = !own.refuses_when_full() && own.used as f64 <= own.limit? as f64 * SLIGHT_EXCESS;
    Some(Weakness { loses_keys: own.can_evict(), is_slight: is_full_cache && evicts_few, text })
}

/// Describes that a replica would refuse writes as a primary, because of its `min-replicas-to-write`. After a handover, the shard has
/// as many replicas as before.
fn find_lack_of_replicas(view: &ClusterView, replica: &Member, primary: &Member) -> Option<String> {
    let wanted = replica.snapshot.as_ref()?.required_replicas()?;
    let linked = replicas_in_sync(view, primary).count();
    if wanted <= linked as u64 {
        return None;
    }
    if primary.snapshot.as_ref()?.required_replicas().is_some_and(|usual| wanted <= usual) {
        return None;
    }

    let replicas = format_count(linked, "replica");
    Some(format!("{replica} has min-replicas-to-write {wanted}, so with {replicas} it would refuse writes."))
}
