//! Steps that outlast their finding stay in the record.

use rce_output::status;
use serde_json::Value as Json;

use super::{Shop, USUAL, find_only_incident, to_status};
use crate::checks::requests::traffic::Each;
use crate::checks::timeline::failed;
use common::html_page::Page;
use common::scenario::CheckedPoll;

fn list_steps(checked: &CheckedPoll) -> Vec<Json> {
    find_only_incident(checked)["follow_ups"]["steps"].as_array().unwrap().clone()
}

fn list_commands(checked: &CheckedPoll) -> Vec<String> {
    let commands = list_steps(checked).into_iter().map(|step| step["shown_commands"].clone());
    commands.flat_map(|lines| serde_json::from_value::<Vec<String>>(lines).unwrap()).collect()
}

#[test]
fn restore_after_a_split_brain_stays_in_the_record() {
    let mut shop = Shop::open();
    let split = shop.healthy.clone().split(&["m1"]).promote("r1").claims("m1", 0..=5460);
    let during = shop.poll(split, &USUAL, &USUAL, 14);
    assert_eq!(list_steps(&during), [Json::Null; 0]);

    let steps = during.safe_steps("split_brain");
    let lines = Vec::from_iter(steps.iter().flat_map(|marked| &marked.step.commands).map(|it| &it.line));
    let restore =
        *lines.iter().find(|line| line.contains("MIGRATE") || line.contains("repair restore")).unwrap();

    // An exporter that has started during the split brain cannot prove that the copy is spare.
    shop.traffic.timeline.restart(10);
    shop.serve(2);
    shop.traffic.timeline.restart(60);
    let after = shop.serve(70);

    assert!(list_commands(&after).contains(restore), "{restore}: {:#?}", list_steps(&after));
    assert!(!list_commands(&after).contains(lines[0]));

    let status = to_status(&after);
    let incident = &after.0.incidents[0];
    let cluster_page = Page::read(&status::render_cluster_page(&status));
    assert!(cluster_page.id("incidents").unwrap().text.contains("Work may remain."));

    for text in [
        &status::render_incident_markdown(&status, incident),
        &Page::read(&status::render_incident_page(&status, incident)).id("follow-ups").unwrap().text,
        &cluster_page.id("remaining").unwrap().text,
    ] {
        assert!(text.contains(restore), "{text}");
        assert!(text.contains("cannot see saves and restores"), "{text}");
    }
}

#[test]
fn way_back_of_a_setting_stays_once_however_often_the_outage_returns() {
    let mut shop = Shop::open();
    shop.lose_cluster(12);
    let once = list_commands(&shop.serve(2));

    assert!(once.iter().any(|line| line.contains("cluster-require-full-coverage yes")), "{once:#?}");
    assert!(once.iter().all(|line| !line.contains("coverage no")), "{once:#?}");

    shop.lose_cluster(12);
    assert_eq!(list_commands(&shop.serve(2)), once);
}

#[test]
fn finding_that_ends_before_anybody_can_follow_it_leaves_no_work() {
    let has_work = [1, 2, 3].map(|polls| {
        let mut shop = Shop::open();
        shop.fill_memory(16);
        shop.lose_cluster(polls);
        !list_steps(&shop.serve(2)).is_empty()
    });

    assert_eq!(has_work, [false, false, true]);
}

#[test]
fn incident_without_such_steps_has_none() {
    let mut shop = Shop::open();

    shop.fill_memory(16);
    let after = shop.serve(8);

    assert_eq!(list_steps(&after), [Json::Null; 0]);
    assert!(!status::render_cluster_page(&to_status(&after)).contains("may remain"));
}

#[test]
fn restore_adds_no_failed_requests_to_the_record() {
    let counts = [0.0, 3000.0].map(|refused| {
        let mut shop = Shop::open();
        let cluster = failed(shop.healthy.clone(), "r2");
        shop.poll(cluster.clone(), &USUAL, &USUAL, 14);

        let restoring = [USUAL[0], USUAL[1], Each::Failed("restore", "BUSYKEY", refused)];
        shop.poll(cluster.clone(), &restoring, &USUAL, 2);

        find_only_incident(&shop.poll(cluster, &USUAL, &USUAL, 6))["failed_requests"].clone()
    });

    assert_eq!(counts[0], counts[1]);
}
