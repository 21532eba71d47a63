//! Counters are compared over missed polls, and never over a restart. `CONFIG RESETSTAT` hides no growth after it.

use std::time::Duration;

use crate::checks::polls::{PollSequence, healthy, poll_all};
use common::simulated_cluster::{Cluster, Link, START};

/// The first primary has given so many full syncs.
fn with_syncs(count: u64) -> Cluster {
    healthy().info("m1", "sync_full", &count.to_string())
}

/// The first primary has redirected 2000 commands in each second up to this poll.
fn with_redirects(poll: u64) -> Cluster {
    let count = poll * 10_000;
    let cluster = healthy().info("m1", "errorstat_MOVED", &format!("count={count}"));
    cluster.info("m1", "total_error_replies", &count.to_string())
}

#[test]
fn full_syncs_count_although_their_primary_misses_a_poll_before_each() {
    let polls = (1..=5).flat_map(|count| [with_syncs(count).hang("m1"), with_syncs(count)]);
    let checked = poll_all(&Vec::from_iter(polls));

    let finding = checked.finding("resync_loop");
    assert!(finding.summary().starts_with("4 full syncs"), "{finding:?}");
}

#[test]
fn full_syncs_count_although_the_counters_are_reset_before_each() {
    // The node processes fewer commands after each reset, and the counter of full syncs is 1 in every poll.
    let polls = (0..5)
        .map(|poll| with_syncs(1).info("m1", "total_commands_processed", &(900 - poll * 100).to_string()));
    let checked = poll_all(&Vec::from_iter(polls));

    assert!(checked.finding("resync_loop").summary().starts_with("4 full syncs"));
}

#[test]
fn counter_of_a_new_process_is_not_compared_with_that_of_the_old_one() {
    let restarted = with_syncs(9).info("m1", "run_id", "restarted");
    assert!(poll_all(&[with_syncs(1), restarted.clone(), restarted.clone()]).is_clear("resync_loop"));
    assert!(poll_all(&[with_syncs(1), with_syncs(1).hang("m1"), restarted]).is_clear("resync_loop"));
}

#[test]
fn rate_of_the_last_minute_goes_on_after_a_missed_poll() {
    let mut polls = Vec::from_iter((0..4).map(with_redirects));
    polls.extend([with_redirects(4).hang("m1"), with_redirects(5)]);

    assert!(poll_all(&polls).finding("redirect_storm").summary().starts_with("2000 redirects/s"));
}

#[test]
fn rate_of_the_last_minute_is_unknown_for_one_poll_after_a_reset() {
    let mut polls = Vec::from_iter([7, 8, 9, 1].map(with_redirects));
    assert!(poll_all(&polls).unknown("redirect_storm").contains("has reset its counters"));

    polls.push(with_redirects(2));
    assert!(poll_all(&polls).finding("redirect_storm").summary().starts_with("2000 redirects/s"));
}

#[test]
fn rate_since_the_last_reply_covers_the_missed_polls() {
    let refused = |poll: u64| healthy().info("m1", "errorstat_OOM", &format!("count={}", poll * 500));
    let checked = poll_all(&[refused(1), refused(2).hang("m1"), refused(3)]);

    let finding = checked.finding("commands_refused");
    assert!(finding.summary().contains("100"), "{finding:?}");
}

#[test]
fn errors_before_a_long_silence_are_not_reported_as_new() {
    let refused = |count: u64| healthy().info("m1", "errorstat_OOM", &format!("count={count}"));
    let polls = [vec![refused(0)], vec![refused(0).hang("m1"); 15], vec![refused(50_000)]].concat();

    assert!(poll_all(&polls).unknown("commands_refused").contains("cannot be compared"));
}

/// Unknown polls do not interrupt a hold, so they would join separate short problems.
#[test]
fn resets_and_missed_polls_of_a_node_without_a_problem_make_no_check_unknown() {
    let commands = |count: &str| healthy().info("r2", "total_commands_processed", count);
    let list_unknown = |last_two: [Cluster; 2]| {
        let checked = poll_all(&[vec![commands("900"); 3], last_two.to_vec()].concat());
        let codes = checked.0.problems.check_results().iter().map(|result| result.check.code);
        Vec::from_iter(codes.filter(|code| !checked.unknown(code).is_empty()))
    };

    let usual = list_unknown([commands("900"), commands("900")]);
    assert_eq!(list_unknown([commands("900"), commands("5")]), usual);
    assert_eq!(list_unknown([commands("900").hang("r2"), commands("900")]), usual);
}

#[test]
fn reset_does_not_hide_the_progress_of_a_full_sync() {
    let syncing = |bytes: &str, commands: &str| {
        let cluster = healthy().link("r1", Link::Syncing).info("r1", "master_sync_total_bytes", "9000");
        let cluster = cluster.info("r1", "keyspace_hits", "0").info("r1", "keyspace_misses", "0");
        cluster.info("r1", "master_sync_read_bytes", bytes).info("r1", "total_commands_processed", commands)
    };

    let poll_after_reset = |bytes: [&str; 3]| {
        let mut polls = vec![syncing("500", "895"), syncing("1000", "900")];
        polls.extend([syncing(bytes[0], "5"), syncing(bytes[1], "10"), syncing(bytes[2], "15")]);
        poll_all(&polls)
    };

    assert!(poll_after_reset(["2000", "2000", "2000"]).is_clear("replica_link_down"));
    assert!(!poll_after_reset(["1000", "1000", "1000"]).is_clear("replica_link_down"));
}

#[test]
fn migration_that_is_started_again_is_new_although_another_node_is_silent() {
    let closed = healthy().hide("r3");
    let mut sequence = PollSequence::default();
    let open = closed.clone().open_slot(300, "m1", "m2");
    let mut poll = |minute: u64, cluster| {
        sequence.poll_at(START.plus(Duration::from_secs(60 * minute)), cluster, |_, _| ())
    };

    for (minute, cluster) in [(0, &closed), (1, &open), (4, &open), (5, &closed)] {
        poll(minute, cluster);
    }

    assert!(poll(7, &open).is_clear("migration_slow"));
}

#[test]
fn reply_before_one_missed_poll_is_kept_whatever_the_interval_is() {
    let refused = |count: u64| healthy().info("m1", "errorstat_OOM", &format!("count={count}"));
    let mut sequence = PollSequence::default();
    let mut poll = |minute: u64, cluster| {
        sequence.poll_at(START.plus(Duration::from_secs(60 * minute)), &cluster, |_, _| ())
    };

    poll(0, refused(0));
    poll(5, refused(0).hang("m1"));

    assert!(poll(10, refused(60_000)).finding("commands_refused").summary().contains("100.0/s OOM"));
}
