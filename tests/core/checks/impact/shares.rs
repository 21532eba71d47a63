//! Which shares of the slots and of the commands a fault affects.

use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::impact::{Effect, Impact};
use rce_cluster::model::time::Now;
use rce_output::metrics::{self, ExpositionFormat};
use rce_output::status::check_report;

use common::scenario::{Analyzer, CheckedPoll, analyze};
use common::simulated_cluster::Cluster;

/// Commands per second of the primaries, without those of their replica.
const RATES: [u64; 3] = [100, 200, 700];

/// A healthy cluster that has been under load for `seconds`.
pub(in crate::checks) fn under_load(seconds: u64) -> Cluster {
    let mut cluster = Cluster::healthy(3, 1).later(Duration::from_secs(seconds));
    for (name, rate) in ["m1", "m2", "m3"].into_iter().zip(RATES) {
        cluster = cluster.info(name, "total_commands_processed", &((rate + 1) * seconds).to_string());
    }
    cluster
}

/// An analyzer that has seen the load for a while.
pub(in crate::checks) fn judge_of_busy_cluster() -> Analyzer {
    let mut analyzer = Analyzer::new();
    for seconds in [0, 5, 10] {
        analyzer.poll(&under_load(seconds));
    }
    analyzer
}

pub(in crate::checks) fn lose_first_shard(cluster: Cluster) -> Cluster {
    cluster.kill("m1").kill("r1").seen_by_all("m1", FailureFlag::Fail).seen_by_all("r1", FailureFlag::Fail)
}

/// The nodes go on serving their own slots.
pub(in crate::checks) fn without_full_coverage(mut cluster: Cluster) -> Cluster {
    for name in ["m2", "m3", "r2", "r3"] {
        cluster = cluster.setting(name, "cluster-require-full-coverage", "no").cluster_info(
            name,
            "cluster_state",
            "ok",
        );
    }
    cluster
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
fn report_has_one_share_of_failing_commands_if_two_faults_overlap() {
    let lost = without_full_coverage(lose_first_shard(under_load(15)));
    let also_full = lost.info("m2", "errorstat_OOM", "count=1250");

    let checked = judge_of_busy_cluster().poll(&also_full);

    let report = check_report::render_text([&checked.0].into_iter());
    assert_eq!(report.matches("% of commands fail").count(), 1, "{report}");
    assert!(report.contains("The failing slots had 10 % of the commands before the fault."), "{report}");
}

#[test]
fn all_commands_fail_if_the_nodes_require_full_coverage() {
    let checked = judge_of_busy_cluster().poll(&lose_first_shard(under_load(15)));

    let failing = impact(&checked, Effect::CommandsFail);
    assert_eq!(failing.slots_ratio, 1.0);
    assert_eq!(percent_of_commands(failing), Some(100.0));
    assert_eq!(checked.finding("slots_uncovered").impact, Some(failing));
}

#[test]
fn share_of_commands_is_1_if_no_slot_is_served_however_idle_the_cluster_was() {
    let idle = |seconds| Cluster::healthy(3, 1).later(Duration::from_secs(seconds));
    let mut analyzer = Analyzer::new();
    for seconds in [0, 5, 10] {
        analyzer.poll(&idle(seconds));
    }

    let watched = analyzer.poll(&lose_first_shard(idle(15)));
    let unwatched = analyze(&lose_first_shard(idle(15)));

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
    assert_eq!(failing.commands, None);
    assert_eq!((failing.slots_ratio * 100.0).round(), 33.0);

    let now = Now { monotonic: checked.0.view.polled_at, wall_clock: checked.0.view.wall_clock };
    let text = metrics::encode(&[checked.0.into()], now, ExpositionFormat::PrometheusText);
    assert!(
        text.contains("rediscluster_impact_slots_ratio{redis_cluster=\"c\",effect=\"commands_fail\"} 0.33")
    );
    assert!(
        !text.contains("rediscluster_impact_commands_ratio{redis_cluster=\"c\",effect=\"commands_fail\"}")
    );

    // If only a part of a node's slots is lost, the share of its commands is not known either.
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

    let mut hidden = under_load(20);
    for name in hidden.names() {
        hidden = hidden.hide(&name);
    }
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
