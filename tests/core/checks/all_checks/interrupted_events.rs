//! Events that go on over several polls, of which each alone looks harmless or familiar: a second failure before the first is
//! over, a half-finished removal, a pause of the exporter.

use std::time::Duration;

use common::scenario::{self, Analyzer, CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, Link};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::SeedAddress;

const FAIL: FailureFlag = FailureFlag::Fail;

fn with_keys(cluster: Cluster, name: &str, keys: u64) -> Cluster {
    cluster.info(name, "db0", &format!("keys={keys},expires=0,avg_ttl=0"))
}

/// Three shards with one replica each and 1009 keys on every node.
fn filled() -> Cluster {
    let mut cluster = Cluster::healthy(3, 1);
    for name in cluster.names() {
        cluster = with_keys(cluster, &name, 1009);
    }
    cluster
}

fn restarted(cluster: Cluster, name: &str) -> Cluster {
    cluster.info(name, "run_id", "restarted").info(name, "uptime_in_seconds", "2")
}

fn failed(cluster: Cluster, name: &str) -> Cluster {
    cluster.kill(name).seen_by_all(name, FAIL)
}

/// Polls these clusters at these times, in seconds, and returns the last result.
fn poll_at<const N: usize>(polls: [(u64, &Cluster); N]) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    let mut last = None;
    for (second, cluster) in polls {
        last = Some(analyzer.poll(&cluster.clone().later(Duration::from_secs(second))));
    }
    last.unwrap()
}

/// `r1` has taken over from `m1` and died, and `m1` is back with what it had on disk.
fn returned_with_old_keys() -> Cluster {
    let after = failed(failed(filled(), "m1").promote("r1").started("m1"), "r1");
    restarted(after, "m1").everywhere("m1", |row| row.primary = Some("r1".into())).link("m1", Link::NeverUp)
}

#[test]
fn old_primary_is_not_to_be_promoted_when_the_new_one_fails() {
    let before = filled();
    let first = failed(before.clone(), "m1");
    let second = returned_with_old_keys();

    let checked = poll_at([(0, &before), (5, &first), (10, &first.clone().promote("r1")), (20, &second)]);

    let label = before.address("m1").to_string();
    for code in ["failover_stalled", "slots_uncovered"] {
        let finding = checked.finding(code);
        assert_eq!(evidence(finding, "replicas_with_keys"), "", "{code}");
        assert_eq!(evidence(finding, "replicas_with_old_keys"), label, "{code}");
    }

    // Redis never promotes such a replica automatically.
    let summary = &checked.finding("failover_stalled").summary();
    assert!(
        summary.contains("it has not synced with its primary since it was started or demoted"),
        "{summary}"
    );
}

#[test]
fn replica_without_a_link_before_the_failure_has_old_keys() {
    let old_keys = |seconds| {
        let dead = failed(filled(), "m1").link("r1", Link::Down { seconds });
        evidence(poll_at([(0, &filled()), (5, &dead)]).finding("slots_uncovered"), "replicas_with_old_keys")
    };

    assert_eq!(old_keys(20), "");
    assert_eq!(old_keys(7200), filled().address("r1").to_string());
}

#[test]
fn replica_is_to_be_promoted_when_only_the_node_table_of_its_primary_was_lost() {
    let before = filled();
    let lost = before.clone().replace("m1", "new").noaddr("m1");
    let label = before.address("r1").to_string();

    let copied = |polls| evidence(poll_at(polls).finding("slots_uncovered"), "replicas_with_copied_keys");
    assert_eq!(copied([(0, &before), (5, &lost), (10, &lost)]), label);

    // The new node has other keys, of which there are fewer.
    let foreign = with_keys(lost.clone(), "r1", 20);
    assert_eq!(copied([(0, &before), (5, &foreign), (10, &foreign)]), "");
}

#[test]
fn slots_are_uncovered_when_most_nodes_have_forgotten_their_owner() {
    let before = filled();
    let forget = |names: &[&str]| {
        let mut cluster = before.clone();
        for name in names {
            cluster = cluster.forget(name, "m2");
        }
        cluster
    };

    let forgotten = forget(&["m1", "m3", "r1", "r3"]);
    let checked = poll_at([(0, &before), (5, &forgotten), (10, &forgotten)]);

    let finding = checked.finding("slots_uncovered");
    assert_eq!(evidence(finding, "reason"), "owner_forgotten");

    let m1 = before.address("m1");
    let m2 = before.address("m2");
    let meet = format!("repair meet {m1} {m2}");
    let commands = scenario::commands(&checked, "slots_uncovered");
    assert!(commands.last().unwrap().contains(&meet), "{commands:#?}");

    // The slots stay covered if the owner is forgotten only for a moment, or only by a few nodes.
    assert!(poll_at([(0, &before), (5, &forgotten)]).is_clear("slots_uncovered"));
    let few = forget(&["m1", "m3"]);
    assert!(poll_at([(0, &before), (5, &few), (10, &few)]).is_clear("slots_uncovered"));
}

#[test]
fn removed_node_is_a_ghost_whoever_has_forgotten_it() {
    let before = filled().join("m4");
    let nowhere = failed(before.clone(), "m4");
    let mut mostly = before.clone().kill("m4").seen_from("m1", "m4", FailureFlag::Pfail);
    for name in ["m2", "m3", "r1", "r2", "r3"] {
        mostly = mostly.forget(name, "m4");
    }

    for after in [nowhere, mostly] {
        let checked = poll_at([(0, &before), (5, &after), (3600, &after)]);
        assert_eq!(checked.firing(), ["ghost_nodes"]);
    }

    // A primary that lost its slots in a failover is missed by its shard.
    let before = filled();
    let dead = failed(before.clone(), "m1");
    let checked = poll_at([(0, &before), (5, &dead), (10, &dead.clone().promote("r1"))]);

    assert!(checked.firing().contains(&"node_failed"));
}

#[test]
fn migration_is_stalled_when_one_end_has_failed_over() {
    let before = filled().open_slot(100, "m1", "m2").key_count("m1", 100, 500);
    for (name, replica) in [("m1", "r1"), ("m2", "r2")] {
        let dead = failed(before.clone(), name);
        let after = dead.clone().promote(replica);

        let polls = [(0, &before), (5, &dead), (10, &after), (15, &after)];
        assert_eq!(poll_at(polls).findings("migration_stalled").len(), 1, "{name}");
    }
}

#[test]
fn pause_of_the_exporter_causes_no_finding() {
    let before = filled().info("m1", "sync_full", "1").open_slot(100, "m1", "m2").key_count("m1", 100, 500);

    // Meanwhile the primary was restarted, clients have deleted its keys, and replicas have synced.
    let after = restarted(before.clone(), "m1").info("m1", "rdb_last_load_keys_loaded", "1009");
    let after = with_keys(with_keys(after, "m1", 9), "r1", 9).info("m1", "sync_full", "0");
    let after = after.info("m2", "sync_full", "9").key_count("m1", 100, 505);

    let checked = poll_at([(0, &before), (5, &before), (7200, &after), (7205, &after)]);
    assert_eq!(checked.firing_of(&["data_lost", "resync_loop", "migration_stalled"]), [""; 0]);

    // A failover during the pause does not count the whole pause as an outage.
    let after = restarted(filled().promote("r1"), "m1");
    let summary = poll_at([(0, &filled()), (7200, &after)]).finding("failover_happened").summary();
    assert!(summary.ends_with("Its slots had a live owner in every poll."), "{summary}");
}

#[test]
fn drained_primary_that_gets_other_slots_has_lost_no_data() {
    let before = filled();
    let drained = with_keys(before.clone().assign("m2", 0..=5460), "m1", 0);
    let back = restarted(drained.clone(), "m1").assign("m1", 0..=3000);

    let checked = poll_at([(0, &before), (5, &drained), (600, &back), (605, &back)]);
    assert!(checked.is_clear("data_lost"));
}

#[test]
fn node_is_shown_at_its_new_address_while_it_still_reports_the_old_one() {
    let before = filled();
    let one = before.address("m1");
    let other = before.address("m2");

    // Two pods have exchanged their addresses.
    let own = |cluster: Cluster, name: &str, old| cluster.told(name, name, |row| row.address = Some(old));
    let after = before.clone().at("m1", &other).at("m2", &one);
    let after = own(own(after, "m1", one), "m2", other.clone());

    let checked = poll_at([(0, &before), (5, &after)]);

    assert_eq!(*checked.0.view.member(before.id("m1")).unwrap().label, *other.to_string());
    assert_eq!(checked.firing(), ["address_lost"], "each gives clients the address of the other");
}

#[test]
fn replica_of_another_version_than_its_primary_is_named_when_it_cannot_sync() {
    // The shard failed over to the upgraded replica, before the other one was upgraded.
    let cluster = filled().info("m1", "redis_version", "8.0.6").link("r1", Link::Down { seconds: 90 });
    let checked = poll_at([(0, &cluster), (5, &cluster)]);

    let versions = evidence(checked.finding("replica_link_down"), "different_versions");
    assert!(versions.starts_with("redis 7.2.6 on "), "{versions}");
}

#[test]
fn replaced_replica_is_a_ghost() {
    let before = filled();
    let dead = failed(before.clone(), "r1");
    let replaced = dead.clone().join_replica("r4", "m1");

    let checked = poll_at([(0, &before), (5, &dead), (60, &replaced), (3600, &replaced)]);
    assert_eq!(checked.firing(), ["ghost_nodes"]);

    // One new replica does not replace two.
    let both = before.clone().join_replica("r5", "m1");
    let replaced = failed(failed(both.clone(), "r1"), "r5").join_replica("r4", "m1");
    let checked = poll_at([(0, &both), (5, &replaced), (60, &replaced)]);
    assert_eq!(checked.findings("node_failed").len(), 2);
}

#[test]
fn cluster_whose_nodes_have_all_lost_their_node_table_is_gone() {
    let before = filled();
    let mut after = before.clone();

    for (number, name) in (0..).zip(before.names()) {
        let new = format!("new_{name}");
        // A server with keys takes the slots that nobody else owns.
        let slots = (number * 2000, number * 2000 + 500);
        after = after.replace(&name, &new).told(&new, &new, |row| row.slots = [slots].into_iter().collect());
    }

    let seed = |name| SeedAddress { target: Target::Tcp(before.address(name)), was_member: true };
    let mut analyzer = Analyzer::new();
    analyzer.seeds = Some(vec![seed("m1"), seed("m2")]);
    analyzer.poll(&before);

    let checked = analyzer.poll(&after.later(Duration::from_secs(5)));

    let summary = &checked.finding("cluster_unreachable").summary();
    assert!(summary.starts_with("Cluster gone: at the addresses of 6 of 6 known nodes"), "{summary}");
}
