//! Slots leave a shard without their keys, while another node of that shard still has them. That node may change its role afterwards.

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::node_snapshot::{KeyCount, NodeSnapshot};
use rce_cluster::model::slots::SlotSet;

use crate::checks::polls::{PollSequence, healthy};
use crate::checks::timeline::{failed, with_keys};
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, Link, Server};

const CODE: &str = "data_lost";

/// The keys of the first shard: 900 in a slot that leaves it, and 100 in a slot that stays.
const LEAVING: (u16, u64) = (10, 900);
const STAYING: (u16, u64) = (5000, 100);

fn filled(server: Server) -> Cluster {
    with_keys(healthy().server(server), &["m1", "r1"], 1000)
}

/// Whether a step saves the keys of `r1` to a file.
fn saves_replica(checked: &CheckedPoll) -> bool {
    checked.shown_commands(CODE).iter().any(|line| line.contains("repair save 10.0.0.4:6379 keys-"))
}

/// Polls with a count of all keys. The nodes in `counts` have these keys by slot, and all other primaries have none.
fn count(polls: &mut PollSequence, cluster: &Cluster, counts: &[(&str, &[(u16, u64)])]) -> CheckedPoll {
    polls.poll_with(cluster, |name: &str, snapshot: &mut NodeSnapshot| {
        let keys_by_slot = match counts.iter().find(|(node, _)| *node == name) {
            Some((_, keys_by_slot)) => keys_by_slot.to_vec(),
            None if name.starts_with('m') => Vec::new(),
            None => return,
        };

        let total_keys = keys_by_slot.iter().map(|(_, keys)| keys).sum();
        snapshot.full_key_count = Ok(KeyCount { total_keys, slots: SlotSet::all(), keys_by_slot });
    })
}

/// Gives the slots 0 to 3999 to `m2` while `r1` does not reply, and polls until the loss is reported. Returns the cluster.
fn give_away_while_replica_is_silent(polls: &mut PollSequence, server: Server) -> Cluster {
    let before = filled(server);
    count(polls, &before, &[("m1", &[LEAVING, STAYING])]);
    let replica_away = before.hang("r1").seen_by_all("r1", FailureFlag::Fail);
    polls.poll(&replica_away);

    let forced =
        replica_away.assign("m2", 0..=3999).info("m2", "cmdstat_cluster|bumpepoch", "calls=1,usec=9");
    let given = with_keys(forced, &["m1"], 100);
    for _ in 0..3 {
        count(polls, &given, &[("m1", &[STAYING])]);
    }
    assert!(evidence(polls.poll(&given).finding(CODE), "not_moved_from").contains("does not reply"));
    given
}

/// The primary fails, and its replica comes back and takes over with all 1000 keys.
fn promote_replica(server: Server) -> Cluster {
    let given = filled(server).assign("m2", 0..=3999);
    failed(with_keys(given, &["m1"], 100), "m1").promote("r1")
}

#[test]
fn each_list_saves_the_silent_replica_on_its_host_once_before_it_returns() {
    let mut polls = PollSequence::default();
    let given = give_away_while_replica_is_silent(&mut polls, Server::Valkey9);
    let shard_down = failed(given, "m1");
    polls.poll(&shard_down);

    let checked = polls.poll(&shard_down);

    for code in ["slots_uncovered", CODE] {
        let steps = checked.shown_steps(code);
        let is_save = |step: &&String| step.starts_with("Save `10.0.0.4:6379` on its own host");
        let before_return = steps.iter().take_while(|step| !step.starts_with("Bring back `10.0.0.4:6379`"));
        assert_eq!(before_return.filter(is_save).count(), 1, "{code}: {steps:#?}");
    }
}

#[test]
fn promoted_replica_is_saved_as_long_as_it_may_have_the_keys() {
    for server in [Server::Redis72, Server::Redis84, Server::Valkey9] {
        let mut polls = PollSequence::default();
        give_away_while_replica_is_silent(&mut polls, server);
        let promoted = promote_replica(server);

        let uncounted = polls.poll(&promoted);

        assert!(uncounted.0.history.nodes_to_count.contains(&promoted.id("r1")), "{server:?}");
        assert!(
            uncounted.finding(CODE).summary().contains("10.0.0.4:6379 may still have them"),
            "{server:?}"
        );
        assert!(saves_replica(&uncounted), "{server:?}");

        let counted = count(&mut polls, &promoted, &[("r1", &[LEAVING, STAYING])]);

        assert!(!counted.0.history.nodes_to_count.contains(&promoted.id("r1")), "{server:?}");
        assert!(saves_replica(&counted), "{server:?}");
    }
}

#[test]
fn promoted_replica_is_not_saved_if_a_count_finds_none_of_the_keys() {
    let mut polls = PollSequence::default();
    give_away_while_replica_is_silent(&mut polls, Server::Redis72);
    let promoted = with_keys(promote_replica(Server::Redis72), &["r1"], 100);
    polls.poll(&promoted);

    let counted = count(&mut polls, &promoted, &[("r1", &[STAYING])]);

    assert!(counted.finding(CODE).summary().contains("No node has them any more"));
    assert!(!saves_replica(&counted));
}

#[test]
fn replica_that_follows_the_new_owner_is_saved_until_it_has_copied_it() {
    let mut polls = PollSequence::default();
    let before = filled(Server::Redis72);
    count(&mut polls, &before, &[("m1", &[LEAVING, STAYING])]);

    // A primary that loses its last slot follows the new owner, and so does its replica.
    let mut given = with_keys(before.assign("m2", 0..=5460), &["m1"], 0);
    for name in ["m1", "r1"] {
        given = given.everywhere(name, |row| row.primary = Some("m2".to_owned()));
    }
    let old_replication_id = "1".repeat(40);
    let waiting = given.clone().link("r1", Link::Syncing).info("r1", "master_replid", &old_replication_id);
    for _ in 0..3 {
        count(&mut polls, &waiting, &[]);
    }

    assert!(saves_replica(&polls.poll(&waiting)));

    let copied = polls.poll(&with_keys(given, &["r1"], 0));
    assert!(copied.finding(CODE).summary().contains("No node has them any more"));
}

#[test]
fn frozen_replica_of_a_dissolved_shard_returns_under_a_hold() {
    let mut polls = PollSequence::default();
    let before = with_keys(filled(Server::Redis72), &["m2", "r2"], 0);
    count(&mut polls, &before, &[("m1", &[LEAVING, STAYING])]);
    let frozen = before.hang("r1").seen_by_all("r1", FailureFlag::Fail);
    polls.poll(&frozen);

    let given = with_keys(frozen.assign("m2", 0..=5460), &["m1"], 0)
        .everywhere("m1", |row| row.primary = Some("m2".to_owned()));
    for _ in 0..3 {
        count(&mut polls, &given, &[]);
    }
    let steps = polls.poll(&given).shown_steps(CODE);

    let find = |text: &str| steps.iter().position(|step| step.starts_with(text)).expect(text);
    assert!(find("Let `10.0.0.2:6379` hold back") < find("Bring back `10.0.0.4:6379`"), "{steps:#?}");
    assert!(find("Bring back `10.0.0.4:6379`") < find("Let `10.0.0.4:6379` rejoin"), "{steps:#?}");
}

#[test]
fn files_of_a_failed_former_primary_may_have_the_keys() {
    let mut polls = PollSequence::default();
    let before = filled(Server::Redis72);
    count(&mut polls, &before, &[("m1", &[LEAVING, STAYING])]);
    let replaced = failed(before, "m1").promote("r1");
    for _ in 0..2 {
        count(&mut polls, &replaced, &[("r1", &[LEAVING, STAYING])]);
    }

    let given = with_keys(replaced.assign("m2", 0..=3999), &["r1"], 100);
    for _ in 0..3 {
        count(&mut polls, &given, &[("r1", &[STAYING])]);
    }
    let checked = polls.poll(&given);

    assert!(checked.finding(CODE).summary().contains("10.0.0.1:6379 may still have them"));
    assert!(checked.shown_steps(CODE)[0].starts_with("Copy the data directory of `10.0.0.1:6379`"));
}
