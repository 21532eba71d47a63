//! The page of a cluster offers a restore only for a loss that was observed, or for a copy with writes of its own.

use rce_output::status;

use super::{assert_contains, read_page, read_section};
use crate::checks::incidents::{find_only_incident, to_status};
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::html_page::Page;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

const RESTORE: &str = "repair restore";

/// Lets the first shard die with `keys` keys in its files. Returns the exporter, the poll during the outage, and the shard's return with
/// `left` keys.
fn lose_shard(keys: u64, left: u64) -> (Timeline, CheckedPoll, Cluster) {
    let mut healthy = with_keys(Cluster::healthy(3, 1), &["m1", "r1"], keys);
    for name in ["m1", "r1"] {
        healthy = healthy.setting(name, "appendonly", "yes").info(name, "aof_enabled", "1");
    }

    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 6);
    let during = timeline.poll(&failed(failed(healthy.clone(), "m1"), "r1"), 12);
    (timeline, during, restarted(restarted(healthy, "m1", left), "r1", left))
}

#[test]
fn restore_after_a_return_with_all_keys_is_only_a_folded_note() {
    let (mut timeline, during, returned) = lose_shard(1000, 1000);
    let page = read_page(&during);
    assert_contains(&page.class("possible").next().unwrap().text, RESTORE);
    assert!(page.all("ol").all(|steps| !steps.text.starts_with("Decide whether to restore")));

    timeline.poll(&returned, 6);
    timeline.restart(5);
    let after = timeline.poll(&returned, 2);

    assert!(!read_section(&after, "main").contains(RESTORE));
    let record = Page::read(&status::render_incident_page(&to_status(&after), &after.0.incidents[0]));
    assert_contains(&record.id("possible-restores").unwrap().text, RESTORE);
    assert_eq!(record.class("bad").count(), 0);
    assert_contains(&find_only_incident(&after)["follow_ups"].to_string(), RESTORE);
}

#[test]
fn restore_is_offered_once_keys_are_missing() {
    for keys in [60, 1000] {
        let (mut timeline, _, returned) = lose_shard(keys, 0);

        let after = timeline.poll(&returned, 6);

        let offers = read_section(&after, "remaining") + &read_section(&after, "findings");
        assert_contains(&offers, RESTORE);
        assert_eq!(read_page(&after).class("possible").count(), 0, "{keys}");
    }
}

#[test]
fn earlier_restore_does_not_stand_under_the_steps_of_a_split_brain() {
    for left in [0, 60] {
        let (mut timeline, _, returned) = lose_shard(60, left);
        timeline.poll(&returned, 6);

        let split = timeline.poll(&returned.split(&["m1"]).promote("r1").claims("m1", 0..=5460), 4);

        assert!(split.firing().contains(&"split_brain"));
        assert!(!read_section(&split, "remaining").contains(RESTORE), "{left}");
    }
}

#[test]
fn restore_of_a_shard_without_files_is_not_called_needless() {
    let mut healthy = with_keys(Cluster::healthy(3, 1), &["m1", "r1"], 1000);
    for name in ["m1", "r1"] {
        healthy = healthy.setting(name, "appendonly", "no").setting(name, "save", "").info(
            name,
            "aof_enabled",
            "0",
        );
    }
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 6);

    let during = timeline.poll(&failed(failed(healthy, "m1"), "r1"), 12);

    let findings = read_section(&during, "findings");
    assert_contains(&findings, RESTORE);
    assert!(!findings.contains("seen no loss"), "{findings}");
}
