//! Nodes that reply slowly, or wait for their disk.

use std::time::Duration;

use rce_cluster::commands::Replies;
use rce_cluster::model::finding::EvidenceValue;

use super::workload::Work::{Counter, Delayed};
use super::workload::with;
use super::{USUAL, Workload};
use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{find_evidence, healthy, poll_all_with, poll_once, poll_twice, setup};
use common::scenario::commands;
use common::simulated_cluster::Cluster;

#[test]
fn slow_node_is_reported() {
    let slow = |cluster: &Cluster, replies: &mut Vec<Replies>, name: &str, response| {
        let at = cluster.names().iter().position(|known| known == name).unwrap();
        replies[at].response_time = response;
    };
    let late = |millis| {
        poll_all_with(&setup(), &[healthy()], &move |cluster, replies| {
            slow(cluster, replies, "m3", Some(Duration::from_millis(millis)));
        })
    };

    let checked = late(1500);
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["node_slow"]);

    let finding = checked.finding("node_slow");
    assert_eq!(finding.summary(), "PING took 2 s on 10.0.0.3:6379, more than 1 s.");
    assert_eq!(*find_evidence(finding, "response"), EvidenceValue::Seconds(1.5));
    assert_eq!(*find_evidence(finding, "critical"), EvidenceValue::Flag(false));
    assert_eq!(*find_evidence(finding, "nodes_slow"), EvidenceValue::Count(1));
    assert_eq!(finding.situation, "node_is_slow");
    assert_eq!(commands(&checked, "node_slow"), ["timeout 10 redis-cli -h 10.0.0.3 -p 6379 SLOWLOG GET 10"]);

    let all_late = poll_all_with(&setup(), &[healthy()], &|_, replies| {
        for node in replies {
            node.response_time = Some(Duration::from_secs(2));
        }
    });
    assert!(!all_late.findings("node_slow").is_empty());
    assert!(all_late.findings("node_slow").iter().all(|finding| finding.situation == "most_nodes_are_slow"));

    assert_eq!(*find_evidence(late(5500).finding("node_slow"), "critical"), EvidenceValue::Flag(true));
    assert!(late(900).is_clear("node_slow"));
    assert!(poll_once(&healthy().hang("m3")).is_clear("node_slow"), "it does not reply at all");

    let mute = |cluster: &Cluster, replies: &mut Vec<Replies>| slow(cluster, replies, "m1", None);
    assert_eq!(
        poll_all_with(&setup(), &[Cluster::healthy(1, 0)], &mute).unknown("node_slow"),
        "the response time of 10.0.0.1:6379 is not known"
    );
}

#[test]
fn disk_that_is_too_slow_for_the_aof_is_reported() {
    let delayed =
        |count: &str| healthy().info("m1", "aof_enabled", "1").info("m1", "aof_delayed_fsync", count);

    let checked = poll_twice(&delayed("7"), &delayed("9"));
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["node_slow"]);
    assert!(checked.finding("node_slow").summary().starts_with("Slow disk of 10.0.0.1:6379"));
    assert_eq!(checked.finding("node_slow").situation, "disk_is_slow");

    assert!(poll_twice(&delayed("9"), &delayed("9")).is_clear("node_slow"), "that was before");
    let rewriting = delayed("9").info("m1", "aof_rewrite_in_progress", "1");
    assert!(poll_twice(&delayed("7"), &rewriting).is_clear("node_slow"), "a rewrite keeps the disk busy");
}

#[test]
fn rewrite_does_not_excuse_a_slow_disk_for_which_clients_wait() {
    let mut workload = Workload::new();
    workload.cluster =
        workload.cluster.clone().info("m1", "aof_enabled", "1").info("m1", "aof_rewrite_in_progress", "1");
    let delayed = with(&USUAL, &[Counter("aof_delayed_fsync", 0.2)]);
    assert!(workload.poll(&delayed, 6).is_clear("node_slow"));

    let checked = workload.poll(&with(&delayed, &[Delayed(1300)]), 1);

    assert_eq!(checked.finding("node_slow").situation, "disk_is_slow");
}
