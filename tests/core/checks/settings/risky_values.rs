//! Risky settings, and the better values.

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{PollSequence, healthy, on_all, poll_twice};
use common::scenario::{CheckedPoll, commands, evidence};
use common::simulated_cluster::Cluster;

#[test]
fn risky_settings_are_reported_with_a_better_value() {
    let fires = |cluster: Cluster, setting: &str| {
        let checked = poll_twice(&cluster, &cluster);
        let finding = checked.finding("config_risky");
        assert!(finding.summary().contains(setting), "{}", finding.summary());
        assert!(evidence(finding, "settings").contains("costs"), "{finding:?}");
    };
    let all = |setting: &'static str, value: &'static str| {
        on_all(healthy(), |cluster, name| cluster.setting(name, setting, value))
    };

    fires(all("cluster-node-timeout", "1000"), "cluster-node-timeout");
    fires(all("cluster-node-timeout", "90000"), "cluster-node-timeout");

    let small_buffer = all("client-output-buffer-limit", "normal 0 0 0 slave 100000 0 0 pubsub 0 0 0");
    let redis62 = |cluster| on_all(cluster, |c, name| c.info(name, "mem_total_replication_buffers", ""));
    fires(redis62(small_buffer.clone()), "client-output-buffer-limit");
    fires(all("maxmemory", "0").info("m1", "used_memory_rss", "20000000000"), "maxmemory");

    for quiet in [
        all("maxmemory", "0"),
        all("cluster-node-timeout", "2000"),
        all("cluster-require-full-coverage", "no"),
        all("client-output-buffer-limit", "normal 0 0 0 slave 0 0 0 pubsub 0 0 0"),
        small_buffer,
    ] {
        assert!(poll_twice(&quiet, &quiet).is_clear_so_far("config_risky"));
    }
}

#[test]
fn backlog_smaller_than_recent_writes_is_reported() {
    let written = |offset: u64| healthy().offset("m1", offset).offset("r1", offset);

    let mut watch = PollSequence::default();
    for poll in 0..6 {
        assert!(watch.poll(&written(1_000_000 + poll * 50_000)).is_clear_so_far("config_risky"));
    }

    let mut watch = PollSequence::default();
    for poll in 0..5 {
        watch.poll(&written(1_000_000 + poll * 500_000));
    }
    let last = watch.poll(&written(1_000_000 + 5 * 500_000));

    assert_eq!(last.firing_of(&SETUP_CHECKS), ["config_risky"]);
    let finding = last.finding("config_risky");
    assert!(
        finding.summary().contains(
            "10.0.0.1:6379: repl-backlog-size. Risk: 1.0 MB hold less than 60 s of writes, 6.0 MB."
        )
    );
}

/// Polls a shard with so many bytes of data and a backlog of 256 MiB, to which 14 MB/s are written.
fn poll_written_shard(dataset: u64, change: impl Fn(Cluster, u64) -> Cluster) -> CheckedPoll {
    let mut watch = PollSequence::default();
    watch.analyzer.setup.limits.ignored_risky_settings = vec!["repl-backlog-size".to_owned()];

    let mut last = None;
    for poll in 0..25 {
        let mut cluster = healthy();
        for name in ["m1", "r1"] {
            cluster = cluster
                .offset(name, poll * 70_000_000)
                .setting(name, "repl-backlog-size", "268435456")
                .setting(name, "maxmemory", "9000000000")
                .info(name, "maxmemory", "9000000000")
                .info(name, "used_memory", &(dataset + 270_000_000).to_string())
                .info(name, "used_memory_dataset", &dataset.to_string());
        }
        last = Some(watch.poll(&change(cluster, poll)));
    }
    last.unwrap()
}

#[test]
fn output_buffer_must_hold_the_writes_of_a_full_sync_of_this_dataset() {
    assert!(poll_written_shard(25_000_000, |cluster, _| cluster).is_clear("config_risky"));

    let large = poll_written_shard(2_000_000_000, |cluster, _| cluster);
    let summary = &large.finding("config_risky").summary();
    assert!(summary.contains("disconnected at 268.4 MB, but a full sync of about 40"), "{summary}");

    let commands = commands(&large, "config_risky").join("\n");
    assert!(commands.contains("client-output-buffer-limit"), "{commands}");
    assert!(!commands.contains("maxmemory"), "{commands}");
    assert!(!commands.contains("repl-backlog-size"), "{commands}");

    let slow = poll_written_shard(25_000_000, |it, _| it.info("m1", "rdb_last_bgsave_time_sec", "30"));
    assert!(slow.finding("config_risky").summary().contains("a full sync of about 30"));
}

#[test]
fn output_buffer_that_has_overflowed_is_reported_whatever_the_dataset_is() {
    let checked = poll_written_shard(25_000_000, |cluster, poll| {
        let count = u64::from(poll >= 3).to_string();
        let cluster = cluster.info("m1", "sync_full", &count);
        cluster.info("m1", "client_output_buffer_limit_disconnections", &count)
    });

    assert!(checked.finding("config_risky").summary().contains("client-output-buffer-limit"));
    assert_eq!(checked.finding("resync_loop").situation, "buffers_too_small");
}
