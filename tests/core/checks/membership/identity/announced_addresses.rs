//! Members whose announced address is wrong, or missing in the node tables of their peers.

use std::time::Duration;

use rce_cluster::commands::Replies;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::errors::QueryError;

use super::{later, seed, target, watch};
use common::scenario::{Analyzer, commands, evidence};
use common::simulated_cluster::{Cluster, Link};

#[test]
fn live_primary_without_an_address_in_the_tables_of_peers_is_reported() {
    let ours = Cluster::healthy(3, 1);
    let lost =
        later(&ours, 5).told("m1", "m2", |row| row.address = None).told("m2", "m1", |row| row.address = None);
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);

    let checked = analyzer.poll(&lost);

    assert_eq!(checked.findings("address_lost").len(), 2);
    assert_eq!(checked.firing(), ["address_lost"]);
    assert_eq!(lost.seen("m1", "m2").health, FailureFlag::NotFlagged);
}

#[test]
fn primary_that_announces_a_loopback_address_is_shown_where_it_was_reached() {
    let ours = Cluster::healthy(3, 1);
    let loopback = Address::new("127.0.0.1", 6379);
    // Every peer connects to itself, and drops the address.
    let mut lost = later(&ours, 5);
    for peer in ["m2", "m3", "r1", "r2", "r3"] {
        lost = lost.told(peer, "m1", |row| row.address = None);
    }
    let lost = lost.told("m1", "m1", |row| row.address = Some(loopback));
    let mut analyzer = watch(&ours, vec![seed(target(&ours, "m1"), true)]);

    let checked = analyzer.poll(&lost);

    assert_eq!(checked.firing(), ["address_lost"]);
    let finding = checked.finding("address_lost");
    assert_eq!(*finding.subject.nodes[0], *ours.address("m1").to_string());
    assert_eq!(evidence(finding, "announces"), "127.0.0.1:6379");
    let meets = commands(&checked, "address_lost");
    assert_eq!(meets.len(), 5);
    assert_eq!(meets[0], "redis-cluster-exporter repair meet 10.0.0.2:6379 10.0.0.1:6379 --yes");

    // If a setting is the cause, the node would announce the address again.
    let set = lost.setting("m1", "cluster-announce-ip", "127.0.0.1");
    let checked = watch(&ours, vec![seed(target(&ours, "m1"), true)]).poll(&set);
    let command = &commands(&checked, "address_lost")[0];
    assert_eq!(command, "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET cluster-announce-ip 10.0.0.1");
}

/// A cluster whose first primary announces a port where connections are refused. Returns it, and its replies.
fn with_wrong_port(cluster: &Cluster) -> (Cluster, Vec<Replies>) {
    let wrong = Address::new(&cluster.address("m1").host, 32777);
    let wrong = cluster.clone().everywhere("m1", |row| row.address = Some(wrong.clone()));

    let mut replies = wrong.replies();
    let refused = QueryError::Connect("Connection refused (os error 111)".to_owned());
    let target = Target::Tcp(wrong.seen("m2", "m1").address.clone().unwrap());
    replies.push(Replies::from_error(target, replies[0].queried_at, Duration::ZERO, refused));
    (wrong, replies)
}

#[test]
fn primary_that_announces_a_closed_port_is_reported_with_the_right_one() {
    let ours = later(&Cluster::healthy(3, 1), 5);
    let (wrong, replies) = with_wrong_port(&ours.clone().link("r1", Link::Down { seconds: 20 }));
    let checked = Analyzer::new().replies(&replies);

    assert!(checked.firing().contains(&"address_lost"));
    let command = &commands(&checked, "address_lost")[0];
    assert_eq!(command, "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET cluster-announce-port 6379");

    // The exporter does not know the right port: the server runs, and its replica does not reach it either.
    let elsewhere = target(&ours, "m1");
    let others: Vec<Replies> = replies.into_iter().filter(|replies| replies.target != elsewhere).collect();
    let checked = Analyzer::new().replies(&others);
    // Nothing shows that this primary has the keys of its replica, which is saved first.
    let command = "redis-cli -h 10.0.0.1 -p NEW_PORT CONFIG SET cluster-announce-port NEW_PORT";
    assert!(commands(&checked, "address_lost").contains(&command.to_owned()));

    // A killed server has no links to its peers.
    let killed = wrong.everywhere("m1", |row| row.link_up = false).hide("m1");
    assert!(Analyzer::new().poll(&killed).is_clear("address_lost"));

    // The replica is connected: only the exporter is cut off, by a firewall or NAT.
    let (_, replies) = with_wrong_port(&ours);
    assert!(Analyzer::new().replies(&replies).is_clear("address_lost"));
}

#[test]
fn primary_that_stops_or_starts_during_a_poll_has_no_wrong_address() {
    for replicas in [0, 1] {
        let ours = Cluster::healthy(3, replicas);
        let refusing = |seconds| match replicas {
            0 => later(&ours, seconds).hide("m1"),
            _ => later(&ours, seconds).hide("m1").link("r1", Link::Down { seconds: 1 }),
        };
        let mut analyzer = Analyzer::new();
        analyzer.poll(&ours);

        // The peers reply before they notice the end of the process.
        assert!(!analyzer.poll(&refusing(5)).firing().contains(&"address_lost"));
        analyzer.poll(&later(&ours, 10).kill("m1"));

        // The primary runs again, but the exporter pauses between its attempts to connect.
        assert!(!analyzer.poll(&refusing(15)).firing().contains(&"address_lost"));
        let is_reported = analyzer.poll(&refusing(20)).firing().contains(&"address_lost");
        // Without a replica, nothing shows that others cannot connect.
        assert_eq!(is_reported, replicas == 1);
    }
}
