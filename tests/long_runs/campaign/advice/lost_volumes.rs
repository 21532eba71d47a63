//! Scenarios in which a new server replies at the address of a primary.

use super::client_view::{ClientView, KEYS_OF_OTHER_SHARDS, write_keys};
use super::faults::in_memory;
use super::stage::Stage;
use super::{Outcome, Scenario};
use crate::common::real_servers::Cluster;

pub(super) static SCENARIOS: &[Scenario] = &[
    Scenario("slots_uncovered owner_is_gone_replica_has_the_keys", |name| {
        let mut stage = Stage::new(name, in_memory());
        stage.disable_election();
        stage.break_link();
        stage.cluster.lose_volume(&stage.primary);

        stage.continue_with("replicas_missing server_in_no_cluster");
        stage.finish()
    }),
    Scenario("slots_uncovered owner_is_gone_and_had_no_keys", |name| {
        let mut stage = Stage::new(name, in_memory());
        stage.disable_election();
        stage.change(&stage.primary, "FLUSHALL");
        stage.remaining_checks = &["keys_flushed"];
        stage.keys = KEYS_OF_OTHER_SHARDS;
        stage.exporter.fresh();
        stage.cluster.lose_volume(&stage.primary);

        stage.continue_with("replicas_missing server_in_no_cluster");
        stage.finish()
    }),
    Scenario("slots_uncovered owner_is_gone_replica_copied_keys", |name| {
        let mut stage = Stage::new(name, in_memory().conf("appendonly yes"));
        stage.disable_election();
        stage.cluster.kill(&stage.primary);
        std::fs::remove_file(stage.cluster.file(&stage.primary, "nodes.conf")).expect("nodes.conf");
        stage.cluster.start(&stage.primary);

        stage.follow_all();

        // The server with the new id has keys, which only a person may delete.
        stage.cluster.lose_volume(&stage.primary);
        stage.continue_with("replicas_missing server_in_no_cluster");
        stage.finish()
    }),
    Scenario("seeds_disagree", |name| {
        let mut stage = Stage::new(name, in_memory().conf("appendonly yes"));
        stage.cluster.kill(&stage.primary);
        stage.await_reply(&stage.replica, "ROLE", "master");
        std::fs::remove_file(stage.cluster.file(&stage.primary, "nodes.conf")).expect("nodes.conf");
        stage.cluster.start(&stage.primary);

        stage.follow_all();
        stage.assert_printed(&format!("Saved {} keys", stage.send(&stage.primary, "DBSIZE")));

        stage.cluster.lose_volume(&stage.primary);
        stage.continue_with("replicas_missing server_in_no_cluster");
        stage.finish()
    }),
    Scenario("slots_uncovered owner_has_a_new_id", |name| {
        let stage = Stage::new(name, Cluster::of(3, 0).node_timeout_ms(3000).conf("appendonly yes"));

        stage.cluster.kill(&stage.primary);
        std::fs::remove_file(stage.cluster.file(&stage.primary, "nodes.conf")).expect("nodes.conf");
        stage.cluster.start(&stage.primary);
        stage.finish()
    }),
    Scenario("slots_uncovered owner_is_gone_silent_replica_may_have_the_keys", |name| {
        let stage = Stage::new(name, in_memory());
        stage.change(&stage.replica, "SAVE");
        stage.cluster.kill(&stage.replica);
        take_keys_from_absent_replica(stage)
    }),
    Scenario("slots_uncovered owner_is_gone_silent_replica_may_have_the_keys", |name| {
        let stage = Stage::new(name, in_memory());
        stage.cluster.stop(&stage.replica);
        take_keys_from_absent_replica(stage)
    }),
    Scenario("slots_uncovered owner_is_gone_with_the_keys", |name| {
        let mut stage = Stage::new(name, in_memory());
        stage.disable_election();

        stage.cluster.lose_volume(&stage.primary);
        stage.await_reply(&stage.replica, "DBSIZE", "0");

        give_up_shard(&mut stage);
        assert!(stage.send(&stage.replica, "ROLE").starts_with("master"), "the replica has not taken over");

        stage.continue_with("replicas_missing server_in_no_cluster");
        stage.finish()
    }),
    Scenario("slots_uncovered owner_is_gone_with_the_keys", |name| {
        // Three primaries remain.
        let mut stage = Stage::new(name, Cluster::of(4, 0).node_timeout_ms(3000));
        stage.cluster.lose_volume(&stage.primary);

        give_up_shard(&mut stage);
        stage.finish()
    }),
];

/// The primary loses its volume while its replica, which has the last copy of the keys, does not reply.
fn take_keys_from_absent_replica(mut stage: Stage) -> Outcome {
    stage.cluster.lose_volume(&stage.primary);
    stage.continue_with("replicas_missing server_in_no_cluster");
    stage.finish_with_takeover()
}

/// Follows the last resort. It may lose the keys of the first shard only, and the application then writes all keys again.
fn give_up_shard(stage: &mut Stage) {
    let before = ClientView::read(&stage.cluster).readable;
    stage.takes_last_resort = true;
    stage.follow_all();

    for node in &stage.cluster.nodes()[1..] {
        stage.await_reply(node, "CLUSTER INFO", "cluster_state:ok");
    }

    let after = ClientView::read(&stage.cluster).readable;
    assert!(before.is_subset(&after), "keys of other shards were lost");
    assert!(after.len() >= KEYS_OF_OTHER_SHARDS, "keys of other shards were lost");

    write_keys(&stage.cluster);
}
