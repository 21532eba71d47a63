//! A series follows its key to another node, and is never a false 0 on the way.

use super::{LENGTH, PENDING, find_length, start_exporter, write_config};
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, await_that, id, server};
use common::samples::Samples;
use common::streams::fill_stream;

/// The slot of the keys with the hash tag `{orders}`.
const SLOT: &str = "105";

/// Scrapes until the length of `orders` is known or unknown, and fails at any length but the true one.
fn await_orders(exporter: &Exporter, is_known: bool) -> Samples {
    exporter.until("the length has changed its state", |samples| {
        let length = find_length(samples, "orders");
        assert!(matches!(length, None | Some(30.0)), "{length:?}");
        length.is_some() == is_known
    })
}

fn assert_no_error_is_counted(samples: &Samples) {
    for code in ["ASK", "MOVED"] {
        assert_eq!(samples.sum("rediscluster_node_errors_total", &[("error", code)]), 0.0, "{code}");
    }
    assert_eq!(samples.sum("rediscluster_node_requests_failed_total", &[]), 0.0);
}

#[test]
fn series_goes_on_through_failovers() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).node_timeout_ms(2000).boot();
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    fill_stream(&cluster, primary, "orders");
    await_that("the replica has the group", || {
        cluster.cli(replica, &["INFO", "commandstats"]).contains("xgroup")
    });
    let exporter = start_exporter(&cluster, &["orders"]);

    assert_eq!(cluster.cli(replica, &["CLUSTER", "FAILOVER"]), "OK");
    exporter.until("the planned failover is counted", |samples| {
        assert_eq!(find_length(samples, "orders"), Some(30.0));
        samples.find("rediscluster_failovers_total", &[]) == Some(1.0)
    });
    await_that("the roles have changed", || {
        cluster.cli(primary, &["INFO"]).contains("master_link_status:up")
    });

    cluster.kill(replica);
    await_orders(&exporter, false);
    await_orders(&exporter, true);

    // The killed node returns without keys, and still claims its slots.
    cluster.start(replica);
    let samples = exporter.until("the old primary is a replica", |samples| {
        assert_ne!(find_length(samples, "orders"), Some(0.0));
        samples.find("rediscluster_node_replication_link_up", &[("redis_node", replica)]) == Some(1.0)
    });
    assert_eq!(samples.value(PENDING, &[]), 10.0);
    assert_no_error_is_counted(&samples);
}

#[test]
fn series_follow_each_step_of_a_migration_and_its_redirects_are_not_counted() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let source = cluster.primary(0);
    let target = cluster.primary(1);
    fill_stream(&cluster, source, "orders");
    assert_eq!(cluster.cli(source, &["RPUSH", "{orders}:wait", "a", "b"]), "2");
    let keys = ["orders", "{orders}:wait", "{orders}:missing"];
    let exporter = start_exporter(&cluster, &keys);

    let (host, port) = target.rsplit_once(':').unwrap();
    let source_id = id(&cluster, source);
    let target_id = id(&cluster, target);
    let steps: [(&str, &[&str]); 6] = [
        (target, &["CLUSTER", "SETSLOT", SLOT, "IMPORTING", &source_id]),
        (source, &["CLUSTER", "SETSLOT", SLOT, "MIGRATING", &target_id]),
        (source, &["MIGRATE", host, port, "orders", "0", "5000"]),
        (source, &["MIGRATE", host, port, "{orders}:wait", "0", "5000"]),
        (target, &["CLUSTER", "SETSLOT", SLOT, "NODE", &target_id]),
        (source, &["CLUSTER", "SETSLOT", SLOT, "NODE", &target_id]),
    ];
    for (node, words) in steps {
        assert_eq!(cluster.cli(node, words), "OK", "{words:?}");
        let samples = exporter.fresh();
        assert_eq!(keys.map(|key| find_length(&samples, key)), [30.0, 2.0, 0.0].map(Some), "{words:?}");
        assert_eq!(samples.value(PENDING, &[]), 10.0, "{words:?}");
    }

    assert!(cluster.cli(source, &["INFO", "errorstats"]).contains("errorstat_ASK"));
    assert_no_error_is_counted(&exporter.fresh());
}

/// Opens the slot of `orders` between the first two primaries, and moves that key. The third one has a mark of an earlier migration.
fn move_orders_into_open_slot(cluster: &Cluster) {
    let source = cluster.primary(0);
    let target = cluster.primary(1);
    let (host, port) = target.rsplit_once(':').unwrap();
    let source_id = id(cluster, source);
    let target_id = id(cluster, target);

    let steps: [(&str, &[&str]); 4] = [
        (cluster.primary(2), &["CLUSTER", "SETSLOT", SLOT, "IMPORTING", &source_id]),
        (target, &["CLUSTER", "SETSLOT", SLOT, "IMPORTING", &source_id]),
        (source, &["CLUSTER", "SETSLOT", SLOT, "MIGRATING", &target_id]),
        (source, &["MIGRATE", host, port, "orders", "0", "5000"]),
    ];
    for (node, words) in steps {
        assert_eq!(cluster.cli(node, words), "OK", "{words:?}");
    }
}

#[test]
fn redirects_are_followed_with_a_host_name_and_without_a_host() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).conf("cluster-announce-hostname localhost").boot();
    let source = cluster.primary(0);
    fill_stream(&cluster, source, "orders");
    let exporter = start_exporter(&cluster, &["orders"]);
    move_orders_into_open_slot(&cluster);

    let (_, port) = cluster.primary(1).rsplit_once(':').unwrap();
    for (endpoint_type, host) in [("hostname", "localhost"), ("unknown-endpoint", "")] {
        cluster.all(&["CONFIG", "SET", "cluster-preferred-endpoint-type", endpoint_type]);
        await_that("the redirect has this form", || {
            cluster.cli(source, &["TYPE", "orders"]).contains(&format!("ASK {SLOT} {host}:{port}"))
        });
        assert_eq!(find_length(&exporter.fresh(), "orders"), Some(30.0), "{endpoint_type}");
    }
}

#[test]
fn key_on_a_dead_target_is_not_read_from_another_node_that_imports_its_slot() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).conf("cluster-require-full-coverage no").boot();
    fill_stream(&cluster, cluster.primary(0), "orders");
    let exporter = start_exporter(&cluster, &["orders", "celery"]);
    move_orders_into_open_slot(&cluster);

    cluster.kill(cluster.primary(1));

    await_orders(&exporter, false);
    let samples = exporter.fresh();
    assert_eq!(["orders", "celery"].map(|key| find_length(&samples, key)), [None, Some(0.0)]);
}

#[test]
fn keys_of_a_dead_shard_have_no_series_and_the_others_keep_theirs() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0)
        .conf("cluster-require-full-coverage no")
        .conf("appendonly yes")
        .node_timeout_ms(2000)
        .boot();
    fill_stream(&cluster, cluster.primary(0), "orders");
    let exporter = start_exporter(&cluster, &["orders", "celery", "jobs"]);

    cluster.kill(cluster.primary(0));

    await_orders(&exporter, false);
    let samples = exporter.until("the peers flag the primary", |samples| {
        let uncovered = samples.find("rediscluster_slots_uncovered", &[("reason", "owner_failed")]);
        uncovered.is_some_and(|slots| slots > 0.0)
    });
    assert_eq!(["orders", "celery", "jobs"].map(|key| find_length(&samples, key)), [None, None, Some(0.0)]);
    assert_eq!(samples.all(PENDING, &[]).count(), 0);

    cluster.start(cluster.primary(0));
    assert_eq!(await_orders(&exporter, true).value(PENDING, &[]), 10.0);
}

#[test]
fn reload_adds_and_removes_keys_and_no_counter_jumps() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let seed = cluster.primary(0);
    fill_stream(&cluster, seed, "orders");
    let count_lookups = |samples: &Samples| {
        ["hits", "misses"].map(|kind| samples.sum(&format!("rediscluster_node_keyspace_{kind}_total"), &[]))
    };

    let exporter = Exporter::with_file(&write_config(seed, &[]));
    let before = count_lookups(&exporter.fresh());
    assert!(before[0] > 0.0);

    for keys in [&["orders", "jobs"][..], &["orders"], &[]] {
        exporter.reload(&write_config(seed, keys));
        exporter.until("the keys have changed", |samples| samples.all(LENGTH, &[]).count() == keys.len());

        let samples = exporter.fresh();
        let length = if keys.is_empty() { None } else { Some(30.0) };
        assert_eq!(find_length(&samples, "orders"), length);
        assert_eq!(count_lookups(&samples), before, "{keys:?}");
    }
}
