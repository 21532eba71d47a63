//! Migrations with open slots that are slow, stalled or unsafe.

use std::sync::Arc;
use std::time::Duration;

use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::slots::SlotSet;

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{PollSequence, healthy, on_all, poll_once, poll_twice};
use crate::checks::timeline::Timeline;
use common::scenario::{commands, evidence};
use common::simulated_cluster::{Cluster, START, Server};

#[test]
fn slot_that_waits_for_a_failed_node_is_reported_after_its_failover() {
    let open = healthy().open_slot(300, "m1", "m2");
    let failed = open.clone().kill("m1").seen_by_all("m1", FailureFlag::Fail);
    let checked = poll_twice(&open, &failed);
    assert!(checked.unknown("migration_stalled").contains("does not reply"));

    let after = failed.promote("r1");
    let checked = poll_twice(&after, &after);
    let finding = checked.finding("migration_stalled");
    assert_eq!(evidence(finding, "reasons"), "failed_over: 300");
    let owner = format!("{}, id {}", after.address("r1"), after.id("r1"));
    assert_eq!(evidence(finding, "owner"), owner);
    checked.assert_steps(
        "migration_stalled",
        &["Copy the data", "Start `10.0.0.1:6379`", "Read the alerts again", "Decide"],
    );

    // When the failed node is back, the new owner and the target go on where it stopped.
    let back = healthy().promote("r1").importing("m2", 300, "m1");
    let commands = commands(&poll_twice(&back, &back), "migration_stalled");
    assert_eq!(commands, ["redis-cluster-exporter repair close-slots 10.0.0.4:6379 10.0.0.2:6379 --yes"]);
}

#[test]
fn slots_with_only_the_keys_of_a_file_are_no_migration() {
    let loaded = healthy().importing("m2", 300, "m1").info("m2", "rdb_last_load_keys_loaded", "500");
    let list_calls = |cluster: &Cluster| {
        let mut polls = PollSequence::default();
        let checked = polls.poll_with(cluster, |_, snapshot| snapshot.slot_key_counts = vec![(300, 5)]);
        commands(&checked, "migration_stalled").join("\n")
    };

    let calls = list_calls(&loaded);
    assert!(calls.contains("repair save 10.0.0.2:6379"), "{calls}");
    assert!(calls.contains("close-slots 10.0.0.1:6379 --yes"), "{calls}");
    assert!(!calls.contains("repair restore"), "{calls}");

    let calls = list_calls(&loaded.info("m2", "cmdstat_restore-asking", "calls=5,usec=9"));
    assert!(calls.ends_with("close-slots 10.0.0.1:6379 10.0.0.2:6379 --yes"), "{calls}");
}

#[test]
fn failover_is_the_cause_after_the_old_source_has_returned() {
    let after = healthy().promote("r1").importing("m2", 300, "m1");
    let checked = poll_twice(&after, &after);

    let summary = &checked.finding("migration_stalled").summary();
    assert!(
        summary.contains(": the source failed over to 10.0.0.4:6379 during the migration; left open"),
        "{summary}"
    );
}

#[test]
fn target_that_has_missed_the_failover_of_its_source_leads_to_the_open_slot() {
    // A node ignores what its peers report about a slot that it imports.
    let missed = |cluster: Cluster| {
        let others = SlotSet::from_iter([(0, 299), (301, 5460)]);
        let cluster = cluster.promote("r1").importing("m2", 300, "m1");
        cluster.told("m2", "r1", |row| row.slots = others).cluster_info("m2", "cluster_state", "fail")
    };
    let source_is_down = missed(healthy().kill("m1")).told("m2", "m1", |row| row.slots.insert(300));

    for (cluster, waits) in [(missed(healthy()), false), (source_is_down, true)] {
        let mut timeline = Timeline::new();
        let checked = timeline.poll(&cluster, 12);
        let with_errors = timeline.poll(&cluster.info("m2", "errorstat_CLUSTERDOWN", "count=50"), 1);

        let mut judged = 0;
        for code in ["commands_refused", "slot_maps_disagree"] {
            for finding in with_errors.findings(code) {
                assert_eq!(finding.situation, "import_hides_the_owner", "{}", finding.summary());
                assert!(finding.summary().contains("slot 300"));
                assert!(!finding.summary().contains("Promote"));
                judged += 1;
            }
        }
        assert!(judged > 0);

        for code in ["commands_refused", "slot_maps_disagree", "migration_stalled"] {
            let close = "redis-cluster-exporter repair close-slots 10.0.0.4:6379 10.0.0.2:6379 --yes";
            let expected = if waits { "" } else { close };
            assert_eq!(commands(&checked, code).concat(), expected, "{code}");
        }
    }
}

#[test]
fn slot_open_on_one_end_is_reported_as_stalled() {
    let source = poll_once(&healthy().migrating("m1", 300, "m2"));
    assert_eq!(source.firing_of(&SETUP_CHECKS), ["migration_stalled"]);
    let finding = source.finding("migration_stalled");
    assert_eq!(evidence(finding, "reasons"), "only_source_open: 300");
    assert_eq!(
        finding.summary(),
        "Slot migration stalled: slot 300 from 10.0.0.1:6379 to 10.0.0.2:6379. State: left open on 10.0.0.1:6379 only."
    );

    let target = poll_once(&healthy().importing("m2", 300, "m1").key_count("m2", 300, 7));
    let finding = target.finding("migration_stalled");
    assert_eq!(evidence(finding, "reasons"), "only_target_open: 300");
    assert_eq!(evidence(finding, "keys_at_target"), "7");

    // Replicas show the open slots of their primary too.
    let open = healthy().open_slot(300, "m1", "m2").migrating("r1", 300, "m2");
    assert_eq!(
        poll_once(&open).unknown("migration_stalled"),
        "slots were open in the first poll, and it is not known for how long"
    );
    assert!(poll_twice(&open, &open).unknown("migration_stalled").ends_with("not known for how long"));
    assert!(poll_twice(&healthy(), &open.later(Duration::from_secs(5))).is_clear("migration_stalled"));
}

#[test]
fn resharding_between_two_commands_is_not_stalled() {
    let first = healthy().importing("m2", 300, "m1");
    let second = healthy().migrating("m1", 301, "m2");
    assert!(poll_twice(&first, &second).is_clear("migration_stalled"));
    assert_eq!(poll_twice(&second, &second).firing_of(&SETUP_CHECKS), ["migration_stalled"]);

    let hidden = second.hide("m2");
    assert_eq!(poll_once(&hidden).firing_of(&SETUP_CHECKS), [""; 0]);
    assert!(poll_once(&hidden).unknown("migration_stalled").contains("does not reply"));
}

#[test]
fn open_slot_on_a_former_owner_is_reported() {
    let left = poll_once(&healthy().migrating("m1", 6000, "m2"));
    let finding = left.finding("migration_stalled");
    assert_eq!(evidence(finding, "reasons"), "left_on_former_owner: 6000");
    assert_eq!(finding.impact, None);
    let close = "redis-cluster-exporter repair close-slots 10.0.0.1:6379 --yes";
    assert_eq!(commands(&left, "migration_stalled")[0], close);

    let arrived = poll_once(&healthy().importing("m2", 6000, "m1"));
    assert_eq!(evidence(arrived.finding("migration_stalled"), "reasons"), "left_on_owner: 6000");
}

#[test]
fn slot_that_only_a_replica_shows_as_open_is_closed_on_its_primary() {
    // Valkey reports its mode since it replicates SETSLOT.
    let valkey = || healthy().server(Server::Valkey9).info("r2", "server_mode", "cluster");
    let open = |cluster: Cluster| cluster.importing("r2", 6000, "m1").importing("r2", 6001, "m1");
    let checked = poll_twice(&open(valkey()), &open(valkey()));

    assert_eq!(checked.firing_of(&SETUP_CHECKS), ["migration_stalled"]);
    let finding = checked.finding("migration_stalled");
    assert_eq!(&*finding.subject.nodes[0], "10.0.0.5:6379");
    assert_eq!(finding.impact, None);
    let [close] = &commands(&checked, "migration_stalled")[..] else { panic!("{finding:#?}") };
    assert!(close.contains("repair close-slots 10.0.0.2:6379"), "{close}");

    let redis = commands(&poll_once(&open(healthy())), "migration_stalled");
    assert!(redis[0].contains("repair promote 10.0.0.5:6379"), "{redis:?}");
    assert!(redis[1].contains("repair close-slots 10.0.0.5:6379"), "{redis:?}");

    // The primary of the replica may know of the migration.
    assert!(poll_once(&open(healthy()).hang("m2")).findings("migration_stalled").is_empty());
}

#[test]
fn progress_of_keys_that_are_not_counted_is_unknown() {
    let open = healthy().open_slot(300, "m1", "m2").key_count("m1", 300, 0).key_count("m2", 300, 0);
    let in_other_database = open.clone().info("m1", "db1", "keys=5000,expires=0");
    let refused = on_all(open, |c, name| c.refuse(name, CommandId::CountKeysInSlot, "NOPERM no permissions"));

    for open in [in_other_database, refused] {
        let mut watch = PollSequence::default();
        for minutes in [0, 10, 20, 30] {
            let at = START.plus(Duration::from_secs(60 * minutes));
            let checked = watch.poll_at(at, &open, |_, _| {});
            assert!(checked.findings("migration_stalled").is_empty(), "after {minutes} min");
            if minutes >= 20 {
                assert!(checked.unknown("migration_stalled").contains("does not count all"));
                assert_eq!(evidence(checked.finding("migration_slow"), "keys_remaining"), "");
            }
        }
    }

    // One end is open: the evidence must not say that the source is empty, since closing the slot would delete its keys.
    let half =
        healthy().migrating("m1", 300, "m2").key_count("m1", 300, 0).info("m1", "db1", "keys=5000,expires=0");
    assert_eq!(evidence(poll_twice(&half, &half).finding("migration_stalled"), "keys_at_source"), "");
}

#[test]
fn migration_is_reported_as_slow_and_without_progress_as_stalled() {
    let minutes = |n: u64| START.plus(Duration::from_secs(60 * n));
    let open = |keys| healthy().open_slot(300, "m1", "m2").key_count("m1", 300, keys);
    let mut watch = PollSequence::default();
    let keep = |_: &str, _: &mut NodeSnapshot| {};

    let first = watch.poll_at(minutes(0), &open(1000), keep);
    assert!(first.unknown("migration_slow").contains("first poll"));
    assert_eq!(watch.poll_at(minutes(4), &open(900), keep).firing_of(&SETUP_CHECKS), [""; 0]);

    let slow = watch.poll_at(minutes(6), &open(800), keep);
    assert_eq!(slow.firing_of(&SETUP_CHECKS), ["migration_slow"]);
    let finding = slow.finding("migration_slow");
    assert_eq!(evidence(finding, "keys_remaining"), "800");
    assert_eq!(evidence(finding, "open_for"), "6 min");
    let count = "redis-cli -h 10.0.0.1 -p 6379 CLUSTER COUNTKEYSINSLOT 300";
    assert_eq!(commands(&slow, "migration_slow"), [count]);

    // Open for long, but keys still move.
    watch.poll_at(minutes(14), &open(700), keep);
    assert_eq!(watch.poll_at(minutes(16), &open(700), keep).firing_of(&SETUP_CHECKS), ["migration_slow"]);

    let stalled = watch.poll_at(minutes(20), &open(700), keep);
    assert_eq!(stalled.firing_of(&SETUP_CHECKS), ["migration_stalled"]);
    assert_eq!(evidence(stalled.finding("migration_stalled"), "reasons"), "no_progress: 300");
    assert_eq!(evidence(stalled.finding("migration_stalled"), "keys_at_source"), "700");

    assert_eq!(watch.poll_at(minutes(21), &healthy(), keep).firing_of(&SETUP_CHECKS), [""; 0]);
}

#[test]
fn migration_into_a_nearly_full_node_is_reported() {
    let open = || healthy().open_slot(300, "m1", "m2").key_count("m1", 300, 10);
    let open = |used: &str| open().info("m2", "used_memory", used).info("m1", "db0", "keys=1000,expires=0");

    let full = open("850000000");
    let checked = poll_twice(&full, &full);
    assert_eq!(checked.firing_of(&SETUP_CHECKS), ["migration_unsafe"]);

    let finding = checked.finding("migration_unsafe");
    assert_eq!(evidence(finding, "used_ratio"), "0.85");
    assert_eq!(evidence(finding, "incoming"), "145.4 kB");
    assert_eq!(finding.subject.nodes, [Arc::from("10.0.0.2:6379")]);
    let plan = "redis-cluster-exporter plan rebalance --by memory 10.0.0.2:6379";
    assert_eq!(commands(&checked, "migration_unsafe")[1], plan);

    let roomy = open("700000000");
    assert!(poll_twice(&roomy, &roomy).is_clear("migration_unsafe"));

    let cache = full.clone().info("m2", "maxmemory_policy", "allkeys-lru");
    assert!(poll_twice(&cache, &cache).is_clear("migration_unsafe"));

    let hidden = full.hide("m2");
    assert!(poll_once(&hidden).unknown("migration_unsafe").contains("10.0.0.2:6379"));

    // The keys still to move need more than a quarter of the free memory.
    let large = open("700000000").info("m1", "used_memory_dataset", "20000000000");
    let large = large.info("m1", "used_memory", "21000000000");
    assert_eq!(evidence(poll_twice(&large, &large).finding("migration_unsafe"), "free"), "300.0 MB");
}

#[test]
fn new_primary_with_an_open_slot_is_not_made_a_replica() {
    let joined = healthy().join("new").info("new", "db0", "keys=0,expires=0,avg_ttl=0");
    assert_eq!(poll_once(&joined).finding("nodes_misplaced").situation, "empty_primary");

    for cluster in [
        joined.clone().open_slot(300, "m1", "new"),
        joined.clone().importing("new", 300, "m1"),
        joined.migrating("m1", 300, "new"),
    ] {
        assert!(poll_once(&cluster).is_clear("nodes_misplaced"));
    }
}

#[test]
fn keys_that_leave_a_slot_are_progress_only_if_they_were_migrated() {
    fn count(cluster: Cluster, sent: u64, failed: u64, stored: u64) -> Cluster {
        let line = |calls, failed| format!("calls={calls},usec=9,rejected_calls=0,failed_calls={failed}");
        let cluster = cluster.info("m1", "cmdstat_migrate", &line(sent, failed));
        cluster.info("m2", "cmdstat_restore-asking", &line(stored, 0))
    }

    fn hide(cluster: Cluster, sockets: &str) -> Cluster {
        let cluster =
            on_all(cluster, |it, name| it.refuse(name, CommandId::CommandStats, "NOPERM no permissions"));
        cluster.info("m1", "migrate_cached_sockets", sockets)
    }

    type Calls = fn(Cluster, u64) -> Cluster;
    // The name, the seconds between polls, the calls up to a poll, and whether the migration is stalled.
    let cases: [(&str, u64, Calls, bool); 7] = [
        ("no calls", 120, |it, _| count(it, 1, 0, 1), true),
        ("calls that fail", 120, |it, poll| count(it, poll, poll, poll), true),
        ("calls that find no key", 120, |it, poll| count(it, poll, 0, 1), true),
        ("no statistics and no connection", 10, |it, _| hide(it, "0"), true),
        ("a slow tool", 120, |it, poll| count(it, poll, 0, poll), false),
        ("counters that are read in turns", 120, |it, poll| count(it, poll / 2, 0, poll.div_ceil(2)), false),
        ("no statistics and a connection", 10, |it, _| hide(it, "1"), false),
    ];

    for (what, interval, add_calls, is_stalled) in cases {
        let mut watch = PollSequence::default();
        for poll in 0..=900 / interval + 4 {
            let open = healthy().open_slot(300, "m1", "m2").key_count("m1", 300, 1000 - poll);
            let open = add_calls(open.key_count("m2", 300, poll), poll);
            let checked = watch.poll_at(START.plus(Duration::from_secs(poll * interval)), &open, |_, _| {});

            let is_reported = !checked.findings("migration_stalled").is_empty();
            assert_eq!(is_reported, is_stalled && poll * interval > 900, "{what}, poll {poll}");
        }
    }
}

#[test]
fn former_target_comes_back_before_its_slot_is_closed() {
    let cluster =
        healthy().kill("m2").seen_by_all("m2", FailureFlag::Fail).promote("r2").migrating("m1", 300, "r2");
    let checked = poll_twice(&cluster, &cluster);

    checked.assert_steps(
        "migration_stalled",
        &["Copy the data", "Start `10.0.0.2:6379`", "Read the alerts again", "Decide"],
    );
}

#[test]
fn slot_waits_only_for_the_nodes_of_its_two_shards() {
    for (name, waits) in [("r1", true), ("r2", true), ("r3", false)] {
        let cluster = healthy().migrating("m1", 300, "m2").kill(name).seen_by_all(name, FailureFlag::Fail);
        let lines = commands(&poll_twice(&cluster, &cluster), "migration_stalled").concat();

        assert_eq!(lines.contains("close-slots"), !waits, "{name}");
    }
}

#[test]
fn target_that_may_evict_needs_room_unless_the_cluster_is_a_cache() {
    let moving =
        healthy().open_slot(5, "m1", "m2").key_count("m1", 5, 900).info("m1", "db0", "keys=1000,expires=0");
    let moving = moving.info("m1", "used_memory", "700000000").info("m1", "used_memory_dataset", "690000000");
    let with_policy =
        |policy| moving.clone().info("m1", "maxmemory_policy", policy).info("m2", "maxmemory_policy", policy);
    let store = with_policy("volatile-lru");
    let cache = with_policy("allkeys-lru");

    assert_eq!(poll_twice(&store, &store).findings("migration_unsafe").len(), 1);
    assert!(poll_twice(&cache, &cache).is_clear("migration_unsafe"));
}
