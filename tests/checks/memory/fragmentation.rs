//! Fragmented memory.

use redis_cluster_exporter::model::finding::EvidenceValue;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{find_evidence, healthy, poll_once};
use crate::common::simulated_cluster::Cluster;

fn with_fragmentation(ratio: &str, bytes: &str) -> Cluster {
    healthy().info("m1", "mem_fragmentation_ratio", ratio).info("m1", "mem_fragmentation_bytes", bytes)
}

#[test]
fn fragmented_memory_is_reported() {
    let outside = with_fragmentation("2.50", "300000000").info("m1", "rss_overhead_bytes", "290000000");
    let checked = poll_once(&outside);
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["fragmentation_high", "fragmentation_elevated"]);
    let finding = checked.finding("fragmentation_high");
    assert_eq!(
        finding.summary,
        "Fragmentation ratio 2.50 on 10.0.0.1:6379, more than 1.50: 300.0 MB lost in addition to 200.0 MB in use, \
         outside the allocator: fail over, then restart it."
    );
    assert_eq!(*find_evidence(finding, "lost_limit"), EvidenceValue::Bytes(100_000_000));
    let inside = with_fragmentation("2.50", "300000000").info("m1", "allocator_frag_bytes", "280000000");
    let remedy = "between objects: active defragmentation helps";
    assert_eq!(
        *find_evidence(poll_once(&inside).finding("fragmentation_high"), "remedy"),
        EvidenceValue::from(remedy)
    );
    let blind = inside.info("m1", "allocator_frag_bytes", "0").info("m1", "allocator_active", "299000000");
    let remedy = "between objects; this build cannot defragment: fail over, then restart it";
    assert_eq!(
        *find_evidence(poll_once(&blind).finding("fragmentation_high"), "remedy"),
        EvidenceValue::from(remedy)
    );

    let split = with_fragmentation("2.50", "300000000").info("m1", "allocator_frag_bytes", "300000000");
    let libc = poll_once(&split.clone().info("m1", "mem_allocator", "libc"));
    assert_eq!(*find_evidence(libc.finding("fragmentation_high"), "remedy"), EvidenceValue::from(remedy));
    let running = poll_once(&split.info("m1", "active_defrag_running", "12"));
    let remedy = "between objects: active defragmentation is reducing it";
    assert_eq!(*find_evidence(running.finding("fragmentation_high"), "remedy"), EvidenceValue::from(remedy));

    assert_eq!(
        poll_once(&with_fragmentation("1.40", "110000000")).firing_of(&NODE_CHECKS),
        ["fragmentation_elevated"]
    );
    assert_eq!(
        poll_once(&with_fragmentation("4.60", "15000000")).firing_of(&NODE_CHECKS),
        [""; 0],
        "an empty node"
    );
    let large = with_fragmentation("1.60", "150000000").info("m1", "used_memory", "1600000000");
    let large = large.info("m1", "maxmemory", "0");
    assert_eq!(poll_once(&large).firing_of(&NODE_CHECKS), [""; 0], "less than 10 % of the used memory");
    for busy in ["rdb_bgsave_in_progress", "aof_rewrite_in_progress", "slot_migration_fork_in_progress"] {
        assert_eq!(
            poll_once(&with_fragmentation("2.50", "300000000").info("m1", busy, "1")).firing_of(&NODE_CHECKS),
            [""; 0],
            "{busy}"
        );
    }
    let saving = Cluster::healthy(1, 0).info("m1", "rdb_bgsave_in_progress", "1");
    assert!(poll_once(&saving).unknown("fragmentation_high").contains("child process"));
    assert!(poll_once(&saving).unknown("fragmentation_elevated").contains("child process"));
}
