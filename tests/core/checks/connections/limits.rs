//! Connections near `maxclients`.

use rce_cluster::model::errors::QueryError;
use rce_cluster::model::finding::EvidenceValue;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{find_evidence, healthy, poll_once, poll_twice};
use crate::checks::timeline::Timeline;
use common::simulated_cluster::Cluster;

#[test]
fn clients_near_maxclients_are_reported() {
    let crowded = healthy().info("m1", "connected_clients", "7990");

    let checked = poll_once(&crowded);

    assert_eq!(checked.firing_of(&NODE_CHECKS), ["clients_near_limit"]);
    let finding = checked.finding("clients_near_limit");
    assert_eq!(
        finding.summary(),
        "8001 of 10000 connections of 10.0.0.1:6379 are in use (80 %). That is more than 80 %."
    );
    assert_eq!(
        *find_evidence(finding, "connections"),
        EvidenceValue::Count(8001),
        "clients, one replica, ten bus links"
    );

    let rejecting = healthy().info("m1", "rejected_connections", "10");
    let checked = poll_twice(&healthy(), &rejecting);
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["clients_near_limit"]);
    assert_eq!(
        *find_evidence(checked.finding("clients_near_limit"), "rejected"),
        EvidenceValue::PerSecond(2.0)
    );

    assert!(
        poll_twice(&rejecting, &rejecting).is_clear("clients_near_limit"),
        "rejected before the previous poll"
    );

    let busy = healthy().info("m1", "connected_clients", "7989");
    assert!(poll_twice(&busy, &busy).is_clear("clients_near_limit"));
    assert!(poll_once(&healthy()).unknown("clients_near_limit").contains("earlier poll"));

    let full = QueryError::Rejected("ERR max number of clients reached".to_owned());
    let rejected = poll_once(&healthy().silent("m2", full));
    assert!(rejected.finding("clients_near_limit").summary().contains("All connections of 10.0.0.2:6379"));
}

#[test]
fn evicted_clients_and_refused_readers_are_reported_while_they_rise() {
    let counters = [("m1", "evicted_clients", "3"), ("r1", "errorstat_MASTERDOWN", "count=500")];

    for (node, field, value) in counters {
        let healthy = Cluster::healthy(3, 1);
        let mut timeline = Timeline::new();
        timeline.poll(&healthy, 1);
        let risen = healthy.info(node, field, value);

        assert_eq!(timeline.poll(&risen, 2).firing(), ["clients_rejected"]);
        assert!(timeline.poll(&risen, 14).is_clear("clients_rejected"));
    }
}

#[test]
fn refusals_of_monitoring_by_a_replica_are_no_rejected_clients() {
    // The case, the commands of the exporter, the refusals, and whether they are reported. The counts are those of the five
    // seconds between two polls.
    for (case, own_commands, refusals, is_reported) in [
        ("a health probe in each second", 0, 5, false),
        ("the commands of the exporter", 40, 40, false),
        ("readers, and a quiet exporter", 0, 40, true),
        ("readers next to the exporter", 40, 80, true),
    ] {
        let mut timeline = Timeline::new();
        timeline.poll(&healthy(), 1);
        timeline.analyzer.add_to_snapshot =
            Some(Box::new(move |snapshot| snapshot.exporter_commands = own_commands));
        let refusing = healthy().info("r1", "errorstat_MASTERDOWN", &format!("count={refusals}"));

        let checked = timeline.poll(&refusing, 1);

        if is_reported {
            assert_eq!(checked.finding("clients_rejected").situation, "replica_has_no_link", "{case}");
        } else {
            assert!(checked.is_clear("clients_rejected"), "{case}");
        }
    }
}
