//! What is exported for each type of key, and what is not.

use super::{LENGTH, PENDING, find_length, list_notes, run_with_config, start_exporter, write_config};
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, server};
use common::streams::fill_stream;
use common::tools::run;

const AGE: &str = "rediscluster_stream_group_oldest_pending_age_seconds";
const LAG: &str = "rediscluster_stream_group_lag_entries";
const GROUPS: &str = "rediscluster_stream_groups";

/// Sends a command to the owner of its key.
fn write(cluster: &Cluster, words: &[&str]) {
    let reply = cluster.cli(cluster.primary(0), &[&["-c"], words].concat());
    assert!(!reply.contains("ERR"), "{words:?}: {reply}");
}

#[test]
fn each_key_has_one_series_whatever_its_type_and_name() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 1).boot();
    let odd = "a\"} 1\n\\ü \u{6}\u{16}";
    write(&cluster, &["RPUSH", "celery", "a"]);
    write(&cluster, &["SADD", "jobs", "a", "b"]);
    write(&cluster, &["ZADD", "queue", "1", "a", "2", "b", "3", "c"]);
    write(&cluster, &["HSET", odd, "a", "1", "b", "2", "c", "3", "d", "4"]);

    let keys = ["celery", "jobs", "queue", odd, "cel*"];
    let exporter = start_exporter(&cluster, &keys);
    let samples = exporter.scrape();
    assert_eq!(keys.map(|key| find_length(&samples, key)), [1.0, 2.0, 3.0, 4.0, 0.0].map(Some));

    write(&cluster, &["DEL", "celery"]);
    write(&cluster, &["SADD", "celery", "a", "b", "c", "d", "e"]);
    write(&cluster, &["DEL", "jobs"]);
    write(&cluster, &["SET", "queue", "text"]);

    let samples = exporter.fresh();
    assert_eq!(
        keys.map(|key| find_length(&samples, key)),
        [Some(5.0), Some(0.0), None, Some(4.0), Some(0.0)]
    );

    let notes = list_notes(&write_config(cluster.primary(0), &keys));
    assert_eq!(notes.len(), 1, "{notes:#?}");
    assert_eq!(notes[0]["note"], "watched_keys_of_other_type");
    assert_eq!(notes[0]["evidence"]["keys"], "\"queue\" (string)");
}

#[test]
fn disabled_command_is_a_note_and_other_keys_keep_their_series() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 0).conf("rename-command LLEN \"\"").boot();
    write(&cluster, &["RPUSH", "celery", "a"]);
    write(&cluster, &["SADD", "jobs", "a", "b"]);

    let keys = ["celery", "jobs"];
    let config = write_config(cluster.primary(0), &keys);
    let exporter = Exporter::with_file(&config);
    exporter.until("the set has a length", |samples| find_length(samples, "jobs").is_some());
    let samples = exporter.fresh();
    assert_eq!(keys.map(|key| find_length(&samples, key)), [None, Some(2.0)]);

    let notes = list_notes(&config);
    assert_eq!(notes.len(), 1, "{notes:#?}");
    assert_eq!(notes[0]["note"], "watched_keys_unsupported");
    assert_eq!(notes[0]["evidence"]["keys"], "\"celery\"");
}

#[test]
fn groups_have_their_counts_and_an_age_where_the_id_is_a_time() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    fill_stream(&cluster, node, "orders");
    write(&cluster, &["XGROUP", "CREATE", "orders", "idle", "$"]);

    let now: u64 = cluster.cli(node, &["TIME"]).lines().next().unwrap().parse().unwrap();
    for (key, id) in [("jobs", format!("{}000-0", now - 7200)), ("numbered", "1-1".to_owned())] {
        write(&cluster, &["XADD", key, &id, "a", "1"]);
        write(&cluster, &["XGROUP", "CREATE", key, "workers", "0"]);
        write(&cluster, &["XREADGROUP", "GROUP", "workers", "first", "STREAMS", key, ">"]);
    }

    let exporter = start_exporter(&cluster, &["orders", "jobs", "numbered"]);
    let samples = exporter.fresh();
    let read = |name, key, group| samples.find(name, &[("key", key), ("group", group)]);
    let has_lag = cluster.cli(node, &["XINFO", "GROUPS", "orders"]).contains("lag");

    assert_eq!(find_length(&samples, "orders"), Some(30.0));
    assert_eq!(samples.value(GROUPS, &[("key", "orders")]), 2.0);
    assert_eq!(read(LAG, "orders", "workers"), has_lag.then_some(20.0));
    assert_eq!(read(PENDING, "orders", "workers"), Some(10.0));
    assert_eq!(read("rediscluster_stream_group_consumers", "orders", "workers"), Some(1.0));
    assert_eq!(read(AGE, "orders", "idle"), Some(0.0));
    assert!((7200.0..10_800.0).contains(&read(AGE, "jobs", "workers").unwrap()));
    assert_eq!(read(PENDING, "numbered", "workers"), Some(1.0));
    assert_eq!(read(AGE, "numbered", "workers"), None);

    // After a deletion among the unread entries, a server no longer knows the lag.
    let newest = cluster.cli(node, &["XREVRANGE", "orders", "+", "-", "COUNT", "2"]);
    write(&cluster, &["XDEL", "orders", newest.lines().nth(3).unwrap()]);
    write(&cluster, &["XGROUP", "DESTROY", "orders", "idle"]);
    write(&cluster, &["DEL", "jobs"]);

    let samples = exporter.fresh();
    assert_eq!(samples.find(LAG, &[("key", "orders")]), None);
    assert_eq!(samples.all(PENDING, &[("key", "orders")]).count(), 1);
    assert_eq!(find_length(&samples, "jobs"), Some(0.0));
    assert_eq!(samples.find(PENDING, &[("key", "jobs")]), None);
}

#[test]
fn groups_past_the_limits_are_a_note_and_harm_no_other_metric() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);

    let create = "for i = 1, ARGV[1] do redis.call('XGROUP', 'CREATE', KEYS[1], i .. string.rep('g', ARGV[2]), 0, 'MKSTREAM') end";
    // The last list is longer than any reply that the exporter accepts.
    for (key, groups, name_bytes) in
        [("many", "150", "1"), ("too-many", "1001", "1"), ("huge", "20", "1000000")]
    {
        write(&cluster, &["EVAL", create, "1", key, groups, name_bytes]);
    }
    write(&cluster, &["RPUSH", "celery", "a"]);
    // These scripts can run for more than a second, which the exporter would report as a stall.
    write(&cluster, &["SLOWLOG", "RESET"]);

    let keys = ["many", "too-many", "huge", "celery"];
    let exporter = start_exporter(&cluster, &keys);
    let samples = exporter.until("the first groups are read", |samples| {
        samples.all(LENGTH, &[]).count() == 4 && samples.all(PENDING, &[]).count() == 100
    });
    assert_eq!(samples.value(GROUPS, &[("key", "many")]), 150.0);
    assert_eq!(samples.value("rediscluster_node_up", &[]), 1.0);

    let notes = list_notes(&write_config(node, &keys));
    let left_out = notes[0]["evidence"]["keys"].as_str().unwrap();
    assert!(left_out.contains("\"many\" (50 of 150)"), "{left_out}");
    assert!(left_out.contains("\"huge\" (all)"), "{left_out}");
}

#[test]
fn no_key_is_read_by_default_or_for_a_capture() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    write(&cluster, &["RPUSH", "private-queue", "a"]);
    assert_eq!(Exporter::start(&[node]).fresh().all(LENGTH, &[]).count(), 0);

    let directory = tempfile::tempdir().unwrap();
    let out = directory.path().join("capture");
    let out = out.to_str().unwrap();
    let (code, _) = run_with_config(&write_config(node, &["private-queue"]), &["capture", "--out", out]);
    assert_eq!(code, Some(0));

    let files = run("sh", &["-c", "cat \"$0\"/*/*", out]);
    assert!(files.contains("cluster_state:ok"));
    assert!(!files.contains("private-queue"));

    let commands = cluster.cli(node, &["INFO", "commandstats"]);
    for name in ["type", "asking", "llen"] {
        assert!(!commands.contains(&format!("cmdstat_{name}:")), "{name}");
    }
}

#[test]
fn list_of_groups_that_the_server_cuts_off_costs_no_other_metric() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).conf("client-output-buffer-limit normal 200kb 0 0").boot();
    let node = cluster.primary(0);
    let create = "for i = 1, 900 do redis.call('XGROUP', 'CREATE', KEYS[1], i .. string.rep('g', 250), 0, 'MKSTREAM') end";
    write(&cluster, &["EVAL", create, "1", "leaking"]);
    fill_stream(&cluster, node, "orders");

    let exporter = start_exporter(&cluster, &["leaking", "orders"]);
    let samples = exporter.until("the other stream has its groups", |samples| {
        assert_eq!(samples.value("rediscluster_node_up", &[]), 1.0);
        samples.find(PENDING, &[("key", "orders")]) == Some(10.0)
    });

    assert_eq!(samples.all(LENGTH, &[]).count(), 2);
    exporter.fresh();
    let page = exporter.get("/api/v1/clusters", "application/json").unwrap().body;
    assert!(page.contains("watched_keys_not_read"), "{page}");
    assert!(page.contains("leaking"), "{page}");
    let report: serde_json::Value = serde_json::from_str(&page).unwrap();
    assert!(!report["clusters"][0]["findings"].to_string().contains("clients_rejected"), "{page}");
}
