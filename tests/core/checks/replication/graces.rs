//! A replica that syncs or catches up is no finding only while it makes progress, will soon be done, and has no readers.

use std::ops::Range;

use super::stream::{IDLE, LAG, Stream};
use crate::checks::load::workload::Work::{self, Calls, Counter};
use crate::checks::load::workload::with;
use crate::checks::polls::{healthy, poll_twice};
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link};

const LINK: &str = "replica_link_down";
const READS: [Work; 2] = [Calls("get", 20.0, 0.001), Counter("keyspace_hits", 20.0)];

/// Polls for the time in which a finding appears, and for its hold.
const LONG_ENOUGH: u64 = 40;

/// Puts a cluster into one phase of a full sync, with so many thousandths of that phase done.
type Phase = fn(Cluster, u64) -> Cluster;

const PHASES: [(&str, Phase); 4] =
    [("save", save), ("file", send_file), ("diskless", send_without_file), ("load", load)];

fn save(cluster: Cluster, done: u64) -> Cluster {
    let keys = (1 + done * 2000).to_string();
    cluster.info("m1", "rdb_bgsave_in_progress", "1").info("m1", "current_save_keys_total", "2000000").info(
        "m1",
        "current_save_keys_processed",
        &keys,
    )
}

fn receive(cluster: Cluster, done: u64) -> Cluster {
    let bytes = (1 + done * 50_000).to_string();
    cluster.info("m1", "slave0", "ip=10.0.0.4,port=6379,state=send_bulk,offset=0,lag=0").info(
        "r1",
        "master_sync_read_bytes",
        &bytes,
    )
}

fn send_file(cluster: Cluster, done: u64) -> Cluster {
    receive(cluster, done).info("r1", "master_sync_total_bytes", "50000000")
}

fn send_without_file(cluster: Cluster, done: u64) -> Cluster {
    receive(save(cluster, done), done).info("r1", "master_sync_total_bytes", "0")
}

fn load(cluster: Cluster, done: u64) -> Cluster {
    let bytes = (1 + done * 50_000).to_string();
    send_file(cluster, 1000).info("r1", "loading", "1").info("r1", "loading_total_bytes", "50000000").info(
        "r1",
        "loading_loaded_bytes",
        &bytes,
    )
}

/// A shard whose replica has just asked for a full sync.
fn start_sync() -> Stream {
    let mut stream = Stream::new();
    stream.change(|it| it.link("r1", Link::Syncing).info("m1", "used_memory", "100000000"));
    stream
}

/// Polls once for each number in the range. The child of the primary gets older in each poll.
fn poll_sync(
    stream: &mut Stream,
    polls: Range<u64>,
    change: impl Fn(Cluster, u64) -> Cluster,
) -> Vec<CheckedPoll> {
    let mut results = Vec::new();
    for poll in polls {
        let age = (5 * poll).to_string();
        stream.change(|it| change(it, poll).info("m1", "rdb_current_bgsave_time_sec", &age));
        results.push(stream.poll([1000, 0, 0], 1));
    }
    results
}

fn poll_until_due(stream: &mut Stream, change: impl Fn(Cluster, u64) -> Cluster) -> CheckedPoll {
    let last = poll_sync(stream, 0..LONG_ENOUGH, change).pop().unwrap();
    assert_eq!(last.is_due(LINK), Some(true));
    last
}

#[test]
fn full_sync_that_will_end_soon_is_quiet_in_every_phase() {
    for (name, phase) in PHASES {
        let polls = poll_sync(&mut start_sync(), 0..16, |it, poll| phase(it, 5 * poll));

        assert!(polls[1..].iter().all(|poll| poll.is_clear(LINK)), "{name}");
    }
}

#[test]
fn new_replica_may_be_in_its_full_sync_when_it_is_first_seen() {
    let saving = save(healthy().join_replica("x1", "m1").link("x1", Link::Syncing), 0);

    assert!(poll_twice(&healthy(), &saving).is_clear(LINK));
    assert_eq!(poll_twice(&saving, &saving).findings(LINK).len(), 1, "the child may have hung for long");
}

#[test]
fn child_that_only_gets_older_is_a_hung_sync() {
    let checked = poll_until_due(&mut start_sync(), |it, _| save(it, 0));

    let summary = &checked.finding(LINK).summary();
    assert!(summary.contains("has reported no progress for 3 min"), "{summary}");
    checked.assert_steps(LINK, &["Find the child process of `10.0.0.1:6379`", "End that child"]);
}

#[test]
fn hung_child_is_one_problem_after_the_limit_for_saves() {
    let mut stream = start_sync();
    poll_sync(&mut stream, 0..1, |it, _| save(it, 0));

    let polls = poll_sync(&mut stream, 400..416, |it, _| it);

    assert_eq!(polls[15].firing_of(&[LINK, "persistence_failing"]), [LINK]);
}

#[test]
fn full_sync_that_stops_is_reported_in_every_phase() {
    for (name, phase) in PHASES {
        let polls = poll_sync(&mut start_sync(), 0..20, |it, poll| phase(it, 5 * poll.min(4)));

        assert!(polls[4].is_clear(LINK), "{name}");
        assert_eq!(polls[19].findings(LINK).len(), 1, "{name}");
    }
}

#[test]
fn full_sync_that_needs_more_than_an_hour_is_reported_in_every_phase() {
    for (name, phase) in PHASES {
        let polls = poll_sync(&mut start_sync(), 0..8, phase);

        let summary = &polls[7].finding(LINK).summary();
        assert!(
            summary.contains("At the present rate, this phase takes about 83 min more."),
            "{name}: {summary}"
        );
        polls[7].assert_steps(LINK, &["Find out what slows", "Let the sync finish"]);
    }
}

#[test]
fn replica_with_readers_is_reported_during_a_full_sync_that_makes_progress() {
    let mut stream = start_sync();
    stream.work = with(&IDLE, &READS);

    let checked = poll_until_due(&mut stream, |it, poll| send_file(it, 10 * poll));

    let summary = &checked.finding(LINK).summary();
    assert!(summary.ends_with("Clients read from this replica, and get old values."), "{summary}");
    checked.assert_steps(LINK, &["Send the reads", "Find out what slows", "Let the sync finish"]);
}

#[test]
fn requests_from_before_a_failover_are_no_readers_of_the_old_primary() {
    let mut stream = Stream::new();
    stream.change(|it| it.promote("r1"));
    stream.work = with(&IDLE, &READS);
    stream.poll([0, 0, 0], 20);

    stream.work = with(&IDLE, &[]);
    stream.change(|it| it.promote("m1").link("r1", Link::Syncing).info("m1", "used_memory", "100000000"));
    let polls = poll_sync(&mut stream, 0..20, |it, poll| send_file(it, 10 * poll));

    for checked in polls {
        assert_eq!(checked.findings(LINK), []);
    }
}

#[test]
fn child_that_writes_large_keys_may_report_rarely() {
    let save_large_keys = |cluster, _| {
        save(cluster, 0).info("m1", "current_save_keys_total", "500").info("m1", "used_memory", "300000000")
    };

    let polls = poll_sync(&mut start_sync(), 0..34, save_large_keys);

    assert!(polls[..30].iter().all(|poll| poll.is_clear(LINK)));
    assert_eq!(polls[33].finding(LINK).situation, "sync_hangs");
}

#[test]
fn child_without_a_counter_gets_the_time_that_its_dataset_needs() {
    let save_silently = |cluster, _| {
        save(cluster, 0).info("m1", "current_save_keys_processed", "?").info("m1", "used_memory", "300000000")
    };

    let polls = poll_sync(&mut start_sync(), 0..34, save_silently);

    assert!(polls[..30].iter().all(|poll| poll.is_clear(LINK)));
    polls[33].assert_steps(LINK, &["Find out what slows", "Let the sync finish"]);
}

/// A replica whose link is back after 100 seconds, in which 200 kB were written.
fn reconnect() -> Stream {
    let mut stream = Stream::new();
    stream.change(|it| it.link("r1", Link::Down { seconds: 9 })).poll([2000, 0, 0], 20);
    stream.change(|it| it.link("r1", Link::Up));
    stream
}

#[test]
fn replica_that_needs_a_quarter_of_an_hour_to_catch_up_lags() {
    let checked = reconnect().poll([2000, 2200, 2200], 22);

    assert_eq!(checked.is_due(LAG), Some(true));
    let summary = &checked.finding(LAG).summary();
    assert!(summary.contains("is gone in about 15 min"), "{summary}");
}

#[test]
fn replica_with_readers_lags_although_it_catches_up_soon() {
    let mut stream = reconnect();
    stream.work = with(&IDLE, &READS);

    let checked = stream.poll([2000, 3000, 3000], 22);

    assert_eq!(checked.is_due(LAG), Some(true));
    let summary = &checked.finding(LAG).summary();
    assert!(summary.contains("Clients read from this replica, and get old values."), "{summary}");
}
