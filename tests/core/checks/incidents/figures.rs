//! The figures in the record of an incident.

use rce_output::status::render_incident_markdown;
use serde_json::{Value as Json, json};

use super::{Each, Shop, USUAL, find_only_incident, list_incidents, to_seconds, to_status};
use crate::checks::polls::on_all;
use crate::checks::requests::traffic::Traffic;
use crate::checks::timeline::{failed, restarted};
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

fn find_affected(incident: &Json) -> [f64; 2] {
    ["from", "until"].map(|key| to_seconds(&incident["clients_affected"][key]))
}

fn render_record(checked: &CheckedPoll) -> String {
    render_incident_markdown(&to_status(checked), &checked.0.incidents[0])
}

#[test]
fn record_has_the_errors_that_servers_counted_in_an_estimated_outage() {
    let mut shop = Shop::open();

    shop.lose_cluster(12);
    let checked = shop.serve(8);

    // Two shards refuse 200 commands a second for a minute, and three would have served 100 each.
    let requests = &find_only_incident(&checked)["failed_requests"];
    assert_eq!(requests["counted_errors"], 24_000);
    assert_eq!(requests["count"], 18_000);
    assert!(render_record(&checked).contains("Servers counted 24,000 errors."));
}

#[test]
fn record_does_not_know_when_in_its_gap_the_exporter_stopped() {
    let mut shop = Shop::open();

    shop.lose_shard(12);
    shop.traffic.timeline.restart(3600);
    let record = render_record(&shop.serve(5));

    assert!(record.contains("The exporter was away for all or part of that time."), "{record}");
    assert!(!record.contains("while the exporter was away"), "{record}");
}

#[test]
fn outage_that_grows_keeps_its_worst_moment() {
    let mut shop = Shop::open();

    shop.lose_shard(8);
    shop.lose_cluster(12);
    shop.lose_shard(4);
    let incident = find_only_incident(&shop.serve(3));

    let summary = incident["summary"].as_str().unwrap();
    assert!(summary.starts_with("P1, "), "{summary}");
    assert!(summary.contains(" UTC (2 min). "), "{summary}");
    assert!(
        summary.ends_with(
            "At worst all commands failed; about 24,000 requests in total. No shard lost most of its keys."
        ),
        "{summary}"
    );
    assert!(incident["worst_moment"]["summary"].as_str().unwrap().contains("100 %"), "{incident:#}");

    assert_eq!(find_affected(&incident), [102.5, 222.5]);
    // The client has sent each refused request twice.
    assert_eq!(incident["failed_requests"]["count"], 120 * 100 + 60 * 200);
    assert_eq!(incident["failed_requests"]["basis"], "estimated");
    assert_eq!(
        incident["slots_not_served"],
        json!({ "seconds": 120.0, "slots_ratio": 1.0, "basis": "measured" })
    );

    let ratios = incident["chart"]["failed_ratios"].as_array().unwrap();
    let count = |ratio: f64| ratios.iter().filter(|it| **it == ratio).count();
    assert_eq!(count(0.3333), 12, "{ratios:?}");
    assert_eq!(count(1.0), 12, "{ratios:?}");
}

#[test]
fn errors_are_measured_without_those_that_the_application_always_has() {
    let expected = [USUAL[0], USUAL[1], Each::Failed("rename", "ERR", 2.0)];
    let traffic =
        Traffic::with_past(&[("m1", &expected, 100), ("m2", &expected, 100), ("m3", &expected, 100)]);
    let mut shop = Shop { healthy: traffic.cluster.clone(), traffic };
    shop.poll(shop.healthy.clone(), &expected, &expected, 20);

    let full = [expected[0], Each::Rejected("set", "OOM", 30.0), expected[2]];
    shop.poll(shop.healthy.clone(), &full, &expected, 20);
    let incident = find_only_incident(&shop.poll(shop.healthy.clone(), &expected, &expected, 8));

    assert_eq!(
        incident["failed_requests"],
        json!({
            "count": 3000, "at_least": 3000, "at_most": 3000, "basis": "measured", "counted_errors": 3000,
            "estimated": { "at_least": 0, "at_most": 0 }, "reasons_for_limits": []
        })
    );
    assert_eq!(find_affected(&incident), [102.5, 197.5]);
    let summary = incident["summary"].as_str().unwrap();
    assert!(summary.contains("At worst 10 % of the commands failed; 3,000 requests in total."));
    assert_eq!(incident["slots_not_served"]["seconds"], 0.0);
}

#[test]
fn clients_are_affected_from_the_first_missing_reply_although_peers_notice_it_later() {
    let mut shop = Shop::open();

    shop.poll(shop.healthy.clone().hide("m1").hide("r1"), &[], &USUAL, 3);
    shop.lose_shard(12);
    let incident = find_only_incident(&shop.serve(2));

    assert_eq!(find_affected(&incident), [102.5, 177.5]);
    assert_eq!(incident["failed_requests"]["count"], 7500);
}

#[test]
fn short_outage_has_limits_in_place_of_a_number_and_ends_before_its_findings() {
    let mut shop = Shop::open();

    shop.lose_shard(2);
    shop.traffic.node = "r1";
    let promoted = failed(shop.healthy.clone(), "m1").promote("r1");
    let incident = find_only_incident(&shop.poll(promoted, &USUAL, &USUAL, 16));

    assert_eq!(find_affected(&incident), [102.5, 112.5]);
    assert!(incident["ended_at"].is_null());
    assert_eq!(
        incident["failed_requests"],
        json!({
            "count": null, "at_least": 475, "at_most": 1785, "basis": "estimated", "counted_errors": 0,
            "estimated": { "at_least": 475, "at_most": 1785 }, "reasons_for_limits": []
        })
    );

    let summary = incident["summary"].as_str().unwrap();
    assert!(
        summary.contains(
            "affected for 10 s. At worst 33 % of the commands failed; between 480 and 1,800 requests"
        )
    );
}

#[test]
fn failed_replica_affects_no_client() {
    let mut shop = Shop::open();

    let incident = find_only_incident(&shop.poll(failed(shop.healthy.clone(), "r2"), &USUAL, &USUAL, 16));

    assert_eq!(
        incident["clients_affected"],
        json!({ "from": null, "until": null, "seconds": 0.0, "basis": "measured" })
    );
    let summary = incident["summary"].as_str().unwrap();
    assert!(summary.ends_with("No failed requests were seen. No shard lost most of its keys."));
}

#[test]
fn nothing_is_claimed_about_a_cluster_that_only_the_exporter_may_miss() {
    for (cut_off, is_known_meanwhile) in
        [(Cluster::hide as fn(Cluster, &str) -> Cluster, true), (Cluster::hang, false)]
    {
        let mut shop = Shop::open();
        let hidden = on_all(shop.healthy.clone(), cut_off);

        let meanwhile = find_only_incident(&shop.poll(hidden, &USUAL, &USUAL, 13));
        assert_eq!(meanwhile["clients_affected"]["basis"] != "unknown", is_known_meanwhile);

        let incident = find_only_incident(&shop.serve(3));
        for figure in ["clients_affected", "failed_requests", "peak", "slots_not_served"] {
            assert_eq!(incident[figure]["basis"], "unknown", "{incident:#}");
        }
        assert!(incident["failed_requests"]["count"].is_null());
        let summary = incident["summary"].as_str().unwrap();
        assert!(summary.contains("It is not known whether clients were affected."));
    }
}

#[test]
fn all_commands_have_failed_if_all_nodes_come_back_as_new_processes() {
    let mut shop = Shop::open();

    shop.poll(on_all(shop.healthy.clone(), Cluster::kill), &[], &[], 16);
    shop.healthy = on_all(shop.healthy.clone(), |cluster, name| restarted(cluster, name, 16_727));
    let incident = find_only_incident(&shop.serve(3));

    assert_eq!(incident["failed_requests"]["count"], json!(24_000));
    assert_eq!(incident["peak"]["failed_ratio"], json!(1.0));
}

#[test]
fn outage_that_is_older_than_the_exporter_has_no_number() {
    let traffic = Traffic::with_past(&[]);
    let mut shop = Shop { healthy: traffic.cluster.clone(), traffic };

    shop.lose_cluster(12);
    let incident = find_only_incident(&shop.serve(3));

    assert_eq!(incident["start_known"], json!(false));
    assert_eq!(incident["peak"]["failed_ratio"], json!(1.0));
    assert_eq!(incident["failed_requests"]["basis"], json!("unknown"));
    assert_eq!(incident["lost_keys"]["basis"], json!("unknown"));
    assert!(incident["summary"].as_str().unwrap().contains("(at least 1 min)"), "{incident:#}");
}

#[test]
fn lost_keys_are_counted() {
    let mut shop = Shop::open();
    let keys = shop.serve(1).0.view.members.iter().find(|it| &*it.label == "10.0.0.1:6379").unwrap().keys();

    let emptied = restarted(shop.healthy.clone(), "m1", 0);
    let incident = find_only_incident(&shop.poll(emptied, &USUAL, &USUAL, 6));

    assert!(keys.unwrap() > 1000);
    assert_eq!(incident["lost_keys"], json!({ "count": keys, "basis": "estimated" }));
}

#[test]
fn lost_keys_are_only_in_the_record_of_their_finding() {
    let mut shop = Shop::open();
    let without_replica = failed(shop.healthy.clone(), "r2");
    shop.poll(without_replica.clone(), &USUAL, &USUAL, 64);

    let checked = shop.poll(restarted(without_replica, "m1", 0), &USUAL, &USUAL, 6);
    let [loss, other] = &list_incidents(&checked)[..] else { panic!("two records are expected") };
    assert_eq!(loss["lost_keys"]["count"], 16_727);
    assert_eq!(other["lost_keys"]["count"], 0);
    assert!(!other["summary"].as_str().unwrap().contains("No shard lost"), "{other:#}");
}

#[test]
fn handover_loses_no_request_and_counts_none_twice() {
    let mut shop = Shop::open();
    let count =
        |checked: CheckedPoll| checked.0.history.requests.iter().map(|it| it.successful_total).sum::<f64>();
    let before = count(shop.serve(1));

    for polls in 1..4 {
        shop.traffic.count_on("r1", &USUAL);
        let checked = shop.poll(shop.healthy.clone().promote("r1"), &USUAL[1..], &USUAL, 1);
        assert_eq!(count(checked) - before, 1500.0 * f64::from(polls));
    }
}
