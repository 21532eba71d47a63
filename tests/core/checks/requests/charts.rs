//! The load of each shard over time: in the JSON API, and as charts on the status page.

use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings};
use rce_cluster::commands::CommandId;
use rce_output::status::{ClusterStatus, api, render_cluster_page};
use serde_json::{Value as Json, json};

use super::traffic::Each::{Failed, Ok, Rejected};
use super::{Traffic, USUAL, change};
use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed};
use common::html_page::Page;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

fn to_status(checked: &CheckedPoll) -> ClusterStatus<'_> {
    ClusterStatus {
        name: "c",
        labels: &checked.0.labels,
        result: Some(&checked.0),
        now: checked.0.view.polled_at.into(),
    }
}

fn read_shard(checked: &CheckedPoll, index: usize) -> Json {
    let load: Json = serde_json::from_str(&api::render_load(&to_status(checked))).unwrap();
    load["shards"][index].clone()
}

fn read_page(checked: &CheckedPoll) -> Page {
    Page::read(&render_cluster_page(&to_status(checked)))
}

/// The history of a figure, without repeated values.
fn list_levels(shard: &Json, key: &str) -> Json {
    let mut values = shard["history"][key].as_array().unwrap().clone();
    values.dedup();
    values.into()
}

/// The text of each shard's row in the section about the load.
fn list_rows(page: &Page) -> Vec<&str> {
    let section = page.elements.iter().skip_while(|element| element.attribute("id") != "load").skip(1);
    let rows = section.take_while(|element| element.name != "section").filter(|element| element.name == "tr");
    rows.map(|row| row.text.trim_start()).filter(|text| !text.starts_with("Shard")).collect()
}

#[test]
fn row_has_the_figures_of_its_shard() {
    let checked = change(&USUAL, &[Ok("get", 150.0), Rejected("set", "NOPERM", 50.0)]);

    let shard = read_shard(&checked, 0);
    assert_eq!(shard["primary"], "10.0.0.1:6379");
    assert_eq!(shard["requests_per_second"], json!(200.0));
    assert_eq!(shard["failed_ratio"], json!(0.25));
    let response = checked.0.view.members[0].snapshot.as_ref().unwrap().response_time.unwrap();
    assert_eq!(shard["response_seconds"], response.as_secs_f64());

    let page = read_page(&checked);
    let rows = list_rows(&page);
    assert!(rows[0].contains("200/s"), "{rows:?}");
    assert!(rows[0].contains("25 %"), "{rows:?}");
    assert!(rows[1].contains("0/s"), "{rows:?}");
    assert!(rows[1].contains("no requests"), "{rows:?}");
}

#[test]
fn reads_of_replicas_count_for_their_shard() {
    let mut traffic = Traffic::after(&[], 1);
    traffic.node = "r2";

    assert_eq!(read_shard(&traffic.poll(&USUAL, 2), 1)["requests_per_second"], 70.0);
}

#[test]
fn refused_logins_are_failed_requests_only_while_applications_are_locked_out() {
    let forgotten_client = change(&USUAL, &super::usual_and(&[Failed("auth", "WRONGPASS", 30.0)]));
    assert_eq!(read_shard(&forgotten_client, 0)["failed_ratio"], 0.0);

    let mut traffic = Traffic::after(&USUAL, 5);
    traffic.set("m1", "connected_clients", "1");
    let locked_out = traffic.poll(&[Failed("auth", "WRONGPASS", 9.0)], 6);
    assert_eq!(read_shard(&locked_out, 0)["failed_ratio"], 1.0);
}

#[test]
fn unreachable_primary_leaves_a_gap_and_its_successor_continues_the_chart() {
    for has_shard_ids in [true, false] {
        let mut traffic = Traffic::after(&[], 1);

        if !has_shard_ids {
            traffic.timeline = Timeline::new();
            for name in traffic.cluster.names() {
                traffic.cluster =
                    traffic.cluster.refuse(&name, CommandId::ShardId, "ERR unknown subcommand 'MYSHARDID'");
            }
        }

        traffic.poll(&USUAL, 9);

        traffic.cluster = failed(traffic.cluster, "m1");
        let down = traffic.poll(&[], 6);

        assert_eq!(read_shard(&down, 0)["requests_per_second"], Json::Null);
        let page = read_page(&down);
        assert!(list_rows(&page)[0].contains("unreachable"));
        assert_eq!(page.class("outage").count(), 4);

        traffic.cluster = traffic.cluster.promote("r1");
        traffic.node = "r1";

        let checked = traffic.poll(&[Ok("get", 40.0)], 9);

        let shard = read_shard(&checked, 0);
        assert_eq!(shard["primary"], "10.0.0.4:6379");
        let requests = list_levels(&shard, "requests_per_second");
        assert!(
            requests.as_array().unwrap().ends_with(&[json!(100.0), Json::Null, json!(40.0)]),
            "{requests}"
        );
        assert_eq!(list_levels(&shard, "up"), json!([true, false, true]));

        let page = read_page(&checked);
        let line = page.class("line").next().unwrap().attribute("d");
        assert_eq!(line.matches('M').count(), 2, "{line}");
    }
}

#[test]
fn chart_goes_on_when_a_new_replica_renames_its_shard() {
    let without_ids = |cluster: Cluster| {
        on_all(cluster, |it, name| it.refuse(name, CommandId::ShardId, "ERR unknown subcommand"))
    };

    let smallest = rce_cluster::model::cluster_nodes::NodeId::parse(&[b'0'; 40]).unwrap();
    let mut timeline = Timeline::new();
    let before = read_shard(&timeline.poll(&without_ids(Cluster::healthy(3, 1)), 9), 0);

    let joined = Cluster::healthy(3, 1).join_replica("r4", "m1").with_id("r4", smallest);
    let after = read_shard(&timeline.poll(&without_ids(joined), 3), 0);

    assert_ne!(before["shard"], after["shard"]);
    assert_eq!(list_levels(&after, "up"), json!([true]));
}

#[test]
fn new_shard_does_not_inherit_the_chart_of_a_removed_one() {
    let mut timeline = Timeline::new();
    timeline.poll(&Cluster::healthy(3, 1), 9);

    let moved = Cluster::healthy(3, 1).join("m4").assign("m4", 0..=5460);
    let shard = read_shard(&timeline.poll(&moved, 3), 0);

    assert_eq!(list_levels(&shard, "up"), json!([null, true]));
}

#[test]
fn pause_of_the_exporter_is_a_gap_and_a_long_interval_is_none() {
    for (interval, expected) in [(5, json!([true, null, true])), (60, json!([true]))] {
        let mut timeline = Timeline::new();
        timeline.analyzer.setup.interval = Duration::from_secs(interval);
        timeline.poll(&Cluster::healthy(3, 1), 1);
        timeline.seconds += 55;

        let checked = timeline.poll(&Cluster::healthy(3, 1), 1);

        assert_eq!(list_levels(&read_shard(&checked, 0), "up"), expected);
    }
}

#[test]
fn event_is_marked_on_the_charts_of_its_shard_for_half_an_hour() {
    let mut timeline = Timeline::new();
    timeline.analyzer.setup.overrides.entry("config_drift".to_owned()).or_default().enabled = Some(false);

    timeline.poll(&Cluster::healthy(3, 1).setting("r2", "repl-timeout", "60"), 2);
    let changed = Cluster::healthy(3, 1).setting("r2", "repl-timeout", "90");
    timeline.poll(&changed, 1);
    timeline.seconds += 900;

    let page = read_page(&timeline.poll(&changed, 1));

    assert_eq!(page.id("load-title").unwrap().text, "Load in the last 20 minutes");
    let legend = &page.class("legend").next().unwrap().text;
    assert_eq!(legend, "A15 min agorepl-timeout changed from 60 to 90 on 10.0.0.5:6379");

    let letters = Vec::from_iter(list_rows(&page).into_iter().map(|row| row.matches('A').count()));
    assert_eq!(letters, vec![0, 4, 0]);
    assert_eq!(page.class("mark").count(), 4);

    let x: f64 = page.all("text").next().unwrap().attribute("x").trim_end_matches('%').parse().unwrap();
    assert!((23.0..25.0).contains(&x), "{x}");

    timeline.seconds += 900;
    let checked = timeline.poll(&changed, 1);

    assert_eq!(read_page(&checked).class("mark").count(), 0);
    assert_eq!(read_shard(&checked, 0)["history"]["up"].as_array().unwrap().len(), 120);
}

#[test]
fn finding_that_comes_and_goes_is_explained_by_its_first_time() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    for _ in 0..8 {
        timeline.poll(&healthy, 1);
        timeline.poll(&healthy.clone().unassign(0..=9), 2);
    }

    let page = read_page(&timeline.poll(&healthy, 1));

    let legend = &page.class("legend").next().unwrap().text;
    assert!(legend.contains("A110 s agoP1 slots_uncovered began"), "{legend}");
    assert!(legend.contains("resolved"), "{legend}");
}

#[test]
fn row_has_the_busy_share_and_the_longest_commands_without_those_of_monitoring() {
    let mut timeline = Timeline::new();
    let mut poll = |n: u64| {
        let mut cluster = Cluster::healthy(3, 1)
            .info("m1", "used_cpu_user_main_thread", &(4 * n).to_string())
            .info("m1", "used_cpu_sys_main_thread", "0")
            .info("m1", "eventloop_duration_sum", &(4_000_000 * n).to_string());
        for (command, millis) in [("get", 500), ("hgetall", 2500), ("info", 200), ("set", 100), ("del", 50)] {
            let counts =
                format!("calls={},usec={},rejected_calls=0,failed_calls=0", 100 * n, 1000 * millis * n);
            cluster = cluster.info("m1", &format!("cmdstat_{command}"), &counts);
        }
        timeline.poll(&cluster, 1)
    };

    for n in 1..8 {
        poll(n);
    }
    let checked = poll(8);

    let shard = read_shard(&checked, 0);
    assert_eq!(shard["busy_ratio"], 0.8);
    assert_eq!(shard["commands"][0], json!({ "command": "hgetall", "time_ratio": 0.5 }));

    let page = read_page(&checked);
    let row = list_rows(&page)[0];
    assert!(row.contains("80 %"), "{row}");
    assert!(row.ends_with("HGETALL 50 %GET 10 %SET 2 %"), "{row}");
}

#[test]
fn large_cluster_shows_its_troubled_shards_first_and_keeps_its_page_small() {
    let settings = AnalysisSettings { interval: Duration::from_secs(1800), ..AnalysisSettings::default() };
    let mut history = History::default();
    let mut poll = |cluster: Cluster| {
        CheckedPoll(poll_result::analyze(
            &settings,
            &cluster.replies(),
            &mut history,
            cluster.time(),
            Duration::ZERO,
        ))
    };

    poll(Cluster::healthy(100, 0));
    let checked = poll(Cluster::healthy(100, 0).hang("m77").later(settings.interval));
    let page = render_cluster_page(&to_status(&checked));

    let section = page.split("<section").find(|section| section.starts_with(" id=\"load\"")).unwrap();
    assert!(section.len() < 100 * 1200, "{} bytes", section.len());

    let page = Page::read(&page);
    let rows = list_rows(&page);
    assert_eq!(rows.len(), 100, "{}", rows[0]);
    assert!(rows[0].starts_with("10.0.0.77:6379"), "{}", rows[0]);
    assert!(page.id("more-load").unwrap().text.starts_with("97 more shards"));
}
