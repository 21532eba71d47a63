//! Shards with too many or too few slots.

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{healthy, poll_once};
use crate::checks::timeline::{Timeline, failed};
use common::scenario::evidence;
use common::simulated_cluster::Server;

#[test]
fn uneven_slots_are_compared_with_the_mean() {
    let uneven = poll_once(&healthy().assign("m1", 5461..=7000));
    assert_eq!(uneven.firing_of(&SETUP_CHECKS), ["slots_imbalanced"]);
    assert_eq!(evidence(uneven.finding("slots_imbalanced"), "above_mean"), "0.28");

    assert!(poll_once(&healthy().assign("m1", 5461..=6200).join("m4")).is_clear("slots_imbalanced"));
    assert!(poll_once(&healthy().hide("m1").hide("m2")).unknown("slots_imbalanced").contains("voting"));
}

#[test]
fn rebalance_waits_for_an_absent_node() {
    let uneven = healthy().assign("m1", 5461..=7000);
    poll_once(&uneven).assert_steps("slots_imbalanced", &["Print a plan"]);

    poll_once(&failed(uneven, "r3")).assert_steps(
        "slots_imbalanced",
        &["Bring back `10.0.0.6:6379` before you move slots", "Print a plan"],
    );
}

#[test]
fn scale_out_is_no_imbalance_until_it_has_ended_with_one() {
    let with_slots = |last| healthy().join("m4").assign("m4", 0..=last);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy().join("m4"), 1);

    for last in [0, 100, 200] {
        assert!(timeline.poll(&with_slots(last), 3).is_clear("slots_imbalanced"), "{last}");
    }
    assert!(timeline.poll(&with_slots(200).open_slot(201, "m1", "m4"), 8).is_clear("slots_imbalanced"));
    assert!(timeline.poll(&with_slots(201), 7).is_clear("slots_imbalanced"));

    assert_eq!(timeline.poll(&with_slots(201), 1).firing_of(&SETUP_CHECKS), ["slots_imbalanced"]);
}

#[test]
fn atomic_migration_excuses_an_imbalance_but_a_failover_does_not() {
    let uneven = healthy().server(Server::Valkey9).assign("m1", 5461..=7000);
    let mut timeline = Timeline::new();

    let migrating = uneven.clone().atomic("m1", "m2", 5461..=7000, "snapshotting");
    assert!(timeline.poll(&migrating, 2).is_clear("slots_imbalanced"));

    assert_eq!(timeline.poll(&uneven.promote("r1"), 1).findings("slots_imbalanced").len(), 1);
}
