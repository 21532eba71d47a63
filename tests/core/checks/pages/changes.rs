//! "What changed last night?"

use rce_output::status;

use super::{assert_contains, read_page, read_section};
use crate::checks::incidents::{find_only_incident, to_status};
use crate::checks::timeline::{Timeline, failed};
use common::html_page::Page;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

fn restart(cluster: Cluster, name: &str, run: u32, uptime: u64) -> Cluster {
    cluster.info(name, "run_id", &format!("run{run}")).info(name, "uptime_in_seconds", &uptime.to_string())
}

fn read_changes(checked: &CheckedPoll) -> String {
    read_page(checked).class("events").next().unwrap().text.clone()
}

fn read_all_events(checked: &CheckedPoll) -> Page {
    Page::read(&status::render_events_page(&to_status(checked)))
}

#[test]
fn rolling_restarts_do_not_push_out_a_changed_setting() {
    let mut cluster = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    timeline.poll(&cluster.clone().setting("m1", "repl-backlog-size", "1048576"), 2);
    cluster = cluster.setting("m1", "repl-backlog-size", "268435456");
    timeline.poll(&cluster, 1);

    for run in 0..3 {
        for name in cluster.names() {
            timeline.poll(&cluster.clone().kill(&name), 2);
            cluster = restart(cluster, &name, run, 2);
            timeline.poll(&cluster, 1);
        }
    }
    let checked = timeline.poll(&cluster, 1);

    let changes = read_changes(&checked);
    assert_contains(&changes, "08:53:35repl-backlog-size changed from 1.0 MB to 268.4 MB on 10.0.0.1:6379");
    assert!(!changes.contains("node_unreachable"), "{changes}");
    assert_contains(&read_section(&checked, "events"), "without 8 older changes");

    let all = read_all_events(&checked);
    assert_eq!(all.id("changes").unwrap().text.matches("restarted").count(), 18);
    assert_eq!(all.id("findings").unwrap().text.matches("node_unreachable began").count(), 18);
}

#[test]
fn sizes_that_would_look_equal_are_not_rounded() {
    let with_limit = |bytes| Cluster::healthy(3, 1).setting("m1", "proto-max-bulk-len", bytes);
    let mut timeline = Timeline::new();
    timeline.poll(&with_limit("536870912"), 1);

    let checked = timeline.poll(&with_limit("536870913"), 1);

    assert_contains(&read_changes(&checked), "from 536870912 B to 536870913 B");
}

#[test]
fn failover_is_called_unplanned_only_if_the_exporter_saw_the_failure() {
    let healthy = Cluster::healthy(3, 1);
    let replaced = failed(healthy.clone(), "m1").promote("r1");
    let watch = |absence: Option<u64>, after: &Cluster| {
        let mut timeline = Timeline::new();
        timeline.poll(&healthy, 2);
        if let Some(seconds) = absence {
            timeline.restart(seconds);
        }
        timeline.poll(after, 5)
    };

    let seen = watch(None, &replaced);
    assert_contains(&read_changes(&seen), "10.0.0.4:6379 unplanned failover: replaced 10.0.0.1:6379");
    let findings = read_all_events(&seen).id("findings").unwrap().text.clone();
    assert!(findings.split(' ').all(|word| word.len() < 40), "{findings}");

    let forced = read_changes(&watch(None, &healthy.clone().promote("r1")));
    assert_contains(
        &forced,
        "10.0.0.4:6379 failover: replaced 10.0.0.1:6379 as primary (not known whether planned)",
    );

    let missed = read_changes(&watch(Some(300), &replaced));
    assert_contains(
        &missed,
        "10.0.0.4:6379 failover: replaced 10.0.0.1:6379 as primary (first seen then, after",
    );
}

#[test]
fn restart_in_an_absence_of_the_exporter_has_its_own_time() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 2);

    timeline.restart(3595);
    let checked = timeline.poll(&restart(healthy, "r2", 1, 1800), 1);

    let changes = read_changes(&checked);
    assert_contains(&changes, "09:23:30restart: 10.0.0.5:6379 restarted.");
    assert_contains(&changes, "08:53:30exporter away for 1 h, until 09:53:30");
}

#[test]
fn record_leaves_out_a_crash_loop_before_the_restarts_of_other_nodes() {
    let mut cluster = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    timeline.analyzer.setup.overrides.entry("resync_loop".to_owned()).or_default().enabled = Some(false);
    timeline.poll(&cluster, 2);
    for run in 0..43 {
        let name = match run {
            15 => "r2",
            16 => "r3",
            _ => "r1",
        };
        cluster = restart(cluster, name, run, 2);
        timeline.poll(&cluster, 1);
    }

    let record = find_only_incident(&timeline.poll(&cluster.unassign(0..=99), 10));

    assert_eq!(record["omitted_events"], 14);
    for node in ["10.0.0.4", "10.0.0.5", "10.0.0.6"] {
        assert_contains(&record["changes_before"].to_string(), &format!("{node}:6379 restarted"));
    }
}

#[test]
fn loop_of_config_set_comes_before_the_finding_that_it_causes() {
    let set_policy = |count: usize| {
        let names = Cluster::healthy(3, 1).names();
        names.iter().enumerate().fold(Cluster::healthy(3, 1), |cluster, (index, name)| {
            cluster.setting(name, "repl-timeout", if index < count { "90" } else { "60" })
        })
    };
    let mut timeline = Timeline::new();
    for count in [0, 0, 1, 2] {
        timeline.poll(&set_policy(count), 1);
    }

    let checked = timeline.poll(&set_policy(6), 2);

    let legend = read_page(&checked).class("legend").next().unwrap().text.clone();
    assert!(
        legend.find("repl-timeout changed").unwrap() < legend.find("config_drift began").unwrap(),
        "{legend}"
    );
    let events = read_all_events(&checked).id("findings").unwrap().text.clone();
    assert!(!events.contains("firing") && !events.contains("replaced by config_drift"), "{events}");
}

#[test]
fn old_primary_that_returns_late_only_becomes_a_replica() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 2);
    timeline.poll(&failed(healthy.clone(), "m1").promote("r1"), 2);
    timeline.seconds += 300;

    let changes = read_changes(&timeline.poll(&healthy.promote("r1"), 2));

    assert_contains(&changes, "10.0.0.1:6379 became a replica");
    assert!(!changes.contains("5461"), "{changes}");
}

#[test]
fn page_of_the_events_refreshes() {
    let checked = Timeline::new().poll(&Cluster::healthy(3, 1), 1);

    assert_eq!(read_all_events(&checked).id("main").unwrap().attribute("data-refresh"), "5");
}

#[test]
fn outage_that_ends_while_the_exporter_is_away_has_one_duration() {
    let healthy = Cluster::healthy(3, 0);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 4);
    timeline.poll(&failed(healthy.clone(), "m2"), 8);
    timeline.restart(80);

    let checked = timeline.poll(&healthy, 6);

    assert_contains(&read_section(&checked, "events"), "slots_uncovered resolved when the exporter was back");
    let incident = read_section(&checked, "incidents");
    assert_contains(&incident, "with an end that the exporter has missed");
    assert!(!incident.contains("(at least"), "{incident}");
}
