//! Shards with too many or too few slots.

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{healthy, poll_once};
use crate::checks::timeline::failed;
use crate::common::scenario::evidence;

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
