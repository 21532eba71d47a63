//! How fast slots move.

use std::time::Duration;

use rce_output::status::check_report;
use rce_trackers::migrations::SlotTransfer;

use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::{Cluster, Server};

/// The only transfer of a poll.
fn transfer(checked: &CheckedPoll) -> &SlotTransfer {
    match &checked.0.history.transfers.running[..] {
        [one] => one,
        transfers => panic!("{} transfers: {transfers:#?}", transfers.len()),
    }
}

/// `m1` with 5461 keys of 1000 bytes.
fn with_data(seconds: u64) -> Cluster {
    Cluster::healthy(3, 1)
        .later(Duration::from_secs(seconds))
        .info("m1", "migrate_cached_sockets", "1")
        .info("m1", "db0", "keys=5461,expires=0,avg_ttl=0")
        .info("m1", "used_memory", "9000000")
        .info("m1", "used_memory_dataset", "5461000")
}

#[test]
fn open_slot_shows_speed_and_time_left() {
    let mut analyzer = Analyzer::new();
    let open = |seconds, keys| with_data(seconds).open_slot(100, "m1", "m2").key_count("m1", 100, keys);

    analyzer.poll(&with_data(0));
    analyzer.poll(&open(5, 1000));
    let checked = analyzer.poll(&open(10, 600));

    let transfer = transfer(&checked);
    assert_eq!(transfer.keys_per_second, Some(40.0), "400 keys in 10 s");
    assert_eq!(transfer.bytes_per_second, Some(40_000.0));
    assert_eq!(transfer.done_ratio, Some(0.4));
    assert_eq!(transfer.seconds_left, Some(15.0));

    let report = check_report::render_text([&checked.0].into_iter());
    let line = "from 10.0.0.1:6379 to 10.0.0.2:6379: 0 slots moved, 40 keys/s, 40.0 kB/s, 40 % of the open slots done, 15 s left";
    assert!(report.contains(line), "{report}");
}

#[test]
fn slots_that_are_open_for_milliseconds_count_with_the_mean_of_the_source() {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&with_data(0));
    let checked = analyzer.poll(&with_data(5).assign("m2", 0..=99));

    assert_eq!(transfer(&checked).moved_slots, 100);
    assert_eq!(transfer(&checked).keys_per_second, Some(20.0));
    assert_eq!(checked.0.history.transfers.totals.keys.round(), 100.0);

    let done = analyzer.poll(&with_data(10).assign("m2", 0..=99));
    assert!(done.0.history.transfers.running.is_empty());
    assert_eq!(done.0.history.transfers.totals.keys.round(), 100.0);
}

#[test]
fn failover_moves_no_slots() {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&with_data(0));
    assert!(analyzer.poll(&with_data(5).promote("r1")).0.history.transfers.running.is_empty());
}

#[test]
fn atomic_migration_shows_what_the_target_has_received() {
    for (server, state, field) in [
        (Server::Redis84, "send-bulk-and-stream", "total_net_repl_input_bytes"),
        (Server::Valkey9, "snapshotting", "total_net_cluster_slot_import_bytes"),
    ] {
        let mut analyzer = Analyzer::new();
        let at = |seconds, received: &str| with_data(seconds).server(server).info("m2", field, received);

        analyzer.poll(&at(0, "7000"));
        analyzer.poll(&at(5, "57000").atomic("m1", "m2", 0..=199, state));
        let checked = analyzer.poll(&at(10, "107000").atomic("m1", "m2", 0..=199, state));

        let transfer = transfer(&checked);
        assert_eq!(transfer.bytes_per_second, Some(10_000.0), "{server:?}");
        // 200 slots have 200 keys of 1000 bytes.
        assert_eq!(transfer.done_ratio, Some(0.5), "{server:?}");
        assert_eq!(transfer.seconds_left, Some(10.0), "{server:?}");
        assert_eq!(checked.0.history.transfers.totals.bytes, 100_000.0);
    }
}

#[test]
fn impossible_key_counts_do_not_overflow() {
    let mut analyzer = Analyzer::new();
    let mut poll = |seconds, keys| {
        let mut cluster = with_data(seconds);
        for slot in 0..5 {
            cluster = cluster.open_slot(slot, "m1", "m2").key_count("m1", slot, keys);
        }
        analyzer.poll(&cluster)
    };
    let largest = i64::MAX as u64;

    poll(0, largest);
    let checked = poll(5, 0);

    assert_eq!(transfer(&checked).done_ratio, Some(1.0));
    assert!(checked.0.history.transfers.totals.keys >= largest as f64);
}
