//! Nodes that the exporter or their peers do not reach.

use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::errors::QueryError;

use crate::checks::check_groups::{assert_fires_only, assert_firing};
use crate::checks::polls::{healthy, label, later, on_all};
use common::scenario::{analyze, analyze_second, commands, evidence};
use common::simulated_cluster::Cluster;

#[test]
fn nodes_that_deny_a_command_are_not_unreachable() {
    let denied = "NOPERM User monitor has no permissions to run the 'cluster|nodes' command";
    let mute = on_all(healthy(), |cluster, name| cluster.refuse(name, CommandId::ClusterNodes, denied));

    // The result is the same whether the nodes were known before or not.
    assert_firing(&analyze_second(&healthy(), &mute), &["view_incomplete"]);
    assert_firing(&analyze(&mute), &["view_incomplete"]);
}

#[test]
fn quorum_lost() {
    let dead = |cluster: Cluster, name: &str| cluster.kill(name).seen_by_all(name, FailureFlag::Pfail);
    let cluster = dead(dead(healthy(), "m1"), "m2");

    let checked = assert_fires_only(&cluster, &["quorum_lost", "node_unreachable", "view_incomplete"]);
    let finding = checked.finding("quorum_lost");
    assert_eq!(evidence(finding, "present"), label(&cluster, "m3"));
    assert_eq!(evidence(finding, "quorum"), "2");
    let missing = evidence(finding, "missing");
    assert!(missing.contains(&label(&cluster, "m1")), "{missing}");
    assert!(missing.contains(&label(&cluster, "m2")), "{missing}");

    // One of three is dead: two votes remain.
    assert_eq!(analyze(&dead(healthy(), "m1")).firing_of(&["quorum_lost"]), [""; 0]);

    // One primary is dead, another does not reply to the exporter, but the third does not flag it.
    let cluster = dead(healthy(), "m1").hide("m2");
    let checked = analyze(&cluster);
    assert_eq!(checked.unknown("quorum_lost"), "only 1 of 3 voting primaries replied");

    // All nodes reply to the exporter, but no two primaries see each other as alive.
    let apart = healthy().split(&["m1", "r1"]).split(&["m2", "r2"]).split(&["m3", "r3"]);
    let checked = analyze(&apart);
    assert_eq!(checked.firing_of(&["quorum_lost", "partitioned"]), ["quorum_lost", "partitioned"]);
}

#[test]
fn node_that_is_cut_off_says_nothing_about_the_others() {
    let cluster = healthy().split(&["r1"]);
    let checked = analyze(&cluster);
    assert_eq!(*checked.finding("node_suspected").subject.nodes[0], *label(&cluster, "r1"));
}

#[test]
fn node_unreachable() {
    let cluster = healthy().hide("m2");

    let checked = assert_fires_only(&cluster, &["node_unreachable"]);
    let finding = checked.finding("node_unreachable");
    assert_eq!(evidence(finding, "error_kind"), "connect");
    assert_eq!(evidence(finding, "held_alive_by"), "5");

    assert_fires_only(&healthy().hang("r2"), &["node_unreachable"]);
    assert_fires_only(
        &healthy().silent("r2", QueryError::Auth("WRONGPASS".to_owned())),
        &["node_unreachable"],
    );
    assert_fires_only(&healthy().busy("r2"), &["node_unreachable"]);

    // The check does not fire if the node is flagged FAIL or is loading its dataset.
    assert_fires_only(&healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail), &["node_failed"]);
    assert!(analyze(&healthy().loading("r1")).findings("node_unreachable").is_empty());
}

#[test]
fn node_suspected() {
    let cluster =
        healthy().seen_from("m1", "m3", FailureFlag::Pfail).seen_from("m3", "m1", FailureFlag::Pfail);

    let checked = assert_fires_only(&cluster, &["node_suspected"]);
    let findings = checked.findings("node_suspected");
    assert_eq!(findings.len(), 2);
    assert_eq!(evidence(&findings[0], "suspected_by"), format!("{}: fail?", label(&cluster, "m3")));
    assert_eq!(evidence(&findings[0], "bus_port"), "16379");

    // With many peers the finding names some and counts all.
    let large = Cluster::healthy(20, 1).seen_by_all("m1", FailureFlag::Pfail);
    let checked = analyze(&large);
    let finding = &checked.findings("node_suspected")[0];
    let begins = format!(
        "39 of 39 peers flag {} as PFAIL or FAIL, but it replies to this exporter. It is flagged by ",
        label(&large, "m1")
    );
    assert!(finding.summary().starts_with(&begins), "{}", finding.summary());
    assert!(finding.summary().contains(", and 19 more. "), "{}", finding.summary());
    assert_eq!(evidence(finding, "suspected_by").split(", ").count(), 20);
    assert_eq!(evidence(finding, "and_more"), "19");

    // The check does not fire if the node does not reply to the exporter either.
    let dead = healthy().kill("m1").seen_by_all("m1", FailureFlag::Pfail);
    assert!(analyze(&dead).findings("node_suspected").is_empty());
}

#[test]
fn peers_without_a_link_are_reported_although_they_flag_nobody() {
    // `m1` has no link to `m3`, but `m3` still connects to `m1`.
    let lost = healthy().told("m1", "m3", |row| row.link_up = false);
    assert!(analyze_second(&healthy(), &lost).is_clear("node_suspected"), "links may break for a moment");

    let checked = analyze_second(&lost, &later(&lost, 5));
    assert_firing(&checked, &["node_suspected"]);
    let finding = checked.finding("node_suspected");
    assert_eq!(evidence(finding, "without_link"), label(&lost, "m1"));
    assert_eq!(finding.situation, "blocked_bus_port");

    // The server listens on another port than it announces.
    let wrong = lost.everywhere("m3", |row| row.link_up = false).setting("m3", "cluster-port", "17000");
    let checked = analyze(&wrong);
    let command = &commands(&checked, "node_suspected")[0];
    assert_eq!(command, "redis-cli -h 10.0.0.3 -p 6379 CONFIG SET cluster-announce-bus-port 17000");
}

#[test]
fn partitioned() {
    let cluster = healthy().split(&["m1", "r1"]);

    let checked = analyze(&cluster);
    assert_firing(
        &checked,
        &["slots_uncovered", "failover_stalled", "node_failed", "node_suspected", "partitioned"],
    );

    let finding = checked.finding("partitioned");
    let side = |names: &[&str]| names.iter().map(|n| label(&cluster, n)).collect::<Vec<_>>().join(", ");
    assert_eq!(
        finding.summary(),
        format!(
            "Network partition: 2 groups of nodes flag each other as PFAIL or FAIL. Group 1 has the quorum: {}. Group 2: {}.",
            side(&["m2", "m3", "r2", "r3"]),
            side(&["m1", "r1"])
        )
    );

    let wrong = analyze(&healthy().split(&["m1"]).setting("m1", "cluster-port", "17000"));
    assert!(wrong.findings("node_suspected").iter().any(|finding| finding.situation == "wrong_bus_port"));

    // Only one side flags the other: the node has just returned.
    let back = healthy().seen_by_all("r1", FailureFlag::Fail);
    assert!(analyze(&back).findings("partitioned").is_empty());

    // Only two nodes cannot reach each other.
    let pair = healthy().seen_from("m1", "m3", FailureFlag::Pfail).seen_from("m3", "m1", FailureFlag::Pfail);
    assert!(analyze(&pair).findings("partitioned").is_empty());
}

#[test]
fn view_incomplete() {
    let noperm = "NOPERM User mon has no permissions to run the 'cluster|info' command";
    let cluster =
        healthy().refuse("r1", CommandId::ClusterInfo, noperm).refuse("r2", CommandId::ClusterInfo, noperm);

    let checked = assert_fires_only(&cluster, &["view_incomplete"]);
    let finding = checked.finding("view_incomplete");
    assert_eq!(evidence(finding, "acl"), "ACL SETUSER mon +cluster|info");
    assert_eq!(finding.subject.nodes.len(), 2);
    let command = &commands(&checked, "view_incomplete")[0];
    assert_eq!(command, "redis-cli -h 10.0.0.4 -p 6379 ACL SETUSER mon '+cluster|info'");

    let noperm = "NOPERM this user has no permissions to run the 'cluster|nodes' command";
    let checked =
        assert_fires_only(&healthy().refuse("r1", CommandId::ClusterNodes, noperm), &["view_incomplete"]);
    assert_eq!(evidence(checked.finding("view_incomplete"), "acl"), "ACL SETUSER 'USER name' +cluster|nodes");

    // A missing or denied optional command is a note, not a finding.
    assert_fires_only(
        &healthy().refuse("m1", CommandId::ClusterLinks, "ERR unknown subcommand 'LINKS'. Try CLUSTER HELP."),
        &[],
    );
    let noperm = "NOPERM User mon has no permissions to run the 'config|get' command";
    assert_fires_only(&healthy().refuse("m1", CommandId::ConfigGet, noperm), &[]);

    let checked = analyze(&healthy().refuse("m1", CommandId::ClusterInfo, "ERR unknown command 'CLUSTER'"));
    assert!(checked.finding("view_incomplete").summary().contains("renamed"));
}

#[test]
fn node_failed() {
    let cluster = healthy().kill("r2").seen_by_all("r2", FailureFlag::Fail);

    let checked = assert_fires_only(&cluster, &["node_failed"]);
    let finding = checked.finding("node_failed");
    assert_eq!(evidence(finding, "role"), "replica");
    assert_eq!(evidence(finding, "answers"), "no");

    // Only a minority of the voting primaries flags the node.
    let one = healthy().kill("r2").seen_from("m1", "r2", FailureFlag::Fail);
    assert!(analyze(&one).findings("node_failed").is_empty());
}
