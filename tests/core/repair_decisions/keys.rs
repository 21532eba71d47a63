//! The decisions of the operations on keys, with simulated clusters.

use std::sync::Arc;

use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::info::Info;
use rce_cluster::model::service::{Service, ServiceFacts};
use rce_cluster::model::slots::compute_slot;
use rce_operations::decision::Refusal;
use rce_operations::holds::{SyncSettings, check_release};
use rce_operations::managed::check_command;
use rce_operations::nodes::find_node;
use rce_operations::rejoin::{describe_membership, is_outdated_primary, list_possible_holders};
use rce_operations::reply_room::ReplyRoom;
use rce_operations::routes::{Route, Routes};

use common::scenario::Analyzer;
use common::simulated_cluster::{Cluster, Link};

fn poll(cluster: &Cluster) -> Arc<ClusterView> {
    Analyzer::new().analyze_without_replays(&cluster.replies()).view
}

fn target(cluster: &Cluster, name: &str) -> Target {
    Target::Tcp(cluster.address(name))
}

#[test]
fn slots_of_keys_are_those_of_the_specification() {
    assert_eq!(compute_slot(b"123456789"), 0x31c3);
    for (key, hashed) in
        [("{user1000}.following", "user1000"), ("foo{{bar}}zap", "{bar"), ("foo{bar}{zap}", "bar")]
    {
        assert_eq!(compute_slot(key.as_bytes()), compute_slot(hashed.as_bytes()), "{key}");
    }
    assert_eq!(compute_slot(b"foo{}{bar}"), 8363);
}

#[test]
fn keys_go_only_to_a_primary_that_serves_their_slot_alone() {
    let healthy = Cluster::healthy(3, 1);
    let route = |cluster: Cluster| Routes::from_view(&poll(&cluster)).find(7).clone();
    let m1 = target(&healthy, "m1");
    let m2 = target(&healthy, "m2");

    assert_eq!(route(healthy.clone()), Route::Owner(m1.clone()));
    assert_eq!(route(healthy.clone().open_slot(7, "m1", "m2")), Route::Moving { owner: m1, target: m2 });

    for (cluster, reason) in [
        (healthy.clone().hang("m1"), "does not reply"),
        (healthy.clone().unassign(7..=7), "no node owns"),
        (healthy.clone().claims("m2", 7..=7), "two primaries"),
        (healthy.clone().migrating("m1", 7, "m2"), "does not import"),
        (healthy.clone().cluster_info("m1", "cluster_state", "fail"), "cluster_state:fail"),
    ] {
        let route = route(cluster);
        assert!(matches!(&route, Route::Blocked(text) if text.contains(reason)), "{reason}: {route:?}");
    }
}

#[test]
fn second_hold_keeps_the_values_from_before_the_first() {
    let view = ClusterView::default();
    for (is_diskless, delay, max_replicas) in [(true, 5, 0), (false, 0, 0), (true, 120, 99)] {
        let old = SyncSettings { is_diskless, delay, max_replicas: Some(max_replicas) };
        let held = old.to_held(&view);

        assert!(held.is_hold());
        assert!(held.is_diskless);
        assert_eq!(held.max_replicas, Some(0));
        assert!(held.delay <= i32::MAX as u64);
        assert_eq!(held.to_held(&view), held);
        assert_eq!(held.to_released(&view), old);
    }

    let by_hand = SyncSettings { is_diskless: true, delay: 100_000, max_replicas: Some(0) };
    assert_eq!(by_hand.to_released(&view).delay, 5);
}

#[test]
fn release_is_refused_only_while_a_replica_with_keys_waits() {
    let healthy = Cluster::healthy(3, 1).info("r1", "db0", "keys=9,expires=0,avg_ttl=0");
    let diverged = healthy.clone().info("r1", "master_replid", &"7".repeat(40));
    let waiting = diverged.clone().link("r1", Link::NeverUp);
    let check = |cluster: &Cluster, name| check_release(&poll(cluster), &target(cluster, name));

    assert!(check(&diverged, "m1").is_err(), "it has not noticed that its link has ended");
    assert_eq!(check(&healthy.clone().link("r1", Link::NeverUp), "m1"), Ok(()), "m1 has its keys");
    assert!(check(&waiting, "m1").unwrap_err().to_string().contains("would delete its 9 keys"));
    assert_eq!(check(&waiting, "m2"), Ok(()));
    assert_eq!(check(&healthy, "m1"), Ok(()));
    assert_eq!(check(&waiting.info("r1", "db0", "keys=0,expires=0,avg_ttl=0"), "m1"), Ok(()));
}

#[test]
fn rejoin_concerns_one_shard_and_waits_for_the_end_of_a_split_brain() {
    let healthy = Cluster::healthy(3, 1);
    let view = poll(&healthy);
    let holders = list_possible_holders(&view, view.member(healthy.id("r1")).unwrap());
    assert_eq!(holders, ["m1", "r1"].map(|name| target(&healthy, name)).into());
    assert!(describe_membership(&view, healthy.id("m1")).is_some());

    let view = poll(&healthy.clone().claims("m2", 7..=7));
    assert!(is_outdated_primary(&view, view.member(healthy.id("m1")).unwrap()));
    assert_eq!(describe_membership(&view, healthy.id("m1")), None);
}

#[test]
fn dead_node_is_found_by_its_address_and_its_id() {
    let cluster = Cluster::healthy(3, 1).kill("m1");
    let view = poll(&cluster);
    let id = cluster.id("m1");

    for name in
        [cluster.address("m1").to_string(), format!("rediss://{}", cluster.address("m1")), id.to_string()]
    {
        assert_eq!(find_node(&view, &name).map(|member| member.id), Ok(id), "{name}");
    }
    assert_eq!(find_node(&view, "absent:1").unwrap_err(), Refusal::UnknownNode("absent:1".to_owned()));
}

#[test]
fn full_node_gets_small_batches() {
    let bytes = |limit: u64| {
        ReplyRoom::new(&Info::parse(&format!("used_memory:1000000\r\nmaxmemory:{limit}\r\n")), None, None)
            .choose_batch_bytes()
    };
    assert_eq!([0, 1, 1_000_000_000].map(bytes), [4 << 20, 32 << 10, 4 << 20]);
}

#[test]
fn only_a_cache_that_evicts_anyway_gets_larger_batches_while_it_is_full() {
    let limits = |evicted: u64| {
        let info = format!("used_memory:1000000\r\nmaxmemory:1000000\r\nevicted_keys:{evicted}\r\n");
        let room = ReplyRoom::new(&Info::parse(&info), None, None);
        (room.choose_batch_bytes(), room.choose_scanned_keys(None), room.choose_lookups())
    };
    assert_eq!([0, 1].map(limits), [(32 << 10, 64, 256), (128 << 10, 256, 1024)]);
}

#[test]
fn lowest_limit_for_clients_decides_on_batches_and_keys() {
    let info = Info::parse("used_memory:40000000\r\nmaxmemory:100000000\r\nmem_clients_normal:1000000\r\n");
    let limits = |client_memory, output_limits| {
        let room = ReplyRoom::new(&info, Some(client_memory), Some(output_limits));
        (room.choose_batch_bytes(), room.limit_key())
    };

    assert_eq!(limits("0", "normal 0 0 0 slave 1000 100 60"), (4 << 20, None));
    assert_eq!(limits("5%", "normal 0 0 0"), (500_000, Some(3_000_000)));
    assert_eq!(limits("9000000", "normal 4000000 2000000 10"), (250_000, Some(1_500_000)));
    assert_eq!(limits("1000000", "normal 0 0 0"), (16 << 10, Some(16 << 10)));
}

#[test]
fn replies_to_the_daemon_get_half_of_the_room_and_what_a_cache_evicts_anyway() {
    let limit = |used: u64, policy: &str, client_memory, recent_evictions| {
        let info = format!(
            "used_memory:{used}\r\nmaxmemory:1000000000\r\nmaxmemory_policy:{policy}\r\nevicted_keys:7\r\ndb0:keys=1000000,expires=0\r\n"
        );
        ReplyRoom::new(&Info::parse(&info), client_memory, None).limit_replies(recent_evictions)
    };
    let full = 1_000_000_000;

    assert_eq!(limit(full - 2_000_000, "allkeys-lru", None, 0), 1_000_000);
    assert_eq!(limit(0, "allkeys-lru", Some("200000"), 0), 100_000);
    assert_eq!(limit(full, "allkeys-lru", None, 0), 128 << 10);
    assert_eq!(limit(full, "allkeys-lru", None, 3000), 3_000_000);
    assert_eq!(limit(full, "allkeys-lru", None, 500_000), full / 100);
    assert_eq!(limit(full, "volatile-lru", None, 500_000), 32 << 10, "no key has a TTL");
}

#[test]
fn managed_service_gets_the_way_of_its_provider() {
    let service = Service::find("elasticache").unwrap();
    let facts = ServiceFacts::from_service(service);

    let refusal = check_command(&facts, "CONFIG SET").unwrap_err();
    assert!(refusal.to_string().contains(service.change_setting.text));
    assert!(check_command(&facts, "CLUSTER FORGET").is_err());
    assert_eq!(check_command(&facts, "RESTORE"), Ok(()));
    assert_eq!(check_command(&ServiceFacts::default(), "CONFIG SET"), Ok(()));
}
