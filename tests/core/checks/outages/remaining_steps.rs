//! The last steps of a split brain stay on the status page for as long as they help.

use std::collections::BTreeSet;

use rce_output::status;

use super::{Timeline, Zones, with_keys};
use crate::checks::incidents::to_status;
use common::html_page::Page;
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link};

fn read_section(checked: &CheckedPoll, id: &str) -> String {
    let page = Page::read(&status::render_cluster_page(&to_status(checked)));
    page.id(id).map(|section| section.text.clone()).unwrap_or_default()
}

fn list_operations(checked: &CheckedPoll) -> Vec<String> {
    let text = read_section(checked, "remaining");
    text.split("exporter repair ").skip(1).map(|rest| rest.split(' ').next().unwrap().to_owned()).collect()
}

fn with_delay(cluster: Cluster, seconds: &str) -> Cluster {
    cluster.setting("r1", "repl-diskless-sync-delay", seconds).setting(
        "r4",
        "repl-diskless-sync-delay",
        seconds,
    )
}

#[test]
fn steps_go_one_by_one_and_the_restore_stays_as_a_decision() {
    let mut zones = Zones::new(6);

    let during = zones.poll(&zones.cut_zone(), 5);
    assert!(list_operations(&during).is_empty());
    assert!(!read_section(&during, "findings").contains('✓'));

    let delayed = zones.poll(&with_delay(zones.cut_zone(), "861000001"), 1);
    assert!(read_section(&delayed, "findings").contains('✓'));

    let healed = zones.fail_over(zones.healthy.clone());
    let down = Link::Down { seconds: 2 };
    let held = with_delay(healed.clone(), "861000001");
    let waiting = zones.wait(&held.clone().link("m1", down).link("m4", down), 5).remove(0);
    assert_eq!(list_operations(&waiting), ["save", "rejoin", "restore"]);
    assert_eq!(read_section(&waiting, "remaining").matches("Nothing is left to do.").count(), 2);
    assert_eq!(list_operations(&zones.wait(&held.link("m4", down), 5)[0]), ["rejoin", "restore"]);

    zones.timeline.restart(5);
    let synced = zones.wait(&with_delay(healed, "5"), 600).pop().unwrap();
    assert_eq!(list_operations(&synced), ["restore"]);
    let text = read_section(&synced, "remaining");
    assert_eq!(text.matches(".resp").count(), 2, "{text}");
    for words in
        ["Your decision", "10 min ago", "deleted since the save come back", "cannot see saves and restores"]
    {
        assert!(text.contains(words), "{words}: {text}");
    }
}

#[test]
fn hold_does_not_return_when_a_synced_loser_loses_its_link() {
    let mut zones = Zones::new(3);
    zones.poll(&zones.cut_zone(), 5);
    let healed = zones.fail_over(zones.healthy.clone()).setting("r1", "repl-diskless-sync-delay", "5");
    zones.wait(&healed, 5);

    let polls = zones.wait(&healed.link("m1", Link::Down { seconds: 2 }), 5);

    assert_eq!(list_operations(&polls[0]), ["restore"]);
}

#[test]
fn list_that_nobody_could_follow_leaves_no_file() {
    let mut zones = Zones::new(6);
    zones.poll(&zones.cut_zone(), 2);

    let polls = zones.wait(&zones.fail_over(zones.healthy.clone()), 5);

    assert_eq!(read_section(&polls[0], "remaining"), "");
}

#[test]
fn file_keeps_its_name_when_a_replaced_primary_becomes_a_replica() {
    let list_files = |cluster: &Cluster| {
        let text = read_section(&Timeline::new().poll(cluster, 5), "findings");
        let names = text.split("keys-").filter_map(|rest| rest.split_once(".resp"));
        BTreeSet::from_iter(names.map(|(name, _)| name.to_owned()))
    };

    let zones = Zones::new(3);
    let healed = zones.healthy.clone().promote("r1").setting("r1", "repl-diskless-sync-delay", "861000001");
    let epoch = healed.seen("r1", "r1").epoch;
    let demoted = with_keys(healed, &["m1"], 1100).epoch("m1", epoch).link("m1", Link::Down { seconds: 60 });

    let later = list_files(&demoted);
    assert_eq!(later.len(), 1, "{later:?}");

    for earlier in [zones.cut_zone(), zones.lose_zone(zones.healthy.clone())].iter().map(list_files) {
        assert!(earlier.is_superset(&later), "{earlier:?} lacks {later:?}");
    }
}
