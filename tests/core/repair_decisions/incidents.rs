//! Which files belong to the present incident, and which syncs `rejoin` reports.

use rce_cluster::model::time::WallTime;
use rce_operations::origin::{IncidentEnd, Origin};
use rce_operations::rejoin::links::{
    Protection, ReplicaLink, describe_keys_deleted_with_slots, describe_sync_without_hold,
};

use super::{poll, with_keys};
use common::simulated_cluster::{Cluster, Link};

/// A link from this port, with the ages of the dataset and of the connection.
fn read_link(port: u16, dataset_age: u64, connection_age: u64) -> ReplicaLink {
    let of_replica = format!("id=5 addr=10.0.0.1:6379 laddr=10.0.0.4:{port} fd=9 age={dataset_age} idle=0\n");
    let of_primary = format!("id=7 addr=10.0.0.7:1 age=1\nid=8 addr=10.0.0.4:{port} age={connection_age}\n");
    ReplicaLink::from_clients("run", &of_replica, &of_primary).unwrap()
}

fn save_replica(cluster: &Cluster) -> Origin {
    let view = poll(cluster);
    let node = view.member(cluster.id("r1")).unwrap();
    Origin::new(node.to_string(), node.info().unwrap(), node.cluster_nodes(), None, WallTime(0))
        .with_counters(&view)
}

fn after_hours(hours: u64) -> WallTime {
    WallTime::from_seconds(hours as f64 * 3600.0)
}

fn cut_off_replica() -> Cluster {
    with_keys(Cluster::healthy(3, 1), "r1", 9).link("r1", Link::Down { seconds: 20 })
}

fn is_reported(cluster: &Cluster, link: &ReplicaLink, protection: Protection, expects_hold: bool) -> bool {
    let view = poll(cluster);
    let replica = view.member(cluster.id("r1")).unwrap();
    describe_sync_without_hold(&view, replica, link, protection, expects_hold).is_some()
}

/// A cluster whose counters show that r1 has received a snapshot.
fn after_full_sync() -> Cluster {
    let cluster = Cluster::healthy(3, 1).info("m1", "sync_full", "1");
    cluster.info("r1", "total_net_repl_input_bytes", "900").info("r1", "repl_backlog_histlen", "100")
}

#[test]
fn incident_without_an_end_lasts_for_a_day() {
    let origin = save_replica(&cut_off_replica());
    let view = poll(&Cluster::healthy(3, 1));
    let link = read_link(40_000, 60, 65);

    assert!(!origin.is_before_incident(&view, Some(&link), after_hours(23)));
    assert!(origin.is_before_incident(&view, Some(&link), after_hours(25)));
}

#[test]
fn next_incident_begins_with_another_link_or_a_later_hold() {
    let link = read_link(40_000, 60, 65);
    let end = IncidentEnd { link: link.name.clone(), has_missed_keys: false, ended_at: 10 };
    let earlier_restore = Some(9);
    let later_restore = Some(10);

    assert!(!end.is_followed_by_incident(Some(&link), false, later_restore, after_hours(100)));
    assert!(end.is_followed_by_incident(Some(&read_link(40_001, 60, 5)), false, None, after_hours(0)));
    assert!(end.is_followed_by_incident(None, false, None, after_hours(0)));

    assert!(!end.is_followed_by_incident(Some(&link), true, None, after_hours(0)), "the steps are repeated");
    assert!(!end.is_followed_by_incident(Some(&link), true, earlier_restore, after_hours(0)));
    assert!(end.is_followed_by_incident(Some(&link), true, None, after_hours(1)));
    assert!(end.is_followed_by_incident(Some(&link), true, later_restore, after_hours(0)));
}

#[test]
fn copy_of_a_replica_with_a_link_belongs_to_an_incident_only_if_its_primary_was_gone() {
    let healthy = Cluster::healthy(3, 1);
    let view = poll(&healthy);
    let link = read_link(40_000, 60, 5);

    assert!(save_replica(&healthy).is_before_incident(&view, Some(&link), WallTime(0)));
    assert!(!save_replica(&healthy.hang("m1")).is_before_incident(&view, Some(&link), WallTime(0)));
}

#[test]
fn only_a_full_sync_that_no_hold_has_stopped_is_reported() {
    let cluster = after_full_sync();
    let full_sync = read_link(40_000, 60, 65);

    assert!(is_reported(&cluster, &full_sync, Protection::None, true));
    assert!(!is_reported(&cluster, &full_sync, Protection::Complete, true));
    assert!(!is_reported(&cluster, &read_link(40_000, 60, 5), Protection::None, true), "a partial sync");
    assert!(!is_reported(&cluster, &read_link(40_000, 900_000, 900_005), Protection::None, true), "long ago");

    let restarted = cluster.info("r1", "total_net_repl_input_bytes", "100");
    assert!(!is_reported(&restarted, &full_sync, Protection::None, true), "a partial sync after a restart");
}

#[test]
fn node_that_follows_another_primary_than_its_successor_has_deleted_keys() {
    let promote = |cluster: Cluster, name| cluster.info(name, "second_repl_offset", "500");
    let is_reported = |cluster: &Cluster, successor| {
        let view = poll(cluster);
        let node = view.member(cluster.id("r1")).unwrap();
        let successor = view.member(cluster.id(successor)).unwrap();
        describe_keys_deleted_with_slots(&view, node, successor).is_some()
    };
    let returned = with_keys(Cluster::healthy(3, 1), "r1", 900).link("r1", Link::NeverUp);
    let resharded = promote(with_keys(returned, "m2", 1000), "m2");
    let two_failovers = promote(resharded.clone(), "m1");

    assert!(is_reported(&resharded, "m2"));
    assert!(!is_reported(&two_failovers, "m1"), "it follows its successor");
    assert!(!is_reported(&two_failovers, "m2"), "the call names the wrong successor");
    assert!(is_reported(&with_keys(two_failovers, "r1", 30), "m2"));
}

#[test]
fn sync_before_the_hold_is_reported_only_if_the_primary_has_a_new_history() {
    let unchanged =
        after_full_sync().info("m1", "uptime_in_seconds", "500").info("r1", "uptime_in_seconds", "500");
    let restarted = unchanged.clone().info("m1", "uptime_in_seconds", "70");
    let link = read_link(40_000, 60, 65);

    assert!(!is_reported(&unchanged, &link, Protection::LinkedAtHold, true));
    assert!(is_reported(&restarted, &link, Protection::LinkedAtHold, true));
}
