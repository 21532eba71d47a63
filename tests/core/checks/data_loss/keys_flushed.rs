//! FLUSHALL and FLUSHDB: which are events, which are findings, and where the keys can still be.

use std::sync::Arc;

use rce_cluster::commands::CommandId;
use rce_cluster::model::event_log::Event;
use rce_cluster::model::reply::Reply;

use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::{CheckedPoll, analyze, commands, evidence};
use common::simulated_cluster::{Cluster, Link, START};

const CODE: &str = "keys_flushed";
const SHARD: [&str; 2] = ["m1", "r1"];
const ALL: [&str; 6] = ["m1", "m2", "m3", "r1", "r2", "r3"];

fn set(mut cluster: Cluster, names: &[&str], field: &str, value: &str) -> Cluster {
    for name in names {
        cluster = cluster.info(name, field, value);
    }
    cluster
}

/// All nodes have 1000 keys, and saved them a minute before the first poll.
fn healthy() -> Cluster {
    let saved_at = (START.0 / 1_000_000 - 60).to_string();
    set(with_keys(Cluster::healthy(3, 1), &ALL, 1000), &ALL, "rdb_last_save_time", &saved_at)
}

/// The named nodes have run `command` once, and have `keys` keys afterwards.
fn flushed(cluster: Cluster, names: &[&str], command: &str, keys: u64) -> Cluster {
    let counter = format!("cmdstat_{command}");
    set(with_keys(cluster, names, keys), names, &counter, "calls=1,usec=70,failed_calls=0")
}

/// Polls one state twice, and then another.
fn poll_change(before: &Cluster, after: &Cluster) -> (Timeline, CheckedPoll) {
    let mut timeline = Timeline::new();
    timeline.poll(before, 2);
    let checked = timeline.poll(after, 1);
    (timeline, checked)
}

/// The number of keys in each event, oldest first.
fn events(checked: &CheckedPoll) -> Vec<u64> {
    let log = checked.0.history.event_log.newest_first();
    let flushes = log.into_iter().rev().filter_map(|logged| match logged.event {
        Event::KeysFlushed { keys, .. } => Some(keys),
        _ => None,
    });
    flushes.collect()
}

/// The events of a change, and whether the check fires.
fn judge(before: &Cluster, after: &Cluster) -> (Vec<u64>, bool) {
    let (_, checked) = poll_change(before, after);
    (events(&checked), checked.firing().contains(&CODE))
}

fn situation(checked: &CheckedPoll) -> &'static str {
    assert_eq!(checked.firing_of(&[CODE, "data_lost"]), [CODE]);
    checked.finding(CODE).situation
}

/// Polls without INFO commandstats, as between two slow polls.
fn poll_without_counts(timeline: &mut Timeline, cluster: &Cluster) -> CheckedPoll {
    let mut replies = timeline.advance(cluster).replies();
    for node in &mut replies {
        node.command_replies.retain(|it| it.command != CommandId::CommandStats);
    }

    timeline.analyzer.replies(&replies)
}

#[test]
fn flush_is_one_event_and_a_finding_for_15_minutes() {
    let after = flushed(healthy(), &SHARD, "flushall", 3);

    let (mut timeline, checked) = poll_change(&healthy(), &after);

    assert_eq!(
        checked.finding(CODE).summary(),
        "Keys flushed: FLUSHALL removed 1000 keys from 10.0.0.1:6379. Only a backup can bring them back."
    );
    assert_eq!(situation(&checked), "only_backups_have_the_keys");
    assert_eq!(timeline.poll(&after, 2).is_due(CODE), Some(true));

    timeline.restart(0);
    timeline.seconds += 880;

    assert_eq!(events(&timeline.poll(&after, 1)), [1000]);
    assert!(timeline.poll(&after, 1).is_clear(CODE));
}

#[test]
fn flush_of_all_primaries_is_one_alert_although_it_spans_two_polls() {
    let (mut timeline, _) = poll_change(&healthy(), &flushed(healthy(), &SHARD, "flushall", 0));

    let checked = timeline.poll(&flushed(healthy(), &ALL, "flushall", 0), 4);

    assert!(checked.finding(CODE).summary().contains("removed 3000 keys from 3 primaries."));
    assert_eq!(checked.0.alerts.iter().filter(|alert| alert.is_due).count(), 1);
    assert_eq!(events(&checked), [1000; 3]);
}

#[test]
fn flush_of_a_cache_is_only_an_event() {
    let evicting = set(healthy(), &ALL, "maxmemory_policy", "allkeys-lru");
    let evicting = set(evicting, &ALL, "evicted_keys", "5000");
    let expiring = |count| set(healthy(), &SHARD, "db0", &format!("keys=1000,expires={count},avg_ttl=9"));

    for (before, fires) in [(evicting, false), (expiring(901), false), (expiring(900), true)] {
        assert_eq!(judge(&before, &flushed(before.clone(), &SHARD, "flushdb", 0)), (vec![1000], fires));
    }
}

#[test]
fn only_a_successful_flush_of_a_primary_with_keys_counts() {
    let empty = with_keys(healthy(), &SHARD, 0);
    let old = flushed(healthy(), &SHARD, "flushall", 1000);
    let mistyped = old.clone().info("m1", "cmdstat_flushall", "calls=2,usec=71,failed_calls=1");

    for (what, before, after) in [
        ("before a bulk load", &empty, flushed(healthy(), &SHARD, "flushall", 500)),
        ("deleted one by one", &old, with_keys(old.clone(), &SHARD, 0)),
        ("syntax error", &old, mistyped),
        ("full sync", &old, with_keys(old.clone(), &["r1"], 0).link("r1", Link::Syncing)),
        ("replica that catches up", &healthy(), flushed(healthy(), &["r1"], "flushall", 0)),
        (
            "reset replica",
            &healthy(),
            flushed(healthy(), &["r1"], "flushall", 0).everywhere("r1", |row| row.primary = None),
        ),
        ("restart", &healthy(), restarted(old.clone(), "m1", 1000)),
        ("drained", &healthy(), flushed(healthy(), &SHARD, "flushall", 0).assign("m2", 0..=5460)),
    ] {
        assert_eq!(judge(before, &after), (vec![], false), "{what}");
    }

    assert!(analyze(&old).unknown(CODE).contains("first poll"));
}

#[test]
fn flush_of_a_primary_that_has_given_away_only_some_slots_counts() {
    let partly_drained = flushed(healthy(), &SHARD, "flushall", 0).assign("m2", 0..=99);

    assert_eq!(judge(&healthy(), &partly_drained), (vec![1000], true));
}

#[test]
fn refill_does_not_hide_a_flush() {
    assert_eq!(judge(&healthy(), &flushed(healthy(), &SHARD, "flushdb", 1200)), (vec![1000], true));
}

#[test]
fn counts_that_are_read_later_find_the_keys_before_the_fall() {
    let (mut timeline, _) = poll_change(&healthy(), &healthy());
    for keys in [2000, 0, 300] {
        assert!(poll_without_counts(&mut timeline, &with_keys(healthy(), &SHARD, keys)).is_clear(CODE));
    }

    let mut replies = timeline.advance(&with_keys(healthy(), &SHARD, 600)).replies();
    let stats =
        replies[0].command_replies.iter_mut().find(|it| it.command == CommandId::CommandStats).unwrap();
    stats.reply = Arc::new(Reply::Bulk(b"# Commandstats\r\ncmdstat_flushall:calls=1,usec=9\r\n".to_vec()));

    assert_eq!(events(&timeline.analyzer.replies(&replies)), [2000]);
}

#[test]
fn reset_of_the_counters_neither_hides_nor_invents_a_flush() {
    let old = flushed(healthy(), &SHARD, "flushall", 1000);
    let reset = set(healthy(), &SHARD, "total_commands_processed", "5");
    assert_eq!(judge(&old, &reset), (vec![], false));

    let again = set(with_keys(old.clone(), &SHARD, 0), &SHARD, "cmdstat_flushall", "calls=1,usec=71");
    assert_eq!(judge(&old, &again), (vec![1000], true));

    let (_, erased) = poll_change(&old, &with_keys(reset, &SHARD, 0));
    assert!(erased.finding(CODE).summary().contains("a probable FLUSHALL or FLUSHDB removed 1000 keys"));
}

#[test]
fn flushdb_removes_only_the_database_that_fell() {
    let with_second =
        |keys| healthy().setting("m1", "cluster-databases", "16").info("m1", "db3", &format!("keys={keys}"));

    // The keys in the second database before and after the flush, the keys in the events, and whether the check fires.
    let cases = [(0, 0, (vec![], false)), (10, 0, (vec![10], false)), (5000, 0, (vec![5000], true))];
    for (keys_before, keys_after, expected) in cases {
        let before = with_second(keys_before);
        let after = flushed(with_second(keys_after), &["m1"], "flushdb", 1000);

        assert_eq!(judge(&before, &after), expected);
    }
}

#[test]
fn flush_during_a_failover_is_one_event_and_no_data_loss() {
    let after = flushed(healthy(), &SHARD, "flushall", 0).promote("r1");
    let (mut timeline, _) = poll_change(&healthy(), &after);

    let checked = timeline.poll(&after, 1);

    assert_eq!(events(&checked), vec![1000]);
    assert_eq!(situation(&checked), "only_backups_have_the_keys");
    assert_eq!(checked.finding(CODE).subject.to_string(), "10.0.0.4:6379");
}

#[test]
fn flush_that_the_successor_never_received_has_removed_nothing() {
    let blocked = flushed(healthy(), &["m1"], "flushall", 0);
    for after in [blocked.clone().promote("r1"), blocked.claims("r1", 0..=5460)] {
        assert!(poll_change(&healthy(), &after).1.findings(CODE).is_empty());
    }

    let (mut timeline, _) = poll_change(&healthy(), &flushed(healthy(), &SHARD, "flushall", 0));
    let refilled = flushed(healthy(), &SHARD, "flushall", 1000).promote("r1");
    assert_eq!(timeline.poll(&refilled, 2).findings(CODE).len(), 1);
}

#[test]
fn flush_after_a_data_loss_is_left_to_that_check() {
    let lost = restarted(with_keys(healthy(), &["r1"], 10), "m1", 10);
    let (mut timeline, _) = poll_change(&healthy(), &lost);

    let checked = timeline.poll(&flushed(lost, &SHARD, "flushall", 0), 1);

    assert_eq!(events(&checked), vec![10]);
    assert_eq!(checked.firing_of(&[CODE, "data_lost"]), vec!["data_lost"]);
}

#[test]
fn data_loss_of_one_shard_excuses_no_flush_of_another() {
    let lost = restarted(with_keys(healthy(), &["r1"], 10), "m1", 10);
    let (mut timeline, _) = poll_change(&healthy(), &lost);

    let checked = timeline.poll(&flushed(lost, &["m2", "r2"], "flushall", 0), 1);

    assert_eq!(checked.findings("data_lost").len(), 1);
    assert_eq!(checked.finding(CODE).subject.to_string(), "10.0.0.2:6379");
}

#[test]
fn flush_while_the_exporter_was_away_is_found_with_its_state() {
    let (mut timeline, _) = poll_change(&healthy(), &healthy());
    timeline.restart(3600);

    let checked = timeline.poll(&flushed(healthy(), &SHARD, "flushall", 40), 1);

    assert_eq!(situation(&checked), "only_backups_have_the_keys");
}

#[test]
fn rdb_file_is_protected_until_it_is_overwritten() {
    let after = flushed(healthy(), &SHARD, "flushdb", 0);

    let (mut timeline, checked) = poll_change(&healthy(), &after);
    assert_eq!(situation(&checked), "rdb_file_may_have_the_keys");

    let stopped = timeline.poll(&after.clone().setting("m1", "save", ""), 1);
    assert!(commands(&stopped, CODE).last().unwrap().ends_with("CONFIG SET save '3600 1 300 100 60 10000'"));

    let saved = |names| set(after.clone(), names, "rdb_changes_since_last_save", "0");
    assert_eq!(evidence(timeline.poll(&saved(&["m1"]), 1).finding(CODE), "may_have_them"), "10.0.0.4:6379");
    assert_eq!(situation(&timeline.poll(&saved(&SHARD), 1)), "only_backups_have_the_keys");
}

#[test]
fn flushall_leaves_the_rdb_file_of_a_node_without_save_points() {
    let before = healthy().setting("r1", "save", "");
    let (_, checked) = poll_change(&before, &flushed(before.clone(), &SHARD, "flushall", 0));

    checked.assert_steps(
        CODE,
        &[
            "Find out whether `10.0.0.1:6379` was flushed on purpose",
            "Copy the RDB file of `10.0.0.4:6379`",
            "Decide whether to restore",
        ],
    );

    let never_saved = before.info("r1", "uptime_in_seconds", "75");
    let (_, checked) = poll_change(&never_saved, &flushed(never_saved.clone(), &SHARD, "flushall", 0));
    assert_eq!(situation(&checked), "only_backups_have_the_keys");
}

#[test]
fn aof_is_cut_at_the_largest_flush_until_it_is_rewritten() {
    let with_aof = |cluster: Cluster, base: &str, current: &str| {
        let cluster = cluster.info("m1", "aof_enabled", "1");
        cluster.info("m1", "aof_base_size", base).info("m1", "aof_current_size", current)
    };

    let after = flushed(healthy(), &SHARD, "flushall", 5);
    let (mut timeline, _) =
        poll_change(&with_aof(healthy(), "500", "900"), &with_aof(after.clone(), "500", "920"));

    let twice = after.info("m1", "cmdstat_flushall", "calls=2,usec=99");
    let checked = timeline.poll(&with_aof(twice.clone(), "500", "940"), 1);

    assert_eq!(events(&checked), vec![1000, 5]);
    assert_eq!(situation(&checked), "aof_has_the_keys");
    assert!(commands(&checked, CODE).iter().any(|command| command.contains("cut-aof FILE --flushes 2")));

    assert_eq!(situation(&timeline.poll(&with_aof(twice, "90", "90"), 1)), "only_backups_have_the_keys");
}

#[test]
fn replica_that_missed_the_flush_is_guarded() {
    let cut_off = healthy().link("r1", Link::Down { seconds: 30 });
    let (_, checked) = poll_change(&cut_off, &flushed(cut_off.clone(), &["m1"], "flushall", 3));
    assert_eq!(situation(&checked), "replica_missed_the_flush");
    assert!(checked.finding(CODE).guards_last_copy);

    let down = failed(healthy(), "r1");
    let (mut timeline, _) = poll_change(&healthy(), &down);
    let checked = timeline.poll(&flushed(down, &["m1"], "flushall", 3), 3);

    assert_eq!(situation(&checked), "silent_replica_may_have_missed_the_flush");
    checked.assert_steps(
        CODE,
        &[
            "Find out whether `10.0.0.1:6379` was flushed on purpose",
            "Copy the data directory of `10.0.0.4:6379`",
            "Decide whether to restore",
        ],
    );
}

#[test]
fn is_not_applicable_without_counts_of_commands() {
    let mut cluster = healthy();
    for name in ALL {
        cluster = cluster.refuse(name, CommandId::CommandStats, "ERR syntax error");
    }

    let (_, checked) = poll_change(&cluster, &cluster);

    assert!(checked.not_applicable(CODE).contains("INFO commandstats"));
}
