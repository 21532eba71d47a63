//! A shard without any live node is named before lesser losses, in findings and in the messages of their alerts.

use rce_cluster::model::cluster_nodes::FailureFlag::Pfail;

use super::{Zones, failed_earlier};
use crate::checks::polls::poll_twice;
use crate::checks::timeline::failed;
use common::scenario::{CheckedPoll, analyze};
use common::simulated_cluster::Cluster;

const NO_LIVE_NODE: &str = "no live node";

/// These nodes are silent, and too few primaries are left to flag them as FAIL.
fn lose_with_quorum(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = cluster.black_hole(name).seen_by_all(name, Pfail);
    }
    cluster
}

fn lose(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = failed(cluster, name);
    }
    cluster
}

/// Lets a fault last until the alerts of all P1 findings are due.
fn wait_for_pages(zones: &mut Zones, cluster: &Cluster) -> CheckedPoll {
    zones.poll(cluster, 2);
    zones.wait(cluster, 40).pop().unwrap()
}

/// The headline of the notification about the alerts of a check.
fn read_page<'a>(checked: &'a CheckedPoll, code: &str) -> &'a str {
    let due = checked.0.alerts.iter().filter(|alert| alert.is_due && alert.check == code);
    let mut messages = due.filter_map(|alert| alert.message.as_deref());
    &messages.find(|message| message.is_worst).unwrap().headline
}

#[test]
fn dead_shard_comes_before_the_lost_quorum() {
    let mut zones = Zones::new(3);
    let crashed = lose_with_quorum(zones.healthy.clone(), &["m1", "r1", "m2", "r3"]);

    let checked = wait_for_pages(&mut zones, &crashed);

    let headline = "The shard of 10.0.0.1:6379 has no live node, and the quorum is lost.";
    assert_eq!(read_page(&checked, "quorum_lost"), headline);
    for poll in [&checked, &analyze(&crashed)] {
        let finding = poll.finding("quorum_lost");
        assert_eq!(finding.headline, headline);
        assert!(finding.details.contains("4 of 6 nodes"), "{}", finding.summary());
    }
}

#[test]
fn many_dead_shards_are_counted_and_the_first_ones_named() {
    let mut zones = Zones::new(7);
    let crashed =
        lose_with_quorum(zones.healthy.clone(), &["m1", "r1", "m2", "r2", "m3", "r3", "m4", "r4", "m5"]);

    let checked = wait_for_pages(&mut zones, &crashed);

    assert_eq!(read_page(&checked, "quorum_lost"), "4 shards have no live node, and the quorum is lost.");
    let details = &checked.finding("quorum_lost").details;
    let primaries = "Their primaries are 10.0.0.1:6379, 10.0.0.2:6379, 10.0.0.3:6379 and 1 more.";
    assert!(details.starts_with(primaries), "{details}");
}

#[test]
fn lost_quorum_names_a_shard_that_died_earlier() {
    let mut zones = Zones::new(3);
    let before = failed_earlier(failed_earlier(zones.healthy.clone(), "m1"), "r1");
    zones.poll(&before, 4);

    let checked = wait_for_pages(&mut zones, &lose_with_quorum(before, &["m2"]));

    assert!(read_page(&checked, "quorum_lost").starts_with("The shard of 10.0.0.1:6379 has no live node"));
    assert!(checked.finding("quorum_lost").summary().contains("1 of 3 voting primaries"));
}

#[test]
fn dead_shard_comes_first_in_a_group_that_leaves_the_quorum() {
    let mut zones = Zones::new(6);
    let crashed = lose(zones.healthy.clone(), &["m1", "m4", "r4", "r5"]);

    let checked = wait_for_pages(&mut zones, &crashed);

    assert_eq!(
        read_page(&checked, "slots_uncovered"),
        "The shard of 10.0.0.4:6379 has no live node, and 33 % of the slots are uncovered."
    );
}

#[test]
fn dead_shard_comes_before_a_larger_shard_that_has_a_replica() {
    let mut zones = Zones::new(6);
    let before = failed_earlier(zones.healthy.clone().assign("m1", 0..=4000), "m1");
    zones.poll(&before, 4);

    let checked = wait_for_pages(&mut zones, &lose(before, &["m4", "r4"]));

    assert_eq!(
        read_page(&checked, "slots_uncovered"),
        "10.0.0.4:6379 is down, and its shard has no live node: 17 % of the slots are uncovered."
    );
}

#[test]
fn split_brain_stays_first_and_is_followed_by_the_dead_shard() {
    let cut = lose(Zones::new(6).cut_zone(), &["m3", "r3"]);

    let checked = poll_twice(&cut, &cut);

    let finding = &checked.findings("split_brain")[0];
    assert!(finding.headline.starts_with("Split brain in 2 shards"), "{}", finding.summary());
    assert!(
        finding.details.starts_with("The shard of 10.0.0.3:6379 has no live node."),
        "{}",
        finding.summary()
    );
}

#[test]
fn shard_is_not_dead_while_a_node_loads_refuses_the_exporter_or_is_seen_by_its_peers() {
    let healthy = Cluster::healthy(3, 1);
    let with_live_replica =
        [healthy.clone(), healthy.clone().loading("r1"), healthy.clone().lock_out("r1"), healthy.hide("r1")];

    for cluster in with_live_replica {
        let without_quorum = analyze(&lose_with_quorum(cluster.clone(), &["m1", "m2"]));
        let uncovered = analyze(&failed(cluster, "m1"));

        for finding in [without_quorum.finding("quorum_lost"), uncovered.finding("slots_uncovered")] {
            assert!(!finding.summary().contains(NO_LIVE_NODE), "{}", finding.summary());
        }
    }
}
