//! A finding about full memory says what has grown.

use crate::checks::polls::{healthy, poll_once};
use crate::checks::timeline::Timeline;
use common::scenario::{CheckedPoll, commands};

/// Polls a primary with 1000 MB in several states, one after the other.
///
/// A state is `[MB in use, MB of buffers, thousands of keys, thousands of keys with a TTL]`.
fn grow<const N: usize>(policy: &str, states: [[u64; 4]; N]) -> CheckedPoll {
    let mut timeline = Timeline::new();

    let mut last = None;
    for [used, buffers, keys, expiring] in states {
        let cluster = healthy()
            .info("m1", "maxmemory", "1000000000")
            .info("m1", "maxmemory_policy", policy)
            .info("m1", "used_memory", &format!("{used}000000"))
            .info("m1", "used_memory_dataset", &format!("{}000000", used - buffers))
            .info("m1", "mem_clients_normal", &format!("{buffers}000000"))
            .info("m1", "db0", &format!("keys={keys}000,expires={expiring}000,avg_ttl=0"));
        last = Some(timeline.poll(&cluster, 5));
    }
    last.unwrap()
}

#[test]
fn names_what_grows_and_looks_for_large_keys_only_if_they_can_be_the_cause() {
    for (policy, now, words, command) in [
        (
            "noeviction",
            [900, 1, 900, 400],
            "the keys without a TTL rose from 400,000 to 500,000.",
            "RANDOMKEY",
        ),
        ("noeviction", [900, 1, 900, 500], "the number of keys rose from 800,000 to 900,000.", "RANDOMKEY"),
        (
            "noeviction",
            [900, 1, 800, 400],
            "the average size of the keys grew from 997 B to 1.1 kB.",
            "--memkeys",
        ),
        ("noeviction", [870, 71, 800, 400], "buffers grew from ", "--memkeys"),
        (
            "volatile-lru",
            [820, 1, 800, 1],
            "the keys without a TTL rose from 400,000 to 799,000.",
            "RANDOMKEY",
        ),
    ] {
        let checked = grow(policy, [[800, 1, 800, 400], now]);

        let summary = &checked.finding("memory_exhaustion").summary();
        assert!(summary.contains(words), "{summary}");

        let commands = commands(&checked, "memory_exhaustion").concat();
        for candidate in ["RANDOMKEY", "--memkeys"] {
            assert_eq!(commands.contains(candidate), candidate == command, "{commands}");
        }
    }
}

#[test]
fn steady_memory_has_no_growth() {
    let checked = grow("noeviction", [[890, 1, 890, 1], [900, 1, 900, 1]]);
    assert!(!checked.finding("memory_exhaustion").summary().contains("In the last"));
}

#[test]
fn eviction_of_small_keys_is_no_growth_of_their_size() {
    let job = grow("volatile-lru", [[1000, 1, 400, 300], [1000, 1, 104, 0]]);
    let one_list = grow("volatile-lru", [[1000, 1, 400, 300], [1000, 1, 100, 0]]);

    let summary = &job.finding("memory_exhaustion").summary();
    assert!(summary.contains("the keys without a TTL rose from 100,000 to 104,000."), "{summary}");
    let summary = &one_list.finding("memory_exhaustion").summary();
    assert!(!summary.contains("average size"), "{summary}");
}

#[test]
fn job_is_still_named_after_it_has_evicted_the_small_keys() {
    let checked = grow("volatile-lru", [[900, 1, 390, 300], [1000, 1, 400, 300], [1000, 1, 100, 0]]);

    let summary = &checked.finding("memory_exhaustion").summary();
    assert!(summary.contains("the keys without a TTL rose from 90,000 to 100,000."), "{summary}");
}

#[test]
fn node_that_has_evicted_all_keys_with_a_ttl_is_not_said_to_evict_nothing() {
    let full = healthy()
        .info("m1", "maxmemory_policy", "volatile-lru")
        .info("m1", "used_memory", "1000000000")
        .info("m1", "db0", "keys=5000,expires=0,avg_ttl=0");

    let evicted = poll_once(&full.clone().info("m1", "evicted_keys", "800"));
    let never = poll_once(&full.info("m1", "evicted_keys", "0"));

    let summary = &evicted.finding("memory_exhaustion").summary();
    assert!(summary.contains("It has evicted 800 keys so far. No key with a TTL is left"), "{summary}");
    assert!(never.finding("memory_exhaustion").summary().contains("so it evicts nothing"));
}
