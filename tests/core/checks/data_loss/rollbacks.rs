//! Primaries that restart from a snapshot, and keep their slots.

use crate::checks::polls::{healthy, info_on_all};
use crate::checks::timeline::{Timeline, restarted};
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, Link};

const CODE: &str = "data_lost";
const OLD_HISTORY: &str = "1111111111111111111111111111111111111111";
const NEW_HISTORY: &str = "2222222222222222222222222222222222222222";
const CHANGES: &str = "rdb_changes_since_last_save";

/// The offsets of the save after the fourth poll, and of the last poll.
const SAVED: u64 = 21_000;
const LAST: u64 = 40_000;

fn at_offset(cluster: Cluster, name: &str, history: &str, offset: u64) -> Cluster {
    cluster.info(name, "master_replid", history).offset(name, offset).info(name, "aof_enabled", "0")
}

/// Polls eight times. The primary saves after the fourth poll, and then has `changes` changes in each poll.
fn work(cluster: &Cluster, changes: u64) -> Timeline {
    let mut timeline = Timeline::new();
    for poll in 1..=8 {
        let mut now = cluster.clone().info("m1", CHANGES, &(100 * poll).to_string());
        if poll > 4 {
            now = now.info("m1", CHANGES, &(changes * (poll - 4)).to_string()).info("m1", "rdb_saves", "77");
        }

        for name in ["m1", "r1"] {
            now = at_offset(now, name, OLD_HISTORY, 5000 * poll);
        }

        timeline.poll(&now, 1);
    }
    timeline
}

/// The primary has loaded a file with this offset, and its replica has copied it.
fn load(cluster: &Cluster, offset: u64) -> Cluster {
    let cluster = restarted(cluster.clone(), "m1", 16_000).info("m1", "master_replid2", OLD_HISTORY);
    let mut cluster = cluster.info("m1", "second_repl_offset", &(offset + 1).to_string());

    // New writes have taken the offset beyond the old one.
    for name in ["m1", "r1"] {
        cluster = at_offset(cluster, name, NEW_HISTORY, 2 * LAST);
    }
    cluster
}

fn play(cluster: &Cluster, changes: u64, offset: u64) -> CheckedPoll {
    work(cluster, changes).poll(&load(cluster, offset), 4)
}

#[test]
fn offset_that_went_back_is_reported_with_the_time_of_the_writes() {
    let checked = play(&healthy(), 100, SAVED);

    let finding = checked.finding(CODE);
    assert_eq!(finding.situation, "restarted_from_old_snapshot");
    assert!(finding.summary().contains("about 23 s of writes"), "{}", finding.summary());
    assert_eq!(evidence(finding, "bytes_lost"), "19.0 kB");
    assert_eq!(checked.is_due(CODE), Some(true));
}

#[test]
fn file_from_before_the_last_save_loses_writes_that_were_saved() {
    assert_eq!(evidence(play(&healthy(), 0, 6000).finding(CODE), "bytes_lost"), "34.0 kB");
}

#[test]
fn writes_are_lost_only_when_the_replica_has_copied_the_snapshot() {
    let copied = load(&healthy(), SAVED);
    let waiting = at_offset(copied.clone(), "r1", OLD_HISTORY, LAST).link("r1", Link::Down { seconds: 3 });

    for (end, losses) in [(copied.clone(), 1), (copied.promote("r1"), 0)] {
        let mut timeline = work(&healthy(), 100);
        assert!(timeline.poll(&waiting, 2).is_clear(CODE));
        assert_eq!(timeline.poll(&end, 1).findings(CODE).len(), losses);
    }
}

#[test]
fn restart_that_loses_no_lasting_write_is_quiet() {
    let cache = info_on_all(healthy(), &[("maxmemory_policy", "allkeys-lru"), ("used_memory", "990000000")]);
    let expiring = healthy().info("m1", "db0", "keys=16727,expires=16720,avg_ttl=30000");
    let with_aof = load(&healthy(), SAVED).info("m1", "aof_enabled", "1");

    for (what, checked) in [
        ("a clean stop", play(&healthy(), 100, LAST + 500)),
        ("only pings and expiries have followed the save", play(&healthy(), 0, SAVED)),
        ("a cache", play(&cache, 100, SAVED)),
        ("keys that expire soon", play(&expiring, 100, SAVED)),
        ("an AOF", work(&healthy(), 100).poll(&with_aof, 2)),
    ] {
        assert!(checked.is_clear(CODE), "{what}");
    }
}

#[test]
fn old_snapshot_of_a_node_that_only_may_evict_is_a_ticket() {
    let store = info_on_all(healthy(), &[("maxmemory_policy", "allkeys-lru"), ("maxmemory", "0")]);

    let checked = play(&store, 100, SAVED);

    assert!(checked.is_clear(CODE));
    assert_eq!(checked.finding("keys_flushed").situation, "restarted_from_old_snapshot");
}
