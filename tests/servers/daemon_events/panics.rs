//! A poll loop panics: its cluster is stale until it is polled again, and others are not affected.
//! If only the task of the PINGs panics, the polls continue.

use super::{
    cluster_metric, config_entry, start_clusters, wait_for_polls, wait_until_keys_counted,
    wait_until_reachable,
};
use common::exporter::Exporter;
use common::real_servers::await_that;

const PANICS: &str = "rediscluster_exporter_polls_panicked_total";
const NODE_UP: &str = "rediscluster_node_up";

fn clusters(fleet: &common::simulated_servers::Fleet, numbers: &[usize]) -> String {
    format!("clusters:\n{}", numbers.iter().map(|number| config_entry(fleet, *number)).collect::<String>())
}

fn get(exporter: &Exporter, path: &str) -> (u16, String) {
    let response = exporter.get(path, "").expect("a response");
    (response.code, response.body)
}

#[test]
fn restarts_the_loop_after_a_panic_without_affecting_other_clusters() {
    let fleet = start_clusters(3);
    let exporter = Exporter::with_file(&clusters(&fleet, &[0, 1]));
    wait_until_reachable(&exporter, "c1");
    let before = wait_until_keys_counted(&exporter, "c0");

    exporter.panic_in(&["c0"]);
    let stale = exporter.until("the result of the cluster is stale", |samples| {
        cluster_metric(samples, PANICS, "c0").is_some_and(|panics| panics >= 2.0)
            && samples.all(NODE_UP, &[("redis_cluster", "c0")]).next().is_none()
    });

    assert_eq!(cluster_metric(&stale, "rediscluster_up", "c0"), Some(1.0), "the last verdict is removed");
    assert_eq!(samples_of(&stale, "c1"), 3, "the other cluster is affected");
    assert_eq!(cluster_metric(&stale, PANICS, "c1"), Some(0.0));
    let (code, text) = get(&exporter, "/-/healthy");
    assert_eq!((code, text.starts_with("healthy\n")), (200, true), "{text}");

    let log = exporter.log();
    let line = log.lines().find(|line| line.contains("the poll loop panicked")).expect("it is logged");
    assert!(line.contains("cluster=c0") && line.contains("a test wants"), "{line}");
    assert!(log.lines().all(|line| line.starts_with("ts=")), "other output between the log lines:\n{log}");

    // A reload does not wait for the restart, and the restart does not wait for a reload.
    exporter.reload(&clusters(&fleet, &[0, 1, 2]));
    wait_until_reachable(&exporter, "c2");

    exporter.panic_in(&[]);
    let after = exporter.until("it is polled again", |samples| samples_of(samples, "c0") == 3);
    // A restarted loop would connect to all three nodes again. On a busy machine a single node may have missed a timeout.
    let connects =
        |samples| cluster_metric(samples, "rediscluster_exporter_connects_total", "c1").expect("a counter");
    assert!(connects(&after) < connects(&before) + 3.0);
    assert_eq!(get(&exporter, "/-/healthy"), (200, "healthy\n".to_owned()));
    assert!(exporter.terminate().success());
}

#[test]
fn restarts_without_history_when_polls_with_history_panic() {
    let fleet = start_clusters(1);
    let exporter = Exporter::with_file(&clusters(&fleet, &[0]));
    wait_until_reachable(&exporter, "c0");

    exporter.panic_in(&["c0 with history"]);
    // Every second start is without history and succeeds, so there are results between the panics.
    let panics = |samples: &_| cluster_metric(samples, PANICS, "c0");
    exporter
        .until("it has panicked three times", |samples| panics(samples).is_some_and(|panics| panics >= 3.0));
    wait_for_polls(&exporter, "c0");
    wait_for_polls(&exporter, "c0");
}

#[test]
fn becomes_ready_and_stops_quickly_while_a_loop_always_panics() {
    let fleet = start_clusters(2);
    let exporter = Exporter::with_file(&clusters(&fleet, &[1]));

    exporter.panic_in(&["c0"]);
    exporter.reload(&clusters(&fleet, &[0, 1]));
    exporter.until("the first poll has panicked", |samples| {
        cluster_metric(samples, PANICS, "c0").is_some_and(|panics| panics >= 3.0)
    });

    assert_eq!(get(&exporter, "/-/ready"), (200, "ready\n".to_owned()));
    let (code, text) = get(&exporter, "/-/healthy");
    assert_eq!((code, text.contains("\"c0\" panicked and is started again in ")), (200, true), "{text}");
    wait_for_polls(&exporter, "c1");

    // By now the loop waits two seconds before a restart; the exit must not wait for it.
    assert!(exporter.terminate().success());
}

#[test]
fn counts_a_panic_of_the_pings_and_restarts_them_while_polls_continue() {
    let fleet = start_clusters(2);
    // A probe would send a single PING, too.
    let config = format!("defaults: {{connection_probes: false}}\n{}", clusters(&fleet, &[0, 1]));
    let exporter = Exporter::with_file(&config);
    wait_until_reachable(&exporter, "c0");

    exporter.panic_in(&["c0 in pings"]);
    exporter.until("the restarted task has panicked again", |samples| {
        cluster_metric(samples, PANICS, "c0").is_some_and(|panics| panics >= 2.0)
    });
    let samples = wait_for_polls(&exporter, "c0");
    assert_eq!(cluster_metric(&samples, PANICS, "c1"), Some(0.0));

    let log = exporter.log();
    let line =
        log.lines().find(|line| line.contains("the task of the PINGs panicked")).expect("it is logged");
    assert!(line.contains("cluster=c0") && line.contains("a test wants"), "{line}");
    assert!(!log.contains("the poll loop panicked"), "{log}");

    exporter.panic_in(&[]);
    let mut before = fleet.heard(0);
    await_that("a node of the cluster gets a single PING between two polls", || {
        let now = fleet.heard(0);
        let is_single_ping =
            now.commands == before.commands + 1 && now.bytes == before.bytes + "+PONG\r\n".len() as u64;
        before = now;
        is_single_ping
    });
    assert!(exporter.terminate().success());
}

fn samples_of(samples: &common::samples::Samples, cluster: &str) -> usize {
    samples.all(NODE_UP, &[("redis_cluster", cluster)]).count()
}
