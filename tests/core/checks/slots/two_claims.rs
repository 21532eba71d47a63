//! Two primaries claim the same slots, and neither serves them. Their states choose the subject of the finding, not their addresses.

use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_diagnosis::advice::find_marked_steps;

use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, with_keys};
use common::scenario::CheckedPoll;
use common::simulated_cluster::Cluster;

const CHECK: &str = "slots_uncovered";

/// Hosts for the replica: one that sorts after the host of its primary, and one that sorts before it.
const HOSTS: [&str; 2] = ["10.0.0.4", "10.0.0.0"];

/// The ways in which a node can be away: stopped, silent, and without an address in the node tables.
const ABSENCES: [fn(Cluster, &str) -> Cluster; 3] = [Cluster::kill, Cluster::black_hole, Cluster::noaddr];

/// Watches a healthy cluster whose first replica has this host, and returns the result after the fault.
fn watch(host: &str, fault: impl FnOnce(Cluster) -> Cluster) -> CheckedPoll {
    let before = with_keys(healthy().at("r1", &Address::new(host, 6379)), &["m1", "r1"], 1000);

    let mut timeline = Timeline::new();
    timeline.poll(&before, 2);
    timeline.poll(&fault(before), 3)
}

#[test]
fn replica_that_took_over_while_it_was_cut_off_is_reconnected() {
    for host in HOSTS {
        for remove in ABSENCES {
            let checked = watch(host, |cluster| {
                let without_primary = remove(cluster.split(&["r1"]), "m1");
                without_primary.seen_by_all("m1", FailureFlag::Fail).claims("r1", 0..=5460)
            });

            let summary = &checked.finding(CHECK).summary();
            assert!(summary.starts_with(&format!("{host}:6379 is cut off from its peers")), "{summary}");
            let reconnect = format!("Open the cluster bus ports and the client ports between `{host}:6379`");
            checked.assert_steps(CHECK, &[&reconnect]);
        }
    }
}

#[test]
fn former_primary_that_is_cut_off_is_saved_before_its_successor_returns() {
    for host in HOSTS {
        for remove in ABSENCES {
            let checked = watch(host, |cluster| {
                let replaced = cluster.promote("r1").claims("m1", 0..=5460);
                let cut_off = replaced.told("m1", "m1", |row| row.epoch = 1).split(&["m1"]);
                remove(cut_off, "r1").seen_by_all("r1", FailureFlag::Fail)
            });

            let summary = &checked.finding(CHECK).summary();
            assert!(summary.starts_with("10.0.0.1:6379 is cut off from its peers"), "{summary}");
            assert!(summary.contains("which has replaced it, does not reply"), "{summary}");
            let steps = checked.shown_steps(CHECK);
            assert!(steps[0].starts_with("Save the keys of `10.0.0.1:6379`"), "{steps:#?}");
        }
    }
}

#[test]
fn cut_off_replica_is_reconnected_before_it_gets_the_slots_that_it_did_not_take() {
    for host in HOSTS {
        let checked = watch(host, |cluster| {
            let without_primary = cluster.split(&["r1"]).kill("m1").seen_by_all("m1", FailureFlag::Fail);
            without_primary.claims("r1", 0..=5000)
        });

        let findings = checked.findings(CHECK);
        let left_behind = findings.iter().find(|it| it.situation == "slots_were_left_behind").unwrap();
        let result = checked.0.problems.find_result(CHECK).unwrap();
        let steps = find_marked_steps(result, left_behind, &checked.0.view);

        assert!(steps[0].step.text.starts_with("Open the cluster bus ports"), "{steps:#?}");
        let assign = format!("repair assign 5001-5460 --to {host}:6379 --from 10.0.0.1:6379");
        assert!(steps[1].step.commands[0].line.contains(&assign), "{steps:#?}");
    }
}

#[test]
fn only_the_claimant_that_loads_is_said_to_load() {
    for host in HOSTS {
        let successor_is_cut_off = watch(host, |cluster| {
            let cut_off = cluster.split(&["r1"]).claims("r1", 0..=5460);
            cut_off.seen_by_all("r1", FailureFlag::Fail).loading("m1")
        });
        let former_primary_is_cut_off = watch(host, |cluster| {
            let replaced = cluster.promote("r1").claims("m1", 0..=5460);
            let cut_off = replaced.told("m1", "m1", |row| row.epoch = 1).split(&["m1"]);
            cut_off.seen_by_all("m1", FailureFlag::Fail).loading("r1")
        });

        let summary = &successor_is_cut_off.finding(CHECK).summary();
        assert!(summary.starts_with("10.0.0.1:6379 is still loading its dataset"), "{summary}");
        let summary = &former_primary_is_cut_off.finding(CHECK).summary();
        assert!(summary.starts_with(&format!("{host}:6379 is still loading its dataset")), "{summary}");
    }
}
