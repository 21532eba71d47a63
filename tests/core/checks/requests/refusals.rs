//! Commands that nodes refuse or redirect.

use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::finding::EvidenceValue;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{POLL, find_evidence, healthy, map, poll_all, poll_once, poll_twice};
use common::scenario::{analyze_second, commands};
use common::simulated_cluster::Cluster;

#[test]
fn refused_commands_are_reported() {
    let refusing = healthy()
        .info("m1", "errorstat_OOM", "count=50")
        .info("m1", "errorstat_CLUSTERDOWN", "count=5")
        .info("m1", "errorstat_WRONGTYPE", "count=900");

    let checked = poll_twice(&healthy().info("m1", "errorstat_OOM", "count=40"), &refusing);

    assert_eq!(checked.firing_of(&NODE_CHECKS), ["commands_refused"]);
    let finding = checked.finding("commands_refused");
    assert_eq!(finding.summary(), "Commands refused by 10.0.0.1:6379: 1.0/s CLUSTERDOWN, 2.0/s OOM.");
    let refused =
        map([("CLUSTERDOWN", EvidenceValue::PerSecond(1.0)), ("OOM", EvidenceValue::PerSecond(2.0))]);
    assert_eq!(*find_evidence(finding, "refused"), refused);
    assert_eq!(finding.situation, "slots_have_no_live_owner");

    assert!(
        poll_twice(&refusing, &refusing).is_clear("commands_refused"),
        "refused before the previous poll"
    );
    assert!(poll_once(&refusing).unknown("commands_refused").contains("earlier poll"));

    let disabled = Cluster::healthy(1, 0).info("m1", "errorstat_ERRORSTATS_DISABLED", "count=1");
    assert_eq!(
        poll_twice(&disabled, &disabled).unknown("commands_refused"),
        "error counts of 10.0.0.1:6379 cannot be compared with an earlier poll"
    );

    let restarted = Cluster::healthy(1, 0).info("m1", "errorstat_OOM", "count=3").info("m1", "run_id", "new");
    assert_eq!(
        poll_twice(&Cluster::healthy(1, 0), &restarted).unknown("commands_refused"),
        "error counts of 10.0.0.1:6379 cannot be compared with an earlier poll"
    );
}

#[test]
fn refused_ping_of_the_exporter_does_not_count() {
    let error = "MISCONF Redis is configured to save RDB snapshots";
    let count = |n: u64| {
        let errors = healthy().refuse("m1", CommandId::Ping, error).info("m1", "total_error_replies", "9");
        errors.info("m1", "errorstat_MISCONF", &format!("count={n}"))
    };

    assert!(poll_twice(&count(7), &count(8)).is_clear("commands_refused"));

    let checked = poll_twice(&count(7), &count(13));
    let refused = map([("MISCONF", EvidenceValue::PerSecond(1.0))]);
    assert_eq!(*find_evidence(checked.finding("commands_refused"), "refused"), refused);
}

fn with_redirects(moved: u64, ask: u64) -> Cluster {
    let cluster = healthy().info("m1", "errorstat_MOVED", &format!("count={moved}"));
    cluster.info("m1", "errorstat_ASK", &format!("count={ask}"))
}

#[test]
fn many_redirects_are_reported() {
    let checked = poll_twice(&with_redirects(0, 0), &with_redirects(1000, 500));

    assert_eq!(checked.firing_of(&NODE_CHECKS), ["redirect_storm"]);
    let finding = checked.finding("redirect_storm");
    assert_eq!(finding.summary(), "300 redirects/s from primary 10.0.0.1:6379, more than 100/s.");
    assert_eq!(*find_evidence(finding, "moved"), EvidenceValue::PerSecond(200.0));
    assert_eq!(*find_evidence(finding, "ask"), EvidenceValue::PerSecond(100.0));

    assert!(
        poll_twice(&with_redirects(0, 0), &with_redirects(300, 100)).is_clear("redirect_storm"),
        "a few redirects are normal"
    );

    let changed = [
        with_redirects(0, 0),
        with_redirects(0, 0).assign("m2", 0..=99),
        with_redirects(9000, 0).assign("m2", 0..=99),
    ];
    assert!(
        poll_all(&changed).is_clear("redirect_storm"),
        "slots have just moved, so clients are redirected"
    );

    let open = |moved, ask| with_redirects(moved, ask).open_slot(5, "m1", "m2").key_count("m1", 5, 10);
    let asking = poll_twice(&open(0, 0), &open(0, 9000));
    assert!(asking.is_clear("redirect_storm"), "an open slot causes ASK redirects");

    assert!(poll_once(&with_redirects(9000, 0)).unknown("redirect_storm").contains("long enough"));
}

#[test]
fn refused_pings_of_a_replica_are_no_refused_clients() {
    let errors = |name: &str, kind: &str| {
        let before = healthy().info(name, &format!("errorstat_{kind}"), "count=100");
        let after = healthy().info(name, &format!("errorstat_{kind}"), "count=110");
        analyze_second(&before, &after.later(POLL))
    };

    for kind in ["MISCONF", "OOM", "NOREPLICAS"] {
        assert!(errors("r1", kind).is_clear("commands_refused"), "{kind}: clients do not write to replicas");
        assert_eq!(errors("m1", kind).findings("commands_refused").len(), 1, "{kind}");
    }

    assert!(errors("r1", "CLUSTERDOWN").is_clear("commands_refused"), "a replica alone is at most a P2");

    let empty = |count: &str| healthy().join("m4").info("m4", "errorstat_MISCONF", count);
    let checked = analyze_second(&empty("count=5"), &empty("count=9").later(POLL));
    assert!(checked.is_clear("commands_refused"), "a primary without slots has no writes to refuse");
}

#[test]
fn writes_that_are_refused_after_a_failed_save_have_their_own_steps() {
    let checked = poll_twice(&healthy(), &healthy().info("m1", "errorstat_MISCONF", "count=50"));
    assert_eq!(checked.finding("commands_refused").situation, "saving_fails");
}

/// Gives a primary a value of `min-replicas-to-write`, and the number of its replicas that count for it.
fn require_replicas(cluster: Cluster, primary: &str, required: &str, connected: &str) -> Cluster {
    let cluster = cluster.setting(primary, "min-replicas-to-write", required);
    cluster.info(primary, "min_slaves_good_slaves", connected)
}

fn fail(name: &str) -> Cluster {
    healthy().kill(name).seen_by_all(name, FailureFlag::Fail)
}

#[test]
fn setting_that_demands_more_replicas_than_the_shard_has_is_lowered_and_not_set_back() {
    let not_read_yet = healthy().info("m1", "min_slaves_good_slaves", "1");
    for cluster in [require_replicas(healthy(), "m1", "2", "1"), not_read_yet] {
        let checked = poll_twice(&cluster, &cluster.clone().info("m1", "errorstat_NOREPLICAS", "count=50"));

        checked
            .assert_steps("commands_refused", &["Set `min-replicas-to-write`", "Decide how many replicas"]);
        let commands = commands(&checked, "commands_refused");
        assert!(commands[0].ends_with("CONFIG SET min-replicas-to-write 1"), "{commands:?}");
    }
}

#[test]
fn steps_for_refused_writes_wait_for_a_node_that_can_return_as_a_replica() {
    // The cluster, its first primary, and the value of `min-replicas-to-write`.
    let cases = [(fail("r1"), "m1", "1"), (fail("r1"), "m1", "2"), (fail("m1").promote("r1"), "r1", "1")];

    for (cluster, primary, required) in cases {
        let cluster = require_replicas(cluster, primary, required, "0");

        let checked =
            poll_twice(&cluster, &cluster.clone().info(primary, "errorstat_NOREPLICAS", "count=50"));

        assert_eq!(checked.finding("commands_refused").situation, "replicas_are_missing", "{primary}");
    }
}
