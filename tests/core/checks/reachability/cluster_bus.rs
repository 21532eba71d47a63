//! Full buffers and high message rates on the cluster bus.

use rce_cluster::commands::CommandId;
use rce_cluster::model::node_snapshot::NodeSnapshot;

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{PollSequence, healthy, on_all, poll_once, poll_twice};
use common::scenario::evidence;
use common::simulated_cluster::Cluster;

#[test]
fn nearly_full_link_buffer_is_reported_if_it_has_a_limit() {
    let used = |name: &str, snapshot: &mut NodeSnapshot| {
        let used = if name == "m1" { 900 } else { 0 };
        snapshot.bus_links.as_mut().unwrap().buffer_used_max = used;
    };
    let limited = on_all(healthy(), |c, name| c.setting(name, "cluster-link-sendbuf-limit", "1000"));

    let checked = PollSequence::default().poll_with(&limited, used);
    assert_eq!(checked.firing_of(&SETUP_CHECKS), ["bus_links_saturated"]);
    assert_eq!(evidence(checked.finding("bus_links_saturated"), "buffer_limit"), "1.0 kB");

    assert!(PollSequence::default().poll_with(&healthy(), used).is_clear("bus_links_saturated"));

    let closed = healthy().cluster_info("m2", "total_cluster_links_buffer_limit_exceeded", "3");
    assert_eq!(poll_twice(&healthy(), &closed).firing_of(&SETUP_CHECKS), ["bus_links_saturated"]);
    assert!(poll_twice(&closed, &closed).is_clear("bus_links_saturated"));

    let mute = |cluster: Cluster, links_memory: &str| {
        on_all(cluster, |c, name| {
            let c = c.refuse(name, CommandId::ClusterLinks, "ERR unknown subcommand 'LINKS'");
            c.info(name, "mem_cluster_links", links_memory)
        })
    };
    let maybe_full = poll_once(&mute(limited.clone(), "800"));
    assert!(maybe_full.not_applicable("bus_links_saturated").contains("CLUSTER LINKS"));
    assert!(
        poll_once(&mute(limited, "799")).is_clear("bus_links_saturated"),
        "all buffers together are below the limit"
    );
    assert!(
        poll_once(&mute(healthy(), "800")).is_clear("bus_links_saturated"),
        "a buffer without a limit cannot be full"
    );
}

#[test]
fn gossip_rate_above_the_expected_one_is_reported() {
    let sent = |kind: &str, count: u64| {
        let cluster =
            healthy().cluster_info("m1", "cluster_stats_messages_sent", &(5000 + count).to_string());
        cluster.cluster_info("m1", &format!("cluster_stats_messages_{kind}_sent"), &count.to_string())
    };

    // Expected for six nodes with a node timeout of 15 s: at most 3.33 per second.
    let high = poll_twice(&sent("ping", 1000), &sent("ping", 1060));
    assert_eq!(high.firing_of(&SETUP_CHECKS), ["gossip_rate_high"]);
    let finding = high.finding("gossip_rate_high");
    assert_eq!(evidence(finding, "rate"), "12.0/s");
    assert_eq!(evidence(finding, "bound"), "3.3/s");
    assert_eq!(finding.situation, "connections_fail");

    let failing = poll_twice(&sent("fail", 1000), &sent("fail", 1060));
    assert_eq!(failing.finding("gossip_rate_high").situation, "topology_keeps_changing");

    assert!(poll_twice(&sent("ping", 1000), &sent("ping", 1045)).is_clear("gossip_rate_high"));
    assert!(poll_twice(&sent("publish", 0), &sent("publish", 10_000)).is_clear("gossip_rate_high"));
    assert!(poll_once(&healthy()).unknown("gossip_rate_high").contains("long enough"));

    // A shorter node timeout may explain the rate. A rate above the absolute limit is too high with any timeout.
    let sent_by_one = |count: u64| {
        let node = Cluster::healthy(1, 0).refuse("m1", CommandId::ConfigGet, "NOPERM no permissions");
        node.cluster_info("m1", "cluster_stats_messages_sent", &count.to_string())
    };

    let unexplained = poll_twice(&sent_by_one(0), &sent_by_one(60));
    assert!(unexplained.unknown("gossip_rate_high").contains("cluster-node-timeout"));

    let above_limit = poll_twice(&sent_by_one(0), &sent_by_one(100_000));
    assert_eq!(above_limit.firing_of(&SETUP_CHECKS), ["gossip_rate_high"]);
}

#[test]
fn peer_for_which_most_messages_wait_is_named_in_the_steps() {
    let limited = on_all(healthy(), |c, name| c.setting(name, "cluster-link-sendbuf-limit", "1000"));

    let checked = PollSequence::default().poll_with(&limited, |name, snapshot| {
        if name == "m1" {
            let links = snapshot.bus_links.as_mut().unwrap();
            links.buffer_used = 950;
            links.buffer_used_max = 900;
            links.slowest_peer = Some(limited.id("m2"));
        }
    });

    checked.assert_steps(
        "bus_links_saturated",
        &["Reduce the load on the host of `10.0.0.2:6379`", "Stop the slow commands"],
    );
}
