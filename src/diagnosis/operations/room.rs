//! Decides how many keys fit into the memory of a server. The size of a `DUMP` does not show the memory of a key, because the value is
//! compressed and serialised. So keys are sent in batches that certainly fit, and the server's memory is read again after each batch.

use std::fmt::Display;

use super::decision::Harm;
use super::server_state::count_keys;
use rce_cluster::model::formats::{format_bytes, format_keys};
use rce_cluster::model::info::Info;
use rce_cluster::shard::MemoryUse;

/// The maximum bytes of memory that one byte of a `DUMP` takes after `RESTORE`. LZF compresses by less than this factor.
pub const MAX_GROWTH: u64 = 100;

/// The minimum bytes of memory that one byte of a `DUMP` takes during `RESTORE`: one for the value, and two for the query buffer.
pub const MIN_GROWTH: u64 = 3;

/// Bytes of memory that a key needs in addition to its name and its value, at most.
const KEY_OVERHEAD: u64 = 200;

/// Divisor of the memory limit that gives the memory which stays free for the writes of applications. The result is at least `MIN_RESERVED`
/// and at most `MAX_RESERVED`. For example, a limit of 32 MiB keeps 2 MiB free, and a limit of 1 GiB keeps 4 MiB.
const RESERVED_PART: u64 = 16;
const MIN_RESERVED: u64 = 1 << 20;
const MAX_RESERVED: u64 = 4 << 20;

/// Counts how many of the next keys may be sent at once. `sizes` has the bytes of the name and the value of each key. For example, a key of
/// 1000 bytes takes at most 100,200 bytes of memory, so nine such keys certainly fit into 1 MB.
///
/// If not even the first key certainly fits, that key may still be sent alone. For that, it must fit when its size is multiplied by
/// `growth`, the factor that earlier keys have shown.
pub fn count_fitting(memory: MemoryUse, sizes: &[u64], growth: u64) -> usize {
    let Some((limit, room)) = memory.limit.zip(memory.measure_room()) else { return sizes.len() };
    let room = room.saturating_sub((limit / RESERVED_PART).clamp(MIN_RESERVED, MAX_RESERVED));
    let mut needed = 0;
    let certain = sizes.iter().take_while(|size| {
        needed += *size * MAX_GROWTH + KEY_OVERHEAD;
        needed <= room
    });
    certain.count().max(usize::from(sizes.first().is_some_and(|size| size * growth + KEY_OVERHEAD <= room)))
}

/// Describes what further keys would do to a server that has no room for them. That is only a caution for a cache that evicts keys anyway.
pub fn describe_overflow(node: impl Display, memory: MemoryUse, info: &Info) -> Harm {
    let used = format_bytes(memory.used);
    let limit = format_bytes(memory.limit.unwrap_or(0));
    let full = format!("{node} has no memory for more keys: it uses {used} of {limit}.");
    if memory.refuses_when_full() {
        return Harm::Risk(format!("{full} It would refuse the writes of clients, so raise its maxmemory."));
    }

    let text = format!("{full} It will evict other keys, of which it has {}.", format_keys(count_keys(info)));
    if has_evicted(info) { Harm::Caution(text) } else { Harm::Risk(text) }
}

pub(super) fn has_evicted(info: &Info) -> bool {
    info.unsigned("evicted_keys").is_some_and(|keys| keys > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rce_cluster::model::eviction::Eviction::NoKeys;

    #[test]
    fn parts_shrink_with_the_room_and_leave_a_reserve() {
        let unlimited =
            MemoryUse { used: 1, limit: None, eviction: NoKeys, keys: (0, 0), allowed_ratio: None };
        let count = |used: u64, growth| {
            let memory = MemoryUse {
                used,
                limit: Some(16_000_000),
                eviction: NoKeys,
                keys: (0, 0),
                allowed_ratio: None,
            };
            count_fitting(memory, &[1000; 50], growth)
        };

        assert_eq!(
            [0, 14_000_000, 14_940_000, 14_950_000].map(|used| count(used, MIN_GROWTH)),
            [50, 9, 1, 0]
        );
        assert_eq!(count(14_940_000, 20), 0);
        assert_eq!(count_fitting(unlimited, &[1 << 30; 2], 3), 2);
    }
}
