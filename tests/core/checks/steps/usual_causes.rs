//! The steps name the usual cause of a failure that has several causes.

use crate::checks::polls::{healthy, on_all, with_full_syncs};
use crate::checks::timeline::{Timeline, failed};
use common::scenario::{CheckedPoll, analyze};
use common::simulated_cluster::Link;

#[track_caller]
fn assert_begins_with_the_fork(checked: &CheckedPoll, code: &str) {
    let steps = checked.shown_steps(code);

    assert!(steps[0].starts_with("Read the end of the log of `10.0.0.1:6379`"), "{steps:#?}");
    assert_eq!(checked.shown_commands(code)[0], "sysctl -w vm.overcommit_memory=1");
}

#[test]
fn failed_save_or_rewrite_may_be_a_refused_fork() {
    for status in ["rdb_last_bgsave_status", "aof_last_bgrewrite_status"] {
        let failing = healthy().info("m1", "aof_enabled", "1").info("m1", status, "err");

        assert_begins_with_the_fork(&analyze(&failing), "persistence_failing");
    }
}

#[test]
fn writes_that_are_refused_after_a_failed_save_may_be_a_refused_fork() {
    let failing = healthy().info("m1", "rdb_last_bgsave_status", "err");
    let mut timeline = Timeline::new();
    timeline.poll(&failing, 1);

    let checked = timeline.poll(&failing.info("m1", "errorstat_MISCONF", "count=50"), 1);

    assert_begins_with_the_fork(&checked, "commands_refused");
    assert!(checked.finding("commands_refused").details.contains("It refuses writes"));
}

#[test]
fn failed_write_to_the_aof_is_no_refused_fork() {
    let failing = healthy().info("m1", "aof_enabled", "1").info("m1", "aof_last_write_status", "err");

    let steps = analyze(&failing).shown_steps("persistence_failing");

    assert!(steps[0].starts_with("Give the data directory"), "{steps:#?}");
}

#[test]
fn full_syncs_that_never_complete_may_be_refused_forks() {
    let mut timeline = Timeline::new();
    let mut polls = Vec::new();
    for cluster in with_full_syncs(&[0, 2, 4, 6]) {
        polls.push(timeline.poll(&cluster.link("r1", Link::NeverUp), 1));
    }

    assert_begins_with_the_fork(&polls[3], "resync_loop");
}

#[test]
fn lost_shard_turns_full_coverage_off_whether_or_not_reads_are_allowed() {
    for allows_reads in ["no", "yes"] {
        let cluster = on_all(healthy(), |cluster, name| {
            cluster.setting(name, "cluster-allow-reads-when-down", allows_reads)
        });
        let mut timeline = Timeline::new();
        timeline.poll(&cluster, 2);

        let checked = timeline.poll(&failed(failed(cluster, "m1"), "r1"), 3);

        let steps = checked.shown_steps("slots_uncovered");
        assert!(steps[0].starts_with("Set `cluster-require-full-coverage` to `no`"), "{steps:#?}");
        let details = &checked.finding("slots_uncovered").details;
        assert_eq!(details.contains("Other shards refuse writes"), allows_reads == "yes", "{details}");
    }
}
