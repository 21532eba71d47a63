//! The totals of the time with and without service.

use rce_cluster::model::cluster_nodes::FailureFlag;

use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed, restarted};
use common::scenario::CheckedPoll;
use common::scenario::true_metrics::read_metric;
use common::simulated_cluster::Cluster;

type Fault = fn(Cluster, &str) -> Cluster;

/// A cluster of four shards that was observed for 10 seconds.
fn start() -> (Cluster, Timeline) {
    let healthy = Cluster::healthy(4, 1);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy, 3);
    (healthy, timeline)
}

/// The unserved and the observed time, in seconds of the whole cluster.
fn read_seconds(checked: &CheckedPoll) -> [f64; 2] {
    ["slots_unserved_seconds_total", "slots_observed_seconds_total"]
        .map(|name| read_metric(&checked.0, name, None).unwrap() / 16384.0)
}

fn apply_to(mut cluster: Cluster, names: &[&str], fault: Fault) -> Cluster {
    for name in names {
        cluster = fault(cluster, name);
    }
    cluster
}

#[test]
fn outage_of_most_nodes_counts_from_their_first_missing_reply() {
    const LOST: [&str; 6] = ["m2", "m3", "m4", "r2", "r3", "r4"];

    for (fault, at_once) in [(Cluster::kill as Fault, 7.5), (Cluster::black_hole, 0.0), (Cluster::hang, 0.0)]
    {
        let (healthy, mut timeline) = start();

        let silent = apply_to(healthy.clone(), &LOST, fault);
        assert_eq!(read_seconds(&timeline.poll(&silent, 2))[0], at_once);

        let flagged = apply_to(silent, &LOST, |it, name| it.seen_by_all(name, FailureFlag::Pfail));
        let during = timeline.poll(&flagged.cluster_info("m1", "cluster_state", "fail"), 8);
        assert_eq!(read_metric(&during.0, "slots_covered", None), Some(4096.0));

        assert_eq!(read_seconds(&timeline.poll(&healthy, 2)), [47.5, 70.0]);
    }
}

#[test]
fn healthy_cluster_spends_no_budget_whatever_the_exporter_misses() {
    for fault in [Cluster::hide as Fault, Cluster::hang, Cluster::black_hole, Cluster::lock_out] {
        let (healthy, mut timeline) = start();

        timeline.poll(&on_all(healthy.clone(), fault), 4);
        assert_eq!(read_seconds(&timeline.poll(&healthy, 2)), [0.0, 20.0]);

        let half_blind = timeline.poll(&apply_to(healthy.clone(), &["m1", "m2", "m3"], fault), 4);
        assert_eq!(read_seconds(&half_blind), [0.0, 25.0]);

        assert_eq!(read_seconds(&timeline.poll(&healthy, 2)), [0.0, 35.0]);
    }
}

#[test]
fn time_in_which_all_hosts_refused_counts_when_the_nodes_return_as_new_processes() {
    let (healthy, mut timeline) = start();

    let down = timeline.poll(&on_all(healthy.clone(), Cluster::kill), 8);
    assert_eq!(read_seconds(&down), [0.0, 10.0]);
    assert_eq!(read_metric(&down.0, "slots_covered", None), Some(0.0));

    let back = on_all(healthy, |it, name| restarted(it, name, 16_727));
    assert_eq!(read_seconds(&timeline.poll(&back, 2)), [40.0, 60.0]);
}

#[test]
fn gaps_count_without_a_record_and_also_between_two_polls() {
    let (healthy, mut timeline) = start();

    timeline.poll(&healthy.clone().kill("m1"), 1);
    let checked = timeline.poll(&healthy, 2);

    assert_eq!(read_seconds(&checked)[0], 1.25);
    assert_eq!(checked.0.incidents.len(), 0);

    assert_eq!(read_seconds(&timeline.poll(&restarted(healthy, "m2", 16_727), 3))[0], 1.75);
}

#[test]
fn slots_of_a_former_primary_that_refuses_commands_are_served_by_its_successor() {
    let (healthy, mut timeline) = start();
    let split = failed(healthy, "m1").promote("r1").started("m1").claims("m1", 0..=4095);

    let checked = timeline.poll(&split.cluster_info("m1", "cluster_state", "fail"), 6);

    assert_eq!(read_metric(&checked.0, "slots_contested", None), Some(4096.0));
    assert_eq!(read_seconds(&checked), [0.0, 40.0]);
}

#[test]
fn outage_of_all_hosts_counts_when_their_uptime_proves_it() {
    for (fault, absence) in
        [(Cluster::black_hole as Fault, None), (Cluster::black_hole, Some(10)), (Cluster::kill, Some(10))]
    {
        let (healthy, mut timeline) = start();
        let down = on_all(healthy.clone(), fault);

        timeline.poll(&down, 12);
        if let Some(seconds) = absence {
            timeline.restart(seconds);
        }
        timeline.poll(&down, 12);
        let checked = timeline.poll(&on_all(healthy, |it, name| restarted(it, name, 16_727)), 2);

        let seconds = 120.0 + absence.unwrap_or(0) as f64;
        let counted = read_seconds(&checked);
        assert!((counted[0] - seconds).abs() <= 5.0, "{counted:?} {absence:?}");

        let recorded: f64 = checked.0.incidents.iter().map(|it| it.harm.unserved_seconds).sum();
        assert!((recorded - seconds).abs() <= 5.0, "{recorded} {absence:?}");
    }
}

#[test]
fn restarts_prove_no_outage_after_a_lockout_or_long_before_the_first_reply() {
    for (fault, uptime) in [(Cluster::lock_out as Fault, "2"), (Cluster::black_hole, "100")] {
        let (healthy, mut timeline) = start();
        timeline.poll(&on_all(healthy.clone(), fault), 30);

        let back =
            on_all(healthy, |it, name| restarted(it, name, 16_727).info(name, "uptime_in_seconds", uptime));

        assert_eq!(read_seconds(&timeline.poll(&back, 2))[0], 0.0);
    }
}

#[test]
fn exporter_that_starts_in_an_outage_counts_it_unless_the_cluster_is_new() {
    for (meets, seconds) in [("0", 45.0), ("1", 0.0)] {
        let healthy = Cluster::healthy(4, 1);
        let mut timeline = Timeline::new();
        timeline.poll(&on_all(healthy.clone(), Cluster::kill), 10);

        let back = on_all(healthy, |it, name| {
            let it = it.cluster_info(name, "cluster_stats_messages_meet_sent", meets);
            restarted(it.cluster_info(name, "cluster_stats_messages_meet_received", meets), name, 16_727)
        });

        assert_eq!(read_seconds(&timeline.poll(&back, 2))[0], seconds);
    }
}

#[test]
fn crash_has_its_impact_before_the_peers_flag_it() {
    let (healthy, mut timeline) = start();

    let checked = timeline.poll(&healthy.kill("m1"), 1);

    let gauges = ["impact_slots_ratio", "slots_covered"].map(|name| read_metric(&checked.0, name, None));
    assert_eq!(read_seconds(&checked)[0], 1.25);
    assert_eq!(gauges, [Some(0.25), Some(16384.0)]);
}
