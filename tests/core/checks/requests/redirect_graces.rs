//! Which changes of the topology give clients time to follow their redirects.

use crate::checks::polls::{healthy, poll_all};
use crate::checks::timeline::Timeline;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

const CHECK: &str = "redirect_storm";

/// Polls a node that begins to redirect many commands after the cluster has changed.
fn redirect_after(changed: &Cluster, name: &str) -> CheckedPoll {
    let mut polls = vec![healthy()];
    for poll in 0..10 {
        polls.push(changed.clone().info(name, "errorstat_MOVED", &format!("count={}", 9000 * poll)));
    }

    poll_all(&polls)
}

#[test]
fn clients_get_time_after_a_shard_has_lost_slots_or_changed_its_primary() {
    for changed in [healthy().assign("m2", 0..=99), healthy().promote("r1")] {
        for name in ["m1", "r1"] {
            assert!(redirect_after(&changed, name).is_clear(CHECK), "{name}");
        }
    }
}

#[test]
fn changes_of_other_shards_excuse_no_redirects() {
    let changes =
        [healthy().assign("m3", 6000..=6000), healthy().promote("r2"), healthy().join_replica("x1", "m3")];
    for changed in changes {
        for name in ["m1", "r1"] {
            assert_eq!(redirect_after(&changed, name).findings(CHECK).len(), 1, "{name}");
        }
    }
}

#[test]
fn clients_get_no_more_time_than_the_hold() {
    let changed = healthy().assign("m2", 0..=99);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 1);
    timeline.poll(&changed, 1);

    let mut findings = Vec::new();
    for poll in 1..70 {
        let redirecting = changed.clone().info("m1", "errorstat_MOVED", &format!("count={}", 9000 * poll));
        findings.push(timeline.poll(&redirecting, 1).findings(CHECK).len());
    }

    assert_eq!(findings[58], 0);
    assert_eq!(findings[68], 1);
}

#[test]
fn slots_that_a_shard_gains_excuse_no_redirects() {
    let checked = redirect_after(&healthy().assign("m1", 6000..=6000), "r1");

    assert_eq!(checked.finding(CHECK).situation, "reads_from_a_replica");
}
