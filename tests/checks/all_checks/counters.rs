//! Counters are compared over missed polls, and never over a restart. `CONFIG RESETSTAT` hides no growth after it.

use crate::checks::polls::{healthy, poll_all};
use crate::common::simulated_cluster::Cluster;

/// The first primary has given so many full syncs.
fn with_syncs(count: u64) -> Cluster {
    healthy().info("m1", "sync_full", &count.to_string())
}

/// The first primary has redirected 2000 commands in each second up to this poll.
fn with_redirects(poll: u64) -> Cluster {
    let count = poll * 10_000;
    healthy().info("m1", "errorstat_MOVED", &format!("count={count}")).info(
        "m1",
        "total_error_replies",
        &count.to_string(),
    )
}

#[test]
fn full_syncs_count_although_their_primary_misses_a_poll_before_each() {
    let polls = (1..=5).flat_map(|count| [with_syncs(count).hang("m1"), with_syncs(count)]);
    let checked = poll_all(&Vec::from_iter(polls));
    assert!(
        checked.finding("resync_loop").summary.starts_with("4 full syncs"),
        "{:?}",
        checked.finding("resync_loop")
    );
}

#[test]
fn full_syncs_count_although_the_counters_are_reset_before_each() {
    // The node processes fewer commands after each reset, and the counter of full syncs is 1 in every poll.
    let polls = (0..5)
        .map(|poll| with_syncs(1).info("m1", "total_commands_processed", &(900 - poll * 100).to_string()));
    assert!(poll_all(&Vec::from_iter(polls)).finding("resync_loop").summary.starts_with("4 full syncs"));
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
    assert!(poll_all(&polls).finding("redirect_storm").summary.starts_with("2000 redirects/s"));
}

#[test]
fn rate_of_the_last_minute_is_unknown_for_one_poll_after_a_reset() {
    let mut polls = Vec::from_iter([7, 8, 9, 1].map(with_redirects));
    assert!(poll_all(&polls).unknown("redirect_storm").contains("not observed for long enough"));
    polls.push(with_redirects(2));
    assert!(poll_all(&polls).finding("redirect_storm").summary.starts_with("2000 redirects/s"));
}

#[test]
fn rate_since_the_last_reply_covers_the_missed_polls() {
    let refused = |poll: u64| healthy().info("m1", "errorstat_OOM", &format!("count={}", poll * 500));
    let checked = poll_all(&[refused(1), refused(2).hang("m1"), refused(3)]);
    assert!(
        checked.finding("commands_refused").summary.contains("100"),
        "{:?}",
        checked.finding("commands_refused")
    );
}

#[test]
fn errors_before_a_long_silence_are_not_reported_as_new() {
    let refused = |count: u64| healthy().info("m1", "errorstat_OOM", &format!("count={count}"));
    let polls = [vec![refused(0)], vec![refused(0).hang("m1"); 15], vec![refused(50_000)]].concat();
    assert!(poll_all(&polls).unknown("commands_refused").contains("cannot be compared"));
}
