//! Settings and versions that differ between nodes.

use std::sync::Arc;

use rce_analysis::maintenance::ok_to_stop::StopSimulation;
use rce_cluster::commands::CommandId;

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{healthy, on_all, poll_once};
use common::scenario::{CheckedPoll, commands};
use common::simulated_cluster::Cluster;

#[test]
fn differing_safety_settings_are_reported_and_others_are_not() {
    let cluster =
        healthy().setting("m2", "maxmemory-policy", "allkeys-lru").setting("r3", "appendonly", "yes");
    let drift = poll_once(&cluster);

    assert_eq!(drift.firing_of(&SETUP_CHECKS), ["config_drift"]);
    let finding = drift.finding("config_drift");
    assert_eq!(
        finding.summary(),
        "2 settings differ between nodes: appendonly and 1 more. Found: appendonly (no on 5 nodes, yes on 10.0.0.6:6379); \
         maxmemory-policy (allkeys-lru on 10.0.0.2:6379, noeviction on 5 nodes)."
    );
    assert_eq!(finding.subject.nodes, [Arc::from("10.0.0.2:6379"), Arc::from("10.0.0.6:6379")]);

    let own = healthy().setting("r1", "replica-priority", "0").setting("m1", "save", "");
    assert!(poll_once(&own.setting("r2", "cluster-replica-no-failover", "yes")).is_clear("config_drift"));

    let mute = on_all(healthy(), |c, name| c.refuse(name, CommandId::ConfigGet, "NOPERM no permissions"));
    assert!(poll_once(&mute).unknown("config_drift").contains("settings"));
    assert!(poll_once(&mute).unknown("config_risky").contains("settings"));
}

/// Polls a cluster in which these nodes have another value of a setting.
fn poll_with_setting(names: &[&str], setting: &str, value: &str) -> CheckedPoll {
    let mut cluster = healthy();
    for name in names {
        cluster = cluster.setting(name, setting, value);
    }
    poll_once(&cluster)
}

#[test]
fn differences_without_effect_on_a_failover_are_no_drift() {
    let larger = |names: &[&str]| poll_with_setting(names, "maxmemory", "2000000000");
    assert!(larger(&["m1", "r1"]).is_clear("config_drift"), "a larger shard");
    assert_eq!(larger(&["m1"]).firing_of(&SETUP_CHECKS), ["config_drift"]);
    assert_eq!(larger(&["m1", "r1", "r2"]).firing_of(&SETUP_CHECKS), ["config_drift"]);

    let with_aof = |names: &[&str]| poll_with_setting(names, "appendonly", "yes");
    assert!(with_aof(&["r1", "r2", "r3"]).is_clear("config_drift"), "replicas write the files");
    assert_eq!(with_aof(&["r1", "r2"]).firing_of(&SETUP_CHECKS), ["config_drift"]);
    assert_eq!(
        with_aof(&["m1", "r2", "r3"]).firing_of(&SETUP_CHECKS),
        ["config_drift"],
        "after a failover of one shard"
    );
}

#[test]
fn mixed_versions_are_listed() {
    let mixed = poll_once(&healthy().info("m1", "redis_version", "7.0.15"));
    assert_eq!(mixed.firing_of(&SETUP_CHECKS), ["versions_mixed"]);
    assert_eq!(
        mixed.finding("versions_mixed").summary(),
        "2 server versions in one cluster. Found: redis 7.0.15 on 10.0.0.1:6379, redis 7.2.6 on 5 nodes."
    );

    let plan = "redis-cluster-exporter plan restart --below-version 7.2.6 10.0.0.1:6379";
    assert_eq!(commands(&mixed, "versions_mixed"), [plan]);

    let valkey = poll_once(&healthy().info("m1", "valkey_version", "8.1.1"));
    assert_eq!(valkey.finding("versions_mixed").situation, "redis_and_valkey");

    let silent = on_all(healthy(), Cluster::hide);
    assert_eq!(poll_once(&silent).unknown("versions_mixed"), "no node replies");
}

#[test]
fn replica_with_fewer_databases_than_its_primary_is_reported() {
    let four = on_all(healthy(), |cluster, name| cluster.setting(name, "cluster-databases", "4"));
    assert!(poll_once(&four.clone().setting("r1", "cluster-databases", "16")).is_clear("config_drift"));

    let lacking =
        four.setting("r1", "cluster-databases", "1").info("m1", "db2", "keys=50,expires=0,avg_ttl=0");
    let checked = poll_once(&lacking);

    assert_eq!(
        checked.finding("config_drift").summary(),
        "Replica 10.0.0.4:6379 has cluster-databases 1 and its primary 10.0.0.1:6379 has 4. So the replica lacks some databases, \
         and applies their writes to a wrong database. The primary has 50 keys in these databases."
    );
    checked.assert_steps(
        "config_drift",
        &["Set `cluster-databases` to `4`", "Turn off automatic saves", "Move the RDB file", "Restart"],
    );

    let primary = checked.0.view.index_of(lacking.id("m1")).unwrap();
    let risks = StopSimulation::new(&checked.0).stop(&[primary]).risks;
    assert!(risks.iter().any(|risk| risk.content.summary().contains("cluster-databases")));
}
