//! Finds the cause of a mass eviction: larger values, growing buffers or a lower `maxmemory`. It uses the polls during the eviction,
//! because buffers are often freed some seconds later.

use rce_cluster::model::event_log::mass_eviction::EvictionCause;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::replying_node::buffer_kinds::BufferKind;

/// Larger values are the cause if the data still takes this share of its earlier bytes, although many keys are gone.
const KEPT_DATA: f64 = 0.9;
/// If the largest client buffer has grown by more than this factor, client buffers probably had a burst between two polls.
const CLIENT_GROWTH: u64 = 4;
/// A burst of client buffers explains an eviction only if the evicted data is at most this many times the largest client buffer.
const MAX_CLIENTS: u64 = 200;

/// The memory of a primary in one poll, in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Memory {
    maxmemory: Option<u64>,
    /// What the server compares with `maxmemory`.
    counted: u64,
    /// The size of each kind of buffer, in the order of [`BufferKind::IN_MAXMEMORY`].
    buffers: [u64; BufferKind::IN_MAXMEMORY.len()],
    /// The largest buffer of one client in the last eight seconds.
    largest_client: u64,
}

impl Memory {
    pub(super) fn from_node(node: Node<'_>) -> Self {
        let input = "client_recent_max_input_buffer";
        let output = "client_recent_max_output_buffer";
        Self {
            maxmemory: node.maxmemory(),
            counted: node.counted_memory().unwrap_or(0),
            buffers: BufferKind::IN_MAXMEMORY.map(|kind| node.measure_counted_buffer(kind)),
            largest_client: node.amount(input).max(node.amount(output)),
        }
    }

    fn measure_data(&self) -> u64 {
        self.buffers.iter().fold(self.counted, |rest, buffer| rest.saturating_sub(*buffer))
    }
}

/// Finds the cause of a mass eviction by comparing the last poll `before` it with the polls `during` it. `known` is the result of the
/// previous poll.
pub(super) fn find_cause(before: &Memory, during: &[Memory], known: EvictionCause) -> EvictionCause {
    let Some(now) = during.last() else { return known };
    if now.measure_data() as f64 >= before.measure_data() as f64 * KEPT_DATA {
        return EvictionCause::LargerValues;
    }

    let lost = before.measure_data().saturating_sub(now.measure_data());
    // Each cause with the bytes that it has taken from the data.
    let mut causes = Vec::new();
    for (index, kind) in BufferKind::IN_MAXMEMORY.into_iter().enumerate() {
        let largest = during.iter().map(|poll| poll.buffers[index]).max().unwrap_or(0);
        let growth = largest.saturating_sub(before.buffers[index]);
        causes.push((growth, EvictionCause::Buffers { kind, bytes: Some(largest) }));
    }
    if let Some(maxmemory) = during.iter().filter_map(|poll| poll.maxmemory).min() {
        let earlier = before.maxmemory.filter(|earlier| *earlier > maxmemory);
        causes.push((before.counted.saturating_sub(maxmemory), EvictionCause::Limit { maxmemory, earlier }));
    }

    let largest = causes.into_iter().max_by_key(|(bytes, _)| *bytes);
    if let Some((_, cause)) = largest.filter(|(bytes, _)| *bytes >= lost / 2) {
        return cause;
    }

    let client = during.iter().map(|poll| poll.largest_client).max().unwrap_or(0);
    let had_burst = client / CLIENT_GROWTH > before.largest_client && client >= lost / MAX_CLIENTS;
    match known {
        EvictionCause::Unknown if had_burst => {
            EvictionCause::Buffers { kind: BufferKind::Clients, bytes: None }
        }
        _ => known,
    }
}
