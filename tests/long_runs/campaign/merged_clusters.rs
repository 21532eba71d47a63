//! One CLUSTER MEET merges two configured clusters, which are then separated again.

use super::measurement::{Subject, evidence};
use super::results::Results;
use super::server_state::ServerState;
use super::watched_clusters::{LIMITS, WatchedClusters, exporter_config, wait_until};
use common::naive_parser::NaiveRow;
use common::real_servers::Cluster;
use common::real_servers::id;

pub(crate) fn scenario(table: &Results) {
    let one = Cluster::of(3, 0).node_timeout_ms(3000).boot();
    let other = Cluster::of(3, 0).node_timeout_ms(3000).boot();
    let truth_of_one = ServerState::of(&[&one]);
    let both = ServerState::of(&[&one, &other]);
    let seeds = [("one", one.primary(0)), ("other", other.primary(0))];
    wait_until("both clusters are healthy", || {
        truth_of_one.is_healthy() && ServerState::of(&[&other]).is_healthy()
    });

    let stage = WatchedClusters::watch(&exporter_config(&seeds, LIMITS), table);

    let mut act = stage.measure("two clusters joined by one MEET");
    one.meet(other.primary(0));
    let all = || one.nodes().iter().chain(other.nodes());
    let is_settled = |node: &String| {
        let rows = both.rows(node);
        rows.len() == 6 && rows.iter().all(|row| !row.flags.iter().any(|flag| flag == "handshake"))
    };
    act.wait_until_visible(|| all().any(is_settled));
    let finding = act.expect_finding("clusters_merged", Subject::Whole);
    assert!(["one", "other"].contains(&&*evidence(&finding, "other_cluster")));

    act.allow("ghost_nodes", "handshakes take place one after the other");
    act.allow("membership_disagrees", "until then node tables differ");
    act.allow("slot_maps_disagree", "of two owners of a slot the one with the higher epoch keeps it");
    act.allow("nodes_unexpected", "meanwhile slot counts differ");
    act.allow("epoch_collision", "both clusters counted their epochs from one");
    act.allow("split_brain", "both owners claim a slot until they know of each other");
    act.allow("replicas_missing", "a primary that has lost all slots becomes a replica of their new owner");
    act.allow("failover_not_ready", "it cannot be promoted until it is in sync");
    act.allow("replica_link_down", "its link is down until then");

    // Result: one cluster of six nodes with two names. Wait until all node tables agree on the owner of every slot:
    // before that a primary may still lose its slots and become a replica, and CLUSTER FORGET does not work for a node's
    // own primary.
    act.wait_until_visible(|| both.is_healthy());
    act.expect_finding("clusters_merged", Subject::Whole);

    // Separation: the nodes of the first cluster take their slots back, the others are reset and forgotten.
    act.mark_repaired();
    let has_slots = |node: &str| both.rows(node).iter().any(|row| is_own(row) && !row.slots.is_empty());
    for node in one.nodes() {
        wait_until("it owns slots, or replicates their owner", || {
            let follows = one.cli(node, &["INFO", "replication"]).contains("master_link_status:up");
            if follows {
                assert_eq!(one.cli(node, &["CLUSTER", "FAILOVER", "TAKEOVER"]), "OK");
            }
            has_slots(node)
        });
    }

    let foreign_ids: Vec<String> = other.nodes().iter().map(|node| id(&other, node)).collect();
    for node in other.nodes() {
        assert_eq!(other.cli(node, &["CLUSTER", "RESET", "HARD"]), "OK");
    }

    for node in one.nodes() {
        for foreign_id in &foreign_ids {
            // The node may have learnt from a peer already that the id is forgotten.
            let reply = one.cli(node, &["CLUSTER", "FORGET", foreign_id]);
            assert!(reply == "OK" || reply.starts_with("ERR Unknown node"), "{node}: {reply}");
        }
    }

    let is_separate = |node: &String| both.rows(node).iter().all(|row| !foreign_ids.contains(&row.id));
    act.expect_end_of("clusters_merged", || one.nodes().iter().all(is_separate));
}

fn is_own(row: &NaiveRow) -> bool {
    row.flags.iter().any(|flag| flag == "myself")
}
