//! Detects that the memory of a primary has grown suddenly. Adding memory then helps only until the same client has filled that, too.

use std::time::Duration;

use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::time::MonotonicTime;

/// The used memory is compared with its lowest value in the current and the previous period of this length.
const PERIOD: Duration = Duration::from_secs(300);

/// How long a surge is remembered, if the memory does not fall again.
const MAX_AGE: Duration = Duration::from_secs(3600);

/// Growth counts as a surge if more than this share of the used memory is new.
const NEW_SHARE: f64 = 0.25;

/// The lowest `used_memory` in the previous and in the present [`PERIOD`], in bytes.
#[derive(Clone, Copy, Debug)]
struct LowestMemory {
    previous: u64,
    present: u64,
    since: MonotonicTime,
}

/// The recent `used_memory` of a primary.
#[derive(Clone, Debug, Default)]
pub(super) struct MemorySurge {
    lowest: Option<LowestMemory>,
    /// The bytes before the surge, and the first poll that showed it.
    pub(super) before: Option<(u64, MonotonicTime)>,
}

impl MemorySurge {
    pub(super) fn update(&mut self, member: &Member, now: MonotonicTime) {
        let Some(used) = member.info().and_then(|info| info.unsigned("used_memory")) else { return };
        if member.is_loading() || !member.owns_slots() {
            *self = Self::default();
            return;
        }

        let lowest = match self.lowest {
            Some(known) if now < known.since.plus(PERIOD) => {
                LowestMemory { present: known.present.min(used), ..known }
            }
            Some(known) if now < known.since.plus(PERIOD * 2) => {
                LowestMemory { previous: known.present, present: used, since: now }
            }
            _ => LowestMemory { previous: used, present: used, since: now },
        };
        self.lowest = Some(lowest);

        let candidates = self.before.into_iter().chain([(lowest.previous.min(lowest.present), now)]);
        self.before = candidates
            .filter(|(bytes, at)| (*bytes as f64) < used as f64 * (1.0 - NEW_SHARE) && now < at.plus(MAX_AGE))
            .min();
    }
}
