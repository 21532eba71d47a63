//! The calls that are refused because they would lose keys or stop a shard, and those that only get a caution.

use rce_cluster::model::address::Target;
use rce_operations::decision::Harm;
use rce_operations::holds::{SyncSettings, find_useless_hold};
use rce_operations::topology::close_slots::find_overflow;
use rce_operations::topology::promote::{self, Request};
use rce_operations::topology::{assign, forget, set};

use super::{assert_begins, describe, poll, with_failed_m1, with_keys};
use common::simulated_cluster::{Cluster, Link};

fn decide_promotion(cluster: &Cluster, name: &str) -> String {
    describe(cluster, promote::decide(&poll(cluster), cluster.id(name), &Request::PLAIN))
}

fn list_cautions(cluster: &Cluster, name: &str) -> String {
    let plan = promote::decide(&poll(cluster), cluster.id(name), &Request::PLAIN).unwrap();
    assert_eq!(plan.risks, [""; 0]);
    plan.cautions.join(" ")
}

/// Gives a node 60,000 keys in 100 MB, and a limit in megabytes.
fn with_limit(cluster: Cluster, name: &str, limit: u64, policy: &str) -> Cluster {
    let cluster = with_keys(cluster, name, 60_000).info(name, "used_memory", "100000000");
    let cluster = cluster.info(name, "mem_not_counted_for_evict", "0").info(name, "maxmemory_policy", policy);
    cluster.info(name, "maxmemory", &(limit * 1_000_000).to_string())
}

#[test]
fn handover_needs_a_replica_that_serves_as_well_as_its_primary() {
    let shard = |(limit, policy), (own_limit, own_policy)| {
        with_limit(with_limit(Cluster::healthy(3, 1), "m1", limit, policy), "r1", own_limit, own_policy)
    };
    let cache = "allkeys-lru";
    let store = "noeviction";

    for (cluster, harm) in [
        (shard((0, cache), (50, cache)), "would evict about 30,"),
        (shard((0, cache), (50, cache)).info("r1", "blessed_keys", "55000"), "would refuse writes"),
        (shard((200, store), (50, store)), "would refuse writes"),
        (shard((70, cache), (70, cache)).info("m1", "used_memory", "30000000"), "would evict about"),
        (shard((100, cache), (100, store)), "would refuse writes"),
        (Cluster::healthy(3, 1).info("r1", "rdb_last_bgsave_status", "err"), "last save of r1 has failed"),
        (Cluster::healthy(3, 1).setting("r1", "min-replicas-to-write", "2"), "would refuse writes"),
        (Cluster::healthy(3, 1).open_slot(7, "m1", "m2"), "m1 takes part in a migration of the slots 7"),
        (Cluster::healthy(3, 1).open_slot(7000, "m2", "m1"), "m1 takes part in a migration"),
    ] {
        let text = decide_promotion(&cluster, "r1");
        assert!(text.starts_with("risk: "), "{harm}: {text}");
        assert!(text.contains(harm), "{harm}: {text}");
    }

    for cluster in [
        shard((99, cache), (99, cache)),
        shard((500, store), (200, store)),
        Cluster::healthy(3, 1).open_slot(7000, "m2", "m3"),
        Cluster::healthy(3, 1).migrating("r1", 7, "m2"),
    ] {
        assert_eq!(decide_promotion(&cluster, "r1"), "r1 CLUSTER FAILOVER");
    }

    let lagging = Cluster::healthy(3, 1).offset("m1", 90_000_000).offset("r1", 500);
    assert_begins(&decide_promotion(&lagging, "r1"), "wait: r1 is 90");
}

#[test]
fn weak_replica_of_a_dead_primary_gets_a_caution_and_displaces_no_other() {
    let both = with_failed_m1(Cluster::healthy(3, 2).kill("m1"), &["r1_1", "r1_2"]);
    let cluster = with_limit(both, "r1_1", 50, "allkeys-lru").offset("r1_1", 900).offset("r1_2", 899);

    assert!(list_cautions(&cluster, "r1_1").contains("would evict about"));
    assert!(list_cautions(&cluster, "r1_2").contains("is behind the replica"));
}

#[test]
fn copies_that_are_not_comparable_are_both_shown_and_neither_is_refused() {
    let both = with_failed_m1(Cluster::healthy(3, 2).kill("m1"), &["r1_2"]).link("r1_1", Link::NeverUp);
    // A replica that has loaded an AOF has no offset.
    let cluster = with_keys(with_keys(both.offset("r1_1", 1).offset("r1_2", 900), "r1_1", 300), "r1_2", 50);

    for name in ["r1_1", "r1_2"] {
        let text = list_cautions(&cluster, name);
        for part in
            ["not comparable", "has 300 keys, and has had no link", "has 50 keys, and lost its link 20 s ago"]
        {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}

#[test]
fn setting_is_refused_only_if_it_harms_a_primary_as_it_is_now() {
    let cluster = with_limit(Cluster::healthy(3, 1), "m1", 200, "allkeys-lru");
    let decide =
        |name, value| describe(&cluster, set::decide(&poll(&cluster), name, value, &[cluster.id("m1")]));

    assert_begins(&decide("maxmemory", "2"), "risk: `maxmemory` 2 would make m1 evict all 60,000 keys");
    for (name, value) in [
        ("maxmemory", "50MB"),
        ("min-replicas-to-write", "2"),
        ("maxclients", "1"),
        ("cluster-node-timeout", "15"),
    ] {
        assert_begins(&decide(name, value), "risk: ");
    }

    for (name, value) in [
        ("maxmemory", "2gb"),
        ("maxmemory", "0"),
        ("min-replicas-to-write", "1"),
        ("maxmemory-policy", "noeviction"),
    ] {
        assert_begins(&decide(name, value), "m1 CONFIG SET");
    }
}

#[test]
fn working_owner_is_forgotten_only_to_separate_two_clusters() {
    let cluster = Cluster::healthy(3, 1);
    let decide = |names: &[&str], on: &[&str]| {
        let ids = Vec::from_iter(names.iter().map(|name| cluster.id(name)));
        let on = Vec::from_iter(on.iter().map(|name| cluster.id(name)));
        describe(&cluster, forget::decide(&poll(&cluster), &ids, &on))
    };

    assert_begins(&decide(&["m1"], &["m2"]), "risk: The 5461 slots of m1 then have no owner on m2");
    assert_begins(&decide(&["m1", "r1"], &["m2", "m3", "r2", "r3"]), "risk: ");
    assert_begins(&decide(&["m1", "r1", "m2", "r2"], &["m3"]), "risk: ");
    assert_begins(&decide(&["m1", "r1", "m2", "r2"], &["m3", "r3"]), "m3 CLUSTER FORGET m1");
}

#[test]
fn hold_is_useless_on_a_node_that_will_not_be_the_primary() {
    let is_useless = |cluster: &Cluster, name| {
        let view = poll(cluster);
        let info = view.member(cluster.id(name)).unwrap().info().unwrap();
        find_useless_hold(&view, &Target::Tcp(cluster.address(name)), info).is_some()
    };

    let healthy = Cluster::healthy(3, 1);
    assert_eq!(["m1", "r1"].map(|name| is_useless(&healthy, name)), [false, true]);

    let divided = healthy.split(&["m1"]).promote("r1");
    assert_eq!(["m1", "r1"].map(|name| is_useless(&divided, name)), [true, false]);
}

#[test]
fn redis_6_2_gets_one_setting_at_a_time_and_single_slots() {
    let old = SyncSettings { is_diskless: false, delay: 5, max_replicas: None };
    let view = poll(&Cluster::healthy(3, 1));

    let held = old.to_held(&view);
    let lines = Vec::from_iter(old.to_commands(held).iter().map(|words| words.join(" ")));

    assert_eq!(lines, ["CONFIG SET repl-diskless-sync-delay 860000005", "CONFIG SET repl-diskless-sync yes"]);
    assert_eq!(held.to_released(&view), old);

    let cluster = Cluster::healthy(3, 1).unassign(100..=102).info("m1", "redis_version", "6.2.6");
    let request = assign::Request {
        slots: [(100, 102)].into_iter().collect(),
        to: Some(cluster.id("m1")),
        ..Default::default()
    };

    let decision = assign::decide(&poll(&cluster), &request, &assign::Census::new());
    assert_eq!(describe(&cluster, decision), "m1 CLUSTER ADDSLOTS 100 101 102");
}

#[test]
fn full_node_needs_a_policy_that_finds_keys_to_evict() {
    for (with_ttl, is_refused) in [(0, true), (600, true), (60_000, false)] {
        let keys = format!("keys=60000,expires={with_ttl},avg_ttl=9000");
        let cluster = with_limit(Cluster::healthy(3, 1), "m1", 100, "allkeys-lru");
        let cluster = with_limit(cluster, "r1", 100, "volatile-ttl");
        let cluster = cluster.info("m1", "db0", &keys).info("r1", "db0", &keys);

        let set = set::decide(&poll(&cluster), "maxmemory-policy", "volatile-lfu", &[cluster.id("m1")]);
        for text in [describe(&cluster, set), decide_promotion(&cluster, "r1")] {
            assert_eq!(text.starts_with("risk: "), is_refused, "{text}");
            assert_eq!(text.contains("refuse writes"), is_refused, "{text}");
        }
    }
}

#[test]
fn connections_of_the_bus_and_of_replicas_count_towards_maxclients() {
    let busy =
        Cluster::healthy(3, 1).info("m1", "connected_clients", "40").info("m1", "cluster_connections", "10");
    for (limit, is_refused) in [("51", true), ("52", false)] {
        let cluster = busy.clone().info("r1", "maxclients", limit);
        let set = set::decide(&poll(&cluster), "maxclients", limit, &[cluster.id("m1")]);
        for text in [describe(&cluster, set), decide_promotion(&cluster, "r1")] {
            assert_eq!(text.starts_with("risk: "), is_refused, "{text}");
        }
    }
}

#[test]
fn keys_may_move_into_a_full_cache_only_if_it_can_evict_any_key() {
    for (policy, is_risk) in [("allkeys-lfu", false), ("volatile-lru", true), ("volatile-ttl", true)] {
        let cluster = with_limit(Cluster::healthy(3, 1), "m1", 100, policy);
        let cluster = cluster.info("m1", "db0", "keys=60000,expires=60000,avg_ttl=9000");
        let view = poll(&cluster.clone().info("m1", "evicted_keys", "500"));

        let harm = find_overflow(&view, view.member(cluster.id("m1")).unwrap(), 200_000_000).unwrap();

        assert_eq!(matches!(harm, Harm::Risk(_)), is_risk, "{policy}");
    }
}
