//! An exporter that starts with a state file goes on where the last one stopped, as far as the age of the file allows.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rce_analysis::history::{History, SavedState, StateError};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::SeedAddress;
use rce_cluster::model::event_log::Event;
use rce_cluster::model::time::WallClock;

use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, START};

const LOST: &str = "data_lost";
const HOUR: u64 = 3600;

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

fn kill_all() -> Cluster {
    let mut cluster = healthy();
    for name in cluster.names() {
        cluster = cluster.kill(&name);
    }
    cluster
}

fn emptied() -> Cluster {
    with_keys(restarted(healthy(), "m1", 0), &["r1"], 0)
}

/// An exporter that has seen a healthy cluster, and then this one in so many polls.
fn watching(cluster: &Cluster, polls: usize) -> Timeline {
    let mut timeline = Timeline::new();
    let target = Target::Tcp(healthy().address("m2"));
    timeline.analyzer.seeds = Some(vec![SeedAddress { target, was_member: false }]);

    timeline.poll(&healthy(), 2);
    timeline.poll(cluster, polls);
    timeline
}

fn list_events(checked: &CheckedPoll) -> Vec<Event> {
    checked.0.history.event_log.newest_first().into_iter().map(|logged| logged.event.clone()).collect()
}

fn since(checked: &CheckedPoll, code: &str) -> Vec<u64> {
    checked.open_findings(code).iter().map(|open| open.since.duration_since(START).as_secs()).collect()
}

#[test]
fn open_loss_stays_due_with_its_start_and_without_new_events() {
    let mut timeline = watching(&emptied(), 3);
    let before = timeline.poll(&emptied(), 1);

    timeline.restart(120);

    for _ in 0..5 {
        let after = timeline.poll(&emptied(), 1);
        assert_eq!(after.is_due(LOST), Some(true));
        assert_eq!(since(&after, LOST), vec![15]);
        assert_eq!(list_events(&after), list_events(&before));
    }

    assert_eq!(timeline.poll(&healthy().info("m1", "run_id", "restarted"), 15).is_due(LOST), Some(false));
}

#[test]
fn keys_that_were_lost_meanwhile_are_found_unless_the_state_is_too_old() {
    let promoted_empty = with_keys(healthy().kill("m1").promote("r1"), &["r1"], 0);
    for broken in [emptied(), promoted_empty] {
        for (absence, is_found) in [(30, true), (5 * HOUR, true), (7 * HOUR, false), (48 * HOUR, false)] {
            let mut timeline = watching(&healthy(), 1);
            timeline.restart(absence);

            assert_eq!(timeline.poll(&broken, 1).findings(LOST).len(), usize::from(is_found), "{absence}");
            let later = timeline.poll(&broken, 2);
            assert_eq!(later.is_due(LOST), Some(is_found), "{absence}");
            assert!(absence == 30 || later.is_clear("failover_happened"), "{absence}");
        }
    }
}

#[test]
fn hold_goes_on_without_the_time_away_and_begins_again_after_a_long_one() {
    let dead = failed(healthy(), "r1");
    // The hold is 60 s, of which 35 s have passed.
    for (absence, polls_until_due) in [(0, 5), (300, 5), (900, 13)] {
        let mut timeline = watching(&dead, 8);
        timeline.restart(absence);

        let mut due = None;
        for poll in 1..20 {
            let checked = timeline.poll(&dead, 1);
            if checked.is_due("node_failed") == Some(true) {
                due = Some(poll);
                break;
            }
        }

        assert_eq!(due, Some(polls_until_due), "{absence}");
    }
}

#[test]
fn stored_alert_whose_problem_is_over_is_neither_sent_again_nor_ended_at_once() {
    let mut timeline = watching(&failed(healthy(), "r1"), 14);
    timeline.restart(60);

    let mut decisions = Vec::new();
    for _ in 0..40 {
        decisions.push(timeline.poll(&healthy(), 1).is_due("node_failed"));
    }

    assert_eq!(decisions[0], None);
    assert_eq!(decisions[39], Some(false));
    assert!(!decisions.contains(&Some(true)));
}

#[test]
fn state_of_another_cluster_is_not_used() {
    let mut other = healthy();
    for name in other.names() {
        other = other.with_id(&name, healthy().renamed(7).id(&name));
    }

    for absence in [5, HOUR] {
        let mut timeline = watching(&emptied(), 4);
        timeline.restart(absence);

        let checked = timeline.poll(&with_keys(other.clone(), &["m1", "r1"], 0), 1);
        assert!(checked.findings(LOST).is_empty());
        assert!(checked.0.history.topology.changes.is_empty());
        assert!(list_events(&checked).iter().all(|event| !format!("{event:?}").contains(LOST)));
        assert_eq!(timeline.poll(&other, 3).firing(), [""; 0]);
    }
}

#[test]
fn nodes_and_names_of_shards_are_known_while_none_replies() {
    let mut timeline = watching(&healthy(), 1);
    let shards =
        |checked: CheckedPoll| Vec::from_iter(checked.0.view.members.iter().map(|node| node.shard.clone()));
    let before = shards(timeline.poll(&healthy(), 1));

    timeline.restart(60);
    let after = shards(timeline.poll(&kill_all(), 1));

    assert!(!before.is_empty());
    assert_eq!(after, before);
}

#[test]
fn state_waits_for_its_nodes_if_the_seeds_have_changed() {
    let old = [Target::Unix("/old".into())];
    let new = [Target::Unix("/new".into())];
    let mut timeline = watching(&healthy(), 1);
    let state = timeline.analyzer.history.to_state(&old).unwrap();

    timeline.analyzer.history =
        History::from_state(state, &new, START.plus(Duration::from_secs(timeline.seconds)));
    assert!(timeline.analyzer.history.last_view.is_none(), "the old addresses are not queried");

    timeline.poll(&kill_all(), 2);
    assert!(timeline.analyzer.history.to_state(&new).is_none(), "the file stays");
    timeline.poll(&emptied(), 1).finding(LOST);
}

#[test]
fn forecast_goes_on_after_a_restart() {
    let growing = |minute: u64| {
        let cluster =
            healthy().info("m1", "maxmemory", "1000000000").info("m1", "maxmemory_policy", "noeviction");
        cluster.info("m1", "used_memory", &((602 + 5 * minute) * 1_000_000).to_string())
    };
    let mut timeline = Timeline::new();
    for minute in 0..=30 {
        timeline.seconds = 60 * minute;
        timeline.poll(&growing(minute), 1);
    }

    timeline.restart(5);
    timeline.poll(&growing(30), 1).finding("full_within_hours");

    timeline.restart(100);
    timeline.poll(&growing(32), 1).finding("full_within_hours");
}

#[test]
fn nodes_of_a_cluster_that_merged_meanwhile_are_foreign() {
    let own = healthy();
    let merged = healthy().join("x");
    let other = |ids: BTreeSet<_>| vec![(Arc::from("other"), Arc::new(ids))];

    let mut timeline = Timeline::new();
    timeline.analyzer.others = other([merged.id("x")].into());
    timeline.poll(&own, 2);

    timeline.restart(30);
    timeline.analyzer.others.clear();
    timeline.poll(&merged, 1);

    timeline.analyzer.others = other(merged.names().iter().map(|name| merged.id(name)).collect());
    assert_eq!(timeline.poll(&merged, 1).finding("clusters_merged").situation, "joined_by_cluster_meet");
}

fn save(timeline: &Timeline) -> Vec<u8> {
    timeline.analyzer.history.to_state(&[]).unwrap().to_bytes().unwrap()
}

#[test]
fn times_follow_the_wall_clock_from_one_process_to_the_next() {
    let mut timeline = watching(&emptied(), 3);

    // In the new process the same wall time is a monotonic time that is 10 s earlier.
    let state = SavedState::from_bytes(&save(&timeline), WallClock::ahead_by(10_000_000)).unwrap();
    timeline.analyzer.history = History::from_state(state, &[], START.plus(Duration::from_secs(30)));

    assert_eq!(since(&timeline.poll(&emptied(), 1), LOST), [5]);
}

/// Restarts the exporter at once, with a wall clock that is behind by so many seconds.
fn restart_with_clock_behind(timeline: &mut Timeline, seconds: u64, seeds: &[Target]) {
    let file = timeline.analyzer.history.to_state(seeds).unwrap().to_bytes().unwrap();
    let state = SavedState::from_bytes(&file, WallClock::ahead_by(seconds as i64 * -1_000_000)).unwrap();
    timeline.analyzer.history =
        History::from_state(state, seeds, START.plus(Duration::from_secs(timeline.seconds)));
}

#[test]
fn open_loss_survives_a_restart_with_a_clock_that_is_behind() {
    for behind in [1, 5, 300, 1800, 7 * HOUR] {
        for seeds in [&[Target::Unix("/seed".into())][..], &[]] {
            let mut timeline = watching(&emptied(), 3);
            let before = timeline.poll(&emptied(), 1);

            restart_with_clock_behind(&mut timeline, behind, seeds);

            for _ in 0..3 {
                let after = timeline.poll(&emptied(), 1);
                assert_eq!(after.is_due(LOST), Some(true), "{behind}");
                assert_eq!(since(&after, LOST), vec![15], "{behind}");
                assert_eq!(list_events(&after), list_events(&before), "{behind}");
            }
        }
    }
}

#[test]
fn stored_numbers_of_keys_are_compared_unless_the_clock_is_hours_behind() {
    for (behind, is_found) in [(5, true), (1800, true), (7 * HOUR, false), (48 * HOUR, false)] {
        let mut timeline = watching(&healthy(), 1);
        restart_with_clock_behind(&mut timeline, behind, &[Target::Unix("/seed".into())]);
        assert_eq!(timeline.poll(&emptied(), 1).findings(LOST).len(), usize::from(is_found), "{behind}");
    }
}

#[test]
fn file_that_is_cut_off_changed_or_newer_is_refused() {
    let file = String::from_utf8(save(&watching(&emptied(), 3))).unwrap();
    let read = |text: &str| SavedState::from_bytes(text.as_bytes(), WallClock::default()).map(drop);
    assert_eq!(read(&file), Ok(()));

    for damaged in
        ["", "null", "password: secret", &file[..file.len() - 1], &file.replacen("16727", "96727", 1)]
    {
        assert!(
            matches!(read(damaged), Err(StateError::Damaged(why)) if !why.contains("secret")),
            "{damaged:.40}"
        );
    }

    assert_eq!(read(r#"{"version":2,"anything":[]}"#), Err(StateError::Newer(2)));
}
