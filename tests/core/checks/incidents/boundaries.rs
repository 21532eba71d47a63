//! When an incident begins and ends.

use std::time::Duration;

use serde_json::Value as Json;

use super::{
    Each, Shop, USUAL, find_only_incident, list_incidents, list_kinds, list_records_without_alert, to_seconds,
};
use crate::checks::impact::shares::without_full_coverage;
use crate::checks::timeline::{Timeline, failed, restarted};
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link};

/// Polls once a minute.
pub(super) fn poll_minutes(timeline: &mut Timeline, cluster: &Cluster, minutes: usize) -> CheckedPoll {
    timeline.analyzer.setup.interval = Duration::from_secs(60);
    let mut poll = || {
        timeline.seconds += 55;
        timeline.poll(cluster, 1)
    };

    for _ in 1..minutes {
        poll();
    }
    poll()
}

#[test]
fn incident_exists_from_its_first_alert_on_and_begins_with_its_first_finding() {
    let mut shop = Shop::open();
    assert!(list_incidents(&shop.lose_shard(4)).is_empty());

    let open = find_only_incident(&shop.lose_shard(8));
    assert_eq!(to_seconds(&open["started_at"]), 105.0);
    assert_eq!(to_seconds(&open["first_alert"]["at"]), 135.0);
    assert!(open["ended_at"].is_null());

    let ended = find_only_incident(&shop.serve(2));
    assert_eq!(to_seconds(&ended["ended_at"]), 165.0);
    assert_eq!(ended["id"], open["id"]);
    assert_eq!(ended["first_alert"]["check"], "slots_uncovered");
}

#[test]
fn findings_without_an_alert_are_no_incident_and_no_part_of_a_later_one() {
    let mut shop = Shop::open();
    shop.lose_shard(3);
    assert!(list_incidents(&shop.serve(20)).is_empty());
    assert_eq!(to_seconds(&find_only_incident(&shop.lose_shard(10))["started_at"]), 220.0);
}

#[test]
fn relapse_within_five_minutes_belongs_to_the_incident() {
    for (quiet_polls, incidents) in [(48, 1), (66, 2)] {
        let mut shop = Shop::open();
        shop.fill_memory(16);
        shop.serve(quiet_polls);

        let all = list_incidents(&shop.fill_memory(16));

        assert_eq!(all.len(), incidents, "{all:#?}");
        assert!(all[0]["ended_at"].is_null());
        let failed: u64 = all.iter().map(|it| it["failed_requests"]["count"].as_u64().unwrap()).sum();
        assert_eq!(failed, 2 * 16 * 150);
    }
}

#[test]
fn failed_replica_takes_in_no_later_outage_of_another_shard() {
    let without_replica = failed(Cluster::healthy(3, 1), "r3");
    let outage = failed(failed(without_replica.clone(), "m1"), "r1");

    for minutes in [5, 70] {
        let mut timeline = Timeline::new();
        poll_minutes(&mut timeline, &Cluster::healthy(3, 1), 4);
        poll_minutes(&mut timeline, &without_replica, minutes);

        poll_minutes(&mut timeline, &outage, 3);
        let all = list_incidents(&poll_minutes(&mut timeline, &without_replica, 2));

        assert_eq!(all.len(), 2, "{all:#?}");
        assert_eq!(all[0]["severity"], "P1");
        assert_eq!(all[0]["slots_not_served"]["seconds"], Json::from(180.0));
        assert!(!all[0]["ended_at"].is_null());

        let old = &all[1];
        assert!(old["ended_at"].is_null(), "{old:#}");
        assert!(old["clients_affected"]["from"].is_null(), "{old:#}");
        assert_eq!(old["severity"], "P2");
    }
}

#[test]
fn changes_before_the_first_finding_stand_apart_from_the_events() {
    let mut shop = Shop::open();
    shop.healthy = shop.healthy.clone().setting("m1", "timeout", "7");
    shop.serve(6);

    shop.poll(failed(shop.healthy.clone(), "m1"), &[], &USUAL, 2);
    let promoted = failed(shop.healthy.clone(), "m1").promote("r1");
    let incident = find_only_incident(&shop.poll(promoted, &[], &USUAL, 14));

    assert_eq!(list_kinds(&incident["changes_before"]), ["setting_changed"]);
    assert_eq!(incident["changes_before"][0]["text"], "timeout changed from 0 to 7 on 10.0.0.1:6379");

    let kinds = list_kinds(&incident["events"]);
    let wanted = ["finding_opened slots_uncovered", "failover", "alert_due node_failed"];
    assert!(kinds.iter().filter(|kind| wanted.contains(&kind.as_str())).eq(wanted), "{kinds:#?}");
    assert!(!kinds.contains(&"role_changed".to_owned()), "{kinds:#?}");
}

#[test]
fn finding_that_flaps_displaces_no_other_event() {
    let mut shop = Shop::open();
    shop.fill_memory(16);
    shop.healthy = shop.healthy.clone().setting("m2", "timeout", "7");

    for _ in 0..40 {
        shop.serve(1);
        shop.fill_memory(1);
    }
    let incident = find_only_incident(&shop.serve(8));

    let kinds = list_kinds(&incident["events"]);
    assert_eq!(kinds.len(), 60);
    assert!(incident["omitted_events"].as_u64().unwrap() > 15);
    assert!(kinds.contains(&"setting_changed".to_owned()), "{kinds:#?}");
    assert!(incident["chart"]["failed_ratios"].as_array().unwrap().len() <= 120);
}

#[test]
fn harm_of_fifteen_seconds_has_a_record_under_its_own_key_without_an_alert() {
    for (polls, records) in [(2, 0), (3, 1)] {
        let mut shop = Shop::open();
        shop.lose_shard(polls);

        let checked = shop.serve(16);

        let all = list_records_without_alert(&checked);
        assert_eq!(list_incidents(&checked).len(), 0);
        assert_eq!(all.len(), records);
        for record in &all {
            assert!(record["first_alert"].is_null());
            assert_eq!(record["clients_affected"]["seconds"], 15.0);
        }
    }
}

#[test]
fn black_holed_primary_has_a_record_although_no_poll_has_seen_it_flagged() {
    let mut shop = Shop::open();
    shop.poll(shop.healthy.clone().black_hole("m1"), &[], &USUAL, 4);

    shop.traffic.node = "r1";
    let checked = shop.poll(failed(shop.healthy.clone(), "m1").promote("r1"), &USUAL, &USUAL, 3);

    assert_eq!(list_records_without_alert(&checked)[0]["clients_affected"]["seconds"], 20.0);
}

#[test]
fn reads_that_a_restarted_replica_refuses_make_no_record() {
    for (code, records) in [("MASTERDOWN", 0), ("NOPERM", 1)] {
        let mut shop = Shop::open();
        let syncing = shop.healthy.clone().link("r1", Link::NeverUp);

        for _ in 0..6 {
            shop.traffic.count_on("r1", &[Each::Rejected("get", code, 50.0)]);
            shop.poll(syncing.clone(), &USUAL, &USUAL, 1);
        }

        assert_eq!(list_records_without_alert(&shop.serve(4)).len(), records, "{code}");
    }
}

#[test]
fn record_of_flapping_slots_begins_at_the_first_gap() {
    let mut shop = Shop::open();
    shop.lose_shard(3);
    shop.serve(20);

    // No poll falls into this restart.
    let view = shop.serve(1).0.view;
    let keys = view.members.iter().find(|it| &*it.label == "10.0.0.1:6379").unwrap().keys().unwrap();
    shop.healthy = restarted(shop.healthy.clone(), "m1", keys);
    shop.serve(20);

    shop.lose_shard(2);
    let checked = shop.serve(3);

    let incident = find_only_incident(&checked);
    assert_eq!(to_seconds(&incident["started_at"]), 105.0);
    assert_eq!(list_records_without_alert(&checked).len(), 0);
    assert_eq!(to_seconds(&incident["clients_affected"]["from"]), 102.5);
    assert_eq!(incident["clients_affected"]["basis"], "measured", "{incident:#}");

    let least = incident["failed_requests"]["at_least"].as_u64().unwrap();
    let most = incident["failed_requests"]["at_most"].as_u64().unwrap();
    assert!((1500..2700).contains(&least), "{least} {most}");
    assert!(most > 2700, "{least} {most}");

    let failed_ratios = incident["chart"]["failed_ratios"].as_array().unwrap();
    assert!(!failed_ratios[9..].contains(&Json::Null), "{incident:#}");
}

#[test]
fn reshard_is_one_line() {
    let mut shop = Shop::open();
    shop.healthy = failed(shop.healthy.clone(), "r3");
    shop.serve(14);

    for step in 1..=10 {
        shop.healthy = shop.healthy.clone().assign("m2", 0..=step * 10 - 1);
        shop.serve(1);
    }
    let incident = find_only_incident(&shop.serve(2));

    let lines = incident["events"].as_array().unwrap().iter().filter(|event| event["kind"] == "slots_moved");
    let lines = Vec::from_iter(lines.map(|event| event["text"].as_str().unwrap()));
    assert_eq!(lines, ["reshard from 10.0.0.1:6379 to 10.0.0.2:6379: 100 slots moved in 50 s"]);
}

#[test]
fn split_brain_counts_from_the_configured_number_of_polls() {
    for (needed, has_lost_writes) in [(2, true), (5, false)] {
        let mut shop = Shop::open();
        shop.traffic.timeline.analyzer.setup.limits.split_brain_polls = needed;
        shop.healthy = failed(shop.healthy.clone(), "r3");
        shop.serve(14);

        shop.poll(shop.healthy.clone().claims("m2", 0..=9), &USUAL, &USUAL, 3);
        let incident = find_only_incident(&shop.serve(2));

        assert_eq!(incident["summary"].as_str().unwrap().contains("two primaries are lost"), has_lost_writes);
    }
}

#[test]
fn outage_is_in_one_record_although_requests_of_another_shard_fail_already() {
    let failing = [USUAL[0], USUAL[1], Each::Failed("eval", "ERR", 50.0)];
    for nodes in [["r3", "m2"], ["m2", "r3"], ["r2", "m2"]] {
        let mut shop = Shop::open();
        shop.poll(shop.healthy.clone(), &failing, &USUAL, 16).finding("requests_failing");

        shop.poll(shop.healthy.clone().kill(nodes[0]), &failing, &USUAL, 1);
        shop.poll(shop.healthy.clone().kill(nodes[0]).kill(nodes[1]), &failing, &USUAL, 1);
        let both_failed = failed(failed(shop.healthy.clone(), nodes[0]), nodes[1]);
        let checked = shop.poll(both_failed, &failing, &USUAL, 16);

        let mut records = [list_incidents(&checked), list_records_without_alert(&checked)].concat();
        records.retain(|it| {
            ["slots_uncovered", "node_failed"].iter().any(|code| it["events"].to_string().contains(code))
        });
        assert_eq!(records.len(), 1, "{nodes:?}: {records:#?}");
        assert!(
            records[0]["slots_not_served"]["seconds"].as_f64().unwrap() > 82.0,
            "{nodes:?}: {records:#?}"
        );
    }
}

#[test]
fn findings_that_become_a_group_later_move_into_one_record() {
    let mut shop = Shop::open();
    shop.poll(failed(shop.healthy.clone(), "r1"), &USUAL, &USUAL, 16);
    let apart = shop.poll(failed(failed(shop.healthy.clone(), "r1"), "r2"), &USUAL, &USUAL, 16);
    let together = shop.poll(shop.healthy.clone().split(&["r1", "r2"]), &USUAL, &USUAL, 16);

    let count_open = |checked| list_incidents(checked).iter().filter(|it| it["ended_at"].is_null()).count();
    assert_eq!([&apart, &together].map(count_open), [2, 1]);
}

#[test]
fn faults_that_overlap_share_a_record_with_the_time_of_both() {
    let full = [USUAL[0], Each::Rejected("set", "OOM", 30.0)];
    // The polls in which the other shards are full, and the polls in which the first shard is dead.
    for (is_full, is_dead) in [(0..14, 6..20), (6..20, 0..14), (0..20, 4..16)] {
        let mut shop = Shop::open();
        shop.healthy = without_full_coverage(shop.healthy.clone());

        for poll in 0..20 {
            let mut cluster = shop.healthy.clone();
            let mut first = &USUAL[..];
            if is_dead.contains(&poll) {
                let stop = if poll < is_dead.start + 3 { Cluster::kill } else { failed };
                cluster = without_full_coverage(stop(stop(cluster, "m1"), "r1"));
                first = &[];
            }
            shop.poll(cluster, first, if is_full.contains(&poll) { &full } else { &USUAL }, 1);
        }

        let records = shop.serve(10).0.incidents;

        let times =
            Vec::from_iter(records.iter().map(|it| (it.harm.affected_seconds, it.harm.unserved_seconds)));
        assert!(matches!(times[..], [(95.0..=105.0, _)]), "{is_full:?} {times:?}");
        assert_eq!(times[0].1, 5.0 * is_dead.count() as f64);
    }
}
