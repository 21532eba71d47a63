//! Settings during upgrades and changes of size.

use rce_cluster::commands::CommandId;

use crate::checks::polls::{healthy, on_all};
use common::scenario::{analyze, commands};
use common::simulated_cluster::Cluster;

#[test]
fn changed_default_is_no_drift_during_an_upgrade() {
    let upgraded = |mut cluster: Cluster, names: &[&str]| {
        for name in names {
            cluster = cluster.info(name, "valkey_version", "9.1.2");
            cluster = cluster.setting(name, "repl-backlog-size", "10485760");
        }
        cluster
    };

    for names in [&["r1"][..], &["r1", "r2", "r3"], &["r1", "r2", "r3", "m1", "m2"]] {
        assert!(analyze(&upgraded(healthy(), names)).is_clear("config_drift"), "{names:?}");
    }

    let drift = upgraded(healthy(), &["r1", "r2"]).setting("m3", "repl-timeout", "10");
    let checked = analyze(&drift);
    let finding = checked.finding("config_drift");
    assert!(finding.summary().contains("repl-timeout"));
    assert!(!finding.summary().contains("repl-backlog-size"));

    let memory = upgraded(healthy(), &["r1"]).setting("r1", "maxmemory", "0");
    assert_eq!(analyze(&memory).findings("config_drift").len(), 1, "no version has another default");

    let done = on_all(healthy(), |cluster, name| cluster.info(name, "valkey_version", "9.1.2"));
    let done = done.setting("m1", "repl-backlog-size", "10485760");
    assert_eq!(analyze(&done).findings("config_drift").len(), 1, "all versions are equal");
}

#[test]
fn write_quorum_without_a_spare_replica_is_risky() {
    let with = |replicas, wanted: &str| {
        let cluster = Cluster::healthy(3, replicas);
        analyze(&on_all(cluster, |cluster, name| cluster.setting(name, "min-replicas-to-write", wanted)))
    };

    let strict = with(1, "1");
    assert!(strict.finding("config_risky").summary().contains("min-replicas-to-write"));
    let command = "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET min-replicas-to-write 0".to_owned();
    assert!(commands(&strict, "config_risky").contains(&command));

    assert!(with(2, "1").is_clear_so_far("config_risky"), "one replica may be lost");
    let unchecked = on_all(healthy(), |cluster, name| {
        cluster.setting(name, "min-replicas-to-write", "1").setting(name, "min-replicas-max-lag", "0")
    });
    assert!(analyze(&unchecked).is_clear_so_far("config_risky"), "0 disables it");
}

#[test]
fn maxmemory_differs_while_a_service_changes_the_size_of_nodes() {
    let larger = healthy().info("r1", "maxmemory", "2000000000");
    let larger = on_all(larger, |cluster, name| {
        cluster.refuse(name, CommandId::ConfigGet, "ERR unknown command 'CONFIG', with args beginning with: ")
    });
    assert_eq!(analyze(&larger).findings("config_drift").len(), 1, "CONFIG is renamed");

    let managed = on_all(larger, |cluster, name| cluster.info(name, "os", "Amazon ElastiCache"));
    assert!(analyze(&managed).is_clear("config_drift"));
}

#[test]
fn upgrade_does_not_excuse_a_setting_whose_default_is_the_same() {
    let upgraded = healthy().info("r1", "valkey_version", "9.1.2");
    let differences =
        [("cluster-replica-validity-factor", "1"), ("min-replicas-to-write", "2"), ("repl-timeout", "5")];

    for (setting, value) in differences {
        let checked = analyze(&upgraded.clone().setting("r1", setting, value));

        assert!(checked.finding("config_drift").summary().contains(setting), "{setting}");
    }
}
