//! A restore is offered only while a copy may have writes that the cluster lacks.

use rce_operations::rejoin::OutdatedCopy;
use rce_output::status;

use super::{
    Change, NEW_HISTORY, OLD_HISTORY, START, filled, fork, is_rescued, restart, run, take_slots, with_history,
};
use crate::checks::incidents::to_status;
use crate::checks::timeline::{Timeline, failed};
use common::html_page::Page;
use common::scenario::{CheckedPoll, analyze};
use common::simulated_cluster::{Cluster, Link};

const CHANGES: &str = "rdb_changes_since_last_save";

/// The bytes of one ping in the replication stream.
const PING: u64 = 14;

fn healthy() -> Cluster {
    with_history(filled(1, false), &["m1", "r1"], OLD_HISTORY).info("m1", CHANGES, "77")
}

/// An exporter that has seen clients write to the first primary, and its replica receive these writes.
fn watch_writes() -> Timeline {
    let mut timeline = Timeline::new();
    timeline.poll(&healthy().info("m1", CHANGES, "7").offset("m1", START - 900).offset("r1", START - 900), 1);
    timeline.poll(&healthy(), 2);
    timeline
}

/// The first primary is silent, and its replica has taken over.
fn silent() -> Cluster {
    fork(failed(healthy(), "m1").black_hole("m1").promote("r1"), "r1")
}

/// The first primary is back as a replica, has sent three pings meanwhile, and waits for a full sync.
fn waiting() -> Cluster {
    fork(healthy().promote("r1"), "r1").link("m1", Link::NeverUp).offset("m1", START + 3 * PING)
}

fn sync(cluster: Cluster) -> Cluster {
    let cluster = cluster.link("m1", Link::Up).offset("m1", START).info("m1", "master_replid", NEW_HISTORY);
    cluster.info("m1", "master_replid2", &"0".repeat(40)).info("m1", "second_repl_offset", "-1")
}

fn write(cluster: Cluster) -> Cluster {
    cluster.info("m1", CHANGES, "78")
}

/// The first primary has restarted from an RDB file with the writes up to this offset.
fn load(cluster: Cluster, offset: u64) -> Cluster {
    let cluster = restart(cluster, "m1", 1000).info("m1", "master_replid", &"3".repeat(40));
    let cluster = cluster.info("m1", "master_replid2", OLD_HISTORY).offset("m1", offset);
    cluster.info("m1", "second_repl_offset", &(offset + 1).to_string())
}

/// The first primary is cut off, and its replica has taken over.
fn split(state: &str) -> Cluster {
    let cluster = fork(healthy(), "r1").split(&["m1"]).claims("r1", 0..=5460);
    cluster.cluster_info("m1", "cluster_state", state)
}

fn read_cluster_page(checked: &CheckedPoll) -> String {
    status::render_cluster_page(&to_status(checked))
}

/// Where a restore stands after its finding has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Offer {
    OnPage,
    /// It is only a folded note in the record of the incident.
    InRecord,
    Nowhere,
}

fn find_offer(checked: &CheckedPoll) -> Offer {
    let has_restore =
        |html: &str, id| Page::read(html).id(id).is_some_and(|it| it.text.contains("repair restore"));
    if has_restore(&read_cluster_page(checked), "remaining") {
        return Offer::OnPage;
    }

    let mut records =
        checked.0.incidents.iter().map(|it| status::render_incident_page(&to_status(checked), it));
    if records.any(|record| has_restore(&record, "possible-restores")) {
        Offer::InRecord
    } else {
        Offer::Nowhere
    }
}

#[test]
fn offer_ends_when_a_silent_primary_returns_without_writes_of_its_own() {
    // What the primary has done, where the restore stands afterwards, and the change.
    let returns: [(&str, Offer, Change); 10] = [
        ("pings", Offer::Nowhere, |it| it),
        ("a write", Offer::OnPage, write),
        ("replicated writes and a ping", Offer::Nowhere, |it| write(it).offset("m1", START + PING)),
        ("pings, and a sync between two polls", Offer::Nowhere, sync),
        ("a write, and a sync between two polls", Offer::InRecord, |it| sync(write(it))),
        ("a start from an older file", Offer::Nowhere, |it| load(it, START - 900)),
        ("a start from a newer file", Offer::OnPage, |it| load(it, START + 900)),
        ("a start from an AOF", Offer::InRecord, |it| load(it, START - 900).info("m1", "aof_enabled", "1")),
        ("pings, and a flush of its successor", Offer::OnPage, |it| run(it, "r1", "flushall")),
        ("pings, and its shard has lost slots", Offer::OnPage, take_slots),
    ];

    let mut wrong = Vec::new();
    for (what, expected, change) in returns {
        let mut timeline = watch_writes();
        assert!(is_rescued(&timeline.poll(&silent(), 16), "node_failed"), "{what}");

        timeline.poll(&change(waiting()), 1);
        let synced = timeline.poll(&sync(change(waiting())), 4);

        let offer = find_offer(&synced);
        if offer != expected {
            wrong.push((what, offer));
        }
    }
    assert_eq!(wrong, []);
}

#[test]
fn record_shows_no_work_and_no_warning_after_the_offer_has_ended() {
    let mut timeline = watch_writes();
    timeline.poll(&silent(), 40);
    let released = waiting().setting("r1", "repl-diskless-sync-delay", "5");
    timeline.poll(&released, 1);
    timeline.poll(&sync(released.clone()), 40);

    timeline.restart(5);
    let checked = timeline.poll(&sync(released), 2);

    assert!(!read_cluster_page(&checked).contains("may remain"));
    let record = status::render_incident_page(&to_status(&checked), &checked.0.incidents[0]);
    let steps = Page::read(&record).id("follow-ups").unwrap().text.clone();
    assert!(steps.contains("Nothing is left to do. Decide whether to restore"), "{steps}");
    assert!(!steps.contains("repair restore") && !steps.contains("restore only once"), "{steps}");
}

#[test]
fn second_absence_without_writes_does_not_end_the_offer_of_the_first() {
    let mut timeline = watch_writes();
    let synced = sync(write(waiting()));
    timeline.poll(&silent(), 16);
    timeline.poll(&synced, 2);

    timeline.poll(&failed(synced.clone(), "m1").black_hole("m1"), 5);

    assert_eq!(find_offer(&timeline.poll(&synced, 4)), Offer::InRecord);
}

#[test]
fn older_file_does_not_end_the_offer_of_keys_that_were_saved_from_memory() {
    let mut timeline = watch_writes();
    timeline.poll(&write(split("ok")).offset("m1", START + 900), 5);

    let restarted = load(waiting(), START - 900);
    timeline.poll(&restarted, 1);

    assert_eq!(find_offer(&timeline.poll(&sync(restarted), 4)), Offer::OnPage);
}

#[test]
fn rejoin_sets_a_file_aside_if_no_write_of_a_missing_key_fits_into_the_lead_of_its_node() {
    let is_set_aside = |lead: u64, key_bytes: u64| {
        let cluster = waiting().offset("m1", START + lead);
        let view = analyze(&cluster).0.view;
        OutdatedCopy::find(&view, cluster.id("m1")).is_some_and(|copy| !copy.may_hide(key_bytes))
    };

    // `SET k1 v` has the size of two pings. The name and the DUMP of its key have 15 bytes.
    let leads = [PING, 2 * PING, 3 * PING, 3 * PING + 1, 6 * PING, 8 * PING];
    assert_eq!(leads.map(|lead| is_set_aside(lead, 15)), [true, false, false, false, false, false]);
    assert_eq!(leads.map(|lead| is_set_aside(lead, 200)), [true, true, true, false, true, false]);
}

#[test]
fn offer_for_a_node_that_is_away_states_what_is_known_of_its_writes() {
    let lagged = silent().info("r1", "second_repl_offset", &(START - 499).to_string());
    let cases = [
        (silent(), "no writes of its own at 08:53:35 UTC. Later writes are unknown."),
        (lagged, "up to 500 B of writes of its own at 08:53:35 UTC. Later writes are unknown."),
    ];

    for (cluster, figures) in cases {
        let mut timeline = watch_writes();
        timeline.poll(&silent(), 1);

        let decision = timeline.poll(&cluster, 2).shown_steps("node_failed").pop().unwrap();

        assert!(decision.contains(figures), "{decision}");
    }
}
