//! Alerts with a configured hold, and alerts whose limit changes.

use std::time::Duration;

use rce_diagnosis::checks::CheckSettings;

use crate::checks::timeline::{Timeline, failed};
use common::simulated_cluster::Cluster;

fn with_hold(code: &str, seconds: u64) -> Timeline {
    let mut timeline = Timeline::new();
    let settings = CheckSettings { hold: Some(Duration::from_secs(seconds)), ..CheckSettings::default() };
    timeline.analyzer.setup.overrides.insert(code.into(), settings);
    timeline
}

#[test]
fn alert_is_due_after_the_configured_hold() {
    let cluster = failed(Cluster::healthy(3, 1), "m1");
    for (code, hold) in
        [("slots_uncovered", 0), ("slots_uncovered", 700), ("node_failed", 10), ("node_failed", 200)]
    {
        let mut timeline = with_hold(code, hold);

        let mut polls = None;
        for poll in 0..200 {
            let checked = timeline.poll(&cluster, 1);
            if checked.is_due(code) == Some(true) {
                polls = Some(poll);
                break;
            }
        }

        assert_eq!(polls, Some(hold / 5), "{code}");
    }
}

#[test]
fn interrupted_outages_add_up_to_a_hold_of_more_than_ten_minutes() {
    let healthy = Cluster::healthy(3, 1);
    let mut timeline = with_hold("slots_uncovered", 660);
    let mut due = Vec::new();

    for _ in 0..3 {
        timeline.poll(&healthy, 2);
        let outage = timeline.poll(&failed(healthy.clone(), "m1"), 50);
        due.push(outage.is_due("slots_uncovered"));
    }

    assert_eq!(due, [None, None, Some(true)]);
}

#[test]
fn stored_progress_outlasts_an_absence_up_to_the_configured_hold() {
    let cluster = failed(Cluster::healthy(3, 1), "r1");
    for (absence, due) in [(660, Some(true)), (800, None)] {
        let mut timeline = with_hold("node_failed", 720);
        timeline.poll(&cluster, 140);

        timeline.seconds += absence;
        timeline.analyzer.restart(cluster.clone().later(Duration::from_secs(timeline.seconds)).time());

        assert_eq!(timeline.poll(&cluster, 10).is_due("node_failed"), due, "{absence}");
    }
}

#[test]
fn changed_limit_is_no_end_of_the_problem() {
    let with_clients = |count| {
        Cluster::healthy(3, 1).info("m1", "maxclients", "10000").info("m1", "connected_clients", count)
    };

    for (ratio, clients, start) in [(0.99, "9000", "No longer reported since"), (0.8, "10", "Ended at")] {
        let mut timeline = with_hold("clients_near_limit", 0);
        timeline.poll(&with_clients("9000"), 3);

        let limits = &mut timeline.analyzer.setup.limits;
        limits.clients_ratio = ratio;
        limits.busy_ratio = 0.5;
        let alerts = timeline.poll(&with_clients(clients), 10).0.alerts;

        let text = alerts
            .iter()
            .filter(|it| it.check == "clients_near_limit")
            .find_map(|it| it.text.clone())
            .unwrap();
        assert!(text.starts_with(start), "{text}");
        assert_eq!(text.contains("clients_ratio was changed"), clients == "9000", "{text}");
    }
}
