//! Keys in slots that their node does not own.

use rce_cluster::model::node_snapshot::{KeyCount, NodeSnapshot};
use rce_cluster::model::slots::SlotSet;

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{PollSequence, healthy, poll_once};
use crate::checks::timeline::failed;
use common::scenario::{CheckedPoll, commands, evidence};
use common::simulated_cluster::{Cluster, Link};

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

    assert_eq!(alone.firing_of(&SETUP_CHECKS), ["orphaned_keys"]);
    let finding = alone.finding("orphaned_keys");
    assert_eq!(evidence(finding, "keys"), "40");
    assert_eq!(evidence(finding, "found_in"), "6000");
    assert_eq!(finding.situation, "another_node_owns_the_slots");

    let move_orphans = ["redis-cluster-exporter repair move-orphans 10.0.0.1:6379"];
    alone.assert_steps("orphaned_keys", &["Save the keys of `10.0.0.1:6379` to a file", "Decide whether"]);
    assert_eq!(alone.shown_commands("orphaned_keys")[1..], move_orphans);

    let loaded = cluster.clone().info("m1", "rdb_last_load_keys_loaded", "140");
    PollSequence::default()
        .poll_with(&loaded, counted(140))
        .assert_steps("orphaned_keys", &["Save the keys", "Decide whether"]);

    assert_eq!(poll_once(&cluster).unknown("orphaned_keys"), "no node's keys have been counted yet");

    let mut watch = PollSequence::default();
    watch.poll_with(&cluster, counted(100));
    assert!(watch.poll_with(&cluster, counted(140)).unknown("orphaned_keys").contains("confirm"));
    assert_eq!(watch.poll_with(&cluster, counted(139)).firing_of(&SETUP_CHECKS), ["orphaned_keys"]);
    assert!(watch.poll_with(&cluster, counted(100)).is_clear("orphaned_keys"));

    let databases = cluster.clone().info("m2", "db1", "keys=7,expires=0");
    let uncounted = watch.poll_with(&databases, counted(100));
    assert!(uncounted.unknown("orphaned_keys").contains("outside the first database"));

    // If slots changed during the count, total and counts per slot do not match.
    let counted_up_to = |last: u16| {
        move |name: &str, snapshot: &mut NodeSnapshot| {
            let slots: SlotSet = [(0, last)].into_iter().collect();
            if name == "m1" {
                snapshot.full_key_count =
                    Ok(KeyCount { total_keys: 140, slots, keys_by_slot: vec![(0, 100)] });
            }
        }
    };

    for moved in [5459, 5461] {
        let checked = PollSequence::default().poll_with(&cluster, counted_up_to(moved));
        assert_eq!(checked.unknown("orphaned_keys"), "no node's keys have been counted yet");
    }

    let hidden = PollSequence::default().poll_with(&cluster, counted_up_to(5460));
    assert_eq!(hidden.firing_of(&SETUP_CHECKS), ["orphaned_keys"]);
    assert_eq!(hidden.shown_commands("orphaned_keys")[1..], move_orphans);

    // Keys in a slot without an owner are reported after one count, and `slots_uncovered` shows which node has them.
    let lost = healthy().unassign(400..=400).key_count("m1", 400, 40);
    let checked = poll_once(&lost);

    assert_eq!(checked.firing_of(&SETUP_CHECKS), ["orphaned_keys"]);
    let finding = checked.finding("orphaned_keys");
    assert_eq!(evidence(finding, "keys"), "40");
    assert_eq!(evidence(finding, "found_in"), "400");
    let uncovered = checked.finding("slots_uncovered");
    assert_eq!(evidence(uncovered, "keys_held_by"), format!("{}: 40", lost.address("m1")));
    assert_eq!(
        commands(&checked, "orphaned_keys"),
        ["redis-cluster-exporter repair assign 400 --to 10.0.0.1:6379 --yes"]
    );

    let kept = healthy().key_count("m1", 400, 40);
    assert_eq!(poll_once(&kept).firing_of(&SETUP_CHECKS), [""; 0]);

    // Keys are not orphaned while their slot is being imported.
    let importing = cluster.open_slot(6000, "m2", "m1");
    assert!(PollSequence::default().poll_with(&importing, counted(140)).is_clear("orphaned_keys"));
}

#[test]
fn slots_without_owner_are_given_to_one_node_only() {
    let lost = healthy().unassign(400..=400).key_count("m1", 400, 40);
    let contested = poll_once(&lost.clone().key_count("m2", 400, 41));
    assert_eq!(
        commands(&contested, "orphaned_keys"),
        ["redis-cluster-exporter repair assign 400 --to 10.0.0.2:6379 --yes"]
    );

    // Another owner may come back, and one of the two would delete its keys.
    let claimed = lost.noaddr("m3").told("r3", "m3", |row| row.slots.insert(400));
    assert!(poll_once(&claimed).findings("orphaned_keys").is_empty());
}

/// Polls with a count of the keys of `node`, which has `orphans` keys in a slot of the second primary.
fn count(polls: &mut PollSequence, cluster: &Cluster, node: &'static str, orphans: u64) -> CheckedPoll {
    polls.poll_with(cluster, move |name: &str, snapshot: &mut NodeSnapshot| {
        if name == node {
            let keys_by_slot = vec![(0, 100), (6000, orphans)];
            snapshot.full_key_count =
                Ok(KeyCount { total_keys: 100 + orphans, slots: SlotSet::all(), keys_by_slot });
        }
    })
}

/// Two counts have found 40 orphaned keys on the first primary.
fn confirm_orphans() -> PollSequence {
    let mut polls = PollSequence::default();
    count(&mut polls, &healthy(), "m1", 40);
    count(&mut polls, &healthy(), "m1", 40);
    polls
}

#[test]
fn keys_are_saved_but_not_moved_while_their_node_or_their_slot_is_not_ready() {
    let obstacles = [
        (failed(healthy(), "m1"), "Copy the data directory of `10.0.0.1:6379`"),
        (failed(healthy(), "m1").hang("m1"), "Copy the data directory of `10.0.0.1:6379`"),
        (failed(healthy(), "m2"), "Save the keys of `10.0.0.1:6379`"),
        (healthy().open_slot(6000, "m2", "m3"), "Save the keys of `10.0.0.1:6379`"),
    ];
    for (cluster, save) in obstacles {
        let checked = confirm_orphans().poll(&cluster);

        checked.assert_steps("orphaned_keys", &[save, "Read the alerts again"]);
    }
}

#[test]
fn replaced_primary_with_orphaned_keys_is_copied_before_it_starts() {
    let replaced = failed(healthy(), "m1").promote("r1").info("r1", "second_repl_offset", "1000001");

    let checked = confirm_orphans().poll(&replaced);

    checked.assert_steps("node_failed", &["Copy the data directory", "Start", "Decide whether"]);
}

#[test]
fn node_that_has_become_a_replica_is_saved_until_it_has_copied_its_primary() {
    let mut polls = confirm_orphans();
    let demoted = healthy().promote("r1");

    let waiting = polls.poll(&demoted.clone().link("m1", Link::Down { seconds: 3 }));
    assert_eq!(waiting.finding("orphaned_keys").situation, "node_has_become_a_replica");
    waiting.assert_steps(
        "orphaned_keys",
        &["Save `10.0.0.1:6379` to disk", "Copy the RDB file", "Decide whether"],
    );

    let linked = polls.poll(&demoted);
    assert!(linked.0.history.nodes_to_count.contains(&demoted.id("r1")));
    assert!(linked.unknown("orphaned_keys").contains("count"));

    let counted = count(&mut polls, &demoted, "r1", 40);
    counted.assert_steps("orphaned_keys", &["Save the keys of `10.0.0.4:6379`", "Decide whether"]);
    assert!(!counted.0.history.orphaned_keys.contains_key(&demoted.id("m1")));
}
