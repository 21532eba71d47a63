//! A finding is explained only by a cause that is present, and that is about the same node or shard.

use std::time::Duration;

use rce_analysis::alerts::Alert;
use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::polls::healthy;
use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::{Cluster, Link};

const INTERVAL: u64 = 10;

/// Polls up to this second, and returns the last poll.
fn poll_until(last_second: u64, cluster_at: impl Fn(u64) -> Cluster) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    analyzer.setup.interval = Duration::from_secs(INTERVAL);

    let mut last = None;
    for second in (0..=last_second).step_by(INTERVAL as usize) {
        let cluster = cluster_at(second).later(Duration::from_secs(second));
        last = Some(analyzer.analyze_without_replays(&cluster.replies()));
    }
    CheckedPoll(last.unwrap())
}

/// The checks under which the status page folds the findings of a check.
fn list_explanations(checked: &CheckedPoll, code: &str) -> Vec<Option<&'static str>> {
    checked.open_findings(code).iter().map(|open| open.explained_by.map(|cause| cause.check.code)).collect()
}

fn list_due<'a>(checked: &'a CheckedPoll, code: &str) -> Vec<&'a Alert> {
    checked.0.alerts.iter().filter(|alert| alert.is_due && alert.check == code).collect()
}

fn find_shard<'a>(checked: &'a CheckedPoll, name: &str) -> &'a str {
    &checked.0.view.member(healthy().id(name)).unwrap().shard
}

#[test]
fn dead_replica_does_not_explain_its_unreachable_primary() {
    let cluster = healthy().kill("r1").seen_by_all("r1", FailureFlag::Fail).hide("m1");

    let checked = poll_until(70, |_| cluster.clone());

    assert_eq!(list_explanations(&checked, "node_unreachable"), [None]);
    let text = list_due(&checked, "node_unreachable")[0].text.clone().unwrap();
    assert!(!text.contains("node_failed"), "{text}");
}

#[test]
fn broken_link_of_one_replica_does_not_explain_the_lag_of_another() {
    let cluster_at = |second| {
        Cluster::healthy(3, 2).offset("m1", 201_000_000).link("r1_1", Link::Down { seconds: second + 20 })
    };

    let checked = poll_until(130, cluster_at);

    assert_eq!(checked.findings("replica_link_down").len(), 1);
    assert_eq!(list_explanations(&checked, "replication_lag_critical"), [None]);
}

/// The replica of the first shard lags all the time. It gets a full sync every `period` seconds, up to `last_sync`.
fn lag_and_sync(second: u64, period: u64, last_sync: u64) -> Cluster {
    let syncs = 1 + second.min(last_sync) / period;
    healthy().offset("m1", 201_000_000).info("m1", "sync_full", &syncs.to_string())
}

#[test]
fn resync_loop_that_has_ended_does_not_explain_the_lag() {
    let checked = poll_until(180, |second| lag_and_sync(second, 20, 80));

    assert!(checked.finding("resync_loop").summary().contains("The last one began at "));
    assert_eq!(list_explanations(&checked, "replication_lag_critical"), [None]);
    assert_eq!(list_due(&checked, "replication_lag_critical").len(), 1);
}

#[test]
fn lag_is_never_sent_with_the_steps_of_a_resync_loop_that_has_ended() {
    for last_sync in [60, 80, 100] {
        let first_poll_after_loop = (last_sync..300)
            .step_by(INTERVAL as usize)
            .map(|end| poll_until(end, |second| lag_and_sync(second, 20, last_sync)))
            .find(|checked| checked.findings("resync_loop").iter().any(|it| it.over_since.is_some()))
            .unwrap();
        let ended_at = first_poll_after_loop.0.view.polled_at.seconds_since(healthy().time()) as u64;

        let checked = poll_until(ended_at + 30, |second| lag_and_sync(second, 20, last_sync));

        let text = list_due(&checked, "replication_lag_critical")[0].text.clone().unwrap();
        assert!(!text.contains("resync_loop"), "{text}");
    }
}

#[test]
fn slow_resync_loop_explains_the_lag_between_its_syncs() {
    let checked = poll_until(590, |second| lag_and_sync(second, 150, u64::MAX));

    assert_eq!(list_explanations(&checked, "replication_lag_critical"), [Some("resync_loop")]);
    assert_eq!(list_due(&checked, "resync_loop").len(), 1);
}

#[test]
fn resync_loop_explains_only_the_replica_that_has_the_syncs() {
    let cluster_at = |second: u64| {
        let cluster = Cluster::healthy(3, 2).info("m1", "sync_full", &(1 + second / 30).to_string());
        let looping =
            if second.is_multiple_of(30) { Link::Syncing } else { Link::Down { seconds: second + 20 } };
        cluster.link("r1_1", looping).link("r1_2", Link::Down { seconds: second + 20 })
    };

    let checked = poll_until(280, cluster_at);

    let mut explanations = list_explanations(&checked, "replica_link_down");
    explanations.sort();
    assert_eq!(explanations, [None, Some("resync_loop")]);
    assert_eq!(list_due(&checked, "resync_loop").len(), 1);
}

#[test]
fn resync_loop_explains_no_more_closed_connections_than_it_has_syncs() {
    for (closed_per_sync, explanation) in [(1, Some("resync_loop")), (200, None)] {
        let checked = poll_until(400, |second| {
            let syncs = second / 20;
            healthy().info("m1", "sync_full", &(1 + syncs).to_string()).info(
                "m1",
                "client_output_buffer_limit_disconnections",
                &(syncs * closed_per_sync).to_string(),
            )
        });

        assert_eq!(list_explanations(&checked, "clients_rejected"), [explanation]);
        assert_eq!(list_due(&checked, "clients_rejected").is_empty(), explanation.is_some());
    }
}

#[test]
fn closed_connections_of_applications_do_not_prolong_a_resync_loop() {
    let checked = poll_until(230, |second| {
        lag_and_sync(second, 20, 80).info(
            "m1",
            "client_output_buffer_limit_disconnections",
            &second.to_string(),
        )
    });

    assert!(checked.finding("resync_loop").summary().contains("The last one began at "));
}

fn split_second_shard() -> Cluster {
    let promoted = healthy().split(&["m2"]).promote("r2").claims("m2", 5461..=10921).epoch("r2", 9);
    promoted.seen_from("m2", "r2", FailureFlag::Pfail)
}

/// A node reports `cluster_state:fail`, and refuses five commands a second.
fn refuse_commands(cluster: Cluster, name: &str, second: u64) -> Cluster {
    let errors = format!("count={}", 5 * second);
    cluster.cluster_info(name, "cluster_state", "fail").info(name, "errorstat_CLUSTERDOWN", &errors)
}

#[test]
fn shard_that_refuses_commands_pages_next_to_a_split_brain_in_another_shard() {
    let cluster_at = |second| refuse_commands(split_second_shard().forget("m3", "r2"), "m3", second);

    let checked = poll_until(100, cluster_at);

    let alerts = list_due(&checked, "commands_refused");
    assert_eq!(Vec::from_iter(alerts.iter().map(|alert| &*alert.place.shard)), [find_shard(&checked, "m3")]);
    assert!(list_explanations(&checked, "commands_refused").iter().all(Option::is_none));
}

#[test]
fn split_brain_states_that_its_losing_primary_refuses_commands() {
    let checked = poll_until(100, |second| refuse_commands(split_second_shard(), "m2", second));

    let text = list_due(&checked, "split_brain")[0].text.clone().unwrap();
    assert!(text.contains("10.0.0.2:6379 refuses commands"), "{text}");
    assert_eq!(checked.findings("commands_refused"), []);
}

#[test]
fn refusing_shard_is_not_explained_by_uncovered_slots_that_it_does_not_need() {
    let mut dead = healthy();
    for name in ["m1", "r1"] {
        dead = dead.kill(name).seen_by_all(name, FailureFlag::Fail);
    }
    for name in ["m2", "m3"] {
        dead = dead.setting(name, "cluster-require-full-coverage", "no");
    }
    dead = dead.cluster_info("m2", "cluster_state", "ok");

    let checked = poll_until(120, |second| refuse_commands(dead.clone(), "m3", second));

    let alerts = list_due(&checked, "commands_refused");
    assert_eq!(Vec::from_iter(alerts.iter().map(|alert| &*alert.place.shard)), [find_shard(&checked, "m3")]);
}

#[test]
fn refusals_because_of_a_dead_shard_concern_the_whole_cluster() {
    let mut dead = healthy().setting("m2", "cluster-require-full-coverage", "no").cluster_info(
        "m2",
        "cluster_state",
        "ok",
    );
    for name in ["m1", "r1"] {
        dead = dead.kill(name).seen_by_all(name, FailureFlag::Fail);
    }

    let checked = poll_until(120, |second| refuse_commands(dead.clone(), "m3", second));

    let alerts = list_due(&checked, "commands_refused");
    assert_eq!(Vec::from_iter(alerts.iter().map(|alert| &*alert.place.shard)), [""]);
}

#[test]
fn page_names_a_problem_of_its_shard_that_it_mutes_and_does_not_explain() {
    let cluster =
        split_second_shard().join_replica("x1", "r2").kill("x1").seen_by_all("x1", FailureFlag::Fail);

    let checked = poll_until(100, |_| cluster.clone());

    let text = list_due(&checked, "split_brain")[0].text.clone().unwrap();
    assert!(text.contains("Also open: P2 Failed node (10.0.0.7:6379)."), "{text}");
}

#[test]
fn page_about_a_lost_quorum_states_that_commands_fail() {
    let situations = [
        (2, &["m2"][..], "10.0.0.1:6379 refuses commands."),
        (3, &["m2", "m3"], "Commands on 100 % of the slots fail."),
    ];
    for (shards, dead, harm) in situations {
        let mut cluster = Cluster::healthy(shards, 0);
        for name in dead {
            cluster = cluster.kill(name).seen_from("m1", name, FailureFlag::Pfail);
        }

        let checked = poll_until(30, |second| refuse_commands(cluster.clone(), "m1", second));

        let text = list_due(&checked, "quorum_lost")[0].text.clone().unwrap();
        assert!(text.contains(harm), "{text}");
    }
}
