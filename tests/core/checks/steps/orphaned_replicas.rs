//! A replica without a working primary gets no step that deletes the last copy of its keys.

use rce_diagnosis::advice::find_marked_steps;

use crate::checks::polls::{on_all, poll_all};
use crate::checks::timeline::{failed, with_keys};
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link};

const CODE: &str = "replica_orphaned";

fn healthy() -> Cluster {
    on_all(Cluster::healthy(3, 2), |cluster, name| with_keys(cluster, &[name], 1000))
}

fn follow(cluster: Cluster, replica: &str, primary: &str) -> Cluster {
    cluster.everywhere(replica, |row| row.primary = Some(primary.to_owned()))
}

/// The first primary has stopped, and its slots are unassigned. Its second replica follows the first one.
fn list_chains() -> [(&'static str, Cluster); 3] {
    let down = Link::Down { seconds: 30 };
    let chain = follow(failed(healthy(), "m1").unassign(0..=5460), "r1_2", "r1_1");
    [
        ("a chain", chain.clone().link("r1_1", down)),
        (
            "a chain with an empty node",
            with_keys(chain.clone(), &["r1_1"], 0).link("r1_1", down).link("r1_2", down),
        ),
        ("a circle", follow(chain, "r1_1", "r1_2")),
    ]
}

/// The steps for the second replica.
fn list_steps(checked: &CheckedPoll) -> Vec<String> {
    let result = checked.0.problems.find_result(CODE).unwrap();
    let finding = checked.findings(CODE).iter().find(|it| it.subject.to_string() == "10.0.0.5:6379").unwrap();
    find_marked_steps(result, finding, &checked.0.view).into_iter().map(|marked| marked.step.text).collect()
}

#[test]
fn replica_is_left_unchanged_while_the_slots_of_its_keys_have_no_owner() {
    for (name, chain) in list_chains() {
        for polls in [vec![chain.clone()], vec![healthy(), chain.clone(), chain]] {
            let steps = list_steps(&poll_all(&polls));

            assert_eq!(steps.len(), 1, "{name}: {steps:#?}");
            assert!(steps[0].starts_with("Leave `10.0.0.5:6379` unchanged"), "{name}: {steps:#?}");
        }
    }
}

#[test]
fn replica_is_saved_before_it_follows_a_primary_that_never_had_its_keys() {
    for (name, chain) in list_chains() {
        let given_away = chain.clone().assign("m2", 0..=5460);

        let steps = list_steps(&poll_all(&[healthy(), chain.clone(), chain, given_away.clone(), given_away]));

        let find = |verb: &str| steps.iter().position(|step| step.starts_with(verb));
        assert!(find("Save").unwrap() < find("Make").unwrap(), "{name}: {steps:#?}");
    }
}

/// The slots of the first shard are unassigned, and its nodes follow a replica of the third shard. One of them is cut off.
fn with_chain_in_other_shard() -> Cluster {
    let chain = follow(follow(healthy().unassign(0..=5460), "m1", "r3_1"), "r1_2", "r3_1");
    chain.split(&["r1_1"]).link("r1_1", Link::Down { seconds: 30 })
}

#[test]
fn replica_that_claims_slots_leaves_the_repair_to_a_person() {
    let cluster =
        with_chain_in_other_shard().told("r3_1", "r3_1", |row| row.slots = [(0, 5460)].into_iter().collect());

    let checked = poll_all(&[cluster.clone(), cluster]);

    let steps = checked.shown_steps("slots_uncovered");
    assert!(steps[0].starts_with("Save") && steps[0].contains("10.0.0.4:6379"), "{steps:#?}");
    assert!(steps.iter().any(|step| step.contains("ask a person")), "{steps:#?}");
    let commands = checked.shown_commands("slots_uncovered");
    assert!(commands.iter().all(|it| it.contains(" save ") || it.contains(" restore ")), "{commands:#?}");
}

#[test]
fn chain_that_ends_at_a_working_owner_is_not_promoted_for_unassigned_slots() {
    let cluster = follow(healthy().unassign(0..=5460), "r3_2", "r3_1");

    let checked = poll_all(&[cluster.clone(), cluster]);

    assert_eq!(checked.finding("slots_uncovered").situation, "no_node_has_keys");
}
