//! A finding about full memory says what has grown.

use crate::checks::polls::healthy;
use crate::checks::timeline::Timeline;
use crate::common::scenario::{CheckedPoll, commands};

/// Polls a primary with 1000 MB in two states, one after the other.
///
/// A state is `[MB in use, MB of buffers, thousands of keys, thousands of keys with a TTL]`.
fn grow(policy: &str, states: [[u64; 4]; 2]) -> CheckedPoll {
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

        let summary = &checked.finding("memory_exhaustion").summary;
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
    assert!(!checked.finding("memory_exhaustion").summary.contains("In the last"));
}
