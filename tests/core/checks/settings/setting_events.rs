//! A changed setting is an event, unless it may be secret.

use std::sync::Arc;

use rce_cluster::commands::CommandId;
use rce_output::status::{ClusterStatus, api, render_cluster_page};
use serde_json::{Value as Json, json};

use crate::checks::timeline::{Timeline, restarted};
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

/// Setting, old value, new value and nodes of each event, oldest first.
fn list_changes(checked: &CheckedPoll) -> Json {
    let events = api::render_events(&to_status(checked));
    let changes =
        events["events"].as_array().unwrap().iter().rev().filter(|it| it["kind"] == "setting_changed");
    changes.map(|it| json!([it["setting"], it["before"], it["value"], it["nodes"]])).collect()
}

fn with_timeout(names: &[&str], value: &str) -> Cluster {
    let mut cluster = Cluster::healthy(3, 1);
    for name in cluster.names() {
        cluster = cluster.setting(&name, "repl-timeout", "60");
    }
    for name in names {
        cluster = cluster.setting(name, "repl-timeout", value);
    }
    cluster
}

#[test]
fn same_change_on_several_nodes_is_one_event_that_survives_a_restart() {
    let mut timeline = Timeline::new();
    assert_eq!(list_changes(&timeline.poll(&with_timeout(&[], ""), 2)), json!([]));

    let changed = with_timeout(&["m1", "r2"], "90");
    let expected = json!([["repl-timeout", "60", "90", ["10.0.0.1:6379", "10.0.0.5:6379"]]]);
    assert_eq!(list_changes(&timeline.poll(&changed, 3)), expected);

    timeline.restart(10);
    assert_eq!(list_changes(&timeline.poll(&changed, 2)), expected);
}

#[test]
fn change_that_two_polls_show_is_one_line_on_the_page() {
    let mut timeline = Timeline::new();
    timeline.poll(&with_timeout(&[], ""), 1);
    timeline.poll(&with_timeout(&["m1"], "90").hang("r3"), 1);

    let checked = timeline.poll(&with_timeout(&["m1", "m2"], "90"), 1);
    let page = Page::read(&render_cluster_page(&to_status(&checked)));

    let line = "repl-timeout changed from 60 to 90 on 10.0.0.1:6379, 10.0.0.2:6379";
    assert!(page.id("events").unwrap().text.contains(line));
}

#[test]
fn setting_that_a_restart_takes_back_is_an_event() {
    let mut timeline = Timeline::new();
    timeline.poll(&with_timeout(&["r1"], "90"), 1);
    assert_eq!(list_changes(&timeline.poll(&with_timeout(&[], "").kill("r1"), 2)), json!([]));

    let checked = timeline.poll(&restarted(with_timeout(&[], ""), "r1", 0), 1);
    assert_eq!(list_changes(&checked), json!([["repl-timeout", "90", "60", ["10.0.0.4:6379"]]]));
}

#[test]
fn without_config_get_the_settings_in_info_are_compared() {
    let cluster = Cluster::healthy(3, 1).refuse("m1", CommandId::ConfigGet, "NOPERM no permissions");
    let mut timeline = Timeline::new();
    timeline.poll(&cluster.clone().info("m1", "maxmemory_policy", "noeviction"), 2);

    let checked = timeline.poll(&cluster.info("m1", "maxmemory_policy", "allkeys-lru"), 2);

    assert_eq!(
        list_changes(&checked),
        json!([["maxmemory-policy", "noeviction", "allkeys-lru", ["10.0.0.1:6379"]]])
    );
}

#[test]
fn password_that_a_server_adds_to_its_reply_is_no_event() {
    let mut timeline = Timeline::new();
    let mut poll = |password: &'static str| {
        timeline.analyzer.add_to_snapshot = Some(Box::new(move |snapshot| {
            let settings = Arc::make_mut(snapshot.settings.as_mut().unwrap());
            settings.0.push(("requirepass".to_owned(), password.to_owned()));
        }));
        timeline.poll(&Cluster::healthy(3, 1), 1)
    };

    poll("hunter1");
    let checked = poll("hunter2");

    assert_eq!(list_changes(&checked), json!([]));
    assert!(!render_cluster_page(&to_status(&checked)).contains("hunter"));
}
