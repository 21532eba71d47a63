//! The steps for slots that were left open keep the keys that clients use, and need no node that does not reply.

use rce_cluster::model::cluster_nodes::FailureFlag;

use common::scenario::{analyze, commands, evidence, steps};
use common::simulated_cluster::Cluster;

const STALLED: &str = "migration_stalled";

fn half_open() -> Cluster {
    Cluster::healthy(3, 1).importing("m2", 300, "m1")
}

#[test]
fn failed_migrate_is_named_with_its_consequence() {
    let checked = analyze(&half_open().info("m1", "errorstat_IOERR", "count=2"));

    let finding = checked.finding(STALLED);
    assert!(finding.summary().contains("MIGRATE timed out or could not connect"), "{}", finding.summary());
    assert!(finding.summary().contains("both nodes have the key"));
    assert_eq!(evidence(finding, "failed_migrate_calls"), "10.0.0.1:6379: 2");

    assert!(!analyze(&half_open()).finding(STALLED).summary().contains("MIGRATE"));
}

#[test]
fn keys_of_the_owner_replace_those_of_the_other_node() {
    let reversed = Cluster::healthy(3, 1).importing("m1", 6000, "m2");
    for (cluster, owner, other) in [(half_open(), "10.0.0.1", "10.0.0.2"), (reversed, "10.0.0.2", "10.0.0.1")]
    {
        let close = format!("redis-cluster-exporter repair close-slots {owner}:6379 {other}:6379 --yes");
        assert_eq!(commands(&analyze(&cluster), STALLED), [close]);
    }
}

#[test]
fn slots_stay_with_their_owner_if_the_target_is_its_replica() {
    let commands = commands(&analyze(&Cluster::healthy(3, 1).migrating("m1", 300, "r1")), STALLED);
    assert_eq!(commands, ["redis-cluster-exporter repair close-slots 10.0.0.1:6379 --yes"]);
}

#[test]
fn slots_are_not_closed_while_a_failed_target_may_have_their_keys() {
    let cluster = Cluster::healthy(3, 1).join("new").migrating("m1", 300, "new");
    let checked = analyze(&cluster.kill("new").seen_by_all("new", FailureFlag::Fail));

    assert!(
        steps(&checked, STALLED).iter().any(|step| step.text.contains("Change no slot before it is back"))
    );
    assert!(!commands(&checked, STALLED).concat().contains("close-slots"));
}
