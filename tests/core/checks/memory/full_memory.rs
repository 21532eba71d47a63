//! Findings about full memory say what fills it, and have the steps for that.

use std::time::Duration;

use rce_cluster::model::node_snapshot::{KeyCount, SlotStat};
use rce_cluster::model::slots::SlotSet;

use crate::checks::polls::PollSequence;
use common::scenario::{Analyzer, CheckedPoll, analyze, commands, evidence};
use common::simulated_cluster::Cluster;

const FULL: &str = "memory_exhaustion";
const MB: u64 = 1_000_000;

/// Sets fields of INFO of the first primary, in MB.
fn with_sizes(mut cluster: Cluster, sizes: &[(&str, u64)]) -> Cluster {
    for (field, size) in sizes {
        cluster = cluster.info("m1", field, &(size * MB).to_string());
    }
    cluster
}

/// The first primary uses 950 MB of 1 GB.
fn full(sizes: &[(&str, u64)]) -> Cluster {
    with_sizes(with_sizes(Cluster::healthy(3, 1), &[("used_memory", 950)]), sizes)
}

/// The first primary is full, and so many keys take 900 MB of its memory.
fn full_of_keys(keys: u64) -> Cluster {
    full(&[("used_memory_dataset", 900)]).info("m1", "db0", &format!("keys={keys},expires=0"))
}

fn without_free_memory(cluster: Cluster) -> Cluster {
    with_sizes(cluster, &[("used_memory_rss", 900), ("total_system_memory", 1130)])
}

/// A poll in which each node reports these keys and this memory for slot 3300.
fn analyze_with_slot(cluster: &Cluster, keys: u64, memory_bytes: Option<u64>) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    analyzer.add_to_snapshot = Some(Box::new(move |snapshot| {
        let stat = SlotStat { slot: 3300, keys, cpu_micros: None, network_bytes: None, memory_bytes };
        snapshot.slot_stats = Ok(vec![stat]);
    }));
    analyzer.poll(cluster)
}

fn assert_summary_ends(checked: &CheckedPoll, end: &str) {
    checked.firing();
    let summary = &checked.finding(FULL).summary();
    assert!(summary.ends_with(end), "{summary}");
}

#[test]
fn each_kind_of_buffer_is_named_under_every_policy() {
    let kinds = [
        ("mem_clients_normal", "buffers of clients", "CLIENT KILL"),
        ("mem_replication_backlog", "the replication backlog", "SET repl-backlog-size"),
        ("mem_cluster_links", "buffers of the cluster bus", "SET cluster-link-sendbuf-limit 20000000"),
        ("used_memory_scripts", "cached scripts", "SCRIPT FLUSH"),
    ];

    for (field, words, command) in kinds {
        for policy in ["noeviction", "volatile-lru", "allkeys-lru"] {
            let cluster = full(&[(field, 850)]).info("m1", "repl_backlog_size", "850000000");
            let checked = analyze(&cluster.info("m1", "maxmemory_policy", policy));

            assert_summary_ends(&checked, &format!(" MB are {words}."));
            let commands = commands(&checked, FULL).join("\n");
            assert!(commands.contains(command), "{commands}");
            assert!(!commands.contains("SET maxmemory"), "{commands}");
        }
    }
}

#[test]
fn bus_link_that_does_not_drain_is_the_cause() {
    let cluster = full(&[("mem_cluster_links", 850)]);

    let checked = PollSequence::default().poll_with(&cluster, |_, snapshot| {
        let links = snapshot.bus_links.as_mut().unwrap();
        links.buffer_used = 850 * MB;
        links.buffer_used_max = 849 * MB;
        links.slowest_peer = Some(cluster.id("m2"));
    });

    let summary = &checked.finding(FULL).summary();
    assert!(summary.contains("%. The cluster bus link from 10.0.0.1:6379 to 10.0.0.2:6379 does not drain."));
    checked.assert_steps(
        FULL,
        &["Limit the send buffer", "Let the application", "Find out why `10.0.0.2:6379`"],
    );
}

#[test]
fn several_kinds_are_named_by_size() {
    let sizes = [("mem_clients_normal", 150), ("mem_cluster_links", 190), ("mem_replication_backlog", 100)];
    let checked = analyze(&full(&sizes));

    assert_eq!(
        evidence(checked.finding(FULL), "buffers"),
        "cluster_bus: 190.0 MB, clients: 150.0 MB, backlog: 100.0 MB"
    );
    assert_eq!(checked.finding(FULL).situation, "bus_buffers");

    assert_eq!(evidence(analyze(&full(&sizes[..1])).finding(FULL), "buffers"), "", "they are not the reason");
}

#[test]
fn buffers_for_replicas_and_the_aof_fill_only_the_host() {
    let kinds = [
        ("mem_clients_slaves", "buffers for replicas", "replica_buffers"),
        ("mem_aof_buffer", "the AOF buffer", "aof_buffer"),
    ];

    for (field, words, situation) in kinds {
        let buffer =
            [(field, 700), ("mem_not_counted_for_evict", 700), ("mem_total_replication_buffers", 701)];
        let host = with_sizes(full(&buffer), &[("used_memory_rss", 950), ("total_system_memory", 1000)]);

        let checked = analyze(&host);
        assert_summary_ends(&checked, &format!("700.0 MB are {words}."));
        assert_eq!(checked.finding(FULL).situation, situation);

        let node = analyze(&with_sizes(full(&buffer), &[("used_memory", 1650)]));
        assert_eq!(evidence(node.finding(FULL), "buffers"), "");
    }
}

#[test]
fn few_huge_keys_are_named_and_listed() {
    let checked = analyze(&full_of_keys(83));
    assert_summary_ends(&checked, "Big keys fill it: 83 keys take 900.0 MB.");
    checked.assert_steps(FULL, &["Make room", "Find the largest keys"]);
    assert!(commands(&checked, FULL).last().unwrap().contains(" --memkeys "));

    let other_database = analyze(&full_of_keys(1).info("m1", "db3", "keys=5,expires=0"));
    assert!(commands(&other_database, FULL).last().unwrap().contains("-n 3 "));
}

#[test]
fn many_small_keys_are_not_called_big_and_not_listed_one_by_one() {
    let checked = analyze(&full_of_keys(900_000));
    assert_summary_ends(&checked, "refuses writes when full.");
    assert!(commands(&checked, FULL).last().unwrap().contains("--memkeys"));
}

#[test]
fn sizes_of_strings_show_big_keys_among_small_ones() {
    let with_strings = |sizes| analyze(&full_of_keys(200_003).info("m1", "db0_distrib_strings_sizes", sizes));
    assert_summary_ends(&with_strings("64=200000,256M=3"), "3 keys take at least 805.3 MB.");
    // The other three keys are no strings.
    assert_summary_ends(&with_strings("64=200000"), "3 keys take at least 823.2 MB.");
    assert_summary_ends(&with_strings("4K=200000"), "refuses writes when full.");
    assert_summary_ends(&with_strings("4K=200000,1M=3"), "refuses writes when full.");
}

#[test]
fn slot_that_fills_a_node_is_named_and_gets_no_plan() {
    let cluster = without_free_memory(full_of_keys(900_000));
    let by_keys = analyze_with_slot(&cluster, 810_000, None);
    assert_summary_ends(&by_keys, "One slot fills it: slot 3300 has 90 % of its keys.");
    assert!(commands(&by_keys, FULL).last().unwrap().ends_with("GETKEYSINSLOT 3300 10"));

    assert_summary_ends(&analyze_with_slot(&cluster, 200, Some(720 * MB)), "slot 3300 has 80 % of its data.");
    assert_summary_ends(&analyze_with_slot(&full_of_keys(3), 3, None), "slot 3300 has 100 % of its keys.");
    assert_summary_ends(&analyze_with_slot(&full_of_keys(3), 2, None), "3 keys take 900.0 MB.");
    assert_summary_ends(&analyze_with_slot(&cluster, 810_000, Some(MB)), "refuses writes when full.");
}

#[test]
fn key_count_shows_the_slot_until_it_is_outdated() {
    let mut analyzer = Analyzer::new();
    let cluster = full_of_keys(900_000);
    let mut replies = cluster.replies();
    let keys_by_slot = vec![(7, 90_000), (3300, 810_000)];
    replies[0].full_key_count = Ok(KeyCount { total_keys: 900_000, slots: SlotSet::all(), keys_by_slot });
    analyzer.replies(&replies);

    let later = analyzer.poll(&cluster.later(Duration::from_secs(40)));
    assert_summary_ends(&later, "slot 3300 has 90 % of its keys.");
    assert!(!later.0.history.nodes_to_count.contains(&later.0.view.members[0].id));

    let grown = full_of_keys(2_000_000).later(Duration::from_secs(45));
    let outdated = analyzer.poll(&grown);
    assert_summary_ends(&outdated, "refuses writes when full.");
    assert!(outdated.0.history.nodes_to_count.contains(&grown.id("m1")));
}

#[test]
fn full_node_gets_only_a_plan_that_is_measured() {
    let plan = |checked: CheckedPoll| {
        let commands = commands(&checked, FULL);
        commands
            .iter()
            .find_map(|line| Some(line.split_once("rebalance --by ")?.1.to_owned()))
            .unwrap_or_default()
    };

    let many = without_free_memory(full_of_keys(900_000));
    assert_eq!(plan(analyze_with_slot(&many, 200, Some(MB))), "memory 10.0.0.1:6379");
    assert_eq!(plan(analyze_with_slot(&many, 200, None)), "keys 10.0.0.1:6379");
    assert_eq!(plan(analyze(&many)), "", "its keys were not counted");
    assert_eq!(plan(analyze_with_slot(&without_free_memory(full_of_keys(83)), 2, None)), "");
}
