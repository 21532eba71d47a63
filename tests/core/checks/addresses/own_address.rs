//! Nodes that have another address in their own row than in the node tables of their peers.

use rce_analysis::maintenance::ok_to_stop::StopSimulation;
use rce_cluster::model::address::Address;

use crate::checks::polls::{healthy, on_all, poll_all, poll_once};
use common::scenario::evidence;
use common::simulated_cluster::Cluster;

const CODE: &str = "address_lost";

fn calls_itself(cluster: Cluster, name: &str, host: &str) -> Cluster {
    cluster.told(name, name, |row| row.address = Some(Address::new(host, 6379)))
}

/// The first replica was restarted at a new address, and has the old one from its `nodes.conf`.
fn move_replica() -> Cluster {
    let moved = healthy().at("r1", &Address::new("10.0.9.9", 6379)).info("r1", "run_id", "restarted");
    calls_itself(moved, "r1", "10.0.0.4")
}

#[test]
fn primary_that_calls_itself_by_an_address_that_cannot_be_its_own_is_reported() {
    for host in ["127.0.0.1", "::1", "10.0.0.2"] {
        let checked = poll_once(&calls_itself(healthy(), "m1", host));

        assert_eq!(checked.finding(CODE).situation, "own_address_is_wrong", "{host}");
        assert!(checked.shown_commands(CODE)[0].ends_with("CLUSTER MEET 10.0.0.1 6379 16379"), "{host}");
    }
}

#[test]
fn old_address_of_a_restarted_replica_is_a_risk_until_it_is_promoted() {
    let checked = poll_all(&[healthy(), move_replica()]);
    assert!(checked.is_clear(CODE));
    assert!(checked.0.notes.is_empty());

    let has_risk = |name| {
        let index = checked.0.view.index_of(healthy().id(name)).unwrap();
        let risks = StopSimulation::new(&checked.0).stop(&[index]).risks;
        risks.iter().any(|risk| risk.code == "own_address_differs")
    };
    assert!(has_risk("m1"));
    assert!(!has_risk("r1"));
    assert!(!has_risk("m2"));

    let promoted = poll_all(&[healthy(), move_replica(), move_replica().promote("r1")]);
    assert_eq!(evidence(promoted.finding(CODE), "own_address"), "before_restart");
}

#[test]
fn second_address_of_a_primary_is_only_a_note() {
    let checked = poll_all(&[healthy(), calls_itself(healthy(), "m1", "10.1.0.1")]);
    assert!(checked.is_clear(CODE));
    assert_eq!(checked.0.notes[0].code, "own_address_differs");
    assert!(checked.0.notes[0].content.summary().contains("set its cluster-announce-ip to 10.0.0.1."));
}

#[test]
fn own_address_does_not_matter_if_peers_have_the_same_or_clients_get_names() {
    let local = healthy().at("m1", &Address::new("127.0.0.1", 6379));
    let named = on_all(calls_itself(healthy(), "m1", "127.0.0.1"), |it, name| {
        it.hostname(name, name).setting(name, "cluster-preferred-endpoint-type", "hostname")
    });

    for cluster in [local, named, calls_itself(healthy(), "r1", "127.0.0.1")] {
        assert!(poll_once(&cluster).is_clear(CODE));
    }
}
