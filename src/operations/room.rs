//! Decides how many keys fit into the memory of a server. The size of a `DUMP` does not show the memory of a key, because the value is
//! compressed and serialised. So `save` measures each key, and a key that was not measured counts with the most that it can take.

use std::fmt::Display;

use super::server_state::count_keys;
use rce_cluster::model::eviction::Eviction;
use rce_cluster::model::formats::{format_bytes, format_keys};
use rce_cluster::model::info::Info;
use rce_cluster::shard::MemoryUse;

/// The maximum bytes of memory that one byte of a `DUMP` takes after `RESTORE`. LZF compresses by less than this factor.
const MAX_GROWTH: u64 = 100;

/// The first byte in the `DUMP` of a string, and the second one if that string is compressed.
pub(super) const STRING_TYPE: u8 = 0;
const COMPRESSED: u8 = 0xc3;

/// Bytes of memory that a key needs in addition to its name and its value, at most.
const KEY_OVERHEAD: u64 = 200;

/// Bytes of one bucket in the tables in which a server finds its keys.
const BUCKET_BYTES: u64 = 8;

/// Divisor of the memory limit that gives the memory which stays free for the writes of applications. The result is at least `MIN_RESERVED`
/// and at most `MAX_RESERVED`. For example, a limit of 32 MiB keeps 2 MiB free, and a limit of 1 GiB keeps 4 MiB.
const RESERVED_PART: u64 = 16;
const MIN_RESERVED: u64 = 1 << 20;
const MAX_RESERVED: u64 = 4 << 20;

/// Several keys at once may take only an eighth of the room, because a server with other settings can encode them in a larger form.
const PARTS_OF_ROOM: u64 = 8;

/// The most memory that a server needs to restore a key: for the key itself, and for its command in the query buffer and in the backlog.
/// `measured` is the memory of the key on the server that it is from.
pub fn bound_memory(name: &[u8], dump: &[u8], measured: Option<u64>) -> u64 {
    let sent = (name.len() + dump.len()) as u64;
    let stored = match (measured, dump) {
        (Some(bytes), _) => bytes.max(sent),
        (None, [STRING_TYPE, encoding, ..]) if *encoding != COMPRESSED => sent,
        (None, _) => name.len() as u64 + dump.len() as u64 * MAX_GROWTH,
    };
    add_rounding(stored) + KEY_OVERHEAD + 2 * sent
}

/// Adds the quarter by which an allocator can round up. `MEMORY USAGE` leaves that out for some types.
pub(super) fn add_rounding(bytes: u64) -> u64 {
    bytes.saturating_add(bytes / 4)
}

/// The bytes that new keys may take, so that room for the writes of applications stays; `None` without a limit.
pub(super) fn measure_spare_room(memory: MemoryUse) -> Option<u64> {
    let reserved = (memory.limit? / RESERVED_PART).clamp(MIN_RESERVED, MAX_RESERVED);
    Some(memory.measure_room()?.saturating_sub(reserved))
}

/// Counts how many of the next keys may be sent at once. `bounds` has the result of [`bound_memory`] for each key. If none may be sent,
/// the error has the bytes that they can need.
pub fn count_fitting(memory: MemoryUse, bounds: &[u64]) -> Result<usize, u64> {
    let Some(room) = measure_spare_room(memory) else { return Ok(bounds.len()) };
    let count = count_within(bounds.iter().copied(), room / PARTS_OF_ROOM);

    let keys = memory.keys;
    let tables = measure_new_table(keys.all, count as u64) + measure_new_table(keys.with_ttl, count as u64);
    let needed = bounds[..count].iter().sum::<u64>() + tables;
    if needed > room { Err(needed) } else { Ok(count) }
}

/// The bytes of the larger table that a server creates when its number of keys passes a power of two. For example, the key after
/// 1,048,576 others needs 16 MiB.
fn measure_new_table(keys: u64, added: u64) -> u64 {
    let buckets = (keys + added).next_power_of_two();
    if buckets > keys.next_power_of_two() { buckets * BUCKET_BYTES } else { 0 }
}

/// Counts the leading sizes whose sum stays within `limit`. The first one always counts.
pub fn count_within(sizes: impl Iterator<Item = u64>, limit: u64) -> usize {
    let mut sum = 0;
    let mut count = 0;
    for size in sizes {
        sum += size;
        if sum > limit && count > 0 {
            break;
        }
        count += 1;
    }
    count
}

/// Describes what keys that need these bytes would do to a server that has no room for them.
pub fn describe_overflow(node: impl Display, memory: MemoryUse, needed: u64, info: &Info) -> String {
    let full = format!(
        "{node} has no memory for more keys: it uses {} of {}, and they can need {}.",
        format_bytes(memory.used),
        format_bytes(memory.limit.unwrap_or(0)),
        format_bytes(needed)
    );
    if memory.refuses_when_full() {
        return format!("{full} It would refuse the writes of clients, so raise its maxmemory.");
    }

    if !keeps_evicting(memory) {
        return format!(
            "{full} It would evict keys with a TTL, and refuse the writes of clients when none is left, so raise its maxmemory."
        );
    }

    format!("{full} It will evict other keys, of which it has {}.", format_keys(count_keys(info)))
}

/// Whether a server is a full cache, which evicts keys for the writes of any client.
pub fn evicts_anyway(info: &Info) -> bool {
    let is_full_cache = |memory: MemoryUse| memory.is_full() && keeps_evicting(memory);
    has_evicted(info) && MemoryUse::from_info(info).is_some_and(is_full_cache)
}

/// Whether a server can make room for any number of new keys. With a `volatile-*` policy, keys without a TTL displace all others, and the
/// server then refuses writes.
pub(super) fn keeps_evicting(memory: MemoryUse) -> bool {
    memory.eviction == Eviction::AllKeys && !memory.refuses_when_full()
}

pub(super) fn has_evicted(info: &Info) -> bool {
    info.unsigned("evicted_keys").is_some_and(|keys| keys > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rce_cluster::model::eviction::Eviction::NoKeys;
    use rce_cluster::model::eviction::StoredKeys;

    /// A server that has these bytes of room, in addition to what stays free.
    fn with_room(room: u64, keys: u64) -> MemoryUse {
        let limit = 1 << 30;
        let used = limit - MAX_RESERVED - room;
        let keys = StoredKeys { all: keys, with_ttl: 600, blessed: 0 };
        MemoryUse { used, limit: Some(limit), eviction: NoKeys, keys, allowed_ratio: None }
    }

    #[test]
    fn parts_shrink_with_the_room_and_leave_a_reserve() {
        let count = |room| count_fitting(with_room(room, 600), &[1000; 50]);
        let unlimited = MemoryUse { limit: None, ..with_room(0, 0) };

        assert_eq!([400_000, 80_000, 1000, 999].map(count), [Ok(50), Ok(10), Ok(1), Err(1000)]);
        assert_eq!(count_fitting(unlimited, &[1 << 30; 2]), Ok(2));
    }

    #[test]
    fn table_that_doubles_needs_room() {
        let count = |keys| count_fitting(with_room(10 << 20, keys), &[1000]);

        assert_eq!(count((1 << 20) - 1), Ok(1));
        assert_eq!(count(1 << 20), Err((16 << 20) + 1000));
    }

    #[test]
    fn key_that_was_not_measured_counts_with_the_most_that_it_can_take() {
        let dump = |start: [u8; 2]| [&start[..], &[0; 998]].concat();
        let list = dump([18, 1]);

        assert_eq!(bound_memory(b"", &list, Some(18_000)), 24_700);
        assert_eq!(bound_memory(b"", &list, None), 127_200);
        assert_eq!(bound_memory(b"", &dump([STRING_TYPE, COMPRESSED]), None), 127_200);
        assert_eq!(bound_memory(b"", &dump([STRING_TYPE, 0x43]), None), 3450);
    }
}
