//! One fault is one problem, and makes one alert that Alertmanager sends.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::checks::polls::{healthy, poll_once};
use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_diagnosis::checks::CheckSettings;

/// Polls for six minutes. Returns the second at which each check first had a due alert.
fn find_first_alerts(
    mut analyzer: Analyzer,
    cluster_at: impl Fn(u64) -> Cluster,
) -> BTreeMap<&'static str, u64> {
    analyzer.setup.interval = Duration::from_secs(10);

    let mut first = BTreeMap::new();
    for second in (0..=360).step_by(10) {
        let cluster = cluster_at(second).later(Duration::from_secs(second));
        let result = analyzer.analyze_without_replays(&cluster.replies());
        for alert in result.alerts.iter().filter(|alert| alert.is_due) {
            first.entry(alert.check).or_insert(second);
        }
    }
    first
}

fn with_settings(code: &str, settings: CheckSettings) -> Analyzer {
    let mut analyzer = Analyzer::new();
    analyzer.setup.overrides.insert(code.into(), settings);
    analyzer
}

fn stop_replica(second: u64) -> Cluster {
    if second == 0 {
        return healthy();
    }

    let line = format!("ip=10.0.0.4,port=6379,state=online,offset=1000000,lag={second}");
    healthy().offset("m1", 31_000_000).hang("r1").info("m1", "slave0", &line)
}

#[test]
fn stopped_replica_has_only_the_alert_about_its_lag() {
    let first = find_first_alerts(Analyzer::new(), stop_replica);
    assert_eq!(Vec::from_iter(first.into_keys()), ["replication_lag"]);
}

#[test]
fn stopped_replica_is_unreachable_if_its_lag_has_no_alert_soon() {
    let disabled = CheckSettings { enabled: Some(false), ..CheckSettings::default() };
    let late = CheckSettings { hold: Some(Duration::from_secs(300)), ..CheckSettings::default() };

    for settings in [disabled, late] {
        let first = find_first_alerts(with_settings("replication_lag", settings), stop_replica);
        assert_eq!(first["node_unreachable"], 70);
    }
}

#[test]
fn lag_waits_for_the_critical_alert_only_if_that_is_due_within_90_seconds() {
    let lagging = |_| healthy().offset("m1", 201_000_000);

    for (hold, expected) in [(120, 120..=140), (200, 60..=70)] {
        let settings = CheckSettings { hold: Some(Duration::from_secs(hold)), ..CheckSettings::default() };
        let first = find_first_alerts(with_settings("replication_lag_critical", settings), lagging);

        assert!(expected.contains(&first["replication_lag"]), "{first:?}");
        assert_eq!(first["replication_lag_critical"] <= first["replication_lag"], hold == 120, "{first:?}");
    }
}

#[test]
fn handshake_with_a_live_member_is_no_ghost() {
    let meeting = healthy().join("x1").hide("x1").everywhere("x1", |row| row.handshake = true);
    assert!(!poll_once(&meeting).is_clear("ghost_nodes"));

    let address = healthy().address("m2");
    let again = meeting.everywhere("x1", |row| row.address = Some(address.clone()));
    assert!(poll_once(&again).is_clear("ghost_nodes"));
}

#[test]
fn alias_of_a_dead_shard_is_its_name_in_an_exporter_without_history() {
    let fail = |cluster: Cluster, name| cluster.kill(name).seen_by_all(name, FailureFlag::Fail);
    let dead_shard = fail(fail(healthy(), "m1"), "r1");
    let replaced_primary = fail(healthy(), "m1").promote("r1");

    for cluster in [dead_shard, replaced_primary] {
        let mut analyzer = Analyzer::new();
        let before = analyzer.poll(&healthy()).0.view;
        assert_eq!(before.list_shard_aliases(), []);

        let known = analyzer.poll(&cluster.clone().later(Duration::from_secs(5))).0.view;
        let new = poll_once(&cluster).0.view;

        let name = &*before.member(cluster.id("m1")).unwrap().shard;
        let alias = new.member(cluster.id("m1")).unwrap().shard.to_string();
        assert_eq!(known.list_shard_aliases(), [(name, alias)]);
        assert_eq!(new.list_shard_aliases(), []);
    }
}
