//! Texts use the singular where a count is 1. All scenarios and pages are also searched for a plural after that number.

use common::html_page::Page;
use common::plurals::has_plural_after_one;
use common::scenario::{CheckedPoll, analyze, analyze_second};
use common::simulated_cluster::Cluster;
use rce_analysis::maintenance::restart_plan::plan_restart;
use rce_output::status::{ClusterStatus, render_cluster_page, render_start_page, restart_plan};

fn to_status(checked: &CheckedPoll) -> ClusterStatus<'_> {
    ClusterStatus {
        name: "c",
        labels: &checked.0.labels,
        result: Some(&checked.0),
        now: checked.0.view.polled_at.into(),
    }
}

/// Fails unless the page of the cluster contains these words.
fn assert_page_contains(checked: &CheckedPoll, words: &str) {
    let page = Page::read(&render_cluster_page(&to_status(checked)));
    let text = &page.one("main").text;
    assert!(text.contains(words), "{words} is not in: {text}");
}

#[test]
fn plural_is_found_only_after_the_number_one() {
    for wrong in
        ["1 nodes send", "1 more findings", "0 of 1 voting primaries.", "a:1 (1 keys)", "in 1 node tables: x"]
    {
        assert!(has_plural_after_one(wrong), "{wrong}");
    }

    for right in [
        "1 node replies",
        "1 of 3 nodes",
        "21 nodes",
        "0.1 keys",
        "a:1 slots",
        "-1 keys",
        "epoch 1 nodes",
        "1 keys/s",
        "and 1 more",
    ] {
        assert!(!has_plural_after_one(right), "{right}");
    }
}

#[test]
#[should_panic(expected = "a plural after the number 1")]
fn page_with_a_plural_after_one_is_rejected() {
    Page::read("<p>1 more findings</p>");
}

#[test]
fn one_node_with_a_wrong_endpoint_type_is_singular() {
    let cluster = Cluster::healthy(3, 1).setting("m1", "cluster-preferred-endpoint-type", "hostname");
    let checked = analyze_second(&cluster, &cluster);

    assert_page_contains(&checked, "1 node has an unusable cluster-preferred-endpoint-type");
}

#[test]
fn one_folded_finding_is_singular() {
    let mut cluster = Cluster::healthy(3, 1);
    for name in ["m1", "m2", "m3", "r1"] {
        cluster = cluster.info(name, "used_memory_vm_total", "90000000");
    }

    let checked = analyze(&cluster);

    assert_eq!(checked.findings("lua_memory_high").len(), 4);
    assert_page_contains(&checked, "1 more finding");
}

#[test]
fn last_key_of_a_migration_is_singular() {
    let cluster = Cluster::healthy(3, 1).open_slot(42, "m1", "m2").key_count("m1", 42, 1);
    assert_page_contains(&analyze(&cluster), ", 1 key left at the source");
}

#[test]
fn only_cluster_on_the_start_page_is_singular() {
    let checked = analyze(&Cluster::healthy(3, 1).unassign(0..=99));
    let page = Page::read(&render_start_page(&[to_status(&checked)], &Default::default(), false));

    let heading = &page.one("h1").text;
    assert!(heading.ends_with("1 of 1 cluster needs attention"), "{heading}");
}

#[test]
fn restart_plan_for_one_node_is_singular() {
    let checked = analyze(&Cluster::healthy(3, 1));
    let replica = checked.0.view.members.iter().position(|member| member.slots.is_empty()).unwrap();

    let text = restart_plan::render_text("c", &plan_restart(&checked.0, &[replica]));

    assert!(text.starts_with("c: 1 node can be restarted, in 1 step\n"), "{text}");
}
