//! Situations of everyday operation: caches, containers, NAT, rolling upgrades, changed passwords. Each test has a state that
//! is healthy although it looks like a problem, or the reverse, and similar states with the opposite result.

use std::time::Duration;

use crate::common::scenario::{Analyzer, CheckedPoll, analyze, analyze_second, commands, evidence, steps};
use crate::common::simulated_cluster::{Cluster, Link, Server};
use redis_cluster_exporter::commands::CommandId;
use redis_cluster_exporter::model::address::{Address, Target};
use redis_cluster_exporter::model::cluster_nodes::FailureFlag;
use redis_cluster_exporter::model::cluster_view::SeedAddress;
use redis_cluster_exporter::model::errors::QueryError;

const POLL: Duration = Duration::from_secs(5);

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

/// Changes every node of a cluster.
fn on_all(cluster: Cluster, change: impl Fn(Cluster, &str) -> Cluster) -> Cluster {
    cluster.names().iter().fold(cluster, |cluster, name| change(cluster, name))
}

/// Sets fields of INFO on every node.
fn info_on_all(cluster: Cluster, fields: &[(&str, &str)]) -> Cluster {
    on_all(cluster, |cluster, name| {
        fields.iter().fold(cluster, |cluster, (key, value)| cluster.info(name, key, value))
    })
}

/// Polls the clusters one after the other, and returns the last result.
fn poll_all(analyzer: &mut Analyzer, polls: &[Cluster]) -> CheckedPoll {
    let results = (0..).zip(polls).map(|(poll, cluster)| analyzer.poll(&cluster.clone().later(POLL * poll)));
    results.last().unwrap()
}

// Memory.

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

#[test]
fn few_keys_with_a_ttl_do_not_prevent_full_memory() {
    let full = |keys: &str| {
        let cluster = with_memory("volatile-lru", "1000000000", "997000000", "1000000000");
        info_on_all(cluster, &[("db0", keys)])
    };
    let checked = analyze(&full("keys=40000000,expires=1"));
    assert_eq!(checked.findings("memory_exhaustion").len(), 3, "one for each primary");
    assert!(checked.findings("memory_exhaustion")[0].summary.contains("volatile-lru"));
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
    assert!(finding.summary.contains("850.0 MB are buffers of clients"), "{}", finding.summary);
    assert_eq!(evidence(finding, "client_buffers"), "850.0 MB");
}

#[test]
fn memory_that_a_fork_copies_fills_the_host() {
    let saving = |copied: &str| {
        let cluster = with_memory("noeviction", "0", "5000000000", "5500000000");
        analyze(&cluster.info("m1", "rdb_bgsave_in_progress", "1").info("m1", "current_cow_size", copied))
    };
    assert!(saving("500000000").is_clear("memory_exhaustion"));
    assert_eq!(evidence(saving("4000000000").finding("memory_exhaustion"), "share"), "0.95");
}

#[test]
fn maxmemory_that_the_host_does_not_have_is_risky() {
    let limited = |limit: &str, resident: &str| with_memory("noeviction", limit, "4000000000", resident);
    let too_much = analyze(&limited("64000000000", "6000000000"));
    let settings = evidence(too_much.finding("config_risky"), "settings");
    assert!(settings.contains("limits of 64.0 GB on a host of 10.0 GB"), "{settings}");
    assert!(
        analyze(&limited("64000000000", "4200000000")).is_clear_so_far("config_risky"),
        "half of the host is free"
    );
    assert!(analyze(&limited("9000000000", "6000000000")).is_clear_so_far("config_risky"));
    let together = at_one_address(limited("5000000000", "1000000000"), "10.1.0.1");
    assert!(evidence(analyze(&together).finding("config_risky"), "settings").contains("limits of 30.0 GB"));
}

#[test]
fn steady_eviction_with_steady_hit_rate_is_healthy() {
    let poll = |hits: u64, misses: u64, evicted: u64| {
        let counts = [hits, misses, evicted].map(|count| count.to_string());
        let fields = [
            ("maxmemory_policy", "allkeys-lru"),
            ("db0", "keys=1000000,expires=0"),
            ("keyspace_hits", &counts[0]),
            ("keyspace_misses", &counts[1]),
            ("evicted_keys", &counts[2]),
        ];
        info_on_all(healthy(), &fields)
    };
    let before = poll(900_000, 100_000, 5000);
    for (hits, misses, what) in
        [(9500, 500, "rises"), (9000, 1000, "is the same"), (8900, 1100, "fluctuates")]
    {
        let after = poll(900_000 + hits, 100_000 + misses, 6000);
        assert!(analyze_second(&before, &after.later(POLL)).is_clear("eviction_pressure"), "hit rate {what}");
    }
    let checked = analyze_second(&before, &poll(906_000, 104_000, 6000).later(POLL));
    assert_eq!(checked.findings("eviction_pressure").len(), 6, "fewer reads find their key");
    let unread = analyze_second(&before, &poll(900_000, 100_000, 6000).later(POLL));
    assert!(
        unread.unknown("eviction_pressure").contains("no reads"),
        "{:?}",
        unread.check_state("eviction_pressure")
    );
}

#[test]
fn unknown_memory_limit_is_reported() {
    let pod = with_memory("noeviction", "0", "4200000000", "4400000000");
    let pod = info_on_all(pod, &[("total_system_memory", "256000000000")]);
    let checked = analyze(&pod);
    assert!(checked.findings("memory_exhaustion").is_empty(), "it may have 256 GB");
    let finding = checked.finding("config_risky");
    assert!(finding.summary.contains("no limit is known"), "{}", finding.summary);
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
fn at_one_address(cluster: Cluster, host: &str) -> Cluster {
    let names = cluster.names();
    names
        .iter()
        .zip(7001..)
        .fold(cluster, |cluster, (name, port)| cluster.at(name, &Address::new(host, port)))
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
    assert!(one_host.finding("memory_exhaustion").summary.contains("6 nodes on 203.0.113.7 use 18.0 GB"));
    assert_eq!(one_host.findings("failure_domain_risk").len(), 1);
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

// Databases.

#[test]
fn keys_of_all_databases_count() {
    let keys = |cluster: Cluster, name: &str, count: u64| {
        cluster.info(name, "db0", "keys=5,expires=0").info(name, "db1", &format!("keys={count},expires=0"))
    };
    let even =
        ["m1", "m2", "m3"].iter().fold(healthy().server(Server::Valkey9), |c, name| keys(c, name, 200_000));
    assert!(analyze(&even).is_clear_so_far("load_imbalanced"));
    let hot = analyze(&keys(even.clone(), "m2", 900_000));
    assert!(hot.finding("load_imbalanced").summary.contains("keys"), "db1 of m2 has most of the keys");

    // COUNTKEYSINSLOT counts one database: 0 keys of the slot in db0 do not mean that nothing is left to move.
    let half = healthy().info("m2", "used_memory", "700000000").info("m1", "used_memory", "900000000");
    let half = half.info("m1", "used_memory_dataset", "890000000").info("m1", "db0", "keys=0,expires=0");
    let moving = (0..2000).fold(half, |cluster, slot| cluster.open_slot(slot, "m1", "m2"));
    let moving = (0..2000).fold(moving, |cluster, slot| cluster.key_count("m1", slot, 0));
    let moving = moving.info("m1", "db1", "keys=1000000,expires=0");
    assert_eq!(analyze(&moving).findings("migration_unsafe").len(), 1);
}

// Access.

fn locked_out(cluster: Cluster, error: &str) -> Cluster {
    on_all(cluster, |cluster, name| cluster.silent(name, QueryError::Auth(error.to_owned())))
}

#[test]
fn changed_password_of_the_exporter_does_not_page() {
    for error in [
        "WRONGPASS invalid username-password pair or user is disabled.",
        "NOAUTH Authentication required.",
        "cannot read the password from /run/secrets/redis: No such file or directory (os error 2)",
    ] {
        let checked = analyze_second(&healthy(), &locked_out(healthy(), error).later(POLL));
        assert_eq!(checked.firing(), ["view_incomplete"], "{error}");
        let finding = checked.finding("view_incomplete");
        assert!(finding.summary.starts_with("Exporter locked out: 6 of 6 nodes"), "{}", finding.summary);
        assert!(finding.summary.contains("password"), "{}", finding.summary);
    }
}

#[test]
fn user_that_exists_on_some_nodes_only_is_to_be_created_on_the_others() {
    let missing =
        QueryError::Auth("WRONGPASS invalid username-password pair or user is disabled.".to_owned());
    let cluster = healthy().silent("m1", missing.clone()).silent("m2", missing);
    let summary = &analyze(&cluster).finding("view_incomplete").summary.clone();
    assert!(summary.contains("create the same user"), "{summary}");
}

#[test]
fn exporter_that_starts_with_a_wrong_password_does_not_page() {
    let mut analyzer = Analyzer::new();
    let seed = Address::new("10.0.0.1", 6379);
    analyzer.seeds = Some(vec![SeedAddress { target: Target::Tcp(seed), was_member: false }]);
    let checked = analyzer.poll(&locked_out(healthy(), "WRONGPASS invalid username-password pair"));
    assert_eq!(checked.firing(), ["view_incomplete"]);
    assert!(checked.finding("view_incomplete").summary.starts_with("Exporter locked out"));
}

#[test]
fn dead_cluster_with_a_single_refusal_still_pages() {
    let refusing = locked_out(healthy(), "WRONGPASS invalid username-password pair");
    let dead = ["m1", "m2", "m3", "r1"].iter().fold(refusing.clone(), |cluster, name| cluster.hide(name));
    let checked = analyze_second(&healthy(), &dead.later(POLL));
    assert_eq!(checked.findings("cluster_unreachable").len(), 1);
    let one = analyze_second(&healthy(), &refusing.hide("m1").later(POLL));
    assert_eq!(one.firing(), ["view_incomplete"], "most nodes reply");
}

#[test]
fn servers_that_reply_without_cluster_commands_do_not_page() {
    let mut analyzer = Analyzer::new();
    let unsupported = QueryError::Unsupported("ERR This instance has cluster support disabled".to_owned());
    let checked =
        analyzer.poll(&on_all(healthy(), |cluster, name| cluster.silent(name, unsupported.clone())));
    assert_eq!(checked.firing(), ["view_incomplete"]);
    let finding = checked.finding("view_incomplete");
    assert!(finding.summary.contains("not in cluster mode"), "{}", finding.summary);
}

#[test]
fn unreachable_cluster_names_the_connection_limit_as_its_cause() {
    let full = QueryError::Rejected("ERR max number of clients reached".to_owned());
    let full = on_all(healthy(), |cluster, name| cluster.silent(name, full.clone()));
    let checked = analyze_second(&healthy(), &full.later(POLL));
    let summary = &checked.finding("cluster_unreachable").summary;
    assert!(summary.ends_with("(connection rejected: ERR max number of clients reached)."), "{summary}");
    assert_eq!(checked.findings("clients_near_limit").len(), 6);
}

#[test]
fn hidden_values_are_no_failures() {
    let hidden = info_on_all(healthy(), &[("rdb_last_bgsave_status", "-"), ("master_link_status", "-")]);
    assert_eq!(analyze(&hidden).firing(), [""; 0]);
}

#[test]
fn refused_pings_of_a_replica_are_no_refused_clients() {
    let errors = |name: &str, kind: &str| {
        let before = healthy().info(name, &format!("errorstat_{kind}"), "count=100");
        let after = healthy().info(name, &format!("errorstat_{kind}"), "count=110");
        analyze_second(&before, &after.later(POLL))
    };
    for kind in ["MISCONF", "OOM", "NOREPLICAS"] {
        assert!(errors("r1", kind).is_clear("commands_refused"), "{kind}: clients do not write to replicas");
        assert_eq!(errors("m1", kind).findings("commands_refused").len(), 1, "{kind}");
    }
    assert_eq!(errors("r1", "CLUSTERDOWN").findings("commands_refused").len(), 1, "clients can read there");
    let empty = |count: &str| healthy().join("m4").info("m4", "errorstat_MISCONF", count);
    let checked = analyze_second(&empty("count=5"), &empty("count=9").later(POLL));
    assert!(checked.is_clear("commands_refused"), "a primary without slots has no writes to refuse");
}

#[test]
fn commands_for_servers_with_tls_use_tls() {
    let mut analyzer = Analyzer::new();
    analyzer.setup.service.uses_tls = true;
    let checked = analyzer.poll(&healthy().link("r1", Link::Down { seconds: 60 }));
    let command = &commands(&checked, "replica_link_down")[1];
    assert!(command.starts_with("timeout 5 redis-cli --tls -h 10.0.0."), "{command}");
}

#[test]
fn commands_for_the_whole_cluster_have_ipv6_addresses_without_brackets() {
    let cluster = Cluster::healthy(2, 0).assign("m1", 0..=16000).at("m1", &Address::new("2001:db8::1", 6379));
    let checked = analyze(&cluster);
    let rebalance = commands(&checked, "slots_imbalanced");
    assert_eq!(rebalance, ["redis-cluster-exporter plan rebalance '[2001:db8::1]:6379'"]);
    let alone = analyze(&Cluster::healthy(1, 0).at("m1", &Address::new("2001:db8::1", 6379)));
    let add = commands(&alone, "too_few_primaries");
    assert_eq!(add[0], "timeout 300 redis-cli --cluster add-node NEW_HOST:NEW_PORT 2001:db8::1:6379");
}

// Settings.

#[test]
fn changed_default_is_no_drift_during_an_upgrade() {
    let upgraded = |cluster: Cluster, names: &[&str]| {
        names.iter().fold(cluster, |cluster, name| {
            let cluster = cluster.info(name, "valkey_version", "9.1.2");
            cluster.setting(name, "repl-backlog-size", "10485760")
        })
    };
    for names in [&["r1"][..], &["r1", "r2", "r3"], &["r1", "r2", "r3", "m1", "m2"]] {
        assert!(analyze(&upgraded(healthy(), names)).is_clear("config_drift"), "{names:?}");
    }
    let drift = upgraded(healthy(), &["r1", "r2"]).setting("m3", "repl-timeout", "10");
    let checked = analyze(&drift);
    let finding = checked.finding("config_drift");
    assert!(finding.summary.contains("repl-timeout") && !finding.summary.contains("repl-backlog-size"));
    let memory = upgraded(healthy(), &["r1"]).setting("r1", "maxmemory", "0");
    assert_eq!(analyze(&memory).findings("config_drift").len(), 1, "no version has another default");
    let done = on_all(healthy(), |cluster, name| cluster.info(name, "valkey_version", "9.1.2"));
    let done = done.setting("m1", "repl-backlog-size", "10485760");
    assert_eq!(analyze(&done).findings("config_drift").len(), 1, "all versions are equal");
}

#[test]
fn write_quorum_without_a_spare_replica_is_risky() {
    let with = |replicas, wanted: &str| {
        let cluster = Cluster::healthy(3, replicas);
        analyze(&on_all(cluster, |cluster, name| cluster.setting(name, "min-replicas-to-write", wanted)))
    };
    let strict = with(1, "1");
    assert!(strict.finding("config_risky").summary.contains("min-replicas-to-write"));
    let command = "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET min-replicas-to-write 0".to_owned();
    assert!(commands(&strict, "config_risky").contains(&command));
    assert!(with(2, "1").is_clear_so_far("config_risky"), "one replica may be lost");
    let unchecked = on_all(healthy(), |cluster, name| {
        cluster.setting(name, "min-replicas-to-write", "1").setting(name, "min-replicas-max-lag", "0")
    });
    assert!(analyze(&unchecked).is_clear_so_far("config_risky"), "0 disables it");
}

#[test]
fn maxmemory_differs_while_a_service_changes_the_size_of_nodes() {
    let larger = healthy().info("r1", "maxmemory", "2000000000");
    let larger = on_all(larger, |cluster, name| {
        cluster.refuse(name, CommandId::ConfigGet, "ERR unknown command 'CONFIG', with args beginning with: ")
    });
    assert_eq!(analyze(&larger).findings("config_drift").len(), 1, "CONFIG is renamed");
    let managed = on_all(larger, |cluster, name| cluster.info(name, "os", "Amazon ElastiCache"));
    assert!(analyze(&managed).is_clear("config_drift"));
}

#[test]
fn failed_save_does_not_matter_without_persistence() {
    let failed = |save: &str, aof: &str| {
        let cluster = healthy().info("m1", "rdb_last_bgsave_status", "err").info("m1", "aof_enabled", aof);
        analyze(&cluster.setting("m1", "save", save))
    };
    // Nothing is meant to be saved, or the AOF is fine. The save may have been a backup of today.
    for aof in ["0", "1"] {
        assert!(failed("", aof).unknown("persistence_failing").ends_with("has not seen when"));
    }
    assert_eq!(failed("3600 1", "0").findings("persistence_failing").len(), 1);
    let backup =
        |status: &str| healthy().setting("m1", "save", "").info("m1", "rdb_last_bgsave_status", status);
    let mut watch = Analyzer::new();
    watch.poll(&backup("ok"));
    let day = Duration::from_secs(86_400);
    assert_eq!(watch.poll(&backup("err").later(POLL)).findings("persistence_failing").len(), 1, "a backup");
    assert!(watch.poll(&backup("err").later(POLL + day)).is_clear("persistence_failing"), "a day ago");
    let unknown = healthy().info("m1", "rdb_last_bgsave_status", "err");
    let unknown = unknown.refuse("m1", CommandId::ConfigGet, "NOPERM no permissions");
    assert_eq!(analyze(&unknown).findings("persistence_failing").len(), 1, "save points are not known");
}

// Replicas.

#[test]
fn old_entry_of_a_replica_does_not_mean_that_replicas_are_wanted() {
    let without = Cluster::healthy(3, 0).join_replica("old", "m1").noaddr("old");
    let without = without.everywhere("old", |row| row.health = FailureFlag::Fail);
    assert!(analyze(&without).is_clear("replicas_missing"));
    let all_lost = ["r1", "r2", "r3"].iter().fold(healthy(), |cluster, name| cluster.noaddr(name));
    assert_eq!(analyze(&all_lost).findings("replicas_missing").len(), 3, "every primary had a replica");
    let one_lost = healthy().noaddr("r1");
    assert_eq!(analyze(&one_lost).findings("replicas_missing").len(), 1, "the others have one");
}

/// The replicas with these names follow another primary.
fn follow(cluster: Cluster, replicas: &[&str], primary: &str) -> Cluster {
    replicas
        .iter()
        .fold(cluster, |cluster, name| cluster.everywhere(name, |row| row.primary = Some(primary.to_owned())))
}

#[test]
fn full_syncs_after_a_change_of_primary_are_expected() {
    let all = ["r1_1", "r1_2", "r1_3"];
    let polls = |link: Link, counts: [u64; 5]| {
        let start = Cluster::healthy(3, 3);
        let there = follow(start.clone(), &all, "m2");
        let there = all.iter().fold(there, |cluster, name| cluster.link(name, link));
        let back = follow(start.clone(), &all, "m2");
        let count =
            |cluster: &Cluster, syncs: u64| cluster.clone().info("m2", "sync_full", &syncs.to_string());
        [
            count(&start, counts[0]),
            count(&start, counts[1]),
            count(&there, counts[2]),
            count(&back, counts[3]),
            count(&back, counts[4]),
        ]
    };
    let during = polls(Link::Syncing, [3, 3, 6, 6, 6]);
    assert!(poll_all(&mut Analyzer::new(), &during).is_clear("resync_loop"));
    let counted_first = polls(Link::Syncing, [3, 6, 6, 6, 6]);
    assert!(
        poll_all(&mut Analyzer::new(), &counted_first).is_clear("resync_loop"),
        "m2 replied later than the replicas"
    );
    let counted_last = polls(Link::Up, [3, 3, 3, 6, 6]);
    assert!(
        poll_all(&mut Analyzer::new(), &counted_last).is_clear("resync_loop"),
        "the old link was still up"
    );
    let again = polls(Link::Syncing, [3, 3, 6, 6, 9]);
    assert_eq!(
        poll_all(&mut Analyzer::new(), &again).findings("resync_loop").len(),
        1,
        "a second sync of each"
    );
}

#[test]
fn every_change_of_primary_explains_a_full_sync() {
    let all = ["r1_1", "r1_2", "r1_3"];
    let start = Cluster::healthy(3, 3);
    let poll = |primary: &str, syncs: u64| {
        follow(start.clone(), &all, primary).info("m2", "sync_full", &syncs.to_string())
    };
    let polls = [
        poll("m1", 3),
        poll("m2", 6),
        poll("m2", 6),
        poll("m1", 6),
        poll("m1", 6),
        poll("m2", 9),
        poll("m2", 9),
    ];
    assert!(poll_all(&mut Analyzer::new(), &polls).is_clear("resync_loop"));
}
