//! Steps that change settings have values that fit: buffers that do not push out keys, and memory that the hosts have.

use common::scenario::{self, Analyzer, CheckedPoll, analyze, analyze_second, steps};
use common::simulated_cluster::{Cluster, Link};
use rce_analysis::poll_result::PollResult;
use rce_diagnosis::advice::find_steps;
use std::time::Duration;

const POLL: Duration = Duration::from_secs(5);

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

/// The commands for the one finding of a check, without the address of the node.
fn commands(checked: &CheckedPoll, code: &str) -> Vec<String> {
    let without_address = |line: String| match line.split_once(" -p 6379 ") {
        Some((start, command)) => format!("{} {command}", start.replace("redis-cli -h 10.0.0.", "")),
        None => line,
    };
    scenario::commands(checked, code).into_iter().map(without_address).collect()
}

/// The result after some polls in which the first shard is written this many bytes per second.
fn written(cluster: &Cluster, bytes_per_second: u64) -> CheckedPoll {
    let mut watch = Analyzer::new();
    let poll = |n: u64| {
        let offset = 1_000_000 + n * bytes_per_second * POLL.as_secs();
        cluster.clone().offset("m1", offset).offset("r1", offset).later(POLL * n as u32)
    };

    for n in 0..5 {
        watch.poll(&poll(n));
    }
    watch.poll(&poll(5))
}

#[test]
fn larger_backlog_is_recommended_for_the_whole_shard() {
    assert_eq!(
        commands(&written(&healthy(), 100_000), "config_risky"),
        [
            "4 CONFIG SET repl-backlog-size 12582912",
            "1 CONFIG SET repl-backlog-size 12582912",
            "1 CONFIG REWRITE",
            "4 CONFIG REWRITE",
        ]
    );
}

#[test]
fn backlog_counts_towards_maxmemory() {
    let mut full = healthy();
    for name in ["m1", "r1"] {
        full = full.setting(name, "maxmemory", "210000000").info(name, "maxmemory", "210000000");
    }
    let full = full.info("m1", "maxmemory_policy", "allkeys-lru");

    let commands = commands(&written(&full, 100_000), "config_risky");

    assert_eq!(
        commands[..2],
        ["4 CONFIG SET maxmemory 222298112", "4 CONFIG SET repl-backlog-size 12582912"],
        "{commands:?}"
    );

    let mut crowded = full;
    for name in ["m1", "r1"] {
        crowded = crowded.info(name, "total_system_memory", "270000000");
    }
    assert!(written(&crowded, 100_000).is_clear("config_risky"), "the host has no memory for it");

    assert!(
        written(&healthy(), 4_000_000).is_clear("config_risky"),
        "a full sync sends less than the backlog"
    );
}

#[test]
fn backlog_that_fills_the_memory_is_lowered() {
    let full =
        healthy().info("m1", "used_memory", "950000000").info("m1", "mem_replication_backlog", "400000000");
    let full =
        full.setting("m1", "repl-backlog-size", "400000000").setting("r1", "repl-backlog-size", "400000000");
    let full = full.info("m1", "repl_backlog_size", "400000000").info("r1", "repl_backlog_size", "400000000");

    let lowered = ["4 CONFIG SET repl-backlog-size 1048576", "1 CONFIG SET repl-backlog-size 1048576"];
    assert_eq!(commands(&analyze(&full), "memory_exhaustion")[..2], lowered);
}

#[test]
fn maxmemory_is_raised_as_far_as_the_host_allows() {
    let full = |total: &str| {
        let cluster =
            healthy().info("m1", "used_memory", "900000000").info("m1", "used_memory_rss", "900000000");
        analyze(&cluster.info("m1", "total_system_memory", total))
    };

    let raised = commands(&full("25000000000"), "memory_exhaustion");
    assert_eq!(raised[..2], ["4 CONFIG SET maxmemory 1349979792", "1 CONFIG SET maxmemory 1349979792"]);

    let little = commands(&full("1300000000"), "memory_exhaustion");
    assert_eq!(little[1], "1 CONFIG SET maxmemory 1140000000");

    let none = commands(&full("1130000000"), "memory_exhaustion");
    assert!(!none.concat().contains("maxmemory"), "{none:?}");
}

#[test]
fn differing_settings_get_the_value_of_the_primary_or_of_most_nodes() {
    let drift =
        healthy().setting("m2", "maxmemory-policy", "allkeys-lru").setting("m1", "maxmemory", "2000000000");
    let drift = drift.info("m2", "maxmemory_policy", "allkeys-lru");

    assert_eq!(
        commands(&analyze(&drift), "config_drift")[..2],
        ["4 CONFIG SET maxmemory 2000000000", "2 CONFIG SET maxmemory-policy noeviction"]
    );

    let mut half = healthy();
    for name in ["m1", "r1", "r2"] {
        half = half.setting(name, "repl-timeout", "10");
    }
    assert!(commands(&analyze(&half), "config_drift")[0].ends_with("CONFIG SET repl-timeout VALUE"));
}

#[test]
fn each_change_of_a_setting_has_its_own_caution() {
    let list_comments = |cluster: Cluster| {
        let PollResult { problems, view, .. } = analyze(&cluster).0;
        let drift = problems.find_result("config_drift").unwrap();

        let first = find_steps(drift, &drift.state.findings()[0], &view).remove(0);
        assert!(!first.text.contains("VALUE"), "{}", first.text);
        Vec::from_iter(first.commands.into_iter().map(|command| command.comment))
    };

    let timeout = healthy().setting("m1", "repl-timeout", "10");
    let lower = timeout.clone().setting("m1", "maxmemory", "900000000");
    assert_eq!(list_comments(lower), ["Caution: a lower maxmemory evicts keys or refuses writes", ""]);

    let half = timeout.setting("r1", "repl-timeout", "10").setting("r2", "repl-timeout", "10");
    assert_eq!(list_comments(half), ["put the right value in place of VALUE"; 3]);
}

#[test]
fn memory_of_scripts_is_no_fragmentation() {
    let node = |scripts: &str, counted: &str| {
        let cluster = healthy().info("m1", "mem_fragmentation_ratio", "2.50");
        let cluster = cluster.info("m1", "mem_fragmentation_bytes", "300000000");
        let cluster = cluster.info("m1", "rss_overhead_bytes", counted);
        analyze(&cluster.info("m1", "used_memory_vm_total", scripts))
    };

    let outside = node("170000000", "300000000");
    assert!(outside.is_clear("fragmentation_high"));
    assert!(outside.is_clear("fragmentation_elevated"));

    let commands = commands(&outside, "lua_memory_high");
    assert_eq!(commands[0], "1 SCRIPT FLUSH ASYNC");

    assert_eq!(node("170000000", "0").findings("fragmentation_high").len(), 1, "used_memory contains them");
}

/// Polls a cluster in which `m1` sends one full sync and is written `bytes` bytes in each poll. `change` gets the cluster and
/// the number of the poll.
fn with_full_syncs(bytes: u64, change: impl Fn(Cluster, u64) -> Cluster) -> CheckedPoll {
    let mut watch = Analyzer::new();
    let poll = |n: u64| {
        let cluster = healthy().offset("m1", 1_000_000 + n * bytes).info("m1", "sync_full", &n.to_string());
        change(cluster, n).later(POLL * n as u32)
    };

    for n in 1..7 {
        watch.poll(&poll(n));
    }
    watch.poll(&poll(7))
}

#[test]
fn restarts_with_failovers_between_them_are_no_loop() {
    for has_failovers in [true, false] {
        let mut watch = Analyzer::new();
        let mut is_loop = false;

        for n in 0..6 {
            let restarted =
                healthy().info("r1", "run_id", &n.to_string()).info("m1", "sync_full", &n.to_string());
            let between = if has_failovers { restarted.clone().promote("r1") } else { restarted.clone() };
            for (poll, cluster) in (4 * n..).zip([&restarted, &between, &restarted, &restarted]) {
                let checked = watch.poll(&cluster.clone().later(POLL * poll));
                is_loop |= checked.firing().contains(&"resync_loop");
            }
        }

        assert_eq!(is_loop, !has_failovers);
    }
}

#[test]
fn replica_that_never_loads_the_data_is_repaired_on_its_host() {
    let cannot_write = |cluster: Cluster, n: u64| cluster.link("r1", Link::Down { seconds: n * 5 + 30 });

    for bytes in [0, 20_000_000] {
        let checked = with_full_syncs(bytes, cannot_write);

        let texts: Vec<String> = steps(&checked, "resync_loop").into_iter().map(|step| step.text).collect();
        assert!(texts[1].contains("log of `10.0.0.4:6379`"), "{texts:#?}");
        assert!(texts[2].contains("free space"), "{texts:#?}");
    }

    let cut_off = |cluster: Cluster, n: u64| {
        cannot_write(cluster, n).info("m1", "client_output_buffer_limit_disconnections", &n.to_string())
    };
    let command = &commands(&with_full_syncs(20_000_000, cut_off), "resync_loop")[0];
    assert!(command.starts_with("timeout 10 4 CONFIG SET repl-backlog-size"), "{command}");
}

#[test]
fn link_that_breaks_for_longer_than_the_backlog_needs_a_larger_one() {
    let commands = commands(&with_full_syncs(500_000, |cluster, _| cluster), "resync_loop");
    assert_eq!(commands[0], "timeout 10 4 CONFIG SET repl-backlog-size 12582912");

    let idle = with_full_syncs(0, |cluster, _| cluster);
    assert!(steps(&idle, "resync_loop")[0].text.contains("why the links break"));
}

#[test]
fn replica_that_blocks_in_its_full_sync_stays_without_a_link() {
    let blocked = |offset: u64| {
        let line = format!("ip=10.0.0.4,port=6379,state=online,offset={offset},lag=3");
        analyze(&healthy().hang("r1").info("m1", "slave0", &line))
    };

    assert_eq!(blocked(0).findings("replica_link_down").len(), 1);
    assert!(blocked(1_000_000).is_clear("replica_link_down"), "it has received all data before");
}

#[test]
fn rejected_login_of_a_replica_is_repaired_by_its_password() {
    let poll = |errors: &str| {
        let unlinked = healthy().link("r1", Link::Down { seconds: 30 });
        unlinked.info("m1", "errorstat_NOAUTH", &format!("count={errors}"))
    };

    let refused = analyze_second(&poll("10"), &poll("25").later(POLL));

    refused.assert_steps(
        "replica_link_down",
        &["Set `masterauth` on `10.0.0.4:6379` to the password of `10.0.0.1:6379`"],
    );
}

#[test]
fn primary_that_cannot_save_is_not_made_a_replica() {
    let failed = healthy().info("m1", "rdb_last_bgsave_status", "err");
    analyze(&failed).assert_steps(
        "persistence_failing",
        &["Read the end of the log", "Give the data directory", "Save `10.0.0.1:6379`"],
    );
}

#[test]
fn repeated_full_syncs_do_not_hide_that_the_primary_is_empty() {
    let empty = |cluster: Cluster, n: u64| {
        let cluster = cluster.info("m1", "cmdstat_flushall", "calls=1,usec=9");
        cluster.link("r1", Link::Down { seconds: n * 5 + 30 }).info("m1", "db0", "keys=0,expires=0,avg_ttl=0")
    };

    let checked = with_full_syncs(0, empty);
    let find_cause = |code: &str| checked.preceding_check(checked.open_findings(code)[0]);

    assert_eq!(find_cause("replica_link_down"), None);
    assert_eq!(find_cause("resync_loop"), Some("replica_link_down"));
}

#[test]
fn value_of_other_nodes_has_no_command_if_it_would_stop_writes() {
    let mut strict = healthy();
    for name in ["m1", "r1", "m2", "r2", "r3"] {
        strict = strict.setting(name, "min-replicas-to-write", "2");
    }
    let too_small = healthy().setting("m1", "maxmemory", "1000");

    for cluster in [strict.setting("m3", "min-replicas-to-write", "1"), too_small] {
        let checked = analyze(&cluster);

        checked.assert_steps("config_drift", &["Leave "]);
        assert!(checked.finding("config_drift").summary().contains(" would "));
    }
}

#[test]
fn maxmemory_is_recommended_only_if_the_host_has_room() {
    for (host, has_room) in [("1180000000", false), ("1400000000", false), ("1900000000", true)] {
        let mut cluster = healthy();
        for name in ["m1", "r1"] {
            cluster = cluster.setting(name, "maxmemory", "0").info(name, "maxmemory", "0");
            cluster =
                cluster.info(name, "used_memory", "1000000000").info(name, "used_memory_rss", "1000000000");
            cluster = cluster.info(name, "total_system_memory", host);
        }

        let checked = written(&cluster, 0);

        let sets_maxmemory = commands(&checked, "config_risky").concat().contains("SET maxmemory");
        assert_eq!(sets_maxmemory, has_room, "{host}");
        let asks_for_memory = steps(&checked, "config_risky")[0].text.starts_with("Give the hosts");
        assert_eq!(asks_for_memory, !has_room, "{host}");
    }
}
