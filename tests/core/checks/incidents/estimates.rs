//! The limits of an estimate contain the truth, and no harm is invented.

use serde_json::{Value as Json, json};

use super::Each::{Ok, Rejected};
use super::{Each, Shop, USUAL, find_only_incident, list_records_without_alert, to_seconds};
use crate::checks::polls::on_all;
use crate::checks::requests::figures::find_impact;
use crate::checks::requests::traffic::Traffic;
use crate::checks::timeline::failed;
use common::simulated_cluster::Cluster;

const BUSY: [Each; 1] = [Ok("get", 1000.0)];

fn open_with(load: &[Each]) -> Shop {
    let traffic = Traffic::with_past(&[]);
    let mut shop = Shop { healthy: traffic.cluster.clone(), traffic };
    serve(&mut shop, load, 12);
    shop
}

fn serve(shop: &mut Shop, load: &[Each], polls: usize) -> Json {
    let checked = shop.poll(shop.healthy.clone(), load, load, polls);
    super::list_incidents(&checked).pop().unwrap_or_default()
}

/// All shards refuse all commands for a minute.
fn lose_cluster_quietly(shop: &mut Shop) {
    shop.poll(failed(failed(shop.healthy.clone(), "m1"), "r1"), &[], &[], 12);
}

fn assert_contains(incident: &Json, truth: u64) {
    let requests = &incident["failed_requests"];
    assert!(requests["at_least"].as_u64().unwrap() <= truth, "{requests:#}");
    assert!(requests["at_most"].as_u64().unwrap() >= truth, "{requests:#}");
}

#[test]
fn estimate_rests_on_the_rate_just_before_the_fault() {
    for (earlier, last, count) in [(&USUAL[..], &BUSY[..], 180_000), (&BUSY, &USUAL, 18_000)] {
        let mut shop = open_with(earlier);
        serve(&mut shop, last, 8);

        lose_cluster_quietly(&mut shop);

        assert_eq!(serve(&mut shop, last, 8)["failed_requests"]["count"], count);
    }
}

#[test]
fn load_that_changes_at_the_fault_or_during_it_gives_limits() {
    for (polls_before, after, truth) in [(1, &BUSY[..], 180_000), (0, &BUSY, 100_000), (0, &[], 6000)] {
        let mut shop = open_with(&USUAL);
        for _ in 0..polls_before {
            serve(&mut shop, after, 1);
        }

        lose_cluster_quietly(&mut shop);
        let incident = serve(&mut shop, after, 10);

        assert_contains(&incident, truth);
        assert!(incident["failed_requests"]["count"].is_null(), "{incident:#}");
    }
}

#[test]
fn limits_of_a_pause_include_its_parts_of_the_first_and_the_last_poll() {
    let write = |rate: f64| [Ok("set", rate), Each::Counter("rdb_changes_since_last_save", rate)];
    let whole = write(1000.0);
    let part = write(600.0);

    for is_reported in [false, true] {
        let mut shop = open_with(&whole);
        shop.traffic.timeline.analyzer.client_list = Result::Ok("id=7 flags=b db=0 cmd=set\n".to_owned());
        let mut paused = shop.healthy.clone().info("m1", "blocked_clients", "1");
        if is_reported {
            paused = paused.info("m1", "paused_actions", "write").info("m1", "paused_reason", "client_pause");
        }

        // The pause begins 2 s before a poll, and ends 2 s after a poll.
        shop.poll(paused.clone(), &part, &whole, 1);
        shop.poll(paused, &[], &whole, 4);

        shop.traffic.timeline.analyzer.client_list = Result::Ok(String::new());
        shop.poll(shop.healthy.clone(), &part, &whole, 1);
        let checked = shop.poll(shop.healthy.clone(), &whole, &whole, 10);

        let incident = list_records_without_alert(&checked).remove(0);

        assert_contains(&incident, (2 + 4 * 5 + 2) * 1000);
    }
}

#[test]
fn scripts_give_limits_and_the_record_explains_them() {
    let scripts = [Ok("evalsha", 20.0), Ok("incr", 160.0)];
    let mut shop = open_with(&scripts);

    lose_cluster_quietly(&mut shop);
    let incident = serve(&mut shop, &scripts, 3);

    assert_contains(&incident, 3 * 20 * 60);
    assert_eq!(incident["failed_requests"]["reasons_for_limits"], json!(["scripts"]));

    // A rare script changes nothing.
    let mut shop = open_with(&[BUSY[0], Ok("evalsha", 0.2)]);

    lose_cluster_quietly(&mut shop);

    assert!(serve(&mut shop, &BUSY, 3)["failed_requests"]["count"].is_u64());
}

#[test]
fn record_without_traffic_is_about_slots_and_not_about_clients() {
    for earlier in [&[][..], &USUAL] {
        let mut shop = open_with(earlier);
        serve(&mut shop, &[], 8);

        lose_cluster_quietly(&mut shop);
        let incident = serve(&mut shop, &[], 8);

        let summary = incident["summary"].as_str().unwrap();
        assert!(
            summary.contains("all slots had no service, for 1 min. No application was sending"),
            "{summary}"
        );

        assert_eq!(
            incident["clients_affected"],
            json!({ "from": null, "until": null, "seconds": 0.0, "basis": "measured" })
        );
        assert_eq!(incident["failed_requests"]["count"], json!(0));
        assert_eq!(incident["peak"]["failed_ratio"], json!(0.0));
    }
}

#[test]
fn time_in_which_the_exporter_is_blind_is_no_outage() {
    let mut shop = Shop::open();
    let blind = on_all(shop.healthy.clone(), Cluster::hang);

    shop.poll(blind, &USUAL, &USUAL, 14);
    shop.lose_shard(10);
    let incident = find_only_incident(&shop.serve(3));

    assert_eq!(to_seconds(&incident["clients_affected"]["from"]), 175.0, "{incident:#}");
    assert_eq!(incident["clients_affected"]["basis"], "estimated");
    assert_eq!(["from", "until"].map(|key| to_seconds(&incident["not_observed"][0][key])), [100.0, 175.0]);
    assert_contains(&incident, 10 * 500);
}

#[test]
fn owner_that_only_the_exporter_missed_is_no_part_of_a_later_outage() {
    let mut shop = Shop::open();

    shop.poll(shop.healthy.clone().hang("m2"), &USUAL, &USUAL, 1);
    shop.lose_shard(12);
    let incident = find_only_incident(&shop.serve(3));

    let count = incident["failed_requests"]["count"].as_u64().unwrap();
    assert_eq!(count / 500, 12, "{incident:#}");
}

#[test]
fn failed_reads_on_a_replica_count_in_the_impact_and_in_the_record() {
    let mut shop = Shop::open();
    let mut read = |load: Each, polls: usize| {
        let mut last = None;
        for _ in 0..polls {
            shop.traffic.count_on("r1", &[load]);
            last = Some(shop.serve(1));
        }
        last.unwrap()
    };

    read(Ok("get", 100.0), 8);

    let checked = read(Rejected("get", "NOPERM", 100.0), 30);

    assert_eq!(find_impact(&checked).commands.map(|it| it.ratio), Some(0.25));
    assert_eq!(find_only_incident(&checked)["failed_requests"]["count"], 15_000);
}

#[test]
fn load_that_still_rises_at_the_fault_is_within_the_limits() {
    let mut shop = open_with(&USUAL);
    for rate in [200.0, 300.0, 400.0, 500.0] {
        serve(&mut shop, &[Ok("get", rate)], 1);
    }

    lose_cluster_quietly(&mut shop);

    assert_contains(&serve(&mut shop, &[], 1), 3 * 580 * 60);
}

#[test]
fn burst_with_which_clients_return_widens_no_limits() {
    let mut shop = open_with(&USUAL);

    lose_cluster_quietly(&mut shop);
    serve(&mut shop, &BUSY, 4);

    assert_eq!(serve(&mut shop, &USUAL, 9)["failed_requests"]["count"], 18_000);
}

#[test]
fn errors_of_a_client_that_tries_again_are_not_each_a_request() {
    let mut shop = Shop::open();

    shop.poll(shop.healthy.clone(), &[USUAL[0], Rejected("set", "OOM", 90.0)], &USUAL, 20);
    let incident = find_only_incident(&shop.serve(3));

    assert_contains(&incident, 30 * 100);
    assert_eq!(incident["failed_requests"]["counted_errors"], 9000);
    assert_eq!(incident["failed_requests"]["reasons_for_limits"], json!(["repeats"]));
}

#[test]
fn errors_of_a_client_that_tries_again_are_not_each_a_request_while_the_exporter_is_away() {
    let mut shop = Shop::open();
    let tried_three_times = [USUAL[0], Rejected("set", "OOM", 90.0)];

    shop.poll(shop.healthy.clone(), &tried_three_times, &USUAL, 10);
    shop.traffic.timeline.restart(20);
    shop.poll(shop.healthy.clone(), &tried_three_times, &USUAL, 10);
    let incident = find_only_incident(&shop.serve(8));

    assert_contains(&incident, 30 * (50 + 20 + 50));
}

#[test]
fn traffic_that_has_just_ended_leaves_only_an_upper_limit() {
    let mut shop = open_with(&[Ok("get", 1.0)]);
    serve(&mut shop, &[], 2);

    lose_cluster_quietly(&mut shop);
    let incident = serve(&mut shop, &[], 8);

    assert_contains(&incident, 0);
    assert!(incident["clients_affected"]["from"].is_null(), "{incident:#}");
    assert!(incident["summary"].as_str().unwrap().contains("no requests just before that"), "{incident:#}");
}
