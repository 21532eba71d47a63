//! Incidents across restarts of the exporter.

use rce_analysis::history::{History, SavedState};
use rce_cluster::model::address::Target;
use rce_cluster::model::time::WallClock;
use serde_json::{Value as Json, json};

use super::boundaries::poll_minutes;
use super::{Shop, find_only_incident, list_incidents, list_records_without_alert, to_seconds};
use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed};
use common::simulated_cluster::{Cluster, START};

const DAY: u64 = 86_400;

fn save(timeline: &Timeline) -> Vec<u8> {
    timeline.analyzer.history.to_state(&[Target::Unix("/seed".into())]).unwrap().to_bytes().unwrap()
}

#[test]
fn restart_of_the_exporter_divides_no_incident() {
    for (name, fault, rate) in
        [("outage", Shop::lose_shard as fn(&mut Shop, usize) -> _, 100), ("errors", Shop::fill_memory, 30)]
    {
        for polls_before in [3, 16] {
            let mut shop = Shop::open();

            fault(&mut shop, polls_before);
            shop.traffic.timeline.restart(20);
            fault(&mut shop, 32 - polls_before);
            let incident = find_only_incident(&shop.serve(8));

            assert_eq!(to_seconds(&incident["started_at"]), 105.0, "{name}");
            let count = incident["failed_requests"]["count"]
                .as_u64()
                .unwrap_or_else(|| panic!("{name}: {incident:#}"));
            assert!(count.abs_diff(180 * rate) <= 5 * rate, "{name}: {incident:#}");

            let [away] = &incident["exporter_away"].as_array().unwrap()[..] else { panic!("{incident:#}") };
            assert_eq!(to_seconds(&away["until"]) - to_seconds(&away["from"]), 25.0);
        }
    }
}

#[test]
fn end_in_a_long_absence_is_unknown() {
    let mut shop = Shop::open();
    shop.lose_shard(12);

    shop.traffic.timeline.restart(3600);
    let incident = find_only_incident(&shop.serve(5));

    assert_eq!(to_seconds(&incident["ended_at"]), 160.0);
    assert_eq!(incident["end_known"], json!(false));
    assert!(incident["summary"].as_str().unwrap().contains("; at least 5,200 requests"), "{incident:#}");
    assert!(incident["failed_requests"]["count"].is_null());
}

#[test]
fn record_is_kept_for_thirty_days_also_if_all_nodes_get_new_ids() {
    let mut shop = Shop::open();
    shop.lose_shard(12);
    let recorded = find_only_incident(&shop.serve(70));

    shop.traffic.timeline.restart(29 * DAY);
    shop.healthy = shop.healthy.clone().renamed(7);
    assert_eq!(find_only_incident(&shop.serve(3)), recorded);

    shop.traffic.timeline.restart(DAY);
    assert!(list_incidents(&shop.serve(1)).is_empty());
}

#[test]
fn many_harmless_incidents_displace_records_without_an_alert_and_no_outage() {
    let mut timeline = Timeline::new();
    let healthy = Cluster::healthy(3, 1);
    poll_minutes(&mut timeline, &healthy, 4);
    poll_minutes(&mut timeline, &failed(failed(healthy.clone(), "m1"), "r1"), 2);

    for number in 0..32 {
        poll_minutes(&mut timeline, &healthy, 1);
        if number == 20 {
            // A single poll is too short for an alert.
            poll_minutes(&mut timeline, &healthy, 6);
            poll_minutes(&mut timeline, &failed(failed(healthy.clone(), "m1"), "r1"), 1);
            assert_eq!(list_records_without_alert(&poll_minutes(&mut timeline, &healthy, 5)).len(), 1);
        }

        timeline.seconds += 4000;
        poll_minutes(&mut timeline, &healthy, 1);
        poll_minutes(&mut timeline, &failed(healthy.clone(), "r2"), 3);
    }
    let checked = poll_minutes(&mut timeline, &healthy, 7);

    let all = list_incidents(&checked);
    assert!(list_records_without_alert(&checked).is_empty());
    assert_eq!(all.len(), 30);
    assert_eq!(all[29]["severity"], json!("P1"));
    assert_eq!(all[28]["severity"], json!("P2"));

    let state: Json = serde_json::from_slice(&save(&timeline)).unwrap();
    assert!(state["state"]["incidents"].to_string().len() < 30 * 5000);
}

const SAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/state-1-incidents.json");

#[test]
fn frozen_file_with_incidents_opens_whole() {
    let file = std::fs::read(SAMPLE).unwrap();
    crate::checks::released_state::assert_every_value_is_read(&file);

    let mut timeline = Timeline::new();
    let state = SavedState::from_bytes(&file, WallClock::default()).unwrap();
    timeline.analyzer.history =
        History::from_state(state, &[], START.plus(std::time::Duration::from_secs(DAY)));
    timeline.seconds = DAY;

    let all = list_incidents(&timeline.poll(&Cluster::healthy(3, 1), 4));

    assert_eq!(Vec::from_iter(all.iter().map(|it| &it["failed_requests"]["at_least"])), [2400, 16_500]);
}

/// A history with two incidents: an outage during which the exporter restarts, and refused writes that still last.
pub(in crate::checks) fn watch_two_incidents() -> Timeline {
    let mut shop = Shop::open();
    shop.healthy = shop.healthy.clone().setting("m1", "timeout", "7");
    shop.serve(2);

    shop.lose_cluster(6);
    shop.traffic.timeline.restart(0);
    shop.lose_cluster(6);

    shop.serve(70);
    shop.fill_memory(16);
    shop.traffic.timeline
}

#[test]
fn records_under_another_name_count_only_for_the_same_nodes() {
    for (seed, records) in [(None, 1), (Some(7), 0)] {
        let mut shop = Shop::open();
        shop.lose_shard(12);
        shop.serve(70);

        let timeline = &mut shop.traffic.timeline;
        let state = SavedState::from_bytes(&save(timeline), WallClock::default()).unwrap();
        let now = START.plus(std::time::Duration::from_secs(timeline.seconds));
        timeline.analyzer.history =
            History::from_state_of_other_name(state, &[Target::Unix("/seed".into())], now);

        let unreachable = on_all(shop.healthy.clone(), Cluster::hide);
        assert_eq!(list_incidents(&shop.poll(unreachable, &[], &[], 1)), [Json::Null; 0]);

        if let Some(seed) = seed {
            shop.healthy = shop.healthy.clone().renamed(seed);
        }
        assert_eq!(list_incidents(&shop.serve(3)).len(), records);
    }
}
