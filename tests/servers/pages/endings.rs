//! What is unknown, or only no longer reported, is not shown as good news.

use super::site::{CLUSTER_PAGE, Site, assert_contains, assert_lacks, fail_nodes};
use common::simulated_cluster::Cluster;

#[test]
fn unreachable_cluster_has_no_count_of_zero() {
    let Some(mut site) = Site::start() else { return };
    let mut cluster = Cluster::healthy(3, 1);
    for node in cluster.names() {
        cluster = cluster.hang(&node);
    }

    site.poll(&cluster, 2);
    site.open(CLUSTER_PAGE);

    let figures = site.list_texts("main dd");
    assert!(figures.iter().any(|figure| figure.contains("unknown")), "{figures:?}");
    assert!(figures.iter().all(|figure| figure != "0" && !figure.starts_with("0 /")), "{figures:?}");
    site.audit("unreachable", "body");
}

#[test]
fn finding_is_resolved_only_for_the_node_that_has_returned() {
    let Some(mut site) = Site::start() else { return };
    let healthy = Cluster::healthy(3, 1);
    site.poll(&healthy, 2);
    site.poll(&healthy.clone().kill("r1").kill("r2"), 2);

    site.poll(&fail_nodes(healthy, &["r1"]), 2);
    site.open(CLUSTER_PAGE);

    site.browser.click("#finding-events summary");
    let events = site.browser.text("#finding-events");
    assert_contains(&events, "node_unreachable replaced by node_failed after 10 s: 10.0.0.4:6379\n");
    assert_contains(&events, "node_unreachable resolved after 10 s: 10.0.0.5:6379\n");
    for line in events.lines().filter(|line| line.contains("resolved")) {
        assert!(
            !line.contains("10.0.0.1:") && !line.contains("10.0.0.4:"),
            "the first shard has not recovered: {line}"
        );
    }

    site.browser.eval("document.querySelector('#more-marks').open = true");
    let green_marks = site.list_texts(".legend li:has(.ok)");
    assert_eq!(green_marks.len(), events.matches("resolved").count(), "{green_marks:?}");
    site.audit("events", "#events");
}

#[test]
fn step_that_nobody_needed_is_not_done() {
    let Some(mut site) = Site::start() else { return };
    let mut healthy = Cluster::healthy(3, 1);
    for node in healthy.names() {
        healthy = healthy.setting(&node, "cluster-require-full-coverage", "yes");
    }
    site.poll(&healthy, 2);
    site.poll(&fail_nodes(healthy.clone(), &["m1", "r1"]), 12);

    site.poll(&healthy, 6);
    site.open(CLUSTER_PAGE);
    let record = site.browser.eval("document.querySelector('.incident a').pathname");
    site.open(record.as_str().unwrap());

    let steps = site.browser.text("#follow-ups");
    assert_lacks(&steps, "Done");
    assert_contains(&steps, "Nothing is left to do.");
    site.audit("needless-step", "body");
}

#[test]
fn lost_data_has_its_end_on_the_page_and_in_the_runbook() {
    let Some(mut site) = Site::start() else { return };
    let with_keys =
        |keys: u64| Cluster::healthy(3, 0).info("m1", "db0", &format!("keys={keys},expires=0,avg_ttl=0"));
    let restarted = |keys| with_keys(keys).info("m1", "run_id", "new").info("m1", "uptime_in_seconds", "2");
    site.poll(&with_keys(1000), 2);
    site.poll(&restarted(1), 3);
    let ending = "ends when half of the keys are back, or after one day";

    site.open(CLUSTER_PAGE);
    assert_contains(&site.browser.text("#check-data_lost"), ending);
    site.audit("data-lost", "body");

    site.open("/runbooks/data_lost");
    site.browser.click("summary");
    assert_contains(&site.browser.text("main"), ending);

    // Such a finding can also end by its age, so its end is no proof of a repair.
    site.poll(&restarted(600), 2);
    site.open("/clusters/orders/events");
    site.audit("all-events", "body");
    assert_contains(&site.browser.text("#findings"), "data_lost no longer reported");
}
