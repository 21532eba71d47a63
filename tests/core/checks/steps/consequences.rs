//! A consequence names its root cause, and has no steps that compete with those of the cause. It gets its steps back when the cause ends.

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_output::status::check_report::{render_json, render_text};
use rce_output::status::{ClusterStatus, render_cluster_page};
use serde_json::Value as Json;

use crate::checks::polls::healthy;
use common::captures;
use common::scenario::{Analyzer, CheckedPoll, analyze, analyze_second};

fn analyze_recorded(server: &str, state: &str) -> CheckedPoll {
    let nodes = captures::state(server, state).nodes();
    Analyzer::new().replies(&Vec::from_iter(nodes.into_iter().map(|(_, replies)| replies)))
}

fn list_findings(checked: &CheckedPoll) -> Vec<Json> {
    render_json([&checked.0].into_iter())["clusters"][0]["findings"].as_array().unwrap().clone()
}

/// The checks of the findings that have steps, in the order of the report.
fn list_checks_with_steps(checked: &CheckedPoll) -> Vec<String> {
    let with_steps = list_findings(checked).into_iter().filter(|finding| finding["steps"][0].is_object());
    with_steps.map(|finding| finding["check"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn every_consequence_of_a_split_brain_points_to_it_in_every_form() {
    for (server, state) in [("valkey-9.1.2", "split_brain_permanent"), ("redis-7.0.15", "split_brain_active")]
    {
        let checked = analyze_recorded(server, state);
        let result = &checked.0;

        let findings = list_findings(&checked);
        let text = render_text([result].into_iter());
        let status = ClusterStatus {
            name: "c",
            labels: &result.labels,
            result: Some(result),
            now: result.view.polled_at.into(),
        };
        let page = render_cluster_page(&status);

        assert!(!checked.findings("replicas_missing").is_empty(), "{state}");
        assert!(findings[1..].iter().all(|finding| finding["cause"] == "split_brain"), "{findings:#?}");
        for (report, target) in [(text, "split_brain."), (page, "<a href=\"#check-split_brain\">")] {
            let pointers = Vec::from_iter(report.split("First follow the steps of ").skip(1));
            assert!(pointers.len() > 2, "{report}");
            assert!(pointers.iter().all(|rest| rest.starts_with(target)), "{report}");
            assert!(!report.contains("NEW_HOST"), "{report}");
        }
    }
}

#[test]
fn missing_replica_outside_a_split_brain_keeps_its_steps() {
    let lacking = healthy().everywhere("r2", |row| row.primary = Some("m3".to_owned()));
    let split = lacking.claims("r1", 0..=5460);

    let checked = analyze_second(&split, &split);

    let findings = list_findings(&checked);
    let missing = findings.iter().filter(|finding| finding["check"] == "replicas_missing");
    let with_steps = Vec::from_iter(missing.filter(|finding| finding["steps"][0].is_object()));
    assert_eq!(with_steps.len(), 1, "{findings:#?}");
    assert_eq!(with_steps[0]["subject"]["nodes"][0], "10.0.0.2:6379");
}

#[test]
fn missing_replica_has_steps_again_if_the_loser_is_gone_after_a_split_brain() {
    let split = healthy().claims("r1", 0..=5460);
    let mut without_loser = healthy().promote("r1").kill("m1");
    for name in ["m2", "m3", "r1", "r2", "r3"] {
        without_loser = without_loser.forget(name, "m1");
    }

    let during = analyze_second(&split, &split);
    let afterwards = analyze(&without_loser);

    assert_eq!(list_checks_with_steps(&during), ["split_brain"]);
    assert!(list_checks_with_steps(&afterwards).contains(&"replicas_missing".to_owned()));
}

#[test]
fn replaced_primary_has_one_list_of_steps_without_shard_ids() {
    let checked = analyze_recorded("redis-7.0.15", "master_failed_over");

    assert!(!checked.findings("replicas_missing").is_empty());
    assert_eq!(list_checks_with_steps(&checked), ["node_failed"]);
}

#[test]
fn watched_failover_has_one_list_of_steps_while_the_old_primary_is_away() {
    let failed_over = healthy().promote("r1").seen_by_all("m1", FailureFlag::Fail);

    for after in [failed_over.clone().kill("m1"), failed_over.black_hole("m1")] {
        let checked = analyze_second(&healthy(), &after);

        assert!(!checked.findings("failover_happened").is_empty());
        assert_eq!(list_checks_with_steps(&checked), ["node_failed"]);
    }
}

#[test]
fn owner_of_uncovered_slots_is_not_started_by_the_steps_for_its_missing_reply() {
    let suspected = healthy().kill("m1").seen_by_all("m1", FailureFlag::Pfail);

    let checked = analyze(&suspected);

    assert!(!checked.findings("node_unreachable").is_empty());
    assert_eq!(list_checks_with_steps(&checked), ["slots_uncovered"]);
}

#[test]
fn different_slot_maps_point_to_the_slots_that_an_owner_has_deleted() {
    let findings = list_findings(&analyze_recorded("valkey-9.1.2", "delslots_owner_only"));

    for code in ["slot_maps_disagree", "nodes_unexpected"] {
        let finding = findings.iter().find(|finding| finding["check"] == code).unwrap();
        assert_eq!(finding["cause"], "slots_uncovered", "{code}");
    }
}
