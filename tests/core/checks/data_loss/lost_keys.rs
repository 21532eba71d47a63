//! Primaries that restart without their data, or that a node without it replaces.

use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::polls::poll_all;
use common::scenario::{Analyzer, analyze, evidence};
use common::simulated_cluster::{Cluster, Link};

fn with_keys(cluster: Cluster, name: &str, keys: u64) -> Cluster {
    cluster.info(name, "db0", &format!("keys={keys},expires=0,avg_ttl=0"))
}

/// Three shards with 1009 keys in the first.
fn filled(replicas: u16) -> Cluster {
    let names: &[&str] = match replicas {
        0 => &["m1"],
        1 => &["m1", "r1"],
        _ => &["m1", "r1_1", "r1_2"],
    };

    let mut cluster = Cluster::healthy(3, replicas);
    for name in names {
        cluster = with_keys(cluster, name, 1009);
    }
    cluster
}

fn restarted(cluster: Cluster, name: &str, keys: u64) -> Cluster {
    let new_process = cluster.info(name, "run_id", "restarted").info(name, "uptime_in_seconds", "2");
    with_keys(new_process, name, keys)
}

#[test]
fn data_is_lost_when_a_primary_restarts_empty_and_its_replica_copies_that() {
    let before = filled(1);
    let emptied = with_keys(restarted(before.clone(), "m1", 0), "r1", 0);

    let checked = poll_all(&[before.clone(), emptied.clone()]);

    let finding = checked.finding("data_lost");
    assert_eq!(evidence(finding, "keys_before"), "1009");
    assert_eq!(evidence(finding, "keys_now"), "0");
    assert!(finding.summary().ends_with("only files or a backup."), "{finding:#?}");
    assert!(evidence(finding, "emptied").contains("had 1009 until"), "{finding:#?}");
    assert_eq!(finding.situation, "only_files_have_the_keys");

    // The finding lasts in later polls, until half of the keys are back.
    let few = with_keys(emptied.clone(), "m1", 504);
    let half = with_keys(emptied.clone(), "m1", 505);
    let polls = [before, emptied.clone(), emptied.clone(), emptied, few, half];
    assert!(!poll_all(&polls[..5]).is_clear("data_lost"));
    assert!(poll_all(&polls).is_clear("data_lost"));
}

#[test]
fn lost_data_is_reported_for_a_day() {
    let before = filled(0);
    let mut analyzer = Analyzer::new();
    let emptied = restarted(before.clone(), "m1", 0).later(Duration::from_secs(5));

    analyzer.poll(&before);
    analyzer.poll(&emptied);

    let hours = |hours: u64| emptied.clone().later(Duration::from_secs(3600 * hours));
    assert!(!analyzer.poll(&hours(23)).is_clear("data_lost"));
    assert!(analyzer.poll(&hours(24)).is_clear("data_lost"));
}

#[test]
fn replica_that_still_has_the_keys_is_named_and_its_sync_is_stopped() {
    let before = filled(1);
    for link in [Link::Down { seconds: 3 }, Link::Syncing] {
        let emptied = restarted(before.clone(), "m1", 0).link("r1", link);

        let checked = poll_all(&[before.clone(), emptied]);

        let finding = checked.finding("data_lost");
        let r1 = before.address("r1");
        let warning = format!("{r1} still has 1009, and deletes them when it copies this node");
        assert!(finding.summary().contains(&warning), "{finding:#?}");
        assert_eq!(finding.situation, "replica_has_the_keys");
    }

    // The exporter was started after the primary: only the replica shows what is missing.
    let emptied = restarted(before, "m1", 0).link("r1", Link::Down { seconds: 3 });
    assert_eq!(evidence(analyze(&emptied).finding("data_lost"), "keys_before"), "1009");
}

#[test]
fn unassigned_slots_get_an_owner_before_the_replica_is_saved() {
    let before = filled(1);
    let emptied = restarted(before.clone(), "m1", 0).link("r1", Link::Down { seconds: 3 });
    let find_step_before_rejoin = |after: Cluster| {
        let steps = analyze(&after).shown_steps("data_lost");
        let rejoin = steps.iter().position(|step| step.contains("The command first saves the keys")).unwrap();
        steps[rejoin - 1].clone()
    };

    assert!(find_step_before_rejoin(emptied.clone().unassign(0..=499)).contains("slots_uncovered"));
    assert!(!find_step_before_rejoin(emptied).contains("slots_uncovered"));
}

#[test]
fn data_is_lost_when_a_replica_without_the_keys_takes_over() {
    let before = with_keys(filled(1), "r1", 3);
    let after = before.clone().kill("m1").promote("r1");

    let checked = poll_all(&[before.clone(), before.clone().kill("m1"), after]);

    let finding = checked.finding("data_lost");
    assert_eq!(*finding.subject.nodes[0], *before.address("r1").to_string());
    let kept = format!("{} does not reply and may still have them. Do not let it sync", before.address("m1"));
    assert!(finding.summary().contains(&kept), "{finding:#?}");

    // If the replica has the keys, the failover loses nothing, also if the old primary comes back empty.
    let after = restarted(filled(1), "m1", 0).promote("r1");
    let polls = [filled(1), filled(1).kill("m1"), filled(1).kill("m1").promote("r1"), after];
    for count in 1..=polls.len() {
        assert!(poll_all(&polls[..count]).findings("data_lost").is_empty(), "{count} polls");
    }
}

#[test]
fn lost_data_stays_reported_when_the_emptied_shard_fails_over() {
    let before = filled(1);
    let emptied = with_keys(restarted(before.clone(), "m1", 0), "r1", 0);

    let checked = poll_all(&[before.clone(), emptied.clone(), emptied.kill("m1").promote("r1")]);

    assert_eq!(evidence(checked.finding("data_lost"), "keys_before"), "1009");
}

#[test]
fn data_is_lost_when_other_nodes_get_the_slots_of_a_failed_shard() {
    let before = filled(1);
    let mut failed = before.clone();
    for name in ["m1", "r1"] {
        failed = failed.kill(name).seen_by_all(name, FailureFlag::Fail);
    }
    // redis-cli --cluster fix --cluster-fix-with-unreachable-masters
    let fixed = failed.clone().assign("m2", 0..=5460);
    let polls = [before.clone(), failed.clone(), fixed.clone(), fixed.clone()];

    let checked = poll_all(&polls);

    let finding = checked.finding("data_lost");
    assert_eq!(*finding.subject.nodes[0], *before.address("m1").to_string());
    assert_eq!(evidence(finding, "keys_before"), "1009");
    assert!(evidence(finding, "not_moved_from").contains("does not reply"), "{finding:#?}");

    // The old primary returns and deletes its keys. The loss ends when they were restored.
    let returned = with_keys(with_keys(fixed.clone().started("m1").started("r1"), "m1", 0), "r1", 0);
    let restored = with_keys(with_keys(returned.clone(), "m2", 100_000), "r2", 100_000);
    let polls = [&polls[..], &[returned, restored]].concat();
    let checked = poll_all(&polls[..5]);
    assert!(checked.finding("data_lost").summary().contains("only a backup"));
    assert!(poll_all(&polls).is_clear("data_lost"));

    // The old primary loads its keys, and does not own their slots any more.
    let loading = with_keys(fixed.clone().started("m1"), "m1", 1009);
    poll_all(&[&polls[..4], &[loading]].concat()).finding("data_lost");

    // The keys were restored while the old primary stays down.
    let restored = with_keys(with_keys(fixed.clone(), "m2", 100_000), "r2", 100_000);
    let until_restored = [&polls[..4], &[restored.clone(), restored.clone(), restored]].concat();
    assert!(poll_all(&until_restored).is_clear("data_lost"));

    // A drained primary was stopped.
    let drained = before.clone().assign("m2", 0..=5460);
    let stopped = drained.clone().kill("m1").seen_by_all("m1", FailureFlag::Fail);
    assert!(poll_all(&[before.clone(), drained, stopped.clone(), stopped.clone()]).is_clear("data_lost"));
    assert!(poll_all(&[before.clone(), stopped.clone(), stopped.clone()]).is_clear("data_lost"));

    // Later, the primary that got its slots fails over.
    let failed = stopped.clone().kill("m2").seen_by_all("m2", FailureFlag::Fail);
    let promoted = failed.clone().promote("r2");
    assert!(poll_all(&[before, stopped, failed, promoted.clone(), promoted]).is_clear("data_lost"));
}

#[test]
fn keys_that_were_deleted_moved_or_evicted_are_not_lost() {
    let before = filled(1);
    let is_clear = |polls: &[Cluster]| poll_all(polls).is_clear("data_lost");

    // FLUSHALL, and a restart after it.
    let flushed = with_keys(with_keys(before.clone(), "m1", 0), "r1", 0);
    assert!(is_clear(&[before.clone(), flushed.clone()]));
    assert!(is_clear(&[before.clone(), flushed.clone(), restarted(flushed, "m1", 0)]));

    // Most slots moved away, and the primary was restarted.
    let moved = restarted(before.clone(), "m1", 90).assign("m2", 500..=5460);
    assert!(is_clear(&[before.clone(), moved]));

    // A restart with the data, while it is loading and after it.
    let back = restarted(before.clone(), "m1", 1005);
    let loading = restarted(before.clone(), "m1", 10).loading("m1");
    assert!(is_clear(&[before.clone(), before.clone().kill("m1"), loading, back]));

    // Caches, and keys that expire soon.
    for (policy, keyspace) in [
        ("allkeys-lru", "keys=1009,expires=0,avg_ttl=0"),
        ("volatile-lru", "keys=1009,expires=1009,avg_ttl=86400000"),
        ("noeviction", "keys=1009,expires=1009,avg_ttl=30000"),
    ] {
        let cache = before.clone().info("m1", "maxmemory_policy", policy).info("m1", "db0", keyspace);
        let cache = cache.info("m1", "evicted_keys", "5000");
        assert!(is_clear(&[cache.clone(), restarted(cache, "m1", 0)]), "{policy}");
    }

    // Sessions, and keys that an eviction cannot remove.
    for (policy, keyspace) in [
        ("noeviction", "keys=1009,expires=1009,avg_ttl=1800000"),
        ("volatile-lru", "keys=1009,expires=1,avg_ttl=1000"),
    ] {
        let store = before.clone().info("m1", "maxmemory_policy", policy).info("m1", "db0", keyspace);
        assert!(!is_clear(&[store.clone(), restarted(store, "m1", 0)]), "{policy}");
    }
}

#[test]
fn linked_replica_that_keeps_the_keys_of_slots_that_were_given_away_is_saved_to_disk() {
    let before = with_keys(filled(1), "m2", 10);
    let moved = with_keys(before.clone(), "m1", 0).assign("m2", 0..=5460).assign("m1", 16000..=16000);

    let checked = poll_all(&[before, moved.clone(), moved.clone(), moved]);

    assert!(checked.finding("data_lost").summary().contains("memory of 10.0.0.4:6379 may still have them"));
    checked.assert_steps(
        "data_lost",
        &["Save `10.0.0.4:6379` to disk", "Copy the RDB file", "Stop the tool", "Decide whether to restore"],
    );
}

#[test]
fn loss_with_a_live_copy_comes_first() {
    let before = with_keys(with_keys(filled(1), "m2", 1009), "r2", 1009);
    for (emptied, cut_off) in [("r1", "r2"), ("r2", "r1")] {
        let both = restarted(restarted(before.clone(), "m1", 0), "m2", 0);
        let after = with_keys(both, emptied, 0).link(cut_off, Link::Down { seconds: 3 });

        let checked = poll_all(&[before.clone(), after]);

        let situations = Vec::from_iter(checked.findings("data_lost").iter().map(|it| it.situation));
        assert_eq!(situations, ["replica_has_the_keys", "only_files_have_the_keys"], "{cut_off}");
    }
}

#[test]
fn slots_that_left_before_a_restart_excuse_only_the_keys_that_others_have_gained() {
    let before = with_keys(filled(0), "m2", 5000);
    let after =
        |gained: u64| with_keys(restarted(before.clone(), "m1", 0), "m2", 5000 + gained).assign("m2", 0..=40);

    let few_have_moved = poll_all(&[before.clone(), after(9)]);
    let all_have_moved = poll_all(&[before.clone(), after(1009)]);

    assert_eq!(evidence(few_have_moved.finding("data_lost"), "keys_before"), "1000");
    assert!(all_have_moved.is_clear("data_lost"));
}
