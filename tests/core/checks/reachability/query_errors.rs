//! The error that the queries of all nodes end with decides which steps are shown.

use rce_cluster::commands::Replies;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::{ErrorCause, QueryError};

use crate::checks::polls::{healthy, on_all};
use crate::checks::timeline::Timeline;
use common::scenario::{Analyzer, CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, START};

/// Polls a cluster whose nodes all fail with this error, after `healthy_polls` polls in which they have replied.
fn poll_failing(healthy_polls: usize, error: &QueryError, cause: ErrorCause) -> CheckedPoll {
    let mut timeline = Timeline::new();
    for _ in 0..healthy_polls {
        timeline.poll(&healthy(), 1);
    }

    timeline.analyzer.add_to_snapshot = Some(Box::new(move |snapshot| snapshot.error_cause = Some(cause)));
    timeline.poll(&on_all(healthy(), |cluster, name| cluster.silent(name, error.clone())), 2)
}

#[test]
fn fault_on_the_side_of_the_exporter_is_an_incomplete_view() {
    let tls = QueryError::Tls("failed".to_owned());
    let connect = QueryError::Connect("failed".to_owned());

    // The healthy polls, the error and its cause, the situation, and the beginning of the only step.
    for (healthy_polls, error, cause, situation, first_words) in [
        (1, &connect, ErrorCause::OutOfFiles, "too_few_open_files", "Raise the exporter's hard limit"),
        (1, &connect, ErrorCause::RepliesCutOff, "replies_are_cut_off", "Remove the output buffer limit"),
        (1, &tls, ErrorCause::UnusableTlsFile, "unusable_tls_file", "Correct the TLS file"),
        (0, &tls, ErrorCause::PlainPort, "wrong_scheme", "Write the seed as"),
    ] {
        let checked = poll_failing(healthy_polls, error, cause);

        assert_eq!(checked.firing(), ["view_incomplete"], "{cause:?}");
        assert_eq!(checked.finding("view_incomplete").situation, situation);
        checked.assert_steps("view_incomplete", &[first_words]);
    }
}

#[test]
fn wrong_seeds_excuse_an_unreachable_cluster_only_if_they_are_at_least_half() {
    for (wrong_seeds, expected) in [(3, "view_incomplete"), (2, "cluster_unreachable")] {
        let mut cluster = on_all(healthy(), Cluster::hide);
        let mut plain_ports = Vec::new();
        for name in healthy().names().iter().take(wrong_seeds) {
            cluster = cluster.silent(name, QueryError::Tls("failed".to_owned()));
            plain_ports.push(Target::Tcp(cluster.address(name)));
        }

        let mut timeline = Timeline::new();
        timeline.analyzer.add_to_snapshot = Some(Box::new(move |snapshot| {
            if plain_ports.contains(&snapshot.target) {
                snapshot.error_cause = Some(ErrorCause::PlainPort);
            }
        }));

        let checked = timeline.poll(&cluster, 2);

        assert_eq!(checked.firing().first(), Some(&expected), "{wrong_seeds} of 6 seeds are wrong");
        assert_eq!(checked.is_clear("cluster_unreachable"), expected == "view_incomplete");
    }
}

#[test]
fn dead_cluster_pages_as_soon_as_the_exporter_has_enough_open_files() {
    let dead = on_all(healthy(), Cluster::hide);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 1);

    timeline.analyzer.add_to_snapshot =
        Some(Box::new(|snapshot| snapshot.error_cause = Some(ErrorCause::OutOfFiles)));
    let without_files = timeline.poll(&dead, 2);
    assert!(without_files.unknown("cluster_unreachable").starts_with("not all nodes were queried"));

    timeline.analyzer.add_to_snapshot = None;
    assert_eq!(timeline.poll(&dead, 1).findings("cluster_unreachable").len(), 1);
}

#[test]
fn dead_cluster_pages_although_one_query_lacks_a_file_descriptor() {
    let dead = on_all(healthy(), Cluster::hide);
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 1);

    timeline.analyzer.add_to_snapshot = Some(Box::new(|snapshot| {
        if snapshot.target.to_string() == "10.0.0.1:6379" {
            snapshot.error_cause = Some(ErrorCause::OutOfFiles);
        }
    }));
    let checked = timeline.poll(&dead, 2);

    assert_eq!(checked.findings("cluster_unreachable").len(), 1);
}

#[test]
fn unreachable_cluster_is_told_apart_by_its_error() {
    let unresolved = QueryError::Resolve { host: "redis".to_owned(), text: "no such name".to_owned() };

    for (error, cause, situation) in [
        (QueryError::Loading("LOADING".to_owned()), ErrorCause::Other, "loading"),
        (QueryError::Tls("expired".to_owned()), ErrorCause::CertificateExpired, "certificate_rejected"),
        (unresolved, ErrorCause::Unresolved, "wrong_seeds"),
    ] {
        assert_eq!(poll_failing(1, &error, cause).finding("cluster_unreachable").situation, situation);
    }
}

#[test]
fn exporter_outside_of_the_network_of_the_nodes_needs_an_address_map() {
    let mut replies = healthy().replies();
    let seed = Replies { target: Target::Tcp(Address::new("127.0.0.1", 7000)), ..replies[0].clone() };
    for node in &mut replies {
        let error = QueryError::Connect("No route to host (os error 113)".to_owned());
        *node = Replies::from_error(node.target.clone(), START, Default::default(), error);
    }
    replies.push(seed);

    let checked = Analyzer::new().replies(&replies);

    for code in ["view_incomplete", "node_unreachable"] {
        let finding = &checked.findings(code)[0];
        assert_eq!(finding.situation, "internal_addresses", "{code}");
        let configuration = evidence(finding, "configuration");
        assert!(configuration.contains(r#""10.0.0.1:6379": "127.0.0.1:7000""#), "{code}");
    }
}

#[test]
fn dead_cluster_pages_although_one_node_cuts_its_replies_off() {
    let limited = Target::Tcp(healthy().address("r3"));
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 1);
    timeline.analyzer.add_to_snapshot = Some(Box::new(move |snapshot| {
        if snapshot.target == limited {
            snapshot.error_cause = Some(ErrorCause::RepliesCutOff);
        }
    }));

    let checked = timeline.poll(&on_all(healthy(), Cluster::hide), 2);

    assert_eq!(checked.findings("cluster_unreachable").len(), 1);
}
