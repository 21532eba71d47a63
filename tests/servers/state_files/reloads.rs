//! A reload keeps the history in memory. Only a cluster that it adds begins with its file.

use std::fs::{self, File};

use super::{assert_complete, simulate_cluster};
use common::exporter::Exporter;
use common::real_servers::await_that;
use common::simulated_servers::{Deviation, Fleet, Shape};
use common::state_directory::{SAVES, StateDirectory, await_count, count_messages, read_events, stop};

pub(super) fn config(path: &str, clusters: &[(&str, String)]) -> String {
    let entries = clusters.iter().map(|(name, seed)| format!("- {{name: '{name}', seeds: ['{seed}']}}\n"));
    format!("storage: {{path: '{path}'}}\nclusters:\n{}", String::from_iter(entries))
}

fn is_locked(directory: &StateDirectory, cluster: &str) -> bool {
    File::open(directory.join(&format!(".{cluster}.state.lock"))).unwrap().try_lock().is_err()
}

/// Whether the events tell of a node that did not reply.
pub(super) fn knows_outage(exporter: &Exporter, cluster: &str) -> bool {
    read_events(exporter, cluster).iter().any(|event| event["check"] == "node_unreachable")
}

pub(super) fn cause_outage(fleet: &Fleet, node: usize, exporter: &Exporter, cluster: &str) {
    fleet.deviate(node, Deviation::Silent);
    await_that("the outage is an event", || knows_outage(exporter, cluster));
    fleet.deviate(node, Deviation::None);
}

#[test]
fn another_path_gets_the_history_in_memory_and_an_empty_one_ends_saving() {
    let (fleet, seed) = simulate_cluster();
    let old = StateDirectory::new();
    let new = StateDirectory::new();
    let clusters = [("e2e", seed.clone())];
    let exporter = Exporter::with_file(&config(old.path(), &clusters));
    cause_outage(&fleet, 1, &exporter, "e2e");

    exporter.reload(&config(new.path(), &clusters));
    await_that("the new directory is used", || new.file().exists() && !is_locked(&old, "e2e"));
    assert_complete(&old.file());

    exporter.reload(&config("", &clusters));
    await_that("the lock is released", || !is_locked(&new, "e2e"));
    let saved = fs::read(new.file()).unwrap();
    exporter.fresh();
    assert_eq!(count_messages(&stop(exporter), "state_read"), 0);
    assert_eq!(fs::read(new.file()).unwrap(), saved);
    assert!(knows_outage(&new.start(&seed), "e2e"));
}

#[test]
fn removed_cluster_is_saved_and_continues_when_it_is_added_again() {
    let fleet = Fleet::start(Shape { clusters: 2, primaries: 3, replicas: 0 }, 0).unwrap();
    let clusters = [("a", fleet.address(0).to_string()), ("b", fleet.address(3).to_string())];
    let directory = StateDirectory::new();
    let exporter = Exporter::with_file(&config(directory.path(), &clusters));
    cause_outage(&fleet, 4, &exporter, "b");

    exporter.reload(&config(directory.path(), &clusters[..1]));
    await_that("the lock is released", || !is_locked(&directory, "b"));
    assert!(is_locked(&directory, "a"));

    exporter.reload(&config(directory.path(), &clusters));
    exporter.until("it is polled", |samples| {
        samples.find("rediscluster_up", &[("redis_cluster", "b")]) == Some(1.0)
    });
    assert!(knows_outage(&exporter, "b"));
    assert_eq!(count_messages(&exporter.log(), "state_read"), 1);
}

#[test]
fn each_name_gets_a_file_of_its_own_within_the_directory() {
    let long = "ü".repeat(64);
    let names = ["..", ".", "a", "A", "a.state.json", &long];
    let fleet = Fleet::start(Shape { clusters: names.len(), primaries: 1, replicas: 0 }, 0).unwrap();
    let clusters = Vec::from_iter((0..names.len()).map(|at| (names[at], fleet.address(at).to_string())));
    let directory = StateDirectory::new();

    let exporter = Exporter::with_file(&config(directory.path(), &clusters));
    await_count(&exporter, SAVES, 6);
    stop(exporter);
    assert_eq!(directory.names().len(), 2 * names.len(), "{:?}", directory.names());

    let exporter = Exporter::with_file(&config(directory.path(), &clusters));
    assert_eq!(count_messages(&exporter.log(), "state_read"), names.len());
}
