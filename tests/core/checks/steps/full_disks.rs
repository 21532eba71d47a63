//! A server with a full disk exits when the topology changes. So each step that changes the topology comes after a repair of that disk.

use std::time::Duration;

use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::SeedAddress;
use rce_diagnosis::advice::find_marked_steps;

use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed, with_keys};
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

fn with_failed_save(cluster: Cluster, name: &str) -> Cluster {
    cluster.info(name, "rdb_last_bgsave_status", "err")
}

fn describe_repair(cluster: &Cluster, name: &str) -> String {
    format!("Give the data directory of `{}` free space", cluster.address(name))
}

/// Polls a healthy cluster, and then `after`. Only the nodes that `m2` knows belong to the cluster.
fn watch(after: &Cluster) -> CheckedPoll {
    let mut timeline = Timeline::new();
    let seed = SeedAddress { target: Target::Tcp(after.address("m2")), was_member: true };
    timeline.analyzer.seeds = Some(vec![seed]);

    timeline.poll(&healthy(), 1);
    timeline.poll(after, 3)
}

/// `r1` has lost its volume, and the empty server `new` runs at its address.
fn with_empty_server() -> Cluster {
    healthy().replace("r1", "new").noaddr("r1")
}

#[test]
fn full_disk_of_an_empty_server_is_repaired_before_it_joins() {
    let cluster = with_failed_save(with_empty_server(), "new");

    let checked = watch(&cluster);

    let repair = describe_repair(&cluster, "new");
    checked.assert_steps("replicas_missing", &[&repair, "Save `10.0.0.4:6379` to disk", "Add the server"]);

    let result = checked.0.problems.find_result("replicas_missing").unwrap();
    let steps = find_marked_steps(result, checked.finding("replicas_missing"), &checked.0.view);
    let action = steps[0].action.as_ref().unwrap();
    assert_eq!(action.nodes.concat(), cluster.address("new").to_string());
}

#[test]
fn full_disk_of_a_member_is_repaired_before_a_server_joins() {
    let cluster = with_failed_save(with_empty_server(), "r3");

    let checked = watch(&cluster);

    checked.assert_steps(
        "replicas_missing",
        &[&describe_repair(&cluster, "r3"), "Save `10.0.0.6:6379` to disk", "Add the server"],
    );
}

#[test]
fn server_joins_at_once_if_no_save_has_failed() {
    watch(&with_empty_server()).assert_steps("replicas_missing", &["Add the server"]);
}

#[test]
fn full_disk_is_repaired_once_and_before_other_changes_of_the_topology() {
    let unassigned = healthy().unassign(0..=99);
    let ghost = failed(healthy().join("ghost"), "ghost").noaddr("ghost");
    let with_spare_replica = healthy().everywhere("r1", |row| row.primary = Some("m2".to_owned()));

    for (code, cluster) in
        [("slots_uncovered", unassigned), ("ghost_nodes", ghost), ("replicas_missing", with_spare_replica)]
    {
        let cluster = with_failed_save(cluster, "r3");
        let repair = describe_repair(&cluster, "r3");

        let steps = watch(&cluster).shown_steps(code);

        let repairs = steps.iter().filter(|step| step.starts_with(&repair));
        assert_eq!(repairs.count(), 1, "{code}: {steps:#?}");
        assert!(!steps.last().unwrap().starts_with(&repair), "{code}: {steps:#?}");
    }
}

#[test]
fn failed_save_of_a_stopped_node_is_remembered_even_if_no_success_was_seen() {
    for status in ["rdb_last_bgsave_status", "aof_last_write_status"] {
        let mut timeline = Timeline::new();
        timeline.poll(&healthy().info("r1", status, "err"), 2);
        let stopped = failed(healthy(), "r1");
        timeline.poll(&stopped, 3);
        timeline.restart(5);

        let steps = timeline.poll(&stopped, 3).shown_steps("node_failed");

        let repair = describe_repair(&stopped, "r1");
        assert!(steps.iter().any(|step| step.starts_with(&repair)), "{status}: {steps:#?}");
    }
}

/// `m1` and `r1` both claim the first slots, and `m1` will lose them. Only the nodes in `side` reach each other.
fn with_split_brain(cluster: Cluster, side: &[&str]) -> Cluster {
    let replaced = cluster.promote("r1").claims("m1", 0..=5460);
    replaced.told("m1", "m1", |row| row.epoch = 1).split(side)
}

/// Lists the steps of a check that save to disk, and that come before the step with this beginning.
fn list_saves_before(checked: &CheckedPoll, code: &str, beginning: &str) -> Vec<String> {
    let mut steps = checked.shown_steps(code);
    let position = steps.iter().position(|step| step.starts_with(beginning));

    steps.truncate(position.unwrap_or_else(|| panic!("no step begins with {beginning}: {steps:#?}")));
    steps.retain(|step| step.starts_with("Save ") && step.contains(" to disk"));
    steps
}

#[test]
fn loser_of_a_split_brain_saves_before_it_becomes_a_replica() {
    for side in ["m1", "r1"] {
        let cluster = with_failed_save(with_split_brain(healthy(), &[side]), "m1");

        let saves = list_saves_before(&watch(&cluster), "split_brain", "Repair the network");

        assert_eq!(saves.len(), 1, "{side}: {saves:#?}");
        assert!(saves[0].starts_with("Save `10.0.0.1:6379` to disk"), "{side}: {saves:#?}");
    }
}

#[test]
fn replica_saves_before_its_primary_accepts_writes_again() {
    let with_second_replica = healthy().join_replica("r4", "m1");
    let split = with_split_brain(with_second_replica, &["r1"]);
    let following_the_loser = split.everywhere("r4", |row| row.primary = Some("m1".to_owned()));
    let cluster = with_failed_save(with_failed_save(following_the_loser, "m1"), "r4");

    let saves = list_saves_before(&watch(&cluster), "split_brain", "Repair the network");

    assert_eq!(saves.len(), 2, "{saves:#?}");
    assert!(saves[0].starts_with(&format!("Save `{}` to disk", cluster.address("r4"))), "{saves:#?}");
    assert!(saves[1].starts_with("Save `10.0.0.1:6379` to disk"), "{saves:#?}");
}

#[test]
fn loser_without_keys_keeps_its_old_file() {
    let emptied = with_keys(with_split_brain(healthy(), &["r1"]), &["m1"], 0);
    let cluster = with_failed_save(emptied, "m1");

    let saves = list_saves_before(&watch(&cluster), "split_brain", "Repair the network");

    assert_eq!(saves, [""; 0]);
}

#[test]
fn primary_saves_before_it_hands_over() {
    let skewed = healthy().clock_ahead("m1", Duration::from_secs(60));
    let cluster = with_failed_save(skewed, "m1");

    let saves = list_saves_before(&watch(&cluster), "clock_skew", "Hand the shard over");

    assert_eq!(saves.len(), 1, "{saves:#?}");
    assert!(saves[0].starts_with("Save `10.0.0.1:6379` to disk"), "{saves:#?}");
}
