//! Losses on nodes with an eviction policy: `allkeys-*` with a `maxmemory` is a cache, and `volatile-*` only if it is needed.

use crate::checks::polls::{healthy, info_on_all, poll_all};
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, Link};

const PAGE: &str = "data_lost";
const TICKET: &str = "keys_flushed";
const SHARD: [&str; 2] = ["m1", "r1"];
const POLICIES: [&str; 2] = ["volatile-lru", "volatile-ttl"];
const FULL: (&str, &str) = ("used_memory", "990000000");

/// Each node has 20,000 keys that live for a day, and uses a fifth of its `maxmemory`.
fn sessions(policy: &str) -> Cluster {
    let keyspace = "keys=20000,expires=20000,avg_ttl=86400000";
    info_on_all(healthy(), &[("maxmemory_policy", policy), ("db0", keyspace)])
}

/// The first primary has restarted without keys, and its replica has copied it.
fn emptied(cluster: &Cluster) -> Cluster {
    let cluster = with_keys(restarted(cluster.clone(), "m1", 0), &["r1"], 0);
    cluster.info("m1", "used_memory", "2000000").info("m1", "evicted_keys", "0")
}

fn flushed(cluster: &Cluster) -> Cluster {
    with_keys(cluster.clone(), &SHARD, 0).info("m1", "cmdstat_flushall", "calls=1,usec=70,failed_calls=0")
}

fn poll_change(before: &Cluster, after: &Cluster) -> CheckedPoll {
    let mut timeline = Timeline::new();
    timeline.poll(before, 2);
    timeline.poll(after, 4)
}

fn list_reports(checked: &CheckedPoll) -> Vec<&'static str> {
    checked.firing_of(&[PAGE, TICKET])
}

#[test]
fn restart_of_a_node_that_only_may_evict_is_a_ticket() {
    for policy in POLICIES {
        let before = sessions(policy);

        let checked = poll_change(&before, &emptied(&before));

        assert_eq!(list_reports(&checked), [TICKET], "{policy}");
        assert_eq!(checked.is_due(TICKET), Some(true), "{policy}");
        let finding = checked.finding(TICKET);
        assert_eq!(finding.headline, "Data lost: 10.0.0.1:6379 restarted without most of its keys.");
        assert_eq!(finding.title, Some("Data lost"));
        assert_eq!(finding.situation, "only_files_have_the_keys");
        assert_eq!(evidence(finding, "keys_before"), "20000");
        assert!(finding.summary().ends_with("If the keys are only a cache, there is nothing to do."));
    }
}

#[test]
fn policy_makes_no_cache_without_a_limit_or_after_a_few_evictions() {
    let without_limit = [("maxmemory", "0"), ("evicted_keys", "90000")];
    for (policy, fields) in [("allkeys-lru", &without_limit[..]), ("volatile-lru", &[("evicted_keys", "30")])]
    {
        let before = info_on_all(sessions(policy), fields);

        assert_eq!(list_reports(&poll_change(&before, &emptied(&before))), [TICKET], "{fields:?}");
    }
}

#[test]
fn declared_cache_that_is_not_full_loses_nothing_in_a_restart_or_a_flush() {
    for policy in ["allkeys-lru", "allkeys-lfu", "allkeys-random"] {
        let before = sessions(policy);

        for after in [emptied(&before), flushed(&before)] {
            let checked = poll_change(&before, &after);

            assert_eq!(list_reports(&checked), [""; 0], "{policy}");
        }
    }
}

#[test]
fn cache_that_is_full_or_evicts_loses_nothing_in_a_restart_or_a_flush() {
    for policy in POLICIES {
        for sign in [FULL, ("evicted_keys", "90000")] {
            let before = info_on_all(sessions(policy), &[sign]);

            for after in [emptied(&before), flushed(&before)] {
                assert_eq!(list_reports(&poll_change(&before, &after)), [""; 0], "{policy} {sign:?}");
            }
        }
    }
}

#[test]
fn keys_that_the_policy_cannot_evict_are_a_page_on_any_node() {
    let mixed = ("db0", "keys=20000,expires=19000,avg_ttl=86400000");
    for (fields, keys) in [(&[mixed][..], "20000"), (&[mixed, FULL], "1000")] {
        let before = info_on_all(sessions("volatile-lru"), fields);

        let checked = poll_change(&before, &emptied(&before));

        assert_eq!(list_reports(&checked), [PAGE]);
        assert_eq!(evidence(checked.finding(PAGE), "keys_before"), keys);
    }
}

#[test]
fn ticket_outlasts_a_restart_of_the_exporter_and_ends_when_half_of_the_keys_are_back() {
    let before = sessions("volatile-lru");
    let after = emptied(&before);
    let mut timeline = Timeline::new();
    timeline.poll(&before, 2);
    timeline.poll(&after, 1);

    timeline.restart(30);

    assert_eq!(list_reports(&timeline.poll(&with_keys(after.clone(), &SHARD, 9_000), 2)), [TICKET]);
    assert_eq!(list_reports(&timeline.poll(&with_keys(after, &SHARD, 11_000), 1)), [""; 0]);
}

#[test]
fn ticket_guards_a_replica_that_still_has_the_keys() {
    let before = sessions("volatile-lru");
    let after = restarted(before.clone(), "m1", 0).link("r1", Link::Down { seconds: 3 });

    let checked = poll_change(&before, &after);

    assert_eq!(checked.finding(TICKET).situation, "replica_has_the_keys");
    assert!(checked.finding(TICKET).guards_last_copy);
}

#[test]
fn promotion_of_an_empty_replica_is_a_ticket_on_a_node_that_only_may_evict() {
    let before = with_keys(sessions("volatile-lru"), &["r1"], 3);
    let down = before.clone().kill("m1");

    let checked = poll_all(&[before, down.clone(), down.promote("r1")]);

    assert_eq!(list_reports(&checked), [TICKET]);
}

#[test]
fn slots_that_leave_without_their_keys_are_a_ticket_unless_their_owner_was_a_cache() {
    let store = sessions("volatile-lru");
    let cache = info_on_all(store.clone(), &[FULL]);
    for (before, reports) in [(store, &[TICKET][..]), (cache, &[])] {
        let down = failed(failed(before.clone(), "m1"), "r1");
        let given_away = down.clone().assign("m2", 0..=5460);

        let checked = poll_all(&[before, down, given_away.clone(), given_away]);

        assert_eq!(list_reports(&checked), reports);
    }
}

#[test]
fn flush_of_keys_with_a_long_life_is_reported() {
    for policy in ["noeviction", "volatile-lru"] {
        let before = sessions(policy);

        let checked = poll_change(&before, &flushed(&before));

        assert_eq!(list_reports(&checked), [TICKET], "{policy}");
        assert_eq!(checked.finding(TICKET).title, Some("Keys flushed"));
    }
}

#[test]
fn many_keys_that_expire_soon_do_not_hide_the_flush_of_others() {
    for (expiring, reports) in [(15_000, &[TICKET][..]), (19_990, &[])] {
        let keyspace = format!("keys=20000,expires={expiring},avg_ttl=60000");
        let before = info_on_all(healthy(), &[("db0", &keyspace)]);

        assert_eq!(list_reports(&poll_change(&before, &flushed(&before))), reports, "{expiring}");
    }
}

#[test]
fn new_keys_do_not_hide_a_loss_on_a_server_that_counts_no_loaded_keys() {
    // Redis 6.2 counts neither the loaded keys nor the expired ones. With save points, its few keys may come from a file
    // whose other keys had expired.
    for (save_points, reports) in [("", &[PAGE][..]), ("3600 1", &[])] {
        let before = sessions("noeviction").info("m1", "aof_enabled", "0").setting("m1", "save", save_points);
        let after = with_keys(restarted(before.clone(), "m1", 5), &["r1"], 5)
            .info("m1", "rdb_last_load_keys_loaded", "?")
            .info("m1", "rdb_last_load_keys_expired", "?");

        assert_eq!(list_reports(&poll_change(&before, &after)), reports, "{save_points:?}");
    }
}

#[test]
fn node_that_evicts_after_a_loss_ends_only_a_ticket() {
    for (policy, reports) in [("noeviction", &[PAGE][..]), ("volatile-lru", &[])] {
        let before = sessions(policy);
        let after = emptied(&before).info("m1", "maxmemory_policy", "allkeys-lru");
        let evicting = with_keys(after.clone(), &SHARD, 500).info("m1", "evicted_keys", "900");

        let checked = poll_all(&[before, after, evicting]);

        assert_eq!(list_reports(&checked), reports, "{policy}");
    }
}
