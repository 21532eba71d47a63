//! A node that has left the cluster takes no memory in the trackers.

use super::polls::healthy;
use super::timeline::Timeline;

#[test]
fn trackers_keep_no_state_for_a_departed_node() {
    let before = healthy().join_replica("x", "m1");
    let mut after = before.clone();
    for name in before.names() {
        after = after.forget(&name, "x");
    }
    after = after.kill("x");

    // A map by node id prints each of its keys before a colon.
    let key = format!("{}: ", before.id("x"));
    let count_states = |timeline: &Timeline| format!("{:?}", timeline.analyzer.history).matches(&key).count();

    let mut timeline = Timeline::new();
    timeline.poll(&before, 15);
    assert!(count_states(&timeline) > 10);

    timeline.poll(&after, 3);
    // Forgotten nodes are remembered for some minutes, in case they return.
    timeline.seconds += 3600;
    timeline.poll(&after, 3);

    assert_eq!(count_states(&timeline), 0);
}
