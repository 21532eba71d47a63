//! What the exporter does not know has no series.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rce_output::metrics::{ExpositionFormat, encode};

use crate::checks::polls::{healthy, on_all};
use crate::checks::timeline::Timeline;
use common::analyzed_replies::samples;
use common::samples::Samples;
use common::simulated_cluster::Cluster;

const FAULTS: [fn(Cluster, &str) -> Cluster; 3] = [Cluster::hang, Cluster::black_hole, Cluster::lock_out];

/// The metrics that state what the exporter itself has done or decided.
const ABOUT_EXPORTER: &str = "up poll_timestamp_seconds poll_duration_seconds nodes_reachable node_up node_ask_error check_firing \
    check_unknown check_not_applicable finding findings_dropped alert alert_planned alert_text slots_observed_seconds_total \
    limit node_finding_start_timestamp_seconds problem_start_timestamp_seconds shard_alias_timestamp_seconds verdict view_rank";

/// The totals of the events that the exporter has seen.
const TOTALS: &str = "failovers_total topology_changes_total migration_moved_keys_total migration_moved_bytes_total \
    request_errors_total slots_unserved_seconds_total";

const LAST_KNOWN: &str =
    "current_epoch node_name_info nodes_known primaries quorum_size replicas shards voting_primaries";

fn list_other_metrics(samples: &Samples) -> BTreeSet<&str> {
    let names = samples.iter().map(|(name, ..)| name.strip_prefix("rediscluster_").unwrap());
    names
        .filter(|name| !ABOUT_EXPORTER.split(' ').chain(TOTALS.split(' ')).any(|known| known == *name))
        .collect()
}

fn poll_after_healthy_time(cluster: &Cluster) -> Samples {
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 4);
    samples(&Arc::new(timeline.poll(cluster, 3).0))
}

#[test]
fn blind_exporter_has_only_the_last_known_topology() {
    for fault in FAULTS {
        let blind = on_all(healthy(), fault);
        let from_the_start = samples(&Arc::new(Timeline::new().poll(&blind, 2).0));
        assert_eq!(list_other_metrics(&from_the_start), BTreeSet::new());

        // A stopped node shows nothing about the others.
        for cluster in [blind.clone(), blind.kill("m1")] {
            assert_eq!(
                list_other_metrics(&poll_after_healthy_time(&cluster)),
                LAST_KNOWN.split(' ').collect()
            );
        }
    }
}

#[test]
fn each_series_of_a_half_blind_exporter_is_that_of_one_that_sees() {
    let may_differ = [
        "node_replication_lag_estimated",
        "node_replication_lag_limit_bytes",
        "nodes_down",
        "voting_primaries_reachable",
    ];
    let truth = poll_after_healthy_time(&healthy());

    for fault in FAULTS.into_iter().chain([Cluster::hide as fn(Cluster, &str) -> Cluster]) {
        for missed in [&["r1"][..], &["m1", "m2"], &["m1", "m2", "m3"], &["m1", "r1", "r2", "r3"]] {
            let mut cluster = healthy();
            for name in missed {
                cluster = fault(cluster, name);
            }

            let seen = poll_after_healthy_time(&cluster);

            let mut compared = list_other_metrics(&seen);
            assert!(!compared.is_empty(), "without {missed:?}");
            compared.extend(TOTALS.split(' '));
            compared.retain(|name| !may_differ.contains(name));

            for (name, labels, value) in
                seen.iter().filter(|it| compared.contains(it.0.trim_start_matches("rediscluster_")))
            {
                let labels = Vec::from_iter(labels.iter().map(|(key, text)| (&**key, &**text)));
                assert_eq!(Some(value), truth.find(name, &labels), "{name} {labels:?} without {missed:?}");
            }

            let votes = seen.find("rediscluster_voting_primaries_reachable", &[]);
            assert!(votes.is_none_or(|votes| votes >= 2.0));
        }
    }
}

#[test]
fn stale_result_states_nothing_about_the_cluster() {
    let result = Arc::new(Timeline::new().poll(&healthy(), 2).0);
    let later = result.view.polled_at.plus(Duration::from_secs(16));

    let stale = Samples::parse(&encode(&[result], later, ExpositionFormat::PrometheusText)).unwrap();

    assert_eq!(list_other_metrics(&stale), BTreeSet::new());
    assert_eq!(stale.find("rediscluster_up", &[]), Some(1.0));
    assert_eq!(stale.find("rediscluster_nodes_reachable", &[]), None);
}
