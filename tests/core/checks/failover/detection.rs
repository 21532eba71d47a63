//! Which changes of the owner of slots are failovers.

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::polls::{on_all, poll_all};
use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::Cluster;

/// Old and new primary of the last failover, and the seconds without a live owner.
fn failover(checked: &CheckedPoll) -> (String, String, f64) {
    let last = checked.0.history.topology.failovers.last().unwrap();
    (last.old_primary.to_string(), last.new_primary.to_string(), last.uncovered_seconds)
}

fn count_failovers(checked: &CheckedPoll) -> u64 {
    checked.0.history.topology.totals.failovers
}

#[test]
fn failover_is_seen_when_the_old_primary_lost_its_slots_first() {
    let before = Cluster::healthy(3, 1);
    let after = before.clone().promote("r1");
    let m1 = before.address("m1").to_string();
    let r1 = before.address("r1").to_string();

    // In the poll of the failover the replica was queried before it, and the old primary after it.
    let halfway = after.clone().told("r1", "r1", |row| {
        row.primary = Some("m1".to_owned());
        row.slots = [(0, 0); 0].into_iter().collect();
    });
    let checked = poll_all(&[before.clone(), halfway, after.clone(), after.clone()]);
    assert_eq!(failover(&checked), (m1.clone(), r1.clone(), 0.0));
    assert_eq!(count_failovers(&checked), 1);

    // The exporter did not reach the new primary for a poll, or no node at all.
    let dark = on_all(before.clone(), Cluster::hide);
    for missed in [after.clone().hide("r1"), dark] {
        let checked = poll_all(&[before.clone(), missed, after.clone()]);
        assert_eq!(failover(&checked).1, r1);
        assert_eq!(count_failovers(&checked), 1);
    }

    // The old primary takes over again.
    let checked = poll_all(&[before.clone(), after.clone(), after.promote("m1")]);
    assert_eq!(failover(&checked), (r1, m1, 0.0));
    assert_eq!(count_failovers(&checked), 2);
}

#[test]
fn failover_is_seen_when_the_one_before_it_was_missed() {
    let before = Cluster::healthy(3, 2);
    let twice = before.clone().kill("m1").promote("r1_1").kill("r1_1").promote("r1_2");

    let checked = poll_all(&[before.clone(), twice]);

    let (old, new, _) = failover(&checked);
    assert_eq!(old, before.address("m1").to_string());
    assert_eq!(new, before.address("r1_2").to_string());
    assert_eq!(count_failovers(&checked), 1);
}

#[test]
fn slots_that_move_to_another_shard_are_no_failover() {
    let before = Cluster::healthy(3, 1);

    // A former replica of another shard gets the slots.
    let reset = before.clone().everywhere("r3", |row| row.primary = None);
    let moved = reset.clone().epoch("r3", 9).assign("r3", 0..=5460);

    assert_eq!(count_failovers(&poll_all(&[before.clone(), reset, moved])), 0);
    assert_eq!(count_failovers(&poll_all(&[before.clone(), before.assign("m2", 0..=5460)])), 0);
}

#[test]
fn gap_of_a_failover_begins_with_the_last_reply_of_the_old_primary() {
    let before = Cluster::healthy(3, 1);

    let find_gap = |polls: &[Cluster]| {
        let (_, _, uncovered_seconds) = failover(&poll_all(polls));
        uncovered_seconds
    };

    // No peer has flagged the node in any poll.
    let hung = before.clone().hang("m1");
    let after = hung.clone().promote("r1");
    let polls = [before.clone(), hung.clone(), hung.clone(), hung, after];
    assert_eq!(find_gap(&polls), 20.0);

    let busy = before.clone().busy("m1");
    let mut polls = vec![busy.clone(); 10];
    polls[0] = before.clone();
    polls[9] = busy.promote("r1");
    assert_eq!(find_gap(&polls), 45.0);

    // The old primary has already returned as a replica.
    let returned = before.clone().promote("r1");
    let polls = [before.clone(), before.clone().kill("m1"), before.clone().kill("m1"), returned.clone()];
    assert_eq!(find_gap(&polls), 15.0);

    // The old primary was restarted between two polls.
    let restarted = returned.info("m1", "run_id", "restarted").info("m1", "uptime_in_seconds", "2");
    let checked = poll_all(&[before.clone(), restarted]);
    let (_, _, uncovered_seconds) = failover(&checked);
    assert_eq!(uncovered_seconds, 5.0);
    let summary = &checked.finding("failover_happened").summary();
    assert!(summary.ends_with("no live owner for up to 5 s. Then 10.0.0.1:6379 restarted."), "{summary}");

    // Another shard without an owner does not count.
    let other = before.clone().kill("m2").seen_by_all("m2", FailureFlag::Fail);
    assert_eq!(find_gap(&[other.clone(), other.clone(), other.promote("r1")]), 0.0);
}

#[test]
fn dead_node_keeps_its_shard() {
    let before = Cluster::healthy(3, 1);
    let dead = before.clone().kill("m1").seen_by_all("m1", FailureFlag::Fail);
    let mut analyzer = Analyzer::new();
    analyzer.poll(&before);

    let first = analyzer.poll(&dead).finding("node_failed").subject.key();
    let after_failover = analyzer.poll(&dead.promote("r1")).finding("node_failed").subject.key();

    assert_eq!(after_failover, first);
}
