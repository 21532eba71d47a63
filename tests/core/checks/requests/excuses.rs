//! Loading, syncing and handovers are normal work until requests fail or wait.

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::errors::QueryError;

use super::traffic::Each::{self, Rejected};
use super::traffic::Traffic;
use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, with_keys};
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link};

const READS: [Each; 1] = [Each::Ok("get", 50.0)];

/// Lets the first replica request `count` handovers, ten seconds apart. Returns the cluster and the last poll.
fn request_handovers(timeline: &mut Timeline, count: u32) -> (Cluster, CheckedPoll) {
    let mut last = None;
    for requests in 0..=count {
        let cluster = healthy()
            .cluster_info("m1", "cluster_stats_messages_mfstart_received", &requests.to_string())
            .cluster_info("r1", "cluster_stats_messages_mfstart_sent", &requests.to_string());
        let checked = timeline.poll(&cluster, 2);
        last = Some((cluster, checked));
    }

    last.unwrap()
}

#[test]
fn three_handovers_that_change_no_role_are_reported_until_one_does() {
    assert_eq!(request_handovers(&mut Timeline::new(), 2).1.firing(), [""; 0]);

    let mut timeline = Timeline::new();
    let (cluster, checked) = request_handovers(&mut timeline, 3);
    assert_eq!(checked.firing(), vec!["slots_interrupted"]);
    assert_eq!(checked.is_due("slots_interrupted"), Some(true));
    assert!(checked.finding("slots_interrupted").summary().starts_with("3 manual failovers have timed out"));
    checked.assert_steps(
        "slots_interrupted",
        &["Stop the operator", "Look for that program", "Let the program continue"],
    );

    let patient = cluster.clone().setting("m1", "cluster-manual-failover-timeout", "60000");
    assert_eq!(timeline.poll(&patient, 1).findings("slots_interrupted"), []);
    assert!(timeline.poll(&cluster.promote("r1"), 1).is_clear("slots_interrupted"));
}

#[test]
fn replica_that_keeps_refusing_reads_is_a_p2() {
    for (code, cluster) in [
        ("LOADING", healthy().loading("r1")),
        ("MASTERDOWN", healthy().link("r1", Link::Syncing)),
        ("CLUSTERDOWN", healthy().cluster_info("r1", "cluster_state", "fail")),
    ] {
        let mut traffic = Traffic::with_past(&[]);
        traffic.node = "r1";
        traffic.poll(&READS, 6);
        traffic.cluster = cluster;

        assert_eq!(traffic.poll(&[], 7).findings("requests_failing"), [], "nobody reads");
        assert_eq!(traffic.poll(&[Rejected("get", code, 50.0)], 2).findings("requests_failing"), []);

        let checked = traffic.poll(&[Rejected("get", code, 50.0)], 5);

        assert_eq!(
            checked.firing_of(&["commands_refused", "requests_failing"]),
            ["requests_failing"],
            "{code}"
        );
        let summary = &checked.finding("requests_failing").summary();
        assert!(summary.contains(&format!("refuses 50 requests/s with {code}")));
    }
}

#[test]
fn scripts_that_end_between_the_polls_are_reported_by_their_errors() {
    let checked = Traffic::after(&READS, 6).poll(&[READS[0], Rejected("get", "BUSY", 20.0)], 7);
    assert_eq!(checked.finding("requests_failing").situation, "scripts_block_the_node");
}

#[test]
fn replica_that_loads_its_file_is_no_failed_primary() {
    let cluster = with_keys(healthy(), &["m1", "r1"], 1000);
    // Valkey replies to all commands of the exporter while it loads.
    for loading in [cluster.clone().loading("r1"), cluster.clone().info("r1", "loading", "1")] {
        let mut timeline = Timeline::new();
        timeline.poll(&cluster, 2);

        let checked =
            timeline.poll(&loading.info("r1", "role", "master").seen_by_all("r1", FailureFlag::Fail), 3);

        assert_eq!(checked.firing(), ["replicas_missing", "node_failed"]);
        let summary = &checked.finding("node_failed").summary();
        assert!(summary.starts_with("Failed replica"), "{summary}");
        assert!(summary.contains("is loading"), "{summary}");
        checked.assert_steps("node_failed", &["Wait until"]);
    }
}

#[test]
fn replica_that_cannot_be_queried_counts_only_if_its_primary_has_it_online() {
    let locked =
        healthy().silent("r1", QueryError::Auth("WRONGPASS invalid username-password pair".to_owned()));
    assert_eq!(Timeline::new().poll(&locked, 2).firing(), ["node_unreachable"]);

    let checked = Timeline::new().poll(&locked.link("r1", Link::NeverUp), 2);
    assert_eq!(checked.firing(), ["replicas_missing", "failover_not_ready", "node_unreachable"]);
    checked.assert_steps("replicas_missing", &["Stop any rolling restart", "Read in the log", "Go on"]);
}
