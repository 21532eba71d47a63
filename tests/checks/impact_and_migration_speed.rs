//! What faults cost clients, and how fast slots move, on simulated clusters.

use std::time::Duration;

use crate::common::scenario::{Analyzer, CheckedPoll, analyze};
use crate::common::simulated_cluster::{Cluster, Server};
use redis_cluster_exporter::metrics::{self, ExpositionFormat};
use redis_cluster_exporter::model::cluster_nodes::FailureFlag;
use redis_cluster_exporter::model::impact::{Effect, Impact};
use redis_cluster_exporter::model::slot_transfer::SlotTransfer;
use redis_cluster_exporter::model::time::Now;
use redis_cluster_exporter::status::check_report;

/// Commands per second of the primaries, without those of their replica.
const RATES: [u64; 3] = [100, 200, 700];

/// A healthy cluster after so many seconds of load.
pub(super) fn under_load(seconds: u64) -> Cluster {
    let cluster = Cluster::healthy(3, 1).later(Duration::from_secs(seconds));
    ["m1", "m2", "m3"].iter().zip(RATES).fold(cluster, |cluster, (name, rate)| {
        cluster.info(name, "total_commands_processed", &((rate + 1) * seconds).to_string())
    })
}

/// An analyzer that has seen the load for a while.
pub(super) fn judge_of_busy_cluster() -> Analyzer {
    let mut analyzer = Analyzer::new();
    for seconds in [0, 5, 10] {
        analyzer.poll(&under_load(seconds));
    }
    analyzer
}

pub(super) fn lose_first_shard(cluster: Cluster) -> Cluster {
    cluster.kill("m1").kill("r1").seen_by_all("m1", FailureFlag::Fail).seen_by_all("r1", FailureFlag::Fail)
}

/// The nodes go on serving their own slots.
pub(super) fn without_full_coverage(cluster: Cluster) -> Cluster {
    ["m2", "m3", "r2", "r3"].iter().fold(cluster, |cluster, name| {
        cluster.setting(name, "cluster-require-full-coverage", "no").cluster_info(name, "cluster_state", "ok")
    })
}

fn impact(checked: &CheckedPoll, effect: Effect) -> Impact {
    *checked.0.impact.iter().flatten().find(|impact| impact.effect == effect).unwrap()
}

/// The share of commands in per cent.
fn percent_of_commands(impact: Impact) -> Option<f64> {
    Some((impact.commands?.ratio * 100.0).round())
}

#[test]
fn lost_shard_costs_the_commands_that_it_had_before() {
    let mut analyzer = judge_of_busy_cluster();
    let lost = without_full_coverage(lose_first_shard(under_load(15)));
    let checked = analyzer.poll(&lost);
    let failing = impact(&checked, Effect::CommandsFail);
    assert_eq!(percent_of_commands(failing), Some(10.0));
    assert_eq!(checked.finding("slots_uncovered").impact, Some(failing));
    let report = check_report::render_text([&checked.0].into_iter());
    let first = report.lines().next().unwrap();
    assert!(
        first.starts_with("c: P1   10 % of commands fail, on 33 % of the slots (100/s before"),
        "{first}"
    );
    // The rates of the fault itself do not replace those before it.
    for seconds in [20, 100, 200] {
        let idle = without_full_coverage(lose_first_shard(under_load(15)));
        let later = idle.later(Duration::from_secs(seconds));
        assert_eq!(percent_of_commands(impact(&analyzer.poll(&later), Effect::CommandsFail)), Some(10.0));
    }
}

#[test]
fn all_commands_fail_if_the_nodes_require_full_coverage() {
    let checked = judge_of_busy_cluster().poll(&lose_first_shard(under_load(15)));
    let failing = impact(&checked, Effect::CommandsFail);
    assert_eq!((failing.slots_ratio, percent_of_commands(failing)), (1.0, Some(100.0)));
    assert_eq!(checked.finding("slots_uncovered").impact, Some(failing));
}

#[test]
fn share_of_commands_is_1_if_no_slot_is_served_however_idle_the_cluster_was() {
    let idle = |seconds| Cluster::healthy(3, 1).later(Duration::from_secs(seconds));
    let mut analyzer = Analyzer::new();
    for seconds in [0, 5, 10] {
        analyzer.poll(&idle(seconds));
    }
    let (watched, unwatched) =
        (analyzer.poll(&lose_first_shard(idle(15))), analyze(&lose_first_shard(idle(15))));
    for checked in [watched, unwatched] {
        let report = check_report::render_json([&checked.0].into_iter());
        let findings = report["clusters"][0]["findings"].as_array().unwrap();
        assert_eq!(findings[0]["impact"]["commands_ratio"], 1.0);
        let now = checked.0.view.polled_at;
        let text = metrics::encode(&[checked.0.into()], now, ExpositionFormat::PrometheusText);
        let series = "rediscluster_impact_commands_ratio{redis_cluster=\"c\",effect=\"commands_fail\"} 1";
        assert!(text.contains(series), "{text}");
    }
}

#[test]
fn without_earlier_rates_only_the_share_of_slots_is_known() {
    let lost = without_full_coverage(lose_first_shard(under_load(15)));
    let checked = analyze(&lost);
    let failing = impact(&checked, Effect::CommandsFail);
    assert_eq!((failing.commands, (failing.slots_ratio * 100.0).round()), (None, 33.0));
    let now = Now { monotonic: checked.0.view.polled_at, wall_clock: checked.0.view.wall_clock };
    let text = metrics::encode(&[checked.0.into()], now, ExpositionFormat::PrometheusText);
    assert!(
        text.contains("rediscluster_impact_slots_ratio{redis_cluster=\"c\",effect=\"commands_fail\"} 0.33")
    );
    assert!(
        !text.contains("rediscluster_impact_commands_ratio{redis_cluster=\"c\",effect=\"commands_fail\"}")
    );
    // Half of a node's slots: how many of its commands that were is not known either.
    let half = without_full_coverage(under_load(15).unassign(0..=2000));
    let mut analyzer = judge_of_busy_cluster();
    analyzer.poll(&half);
    let checked = analyzer.poll(&half.later(Duration::from_secs(5)));
    assert_eq!(checked.finding("slots_uncovered").impact.unwrap().commands, None);
}

#[test]
fn healthy_cluster_has_no_impact_and_an_unreachable_one_an_unknown_one() {
    let mut analyzer = judge_of_busy_cluster();
    assert_eq!(impact(&analyzer.poll(&under_load(15)), Effect::CommandsFail).slots_ratio, 0.0);
    let names = under_load(20).names();
    let hidden = names.iter().fold(under_load(20), |cluster, name| cluster.hide(name));
    assert_eq!(analyzer.poll(&hidden).0.impact, None);
}

#[test]
fn split_brain_counts_commands_on_both_sides() {
    let mut analyzer = judge_of_busy_cluster();
    let split = under_load(15).claims("r1", 0..=5460);
    analyzer.poll(&split);
    let checked = analyzer.poll(&split.later(Duration::from_secs(5)));
    let impact = impact(&checked, Effect::TwoPrimaries);
    assert_eq!(percent_of_commands(impact), Some(10.0));
    assert_eq!(checked.finding("split_brain").impact, Some(impact));
}

/// The only transfer of a poll.
fn transfer(checked: &CheckedPoll) -> &SlotTransfer {
    match &checked.0.history.transfers[..] {
        [one] => one,
        transfers => panic!("{} transfers: {transfers:#?}", transfers.len()),
    }
}

/// `m1` with 5461 keys of 1000 bytes.
fn with_data(seconds: u64) -> Cluster {
    let cluster = Cluster::healthy(3, 1).later(Duration::from_secs(seconds));
    cluster.info("m1", "db0", "keys=5461,expires=0,avg_ttl=0").info("m1", "used_memory", "9000000").info(
        "m1",
        "used_memory_dataset",
        "5461000",
    )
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
    assert_eq!((transfer.done_ratio, transfer.seconds_left), (Some(0.4), Some(15.0)));
    let report = check_report::render_text([&checked.0].into_iter());
    let line = "from 10.0.0.1:6379 to 10.0.0.2:6379: 0 slots moved, 40 keys/s, 40.0 kB/s, 40 % of the open slots done, 15 s left";
    assert!(report.contains(line), "{report}");
}

#[test]
fn slots_that_are_open_for_milliseconds_count_with_the_mean_of_the_source() {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&with_data(0));
    let checked = analyzer.poll(&with_data(5).assign("m2", 0..=99));
    assert_eq!((transfer(&checked).moved_slots, transfer(&checked).keys_per_second), (100, Some(20.0)));
    assert_eq!(checked.0.history.transfer_totals.keys.round(), 100.0);
    let done = analyzer.poll(&with_data(10).assign("m2", 0..=99));
    assert!(done.0.history.transfers.is_empty() && done.0.history.transfer_totals.keys.round() == 100.0);
}

#[test]
fn failover_moves_no_slots() {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&with_data(0));
    assert!(analyzer.poll(&with_data(5).promote("r1")).0.history.transfers.is_empty());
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
        assert_eq!((transfer.done_ratio, transfer.seconds_left), (Some(0.5), Some(10.0)), "{server:?}");
        assert_eq!(checked.0.history.transfer_totals.bytes, 100_000.0);
    }
}

#[test]
fn impossible_key_counts_do_not_overflow() {
    let mut analyzer = Analyzer::new();
    let mut poll = |seconds, keys| {
        let open = |cluster: Cluster, slot| cluster.open_slot(slot, "m1", "m2").key_count("m1", slot, keys);
        analyzer.poll(&(0..5).fold(with_data(seconds), open))
    };
    let largest = i64::MAX as u64;
    poll(0, largest);
    let checked = poll(5, 0);
    assert_eq!(transfer(&checked).done_ratio, Some(1.0));
    assert!(checked.0.history.transfer_totals.keys >= largest as f64);
}
