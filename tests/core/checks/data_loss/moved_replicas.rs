//! A replica that has come from another shard has none of the keys of its new shard until it has synced.

use rce_cluster::model::node_snapshot::{KeyCount, NodeSnapshot};
use rce_cluster::model::slots::SlotSet;
use rce_operations::topology::promote::{self, Request};

use crate::checks::polls::{PollSequence, healthy, on_all};
use crate::checks::timeline::{Timeline, failed, with_keys};
use common::scenario::{analyze, commands, evidence};
use common::simulated_cluster::{Cluster, Link};

const FIRST_SHARD: &str = "1111111111111111111111111111111111111111";
const SECOND_SHARD: &str = "2222222222222222222222222222222222222222";
const PROMOTED: &str = "3333333333333333333333333333333333333333";

fn filled() -> Cluster {
    let mut cluster = on_all(healthy(), |it, name| {
        with_keys(it, &[name], 3000).info(name, "rdb_last_load_keys_loaded", "3000")
    });

    let ids = [("m1", FIRST_SHARD), ("r1", FIRST_SHARD), ("m2", SECOND_SHARD), ("r2", SECOND_SHARD)];
    for (name, id) in ids {
        cluster = cluster.info(name, "master_replid", id);
    }
    cluster
}

fn follow(cluster: Cluster, name: &str, primary: &str) -> Cluster {
    cluster
        .everywhere(name, |row| row.primary = Some(primary.to_owned()))
        .link(name, Link::Down { seconds: 5 })
}

/// The two replicas have changed their shards, and only `r1` has synced.
fn moved() -> Cluster {
    let swapped = follow(follow(filled(), "r2", "m1"), "r1", "m2");
    swapped.link("r1", Link::Up).info("r1", "master_replid", SECOND_SHARD)
}

/// `r2`, the newcomer in the first shard, was elected while its replication ID was `history`.
fn elected(history: &str) -> Cluster {
    let cluster = failed(moved(), "m1").promote("r2").info("r2", "master_replid", PROMOTED);
    cluster.info("r2", "master_replid2", history).info("r2", "second_repl_offset", "1000001")
}

fn watch_move() -> Timeline {
    let mut timeline = Timeline::new();
    timeline.poll(&filled(), 2);
    timeline.poll(&moved(), 2);
    timeline
}

#[test]
fn election_before_the_first_sync_loses_the_keys_until_half_are_back() {
    let mut timeline = watch_move();
    timeline.restart(10);

    // Only the state file shows that the history of the elected node was that of the second shard.
    let mut elected = elected(SECOND_SHARD);
    for name in ["m2", "r1"] {
        elected = elected.info(name, "master_replid", &"4".repeat(40));
    }

    let checked = timeline.poll(&elected, 3);

    assert_eq!(evidence(checked.finding("data_lost"), "keys_now"), "0");
    assert!(checked.finding("node_failed").summary().contains("lacks most of its keys"));

    assert!(!timeline.poll(&with_keys(elected.clone(), &["r2"], 4499), 1).is_clear("data_lost"));
    assert!(timeline.poll(&with_keys(elected, &["r2"], 4500), 1).is_clear("data_lost"));
}

#[test]
fn keys_of_the_former_shard_are_not_moved_back_to_it() {
    let count = |name: &str, snapshot: &mut NodeSnapshot| {
        if name == "r2" {
            snapshot.full_key_count =
                Ok(KeyCount { total_keys: 3000, slots: SlotSet::all(), keys_by_slot: vec![(6000, 3000)] });
        }
    };

    let mut polls = PollSequence::default();
    polls.poll(&moved());
    polls.poll_with(&elected(SECOND_SHARD), count);
    let checked = polls.poll_with(&elected(SECOND_SHARD), count);

    assert_eq!(checked.finding("orphaned_keys").situation, "keys_of_a_former_shard");
    checked.assert_steps("orphaned_keys", &["Save", "Copy", "Decide whether"]);
    assert!(!commands(&checked, "orphaned_keys").concat().contains("move-orphans"));
}

#[test]
fn sync_that_no_poll_has_shown_prevents_the_loss() {
    assert!(watch_move().poll(&elected(FIRST_SHARD), 2).is_clear("data_lost"));
}

#[test]
fn former_primary_that_returns_is_rescued_and_not_promoted() {
    let mut timeline = watch_move();
    timeline.poll(&elected(SECOND_SHARD), 2);
    let back = follow(elected(SECOND_SHARD).started("m1"), "m1", "r2").link("m1", Link::NeverUp);

    let lines = commands(&timeline.poll(&back, 1), "data_lost").join("\n");

    assert!(lines.contains("repair rejoin 10.0.0.1:6379"), "{lines}");
    assert!(!lines.contains("repair promote"), "{lines}");
}

#[test]
fn newcomer_is_no_copy_of_a_failed_primary() {
    let cluster = failed(moved(), "m1");
    for checked in [analyze(&cluster), watch_move().poll(&cluster, 2)] {
        assert_eq!(checked.finding("slots_uncovered").situation, "owner_has_the_keys");

        let decide = |min_keys| {
            promote::decide(&checked.0.view, cluster.id("r2"), &Request { min_keys, ..Request::PLAIN })
        };
        assert!(format!("{:?}", decide(None)).contains("only keys of another shard"));
        assert!(decide(Some(0)).is_ok());
    }
}

#[test]
fn replica_of_the_shard_is_promoted_although_a_newcomer_has_more_keys() {
    let cluster =
        with_keys(follow(filled(), "r2", "m1"), &["r1"], 2000).link("r1", Link::Down { seconds: 9 });

    let lines = commands(&analyze(&failed(cluster, "m1")), "slots_uncovered");

    let first = lines.iter().find(|line| line.contains("repair promote")).unwrap();
    assert!(first.contains("promote 10.0.0.4:6379"), "{lines:#?}");
}

#[test]
fn newcomer_is_not_ready_and_does_not_show_that_a_smaller_primary_has_lost_keys() {
    let checked = analyze(&with_keys(moved(), &["m1"], 200).info("m1", "uptime_in_seconds", "4"));

    assert!(checked.finding("failover_not_ready").summary().contains("came from another shard"));
    assert!(checked.findings("data_lost").is_empty());
    assert_eq!(checked.finding("replica_link_down").situation, "no_connection");
    assert!(!commands(&checked, "replica_link_down").join(" ").contains("repair re"));
}

#[test]
fn replica_that_returns_to_its_shard_has_the_keys_again() {
    let back = failed(failed(follow(moved(), "r2", "m2"), "m2"), "r1");

    let checked = watch_move().poll(&back, 1);

    assert_eq!(evidence(checked.finding("slots_uncovered"), "replicas_with_keys"), "10.0.0.5:6379");
}
