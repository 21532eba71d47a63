//! The keys and their memory by prefix, with real servers. The installed server and Valkey 9 list their keys in different ways.

use std::thread::sleep;
use std::time::Duration;

use super::command_totals::start_exact_exporter;
use super::denied_settings::{create_user, grant_access, seed};
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, field, server};
use common::samples::Samples;

const KEYS: &str = "rediscluster_key_prefix_keys";
const BYTES: &str = "rediscluster_key_prefix_memory_bytes";
const WITHOUT_TTL: &str = "rediscluster_key_prefix_memory_without_ttl_bytes";
const UNEXPLAINED: &str = "rediscluster_key_prefix_unexplained_memory_bytes";
const ENABLED: &str = "key_prefixes: true";

/// Runs a test with a cluster of one node of each kind of server.
fn with_each_server(test: fn(&Cluster, &str)) {
    for program in [server(), "valkey-9".to_owned()].iter().filter(|program| available(program)) {
        let cluster = Cluster::of(1, 0).program(program).conf("enable-debug-command yes").boot();
        test(&cluster, cluster.primary(0));
    }
}

/// Writes keys whose names begin with `start` and a colon, and have values of this many bytes.
fn populate(cluster: &Cluster, start: &str, keys: u32, bytes: u32) {
    let words = ["DEBUG", "POPULATE", &keys.to_string(), start, &bytes.to_string()];
    assert_eq!(cluster.cli(cluster.primary(0), &words), "OK");
}

/// Writes sessions of which each has a TTL.
fn write_sessions(cluster: &Cluster, keys: u32) {
    let script = "for i = 1, ARGV[1] do redis.call('SET', 'session:{a}' .. i, i, 'EX', 3600) end";
    cluster.cli(cluster.primary(0), &["EVAL", script, "1", "{a}", &keys.to_string()]);
}

fn await_all_rounds(exporter: &Exporter) -> Samples {
    exporter.until("there is a sample", |samples| samples.kind(KEYS).is_some());
    for _ in 0..4 {
        exporter.fresh();
    }
    exporter.fresh()
}

#[test]
fn estimates_are_near_the_truth_also_for_a_hash_tag_and_name_no_person() {
    with_each_server(|cluster, node| {
        populate(cluster, "session", 30_000, 100);
        populate(cluster, "report:{2027}", 20_000, 1000);
        populate(cluster, "ann@example.com", 5000, 10);
        populate(cluster, "customer4711", 20, 10);
        cluster.cli(node, &["SETRANGE", "video:1", "30000000", "x"]);

        let samples = await_all_rounds(&start_exact_exporter(node, ENABLED));

        let prefixes = Vec::from_iter(samples.all(KEYS, &[]).map(|(labels, _)| labels["prefix"].as_str()));
        assert_eq!(prefixes, ["report", "session", "other"]);
        for (prefix, key, keys) in
            [("session", "session:1000", 30_000.0), ("report", "report:{2027}:1000", 20_000.0)]
        {
            let bytes: f64 = cluster.cli(node, &["MEMORY", "USAGE", key]).parse().unwrap();
            for (name, truth) in [(KEYS, keys), (BYTES, keys * bytes)] {
                let estimate = samples.value(name, &[("prefix", prefix)]);
                assert!(
                    (0.8..1.2).contains(&(estimate / truth)),
                    "{name} of {prefix}: {estimate}, and not {truth}"
                );
            }
        }
        assert!(samples.value(UNEXPLAINED, &[]) > 25e6);
    });
}

#[test]
fn newest_keys_of_a_slot_have_the_same_chance_as_the_oldest() {
    with_each_server(|cluster, node| {
        for prefix in ["old", "middle", "new"] {
            let script = "for tag = 1, 2000 do for i = 1, 8 do redis.call('SET', ARGV[1] .. ':{' .. tag .. '}' .. i, 1) end end";
            cluster.cli(node, &["EVAL", script, "0", prefix]);
        }

        let samples = await_all_rounds(&start_exact_exporter(node, ENABLED));

        for prefix in ["old", "middle", "new"] {
            let keys = samples.value(KEYS, &[("prefix", prefix)]);
            assert!((13_000.0..19_000.0).contains(&keys), "{prefix}: {keys}");
        }
    });
}

#[test]
fn samples_change_no_idle_time_and_are_no_hits_and_no_requests() {
    with_each_server(|cluster, node| {
        populate(cluster, "session", 500, 10);
        let pair = [start_exact_exporter(node, ENABLED), start_exact_exporter(node, ENABLED)];

        let samples = await_all_rounds(&pair[0]);

        assert_eq!(samples.value(KEYS, &[("prefix", "session")]), 500.0);
        for name in ["requests", "keyspace_hits", "keyspace_misses"] {
            assert_eq!(samples.value(&format!("rediscluster_node_{name}_total"), &[]), 0.0, "{name}");
        }
        assert_eq!(samples.kind("rediscluster_command_calls_total"), None);
        let idle_seconds: u32 = cluster.cli(node, &["OBJECT", "IDLETIME", "session:7"]).parse().unwrap();
        assert!(idle_seconds >= 4, "{idle_seconds}");
    });
}

#[test]
fn memory_without_ttl_is_read_without_hits_and_requests() {
    with_each_server(|cluster, node| {
        populate(cluster, "cart", 500, 10);
        write_sessions(cluster, 500);

        let samples = await_all_rounds(&start_exact_exporter(node, ENABLED));

        let carts = [("prefix", "cart")];
        assert_eq!(samples.value(WITHOUT_TTL, &carts), samples.value(BYTES, &carts));
        assert_eq!(samples.value(WITHOUT_TTL, &[("prefix", "session")]), 0.0);
        // A poll can fall into a sample, and then counts the commands that are under way.
        for name in ["requests", "keyspace_hits", "keyspace_misses"] {
            let count = samples.value(&format!("rediscluster_node_{name}_total"), &[]);
            assert!(count < 150.0, "{name}: {count}");
        }
    });
}

#[test]
fn hash_tables_are_not_unexplained() {
    with_each_server(|cluster, node| {
        populate(cluster, "cart", 140_000, 10);

        let samples = await_all_rounds(&start_exact_exporter(node, ENABLED));

        let unexplained = samples.value(UNEXPLAINED, &[]);
        assert!(unexplained < 1.5e6, "{unexplained}");
    });
}

#[test]
fn user_without_the_permission_for_ttls_lacks_only_their_metric() {
    with_each_server(|cluster, node| {
        populate(cluster, "cart", 500, 10);
        write_sessions(cluster, 500);
        create_user(cluster, true);
        cluster.cli(
            node,
            &["ACL", "SETUSER", "monitor", "+scan", "+cluster|getkeysinslot", "+memory|usage", "%R~*"],
        );

        let samples = await_all_rounds(&start_exact_exporter(&seed(cluster), ENABLED));

        assert!(samples.value(KEYS, &[("prefix", "session")]) > 400.0);
        assert_eq!(samples.kind(WITHOUT_TTL), None);
        assert_eq!(samples.value("rediscluster_node_requests_failed_total", &[]), 0.0);
        let line = field(&cluster.cli(node, &["INFO", "commandstats"]), "cmdstat_pexpiretime").unwrap();
        assert!(line.contains("rejected_calls=1,"), "{line}");
    });
}

#[test]
fn node_whose_keys_have_all_expired_replies_while_writes_are_paused() {
    with_each_server(|cluster, node| {
        cluster.cli(node, &["DEBUG", "SET-ACTIVE-EXPIRE", "0"]);
        cluster.cli(
            node,
            &["EVAL", "for i = 1, 5000 do redis.call('SET', KEYS[1] .. i, i, 'PX', 100) end", "1", "a:{b}"],
        );
        sleep(Duration::from_millis(200));
        cluster.cli(node, &["CLIENT", "PAUSE", "60000", "WRITE"]);

        let samples = await_all_rounds(&start_exact_exporter(node, ENABLED));

        assert_eq!(samples.value("rediscluster_node_up", &[]), 1.0);
        assert!(!cluster.cli(node, &["INFO", "commandstats"]).contains("randomkey"));
    });
}

#[test]
fn missing_permission_is_refused_once_and_access_prints_it() {
    with_each_server(|cluster, node| {
        populate(cluster, "session", 500, 10);
        create_user(cluster, true);
        cluster.cli(
            node,
            &["ACL", "SETUSER", "monitor", "+acl|users", "+slowlog|get", "+scan", "+cluster|getkeysinslot"],
        );

        let denied = start_exact_exporter(&seed(cluster), ENABLED);
        denied.until("the note is there", |_| {
            denied.get("/api/v1/clusters", "").unwrap().body.contains("key_prefixes_denied")
        });
        denied.fresh();
        assert_eq!(denied.fresh().kind(KEYS), None);
        let line = field(&cluster.cli(node, &["INFO", "commandstats"]), "cmdstat_memory|usage").unwrap();
        assert!(line.contains("rejected_calls=1,"), "{line}");

        cluster.cli(node, &["ACL", "DELUSER", "monitor"]);
        let keys = format!("{ENABLED}, hot_keys: true, client_stats: true, watched_keys: [jobs]");
        grant_access(cluster, &format!("clusters: [{{name: a, seeds: ['{}'], {keys}}}]", seed(cluster)));

        let allowed = start_exact_exporter(&seed(cluster), ENABLED);
        allowed
            .until("the keys count", |samples| samples.find(KEYS, &[("prefix", "session")]) == Some(500.0));
        assert!(
            cluster.cli(node, &["ACL", "DRYRUN", "monitor", "GET", "session:1"]).contains("no permissions")
        );
    });
}
