//! What alerts and records tell when a problem has ended.

use super::Zones;
use crate::checks::incidents::{find_only_incident, list_incidents};
use crate::checks::timeline::failed;
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link};

/// The text of the first due alert of a check, in each poll that has one.
fn list_texts(polls: &[CheckedPoll], code: &str) -> Vec<String> {
    let alerts =
        polls.iter().filter_map(|poll| poll.0.alerts.iter().find(|it| it.is_due && it.check == code));
    alerts.map(|alert| alert.text.as_deref().unwrap_or_default().to_owned()).collect()
}

fn with_memory(cluster: Cluster, megabytes: u64) -> Cluster {
    let bytes = (megabytes << 20).to_string();
    let mut cluster =
        cluster.info("m1", "maxmemory", "104857600").info("m1", "maxmemory_policy", "noeviction");
    for field in ["used_memory", "used_memory_dataset", "used_memory_rss"] {
        cluster = cluster.info("m1", field, &bytes);
    }
    cluster
}

#[test]
fn last_minute_of_an_alert_tells_the_end_what_is_open_and_the_record() {
    let mut zones = Zones::new(6);

    let alarm = list_texts(&zones.wait(&zones.cut_zone(), 60), "split_brain").pop().unwrap();
    assert!(alarm.contains("First: Save"), "{alarm}");
    assert!(!alarm.contains("last resort"), "{alarm}");

    let polls = zones.wait(&failed(zones.fail_over(zones.healthy.clone()), "r3"), 600);
    let record = find_only_incident(polls.last().unwrap());
    assert!(record["summary"].as_str().unwrap().contains("Split brain (zone b)."), "{}", record["summary"]);

    let texts = list_texts(&polls, "split_brain");
    for text in &texts[texts.len() - 12..] {
        assert!(text.starts_with("Ended at "), "{text}");
        assert!(text.contains("UTC: Split brain (zone b)."), "{text}");
        assert!(!text.contains("First:"), "{text}");
        assert!(text.contains(" Open at "), "{text}");
        assert!(text.contains(" UTC: P2 Failed node"), "{text}");
        assert!(text.ends_with(&format!("{}.", record["id"].as_str().unwrap())), "{text}");
    }
}

#[test]
fn loser_that_falls_silent_is_no_end_of_the_split_brain() {
    let mut zones = Zones::new(3);
    zones.wait(&zones.cut_zone(), 60);

    let polls = zones.wait(&zones.lose_zone(zones.healthy.clone()), 400);

    let text = list_texts(&polls, "split_brain").pop().unwrap();
    assert!(text.starts_with("No longer reported since "), "{text}");
    assert!(text.contains("It may have gone on"), "{text}");
}

#[test]
fn text_about_an_end_gives_no_all_clear_and_stays_the_same() {
    let mut zones = Zones::new(3);
    zones.wait(&failed(zones.healthy.clone(), "r1"), 70);

    let mut texts = list_texts(&zones.wait(&zones.healthy.clone(), 300), "node_failed");
    texts.retain(|text| text.starts_with("Ended at "));
    texts.dedup();

    assert_eq!(texts.len(), 1, "{texts:#?}");
    assert!(!texts[0].to_lowercase().contains("open"), "{texts:#?}");
}

#[test]
fn problem_that_returns_gets_its_steps_back_at_once() {
    let mut zones = Zones::new(3);
    let down = failed(zones.healthy.clone(), "r1");
    zones.wait(&down, 70);

    let recovered = zones.wait(&zones.healthy.clone(), 40);
    assert!(list_texts(&recovered, "node_failed").pop().unwrap().starts_with("Ended"));

    let relapsed = zones.wait(&down, 5);
    assert!(list_texts(&relapsed, "node_failed")[0].contains("First: "));
}

#[test]
fn failover_has_an_alert_only_if_its_failed_node_had_none() {
    for (seconds, has_alert) in [(30, true), (90, false)] {
        let mut zones = Zones::new(3);

        let mut polls = zones.wait(&failed(zones.healthy.clone(), "m1").promote("r1"), seconds);
        zones.timeline.restart(5);
        polls.extend(zones.wait(&zones.healthy.clone().promote("r1"), 300));

        let texts = list_texts(&polls, "failover_happened");
        assert_eq!(!texts.is_empty(), has_alert, "{texts:?}");
        for text in &texts {
            assert!(text.contains(" UTC"), "{texts:?}");
            assert!(!text.contains(" ago"), "{texts:?}");
        }
    }
}

#[test]
fn record_keeps_the_highest_priority_that_became_due_and_names_the_cause() {
    for (seconds, priority, title) in [(10, "P2", "Failed node ("), (60, "P1", "Shard without a primary (")] {
        let mut zones = Zones::new(3);
        let down = failed(zones.healthy.clone(), "m1");

        zones.wait(&down.clone().link("r1", Link::Down { seconds: 2 }), seconds);
        let record = find_only_incident(&zones.wait(&down.promote("r1"), 120).pop().unwrap());

        let summary = record["summary"].as_str().unwrap();
        assert!(summary.starts_with(priority), "{summary}");
        assert!(summary.contains(title), "{summary}");
        assert!(summary.contains("served again at"), "{summary}");
    }
}

#[test]
fn finding_that_harms_no_client_joins_no_others() {
    let mut zones = Zones::new(3);
    let unsaved =
        zones.healthy.clone().info("r1", "aof_enabled", "1").info("r1", "aof_last_bgrewrite_status", "err");

    zones.wait(&unsaved, 320);
    zones.wait(&unsaved.clone().link("r1", Link::Down { seconds: 9 }), 140);
    zones.wait(&unsaved, 60);
    let last = zones.wait(&failed(failed(unsaved, "m2"), "r2"), 60).pop().unwrap();

    assert_eq!(list_incidents(&last).len(), 3);
}

#[test]
fn first_step_looks_for_the_writer_only_after_a_sudden_growth() {
    // The megabytes in use before the growth, the bytes of the backlog, and whether the growth is sudden.
    for (before, backlog, is_sudden) in [(20, "0", true), (20, "30000000", true), (85, "0", false)] {
        let mut zones = Zones::with(3, |it, _| with_memory(it, before));
        let grown = with_memory(zones.healthy.clone(), 99).info("m1", "mem_replication_backlog", backlog);

        let full = zones.wait(&grown.info("m1", "repl_backlog_size", "30000000"), 900).pop().unwrap();

        let first_step = &full.shown_steps("memory_exhaustion")[0];
        assert_eq!(first_step.starts_with("Find and stop the client"), is_sudden);
    }
}

#[test]
fn inhibited_alerts_take_no_text_from_those_that_are_sent() {
    let mut zones = Zones::new(63);

    let last = zones.wait(&zones.cut_zone(), 135).pop().unwrap();

    let due = Vec::from_iter(last.0.alerts.iter().filter(|alert| alert.is_due));
    assert!(due.len() > 100, "{:?}", Vec::from_iter(due.iter().map(|alert| alert.check)));
    assert_eq!(due.iter().filter(|alert| alert.text.is_some()).count(), 100);
    assert!(due.iter().all(|alert| alert.text.is_some() || alert.check == "node_suspected"));
}
