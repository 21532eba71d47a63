//! A remembered fact counts only with its age, and time that was not observed proves nothing.

use crate::checks::timeline::{Timeline, restarted, with_keys};
use common::simulated_cluster::Cluster;

fn refusing(errors: u64) -> Cluster {
    Cluster::healthy(3, 1).info("m1", "errorstat_NOREPLICAS", &format!("count={errors}"))
}

#[test]
fn finding_that_is_carried_for_a_silent_node_completes_no_hold_and_expires() {
    let mut timeline = Timeline::new();
    for errors in [0, 50, 100] {
        timeline.poll(&refusing(errors), 1);
    }

    for poll in 1..=40 {
        let checked = timeline.poll(&refusing(100).hide("m1"), 1);
        assert_eq!(checked.findings("commands_refused").len(), usize::from(poll <= 36), "{poll}");
        assert_ne!(checked.is_due("commands_refused"), Some(true), "{poll}");
    }
}

#[test]
fn problem_that_blocks_its_node_most_of_the_time_becomes_due() {
    let mut timeline = Timeline::new();
    let broken = Cluster::healthy(3, 1).info("m1", "rdb_last_bgsave_status", "err");

    let mut due = Vec::new();
    for _ in 0..17 {
        due.push(timeline.poll(&broken, 1).is_due("persistence_failing"));
        timeline.poll(&broken.clone().hang("m1"), 3);
    }

    assert_eq!(due.iter().position(|due| *due == Some(true)), Some(15), "5 min, in steps of 20 s");
    let checked = timeline.poll(&broken.hang("m1"), 20);
    assert_eq!(checked.is_due("persistence_failing"), Some(true), "it stays due");
}

#[test]
fn pause_of_the_exporter_completes_no_hold() {
    let mut timeline = Timeline::new();
    let broken = Cluster::healthy(3, 0).unassign(0..=9);
    timeline.poll(&broken, 2);
    timeline.seconds += 300;

    assert_eq!(timeline.poll(&broken, 1).is_due("slots_uncovered"), None);
    assert_eq!(timeline.poll(&broken, 2).is_due("slots_uncovered"), Some(true));
}

#[test]
fn keys_that_expired_during_a_restart_are_not_lost() {
    let before = Cluster::healthy(3, 0).info("m1", "db0", "keys=4000,expires=4000,avg_ttl=21600000");
    let after = restarted(Cluster::healthy(3, 0), "m1", 1000);

    for (field, expired, is_lost) in [
        ("rdb_last_load_keys_expired", "3000", false),
        ("expired_keys", "3000", false),
        ("rdb_last_load_keys_expired", "500", true),
        // Redis 6.2 does not report this field.
        ("rdb_last_load_keys_expired", "", false),
    ] {
        let mut timeline = Timeline::new();
        timeline.poll(&before, 2);
        let checked = timeline.poll(&after.clone().info("m1", field, expired), 2);

        assert_eq!(checked.is_clear("data_lost"), !is_lost, "{field} {expired}");
    }
}

#[test]
fn new_keys_that_expire_do_not_end_a_loss() {
    let mut timeline = Timeline::new();
    let emptied = restarted(Cluster::healthy(3, 0), "m1", 0);
    timeline.poll(&with_keys(Cluster::healthy(3, 0), &["m1"], 4000), 2);
    timeline.poll(&emptied, 1);

    timeline.poll(&emptied.info("m1", "expired_keys", "9000"), 1).finding("data_lost");
}
