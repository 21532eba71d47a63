//! Memory near its limit, and swapped memory.

use rce_cluster::model::address::Address;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::finding::EvidenceValue;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{find_evidence, healthy, poll_all_with, poll_once, setup};
use common::simulated_cluster::Cluster;

#[test]
fn memory_near_maxmemory_is_reported() {
    let full = healthy().info("m2", "used_memory", "900013472");
    let checked = poll_once(&full);

    assert_eq!(checked.firing_of(&NODE_CHECKS), ["memory_exhaustion"]);
    let finding = checked.finding("memory_exhaustion");
    assert_eq!(
        finding.summary(),
        "Memory of 10.0.0.2:6379 is 90 % full, more than 80 %. It uses 900.0 MB of its maxmemory of 1.0 GB. It evicts nothing \
         (noeviction) and refuses writes when full."
    );
    assert_eq!(
        *find_evidence(finding, "used"),
        EvidenceValue::Bytes(900_000_000),
        "without the memory that maxmemory ignores"
    );
    assert_eq!(*find_evidence(finding, "share"), EvidenceValue::Ratio(0.9));

    let cache = full.clone().info("m2", "maxmemory_policy", "allkeys-lru");
    assert!(poll_once(&cache).is_clear("memory_exhaustion"), "caches are always near maxmemory");

    let buffers = full.clone().info("m2", "mem_not_counted_for_evict", "200000000");
    assert!(poll_once(&buffers).is_clear("memory_exhaustion"), "maxmemory ignores replica buffers");

    let replica = healthy().info("r2", "used_memory", "900000000");
    assert!(poll_once(&replica).is_clear("memory_exhaustion"), "a replica");

    let volatile = full.info("m2", "maxmemory_policy", "volatile-lru");
    let with_ttl = volatile.clone().info("m2", "db0", "keys=9,expires=4");
    assert!(poll_once(&with_ttl).is_clear("memory_exhaustion"), "keys with a TTL can be evicted");

    let eternal =
        volatile.info("m2", "db0", "keys=9,expires=0").info("m2", "db0_distrib_strings_sizes", "1=9");
    assert_eq!(poll_once(&eternal).firing_of(&NODE_CHECKS), ["memory_exhaustion"]);

    let mute = Cluster::healthy(1, 0).info("m1", "used_memory", "");
    assert!(poll_once(&mute).unknown("memory_exhaustion").contains("does not report its memory"));
}

#[test]
fn cache_is_exhausted_if_most_of_its_keys_are_blessed() {
    for policy in ["allkeys-lru", "volatile-lru"] {
        let poll = |blessed: &str| {
            let cache =
                healthy().info("m2", "maxmemory_policy", policy).info("m2", "used_memory", "990000000");
            poll_once(&cache.info("m2", "db0", "keys=1000,expires=1000").info("m2", "blessed_keys", blessed))
        };

        assert!(poll("500").is_clear("memory_exhaustion"), "{policy}");
        let summary = poll("900").finding("memory_exhaustion").summary();
        assert!(summary.contains("BLESS protects 90 % of its keys from eviction"), "{summary}");
    }

    let full = healthy().info("m2", "used_memory", "990000000").info("m2", "blessed_keys", "5");
    assert!(
        !poll_once(&full).finding("memory_exhaustion").summary().contains("BLESS"),
        "the policy is the cause"
    );
}

#[test]
fn exhausted_memory_of_a_host_is_reported() {
    let crowd = |rss: &str, one_host: bool| {
        let mut cluster = healthy();
        for (name, port) in cluster.names().iter().zip(7001..) {
            cluster = cluster.info(name, "maxmemory", "0").info(name, "used_memory_rss", rss);
            cluster = cluster.info(name, "used_memory", rss).info(name, "mem_fragmentation_ratio", "1.0");
            if one_host {
                cluster = cluster.at(name, &Address::new("127.0.0.1", port));
            }
        }
        cluster
    };

    let checked = poll_once(&crowd("4000000000", true));
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["memory_exhaustion"]);
    let finding = checked.finding("memory_exhaustion");
    assert_eq!(
        finding.summary(),
        "Memory of host localhost is 95 % full, more than 80 %. 6 nodes use 24.0 GB of its 25.3 GB. The kernel may kill one of \
         them."
    );
    assert_eq!(finding.subject.nodes.len(), 6);

    assert!(poll_once(&crowd("4000000000", false)).is_clear("memory_exhaustion"), "six hosts");
    assert!(poll_once(&crowd("3000000000", true)).is_clear("memory_exhaustion"));

    let mut tight = setup();
    tight.limits = Limits { host_memory_bytes: Some(4_500_000_000), ..Limits::default() };
    let checked = poll_all_with(&tight, &[crowd("4000000000", false)], &|_, _| ());
    assert_eq!(
        checked.check_state("memory_exhaustion").findings().len(),
        6,
        "the configured limit is per pod"
    );

    let blind = Cluster::healthy(1, 0).info("m1", "maxmemory", "0").info("m1", "total_system_memory", "0");
    assert!(poll_once(&blind).unknown("memory_exhaustion").contains("is not known"));
}

#[test]
fn swapped_memory_is_reported() {
    let node = |used: &str, ratio: &str| {
        let cluster = healthy().info("m1", "used_memory", used).info("m1", "maxmemory", "0");
        cluster.info("m1", "mem_fragmentation_ratio", ratio).info("m1", "used_memory_rss", "1400000000")
    };

    let checked = poll_once(&node("2000000000", "0.70"));
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["memory_swapping"]);
    let finding = checked.finding("memory_swapping");
    assert_eq!(*find_evidence(finding, "ratio"), EvidenceValue::Ratio(0.7));
    assert_eq!(*find_evidence(finding, "resident"), EvidenceValue::Bytes(1_400_000_000));

    let small = node("900000000", "0.70");
    assert_eq!(poll_once(&small).firing_of(&NODE_CHECKS), [""; 0], "too little memory for a result");
    assert_eq!(poll_once(&node("2000000000", "0.95")).firing_of(&NODE_CHECKS), [""; 0]);

    let loading = node("2000000000", "0.70").info("m1", "loading", "1");
    assert_eq!(poll_once(&loading).firing_of(&NODE_CHECKS), [""; 0]);

    let only_node_loading = Cluster::healthy(1, 0).info("m1", "loading", "1");
    assert_eq!(poll_once(&only_node_loading).unknown("memory_swapping"), "10.0.0.1:6379 is loading");

    // Before Redis 7.0, a backlog of 2 GB is allocated at once, and resident only as far as it was written.
    let with_backlog = |written: &str| {
        let cluster = node("3400000000", "0.41").info("m1", "mem_replication_backlog", "2000000000");
        poll_once(&cluster.info("m1", "repl_backlog_histlen", written))
    };
    assert_eq!(with_backlog("1000").firing_of(&NODE_CHECKS), [""; 0]);
    assert_eq!(with_backlog("2000000000").firing_of(&NODE_CHECKS), ["memory_swapping"]);
}
