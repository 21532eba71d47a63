//! The memory of caches, of containers and of nodes behind NAT.

use rce_cluster::commands::CommandId;
use rce_cluster::model::address::Address;

use crate::checks::polls::{healthy, info_on_all, on_all};
use common::scenario::{Analyzer, analyze, evidence, steps};
use common::simulated_cluster::{Cluster, Server};

/// A cache on hosts of 10 GB: policy, maxmemory, used and resident memory of every node.
fn with_memory(policy: &str, maxmemory: &str, used: &str, resident: &str) -> Cluster {
    let fields = [
        ("total_system_memory", "10000000000"),
        ("maxmemory_policy", policy),
        ("maxmemory", maxmemory),
        ("used_memory", used),
        ("used_memory_rss", resident),
        ("mem_fragmentation_ratio", "1.05"),
    ];
    let cluster = info_on_all(healthy(), &fields);
    on_all(cluster, |cluster, name| {
        cluster.setting(name, "maxmemory", maxmemory).setting(name, "maxmemory-policy", policy)
    })
}

#[test]
fn full_cache_within_the_memory_of_its_host_is_healthy() {
    for policy in ["allkeys-lru", "allkeys-lfu", "allkeys-random"] {
        let cache = with_memory(policy, "8000000000", "8000000000", "8500000000");
        assert!(analyze(&cache).is_clear("memory_exhaustion"), "{policy}");

        let mut configured = Analyzer::new();
        configured.setup.limits.host_memory_bytes = Some(10_000_000_000);
        let pod = info_on_all(cache, &[("total_system_memory", "256000000000")]);
        assert!(configured.poll(&pod).is_clear("memory_exhaustion"), "{policy} in a container");
    }

    let unlimited = with_memory("allkeys-lru", "0", "8000000000", "8500000000");
    assert_eq!(analyze(&unlimited).findings("memory_exhaustion").len(), 6, "nothing stops its growth");

    let too_large = with_memory("allkeys-lru", "12000000000", "8000000000", "8500000000");
    assert_eq!(analyze(&too_large).findings("memory_exhaustion").len(), 6, "maxmemory exceeds the host");

    let fragmented = with_memory("allkeys-lru", "8000000000", "8000000000", "9700000000");
    assert_eq!(analyze(&fragmented).findings("memory_exhaustion").len(), 6, "the host has no memory left");
}

/// Gives all nodes but `m1` a host with plenty of memory.
fn with_one_small_host(cluster: Cluster) -> Cluster {
    let roomy = info_on_all(cluster, &[("total_system_memory", "64000000000")]);
    roomy.info("m1", "total_system_memory", "10000000000")
}

#[test]
fn cache_whose_limit_equals_its_host_gets_a_lower_limit() {
    let warm = |policy, keys| {
        let cluster = with_one_small_host(with_memory(policy, "10000000000", "7900000000", "8800000000"));
        info_on_all(cluster, &[("db0", keys), ("evicted_keys", "5000"), ("mem_not_counted_for_evict", "0")])
    };

    for cache in [warm("allkeys-lru", "keys=9000,expires=0"), warm("volatile-lfu", "keys=9000,expires=9000")]
    {
        let checked = analyze(&cache);
        assert_eq!(checked.finding("memory_exhaustion").situation, "cache_limit_too_high");
        for code in ["memory_exhaustion", "config_risky"] {
            let commands = checked.shown_commands(code);
            let changes = commands.iter().filter(|line| line.ends_with("CONFIG SET maxmemory 8058000000"));
            assert_eq!(changes.count(), 2, "the primary and its replica: {commands:#?}");
        }
    }

    let lowered = analyze(&with_memory("allkeys-lru", "8058000000", "7900000000", "8800000000"));
    assert!(lowered.is_clear("memory_exhaustion") && lowered.is_clear_so_far("config_risky"));

    // These would refuse writes at a lower limit, or evict their few sessions.
    for store in [warm("noeviction", "keys=9000,expires=9000"), warm("volatile-lru", "keys=9000,expires=900")]
    {
        let checked = analyze(&store);
        assert_eq!(checked.finding("memory_exhaustion").situation, "no_memory_left");
        assert_eq!(checked.finding("config_risky").situation, "no_room_for_a_limit");
    }
}

#[test]
fn full_cache_on_a_full_host_gets_no_command_that_evicts_keys() {
    let full = with_memory("allkeys-lru", "9000000000", "8990000000", "9700000000");

    let checked = analyze(&with_one_small_host(full));

    checked.assert_steps("memory_exhaustion", &["Make room for forks"]);
}

#[test]
fn empty_cache_on_a_full_shared_host_keeps_room_to_work() {
    let mut caches = with_memory("allkeys-lru", "10000000000", "2000000", "10000000");
    for name in ["m1", "r1"] {
        caches = caches.info(name, "used_memory", "4200000000").info(name, "used_memory_rss", "4300000000");
    }

    let commands = analyze(&at_one_address(caches, "10.1.0.1")).shown_commands("memory_exhaustion");

    let small = commands.iter().filter(|line| line.ends_with("CONFIG SET maxmemory 833333333"));
    assert_eq!(small.count(), 4, "{commands:#?}");
}

#[test]
fn limit_as_large_as_the_container_is_risky_before_the_cache_is_warm() {
    let poll = |limit| {
        let mut analyzer = Analyzer::new();
        analyzer.setup.limits.host_memory_bytes = Some(4_000_000_000);
        let empty = with_memory("allkeys-lru", limit, "10000000", "30000000");
        analyzer.poll(&info_on_all(empty, &[("mem_not_counted_for_evict", "0")]))
    };

    let commands = poll("4000000000").shown_commands("config_risky");
    assert!(commands[0].contains("CONFIG SET maxmemory 3180000000"), "{commands:#?}");
    assert!(poll("3180000000").is_clear_so_far("config_risky"));
}

#[test]
fn few_keys_with_a_ttl_do_not_prevent_full_memory() {
    let full = |keys: &str| {
        let cluster = with_memory("volatile-lru", "1000000000", "997000000", "1000000000");
        info_on_all(cluster, &[("db0", keys)])
    };

    let checked = analyze(&full("keys=40000000,expires=1"));
    assert_eq!(checked.findings("memory_exhaustion").len(), 3, "one for each primary");
    assert!(checked.findings("memory_exhaustion")[0].summary().contains("volatile-lru"));

    let without_ttl = analyze(&full("keys=400,expires=0"));
    assert!(without_ttl.findings("memory_exhaustion")[0].summary().contains("None of its keys has a TTL"));

    let half = analyze(&full("keys=40000000,expires=20000000"));
    assert!(half.is_clear("memory_exhaustion"), "half of the keys can be evicted");

    let elsewhere = info_on_all(full("keys=10,expires=0"), &[("db3", "keys=40000000,expires=30000000")]);
    assert!(analyze(&elsewhere).is_clear("memory_exhaustion"), "keys of all databases count");
}

#[test]
fn buffers_that_displace_the_keys_of_a_cache_are_reported() {
    let cache = |buffers: &str| {
        let cluster = with_memory("allkeys-lru", "1000000000", "1000000000", "1050000000");
        cluster.info("m1", "mem_clients_normal", buffers)
    };

    assert!(analyze(&cache("300000000")).is_clear("memory_exhaustion"), "most of the memory has keys");

    let checked = analyze(&cache("850000000"));
    let finding = checked.finding("memory_exhaustion");
    assert!(finding.summary().contains("850.0 MB are buffers of clients"), "{}", finding.summary());
    assert_eq!(evidence(finding, "client_buffers"), "850.0 MB");
}

#[test]
fn memory_that_a_fork_copies_fills_the_host() {
    let saving = |copied: &str| {
        let cluster = with_memory("noeviction", "0", "5000000000", "5500000000");
        analyze(&cluster.info("m1", "rdb_bgsave_in_progress", "1").info("m1", "current_cow_size", copied))
    };

    assert!(saving("500000000").is_clear("memory_exhaustion"));

    let checked = saving("4000000000");
    let finding = checked.finding("memory_exhaustion");
    assert_eq!(evidence(finding, "share"), "0.95");
    assert_eq!(evidence(finding, "rss"), "5.5 GB");
    assert_eq!(evidence(finding, "copied_pages"), "4.0 GB");
    let parts = "4.0 GB are pages that were copied while 10.0.0.1:6379 is saving its keys";
    assert!(finding.summary().contains(parts), "{}", finding.summary());
    assert!(checked.shown_steps("memory_exhaustion")[0].starts_with("Pause the job"));
}

#[test]
fn finding_about_a_sum_names_its_largest_parts() {
    let fragmented = with_memory("noeviction", "0", "3000000000", "3100000000");
    let fragmented = fragmented.info("m1", "used_memory_rss", "9000000000");

    let checked = analyze(&fragmented.info("m1", "used_memory_dataset", "2900000000"));
    let finding = checked.finding("memory_exhaustion");
    assert!(
        finding.summary().contains("6.0 GB are wasted by fragmentation, 2.9 GB are keys."),
        "{}",
        finding.summary()
    );
    assert_eq!(finding.situation, "fragmentation");

    let links = healthy().info("m1", "maxclients", "100").info("m1", "cluster_connections", "70");
    let checked = analyze(&links.info("m1", "connected_clients", "20"));
    let summary = &checked.finding("clients_near_limit").summary();
    assert!(summary.ends_with("70 of them are links of the cluster bus."), "{summary}");
}

#[test]
fn maxmemory_that_the_host_does_not_have_is_risky() {
    let limited = |limit: &str, resident: &str| with_memory("noeviction", limit, "4000000000", resident);

    let too_much = analyze(&limited("64000000000", "6000000000"));
    let settings = evidence(too_much.finding("config_risky"), "settings");
    assert!(settings.contains("limits of 64.0 GB on a host of 10.0 GB"), "{settings}");

    let half_free = analyze(&limited("10000000000", "4200000000"));
    assert!(evidence(half_free.finding("config_risky"), "settings").contains("limits of 10.0 GB"));
    assert!(analyze(&limited("9000000000", "6000000000")).is_clear_so_far("config_risky"));

    let together = at_one_address(limited("5000000000", "1000000000"), "10.1.0.1");
    assert!(evidence(analyze(&together).finding("config_risky"), "settings").contains("limits of 30.0 GB"));
}

#[test]
fn unknown_memory_limit_is_reported() {
    let pod = with_memory("noeviction", "0", "4200000000", "4400000000");
    let pod = info_on_all(pod, &[("total_system_memory", "256000000000")]);

    let checked = analyze(&pod);
    assert!(checked.findings("memory_exhaustion").is_empty(), "it may have 256 GB");
    let finding = checked.finding("config_risky");
    assert!(finding.summary().contains("no limit is known"), "{}", finding.summary());
    assert!(steps(&checked, "config_risky")[0].text.contains("host_memory_bytes"), "{finding:?}");

    let mut configured = Analyzer::new();
    configured.setup.limits.host_memory_bytes = Some(16_000_000_000);
    assert!(configured.poll(&pod).is_clear_so_far("config_risky"), "the limit is configured");

    configured.setup.limits.host_memory_bytes = Some(4_294_967_296);
    assert_eq!(configured.poll(&pod).findings("memory_exhaustion").len(), 6);

    let limited = on_all(pod, |cluster, name| cluster.setting(name, "maxmemory", "5000000000"));
    assert!(analyze(&limited).is_clear_so_far("config_risky"), "maxmemory is set");

    let small = on_all(healthy(), |cluster, name| cluster.setting(name, "maxmemory", "0"));
    assert!(analyze(&small).is_clear_so_far("config_risky"), "little data needs no limit");
}

/// Every node at the same address, with a port each.
fn at_one_address(mut cluster: Cluster, host: &str) -> Cluster {
    for (name, port) in cluster.names().iter().zip(7001..) {
        cluster = cluster.at(name, &Address::new(host, port));
    }
    cluster
}

#[test]
fn impossible_memory_limits_do_not_hide_a_full_host() {
    let fields = [
        ("maxmemory", "9223372036854775807"),
        ("used_memory_rss", "300000000"),
        ("total_system_memory", "1000000000"),
    ];
    let cluster = info_on_all(at_one_address(Cluster::healthy(3, 0), "127.0.0.1"), &fields);

    assert_eq!(evidence(analyze(&cluster).finding("memory_exhaustion"), "share"), "0.90");
}

#[test]
fn machines_behind_one_nat_address_are_not_one_host() {
    let busy = with_memory("noeviction", "0", "3000000000", "3000000000");
    let one_address = at_one_address(busy, "203.0.113.7");
    let forwarded = on_all(one_address.clone(), |cluster, name| {
        cluster.setting(name, "cluster-announce-ip", "203.0.113.7")
    });

    let checked = analyze(&forwarded);
    assert!(checked.findings("memory_exhaustion").is_empty(), "30 % of each machine");
    assert!(
        checked.unknown("memory_exhaustion").contains("203.0.113.7"),
        "{:?}",
        checked.check_state("memory_exhaustion")
    );
    assert!(checked.findings("failure_domain_risk").is_empty());
    assert!(checked.unknown("failure_domain_risk").contains("203.0.113.7"));

    let sizes = forwarded.clone().info("m1", "total_system_memory", "16000000000");
    assert!(analyze(&sizes).is_clear("memory_exhaustion"), "one machine has one size");

    let silent = on_all(one_address.clone(), |cluster, name| {
        cluster.refuse(name, CommandId::ConfigGet, "NOPERM no permissions")
    });
    assert!(analyze(&silent).findings("memory_exhaustion").is_empty(), "settings are not known");

    let full = info_on_all(forwarded, &[("used_memory_rss", "9000000000")]);
    assert_eq!(analyze(&full).findings("memory_exhaustion").len(), 6, "each machine is full by itself");

    // Without `cluster-announce-ip`, a node announces an address of its own machine.
    let one_host = analyze(&one_address);
    assert!(one_host.finding("memory_exhaustion").headline.contains("host 203.0.113.7"));
    assert!(one_host.finding("memory_exhaustion").summary().contains("6 nodes use 18.0 GB"));
    assert_eq!(one_host.findings("failure_domain_risk").len(), 1);
}

/// Six nodes without `maxmemory` that announce one address. Each reports a machine of 10 GB, and uses 1.5 GB.
fn with_announced_address() -> Cluster {
    let cluster = at_one_address(with_memory("noeviction", "0", "1500000000", "1500000000"), "203.0.113.7");
    on_all(cluster, |cluster, name| cluster.setting(name, "cluster-announce-ip", "203.0.113.7"))
}

#[test]
fn nodes_that_announce_one_address_and_would_fill_one_machine_are_unknown_without_their_size() {
    let mut with_size = Analyzer::new();
    with_size.setup.limits.host_memory_bytes = Some(10_000_000_000);

    assert!(analyze(&with_announced_address()).unknown("memory_exhaustion").contains("host_memory_bytes"));
    assert!(with_size.poll(&with_announced_address()).is_clear("memory_exhaustion"));
}

/// The first replica needs so many GB for the keys that its primary keeps in 1 GB. Both have a `maxmemory` of 2 GB.
fn with_large_replica(used_gb: f64) -> Cluster {
    let used = format!("{:.0}", used_gb * 1e9);
    let cluster = with_memory("volatile-lru", "2000000000", "1000000000", "1000000000");
    let mut cluster =
        info_on_all(cluster, &[("used_memory_dataset", "990000000"), ("db0", "keys=900,expires=900")]);
    for field in ["used_memory", "used_memory_rss", "used_memory_dataset"] {
        cluster = cluster.info("r1", field, &used);
    }
    cluster
}

#[test]
fn replica_above_its_maxmemory_fills_its_host_and_the_keys_are_not_blamed() {
    for used_gb in [8.5, 9.2, 9.7] {
        let checked = analyze(&with_large_replica(used_gb));

        let summary = &checked.finding("memory_exhaustion").summary();
        assert!(summary.contains("used by replica 10.0.0.4:6379 beyond what its primary needs"), "{summary}");
        checked.assert_steps("memory_exhaustion", &["Find out what `10.0.0.4:6379` keeps", "Give"]);
    }
}

#[test]
fn shard_whose_only_replica_would_evict_its_keys_is_not_ready_for_a_failover() {
    let checked = analyze(&with_large_replica(5.0));

    let summary = &checked.finding("failover_not_ready").summary();
    assert!(summary.contains("10.0.0.4:6379 uses 5.0 GB and has a maxmemory of 2.0 GB"), "{summary}");
    checked.assert_steps("failover_not_ready", &["Remove the weakness"]);
    assert!(
        analyze(&with_large_replica(5.0).join_replica("x1", "m1").info("x1", "db0", "keys=900,expires=900"))
            .is_clear("failover_not_ready")
    );
}

#[test]
fn replica_of_a_full_cache_may_exceed_its_maxmemory_a_little() {
    let cache = with_memory("allkeys-lru", "1000000000", "1000000000", "1050000000");

    assert!(analyze(&cache.clone().info("r1", "used_memory", "1120000000")).is_clear("failover_not_ready"));
    assert_eq!(
        analyze(&cache.info("r1", "used_memory", "3000000000")).findings("failover_not_ready").len(),
        1
    );
}

#[test]
fn announced_address_at_which_the_nodes_listen_is_one_machine() {
    let bound =
        info_on_all(with_announced_address(), &[("listener0", "name=tcp,bind=203.0.113.7,port=7001")]);
    let mut analyzer = Analyzer::new();
    analyzer.setup.limits.host_memory_bytes = Some(10_000_000_000);

    let checked = analyzer.poll(&bound);

    assert!(checked.finding("memory_exhaustion").summary().contains("6 nodes use 9.0 GB of its 10.0 GB"));
}

#[test]
fn impossible_dataset_size_is_unknown() {
    let underflow = healthy().info("m1", "used_memory_dataset", "18446744073709551000");
    let large = on_all(underflow, |cluster, name| match name {
        "m1" => cluster,
        _ => cluster.info(name, "used_memory_dataset", "190000000"),
    });
    assert!(analyze(&large).is_clear_so_far("load_imbalanced"));

    let beyond_used = healthy().info("m1", "used_memory_dataset", "900000000000");
    assert!(analyze(&beyond_used).is_clear_so_far("load_imbalanced"));
}

#[test]
fn keys_of_all_databases_count() {
    let keys = |cluster: Cluster, name: &str, count: u64| {
        cluster.info(name, "db0", "keys=5,expires=0").info(name, "db1", &format!("keys={count},expires=0"))
    };

    let mut even = healthy().server(Server::Valkey9);
    for name in ["m1", "m2", "m3"] {
        even = keys(even, name, 200_000);
    }
    assert!(analyze(&even).is_clear_so_far("load_imbalanced"));

    let hot = analyze(&keys(even.clone(), "m2", 900_000));
    assert!(hot.finding("load_imbalanced").summary().contains("keys"), "db1 of m2 has most of the keys");

    // COUNTKEYSINSLOT counts one database: 0 keys of the slot in db0 do not mean that nothing is left to move.
    let half = healthy().info("m2", "used_memory", "700000000").info("m1", "used_memory", "900000000");
    let half = half.info("m1", "used_memory_dataset", "890000000").info("m1", "db0", "keys=0,expires=0");
    let mut moving = half;
    for slot in 0..2000 {
        moving = moving.open_slot(slot, "m1", "m2");
    }
    for slot in 0..2000 {
        moving = moving.key_count("m1", slot, 0);
    }
    let moving = moving.info("m1", "db1", "keys=1000000,expires=0");
    assert_eq!(analyze(&moving).findings("migration_unsafe").len(), 1);
}
