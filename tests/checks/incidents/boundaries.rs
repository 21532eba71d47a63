//! When an incident begins and ends.

use std::time::Duration;

use super::{Shop, USUAL, find_only_incident, list_incidents, list_kinds, to_seconds};
use crate::checks::timeline::{Timeline, failed};
use crate::common::scenario::CheckedPoll;
use crate::common::simulated_cluster::Cluster;

/// Polls once a minute.
pub(super) fn poll_minutes(timeline: &mut Timeline, cluster: &Cluster, minutes: usize) -> CheckedPoll {
    timeline.analyzer.setup.interval = Duration::from_secs(60);
    let mut poll = || {
        timeline.seconds += 55;
        timeline.poll(cluster, 1)
    };
    (1..minutes).for_each(|_| drop(poll()));
    poll()
}

#[test]
fn incident_exists_from_its_first_alert_on_and_begins_with_its_first_finding() {
    let mut shop = Shop::open();
    assert!(list_incidents(&shop.lose_shard(4)).is_empty());
    let open = find_only_incident(&shop.lose_shard(8));
    assert_eq!((to_seconds(&open["started_at"]), to_seconds(&open["first_alert"]["at"])), (105.0, 135.0));
    assert!(open["ended_at"].is_null());
    let ended = find_only_incident(&shop.serve(2));
    assert_eq!((to_seconds(&ended["ended_at"]), &ended["id"]), (165.0, &open["id"]));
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
fn finding_that_is_older_than_an_hour_takes_in_no_later_outage() {
    let without_replica = failed(Cluster::healthy(3, 1), "r3");
    let outage = failed(failed(without_replica.clone(), "m1"), "r1");
    for (minutes, incidents) in [(50, 1), (70, 2)] {
        let mut timeline = Timeline::new();
        poll_minutes(&mut timeline, &Cluster::healthy(3, 1), 4);
        poll_minutes(&mut timeline, &without_replica, minutes);
        poll_minutes(&mut timeline, &outage, 3);
        let all = list_incidents(&poll_minutes(&mut timeline, &without_replica, 2));
        assert_eq!(all.len(), incidents, "{all:#?}");
        assert_eq!(
            (&all[0]["severity"], &all[0]["slots_not_served"]["seconds"]),
            (&"P1".into(), &180.0.into())
        );
        assert_eq!(all[0]["ended_at"].is_null(), incidents == 1);
        if let Some(old) = all.get(1) {
            assert!(old["ended_at"].is_null() && old["clients_affected"]["from"].is_null(), "{old:#}");
            assert_eq!(old["severity"], "P2");
        }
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
    assert!(incident["omitted_events"].as_u64() > Some(15));
    assert!(kinds.contains(&"setting_changed".to_owned()), "{kinds:#?}");
    assert!(incident["chart"]["failed_ratios"].as_array().unwrap().len() <= 120);
}
