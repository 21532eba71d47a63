//! Which alerts are due: the exporter counts for how long a problem lasts.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use common::analyzed_replies::exposition;
use common::scenario::{Analyzer, CheckedPoll};
use common::simulated_cluster::{Cluster, Link};
use rce_analysis::alerts::Alert;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::CheckSettings;

/// Polls each cluster at its second. Returns for each poll whether an alert of the check was due, or `None` if it had no alert.
fn is_due(code: &str, polls: &[(u64, &Cluster)]) -> Vec<Option<bool>> {
    let mut analyzer = Analyzer::new();
    let mut due = Vec::new();

    for (seconds, cluster) in polls {
        let cluster = (*cluster).clone().later(Duration::from_secs(*seconds));
        let result = poll_as_planned(&mut analyzer, cluster).0;

        let alerts: Vec<bool> =
            result.alerts.iter().filter(|alert| alert.check == code).map(|alert| alert.is_due).collect();
        due.push(if alerts.is_empty() { None } else { Some(alerts.contains(&true)) });
    }

    due
}

/// Polls with the interval that ends at the time of the cluster, so that the exporter has not paused.
fn poll_as_planned(analyzer: &mut Analyzer, cluster: Cluster) -> CheckedPoll {
    if let Some(last) = &analyzer.history.last_view {
        analyzer.setup.interval = cluster.time().duration_since(last.polled_at);
    }
    analyzer.poll(&cluster)
}

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

fn with_failed_primary() -> Cluster {
    healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail).link("r1", Link::Down { seconds: 20 })
}

#[test]
fn alert_is_due_after_its_hold_and_ends_after_its_problem() {
    let healthy = healthy();
    let failed = with_failed_primary();
    let polls = [(0, &healthy), (5, &failed), (30, &failed), (35, &failed), (40, &healthy), (500, &healthy)];

    let due = is_due("slots_uncovered", &polls);

    assert_eq!(due, [Some(false), None, None, Some(true), Some(true), Some(false)]);
}

#[test]
fn whole_cluster_is_reported_as_not_due_once_no_hold_is_running() {
    let mut analyzer = Analyzer::new();
    for (second, expected) in [(0, &[][..]), (30, &[false])] {
        let result =
            poll_as_planned(&mut analyzer, with_failed_primary().later(Duration::from_secs(second))).0;

        let alerts =
            result.alerts.iter().filter(|it| it.check == "slots_uncovered" && it.place.shard.is_empty());
        assert_eq!(Vec::from_iter(alerts.map(|alert| alert.is_due)), expected);
    }
}

#[test]
fn interruptions_do_not_start_the_hold_of_a_page_again() {
    let healthy = healthy();
    let failed = with_failed_primary();

    let mut polls = Vec::new();
    for minute in 0..10 {
        for second in [0, 5, 10, 15, 20, 25] {
            polls.push((minute * 40 + second, &failed));
        }
        polls.push((minute * 40 + 30, &healthy));
    }

    let due = is_due("slots_uncovered", &polls);

    assert!(due.iter().take(6).all(|due| *due != Some(true)), "{due:?}");
    assert_eq!(due[polls.len() - 2], Some(true), "25 s of every 40 s are more than 3 min of 10: {due:?}");
}

fn with_failed(node: &str) -> Cluster {
    healthy().kill(node).seen_by_all(node, FailureFlag::Fail)
}

/// Polls at this second, and returns the alerts of a check that have a shard.
fn poll(analyzer: &mut Analyzer, second: u64, cluster: Cluster, code: &str) -> Vec<Alert> {
    let mut alerts = poll_as_planned(analyzer, cluster.later(Duration::from_secs(second))).0.alerts;
    alerts.retain(|alert| alert.check == code && !alert.place.shard.is_empty());
    alerts
}

/// Polls every `interval` seconds for a quarter of an hour. Returns the first second at which an alert of the check is due.
fn find_first_due(code: &str, interval: usize, cluster_at: impl Fn(u64) -> Cluster) -> Option<u64> {
    let mut analyzer = Analyzer::new();
    for second in (0..900).step_by(interval) {
        let alerts = poll(&mut analyzer, second, cluster_at(second), code);
        if alerts.iter().any(|alert| alert.is_due) {
            return Some(second);
        }
    }
    None
}

#[test]
fn first_poll_that_starts_late_does_not_delay_the_alert_by_an_interval() {
    let late = with_failed_primary().later(Duration::from_millis(20));
    assert_eq!(is_due("slots_uncovered", &[(0, &late), (30, &with_failed_primary())]), [None, Some(true)]);
}

#[test]
fn short_failovers_are_never_due() {
    for interval in [5, 15, 60] {
        let cluster_at = |second| if second % 180 < 20 { with_failed_primary() } else { healthy() };
        assert_eq!(find_first_due("slots_uncovered", interval, cluster_at), None);
    }
}

#[test]
fn lasting_problem_is_due_with_the_first_poll_after_its_hold() {
    for (interval, due) in [(5, 30), (15, 30), (60, 60), (300, 300)] {
        assert_eq!(find_first_due("slots_uncovered", interval, |_| with_failed_primary()), Some(due));
    }
}

#[test]
fn problem_that_is_there_for_a_fifth_of_the_time_is_never_due() {
    let cluster_at = |second| if second % 100 < 20 { with_failed("r1") } else { healthy() };
    assert_eq!(find_first_due("node_failed", 5, cluster_at), None);
}

#[test]
fn interruptions_delay_an_alert_by_their_length_only() {
    let cluster_at = |second| if second == 50 { healthy() } else { with_failed("r1") };
    assert_eq!(find_first_due("node_failed", 5, cluster_at), Some(70));
}

#[test]
fn page_whose_problem_moves_is_due_for_all_its_shards_at_once() {
    let mut analyzer = Analyzer::new();
    for (second, node, due) in [(0, "m1", 0), (15, "m2", 0), (30, "m1", 2)] {
        let alerts = poll(&mut analyzer, second, with_failed(node), "slots_uncovered");
        assert_eq!(alerts.iter().filter(|alert| alert.is_due).count(), due);
    }
}

#[test]
fn further_shard_joins_a_page_only_if_its_problem_lasts_for_ten_seconds() {
    let mut analyzer = Analyzer::new();
    for (second, node, due) in [(0, "m1", 0), (30, "m1", 1), (35, "m2", 1), (40, "m2", 1), (45, "m2", 2)] {
        let alerts = poll(&mut analyzer, second, with_failed(node), "slots_uncovered");
        assert_eq!(alerts.iter().filter(|alert| alert.is_due).count(), due);
    }
}

#[test]
fn rolling_restart_is_due_only_for_the_node_that_stays_away_whatever_the_priority() {
    for severity in [None, Some(Severity::P1)] {
        let mut analyzer = Analyzer::new();
        let settings = CheckSettings { enabled: None, severity, hold: None };
        analyzer.setup.overrides.insert("node_failed".into(), settings);

        for (second, node) in [(0, "r1"), (20, "r1"), (40, "r2"), (60, "r2"), (80, "r3"), (120, "r3")] {
            assert_eq!(poll(&mut analyzer, second, with_failed(node), "node_failed"), []);
        }

        let alerts = poll(&mut analyzer, 140, with_failed("r3"), "node_failed");
        assert!(matches!(&alerts[..], [alert] if alert.is_due && !alert.place.node.is_empty()), "{alerts:?}");
    }
}

#[test]
fn unknown_results_neither_start_nor_end_an_alert() {
    let failed = with_failed_primary();
    let unknown = healthy().hide("m2").hide("m3");
    let healthy = healthy();
    let due = |polls: &[(u64, &Cluster)]| is_due("slots_uncovered", polls);

    assert_eq!(
        due(&[(0, &failed), (15, &failed), (40, &unknown), (45, &failed)]),
        [None, None, None, Some(true)]
    );

    assert_eq!(
        due(&[(0, &failed), (40, &unknown), (45, &failed)]),
        [None; 3],
        "only two moments were observed"
    );

    assert_eq!(
        due(&[(0, &failed), (30, &failed), (700, &unknown), (705, &failed)])[3],
        Some(false),
        "the alert has ended"
    );
    assert_eq!(due(&[(0, &failed), (400, &unknown), (405, &failed)]), [None, None, None]);

    for (last, expected) in [(&failed, [Some(true), Some(true)]), (&healthy, [None, Some(false)])] {
        let polls = [(0, &failed), (30, &failed), (400, &unknown), (405, last), (410, last)];
        assert_eq!(due(&polls), [None, Some(true), None, expected[0], expected[1]]);
    }
}

#[test]
fn alert_ends_when_its_priority_changes_or_its_check_is_disabled() {
    let mut analyzer = Analyzer::new();
    for (second, enabled, severity, expected) in [
        (0, None, None, &[][..]),
        (30, None, None, &[(Severity::P1, true)]),
        (35, None, Some(Severity::P3), &[(Severity::P1, false), (Severity::P3, true)]),
        (40, Some(false), None, &[(Severity::P1, false), (Severity::P3, false)]),
        (640, Some(false), None, &[]),
    ] {
        let settings = CheckSettings { enabled, severity, hold: None };
        analyzer.setup.overrides.insert("slots_uncovered".into(), settings);

        let alerts = poll(&mut analyzer, second, with_failed_primary(), "slots_uncovered");
        assert_eq!(alerts.iter().map(|alert| (alert.severity, alert.is_due)).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn texts_of_cause_and_consequence_have_the_commands_of_the_page() {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&with_failed_primary());
    let checked = poll_as_planned(&mut analyzer, with_failed_primary().later(Duration::from_secs(60)));

    let lines = checked.shown_commands("slots_uncovered").into_iter();
    let expected = Vec::from_iter(lines.filter(|line| line.contains("redis-cl")));

    for code in ["slots_uncovered", "node_failed"] {
        let alert = checked.0.alerts.iter().find(|alert| alert.check == code).unwrap();
        let text = alert.text.as_deref().unwrap();
        assert!(text.starts_with(checked.finding(code).summary().split(". ").next().unwrap()), "{text}");

        let shown =
            Vec::from_iter(text.split('`').filter(|part| part.contains("redis-cl")).map(str::to_owned));
        assert!(!shown.is_empty(), "{text}");
        assert!(expected.starts_with(&shown), "{text}");
        assert_eq!(shown.len() < expected.len(), text.ends_with("has the remaining steps."), "{text}");
    }
}

#[test]
fn text_loses_its_steps_when_the_problem_is_over() {
    let mut analyzer = Analyzer::new();
    poll(&mut analyzer, 0, with_failed_primary(), "");

    for (second, cluster, has_steps) in
        [(30, with_failed_primary(), true), (90, healthy(), false), (150, with_failed_primary(), true)]
    {
        let text = poll(&mut analyzer, second, cluster, "slots_uncovered").remove(0).text.unwrap();
        assert_eq!(text.contains(" First: "), has_steps, "{text}");
    }
}

#[test]
fn steps_are_withdrawn_at_once_when_a_node_may_have_the_last_copy_of_the_keys() {
    let mut analyzer = Analyzer::new();
    let before = with_failed("r1").info("m1", "db0", "keys=50000,expires=0,avg_ttl=0");
    let emptied = with_failed("r1")
        .info("m1", "uptime_in_seconds", "2")
        .info("m1", "db0", "keys=0,expires=0,avg_ttl=0")
        .info("m1", "run_id", "other");

    poll(&mut analyzer, 0, before.clone(), "");

    let mut text_at = |second, cluster| poll(&mut analyzer, second, cluster, "node_failed").remove(0).text;
    assert!(text_at(60, before).is_some());
    assert_eq!(text_at(65, emptied.clone()), None);
    assert!(text_at(120, emptied).unwrap().contains("those of data_lost"));
}

#[test]
fn only_a_hundred_alerts_have_a_text() {
    let mut cluster = Cluster::healthy(3, 34);
    for name in cluster.names() {
        cluster = cluster.info(&name, "rdb_last_bgsave_status", "err");
    }

    let mut analyzer = Analyzer::new();
    analyzer.poll(&cluster);

    let alerts = poll(&mut analyzer, 300, cluster, "persistence_failing");

    assert_eq!(alerts.len(), 105);
    assert_eq!(alerts.iter().filter(|alert| alert.text.is_some()).count(), 100);
}

/// The figures of `docs/reference/scaling.md`.
#[test]
fn ten_findings_whose_numbers_always_change_make_few_series_in_a_day() {
    for (severity, minutes, expected) in [(Severity::P2, 24 * 60, 250), (Severity::P1, 5, 50)] {
        let mut analyzer = Analyzer::new();
        let settings = CheckSettings { enabled: None, severity: Some(severity), hold: None };
        analyzer.setup.overrides.insert("replica_link_down".into(), settings);

        let mut series = BTreeSet::new();
        let interval = if minutes > 60 { 1800 } else { 30 };
        for second in (0..120 + minutes * 60).step_by(interval) {
            let mut cluster = Cluster::healthy(10, 1);
            for replica in 1..=10 {
                cluster = cluster.link(&format!("r{replica}"), Link::Down { seconds: second + 20 });
            }

            let alerts = poll(&mut analyzer, second, cluster, "replica_link_down");
            series.extend(alerts.into_iter().filter_map(|alert| Some((alert.place, alert.text?))));
        }

        assert_eq!(series.len(), expected, "{:?}", series.first());
    }
}

/// The limit of Azure's Prometheus is 1023 bytes, and one longer label fails the whole scrape.
#[test]
fn no_label_has_more_than_a_thousand_bytes_and_two_have_the_steps_of_a_split_brain() {
    let split = healthy().split(&["m1"]).promote("r1").claims("m1", 0..=5460);
    let mut analyzer = Analyzer::new();
    analyzer.poll(&split);

    let checked = poll_as_planned(&mut analyzer, split.later(Duration::from_secs(300)));

    let steps = checked.shown_steps("split_brain");
    let metrics = exposition(&Arc::new(checked.0));
    let longest = metrics
        .lines()
        .filter(|line| !line.starts_with('#'))
        .flat_map(|line| line.split("=\""))
        .map(|rest| rest.rfind('"').unwrap_or(0))
        .max();
    assert!((600..=1000).contains(&longest.unwrap()), "{longest:?}");

    let line = metrics
        .lines()
        .find(|line| line.contains("alert_text{") && line.contains("\"split_brain\""))
        .unwrap();
    let (text, more_steps) = line.split_once("\",more_steps=\"").unwrap();

    assert!(text.contains(" First: "), "{text}");
    assert!(text.contains("repair save"), "{text}");
    assert_eq!(text.ends_with(" The status page has the remaining steps."), more_steps.contains(" Step "));
    assert!(line.contains(&format!(" Step {}: ", steps.len())), "{line}");
}
