//! Which nodes are forgotten, met, reset, or given a setting or functions.

use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::FailureFlag::Fail;
use rce_operations::topology::{forget, functions, meet, resync, set};

use super::{assert_begins, describe, poll, with_failed_m1, with_keys};
use common::simulated_cluster::{Cluster, Link};

#[test]
fn only_an_unused_dead_node_is_forgotten() {
    let decide = |cluster: &Cluster, name, on: &[&str]| {
        let on = Vec::from_iter(on.iter().map(|name| cluster.id(name)));
        describe(cluster, forget::decide(&poll(cluster), &[cluster.id(name)], &on))
    };
    let healthy = Cluster::healthy(3, 1);

    assert_eq!(decide(&healthy.clone().kill("r1"), "r1", &[]).matches("CLUSTER FORGET r1").count(), 5);
    assert_begins(&decide(&healthy, "r1", &[]), "refuse: r1 runs");
    assert_begins(&decide(&healthy.clone().hide("r1"), "r1", &[]), "wait: r1 does not reply here");
    assert_begins(&decide(&healthy.clone().kill("m1"), "m1", &[]), "refuse: m1 owns");

    let slotless = healthy.clone().kill("m1").unassign(0..=6000);
    assert_begins(&decide(&slotless, "m1", &[]), "wait: r1 is still a replica of m1");

    assert_eq!(decide(&healthy, "r1", &["m2"]), "m2 CLUSTER FORGET r1");
    assert_begins(&decide(&healthy, "m1", &["r1"]), "refuse: r1 cannot forget m1");
}

#[test]
fn full_coverage_is_not_required_while_slots_are_uncovered() {
    let decide =
        |cluster: &Cluster, name, value| describe(cluster, set::decide(&poll(cluster), name, value, &[]));
    let failed = with_failed_m1(Cluster::healthy(3, 1).kill("m1"), &["r1"]);
    let name = "cluster-require-full-coverage";

    assert_eq!(decide(&failed, name, "no").matches("CONFIG SET").count(), 5);
    assert_begins(&decide(&failed, name, "yes"), "wait: No working primary");
    assert_begins(&decide(&Cluster::healthy(3, 1).seen_from("m2", "m1", Fail), name, "yes"), "wait:");
    assert_eq!(decide(&failed.promote("r1"), name, "yes").matches("CONFIG SET").count(), 5);

    let held = Cluster::healthy(3, 1).setting("m1", "repl-diskless-sync-delay", "86400");
    assert_begins(&decide(&held, "repl-diskless-sync-delay", "5"), "refuse: m1 holds back");
}

#[test]
fn passwords_are_no_arguments() {
    for name in ["requirepass", "masterauth", "primaryauth", "tls-key-file-pass"] {
        assert!(set::is_secret(name), "{name}");
    }
    assert!(!set::is_secret("tls-auth-clients"));
}

fn read_server(cluster: &Cluster, name: &str) -> meet::Server {
    let replies = cluster.replies_of(name);
    let snapshot = rce_cluster::parse::parse_replies(&replies, &mut Default::default());
    let reply = snapshot.cluster_nodes.unwrap();

    meet::Server {
        target: Target::Tcp(cluster.address(name)),
        id: reply.myself,
        rows: reply.table.rows.clone(),
        address: cluster.address(name),
        bus_port: reply.own_row().unwrap().bus_port,
        disconnected: reply.disconnected_peers,
    }
}

fn meet(cluster: &Cluster, guide: &str, node: &str) -> String {
    let decision = meet::decide(&poll(cluster), &read_server(cluster, guide), &[read_server(cluster, node)]);
    describe(cluster, decision)
}

#[test]
fn meeting_merges_no_clusters_and_empties_no_node() {
    let healthy = Cluster::healthy(3, 1);
    assert_begins(&meet(&healthy, "m1", "m2"), "done:");

    let parted = healthy.clone().strangers(&["m3", "r3"]);
    assert_begins(&meet(&parted, "m1", "m3"), "m1 CLUSTER MEET ");
    assert_begins(
        &meet(&parted.claims("m3", 0..=16383), "m1", "m3"),
        "refuse: m3 belongs to another cluster",
    );

    let alone = healthy.join("new").strangers(&["new"]);
    assert_begins(&meet(&alone, "m1", "new"), "m1 CLUSTER MEET ");
    assert_begins(
        &meet(&alone.claims("new", 6000..=6001), "m1", "new"),
        "refuse: new and the node m2 both claim",
    );
}

#[test]
fn replica_calls_the_new_address_unless_its_primary_is_emptied() {
    let behind = Cluster::healthy(3, 1).link("r2", Link::NeverUp).info("r2", "master_host", "10.9.9.9");
    assert_eq!(meet(&behind, "m1", "m2"), "r2 CLUSTER REPLICATE m2");
    assert_begins(&meet(&with_keys(behind, "m2", 0), "m1", "m2"), "refuse: r2 would delete its keys");
}

#[test]
fn meeting_is_not_done_while_the_poll_is_older_than_the_table_of_a_replica_without_a_link() {
    let met = Cluster::healthy(3, 1).link("r2", Link::NeverUp).info("r2", "master_host", "10.9.9.9");
    let before = poll(&met.clone().seen_from("r2", "m2", Fail));

    let decision = meet::decide(&before, &read_server(&met, "m2"), &[read_server(&met, "r2")]);

    assert_begins(&describe(&met, decision), "wait: r2 has just found its primary");
}

#[test]
fn replica_without_a_link_is_not_reset() {
    let decide = |cluster: &Cluster| describe(cluster, resync::decide(&poll(cluster), cluster.id("r1")));

    assert_begins(&decide(&Cluster::healthy(3, 1)), "done:");
    assert_begins(
        &decide(&Cluster::healthy(3, 1).link("r1", Link::NeverUp)),
        "refuse: The link of r1 is down",
    );
    assert_begins(&decide(&Cluster::healthy(3, 1).kill("m1")), "wait: m1 cannot be queried");
}

#[test]
fn other_code_of_a_library_is_overwritten_only_on_request() {
    let cluster = Cluster::healthy(3, 1);
    let library = |code: &str| functions::Libraries::from([("lib".to_owned(), code.into())]);
    let decide = |code, replaces| {
        let nodes = [(cluster.id("m2"), library(code))];
        describe(&cluster, functions::decide(&poll(&cluster), &library("new"), &nodes, replaces))
    };

    assert_begins(&decide("new", false), "done:");
    assert_begins(&decide("old", false), "refuse: m2 has other code for lib");
    assert_begins(&decide("old", true), "m2 FUNCTION RESTORE");
}
