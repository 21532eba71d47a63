//! The headline, the signals and the incidents.

use rce_output::status::{self, ClusterStatus};

use super::{assert_contains, read_page, read_section};
use crate::checks::impact::shares::without_full_coverage;
use crate::checks::incidents::{find_only_incident, to_status};
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::html_page::Page;
use common::scenario::{CheckedPoll, analyze, analyze_second};
use common::simulated_cluster::Cluster;

fn stop_all(mut cluster: Cluster, stop: fn(Cluster, &str) -> Cluster) -> Cluster {
    for name in cluster.names() {
        cluster = stop(cluster, &name);
    }
    cluster
}

fn read_headline(checked: &CheckedPoll) -> String {
    read_page(checked).class("headline").next().unwrap().text.clone()
}

#[test]
fn cluster_without_any_reply_ranks_above_one_that_fails_in_part() {
    let healthy = Cluster::healthy(3, 1);
    let partial = analyze(&without_full_coverage(healthy.clone().unassign(0..=4095)));

    for stop in [Cluster::kill, Cluster::black_hole] {
        let dead = analyze_second(&healthy, &stop_all(healthy.clone(), stop));
        let rows = [("partial", &partial), ("dead", &dead)]
            .map(|(name, checked)| ClusterStatus { name, ..to_status(checked) });

        let list = Page::read(&status::render_start_page(&rows, &Default::default(), false));

        let order = list.addresses().filter_map(|link| link.strip_prefix("./clusters/"));
        assert_eq!(Vec::from_iter(order), ["dead", "partial"]);
    }
}

#[test]
fn coverage_of_a_dead_cluster_has_the_colour_of_a_p1() {
    let healthy = Cluster::healthy(3, 1);

    let page = read_page(&analyze_second(&healthy, &stop_all(healthy.clone(), Cluster::kill)));

    let coverage = page.class("exceeded").next().unwrap();
    assert_eq!(coverage.text, "0 of 16384");
    assert!(coverage.has_class("p1"));
}

#[test]
fn present_outage_takes_the_headline_from_an_earlier_loss() {
    let filled = with_keys(Cluster::healthy(3, 1), &["m1", "r1"], 1000);
    let emptied = restarted(restarted(filled.clone(), "m1", 0), "r1", 0);
    let outages = [
        (stop_all(emptied.clone(), Cluster::kill), "Cluster unreachable"),
        (stop_all(emptied.clone(), Cluster::black_hole), "Cluster unreachable"),
        (failed(emptied.clone(), "m2"), "uncovered"),
        (failed(failed(emptied.clone(), "m2"), "r2"), "uncovered"),
    ];

    for (outage, words) in outages {
        let mut timeline = Timeline::new();
        timeline.poll(&filled, 2);
        assert_contains(&read_headline(&timeline.poll(&emptied, 4)), "Data lost");

        let checked = timeline.poll(&outage, 4);

        assert_contains(&read_headline(&checked), words);
        assert_contains(&read_section(&checked, "verdict"), "Also: Data lost");
    }
}

#[test]
fn record_has_missing_keys_that_no_check_reports() {
    let small = with_keys(Cluster::healthy(3, 1), &["m1", "r1"], 60);
    let mut cache = with_keys(Cluster::healthy(3, 1), &["m1", "r1"], 5000);
    for name in ["m1", "r1"] {
        cache = cache.info(name, "maxmemory", "1000000000").info(name, "maxmemory_policy", "allkeys-lru");
        cache =
            cache.setting(name, "maxmemory", "1000000000").setting(name, "maxmemory-policy", "allkeys-lru");
    }

    for (cluster, left, missing, words) in [
        (&small, 0, 60, "60 keys were missing after a restart or a failover."),
        (&cache, 0, 5000, "5,000 keys were missing"),
        (&cache, 5000, 0, "No shard lost most of its keys."),
    ] {
        let mut timeline = Timeline::new();
        timeline.poll(cluster, 6);
        timeline.poll(&failed(failed(cluster.clone(), "m1"), "r1"), 10);

        let checked = timeline.poll(&restarted(restarted(cluster.clone(), "m1", left), "r1", left), 4);

        assert!(!checked.firing().contains(&"data_lost"));
        assert_contains(&read_section(&checked, "incidents"), words);
        assert_eq!(find_only_incident(&checked)["lost_keys"]["count"], missing);
    }
}

#[test]
fn few_bytes_of_lag_have_their_age() {
    let healthy = Cluster::healthy(3, 1).offset("m1", 1000).offset("r1", 1000);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 2);

    let checked = timeline.poll(&healthy.offset("m1", 17_100).offset("r1", 1000), 11);

    let list = Page::read(&status::render_start_page(&[to_status(&checked)], &Default::default(), false));
    for page in [read_page(&checked), list] {
        assert_eq!(page.class("exceeded").next().unwrap().text, "16.1 kB (55 s)");
    }
}

#[test]
fn absence_of_incidents_is_stated_only_for_the_time_of_the_record() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = Timeline::new();
    let first = read_section(&timeline.poll(&healthy, 2), "incidents");
    assert_contains(&first, "No incident since the record began at 08:53:25 UTC.");

    timeline.restart(60);
    assert_eq!(read_section(&timeline.poll(&healthy, 2), "incidents"), first);

    timeline.seconds += 30 * 86_400;
    assert_contains(&read_section(&timeline.poll(&healthy, 1), "incidents"), "in the last 30 days");
}
