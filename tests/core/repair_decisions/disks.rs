//! Which primaries get no test of their disks.

use rce_operations::topology::writers::{choose_tests, list_writers};
use rce_operations::topology::{forget, set};

use super::poll;
use common::simulated_cluster::Cluster;

/// The names of the primaries that get no test before a dead spare node is forgotten.
fn list_spared(cluster: Cluster) -> Vec<String> {
    let cluster = cluster.join_replica("dead", "m1").kill("dead");
    let view = poll(&cluster);
    let plan = forget::decide(&view, &[cluster.id("dead")], &[]).unwrap();

    let tests = choose_tests(&view, &plan, list_writers(&view, &plan));
    let is_spared = |name: &String| {
        tests.spared.iter().any(|target| target.to_string() == cluster.address(name).to_string())
    };
    cluster.names().into_iter().filter(is_spared).collect()
}

#[test]
fn no_more_primaries_are_spared_than_the_quorum_can_lose() {
    let counts = [1, 2, 3, 4, 5, 7].map(|shards| list_spared(Cluster::healthy(shards, 1)).len());

    assert_eq!(counts, [0, 0, 1, 1, 2, 3]);
}

#[test]
fn primary_is_spared_only_if_a_replica_would_serve_in_its_place() {
    let healthy = || Cluster::healthy(3, 1);
    assert_eq!(list_spared(healthy()), ["m1"]);

    for cluster in [
        healthy().kill("r1"),
        healthy().everywhere("r1", |row| row.nofailover = true),
        healthy().setting("m1", "min-replicas-to-write", "1").setting("r1", "min-replicas-to-write", "1"),
        healthy().info("r1", "rdb_last_bgsave_status", "err"),
        healthy().info("m1", "rdb_last_bgsave_status", "err"),
        healthy().open_slot(7, "m1", "m3"),
    ] {
        assert_eq!(list_spared(cluster), ["m2"]);
    }
}

#[test]
fn no_primary_is_spared_while_slots_are_not_served() {
    assert!(list_spared(Cluster::healthy(5, 1).unassign(0..=0)).is_empty());
}

#[test]
fn no_primary_is_spared_when_its_replica_loses_the_right_to_take_over() {
    let view = poll(&Cluster::healthy(3, 1));
    let plan = set::decide(&view, "cluster-replica-no-failover", "yes", &[]).unwrap();

    let tests = choose_tests(&view, &plan, list_writers(&view, &plan));

    assert_eq!(tests.tested.len(), 6);
}
