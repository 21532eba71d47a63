//! A replica has taken over while it was cut off, and has then stopped replying. Its peers still list it as a replica, but it takes the
//! slots when it returns.

use rce_cluster::model::cluster_nodes::FailureFlag;

use super::former_owners::silence;
use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed, with_keys};
use common::scenario::{CheckedPoll, commands};
use common::simulated_cluster::Cluster;

const CHECK: &str = "node_failed";

fn filled() -> Cluster {
    with_keys(healthy(), &["m1", "r1"], 1000)
}

/// The first replica is cut off, and only its own node table shows that it owns the slots of its primary with this epoch.
fn take_over_alone(epoch: u64) -> Cluster {
    let cluster = filled().claims("r1", 0..=5460).told("r1", "r1", |row| row.epoch = epoch);
    cluster.split(&["r1"]).seen_by_all("r1", FailureFlag::Fail)
}

/// Watches the takeover, and returns the result after the winner has stopped replying.
fn lose_winner(lose: fn(Cluster, &str) -> Cluster) -> CheckedPoll {
    let mut timeline = Timeline::new();
    timeline.poll(&filled(), 1);
    timeline.poll(&take_over_alone(99), 2);
    timeline.poll(&lose(filled(), "r1"), 2)
}

#[test]
fn primary_is_saved_before_the_silent_winner_of_its_slots_returns() {
    let checked = lose_winner(silence);

    let steps = checked.shown_steps(CHECK);
    let save = steps.iter().position(|step| step.starts_with("Save the keys of `10.0.0.1:6379`"));
    let takeover = steps.iter().position(|step| step.contains("takes the slots of `10.0.0.1:6379`"));
    assert!(save.is_some() && save < takeover, "{steps:#?}");
    assert!(!steps.concat().contains("joins as a replica"), "{steps:#?}");
    assert!(!commands(&checked, CHECK).concat().contains("repair hold"), "{steps:#?}");
}

#[test]
fn stopped_winner_is_copied_and_replaced() {
    let checked = lose_winner(failed);

    let steps = checked.shown_steps(CHECK);
    assert!(steps[0].starts_with("Make sure that `10.0.0.4:6379` does not start again"), "{steps:#?}");
    assert!(steps[1].starts_with("Copy the data directory of `10.0.0.4:6379`"), "{steps:#?}");
    assert!(!steps.iter().any(|step| step.starts_with("Start `10.0.0.4:6379`")), "{steps:#?}");
    assert!(commands(&checked, CHECK).concat().contains("repair forget 10.0.0.4:6379"), "{steps:#?}");
}

#[test]
fn node_that_would_lose_the_slots_returns_as_a_replica() {
    let mut timeline = Timeline::new();
    timeline.poll(&filled(), 1);
    timeline.poll(&take_over_alone(0), 2);

    let checked = timeline.poll(&failed(filled(), "r1"), 2);

    assert!(checked.shown_steps(CHECK).concat().contains("It then joins as a replica."));
}

#[test]
fn claim_is_forgotten_when_the_node_replies_without_it() {
    let mut timeline = Timeline::new();
    timeline.poll(&filled(), 1);
    timeline.poll(&take_over_alone(99), 2);
    timeline.poll(&filled(), 2);

    let checked = timeline.poll(&failed(filled(), "r1"), 2);

    assert!(checked.shown_steps(CHECK).concat().contains("It then joins as a replica."));
}
