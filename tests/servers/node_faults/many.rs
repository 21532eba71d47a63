//! Faults of several nodes at the same time.

use super::fault_test::{FaultBegins, FaultTest, Timing, reachable};
use common::fake_cluster::Served;
use common::fake_node::Fault;
use common::simulated_cluster::Cluster;

/// Polls during the fault.
const ROUNDS: usize = 3;

/// Sets a fault on these nodes: the others must have new data in every poll, and after the fault all series must be as
/// before.
pub(super) fn affect_no_other_node(
    title: &str,
    cluster: Cluster,
    faulty: &[&str],
    fault: Fault,
    begins: FaultBegins,
    kinds: &[&str],
) {
    let mut test = FaultTest::start(cluster, faulty[0]);
    let mut healthy = Timing::default();
    let mut during = Timing::default();
    let others = test.others(faulty);
    test.update_data(&test.served.names(), &mut healthy, |_| true);

    test.set_fault(faulty, fault, begins);

    for _ in 0..ROUNDS {
        let samples = test.update_data(&others, &mut during, |_| true);
        assert_eq!(samples.value("rediscluster_up", &[]), 1.0);
    }

    let samples = during.until(&test.exporter, "the faulty nodes are reported", |s| {
        faulty.iter().all(|name| test.is_out(s, name, kinds)) && others.len() as f64 == reachable(s)
    });
    assert_eq!(samples.value("rediscluster_nodes_known", &[]), (others.len() + faulty.len()) as f64);
    let told = |kind: &&str| samples.value("rediscluster_exporter_ask_errors_total", &[("error", *kind)]);
    assert!(kinds.iter().map(told).sum::<f64>() >= faulty.len() as f64, "its errors are counted");

    test.report(title, kinds, &healthy, &during);

    test.clear_fault(faulty, begins);
    test.assert_recovered(&mut Timing::default());
}

#[test]
fn two_hang_at_once() {
    affect_no_other_node(
        "two_of_six_hang",
        Cluster::healthy(3, 1),
        &["m1", "r2"],
        Fault::Hang,
        FaultBegins::OnOpenConnection,
        &["timeout"],
    );
}

/// More nodes hang than are queried at the same time.
#[test]
fn five_of_six_hang() {
    affect_no_other_node(
        "five_of_six_hang",
        Cluster::healthy(3, 1),
        &["m1", "m2", "r1", "r2", "r3"],
        Fault::Hang,
        FaultBegins::OnOpenConnection,
        &["timeout"],
    );
}

/// More nodes hang than the default concurrency limit allows to be queried at the same time.
#[test]
#[ignore = "a debug build takes half a minute of a core for a hundred nodes: make test-release"]
fn seventy_of_a_hundred_hang() {
    let faulty: Vec<String> =
        (1..=35).flat_map(|number| [format!("m{number}"), format!("r{number}")]).collect();
    let faulty: Vec<&str> = faulty.iter().map(String::as_str).collect();
    affect_no_other_node(
        "seventy_of_a_hundred_hang",
        Cluster::healthy(50, 1),
        &faulty,
        Fault::Hang,
        FaultBegins::OnOpenConnection,
        &["timeout"],
    );
}

#[test]
fn all_hang_and_come_back() {
    let mut test = FaultTest::start(Cluster::healthy(3, 1), "m1");
    let names = test.served.names();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut healthy = Timing::default();
    let mut during = Timing::default();
    test.update_data(&test.served.names(), &mut healthy, |_| true);

    test.set_fault(&names, Fault::Hang, FaultBegins::OnOpenConnection);
    let out = |test: &FaultTest, during: &mut Timing, since: f64| {
        during.until(&test.exporter, "no node replies", |s| {
            test.assert_cluster_series_exist(s);
            s.value("rediscluster_poll_timestamp_seconds", &[]) > since
                && names.iter().all(|name| test.is_out(s, name, &["timeout"]))
        })
    };

    let mut last = 0.0;
    for _ in 0..ROUNDS {
        let samples = out(&test, &mut during, last);
        last = samples.value("rediscluster_poll_timestamp_seconds", &[]);
        assert_eq!(samples.value("rediscluster_up", &[]), 0.0);
        assert_eq!(reachable(&samples), 0.0);
        assert_eq!(samples.value("rediscluster_nodes_known", &[]), 6.0);
        assert_eq!(samples.find("rediscluster_slots_covered", &[]), None);
    }

    test.report("all_hang", &["timeout"], &healthy, &during);

    test.clear_fault(&names, FaultBegins::OnOpenConnection);
    test.assert_recovered(&mut Timing::default());
}

#[test]
fn cluster_that_hangs_at_the_start_is_found_later() {
    let served = Served::start(Cluster::healthy(3, 1));
    let names = served.names();
    for name in &names {
        served.node(name).set_fault(Fault::Hang);
    }

    let mut test = FaultTest::start_without_waiting(served, "m1");
    let samples = test.exporter.until("the seed is reported", |s| {
        let error = [("redis_node", &*test.served.label("m1")), ("error", "timeout")];
        s.find("rediscluster_node_ask_error", &error) == Some(1.0)
    });
    assert_eq!(samples.value("rediscluster_up", &[]), 0.0);
    assert_eq!(samples.find("rediscluster_slots_covered", &[]), None);
    assert_eq!(samples.find("rediscluster_nodes_known", &[]), None);

    for name in &names {
        test.served.node(name).clear_fault();
    }

    let samples = test.update_data(&names, &mut Timing::default(), |s| reachable(s) == 6.0);
    assert_eq!(samples.value("rediscluster_slots_covered", &[]), 16384.0);
    assert_eq!(samples.all("rediscluster_node_ask_error", &[]).count(), 0);
    assert_eq!(
        samples.sum("rediscluster_topology_changes_total", &[]),
        0.0,
        "no node has joined the cluster"
    );
}
