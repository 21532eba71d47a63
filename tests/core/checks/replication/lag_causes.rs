//! What is named as the cause of a lag, and what the finding expects of it.

use super::stream::{IDLE, LAG, Stream};
use crate::checks::load::workload::Work::{self, Calls, Counter, Cpu, Queued, Waits};
use crate::checks::load::workload::with;
use common::analyzed_replies::samples;
use common::scenario::{CheckedPoll, commands, evidence};

/// Rates at which the replica gets 500 of 800 kB/s.
const TOO_SLOW: [u64; 3] = [800_000, 500_000, 500_000];
/// Rates at which the replica receives all writes, and applies none.
const NOT_APPLIED: [u64; 3] = [400_000, 400_000, 0];

/// The situation, and the summary from the cause on.
fn describe(checked: &CheckedPoll) -> (&str, &str) {
    let finding = checked.finding(LAG);
    (finding.situation, finding.summary().leak().split_once("10.0.0.1:6379. Cause: ").unwrap().1)
}

#[track_caller]
fn assert_cause(checked: &CheckedPoll, situation: &str, beginning: &str) {
    let found = describe(checked);
    assert_eq!(found.0, situation, "{found:?}");
    assert!(found.1.starts_with(beginning), "{found:?}");
}

/// A minute in which a replica with this work falls behind.
fn fall_behind(work: &[Work]) -> CheckedPoll {
    let mut stream = Stream::new();
    stream.work = work.to_vec();
    stream.poll(TOO_SLOW, 12)
}

#[test]
fn slow_link_is_named_with_both_rates_and_the_time_until_it_is_closed() {
    let checked = fall_behind(&IDLE);

    // The soft limit of 67.1 MB is 164 s away, and may be exceeded for 60 s.
    let summary = "the link carries less (500.0 kB/s) than is written (800.0 kB/s, before 1.0 kB/s), and the replica is idle. \
                   The lag grows by 300.0 kB/s. The primary will close the link in about 4 min, because of its output buffer \
                   limit. The alert threshold for the lag is 10.0 MB.";
    assert_eq!(describe(&checked), ("link_is_too_slow", summary));
    checked.assert_steps("replication_lag_critical", &["Slow down the job", "Give the link"]);
}

#[test]
fn link_that_has_become_slow_is_repaired_first() {
    let mut stream = Stream::unobserved();
    stream.poll([800_000; 3], 4);
    stream.poll(TOO_SLOW, 12).assert_steps("replication_lag_critical", &["Give the link"]);
}

#[test]
fn hard_limit_closes_the_link_if_it_comes_first() {
    let mut stream = Stream::unobserved();
    stream.change(|it| it.setting("m1", "client-output-buffer-limit", "normal 0 0 0 slave 30000000 0 0"));
    assert_eq!(evidence(stream.poll(TOO_SLOW, 12).finding(LAG), "link_closes_in"), "40 s");
}

#[test]
fn both_parts_of_the_lag_are_exported() {
    let samples = samples(&Stream::new().poll([3000, 2500, 500], 1).0.into());

    let read = |name| samples.value(name, &[("redis_node", "10.0.0.4:6379")]);
    assert_eq!(read("rediscluster_node_replication_lag_unreceived_bytes"), 2500.0);
    assert_eq!(read("rediscluster_node_replication_lag_unapplied_bytes"), 10_000.0);
}

#[test]
fn pause_is_named_whether_the_server_reports_it_or_not() {
    let reported = [("paused_actions", "write"), ("paused_reason", "client_pause")];
    for fields in [&reported[..], &[("blocked_clients", "1")]] {
        let mut stream = Stream::new();
        for (field, value) in fields {
            stream.report(field, value);
        }

        let checked = stream.poll(NOT_APPLIED, 12);

        let summary = "it is paused by CLIENT PAUSE, and has received 24.0 MB that it does not apply. The lag grows by \
                       400.0 kB/s. The link stays up, and the writes fill the memory of the replica. The alert threshold \
                       for the lag is 10.0 MB.";
        assert_eq!(describe(&checked), ("replica_is_paused", summary));

        let advice = commands(&checked, "replication_lag_critical");
        assert_eq!(advice.len(), 1, "{advice:?}");
        assert!(advice[0].contains("-h 10.0.0.4 -p 6379 CLIENT UNPAUSE"), "{advice:?}");
    }
}

#[test]
fn large_write_is_no_pause() {
    for (blocked, situation) in [("0", "large_write"), ("1", "pause_or_large_write")] {
        let mut stream = Stream::new();
        stream.offsets[0] += 45_000_000;
        let checked = stream.report("blocked_clients", blocked).poll([0, 500_000, 0], 10);
        assert_eq!(describe(&checked).0, situation);
    }
}

#[test]
fn large_write_has_the_time_until_it_has_arrived() {
    let mut stream = Stream::new();
    stream.offsets[0] += 45_000_000;

    let beginning = "one large write is still arriving (25.0 MB so far at 500.0 kB/s). What has not arrived shrinks by \
                     500.0 kB/s, and is gone in about 40 s.";
    assert_cause(&stream.poll([0, 500_000, 0], 10), "large_write", beginning);
}

#[test]
fn burst_that_has_ended_needs_only_time() {
    let mut stream = Stream::new();
    stream.poll([10_000_000, 500_000, 500_000], 1);

    let beginning =
        "it catches up after a burst of writes, as fast as the link carries (500.0 kB/s). The lag shrinks by";
    assert_cause(&stream.poll([1000, 500_000, 500_000], 8), "replica_catches_up", beginning);
}

#[test]
fn stalled_link_is_named_with_its_timeout() {
    let mut stream = Stream::unobserved();
    stream.change(|it| it.setting("r1", "repl-timeout", "60")).poll([1000; 3], 4);

    let checked = stream.report("master_last_io_seconds_ago", "45").poll([1000, 0, 0], 9);
    assert_cause(&checked, "link_is_stalled", "the link is stalled, and nothing has arrived for 45 s");
    assert!(describe(&checked).1.contains("The link will time out in about 15 s."));
}

#[test]
fn busy_replica_is_named_with_its_work() {
    let keys = fall_behind(&[Calls("keys", 4.0, 0.95), Cpu(0.99)]);
    assert_cause(&keys, "calls_are_slow", "it is busy, and KEYS takes 95 % of its time");
    keys.assert_steps("replication_lag_critical", &["Find the client", "Change the application"]);

    let reads = fall_behind(&[Calls("hgetall", 5000.0, 0.8), Cpu(0.99)]);
    assert_cause(&reads, "replica_is_busy", "it is busy, and HGETALL takes");

    let writes = fall_behind(&[Calls("zunionstore", 40.0, 0.95), Cpu(0.99)]);
    assert_cause(&writes, "writes_are_too_heavy", "it is busy applying the writes, and ZUNIONSTORE takes");
}

#[test]
fn replica_that_waits_has_one_cause_only_if_the_server_shows_it() {
    let waiting = [Cpu(0.05), Waits(0.9)];
    let causes = "its thread runs only 5 % of the time, and waits for a disk, a processor or swap";
    assert_cause(&fall_behind(&waiting), "thread_waits", causes);

    let disk = fall_behind(&with(&waiting, &[Counter("aof_delayed_fsync", 0.2)]));
    assert_cause(&disk, "disk_is_slow", "its disk is slow");

    let mut stream = Stream::new();
    stream.report("mem_fragmentation_ratio", "0.30");
    stream.work = waiting.to_vec();
    assert_cause(&stream.poll(TOO_SLOW, 12), "thread_waits", causes);
}

#[test]
fn link_is_not_blamed_unless_the_replica_is_idle_and_replies_quickly() {
    for work in [&with(&IDLE, &[Queued(120)])[..], &[Cpu(0.65)]] {
        let checked = fall_behind(work);
        assert_cause(&checked, "slow_replica", "either the link is too slow, or the replica is held up");
        assert!(commands(&checked, LAG)[0].starts_with("ss "));
    }
}

#[test]
fn link_is_not_blamed_if_a_server_before_7_2_may_wait_for_its_aof() {
    for (aof, millis, situation) in
        [("1", 30, "slow_replica"), ("1", 2, "link_is_too_slow"), ("0", 30, "link_is_too_slow")]
    {
        let mut stream = Stream::unobserved();
        stream.report("eventloop_duration_sum", "").report("aof_enabled", aof);
        stream.work = vec![Counter("used_cpu_user_main_thread", 0.02), Queued(millis)];

        assert_eq!(describe(&stream.poll(TOO_SLOW, 12)).0, situation);
    }
}

#[test]
fn replica_without_a_reply_is_told_apart_by_its_acknowledgements() {
    let line = |age| format!("ip=10.0.0.4,port=6379,state=online,offset=1020000,lag={age}");
    let mut stream = Stream::new();

    let paused = stream.change(|it| it.hang("r1").info("m1", "slave0", &line(0))).poll(NOT_APPLIED, 8);
    assert_cause(&paused, "replica_is_paused_for_all", "it is probably paused by CLIENT PAUSE ALL");

    let stopped = stream.change(|it| it.info("m1", "slave0", &line(9))).poll(NOT_APPLIED, 1);
    assert_cause(&stopped, "replica_does_not_reply", "its process is stopped or blocked");

    let script = stream.change(|it| it.busy("r1")).poll(NOT_APPLIED, 1);
    assert_cause(&script, "script_blocks_replica", "a script blocks it");
}
