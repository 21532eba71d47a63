//! A check that leaves a problem to another check, or waits for a second poll, must not leave the problem unreported.

use crate::checks::polls::{healthy, poll_all, poll_once, poll_twice};
use common::simulated_cluster::{Cluster, Link};

const LINK: &str = "replica_link_down";

#[test]
fn link_to_a_primary_that_the_exporter_does_not_reach_is_reported_once_the_primary_replies() {
    let down = healthy().link("r1", Link::Down { seconds: 300 });
    let hidden = down.clone().hide("m1");

    assert_eq!(poll_twice(&hidden, &hidden).firing_of(&[LINK, "node_unreachable"]), ["node_unreachable"]);
    assert_eq!(poll_twice(&hidden, &down).findings(LINK).len(), 1);
}

#[test]
fn silent_primary_excuses_no_link_of_another_shard() {
    let checked = poll_once(&healthy().kill("m2").link("r1", Link::Down { seconds: 300 }));

    assert!(checked.finding(LINK).summary().contains("replica 10.0.0.4:6379"));
}

#[test]
fn ready_replica_hides_neither_the_link_nor_the_lag_of_another() {
    let codes = ["failover_not_ready", LINK, "replication_lag"];
    let down = Cluster::healthy(3, 2).link("r1_1", Link::Down { seconds: 300 });
    let behind = Cluster::healthy(3, 2).offset("m1", 13_000_000).offset("r1_2", 13_000_000);

    assert_eq!(poll_once(&down).firing_of(&codes), [LINK]);
    assert_eq!(poll_once(&behind).firing_of(&codes), ["replication_lag"]);
}

#[test]
fn second_replica_is_no_failover_candidate_unless_it_is_ready() {
    let one_down = Cluster::healthy(3, 2).link("r1_1", Link::Down { seconds: 300 });
    let other_barred = one_down.clone().everywhere("r1_2", |row| row.nofailover = true);

    assert!(poll_once(&one_down).is_clear("failover_not_ready"));
    assert_eq!(poll_once(&other_barred).findings("failover_not_ready").len(), 1);
}

#[test]
fn replica_may_follow_the_old_primary_for_one_poll_after_a_handover() {
    let before = Cluster::healthy(3, 2);
    let chained =
        before.clone().promote("r1_1").everywhere("r1_2", |row| row.primary = Some("m1".to_owned()));

    assert!(poll_twice(&before, &chained).is_clear("replica_orphaned"));
    assert_eq!(poll_all(&[before, chained.clone(), chained]).findings("replica_orphaned").len(), 1);
}
