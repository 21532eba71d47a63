//! Risky settings, and the better values.

use crate::checks::check_groups::SETUP_CHECKS;
use crate::checks::polls::{PollSequence, healthy, on_all, poll_twice};
use crate::common::scenario::evidence;
use crate::common::simulated_cluster::Cluster;

#[test]
fn risky_settings_are_reported_with_a_better_value() {
    let fires = |cluster: Cluster, setting: &str| {
        let checked = poll_twice(&cluster, &cluster);
        let finding = checked.finding("config_risky");
        assert!(finding.summary.contains(setting), "{}", finding.summary);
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
    let quiet = (0..6).map(|n| watch.poll(&written(1_000_000 + n * 50_000)).is_clear_so_far("config_risky"));
    assert!(quiet.collect::<Vec<_>>().iter().all(|clear| *clear));
    let mut watch = PollSequence::default();
    let last = (0..6).map(|n| watch.poll(&written(1_000_000 + n * 500_000))).last().unwrap();
    assert_eq!(last.firing_of(&SETUP_CHECKS), ["config_risky"]);
    let finding = last.finding("config_risky");
    assert!(
        finding
            .summary
            .contains("repl-backlog-size on 10.0.0.1:6379 (1.0 MB hold less than 60 s of writes, 6.0 MB)")
    );
}
