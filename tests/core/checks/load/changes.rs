//! What has changed at the same time as a finding.

use rce_cluster::model::finding::Change;
use rce_cluster::model::time::Now;
use rce_output::status::{self, ClusterStatus};

use super::workload::Work::{self, Calls, Counter, Queued};
use super::workload::with;
use super::{USUAL, Workload};
use crate::checks::timeline::failed;
use common::scenario::CheckedPoll;

const SLOW: Work = Queued(200);
const EVICTIONS: &str = "Evictions rose from 4,200 to 30,000 a second on 10.0.0.1:6379.";

fn list_changes(checked: &CheckedPoll, code: &str) -> Vec<String> {
    checked.finding(code).changes.iter().map(Change::describe).collect()
}

/// A cache that has evicted keys since the start of the exporter.
fn start_cache() -> Workload {
    let mut workload = Workload::unobserved();
    workload.poll(&evict(4200.0), 8);
    workload
}

fn evict(rate: f64) -> Vec<Work> {
    with(&USUAL, &[Counter("evicted_keys", rate)])
}

/// The changes of a node that has become slow together with this work.
fn slow_down_with(work: &[Work]) -> Vec<String> {
    list_changes(&Workload::new().poll(&with(&with(&USUAL, work), &[SLOW]), 8), "node_slow")
}

#[test]
fn rise_is_on_the_page_in_json_and_in_the_record_and_changes_no_step() {
    let checked = start_cache().poll(&with(&evict(30_000.0), &[SLOW]), 20);
    assert_eq!(list_changes(&checked, "node_slow"), [EVICTIONS]);

    let steady = start_cache().poll(&with(&evict(9000.0), &[SLOW]), 20);
    assert_eq!(list_changes(&steady, "node_slow"), [""; 0]);

    let addition = " At the same time, evictions rose from 4,200 to 30,000 a second on 10.0.0.1:6379.";
    assert_eq!(checked.finding("node_slow").summary(), steady.finding("node_slow").summary() + addition);
    assert_eq!(checked.shown_steps("node_slow"), steady.shown_steps("node_slow"));

    let now = Now { monotonic: checked.0.view.polled_at, wall_clock: checked.0.view.wall_clock };
    let status = ClusterStatus { name: "c", labels: &checked.0.labels, result: Some(&checked.0), now };
    for text in [
        status::render_cluster_page(&status),
        status::render_incident_page(&status, &checked.0.incidents[0]),
        status::render_incident_markdown(&status, &checked.0.incidents[0]),
    ] {
        assert!(text.contains("Changed at the same time"), "{text}");
        assert!(text.contains(EVICTIONS), "{text}");
    }

    let wanted = serde_json::json!([{
        "text": EVICTIONS, "node": "10.0.0.1:6379", "field": "evicted_keys", "unit": "per_second", "before": 4200.0, "now": 30000.0
    }]);
    assert_eq!(status::api::render_cluster(&status)["clusters"][0]["findings"][0]["changes"], wanted);
    assert_eq!(status::api::render_incidents(&status)["incidents"][0]["changes"], wanted);
}

#[test]
fn lines_stay_after_the_first_minute_and_after_a_restart() {
    let mut workload = start_cache();
    workload.poll(&with(&evict(30_000.0), &[SLOW]), 20);

    let later = with(&evict(90_000.0), &[SLOW, Counter("expired_keys", 9000.0)]);
    assert_eq!(list_changes(&workload.poll(&later, 4), "node_slow"), [EVICTIONS]);

    workload.timeline.restart(5);
    assert_eq!(list_changes(&workload.poll(&with(&USUAL, &[Queued(1500)]), 3), "node_slow"), [EVICTIONS]);
}

#[test]
fn earlier_value_is_the_peak_of_five_to_ten_minutes_before() {
    for (quiet_polls, wanted) in [(24, &[EVICTIONS][..]), (80, &[]), (140, &[EVICTIONS])] {
        let mut workload = start_cache();
        workload.poll(&evict(4200.0), 12);
        workload.poll(&evict(30_000.0), 1);
        for _ in 0..quiet_polls {
            workload.poll(&evict(4200.0), 1);
        }

        let checked = workload.poll(&with(&evict(30_000.0), &[SLOW]), 8);

        assert_eq!(list_changes(&checked, "node_slow"), wanted);
    }
}

#[test]
fn one_high_poll_is_no_change() {
    let mut workload = start_cache();
    workload.poll(&evict(30_000.0), 1);
    assert_eq!(list_changes(&workload.poll(&with(&evict(4200.0), &[SLOW]), 8), "node_slow"), [""; 0]);
}

#[test]
fn reads_of_watched_keys_are_no_change_but_the_same_commands_of_an_application_are() {
    let crowd_with = |lengths| {
        let mut workload = Workload::new();
        workload.cluster = workload.cluster.clone().info("m1", "connected_clients", "9900");
        let reads = [
            Work::WatchedKeys,
            Calls("asking", 400.0, 0.0),
            Calls("type", 200.0, 0.0),
            Calls("llen", lengths, 0.0),
        ];
        list_changes(&workload.poll(&with(&USUAL, &reads), 8), "clients_near_limit")
    };

    let of_commands =
        |changes: Vec<String>| Vec::from_iter(changes.into_iter().filter(|it| it.starts_with("Calls")));

    assert_eq!(of_commands(crowd_with(200.0)), [""; 0]);
    assert_eq!(
        of_commands(crowd_with(9000.0)),
        ["Calls of LLEN rose from 0 to 9,000 a second on 10.0.0.1:6379."]
    );
}

#[test]
fn scans_of_a_sample_are_not_among_the_costliest_commands_but_those_of_an_application_are() {
    let is_listed = |scans| {
        let work =
            [Calls("memory|usage", 500.0, 0.001), Calls("scan", scans, 0.01), Calls("get", 100.0, 0.001)];
        let poll = Workload::new().poll(&work, 8).0;
        let loads = (0..poll.view.members.len()).filter_map(|index| poll.history.loads.get(index));
        let mut commands = loads.filter_map(|load| load.time_use.as_ref()).flat_map(|time| &time.commands);
        commands.any(|command| &*command.name == "scan")
    };

    assert!(!is_listed(20.0));
    assert!(is_listed(2000.0));
}

#[test]
fn three_families_with_the_largest_rises_have_one_line_each() {
    let changes = slow_down_with(&[
        Counter("total_net_input_bytes", 9e8),
        Counter("total_net_output_bytes", 8e8),
        Counter("total_connections_received", 900.0),
        Counter("expired_keys", 30.0),
        Calls("sort", 50.0, 0.2),
    ]);

    let beginnings = [
        "Data sent to clients rose",
        "New connections rose from 0 to 900",
        "The time spent in SORT rose from 0 % to 20 %",
    ];
    assert_eq!(changes.len(), 3, "{changes:?}");
    assert!(changes.iter().zip(beginnings).all(|(it, words)| it.starts_with(words)), "{changes:?}");
}

#[test]
fn cheap_import_and_commands_of_the_exporter_are_not_shown_for_a_slow_node() {
    assert_eq!(slow_down_with(&[Calls("set", 5000.0, 0.01), Counter("total_net_input_bytes", 7e5)]), [""; 0]);
    let monitoring = [Calls("cluster|countkeysinslot", 3000.0, 0.06), Calls("info", 0.4, 0.06)];
    assert_eq!(slow_down_with(&monitoring), [""; 0]);
    assert_eq!(slow_down_with(&[Calls("info", 900.0, 0.06)]).len(), 1);
}

#[test]
fn partner_in_the_shard_counts_without_the_writes_that_it_applies() {
    for (node, command, count) in [("r1", "hgetall", 1), ("r1", "hset", 0), ("m2", "hgetall", 0)] {
        let mut workload = Workload::new();
        workload.nodes = vec![node];
        workload.poll(&with(&USUAL, &[Calls(command, 500.0, 0.2)]), 2);

        workload.nodes = vec!["m1"];
        let checked = workload.poll(&with(&USUAL, &[SLOW]), 8);

        assert_eq!(list_changes(&checked, "node_slow").len(), count, "{node} {command}");
    }
}

#[test]
fn clients_that_leave_a_killed_node_are_no_change() {
    let mut workload = Workload::new();
    workload.cluster = failed(workload.cluster.clone(), "r1");
    let moved = with(&USUAL, &[Calls("get", 900.0, 0.2), Counter("total_connections_received", 200.0)]);

    assert_eq!(list_changes(&workload.poll(&moved, 6), "node_failed"), [""; 0]);
}

#[test]
fn finding_that_is_older_than_the_exporter_has_no_changes() {
    let mut workload = Workload::unobserved();
    workload.poll(&with(&USUAL, &[Queued(1500)]), 4);

    let checked = workload.poll(&with(&evict(30_000.0), &[Queued(1500)]), 4);

    assert_eq!(list_changes(&checked, "node_slow"), [""; 0]);
}

#[test]
fn atomic_import_is_no_change_of_clients() {
    let writes = [Calls("set", 9000.0, 0.3), Counter("total_net_input_bytes", 9e6)];
    assert_eq!(slow_down_with(&writes).len(), 2);

    let import = with(&writes, &[Counter("total_net_cluster_slot_import_bytes", 9e6)]);
    assert_eq!(slow_down_with(&import), [""; 0]);
}
