//! What holds for all checks that read node tables.

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::check_groups::{TOPOLOGY_CHECKS, assert_fires_only, assert_firing};
use crate::checks::polls::{healthy, label, later};
use common::captures;
use common::scenario::{Analyzer, analyze, analyze_second, commands, evidence};
use common::simulated_cluster::Cluster;

#[test]
fn healthy_cluster_has_no_finding_and_no_unknown_check() {
    for (primaries, replicas) in [(3, 0), (3, 1), (3, 2), (7, 1)] {
        let cluster = Cluster::healthy(primaries, replicas);
        let checked = analyze_second(&cluster, &later(&cluster, 5));

        assert_firing(&checked, &[]);
        for code in TOPOLOGY_CHECKS {
            assert_eq!(checked.unknown(code), "", "{code}");
        }
    }
}

#[test]
fn no_check_is_clear_when_no_node_replies() {
    let mut dark = healthy();
    for name in dark.names() {
        dark = dark.hide(&name);
    }

    let checked = analyze_second(&healthy(), &dark);

    assert_firing(&checked, &["cluster_unreachable", "view_incomplete"]);
    let finding = checked.finding("cluster_unreachable");
    assert_eq!(finding.summary(), "Cluster unreachable: none of 6 known nodes replies.");

    let pings = commands(&checked, "cluster_unreachable");
    assert_eq!(pings.iter().filter(|command| command.ends_with("PING")).count(), 3, "some nodes are enough");

    // Without another configured cluster, `clusters_merged` is clear.
    let known = ["cluster_unreachable", "view_incomplete", "clusters_merged"];
    for code in TOPOLOGY_CHECKS.iter().filter(|code| !known.contains(code)) {
        assert_ne!(checked.unknown(code), "", "{code}");
    }
}

#[test]
fn checks_are_unknown_when_a_minority_replies() {
    let cluster = healthy().hide("m1").hide("m2");
    let checked = assert_fires_only(&cluster, &["node_unreachable", "view_incomplete"]);

    for code in ["slots_uncovered", "quorum_lost", "failover_stalled", "partitioned", "epoch_collision"] {
        assert_eq!(checked.unknown(code), "only 1 of 3 voting primaries replied", "{code}");
    }

    let finding = &checked.findings("view_incomplete")[0];
    let silent = evidence(finding, "silent_voters");
    assert!(silent.contains(&label(&cluster, "m1")), "{silent}");
    assert!(silent.contains("Connection refused"), "{silent}");
}

#[test]
fn order_of_replies_does_not_matter() {
    for state in captures::states() {
        let mut replies: Vec<_> = state.nodes().into_iter().map(|(_, replies)| replies).collect();
        let one = Analyzer::new().replies(&replies);
        replies.reverse();
        let other = Analyzer::new().replies(&replies);

        for code in TOPOLOGY_CHECKS {
            assert_eq!(one.check_state(code), other.check_state(code), "{state} {code}");
        }
    }
}

#[test]
fn other_ids_and_addresses_change_only_the_names_in_findings() {
    let dead = healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail);
    let broken = [
        dead.clone(),
        dead.kill("m2").seen_by_all("m2", FailureFlag::Pfail),
        healthy().split(&["m1", "r1"]),
        healthy().split(&["m1"]).claims("r1", 0..=5460),
        healthy().strangers(&["m1", "r1"]),
        healthy().forget("m1", "r3").forget("r1", "r2").epoch("m1", 3),
        healthy()
            .told("r3", "m1", |row| row.slots = [(0, 99)].into_iter().collect())
            .kill("m1")
            .promote("r1"),
    ];

    for cluster in broken {
        let texts = |cluster: &Cluster| {
            let checked = analyze(cluster);
            let findings = TOPOLOGY_CHECKS.iter().flat_map(|code| checked.findings(code).to_vec());
            findings.map(|finding| finding.summary().replace("10.8.", "10.0.")).collect::<Vec<_>>()
        };

        let plain = texts(&cluster);
        let renamed = texts(&cluster.clone().renamed(7));

        assert!(!plain.is_empty());
        assert_eq!(plain, renamed);
    }
}
