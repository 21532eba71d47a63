//! Findings, steps and pages name the pod or host of a node, also while it is down.

use std::sync::Arc;

use rce_operations::node_selection::{NodeNames, select_nodes};
use rce_output::status::check_report::TextOptions;
use rce_output::status::{ClusterStatus, render_cluster_page};

use crate::checks::timeline::{Timeline, failed};
use common::analyzed_replies::samples;
use common::scenario::{CheckedPoll, steps};
use common::simulated_cluster::Cluster;

const POD: &str = "redis-3.redis.shop.svc.cluster.local";

fn look_up(timeline: &mut Timeline, node: &str, names: &[&str]) {
    let names = names.iter().map(|name| (*name).to_owned()).collect();
    timeline.analyzer.history.add_host_names(Cluster::healthy(3, 1).id(node), names);
}

/// What follows the address of the failed replica in its finding.
fn find_remark(checked: &CheckedPoll) -> Option<String> {
    let summary = checked.finding("node_failed").summary();
    let (_, rest) = summary.split_once("10.0.0.4:6379").unwrap();
    Some(rest.strip_prefix(" (")?.split([',', ')']).next()?.to_owned())
}

/// The name of the replica after it has failed, with the results of lookups before and after that.
fn name_after(before: &[&[&str]], after: &[&str]) -> Option<String> {
    let mut timeline = Timeline::new();
    let healthy = Cluster::healthy(3, 1);
    for names in before {
        look_up(&mut timeline, "r1", names);
        timeline.poll(&healthy, 1);
    }

    look_up(&mut timeline, "r1", after);
    find_remark(&timeline.poll(&failed(healthy, "r1"), 2))
}

#[test]
fn name_from_dns_is_kept_while_another_pod_has_the_address() {
    let other = "web-1.web.shop.svc.cluster.local";

    assert_eq!(name_after(&[&["10-0-0-4.redis.shop.svc.cluster.local", POD]], &[other]).unwrap(), "redis-3");
    assert_eq!(name_after(&[&[POD], &[]], &[]).unwrap(), "redis-3");
    assert_eq!(name_after(&[], &[other]), None);
    assert_eq!(name_after(&[], &["db4.example.com"]).unwrap(), "db4");
    assert_eq!(name_after(&[&["db4.example.com"], &[]], &[]), None);
}

#[test]
fn names_that_say_nothing_or_are_no_names_are_left_out() {
    for name in ["ip-10-0-0-4.ec2.internal", "localhost", "10.0.0.4", "a b", "`a`", "-a", ""] {
        assert_eq!(name_after(&[&[name]], &[]), None, "{name}");
    }
}

#[test]
fn announced_name_comes_first_and_is_whole_where_the_first_part_is_ambiguous() {
    let mut timeline = Timeline::new();
    let cluster = failed(Cluster::healthy(3, 1).hostname("r1", "redis.east.example"), "r1");
    look_up(&mut timeline, "r1", &["db4.example.com"]);

    assert_eq!(find_remark(&timeline.poll(&cluster, 2)).unwrap(), "redis");

    let ambiguous = cluster.hostname("r2", "redis.west.example");
    assert_eq!(find_remark(&timeline.poll(&ambiguous, 1)).unwrap(), "redis.east.example");
}

#[test]
fn name_survives_a_restart_and_is_in_steps_alerts_pages_and_reports() {
    let mut timeline = Timeline::new();
    let healthy = Cluster::healthy(3, 1);
    look_up(&mut timeline, "r1", &[POD]);
    timeline.poll(&healthy, 1);
    timeline.restart(10);

    let checked = timeline.poll(&failed(healthy, "r1"), 30);

    assert_eq!(*checked.finding("node_failed").subject.nodes[0], *"10.0.0.4:6379");
    assert!(
        steps(&checked, "node_failed").iter().any(|step| step.text.contains("`10.0.0.4:6379` (`redis-3`)"))
    );

    let alert = checked.0.alerts.iter().find(|alert| alert.check == "node_failed" && alert.is_due).unwrap();
    let options = TextOptions { has_colours: false, is_live: true, exporter_url: String::new() };
    for text in [alert.text.as_deref().unwrap(), &options.render([&checked.0].into_iter())] {
        assert!(text.contains("10.0.0.4:6379 (redis-3"), "{text}");
    }

    let status = ClusterStatus {
        name: "c",
        labels: &checked.0.labels,
        result: Some(&checked.0),
        now: checked.0.view.polled_at.into(),
    };
    assert!(render_cluster_page(&status).split("id=\"shards\"").nth(1).unwrap().contains("redis-3"));

    let labels = [("redis_node", "10.0.0.4:6379"), ("host_name", "redis-3")];
    assert_eq!(samples(&Arc::new(checked.0)).value("rediscluster_node_host_info", &labels), 1.0);
}

#[test]
fn name_that_does_not_resolve_is_a_finding_only_after_directions_that_worked() {
    const OWNERS: [&str; 3] = ["m1", "m2", "m3"];
    let mut cluster = Cluster::healthy(3, 0);
    for name in OWNERS {
        cluster = cluster.hostname(name, name).setting(name, "cluster-preferred-endpoint-type", "hostname");
    }
    let mut timeline = Timeline::new();

    // In each poll: whether the names resolve, and the numbers of findings and of notes.
    for (resolves, findings, notes) in [(false, 0, 1), (true, 0, 0), (false, 1, 0)] {
        timeline.analyzer.history.resolved_names = OWNERS.map(|name| (name.into(), resolves)).into();
        let checked = timeline.poll(&cluster, 1);

        assert_eq!(checked.firing_of(&["hostname_unresolved"]).len(), findings);
        assert_eq!(checked.0.notes.len(), notes);
    }
}

#[test]
fn name_that_has_never_resolved_is_a_finding_if_the_names_next_to_it_do() {
    for (domain, findings) in [("shop.example", 1), ("other-site.example", 0)] {
        let names = [("m1", "a.shop.example"), ("m2", "b.shop.example"), ("m3", &format!("c.{domain}"))];
        let mut cluster = Cluster::healthy(3, 0);
        let mut timeline = Timeline::new();
        for (node, name) in names {
            cluster =
                cluster.hostname(node, name).setting(node, "cluster-preferred-endpoint-type", "hostname");
            timeline.analyzer.history.resolved_names.insert(name.into(), node != "m3");
        }

        let checked = timeline.poll(&cluster, 1);

        assert_eq!(checked.findings("hostname_unresolved").len(), findings, "{domain}");
    }
}

/// The label of the nodes that a name selects.
fn select(checked: &CheckedPoll, name: &str) -> String {
    let names = NodeNames { nodes: vec![name.to_owned()], zones: Vec::new() };
    let members = select_nodes(&checked.0.view, &names).members.into_iter();
    Vec::from_iter(members.map(|index| &*checked.0.view.members[index].label)).join(" ")
}

#[test]
fn name_from_dns_selects_its_node_until_another_node_runs_in_that_pod() {
    let mut timeline = Timeline::new();
    let healthy = Cluster::healthy(3, 1);
    look_up(&mut timeline, "r1", &[POD]);
    timeline.poll(&healthy, 1);

    let checked = timeline.poll(&failed(healthy.clone(), "r1"), 2);

    for name in ["redis-3", "REDIS-3.redis", POD] {
        assert_eq!(select(&checked, name), "10.0.0.4:6379", "{name}");
    }
    assert_eq!(select(&checked, "redis-"), "");
    assert_eq!(select(&checked, ""), "");

    look_up(&mut timeline, "r2", &[POD]);
    assert_eq!(select(&timeline.poll(&failed(healthy, "r1"), 1), "redis-3"), "10.0.0.5:6379");
}

#[test]
fn node_that_is_down_gets_the_name_of_a_pod_of_its_service_that_is_no_other_node() {
    let cases = [("redis-0.redis.shop.svc.cluster.local", "10.0.0.4:6379"), (POD, "10.0.0.5:6379")];

    for (other, wanted) in cases {
        let mut timeline = Timeline::new();
        look_up(&mut timeline, "r1", &[POD]);
        look_up(&mut timeline, "r2", &[other]);

        let checked = timeline.poll(&failed(Cluster::healthy(3, 1), "r1"), 1);

        assert_eq!(select(&checked, "redis-3"), wanted);
    }
}
