//! The permissions that `access` and the note print allow the watched keys, and nothing else.

use serde_json::{Value, json};

use super::{LENGTH, PENDING, find_length, list_notes, set_slow_interval, write_config};
use crate::real_cluster::denied_settings::{create_user, grant_access, seed};
use common::exporter::Exporter;
use common::real_servers::{Cluster, available, cli, cli_program, server};
use common::streams::fill_stream;
use common::tools::run;

const KEYS: [&str; 3] = ["orders", "a*", "it's $(x) \"y\"\n+@all"];

fn run_commands(note: &Value) {
    for command in note["commands"].as_array().unwrap() {
        let line = command.as_str().unwrap().replacen("redis-cli", &cli_program(), 1);
        run("sh", &["-c", &line]);
    }
}

#[test]
fn user_of_access_reads_only_the_lengths_of_these_keys() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    fill_stream(&cluster, node, "orders");
    let config = write_config(&seed(&cluster), &KEYS);

    grant_access(&cluster, &config);

    // The saved user must not keep the server from starting.
    assert_eq!(cluster.cli(node, &["CONFIG", "REWRITE"]), "OK");
    assert_eq!(cluster.cli(node, &["SAVE"]), "OK");
    cluster.kill(node);
    cluster.start(node);

    let samples =
        Exporter::with_file(&config).until("all keys are read", |it| it.all(LENGTH, &[]).count() == 3);
    assert_eq!(samples.value(PENDING, &[]), 10.0);
    assert_eq!(list_notes(&config), [json!(null); 0]);

    for words in [
        &["TYPE", "ab"][..],
        &["XRANGE", "orders", "-", "+"],
        &["XINFO", "STREAM", "orders"],
        &["DEL", "orders"],
    ] {
        let reply = cli(node, Some("pw"), &[&["--user", "monitor"], words].concat());
        assert!(reply.contains("NOPERM"), "{words:?}: {reply}");
    }
}

#[test]
fn missing_permission_is_a_note_whose_commands_add_it() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(3, 1).boot();
    fill_stream(&cluster, cluster.primary(0), "orders");
    create_user(&cluster, true);
    cluster.all(&["ACL", "SETUSER", "monitor", "+type", "+xlen", "~orders"]);
    let config = write_config(&seed(&cluster), &KEYS);
    let exporter = Exporter::with_file(&set_slow_interval(&config, "5s"));

    let samples = exporter.until("the allowed key is read", |it| find_length(it, "orders") == Some(30.0));
    assert_eq!(samples.all(LENGTH, &[]).count(), 1);
    assert_eq!(samples.all(PENDING, &[]).count(), 0);

    exporter.fresh();
    let samples = exporter.fresh();
    assert_eq!(samples.value("rediscluster_nodes_reachable", &[]), 6.0);
    assert_eq!(samples.sum("rediscluster_node_requests_failed_total", &[]), 0.0);

    let notes = list_notes(&config);
    assert_eq!(notes.len(), 1, "{notes:#?}");
    assert_eq!(notes[0]["note"], "watched_keys_denied");
    run_commands(&notes[0]);

    exporter.until("the running exporter reads all keys", |samples| {
        samples.all(LENGTH, &[]).count() == 3 && samples.find(PENDING, &[]) == Some(10.0)
    });
    assert_eq!(list_notes(&config), [json!(null); 0]);
}

#[test]
fn commands_of_the_note_work_for_a_user_with_all_keys_and_for_one_without_any() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    fill_stream(&cluster, node, "orders");
    let config = write_config(&seed(&cluster), &["orders"]);

    for keys in ["~*", "resetkeys"] {
        create_user(&cluster, true);
        cluster.all(&["ACL", "SETUSER", "monitor", keys]);

        run_commands(&list_notes(&config)[0]);

        assert_eq!(list_notes(&config), [json!(null); 0], "{keys}");
        assert_eq!(cluster.cli(node, &["ACL", "USERS"]), "default\nmonitor");
    }
}
