//! Steps do not ask for what is already so, and say what to do instead.

use std::time::Duration;

use common::scenario::{Analyzer, CheckedPoll, analyze, analyze_second, commands, steps};
use common::simulated_cluster::Cluster;

const POLL: Duration = Duration::from_secs(5);

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

/// The commands that change a setting, without the port.
fn list_changes(checked: &CheckedPoll, code: &str) -> Vec<String> {
    let changes = commands(checked, code).into_iter().filter(|line| line.contains("CONFIG SET"));
    changes
        .map(|line| {
            line.replace("timeout 10 ", "").replace("redis-cli -h ", "").replace(" -p 6379 CONFIG SET", "")
        })
        .collect()
}

fn has_step(checked: &CheckedPoll, code: &str, words: &str) -> bool {
    steps(checked, code).iter().any(|step| step.text.contains(words))
}

fn fragmented() -> Cluster {
    let cluster = healthy().info("m1", "mem_fragmentation_ratio", "2.50");
    let cluster = cluster.info("m1", "mem_fragmentation_bytes", "300000000");
    cluster.info("m1", "allocator_frag_bytes", "280000000").info("m1", "allocator_allocated", "200000000")
}

#[test]
fn defragmentation_is_turned_on_and_off_only_where_it_is_off() {
    const CODE: &str = "fragmentation_high";
    let on_and_off =
        ["10.0.0.1 activedefrag yes", "timeout 5 10.0.0.1 -p 6379 -e CONFIG SET activedefrag no"];
    assert_eq!(list_changes(&analyze(&fragmented()), CODE), on_and_off);

    let running = analyze(&fragmented().info("m1", "active_defrag_running", "5"));
    assert!(list_changes(&running, CODE).is_empty());
    assert!(has_step(&running, CODE, "already runs"));

    let on = fragmented().setting("m1", "activedefrag", "yes");
    assert_eq!(analyze(&on).finding(CODE).situation, "needs_restart");

    // The setting, its high value, and the value that the step sets.
    for (threshold, high, lowered) in [
        ("active-defrag-ignore-bytes", "1073741824", "33554432"),
        ("active-defrag-threshold-lower", "500", "10"),
    ] {
        let checked = analyze(&on.clone().setting("m1", threshold, high));
        assert_eq!(list_changes(&checked, CODE), [format!("10.0.0.1 {threshold} {lowered}")]);
    }
}

#[test]
fn node_that_has_the_new_value_gets_no_command() {
    let near = healthy().info("m1", "connected_clients", "9000").info("r1", "maxclients", "20000");
    assert_eq!(list_changes(&analyze(&near), "clients_near_limit"), ["10.0.0.1 maxclients 20000"]);
}

#[test]
fn change_that_info_shows_is_not_repeated_until_the_settings_are_read_again() {
    let checked = analyze(&healthy().setting("m2", "maxmemory-policy", "allkeys-lru"));
    assert!(list_changes(&checked, "config_drift").is_empty());
    assert!(has_step(&checked, "config_drift", "shows the right value already"));
}

#[test]
fn limit_of_bus_links_is_neither_set_again_nor_raised() {
    const CODE: &str = "memory_exhaustion";
    let full = healthy().info("m1", "used_memory", "950000000").info("m1", "mem_cluster_links", "400000000");

    for limit in ["20000000", "5000000"] {
        let mut limited = full.clone();
        for name in ["m1", "r1"] {
            limited = limited.setting(name, "cluster-link-sendbuf-limit", limit);
        }

        let checked = analyze(&limited);

        assert!(list_changes(&checked, CODE).is_empty());
        assert!(has_step(&checked, CODE, "already"));
    }
}

#[test]
fn smallest_backlog_is_not_lowered() {
    let full =
        healthy().info("m1", "used_memory", "950000000").info("m1", "mem_replication_backlog", "400000000");
    assert_eq!(analyze(&full).finding("memory_exhaustion").situation, "replica_buffers");
}

fn with_backlog(mut cluster: Cluster, bytes: u64) -> Cluster {
    let size = bytes.to_string();
    for name in ["m1", "r1"] {
        cluster = cluster.setting(name, "repl-backlog-size", &size).info(name, "repl_backlog_size", &size);
    }
    cluster
}

/// The situation of a check after twelve polls of this cluster.
fn find_situation(code: &str, cluster: impl Fn(u64) -> Cluster) -> &'static str {
    let mut analyzer = Analyzer::new();
    let mut last = None;
    for n in 1..=12 {
        last = Some(analyzer.poll(&cluster(n).later(POLL * n as u32)));
    }

    last.unwrap().finding(code).situation
}

/// The nth poll of a replica that catches up with 1 MB/s, from this lag.
fn catching_up(lag: u64, n: u64) -> Cluster {
    healthy().offset("m1", 1_000_000 + lag).offset("r1", 1_000_000 + n * 5_000_000)
}

#[test]
fn buffers_are_enlarged_once_and_only_for_a_replica_that_catches_up() {
    const CODE: &str = "replication_lag_critical";
    let lagging = |n| catching_up(150_000_000, n);
    assert_eq!(find_situation(CODE, lagging), "buffers_too_small");

    let enlarged = |n| if n < 5 { lagging(n) } else { with_backlog(lagging(n), 20_000_000) };
    assert_eq!(find_situation(CODE, enlarged), "replica_catches_up");

    let within_buffer = |n| catching_up(100_000_000, n);
    assert_eq!(find_situation(CODE, within_buffer), "replica_catches_up", "the buffer holds it");

    let growing = |n| catching_up(100_000_000 + n * 8_000_000, n);
    assert_eq!(find_situation(CODE, growing), "link_is_too_slow");
}

#[test]
fn buffers_are_enlarged_once_for_repeated_full_syncs() {
    let cut_off = |n: u64| {
        let count = n.min(4).to_string();
        let cluster = healthy().info("m1", "sync_full", &count);
        cluster.info("m1", "client_output_buffer_limit_disconnections", &count)
    };
    assert_eq!(find_situation("resync_loop", cut_off), "buffers_too_small");

    let larger = "normal 0 0 0 slave 536870912 536870912 60 pubsub 33554432 8388608 60";
    let enlarged =
        |n| if n < 6 { cut_off(n) } else { cut_off(n).setting("m1", "client-output-buffer-limit", larger) };
    assert_eq!(find_situation("resync_loop", enlarged), "buffers_were_enlarged");
}

#[test]
fn larger_soft_limit_does_not_lower_the_hard_limit() {
    let checked = analyze_second(&catching_up(80_000_000, 0), &catching_up(80_000_000, 1).later(POLL));

    let changes = list_changes(&checked, "replication_lag_critical");
    let limit = changes.iter().find(|line| line.contains("client-output-buffer-limit")).unwrap();
    assert!(limit.contains("'replica 268435456 2"), "{limit}");
}

#[test]
fn no_step_runs_monitor() {
    let mut judged_commands = 0;
    for check in rce_diagnosis::checks::CHECKS {
        for command in check.runbook.lines().filter(|line| line.starts_with("   $ ")) {
            assert!(!command.contains("MONITOR"), "{}", check.code);
            judged_commands += 1;
        }
    }

    assert!(judged_commands > 0);
}
