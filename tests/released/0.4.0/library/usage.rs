//! A program that reads a configuration, analyses a capture and prints the result, as users of the library do.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use redis_cluster_exporter::checks::CHECKS;
use redis_cluster_exporter::config::{self, Sources};
use redis_cluster_exporter::history::History;
use redis_cluster_exporter::metrics::{self, ExpositionFormat};
use redis_cluster_exporter::model::check_limits::{Expect, Limits};
use redis_cluster_exporter::model::event_log::Event;
use redis_cluster_exporter::model::finding::{Severity, Subject};
use redis_cluster_exporter::poll_result::{self, AnalysisSettings, PollResult, Snapshots};
use redis_cluster_exporter::status::check_report::{self, Verdict};
use redis_cluster_exporter::{advice, capture, generated, poll};

/// Two polls of three primaries without replicas, one of which has failed.
fn analyze_capture(settings: &AnalysisSettings) -> PollResult {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/0.4.0/capture");
    let replies: Vec<_> = capture::read(&directory).unwrap().into_iter().map(|(_, replies)| replies).collect();
    let at = replies.iter().map(|replies| replies.queried_at).max().unwrap();
    let mut history = History::default();
    poll_result::analyze(settings, &replies, &mut history, at, Duration::ZERO);
    let nodes = poll_result::parse_all_nodes(&replies, &mut history.parse_cache, history.last_view.as_deref());
    let snapshots = Snapshots { nodes, polled_at: at.plus(settings.interval), ..Snapshots::default() };
    poll_result::analyze_snapshots(settings, snapshots, &mut history)
}

#[test]
fn capture_is_analysed_and_reported() {
    let config = config::load(&Sources { seeds: vec!["10.0.0.1".to_owned()], ..Sources::default() }).unwrap();
    let result = analyze_capture(&poll::analysis_settings(&config.clusters[0], config.poll.interval));
    assert_eq!(check_report::compute_verdict(&result), Verdict::Firing(Severity::P1));

    let uncovered = result.check_results.iter().find(|it| it.check.code == "slots_uncovered").unwrap();
    let finding = &uncovered.state.findings()[0];
    assert_eq!(finding.subject.slots.as_ref().unwrap().to_string(), "10922-16383");
    assert!(!advice::find_steps(uncovered, finding, &result.view).is_empty());

    assert_eq!(check_report::render_json([&result].into_iter())["clusters"][0]["verdict"], "P1");
    assert!(check_report::render_text([&result].into_iter()).contains("slots_uncovered"));
    let polled_at = result.view.polled_at;
    let exposition = metrics::encode(&[Arc::new(result)], polled_at, ExpositionFormat::PrometheusText);
    assert!(exposition.contains("rediscluster_finding{"));
}

#[test]
fn table_of_checks_has_the_released_rows() {
    let names: Vec<String> = CHECKS.iter().map(|check| generated::alert_name(check)).collect();
    for alert in include_str!("../alerts.txt").lines() {
        assert!(names.iter().any(|name| alert.contains(&format!("\"{name}\""))), "{alert}");
    }
}

#[test]
fn new_limits_are_set_and_events_are_stored_as_json() {
    let limits = Limits { busy_ratio: 0.5, ignored_error_codes: vec!["WRONGTYPE".to_owned()], ..Limits::default() };
    let expect = Expect { requests_per_second: Some(100), ..Expect::default() };
    let loaded = config::load(&Sources { seeds: vec!["10.0.0.1".to_owned()], ..Sources::default() }).unwrap();
    let cluster = config::Cluster { limits, expect, ..(*loaded.clusters[0]).clone() };
    let result = analyze_capture(&poll::analysis_settings(&cluster, loaded.poll.interval));

    let mut subjects = Vec::new();
    for logged in result.history.event_log.newest_first() {
        if let Event::FindingOpened { check: "slots_uncovered", subject, .. } = &logged.event {
            subjects.push(subject.clone());
        }
    }
    assert!(!subjects.is_empty());
    let json = serde_json::to_string(&subjects).unwrap();
    assert_eq!(serde_json::from_str::<Vec<Subject>>(&json).unwrap(), subjects);
}
