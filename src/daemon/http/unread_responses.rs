//! Limits the memory of the responses that clients have not read yet.
//!
//! The newest responses must always fit, or clients that never read would keep the scrapers out. So the server refuses no request, and
//! closes the connections that have held the most memory for the longest time.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use rce_cluster::model::sorting::Order;

/// The memory of a response body. Clients that get the same cached body share it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct BodyMemory {
    address: usize,
    bytes: usize,
}

impl From<&Bytes> for BodyMemory {
    fn from(body: &Bytes) -> Self {
        Self { address: body.as_ptr().addr(), bytes: body.len() }
    }
}

/// A response that its client has not read to the end.
pub(super) struct UnreadResponse {
    /// The index of its connection.
    pub(super) connection: usize,
    pub(super) body: BodyMemory,
    /// The time since the response was made.
    pub(super) age: Duration,
}

/// Chooses the connections to close, so that the bodies of the others take at most `limit` bytes. The largest body does not count, so
/// that a response of any size can be served.
pub(super) fn choose_connections(mut responses: Vec<UnreadResponse>, limit: usize) -> BTreeSet<usize> {
    responses.order_by_key(|response| response.body.bytes as u128 * response.age.as_nanos());

    let mut closed = BTreeSet::new();
    let mut kept = BTreeSet::new();
    let mut largest = 0;
    let mut counted = 0;
    for UnreadResponse { connection, body, .. } in responses {
        if kept.contains(&body) {
            continue;
        }

        let added = body.bytes.min(largest);
        if counted + added > limit {
            closed.insert(connection);
            continue;
        }

        kept.insert(body);
        counted += added;
        largest = largest.max(body.bytes);
    }
    closed
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: usize = 32;

    /// Returns the positions of the responses that are closed. Each has the address of its body, its bytes, and its age in seconds.
    fn choose(responses: &[(usize, usize, u64)]) -> Vec<usize> {
        let responses =
            responses.iter().enumerate().map(|(connection, &(address, bytes, seconds))| UnreadResponse {
                connection,
                body: BodyMemory { address, bytes },
                age: Duration::from_secs(seconds),
            });
        Vec::from_iter(choose_connections(responses.collect(), LIMIT))
    }

    #[test]
    fn closes_the_oldest_of_equal_responses() {
        assert_eq!(choose(&[(1, 16, 5), (2, 16, 4), (3, 16, 3), (4, 16, 2), (5, 16, 1)]), [0, 1]);
    }

    #[test]
    fn shared_body_counts_once() {
        assert!(choose(&[(1, 20, 5), (1, 20, 4), (1, 20, 3), (2, 20, 2), (2, 20, 1)]).is_empty());
    }

    #[test]
    fn response_above_the_limit_is_served_next_to_small_ones() {
        assert!(choose(&[(1, 10, 50), (2, 100, 1), (3, 10, 1)]).is_empty());
    }

    #[test]
    fn slow_client_with_a_small_response_outlasts_newer_large_ones() {
        assert_eq!(choose(&[(1, 1, 9), (2, 16, 3), (3, 16, 2), (4, 16, 1)]), [1]);
    }
}
