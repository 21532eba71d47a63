//! What goes wrong with queues although their lengths look healthy.

use serde_json::{Value, json};

use super::{LENGTH, PENDING, list_all_notes, run_with_config, start_exporter, write_config};
use crate::real_cluster::denied_settings::{create_user, grant_access, seed};
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, available, cli_program, server};
use common::streams::fill_stream;
use common::tools::run;

const OVERDUE: &str = "rediscluster_schedule_overdue_jobs";
const LONG_OVERDUE: &str = "rediscluster_schedule_long_overdue_jobs";

fn write_schedules(seed: &str, schedules: &[&str]) -> String {
    json!({"clusters": [{"name": CLUSTER, "seeds": [seed], "watched_schedules": schedules}]}).to_string()
}

/// The keys that a note names; empty without that note.
fn find_keys<'a>(notes: &'a [Value], code: &str) -> &'a str {
    notes
        .iter()
        .find(|note| note["note"] == code)
        .map_or("", |note| note["evidence"]["keys"].as_str().unwrap())
}

fn fetch_notes(exporter: &Exporter) -> Vec<Value> {
    let report: Value = serde_json::from_str(&exporter.get("/api/v1/clusters", "").unwrap().body).unwrap();
    report["clusters"][0]["notes"].as_array().unwrap().clone()
}

#[test]
fn overdue_jobs_are_counted_in_each_unit_of_time() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);

    let now: i64 = cluster.cli(node, &["TIME"]).lines().next().unwrap().parse().unwrap();
    // Each key, and what its scores count in one second.
    let units = [("s", 1), ("ms", 1000), ("us", 1_000_000), ("bullmq", 4_096_000), ("ns", 1_000_000_000)];
    for (key, unit) in units {
        for offset in [-86_400, -3600, -1, 3600, 86_400 * 3650] {
            let score = (now + offset) * unit;
            cluster.cli(node, &["ZADD", key, &score.to_string(), &offset.to_string()]);
        }
    }
    cluster.cli(node, &["RPUSH", "list", "a"]);

    let config = write_schedules(node, &["s", "ms", "us", "bullmq", "ns", "missing", "list"]);
    let exporter = Exporter::with_file(&config);
    let samples = exporter.until("all jobs are counted", |samples| samples.all(OVERDUE, &[]).count() == 6);

    for (key, _) in units {
        assert_eq!(samples.value(LENGTH, &[("key", key)]), 5.0, "{key}");
        assert_eq!(samples.value(OVERDUE, &[("key", key)]), 3.0, "{key}");
        assert!(samples.value(LONG_OVERDUE, &[("key", key)]) >= 2.0, "{key}");
    }
    assert_eq!(samples.value(OVERDUE, &[("key", "missing")]), 0.0);

    let notes = list_all_notes(&config);
    assert_eq!(find_keys(&notes, "watched_schedules_of_other_type"), "\"list\"");
    assert_eq!(find_keys(&notes, "watched_keys_never_seen"), "\"missing\"");
}

#[test]
fn only_a_schedule_needs_a_further_permission() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    cluster.cli(cluster.primary(0), &["ZADD", "delayed", "1", "job"]);
    create_user(&cluster, true);

    let as_key = write_config(&seed(&cluster), &["delayed"]);
    let as_schedule = write_schedules(&seed(&cluster), &["delayed"]);

    grant_access(&cluster, &as_key);
    assert_eq!(list_all_notes(&as_key), [json!(null); 0]);
    assert_eq!(find_keys(&list_all_notes(&as_schedule), "watched_keys_denied"), "\"delayed\"");

    grant_access(&cluster, &as_schedule);
    assert_eq!(list_all_notes(&as_schedule), [json!(null); 0]);
}

#[test]
fn trimmed_and_unknown_lags_get_notes_and_no_lag_exceeds_the_length() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    for key in ["healthy", "trimmed", "late"] {
        fill_stream(&cluster, node, key);
    }
    // More entries stay than the group has read. Otherwise it may have read them all, and its lag is unknown on Redis 7.0.
    cluster.cli(node, &["XTRIM", "trimmed", "MAXLEN", "12"]);
    cluster.cli(node, &["XGROUP", "CREATE", "late", "idle", "$"]);
    cluster.cli(node, &["XADD", "late", "*", "a", "1"]);
    if !cluster.cli(node, &["XINFO", "GROUPS", "healthy"]).contains("lag") {
        return;
    }

    let exporter = start_exporter(&cluster, &["healthy", "trimmed", "late"]);
    exporter.until("the groups are read", |samples| samples.all(PENDING, &[]).count() == 4);
    let samples = exporter.fresh();
    let notes = fetch_notes(&exporter);

    assert_eq!(samples.value("rediscluster_stream_group_lag_entries", &[("key", "trimmed")]), 12.0);
    assert_eq!(find_keys(&notes, "stream_lag_unknown"), "\"late\" (group \"idle\": at most 31 unread)");

    let losses = ["stream_entries_removed_unread", "stream_groups_at_oldest_entry"]
        .map(|code| find_keys(&notes, code));
    match samples.find("rediscluster_stream_group_removed_unread_entries_total", &[("key", "trimmed")]) {
        Some(removed) => {
            assert_eq!(removed, 8.0);
            assert_eq!(losses, ["\"trimmed\" (group \"workers\": at least 8 entries)", ""]);
        }
        None => assert_eq!(losses, ["", "\"trimmed\" (group \"workers\": 12 unread)"]),
    }
}

#[test]
fn command_of_the_note_creates_a_gone_group_again() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    let key = "it's $(x) <b>";
    fill_stream(&cluster, node, key);
    let exporter = start_exporter(&cluster, &[key]);
    exporter.until("the group is read", |samples| samples.find(PENDING, &[]).is_some());

    cluster.cli(node, &["DEL", key]);
    exporter.until("the stream has gone", |samples| samples.find(LENGTH, &[]) == Some(0.0));

    let notes = fetch_notes(&exporter);
    let note = notes.iter().find(|note| note["note"] == "stream_groups_gone").unwrap();
    let command = note["commands"][0].as_str().unwrap().replacen("redis-cli", &cli_program(), 1);
    run("sh", &["-c", &command]);

    exporter.until("the group is back", |samples| samples.find(PENDING, &[("group", "workers")]).is_some());
    assert_eq!(find_keys(&fetch_notes(&exporter), "stream_groups_gone"), "");
}

#[test]
fn page_and_check_show_the_keys_with_their_names_as_text() {
    if !available(&server()) {
        return;
    }
    let cluster = Cluster::of(1, 0).boot();
    let node = cluster.primary(0);
    let keys = ["<b>\u{1b}[31m", "celery"];
    fill_stream(&cluster, node, keys[0]);

    let exporter = start_exporter(&cluster, &keys);
    exporter.until("the group is read", |samples| samples.find(PENDING, &[]).is_some());
    let page = exporter.get(&format!("/clusters/{CLUSTER}"), "").unwrap().body;
    let config = write_config(node, &keys);
    let (_, report) = run_with_config(&config, &["check", "--poll.interval", "2s"]);
    let (_, brief) = run_with_config(&config, &["check", "--poll.interval", "2s", "--format", "brief"]);

    for text in [&page, &report, &brief] {
        for part in ["30 entries", "group workers: ", "10 pending", "never seen"] {
            assert!(text.contains(part), "{part}: {text}");
        }
        assert!(!text.contains('\u{1b}'));
    }
    assert!(page.contains("&lt;b&gt;"));
}
