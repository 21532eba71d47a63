//! How the reads are split into requests, and what a failed request costs.

use rce_cluster::model::errors::QueryError;
use rce_cluster::model::time::WallTime;
use rce_cluster::model::watched_keys::key_commands::KeyCommand;
use rce_cluster::model::watched_keys::{KeyFailure, StreamGroups, WatchedKey};
use rce_trackers::watched_keys::OwnReadCounter;

use super::simulated_keys::{Key, LENGTH, SimulatedKeys, lists_groups_of};

const TIMEOUT: QueryError = QueryError::Timeout { during: "waiting for replies", after_ms: 2000 };

/// Streams on one node, each with this number of groups.
fn watch_streams(groups: &[usize]) -> SimulatedKeys {
    let keys =
        groups.iter().enumerate().map(|(number, groups)| (format!("{{a}}{number}"), Key::Stream(*groups)));
    SimulatedKeys::new(keys.collect())
}

fn watch_lists(count: usize) -> SimulatedKeys {
    SimulatedKeys::new((0..count).map(|number| (format!("{{a}}{number}"), Key::List)).collect())
}

fn has_groups(key: &WatchedKey) -> bool {
    matches!(key.groups(), Some(StreamGroups::Listed { .. }))
}

fn has_all_lengths(keys: &[WatchedKey]) -> bool {
    !keys.is_empty() && keys.iter().all(|key| key.length() == Some(LENGTH))
}

#[test]
fn stream_with_too_long_a_list_hides_no_other_and_is_not_listed_again() {
    let mut cluster = watch_streams(&[2; 5]);
    cluster.fault = |calls| lists_groups_of(calls, "{a}2").then_some(QueryError::TooLarge { limit_bytes: 1 });

    let keys = cluster.poll();
    cluster.requests.clear();
    cluster.poll();

    assert!(has_all_lengths(&keys));
    assert_eq!(Vec::from_iter(keys.iter().map(has_groups)), [true, true, false, true, true]);
    assert_eq!(keys[2].groups(), Some(&StreamGroups::TooMany));
    assert!(!cluster.requests.iter().any(|calls| lists_groups_of(calls, "{a}2")));
}

#[test]
fn stream_whose_list_times_out_is_singled_out() {
    let mut cluster = watch_streams(&[2; 5]);
    cluster.fault = |calls| lists_groups_of(calls, "{a}2").then_some(TIMEOUT);

    for _ in 0..2 {
        let keys = cluster.poll();
        assert!(has_all_lengths(&keys));
        assert!(keys.iter().all(|key| has_groups(key) || key.failure.is_some()));
    }
    let keys = cluster.poll();

    assert_eq!(Vec::from_iter(keys.iter().map(has_groups)), [true, true, false, true, true]);
    assert_eq!(keys[2].failure, Some(KeyFailure::Query("timeout")));
}

#[test]
fn limit_of_the_cluster_leaves_out_the_streams_with_most_groups() {
    let mut groups = vec![100; 120];
    groups.push(3);
    let mut cluster = watch_streams(&groups);

    let keys = cluster.poll();
    cluster.requests.clear();

    assert!(has_all_lengths(&keys));
    assert!(has_groups(&keys[120]));
    assert_eq!(keys.iter().filter(|key| has_groups(key)).count(), 100);
    assert_eq!(keys[119].groups(), Some(&StreamGroups::OverClusterLimit { count: 100 }));

    assert!(cluster.poll().iter().map(has_groups).eq(keys.iter().map(has_groups)));
    assert_eq!(cluster.count_calls(KeyCommand::StreamGroups), 100);
    assert!(cluster.requests.iter().all(|calls| calls.len() < 2100));
}

#[test]
fn denied_command_is_tried_with_one_key_in_each_slow_poll() {
    for command in [KeyCommand::Type, KeyCommand::ListLength] {
        let mut cluster = watch_lists(200);
        cluster.denied_commands = vec![command];

        cluster.poll();
        let keys = cluster.poll();
        assert_eq!(cluster.count_calls(command), 1);
        assert!(!keys.is_empty());
        for key in &keys {
            assert_eq!(key.refusals[0].command, command);
            assert_eq!(key.failure, None);
        }

        cluster.start_poll(true);
        cluster.finish_poll();
        assert_eq!(cluster.count_calls(command), 2);

        cluster.denied_commands.clear();
        cluster.start_poll(true);
        assert!(has_all_lengths(&cluster.finish_poll()));
    }
}

#[test]
fn values_of_the_previous_poll_stand_in_for_one_poll_only() {
    let mut cluster = watch_lists(3);
    cluster.poll();

    cluster.start_poll(false);
    let first = cluster.plan.summarize();
    cluster.start_poll(false);
    let second = cluster.plan.summarize();

    assert!(has_all_lengths(&first));
    assert_eq!(second.len(), 3);
    for key in &second {
        assert_eq!(key.length(), None);
        assert_eq!(key.failure, Some(KeyFailure::Late));
    }
}

#[test]
fn poll_does_not_wait_for_a_node_whose_reads_have_failed() {
    let mut cluster = watch_lists(3);
    let expects_replies = |cluster: &mut SimulatedKeys| {
        cluster.start_poll(false);
        let node = cluster.plan.list_idle_nodes()[0];
        cluster
            .plan
            .take_request(cluster.view.member(node).unwrap(), WallTime::from_seconds(0.0), u64::MAX)
            .unwrap();
        let is_expected = cluster.plan.expects_replies();
        cluster.plan.add_failure(node, &TIMEOUT, cluster.view.polled_at, &mut OwnReadCounter::default());
        is_expected
    };

    assert!(expects_replies(&mut cluster));
    assert!(!expects_replies(&mut cluster));

    cluster.poll();
    assert!(expects_replies(&mut cluster));
}
