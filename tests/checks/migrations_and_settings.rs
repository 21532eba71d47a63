//! Checks of slot migrations, settings, balance, versions, clocks and certificates. For each there is a simulated cluster
//! in which it fires, a similar one in which it must not, and one in which its result is unknown.

use std::sync::Arc;
use std::time::Duration;

use crate::common::scenario::{CheckedPoll, commands, evidence, steps};
use crate::common::simulated_cluster::{Cluster, START, Server};
use redis_cluster_exporter::commands::CommandId;
use redis_cluster_exporter::history::History;
use redis_cluster_exporter::metrics::{self, ExpositionFormat};
use redis_cluster_exporter::model::address::Target;
use redis_cluster_exporter::model::cluster_nodes::FailureFlag;
use redis_cluster_exporter::model::hot_slots::HotSlot;
use redis_cluster_exporter::model::node_snapshot::{HotKey, KeyLoad};
use redis_cluster_exporter::model::node_snapshot::{KeyCount, NodeSnapshot, SlotStat};
use redis_cluster_exporter::model::slots::SlotSet;
use redis_cluster_exporter::model::time::{MonotonicTime, Now, WallClock, WallTime};
use redis_cluster_exporter::poll_result::{self, AnalysisSettings};

/// A day in microseconds.
const DAY: u64 = 86_400_000_000;

const CODES: [&str; 16] = [
    "big_keys",
    "bus_links_saturated",
    "cert_expiring",
    "clock_skew",
    "config_drift",
    "config_risky",
    "failure_domain_risk",
    "gossip_rate_high",
    "load_imbalanced",
    "lua_memory_high",
    "migration_slow",
    "migration_stalled",
    "migration_unsafe",
    "orphaned_keys",
    "slots_imbalanced",
    "versions_mixed",
];
const POLL: Duration = Duration::from_secs(5);

/// Polls one cluster several times in a row.
#[derive(Default)]
struct PollSequence {
    history: History,
    at: Option<MonotonicTime>,
    /// The exporter's wall clock.
    wall: WallClock,
}

impl PollSequence {
    fn poll(&mut self, cluster: &Cluster) -> CheckedPoll {
        self.poll_with(cluster, |_, _| {})
    }

    /// Polls with changed snapshots, for values that the simulated replies cannot have. `change` gets the name of the
    /// node.
    fn poll_with(&mut self, cluster: &Cluster, change: impl Fn(&str, &mut NodeSnapshot)) -> CheckedPoll {
        let at = self.at.map_or(START, |at| at.plus(POLL));
        self.poll_at(at, cluster, change)
    }

    fn poll_at(
        &mut self,
        at: MonotonicTime,
        cluster: &Cluster,
        change: impl Fn(&str, &mut NodeSnapshot),
    ) -> CheckedPoll {
        self.at = Some(at);
        let cluster = cluster.clone().later(at.duration_since(START));
        let setup =
            AnalysisSettings { cluster: Arc::from("c"), interval: POLL, ..AnalysisSettings::default() };
        let took = Duration::from_millis(2);
        let History { parse_cache: tables, last_view: last, .. } = &mut self.history;
        let mut snapshots = poll_result::Snapshots {
            nodes: poll_result::parse_all_nodes(&cluster.replies(), tables, last.as_deref()),
            polled_at: at,
            duration: took,
            wall_clock: self.wall,
            ..Default::default()
        };
        let view = snapshots.joined.insert(snapshots.join(&setup, last.as_deref()));
        for name in cluster.names() {
            let id = cluster.id(&name);
            let member = view.members.iter_mut().find(|member| member.id == id);
            if let Some(snapshot) = member.and_then(|member| member.snapshot.as_mut()) {
                change(&name, Arc::make_mut(snapshot));
            }
        }
        CheckedPoll(poll_result::analyze_snapshots(&setup, snapshots, &mut self.history))
    }
}

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

fn poll_once(cluster: &Cluster) -> CheckedPoll {
    PollSequence::default().poll(cluster)
}

fn poll_twice(before: &Cluster, after: &Cluster) -> CheckedPoll {
    let mut watch = PollSequence::default();
    watch.poll(before);
    watch.poll(after)
}

fn change_all(cluster: Cluster, change: impl Fn(Cluster, &str) -> Cluster) -> Cluster {
    let names = cluster.names();
    names.iter().fold(cluster, |cluster, name| change(cluster, name))
}

#[test]
fn healthy_cluster_has_no_finding() {
    for cluster in
        [healthy(), Cluster::healthy(3, 0), Cluster::healthy(8, 2), healthy().server(Server::Valkey9)]
    {
        let both = poll_twice(&cluster, &cluster);
        assert_eq!(both.firing_of(&CODES), [""; 0]);
        assert!(both.is_clear("migration_stalled") && both.is_clear("gossip_rate_high"));
    }
}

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
    // The new owner and the target go on where the failed node stopped.
    let commands = commands(&checked, "migration_stalled");
    assert!(
        commands[0].contains(&format!("10.0.0.2 -p 6379 -e CLUSTER SETSLOT $slot NODE {}", after.id("r1")))
    );
    assert!(
        commands[1]
            .contains(&format!("10.0.0.2 -p 6379 -e CLUSTER SETSLOT $slot IMPORTING {}", after.id("r1")))
    );
    assert!(
        commands[1]
            .contains(&format!("10.0.0.4 -p 6379 -e CLUSTER SETSLOT $slot MIGRATING {}", after.id("m2")))
    );
    assert!(!commands.concat().contains("10.0.0.1"), "no command waits for the failed node");
}

#[test]
fn slot_open_on_one_end_is_reported_as_stalled() {
    let source = poll_once(&healthy().migrating("m1", 300, "m2"));
    assert_eq!(source.firing_of(&CODES), ["migration_stalled"]);
    let finding = source.finding("migration_stalled");
    assert_eq!(evidence(finding, "reasons"), "only_source_open: 300");
    assert_eq!(
        finding.summary,
        "Slot migration stalled: slot 300 from 10.0.0.1:6379 to 10.0.0.2:6379: left open on 10.0.0.1:6379 only."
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
    let (first, second) = (healthy().importing("m2", 300, "m1"), healthy().migrating("m1", 301, "m2"));
    assert!(poll_twice(&first, &second).is_clear("migration_stalled"));
    assert_eq!(poll_twice(&second, &second).firing_of(&CODES), ["migration_stalled"]);
    let hidden = second.hide("m2");
    assert_eq!(poll_once(&hidden).firing_of(&CODES), [""; 0]);
    assert!(poll_once(&hidden).unknown("migration_stalled").contains("does not reply"));
}

#[test]
fn open_slot_on_a_former_owner_is_reported() {
    let left = poll_once(&healthy().migrating("m1", 6000, "m2"));
    let finding = left.finding("migration_stalled");
    assert_eq!(evidence(finding, "reasons"), "left_on_former_owner: 6000");
    assert_eq!(finding.impact, None);
    let close =
        "for slot in 6000; do timeout 10 redis-cli -h 10.0.0.1 -p 6379 -e CLUSTER SETSLOT $slot STABLE; done";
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
    assert_eq!(checked.firing_of(&CODES), ["migration_stalled"]);
    let finding = checked.finding("migration_stalled");
    assert_eq!((&*finding.subject.nodes[0], finding.impact), ("10.0.0.5:6379", None));
    let [close, _] = &commands(&checked, "migration_stalled")[..] else { panic!("{finding:#?}") };
    assert!(close.contains("in $(seq 6000 6001); do timeout 10 redis-cli -h 10.0.0.2 -p 6379"), "{close}");

    let redis = commands(&poll_once(&open(healthy())), "migration_stalled");
    assert!(redis[0].ends_with("-h 10.0.0.5 -p 6379 -e CLUSTER FAILOVER"), "{redis:?}");
    assert!(redis[2].contains("-h 10.0.0.5 -p 6379 -e CLUSTER SETSLOT $slot STABLE"), "{redis:?}");
    // Its primary may know of the migration.
    assert!(poll_once(&open(healthy()).hang("m2")).findings("migration_stalled").is_empty());
}

#[test]
fn progress_of_keys_that_are_not_counted_is_unknown() {
    let open = healthy().open_slot(300, "m1", "m2").key_count("m1", 300, 0).key_count("m2", 300, 0);
    let in_other_database = open.clone().info("m1", "db1", "keys=5000,expires=0");
    let refused =
        change_all(open, |c, name| c.refuse(name, CommandId::CountKeysInSlot, "NOPERM no permissions"));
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
    assert_eq!(watch.poll_at(minutes(4), &open(900), keep).firing_of(&CODES), [""; 0]);
    let slow = watch.poll_at(minutes(6), &open(800), keep);
    assert_eq!(slow.firing_of(&CODES), ["migration_slow"]);
    let finding = slow.finding("migration_slow");
    assert_eq!(
        (evidence(finding, "keys_remaining"), evidence(finding, "open_for")),
        ("800".into(), "6 min".into())
    );
    let count = "redis-cli -h 10.0.0.1 -p 6379 CLUSTER COUNTKEYSINSLOT 300";
    assert_eq!(commands(&slow, "migration_slow"), [count]);
    // Open for long, but keys still move.
    watch.poll_at(minutes(14), &open(700), keep);
    assert_eq!(watch.poll_at(minutes(16), &open(700), keep).firing_of(&CODES), ["migration_slow"]);
    let stalled = watch.poll_at(minutes(20), &open(700), keep);
    assert_eq!(stalled.firing_of(&CODES), ["migration_stalled"]);
    assert_eq!(evidence(stalled.finding("migration_stalled"), "reasons"), "no_progress: 300");
    assert_eq!(evidence(stalled.finding("migration_stalled"), "keys_at_source"), "700");
    assert_eq!(watch.poll_at(minutes(21), &healthy(), keep).firing_of(&CODES), [""; 0]);
}

#[test]
fn failed_atomic_migration_is_reported_unless_the_slots_have_moved() {
    for server in [Server::Valkey9, Server::Redis84] {
        let atomic = |state: &str| healthy().server(server).atomic("m1", "m2", 0..=199, state);
        let failed = poll_once(&atomic("failed"));
        assert_eq!(failed.firing_of(&CODES), ["migration_stalled"]);
        let finding = failed.finding("migration_stalled");
        assert_eq!(evidence(finding, "reasons"), "failed: 0-199");
        assert_eq!(finding.impact, None, "the source serves the slots");
        for state in ["snapshotting", "success", "completed", "cancelled", "canceled"] {
            assert_eq!(poll_once(&atomic(state)).firing_of(&CODES), [""; 0], "{state}");
        }
        // The slots were moved later.
        let moved = atomic("failed").assign("m2", 0..=199);
        assert!(poll_once(&moved).is_clear("migration_stalled"));
    }
}

#[test]
fn cancelled_atomic_migration_has_not_failed_when_a_node_is_restarted() {
    // The node that did not cancel only sees that the connection was lost.
    for (server, knows, other) in [(Server::Valkey9, "m1", "m2"), (Server::Redis84, "m2", "m1")] {
        let cluster = healthy().server(server).atomic("m1", "m2", 0..=199, "cancelled");
        let cluster = cluster.migration_log(other, Some("failed"));
        let restarted = cluster.clone().migration_log(knows, None);
        assert!(poll_once(&restarted).is_clear("migration_stalled"), "the exporter was started later");
        let mut watch = PollSequence::default();
        for state in [cluster.clone(), cluster.kill(knows), restarted] {
            assert!(watch.poll(&state).is_clear("migration_stalled"));
        }
    }
}

#[test]
fn atomic_migration_that_failed_is_reported_after_its_source_failed_over() {
    for server in [Server::Valkey9, Server::Redis84] {
        let failed = healthy().server(server).atomic("m1", "m2", 0..=199, "failed");
        let mut watch = PollSequence::default();
        watch.poll(&failed);
        let restarted = failed.clone().promote("r1").migration_log("m1", None);
        for state in [failed.clone().promote("r1"), failed.clone().kill("m1").promote("r1"), restarted] {
            let checked = watch.poll(&state);
            assert_eq!(evidence(checked.finding("migration_stalled"), "reasons"), "failed: 0-199");
        }
        assert!(!poll_once(&failed.promote("r1")).is_clear("migration_stalled"));
    }
}

#[test]
fn user_without_permission_for_atomic_migrations_is_given_it() {
    let failed = healthy().server(Server::Valkey9).atomic("m1", "m2", 0..=199, "failed");
    let check = |cluster: &Cluster, message: &'static str| {
        let checked = PollSequence::default().poll_with(cluster, |_, snapshot| {
            let entries = snapshot.migration_log.iter_mut().flatten();
            entries.for_each(|entry| message.clone_into(&mut entry.message));
        });
        commands(&checked, "migration_stalled")
    };
    let in_log =
        check(&failed, "-NOPERM User repl has no permissions to run the 'cluster|syncslots' command\r\n");
    assert_eq!(in_log[0], "redis-cli -h 10.0.0.2 -p 6379 ACL LOG");
    assert!(in_log[1].contains("ACL SETUSER repl '~*' +@write +select '+cluster|syncslots'"), "{in_log:#?}");
    let elsewhere = "Failed to process command during slot migration. Check logs for more information";
    assert_eq!(check(&failed.clone().info("m2", "errorstat_NOPERM", "count=3"), elsewhere).len(), 3);
    assert_eq!(check(&failed, elsewhere).len(), 1, "another error");
}

#[test]
fn equal_failures_of_atomic_migrations_are_described_once() {
    let server = || healthy().server(Server::Valkey9);
    let failed = (0..30).fold(server(), |c, slot| c.atomic("m1", "m2", 10 * slot..=10 * slot + 3, "failed"));
    let checked = poll_once(&failed);
    let summary = &checked.finding("migration_stalled").summary;
    assert_eq!(summary.matches("reports that it failed").count(), 1, "{summary}");
}

#[test]
fn atomic_migration_without_acknowledgements_is_stalled() {
    let cluster = healthy().server(Server::Valkey9).atomic("m1", "m2", 0..=199, "snapshotting");
    let heard = |seconds: u64| {
        move |_: &str, snapshot: &mut NodeSnapshot| {
            for entry in snapshot.migration_log.iter_mut().flatten() {
                entry.updated_at = Some(WallTime(START.0 - seconds * 1_000_000));
            }
        }
    };
    assert_eq!(PollSequence::default().poll_with(&cluster, heard(50)).firing_of(&CODES), [""; 0]);
    let silent = PollSequence::default().poll_with(&cluster, heard(70));
    assert_eq!(silent.firing_of(&CODES), ["migration_stalled"]);
    assert_eq!(evidence(silent.finding("migration_stalled"), "reasons"), "silent: 0-199");
    let failed = healthy().server(Server::Valkey9).atomic("m1", "m2", 0..=199, "failed");
    assert!(PollSequence::default().poll_with(&failed, heard(3700)).is_clear("migration_stalled"));
}

#[test]
fn atomic_migration_without_received_bytes_is_stalled() {
    const A_MINUTE: usize = 13;
    let cluster = || healthy().server(Server::Redis84).atomic("m1", "m2", 0..=199, "send-bulk-and-stream");
    let received = |bytes: usize| cluster().info("m2", "total_net_repl_input_bytes", &bytes.to_string());
    let mut watch = PollSequence::default();
    for bytes in 0..2 * A_MINUTE {
        assert_eq!(watch.poll(&received(bytes)).firing_of(&CODES), [""; 0], "bytes still arrive");
    }
    for _ in 1..A_MINUTE {
        assert!(
            watch.poll(&received(2 * A_MINUTE - 1)).is_clear("migration_stalled"),
            "stopped for less than a minute"
        );
    }
    let silent = watch.poll(&received(2 * A_MINUTE - 1));
    assert_eq!(evidence(silent.finding("migration_stalled"), "reasons"), "silent: 0-199");
    assert!(watch.poll(&received(3 * A_MINUTE)).is_clear("migration_stalled"), "bytes arrive again");
    // A target that does not reply receives nothing either.
    for _ in 0..A_MINUTE {
        watch.poll(&cluster().hang("m2"));
    }
    let hung = watch.poll(&cluster().hang("m2"));
    assert_eq!(evidence(hung.finding("migration_stalled"), "reasons"), "silent: 0-199");
    // A target that replies without this counter gives no result.
    let mut watch = PollSequence::default();
    for _ in 0..2 * A_MINUTE {
        let mute = cluster().info("m2", "total_net_repl_input_bytes", "?");
        assert!(watch.poll(&mute).is_clear("migration_stalled"));
    }
}

#[test]
fn migration_into_a_nearly_full_node_is_reported() {
    let open = || healthy().open_slot(300, "m1", "m2").key_count("m1", 300, 10);
    let open = |used: &str| open().info("m2", "used_memory", used).info("m1", "db0", "keys=1000,expires=0");
    let full = open("850000000");
    let checked = poll_twice(&full, &full);
    assert_eq!(checked.firing_of(&CODES), ["migration_unsafe"]);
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
fn keys_in_foreign_slots_are_reported_after_a_second_count() {
    let counted = |keys: u64| {
        move |name: &str, snapshot: &mut NodeSnapshot| {
            let counts = if name == "m1" { vec![(0, 100), (6000, 40)] } else { vec![] };
            let keys = if name == "m1" { keys } else { 0 };
            if name.starts_with('m') {
                snapshot.full_key_count =
                    Ok(KeyCount { total_keys: keys, slots: SlotSet::all(), keys_by_slot: counts });
            }
        }
    };
    let cluster = healthy();
    let alone = PollSequence::default().poll_with(&cluster, counted(140));
    assert_eq!(alone.firing_of(&CODES), ["orphaned_keys"]);
    let finding = alone.finding("orphaned_keys");
    assert_eq!((evidence(finding, "keys"), evidence(finding, "found_in")), ("40".into(), "6000".into()));
    assert_eq!(finding.situation, "another_node_owns_the_slots");
    assert!(commands(&alone, "orphaned_keys")[1].contains("0 5000\\n' 10.0.0.2 6379 \"$key\""));
    assert_eq!(poll_once(&cluster).unknown("orphaned_keys"), "no node's keys have been counted yet");

    let mut watch = PollSequence::default();
    watch.poll_with(&cluster, counted(100));
    assert!(watch.poll_with(&cluster, counted(140)).unknown("orphaned_keys").contains("confirm"));
    assert_eq!(watch.poll_with(&cluster, counted(139)).firing_of(&CODES), ["orphaned_keys"]);
    assert!(watch.poll_with(&cluster, counted(100)).is_clear("orphaned_keys"));
    let databases = cluster.clone().info("m2", "db1", "keys=7,expires=0");
    let uncounted = watch.poll_with(&databases, counted(100));
    assert!(uncounted.unknown("orphaned_keys").contains("outside the first database"));
    // If slots changed during the count, total and counts per slot do not match.
    let counted_up_to = |last: u16| {
        move |name: &str, snapshot: &mut NodeSnapshot| {
            let of: SlotSet = [(0, last)].into_iter().collect();
            if name == "m1" {
                snapshot.full_key_count =
                    Ok(KeyCount { total_keys: 140, slots: of, keys_by_slot: vec![(0, 100)] });
            }
        }
    };
    for moved in [5459, 5461] {
        let checked = PollSequence::default().poll_with(&cluster, counted_up_to(moved));
        assert_eq!(checked.unknown("orphaned_keys"), "no node's keys have been counted yet");
    }
    let hidden = PollSequence::default().poll_with(&cluster, counted_up_to(5460));
    assert_eq!(hidden.firing_of(&CODES), ["orphaned_keys"]);
    let trim = "timeout 5 redis-cli -h 10.0.0.1 -p 6379 -e TRIMSLOTS RANGES 1 5461 16383";
    assert_eq!(commands(&hidden, "orphaned_keys").last().unwrap(), trim);

    // Keys in a slot without an owner are reported after one count, and `slots_uncovered` shows which node has them.
    let lost = healthy().unassign(400..=400).key_count("m1", 400, 40);
    let checked = poll_once(&lost);
    assert_eq!(checked.firing_of(&CODES), ["orphaned_keys"]);
    let finding = checked.finding("orphaned_keys");
    assert_eq!((evidence(finding, "keys"), evidence(finding, "found_in")), ("40".into(), "400".into()));
    let uncovered = checked.finding("slots_uncovered");
    assert_eq!(evidence(uncovered, "keys_held_by"), format!("{}: 40", lost.address("m1")));
    assert_eq!(commands(&checked, "orphaned_keys"), ["redis-cli -h 10.0.0.1 -p 6379 CLUSTER ADDSLOTS 400"]);
    let kept = healthy().key_count("m1", 400, 40);
    assert_eq!(poll_once(&kept).firing_of(&CODES), [""; 0]);
    // Not while the slot is being imported.
    let importing = cluster.open_slot(6000, "m2", "m1");
    assert!(PollSequence::default().poll_with(&importing, counted(140)).is_clear("orphaned_keys"));
}

#[test]
fn slots_without_owner_are_given_to_one_node_only() {
    let lost = healthy().unassign(400..=400).key_count("m1", 400, 40);
    let contested = poll_once(&lost.clone().key_count("m2", 400, 41));
    assert_eq!(commands(&contested, "orphaned_keys"), ["redis-cli -h 10.0.0.2 -p 6379 CLUSTER ADDSLOTS 400"]);
    // Another owner may come back, and one of the two would delete its keys.
    let claimed = lost.noaddr("m3").told("r3", "m3", |row| row.slots.insert(400));
    assert!(poll_once(&claimed).findings("orphaned_keys").is_empty());
}

#[test]
fn nearly_full_link_buffer_is_reported_if_it_has_a_limit() {
    let used = |name: &str, snapshot: &mut NodeSnapshot| {
        let used = if name == "m1" { 900 } else { 0 };
        snapshot.bus_links.as_mut().unwrap().buffer_used_max = used;
    };
    let limited = change_all(healthy(), |c, name| c.setting(name, "cluster-link-sendbuf-limit", "1000"));
    let checked = PollSequence::default().poll_with(&limited, used);
    assert_eq!(checked.firing_of(&CODES), ["bus_links_saturated"]);
    assert_eq!(evidence(checked.finding("bus_links_saturated"), "buffer_limit"), "1.0 kB");
    assert!(PollSequence::default().poll_with(&healthy(), used).is_clear("bus_links_saturated"));
    let closed = healthy().cluster_info("m2", "total_cluster_links_buffer_limit_exceeded", "3");
    assert_eq!(poll_twice(&healthy(), &closed).firing_of(&CODES), ["bus_links_saturated"]);
    assert!(poll_twice(&closed, &closed).is_clear("bus_links_saturated"));
    let mute = |cluster: Cluster, all: &str| {
        change_all(cluster, |c, name| {
            let c = c.refuse(name, CommandId::ClusterLinks, "ERR unknown subcommand 'LINKS'");
            c.info(name, "mem_cluster_links", all)
        })
    };
    assert!(
        poll_once(&mute(limited.clone(), "800"))
            .not_applicable("bus_links_saturated")
            .contains("CLUSTER LINKS")
    );
    assert!(
        poll_once(&mute(limited, "799")).is_clear("bus_links_saturated"),
        "all buffers together are below the limit"
    );
    assert!(
        poll_once(&mute(healthy(), "800")).is_clear("bus_links_saturated"),
        "a buffer without a limit cannot be full"
    );
}

#[test]
fn differing_safety_settings_are_reported_and_others_are_not() {
    let drift = poll_once(&healthy().setting("m2", "maxmemory-policy", "allkeys-lru").setting(
        "r3",
        "appendonly",
        "yes",
    ));
    assert_eq!(drift.firing_of(&CODES), ["config_drift"]);
    let finding = drift.finding("config_drift");
    assert_eq!(
        finding.summary,
        "2 settings differ between nodes: appendonly (no on 5 nodes, yes on 10.0.0.6:6379); \
         maxmemory-policy (allkeys-lru on 10.0.0.2:6379, noeviction on 5 nodes)."
    );
    assert_eq!(finding.subject.nodes, [Arc::from("10.0.0.2:6379"), Arc::from("10.0.0.6:6379")]);
    let own = healthy().setting("r1", "replica-priority", "0").setting("m1", "save", "");
    assert!(poll_once(&own.setting("r2", "cluster-replica-no-failover", "yes")).is_clear("config_drift"));
    let mute = change_all(healthy(), |c, name| c.refuse(name, CommandId::ConfigGet, "NOPERM no permissions"));
    assert!(poll_once(&mute).unknown("config_drift").contains("settings"));
    assert!(poll_once(&mute).unknown("config_risky").contains("settings"));
}

#[test]
fn differences_without_effect_on_a_failover_are_no_drift() {
    let larger = |names: &[&str]| {
        poll_once(
            &names.iter().fold(healthy(), |cluster, name| cluster.setting(name, "maxmemory", "2000000000")),
        )
    };
    assert!(larger(&["m1", "r1"]).is_clear("config_drift"), "a larger shard");
    assert_eq!(larger(&["m1"]).firing_of(&CODES), ["config_drift"]);
    assert_eq!(larger(&["m1", "r1", "r2"]).firing_of(&CODES), ["config_drift"]);
    let with_aof = |names: &[&str]| {
        poll_once(&names.iter().fold(healthy(), |cluster, name| cluster.setting(name, "appendonly", "yes")))
    };
    assert!(with_aof(&["r1", "r2", "r3"]).is_clear("config_drift"), "replicas write the files");
    assert_eq!(with_aof(&["r1", "r2"]).firing_of(&CODES), ["config_drift"]);
    assert_eq!(
        with_aof(&["m1", "r2", "r3"]).firing_of(&CODES),
        ["config_drift"],
        "after a failover of one shard"
    );
}

#[test]
fn risky_settings_are_reported_with_a_better_value() {
    let fires = |cluster: Cluster, setting: &str| {
        let checked = poll_twice(&cluster, &cluster);
        let finding = checked.finding("config_risky");
        assert!(finding.summary.contains(setting), "{}", finding.summary);
        assert!(evidence(finding, "settings").contains("costs"), "{finding:?}");
    };
    let all = |setting: &'static str, value: &'static str| {
        change_all(healthy(), |cluster, name| cluster.setting(name, setting, value))
    };
    fires(all("cluster-node-timeout", "1000"), "cluster-node-timeout");
    fires(all("cluster-node-timeout", "90000"), "cluster-node-timeout");
    let small_buffer = all("client-output-buffer-limit", "normal 0 0 0 slave 100000 0 0 pubsub 0 0 0");
    let redis62 = |cluster| change_all(cluster, |c, name| c.info(name, "mem_total_replication_buffers", ""));
    fires(redis62(small_buffer.clone()), "client-output-buffer-limit");
    fires(all("maxmemory", "0").info("m1", "used_memory_rss", "20000000000"), "maxmemory");
    for quiet in [
        all("maxmemory", "0"),
        all("cluster-node-timeout", "2000"),
        all("cluster-require-full-coverage", "no"),
        all("client-output-buffer-limit", "normal 0 0 0 slave 0 0 0 pubsub 0 0 0"),
        small_buffer,
    ] {
        assert!(poll_twice(&quiet, &quiet).is_clear_so_far("config_risky"));
    }
}

#[test]
fn backlog_smaller_than_recent_writes_is_reported() {
    let written = |offset: u64| healthy().offset("m1", offset).offset("r1", offset);
    let mut watch = PollSequence::default();
    let quiet = (0..6).map(|n| watch.poll(&written(1_000_000 + n * 50_000)).is_clear_so_far("config_risky"));
    assert!(quiet.collect::<Vec<_>>().iter().all(|clear| *clear));
    let mut watch = PollSequence::default();
    let last = (0..6).map(|n| watch.poll(&written(1_000_000 + n * 500_000))).last().unwrap();
    assert_eq!(last.firing_of(&CODES), ["config_risky"]);
    let finding = last.finding("config_risky");
    assert!(
        finding
            .summary
            .contains("repl-backlog-size on 10.0.0.1:6379 (1.0 MB hold less than 60 s of writes, 6.0 MB)")
    );
}

#[test]
fn gossip_rate_above_the_expected_one_is_reported() {
    let sent = |kind: &str, count: u64| {
        let cluster =
            healthy().cluster_info("m1", "cluster_stats_messages_sent", &(5000 + count).to_string());
        cluster.cluster_info("m1", &format!("cluster_stats_messages_{kind}_sent"), &count.to_string())
    };
    // Expected for six nodes with a node timeout of 15 s: at most 3.33 per second.
    let high = poll_twice(&sent("ping", 1000), &sent("ping", 1060));
    assert_eq!(high.firing_of(&CODES), ["gossip_rate_high"]);
    let finding = high.finding("gossip_rate_high");
    assert_eq!((evidence(finding, "rate"), evidence(finding, "bound")), ("12.0/s".into(), "3.3/s".into()));
    assert_eq!(finding.situation, "connections_fail");
    let failing = poll_twice(&sent("fail", 1000), &sent("fail", 1060));
    assert_eq!(failing.finding("gossip_rate_high").situation, "topology_keeps_changing");
    assert!(poll_twice(&sent("ping", 1000), &sent("ping", 1045)).is_clear("gossip_rate_high"));
    assert!(poll_twice(&sent("publish", 0), &sent("publish", 100_000)).is_clear("gossip_rate_high"));
    assert!(poll_once(&healthy()).unknown("gossip_rate_high").contains("long enough"));
    // A shorter node timeout may explain the rate. A rate above the absolute limit is too high with any timeout.
    let sent_by_one = |count: u64| {
        let node = Cluster::healthy(1, 0).refuse("m1", CommandId::ConfigGet, "NOPERM no permissions");
        node.cluster_info("m1", "cluster_stats_messages_sent", &count.to_string())
    };
    let unexplained = poll_twice(&sent_by_one(0), &sent_by_one(60));
    assert!(unexplained.unknown("gossip_rate_high").contains("cluster-node-timeout"));
    assert_eq!(poll_twice(&sent_by_one(0), &sent_by_one(100_000)).firing_of(&CODES), ["gossip_rate_high"]);
}

#[test]
fn memory_of_scripts_is_added_up() {
    let high = poll_once(&healthy().info("m3", "used_memory_vm_total", "4000000").info(
        "m3",
        "used_memory_scripts",
        "2000000",
    ));
    assert_eq!(high.firing_of(&CODES), ["lua_memory_high"]);
    assert_eq!(evidence(high.finding("lua_memory_high"), "memory"), "6.0 MB");
    assert!(poll_once(&healthy().info("m3", "used_memory_vm_total", "4900000")).is_clear("lua_memory_high"));
    let mute = change_all(healthy(), |c, name| {
        c.info(name, "used_memory_vm_total", "?").info(name, "used_memory_lua", "?")
    });
    assert!(poll_once(&mute).unknown("lua_memory_high").contains("does not report"));
}

#[test]
fn big_keys_are_counted_by_their_size_in_bytes() {
    let sizes = |bins: &str| {
        let empty = change_all(healthy(), |c, name| c.info(name, "# Keysizes", "1"));
        empty.info("m1", "db0_distrib_strings_sizes", bins).info("r1", "db0_distrib_strings_sizes", bins)
    };
    let big = poll_once(&sizes("1=3,2K=5,8M=2,16M=1"));
    assert_eq!(big.firing_of(&CODES), ["big_keys"]);
    let finding = big.finding("big_keys");
    assert_eq!(
        (evidence(finding, "keys"), evidence(finding, "largest_at_least")),
        ("3".into(), "16.8 MB".into())
    );
    assert!(poll_once(&sizes("1=3,2K=5,4M=200")).is_clear("big_keys"));
    assert!(poll_once(&sizes("8=1").info("m1", "db0_distrib_lists_items", "16M=1")).is_clear("big_keys"));
    assert!(poll_once(&healthy()).not_applicable("big_keys").contains("Keysizes"));
}

#[test]
fn mixed_versions_are_listed() {
    let mixed = poll_once(&healthy().info("m1", "redis_version", "7.0.15"));
    assert_eq!(mixed.firing_of(&CODES), ["versions_mixed"]);
    assert_eq!(
        mixed.finding("versions_mixed").summary,
        "2 server versions in one cluster: redis 7.0.15 on 10.0.0.1:6379, redis 7.2.6 on 5 nodes."
    );
    let plan = "redis-cluster-exporter plan restart --below-version 7.2.6 10.0.0.1:6379";
    assert_eq!(commands(&mixed, "versions_mixed"), [plan]);
    let valkey = poll_once(&healthy().info("m1", "valkey_version", "8.1.1"));
    assert_eq!(valkey.finding("versions_mixed").situation, "redis_and_valkey");
    let silent = change_all(healthy(), Cluster::hide);
    assert_eq!(poll_once(&silent).unknown("versions_mixed"), "no node replies");
}

/// A healthy cluster in which the clock of `m2` is ahead by this many milliseconds.
fn with_clock_ahead(millis: u64) -> Cluster {
    healthy().clock_ahead("m2", Duration::from_millis(millis))
}

/// Makes the whole query of `m2` take a second.
fn delay_replies(name: &str, snapshot: &mut NodeSnapshot) {
    if name == "m2" {
        snapshot.duration = Duration::from_secs(1);
        let clock = snapshot.clock_reading.as_mut().unwrap();
        clock.received = clock.sent.plus(snapshot.duration);
    }
}

#[test]
fn clock_difference_beyond_the_round_trip_time_is_reported() {
    let skewed = poll_once(&with_clock_ahead(1500));
    assert_eq!(skewed.firing_of(&CODES), ["clock_skew"]);
    let finding = skewed.finding("clock_skew");
    assert_eq!(evidence(finding, "ahead"), "10.0.0.2:6379");
    assert_eq!(
        commands(&skewed, "clock_skew")[0],
        "timeout 5 redis-cli -h 10.0.0.5 -p 6379 -e CLUSTER FAILOVER"
    );
    assert!(steps(&skewed, "clock_skew")[1].text.contains("of `10.0.0.2:6379`"), "the others agree");
    assert!(poll_once(&with_clock_ahead(900)).is_clear("clock_skew"));
    // The reply took a second, in which the clock may have been read at any time.
    assert!(PollSequence::default().poll_with(&with_clock_ahead(1500), delay_replies).is_clear("clock_skew"));
}

#[test]
fn clock_difference_from_a_fast_reply_is_kept_during_slow_ones() {
    let mut watch = PollSequence::default();
    watch.poll(&with_clock_ahead(1500));
    let slow = watch.poll_with(&with_clock_ahead(1500), delay_replies);
    assert_eq!(slow.firing_of(&CODES), ["clock_skew"]);
    assert!(watch.poll(&with_clock_ahead(0)).is_clear("clock_skew"), "the clock was corrected");
}

/// Removes the time from INFO of all nodes.
fn without_time_in_info(cluster: Cluster) -> Cluster {
    change_all(cluster, |cluster, name| cluster.info(name, "server_time_usec", "?"))
}

#[test]
fn clock_is_read_from_time_when_info_has_none() {
    assert_eq!(poll_once(&without_time_in_info(with_clock_ahead(1500))).firing_of(&CODES), ["clock_skew"]);
    let refused = change_all(without_time_in_info(with_clock_ahead(1500)), |c, name| {
        c.refuse(name, CommandId::Time, "NOPERM no permissions")
    });
    assert!(poll_once(&refused).unknown("clock_skew").contains("0 nodes"));
}

#[test]
fn old_reply_to_time_is_not_a_clock_difference() {
    let mut watch = PollSequence::default();
    let first = watch.poll(&without_time_in_info(healthy()));
    let m2 = first.0.view.member(healthy().id("m2")).unwrap();
    let clock = m2.snapshot.as_ref().unwrap().clock_reading.clone();
    // The reply from five seconds ago must not count as a clock that is five seconds behind.
    let then = watch.poll_with(&without_time_in_info(healthy()), |name, snapshot| {
        if name == "m2" {
            snapshot.clock_reading = clock.clone();
        }
    });
    assert!(then.is_clear("clock_skew"));
}

#[test]
fn expiring_certificate_is_reported() {
    let ends = |days: u64| {
        move |_: &str, snapshot: &mut NodeSnapshot| {
            snapshot.certificate_expiry.server = Some(WallTime(START.0 + days * DAY));
        }
    };
    let soon = PollSequence::default().poll_with(&healthy(), |name, snapshot| {
        ends(if name == "m1" { 3 } else { 300 })(name, snapshot);
    });
    assert_eq!(soon.firing_of(&CODES), ["cert_expiring"]);
    assert_eq!(evidence(soon.finding("cert_expiring"), "remaining"), "3.0 d");
    assert!(
        commands(&soon, "cert_expiring")[2].starts_with("timeout 10 openssl s_client -connect 10.0.0.1:6379")
    );
    assert!(PollSequence::default().poll_with(&healthy(), ends(15)).is_clear("cert_expiring"));
    let own = PollSequence::default().poll_with(&healthy(), |_, snapshot| {
        snapshot.certificate_expiry.exporter = Some(WallTime(START.0 + DAY));
    });
    assert_eq!(own.firing_of(&CODES), ["cert_expiring"]);
    assert!(
        own.finding("cert_expiring").summary.starts_with("Certificate of the exporter expires in 24.0 h")
    );
    assert!(commands(&own, "cert_expiring").is_empty());
    let client_certificate = |rest: &str, serial: &str| {
        let cluster = healthy().info("m1", "tls_client_cert_expires_in_seconds", rest);
        poll_once(&cluster.info("m1", "tls_client_cert_serial", serial))
    };
    assert_eq!(
        evidence(client_certificate("3600", "01A2").finding("cert_expiring"), "certificate"),
        "client"
    );
    assert!(client_certificate("0", "none").is_clear("cert_expiring"));
    let mute = change_all(healthy(), |c, name| c.info(name, "listener1", "name=tls,bind=*,port=6380"));
    assert!(poll_once(&mute).unknown("cert_expiring").contains("certificate"));
}

#[test]
fn uneven_slots_are_compared_with_the_mean() {
    let uneven = poll_once(&healthy().assign("m1", 5461..=7000));
    assert_eq!(uneven.firing_of(&CODES), ["slots_imbalanced"]);
    assert_eq!(evidence(uneven.finding("slots_imbalanced"), "above_mean"), "0.28");
    assert!(poll_once(&healthy().assign("m1", 5461..=6200).join("m4")).is_clear("slots_imbalanced"));
    assert!(poll_once(&healthy().hide("m1").hide("m2")).unknown("slots_imbalanced").contains("voting"));
}

#[test]
fn overloaded_shard_is_reported_with_its_load() {
    let loads = |bytes: &str, keys: &str| {
        change_all(healthy(), |c, name| {
            let c = c.info(name, "used_memory", "500000000");
            c.info(name, "used_memory_dataset", "200000000").info(name, "db0", "keys=200000")
        })
        .info("m2", "used_memory_dataset", bytes)
        .info("m2", "db0", &format!("keys={keys},expires=0"))
    };
    let hot = PollSequence::default().poll_with(&loads("400000000", "600000"), |_, snapshot| {
        snapshot.slot_stats = Ok(vec![SlotStat {
            slot: 6000,
            keys: 90_000,
            cpu_micros: None,
            network_bytes: None,
            memory_bytes: None,
        }]);
    });
    assert_eq!(hot.firing_of(&CODES), ["load_imbalanced"]);
    let finding = hot.finding("load_imbalanced");
    assert!(
        finding.summary.contains("memory 400.0 MB (50 % above") && finding.summary.contains("keys 600000")
    );
    assert_eq!(evidence(finding, "hottest_slots"), "6000: keys: 90000", "as in 0.3.0");
    assert_eq!(evidence(finding, "slots_with_most_keys"), "6000: 90000");
    let plan = "redis-cluster-exporter plan rebalance --by keys 10.0.0.2:6379";
    assert_eq!(commands(&hot, "load_imbalanced").last().unwrap(), plan);
    assert!(poll_once(&loads("220000000", "200000")).is_clear_so_far("load_imbalanced"));
    // Not in an idle cluster.
    assert!(poll_once(&healthy().info("m2", "db0", "keys=90000")).is_clear_so_far("load_imbalanced"));
    assert!(poll_once(&loads("400000000", "1").hide("m1")).unknown("load_imbalanced").contains("2 of 3"));
    let commands = |count: &str| healthy().info("m3", "total_commands_processed", count);
    let busy = poll_twice(&commands("0"), &commands("50000"));
    assert!(busy.finding("load_imbalanced").summary.contains("commands 9999.0/s"));
    let mut watch = PollSequence::default();
    watch.poll_with(&commands("0"), |_, _| ());
    let swept = watch.poll_with(&commands("50000"), |_, snapshot| snapshot.exporter_commands = 49_000);
    assert!(swept.is_clear_so_far("load_imbalanced"), "the exporter's own commands do not count");
}

#[test]
fn hot_slots_are_named_and_hot_keys_only_in_the_evidence() {
    let commands = |count: &str| healthy().info("m3", "total_commands_processed", count);
    let mut watch = PollSequence::default();
    watch.poll(&commands("0"));
    let hot_slot =
        HotSlot { slot: 12_000, keys: 7, cpu_ratio: Some(0.4), network_bytes_per_second: Some(5e6) };
    watch.history.hot_slots.insert(Target::Tcp(healthy().address("m3")), vec![hot_slot]);
    let busy = watch.poll_with(&commands("50000"), |name, snapshot| {
        let load = KeyLoad::CpuRatio(if name == "m3" { 0.3 } else { 0.0 });
        snapshot.hot_keys = Ok(vec![HotKey { name: "secret:key".to_owned(), load }]);
    });
    let finding = busy.finding("load_imbalanced");
    assert!(finding.summary.ends_with("Its busiest slots: 12000."), "{}", finding.summary);
    assert_eq!(evidence(finding, "hottest_slots"), "12000: cpu: 40 %, network: 5.0 MB/s, keys: 7");
    assert_eq!(evidence(finding, "hottest_keys"), "secret:key: 30 % of CPU time");
    // The event log has the summary, and so have logs and notifications.
    assert!(!finding.summary.contains("secret"));
    let now = Now { monotonic: busy.0.view.polled_at, wall_clock: busy.0.view.wall_clock };
    let metrics = metrics::encode(&[busy.0.into()], now, ExpositionFormat::PrometheusText);
    assert!(metrics.contains("load_imbalanced") && !metrics.contains("secret"));
}

#[test]
fn host_or_zone_whose_loss_costs_slots_or_quorum_is_reported() {
    let at = |cluster: Cluster, name: &str, host: &str| {
        let host = host.to_owned();
        cluster.everywhere(name, move |row| {
            let address = row.address.as_mut().unwrap();
            address.host = Arc::from(host.as_str());
        })
    };
    let port = |cluster: Cluster, name: &str| {
        cluster.everywhere(name, |row| row.address.as_mut().unwrap().port = 6380)
    };
    let shared = poll_once(&port(at(healthy(), "r1", "10.0.0.1"), "r1"));
    assert_eq!(shared.firing_of(&CODES), ["failure_domain_risk"]);
    let finding = shared.finding("failure_domain_risk");
    assert_eq!(
        (evidence(finding, "place"), evidence(finding, "slots_lost")),
        ("10.0.0.1".into(), "0-5460".into())
    );
    let replica = |primary: &str| {
        let add = "timeout 300 redis-cli --cluster add-node NEW_HOST:NEW_PORT 10.0.0.1:6379 --cluster-slave --cluster-master-id";
        format!("{add} {}", healthy().id(primary))
    };
    assert_eq!(commands(&shared, "failure_domain_risk"), [replica("m1")]);
    let quorum = port(at(healthy(), "m2", "10.0.0.1"), "m2");
    let checked = poll_once(&quorum);
    assert_eq!(evidence(checked.finding("failure_domain_risk"), "quorum_lost"), "yes");
    let [failover, _proof] = &commands(&checked, "failure_domain_risk")[..] else {
        panic!("one of the two is enough")
    };
    assert_eq!(failover, "timeout 5 redis-cli -h 10.0.0.4 -p 6379 -e CLUSTER FAILOVER");
    // With two hosts only, a failover would move the problem to the other one.
    let two = ["r1", "r2"].into_iter().zip(7001..).fold(quorum, |cluster, (name, port)| {
        let cluster = at(cluster, name, "10.0.0.3");
        cluster.everywhere(name, |row| row.address.as_mut().unwrap().port = port)
    });
    let commands = commands(&poll_once(&two), "failure_domain_risk");
    assert_eq!(commands, [replica("m1"), replica("m2")]);
    assert!(poll_once(&port(at(healthy(), "r2", "10.0.0.1"), "r2")).is_clear("failure_domain_risk"));

    let zones = |of: fn(&str) -> &str| {
        change_all(healthy(), move |c, name| c.info(name, "availability_zone", of(name)))
    };
    let bad = poll_once(&zones(|name| if name.ends_with('1') { "a" } else { "b" }));
    let places: Vec<String> = bad
        .check_state("failure_domain_risk")
        .findings()
        .iter()
        .map(|finding| evidence(finding, "place"))
        .collect();
    assert_eq!(places, ["a", "b"]);
    let good = zones(|name| match name {
        "m1" | "r3" => "a",
        "m2" | "r1" => "b",
        _ => "c",
    });
    assert!(poll_once(&good).is_clear("failure_domain_risk"));
    assert!(poll_once(&zones(|_| "a")).is_clear("failure_domain_risk"));
    let loopback = healthy().names().into_iter().fold(healthy(), |c, name| at(c, &name, "127.0.0.1"));
    assert!(poll_once(&loopback).is_clear("failure_domain_risk"));
    assert!(poll_once(&healthy().hide("m1").hide("m2")).unknown("failure_domain_risk").contains("voting"));
}

/// The exporter started with a clock that was a day behind, which has been corrected since.
#[test]
fn times_from_servers_and_certificates_are_compared_with_the_corrected_wall_clock() {
    let tomorrow = |cluster: Cluster| {
        change_all(cluster, |cluster, name| cluster.clock_ahead(name, Duration::from_secs(86400)))
    };
    let mut watch = PollSequence { wall: WallClock::ahead_by(DAY as i64), ..PollSequence::default() };
    let judged = watch.poll_with(&tomorrow(healthy()), |_, snapshot| {
        snapshot.certificate_expiry.server = Some(WallTime(START.0 + 4 * DAY));
    });
    assert_eq!(judged.firing_of(&CODES), ["cert_expiring"]);
    let finding = &judged.findings("cert_expiring")[0];
    assert_eq!(evidence(finding, "remaining"), "3.0 d");
    assert_eq!(evidence(finding, "ends"), format!("{:.3}", (START.0 + 4 * DAY) as f64 / 1e6));

    let moving = tomorrow(healthy()).server(Server::Valkey9).atomic("m1", "m2", 0..=199, "snapshotting");
    let begun = |minutes: u64| {
        move |_: &str, snapshot: &mut NodeSnapshot| {
            for entry in snapshot.migration_log.iter_mut().flatten() {
                entry.requested_at = Some(WallTime(START.0 + DAY - minutes * 60_000_000));
                entry.updated_at = Some(WallTime(START.0 + DAY));
            }
        }
    };
    let wall = watch.wall;
    let watch = || PollSequence { wall, ..PollSequence::default() };
    assert_eq!(watch().poll_with(&moving, begun(3)).firing_of(&CODES), [""; 0]);
    let slow = watch().poll_with(&moving, begun(7));
    assert_eq!(slow.firing_of(&CODES), ["migration_slow"]);
    assert_eq!(evidence(slow.finding("migration_slow"), "open_for"), "7 min");
    assert_eq!(slow.finding("migration_slow").situation, "atomic");
}

#[test]
fn change_of_the_wall_clock_causes_no_finding() {
    let mut watch = PollSequence::default();
    watch.poll(&healthy());
    for ahead in [60_000_000, DAY as i64, -3_600_000_000] {
        watch.wall = WallClock::ahead_by(ahead);
        assert_eq!(watch.poll(&healthy()).firing(), [""; 0], "{ahead}");
    }
}
