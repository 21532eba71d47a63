//! Which full syncs are expected, and which are a loop.

use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings};
use rce_cluster::model::finding::EvidenceValue;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{POLL, find_evidence, healthy, poll_all, poll_once, with_full_syncs};
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link, START};

#[test]
fn repeated_full_syncs_are_reported() {
    let checked = poll_all(&with_full_syncs(&[1, 2, 3, 4]));
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["resync_loop"]);
    let finding = checked.finding("resync_loop");
    assert_eq!(*find_evidence(finding, "full_resyncs"), EvidenceValue::Count(3));
    assert_eq!(*find_evidence(finding, "primary"), EvidenceValue::from("10.0.0.1:6379"));
    assert!(finding.subject.shard.is_some());
    assert!(finding.subject.nodes.is_empty());

    assert!(poll_all(&with_full_syncs(&[1, 2, 3, 3])).is_clear("resync_loop"), "two full syncs are fine");
    assert!(poll_all(&with_full_syncs(&[9, 1, 1])).is_clear("resync_loop"), "a restart");
    assert_eq!(
        poll_once(&healthy()).unknown("resync_loop"),
        "full syncs are counted from the second poll on"
    );

    let old = Duration::from_secs(1000);
    let mut polls = with_full_syncs(&[1, 2, 3, 4, 4]);
    polls[4] = polls[4].clone().later(old);
    let setup = AnalysisSettings { interval: POLL, ..AnalysisSettings::default() };
    let mut history = History::default();
    let mut last = None;

    for (poll, cluster) in (0..).zip(polls) {
        let pause = if poll == 4 { old } else { Duration::ZERO };
        let at = START.plus(POLL * poll + pause);
        last = Some(poll_result::analyze(&setup, &cluster.replies(), &mut history, at, POLL));
    }

    assert!(CheckedPoll(last.unwrap()).is_clear("resync_loop"), "older than the time window");
}

#[test]
fn rolling_restart_is_not_a_resync_loop() {
    let poll = |lives: [u32; 3], syncs: u64| {
        let mut cluster = Cluster::healthy(3, 3).info("m1", "sync_full", &syncs.to_string());
        for (copy, life) in (1..).zip(lives) {
            cluster = cluster.info(&format!("r1_{copy}"), "run_id", &format!("life{life}"));
        }
        cluster
    };

    let restarts = [poll([1, 1, 1], 3), poll([2, 1, 1], 4), poll([2, 2, 1], 5), poll([2, 2, 2], 6)];
    assert!(poll_all(&restarts).is_clear("resync_loop"));

    let crashes = [1, 2, 3, 4, 5].map(|life| poll([life, 1, 1], 2 + u64::from(life)));
    assert_eq!(poll_all(&crashes).firing_of(&NODE_CHECKS), ["resync_loop"], "the same replica each time");
}

#[test]
fn replica_disconnected_for_its_output_buffer_is_reported() {
    let poll = |syncs: u64, cut: u64| {
        let cluster = healthy().info("m1", "sync_full", &syncs.to_string());
        cluster.info("m1", "client_output_buffer_limit_disconnections", &cut.to_string())
    };

    let checked = poll_all(&[poll(1, 0), poll(1, 1), poll(2, 1), poll(2, 1)]);
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["resync_loop"]);
    let finding = checked.finding("resync_loop");
    assert_eq!(*find_evidence(finding, "cut_off_for_output_buffer"), EvidenceValue::Count(1));
    let cause =
        "within 15 min. That is because the primary disconnected a replica at its output buffer limit.";
    assert!(finding.summary().contains(cause), "{}", finding.summary());

    assert!(
        poll_all(&[poll(1, 0), poll(1, 5), poll(1, 9)]).is_clear("resync_loop"),
        "subscribers were disconnected"
    );

    let apart = poll_all(&[poll(1, 0), poll(1, 5), poll(1, 5), poll(1, 5), poll(2, 5)]);
    assert!(apart.is_clear("resync_loop"), "none of them was a replica");
}

/// The replicas with these names follow another primary.
fn follow(mut cluster: Cluster, replicas: &[&str], primary: &str) -> Cluster {
    for name in replicas {
        cluster = cluster.everywhere(name, |row| row.primary = Some(primary.to_owned()));
    }
    cluster
}

#[test]
fn full_syncs_after_a_change_of_primary_are_expected() {
    let all = ["r1_1", "r1_2", "r1_3"];
    let polls = |link: Link, counts: [u64; 5]| {
        let start = Cluster::healthy(3, 3);
        let mut there = follow(start.clone(), &all, "m2");
        for name in all {
            there = there.link(name, link).info(name, "master_replid", &"1".repeat(40));
        }
        let back = follow(start.clone(), &all, "m2");

        let count =
            |cluster: &Cluster, syncs: u64| cluster.clone().info("m2", "sync_full", &syncs.to_string());
        [
            count(&start, counts[0]),
            count(&start, counts[1]),
            count(&there, counts[2]),
            count(&back, counts[3]),
            count(&back, counts[4]),
        ]
    };

    let during = polls(Link::Syncing, [3, 3, 6, 6, 6]);
    assert!(poll_all(&during).is_clear("resync_loop"));

    let counted_first = polls(Link::Syncing, [3, 6, 6, 6, 6]);
    assert!(poll_all(&counted_first).is_clear("resync_loop"), "m2 replied later than the replicas");

    let counted_last = polls(Link::Up, [3, 3, 3, 6, 6]);
    assert!(poll_all(&counted_last).is_clear("resync_loop"), "the old link was still up");

    let again = polls(Link::Syncing, [3, 3, 6, 6, 9]);
    assert_eq!(poll_all(&again).findings("resync_loop").len(), 1, "a second sync of each");
}

#[test]
fn every_change_of_primary_explains_a_full_sync() {
    let all = ["r1_1", "r1_2", "r1_3"];
    let start = Cluster::healthy(3, 3);
    let poll = |primary: &str, syncs: u64| {
        follow(start.clone(), &all, primary).info("m2", "sync_full", &syncs.to_string())
    };
    let polls = [
        poll("m1", 3),
        poll("m2", 6),
        poll("m2", 6),
        poll("m1", 6),
        poll("m1", 6),
        poll("m2", 9),
        poll("m2", 9),
    ];

    assert!(poll_all(&polls).is_clear("resync_loop"));
}
