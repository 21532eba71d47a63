//! A server with a full disk exits when the topology changes. So each step that changes the topology comes after a repair of that disk.

use redis_cluster_exporter::advice::find_marked_steps;
use redis_cluster_exporter::model::address::Target;
use redis_cluster_exporter::model::cluster_view::SeedAddress;

use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed};
use crate::common::scenario::CheckedPoll;
use crate::common::simulated_cluster::Cluster;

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

    let result = checked.0.check_results.iter().find(|it| it.check.code == "replicas_missing").unwrap();
    let steps = find_marked_steps(result, checked.finding("replicas_missing"), &checked.0.view);
    let action = steps[0].action.as_ref().unwrap();
    assert_eq!(action.nodes.concat(), cluster.address("new").to_string());
}

#[test]
fn full_disk_of_a_member_is_repaired_before_a_server_joins() {
    let cluster = with_failed_save(with_empty_server(), "r3");

    let checked = watch(&cluster);

    checked.assert_steps("replicas_missing", &[&describe_repair(&cluster, "r3"), "Add the server"]);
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
