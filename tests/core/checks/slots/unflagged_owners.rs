//! Owners of slots that nobody reaches, and that their peers do not flag.

use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_operations::topology::promote::{self, Method, Request};

use crate::checks::polls::{healthy, on_all, poll_all, poll_once, poll_twice};
use common::scenario::{Analyzer, CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, Link};

const PROMOTION: &str = "repair promote 10.0.0.4:6379 --replaces 10.0.0.1:6379";

/// The process of m1 ended so many seconds ago.
fn stopped_for(seconds: u64) -> Cluster {
    let cluster = healthy().kill("m1").link("r1", Link::Down { seconds });
    cluster.everywhere("m1", |row| row.last_pong_ago = Duration::from_secs(seconds))
}

/// The host of m1 has dropped all packets for two minutes. The links to it still look connected.
fn with_dead_host() -> Cluster {
    let cluster = healthy().black_hole("m1").info("r1", "master_last_io_seconds_ago", "120");
    cluster.everywhere("m1", |row| {
        row.last_pong_ago = Duration::from_secs(120);
        row.unanswered_for = Some(Duration::from_secs(115));
    })
}

fn with_clocks_set_back(cluster: Cluster) -> Cluster {
    on_all(cluster, |cluster, name| cluster.clock_set_back(name, Duration::from_secs(3600)))
}

fn with_node_timeout(cluster: Cluster, millis: &str) -> Cluster {
    on_all(cluster, |cluster, name| cluster.setting(name, "cluster-node-timeout", millis))
}

/// Whether `repair promote --primary-is-gone` would have r1 elected.
fn is_replaceable(checked: &CheckedPoll) -> bool {
    let request = Request { is_gone: true, ..Request::PLAIN };
    let decision = promote::decide(&checked.0.view, healthy().id("r1"), &request);
    decision.is_ok_and(|plan| plan.terms.method == Method::Force)
}

#[test]
fn owner_that_nobody_reaches_is_uncovered_and_its_replica_is_promoted() {
    for (case, cluster) in [
        ("stopped", stopped_for(35)),
        ("clocks", with_clocks_set_back(stopped_for(35))),
        ("long timeout", with_node_timeout(stopped_for(65), "3600000")),
        ("dead host", with_dead_host()),
    ] {
        for checked in [poll_once(&cluster), poll_twice(&healthy(), &cluster)] {
            assert_eq!(checked.0.view.coverage.owner_unreachable.len(), 5461, "{case}");

            let commands = checked.shown_commands("slots_uncovered");
            assert!(commands[0].contains(PROMOTION), "{case}: {commands:?}");
            assert_eq!(commands[0].contains("--without-election"), case == "clocks", "{commands:?}");
            assert!(is_replaceable(&checked), "{case}");

            let summary = &checked.finding("slots_uncovered").summary();
            assert_eq!(summary.contains("clock"), case == "clocks", "{summary}");
        }
    }
}

#[test]
fn peers_get_time_to_flag_an_owner() {
    for cluster in [stopped_for(20), with_node_timeout(stopped_for(50), "60000")] {
        assert!(poll_twice(&healthy(), &cluster).is_clear("slots_uncovered"));
    }
}

#[test]
fn owner_that_another_node_may_reach_is_neither_uncovered_nor_replaced() {
    let unlinked = healthy().hide("m1").link("r1", Link::Down { seconds: 300 });
    for (case, cluster) in [
        ("refused", healthy().hide("m1")),
        ("dropped", healthy().black_hole("m1")),
        ("no replication", unlinked.clone()),
        ("clocks", with_clocks_set_back(unlinked.clone())),
        ("clocks, one link", with_clocks_set_back(unlinked).told("m2", "m1", |row| row.link_up = false)),
        ("one peer", stopped_for(120).told("m2", "m1", |row| row.link_up = true)),
        ("replica", with_dead_host().info("r1", "master_last_io_seconds_ago", "9")),
        ("login", stopped_for(120).lock_out("m1")),
    ] {
        let checked = poll_twice(&cluster, &cluster);

        assert_eq!(checked.0.view.coverage.count_uncovered(), 0, "{case}");
        assert!(!is_replaceable(&checked), "{case}");
    }
}

#[test]
fn owner_stays_uncovered_when_the_clocks_pass_its_last_pong() {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&with_clocks_set_back(stopped_for(35)));

    // An exporter that starts now sees a new pong, and waits for the peers.
    let later = stopped_for(2).later(Duration::from_secs(5));
    let result = analyzer.analyze_without_replays(&later.replies());
    assert_eq!(result.view.coverage.count_uncovered(), 5461);
}

#[test]
fn only_peers_that_get_replies_see_a_node_alive() {
    let describe = |cluster| poll_once(&cluster).finding("node_unreachable").summary();
    assert!(describe(healthy().hide("m1")).contains("5 peers see it alive"));

    for cluster in [
        with_dead_host(),
        with_clocks_set_back(healthy().black_hole("m1")),
        stopped_for(16).seen_from("m2", "m1", FailureFlag::Pfail),
    ] {
        let summary = describe(cluster);
        assert!(!summary.contains("alive"), "{summary}");
    }
}

#[test]
fn failover_counts_the_whole_time_without_an_owner() {
    let mut watched = vec![healthy()];
    watched.extend((1..=11).map(|poll| stopped_for(5 * poll)));
    let started_late = vec![stopped_for(55)];

    for mut polls in [watched, started_late] {
        polls.push(stopped_for(60).promote("r1"));
        assert_eq!(evidence(poll_all(&polls).finding("failover_happened"), "uncovered"), "60 s");
    }
}

#[test]
fn nothing_is_called_served_while_the_primaries_refuse_commands() {
    let replaced = stopped_for(20).promote("r1");
    let refusing = on_all(replaced, |cluster, name| cluster.cluster_info(name, "cluster_state", "fail"));
    let checked = poll_all(&[healthy(), refusing.clone(), refusing]);

    let summary = &checked.finding("node_failed").summary();
    assert!(summary.contains("has taken over"), "{summary}");
    assert!(!summary.contains("serve"), "{summary}");
}
