//! A successor gets its unassigned slots before the primary that it has replaced returns.

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::polls::healthy;
use crate::checks::timeline::{failed, with_keys};
use common::scenario::{analyze, commands};
use common::simulated_cluster::{Cluster, Server};

const CHECK: &str = "slots_uncovered";
const ASSIGN: &str = "redis-cluster-exporter repair assign 0-1999 --to 10.0.0.4:6379 --yes";
const WARNING: &str = "Follow [slots_uncovered](slots_uncovered.md) for the unassigned slots";

/// The first replica has taken over, and has lost some slots in which it has keys.
fn unassign_after_failover(cluster: Cluster) -> Cluster {
    let cluster = cluster.promote("r1").info("r1", "second_repl_offset", "5001");
    cluster.unassign(0..=1999).key_count("r1", 7, 100)
}

/// The node does not reply, and all its peers flag it as FAIL.
pub(super) fn silence(cluster: Cluster, name: &str) -> Cluster {
    cluster.hang(name).seen_by_all(name, FailureFlag::Fail)
}

#[test]
fn successor_gets_its_slots_while_the_former_owner_is_away() {
    for server in [Server::Redis72, Server::Valkey9] {
        for lose in [failed, silence] {
            let checked = analyze(&unassign_after_failover(lose(healthy().server(server), "m1")));

            assert_eq!(commands(&checked, CHECK), [ASSIGN]);
            assert!(checked.finding(CHECK).summary().contains("Do not bring back 10.0.0.1:6379 yet"));
        }
    }
}

#[test]
fn successor_that_hides_its_keys_gets_its_slots_while_the_former_owner_is_away() {
    let promoted = failed(healthy().server(Server::Redis84), "m1").promote("r1");
    let cluster = with_keys(promoted.info("r1", "second_repl_offset", "5001"), &["r1"], 1000);

    let checked = analyze(&cluster.unassign(0..=1999));

    let lines = commands(&checked, CHECK);
    assert_eq!(lines.len(), 1, "{lines:#?}");
    assert!(lines[0].contains("repair assign 0-1999"), "{lines:#?}");
}

#[test]
fn successor_gets_its_slots_while_the_former_owner_is_cut_off_and_claims_them() {
    let cluster = unassign_after_failover(healthy()).claims("m1", 0..=5460);
    let cluster = cluster.told("m1", "m1", |row| row.epoch = 1).split(&["m1"]);

    let checked = analyze(&cluster.seen_by_all("m1", FailureFlag::Fail));

    assert_eq!(commands(&checked, CHECK), [ASSIGN]);
}

#[test]
fn former_owner_that_is_cut_off_is_saved_although_its_successor_has_no_slots() {
    let promoted = with_keys(healthy(), &["m1", "r1"], 1000).promote("r1");
    let cluster =
        promoted.info("r1", "second_repl_offset", "5001").unassign(0..=5460).key_count("r1", 7, 100);
    let cluster = cluster.claims("m1", 0..=5460).told("m1", "m1", |row| row.epoch = 1).split(&["m1"]);

    let checked = analyze(&cluster.seen_by_all("m1", FailureFlag::Fail));

    let lines = commands(&checked, "node_failed").concat();
    assert!(lines.contains("repair save 10.0.0.1:6379") || lines.contains("repair rejoin"), "{lines}");
}

#[test]
fn list_that_waits_for_a_cut_off_owner_assigns_the_slots_before_the_restore() {
    let cluster = with_keys(healthy().server(Server::Redis84), &["m1", "r1"], 1000).unassign(0..=5460);

    let checked = analyze(&cluster.split(&["m1"]).seen_by_all("m1", FailureFlag::Fail));

    let steps = checked.shown_steps(CHECK);
    let decision = steps.iter().position(|step| step.starts_with("Decide whether to restore"));
    assert!(decision.is_some_and(|at| steps[at - 1].starts_with(WARNING)), "{steps:#?}");
}

#[test]
fn list_that_brings_back_the_former_owner_refers_to_the_slots_first() {
    for lose in [failed, silence] {
        let checked = analyze(&unassign_after_failover(lose(healthy(), "m1")));

        let steps = checked.shown_steps("node_failed");
        let warning = steps.iter().position(|step| step.starts_with(WARNING)).unwrap();
        let start = steps.iter().position(|step| step.starts_with("Start") || step.starts_with("Bring back"));
        assert!(warning < start.unwrap(), "{steps:#?}");
    }
}

#[test]
fn absent_replica_does_not_delay_the_slots_if_the_former_owner_can_return_with_it() {
    let cluster = unassign_after_failover(silence(healthy(), "m1")).join_replica("other", "r1");

    let checked = analyze(&silence(cluster, "other"));

    assert_eq!(commands(&checked, CHECK), [ASSIGN]);
}

#[test]
fn stopped_primary_that_nobody_has_replaced_comes_back_first() {
    let cluster = failed(Cluster::healthy(3, 0), "m1").unassign(0..=5460);

    let checked = analyze(&cluster);

    assert!(checked.shown_steps(CHECK).iter().any(|step| step.starts_with("Start `10.0.0.1:6379`")));
    assert!(!commands(&checked, CHECK).concat().contains("repair assign"));
}
