//! Replicas that fell back to `SYNC`, because their primary refused `PSYNC`. The fields are those of Redis 7.0, 8.6 and Valkey 9.1.

use crate::checks::polls::{healthy, poll_once};
use crate::common::simulated_cluster::{Cluster, Link};

const CODE: &str = "replication_lag_critical";

fn write_line(ip: &str, acked: u64, ack_age: u64) -> String {
    format!("ip={ip},port=6379,state=online,offset={acked},lag={ack_age}")
}

/// The replica has all keys, but counts its offset from the sync.
fn after_fallback() -> Cluster {
    healthy().offset("m1", 12_000_170).offset("r1", 66).info("m1", "slave0", &write_line("10.0.0.4", 0, 13))
}

#[test]
fn fallback_to_sync_is_reported_in_place_of_a_lag() {
    for cluster in [
        after_fallback(),
        after_fallback().offset("m1", 170),
        after_fallback().info("r1", "master_replid", &"0".repeat(40)),
        // Behind a NAT, the primary sees another address than the announced one.
        after_fallback().info("m1", "slave0", &write_line("10.9.9.9", 0, 13)),
    ] {
        let checked = poll_once(&cluster);
        assert_eq!(checked.finding(CODE).situation, "psync_refused");
        assert!(checked.findings("replication_lag").is_empty());
        assert_eq!(checked.0.history.replication_lags.iter().flatten().count(), 2, "the other replicas");
    }
}

#[test]
fn other_links_without_an_acknowledgement_are_no_fallback() {
    let in_sync = || after_fallback().offset("r1", 12_000_170);
    for (what, cluster) in [
        ("just connected", in_sync().info("m1", "slave0", &write_line("10.0.0.4", 0, 1))),
        ("stalled in both directions", in_sync().info("r1", "master_last_io_seconds_ago", "13")),
        ("in a full sync", in_sync().link("r1", Link::Syncing)),
        ("connected again", in_sync().info("m1", "slave1", &write_line("10.0.0.4", 12_000_170, 0))),
    ] {
        assert!(poll_once(&cluster).is_clear(CODE), "{what}");
    }
}
