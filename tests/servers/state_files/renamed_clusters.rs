//! A cluster that gets another name keeps its history, or a warning names the file that has it.

use std::fs;

use super::reloads::{cause_outage, config, knows_outage};
use super::simulate_cluster;
use common::exporter::Exporter;
use common::real_servers::await_that;
use common::simulated_servers::{Fleet, Shape};
use common::state_directory::{SAVES, StateDirectory, await_count, count_messages, stop};

/// Starts an exporter, and waits until it has saved each of its clusters.
fn start(directory: &StateDirectory, clusters: &[(&str, String)]) -> Exporter {
    let exporter = Exporter::with_file(&config(directory.path(), clusters));
    for (name, _) in clusters {
        exporter.until("it is saved", |samples| samples.sum(SAVES, &[("redis_cluster", name)]) >= 1.0);
    }
    exporter
}

#[test]
fn renamed_cluster_continues_with_its_newest_file() {
    let (fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    stop(start(&directory, &[("first", seed.clone())]));

    let exporter = start(&directory, &[("Second Name", seed.clone())]);
    cause_outage(&fleet, 1, &exporter, "Second%20Name");
    stop(exporter);

    // The file of this name is older than the outage.
    let exporter = start(&directory, &[("first", seed.clone())]);
    assert!(knows_outage(&exporter, "first"));
    stop(exporter);

    let before = fs::read(directory.join("first.state.json")).unwrap();
    let exporter = start(&directory, &[("third", seed)]);
    assert!(knows_outage(&exporter, "third"));
    let log = stop(exporter);
    assert!(log.contains("first.state.json") && count_messages(&log, "state_not_read") == 0, "{log}");
    assert_eq!(fs::read(directory.join("first.state.json")).unwrap(), before, "a rollback needs it");
}

#[test]
fn clusters_that_swap_their_names_keep_their_histories() {
    let fleet = Fleet::start(Shape { clusters: 2, primaries: 3, replicas: 0 }, 0).unwrap();
    let named = |one, other| [(one, fleet.address(0).to_string()), (other, fleet.address(3).to_string())];
    let directory = StateDirectory::new();
    let exporter = start(&directory, &named("a", "b"));
    cause_outage(&fleet, 1, &exporter, "a");
    stop(exporter);

    let exporter = start(&directory, &named("b", "a"));
    assert!(knows_outage(&exporter, "b") && !knows_outage(&exporter, "a"));
}

#[test]
fn reload_keeps_the_history_of_a_renamed_cluster_without_storage() {
    let (fleet, seed) = simulate_cluster();
    let exporter = Exporter::with_file(&config("", &[("old", seed.clone())]));
    cause_outage(&fleet, 1, &exporter, "old");

    exporter.reload(&config("", &[("new", seed)]));
    exporter.until("it is polled", |samples| {
        samples.find("rediscluster_up", &[("redis_cluster", "new")]) == Some(1.0)
    });
    assert!(knows_outage(&exporter, "new"));
}

#[test]
fn warning_names_the_file_with_the_same_nodes_if_the_seeds_have_changed_too() {
    let (fleet, seed) = simulate_cluster();
    let directory = StateDirectory::new();
    stop(start(&directory, &[("old", seed)]));

    let renamed = [("new", fleet.address(1).to_string())];
    let exporter = start(&directory, &renamed);
    await_that("the file is named", || exporter.log().contains("old.state.json"));
    assert_eq!(count_messages(&stop(exporter), "state_not_read"), 1);

    assert_eq!(count_messages(&stop(start(&directory, &renamed)), "state_not_read"), 0);
}

#[test]
fn new_cluster_takes_no_state_of_another_one() {
    let fleet = Fleet::start(Shape { clusters: 2, primaries: 3, replicas: 0 }, 0).unwrap();
    let directory = StateDirectory::new();
    stop(start(&directory, &[("old", fleet.address(0).to_string())]));

    let exporter = start(&directory, &[("new", fleet.address(3).to_string())]);
    await_count(&exporter, SAVES, 1);
    assert!(!stop(exporter).contains("old.state.json"));
}
