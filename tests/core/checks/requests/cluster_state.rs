//! Primaries that report `cluster_state:fail` while all slots have a live owner.

use std::time::Duration;

use crate::checks::incidents::to_status;
use common::scenario::{Analyzer, CheckedPoll, analyze, evidence};
use common::simulated_cluster::Cluster;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_diagnosis::checks::CHECKS;
use rce_output::status::api;
use rce_output::status::check_report::{Verdict, compute_verdict, render_text};

const CODE: &str = "commands_refused";

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

/// These nodes report `fail`, whatever their node tables contain.
fn refusing(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = cluster.cluster_info(name, "cluster_state", "fail");
    }
    cluster
}

/// Polls these clusters at these seconds. No poll may have the verdict `ok` next to commands that fail.
fn poll_at(polls: &[(u64, &Cluster)]) -> Vec<CheckedPoll> {
    let mut analyzer = Analyzer::new();
    let mut results = Vec::new();
    for &(seconds, cluster) in polls {
        let checked = analyzer.poll(&cluster.clone().later(Duration::from_secs(seconds)));

        let json = api::render_cluster(&to_status(&checked));
        let impact = json["clusters"][0].get("impact").unwrap();
        let has_impact = impact.as_array().is_some_and(|all| !all.is_empty());
        if has_impact {
            assert!(compute_verdict(&checked.0) != Verdict::Ok, "after {seconds} s");
        }

        results.push(checked);
    }
    results
}

fn count_findings(polls: &[CheckedPoll]) -> Vec<usize> {
    polls.iter().map(|checked| checked.findings(CODE).len()).collect()
}

#[test]
fn single_poll_reports_primaries_that_refuse_all_commands() {
    let names = healthy().names();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();

    let checked = analyze(&refusing(healthy(), &names));

    assert_eq!(checked.firing(), [CODE]);
    let finding = checked.finding(CODE);
    assert_eq!(evidence(finding, "reason"), "waiting");
    assert!(
        finding.summary().starts_with("Commands refused: 3 of 3 primaries refuse all"),
        "{}",
        finding.summary()
    );

    let report = render_text([&checked.0].into_iter());
    assert!(report.starts_with("c: P1   Commands on 100 % of the slots fail."), "{report}");

    // Replicas serve reads only, and a primary without slots serves nothing.
    assert!(analyze(&refusing(healthy().join("m4"), &["r1", "m4"])).findings(CODE).is_empty());
}

#[test]
fn state_is_reported_for_as_long_as_it_lasts_after_a_start() {
    let ok = healthy();
    let fail = refusing(healthy(), &["m2"]);
    let polls = [(0, &ok), (5, &fail), (10, &fail), (15, &fail), (20, &fail), (900, &fail), (905, &ok)];

    let polls = poll_at(&polls);

    assert_eq!(count_findings(&polls), [0, 0, 0, 1, 1, 1, 0]);
    let finding = polls[3].finding(CODE);
    assert_eq!(evidence(finding, "reason"), "clock_set_back");
    assert_eq!(*finding.subject.nodes[0], *healthy().address("m2").to_string());

    // The exporter was started at the same time as the server.
    let started = fail.clone().info("m2", "uptime_in_seconds", "1");
    assert_eq!(count_findings(&poll_at(&[(0, &started), (5, &started), (10, &started)])), [0, 0, 1]);

    // The primary does not reply for a while.
    let polls = poll_at(&[(0, &ok), (5, &fail), (10, &fail.clone().hide("m2")), (15, &fail)]);
    assert_eq!(count_findings(&polls), [0, 0, 0, 1]);
}

#[test]
fn clock_before_the_start_of_the_server_is_named_with_the_time_to_wait() {
    let fail = refusing(healthy(), &["m1"]).info("m1", "uptime_in_seconds", "-3587");

    let checked = analyze(&fail);

    let finding = checked.finding(CODE);
    assert_eq!(evidence(finding, "reason"), "clock_set_back");
    assert!(
        finding.summary().contains("reaches the old time, in 60 min. Promote a replica"),
        "{}",
        finding.summary()
    );
    assert_eq!(evidence(finding, "replicas_that_could_take_over"), healthy().address("r1").to_string());
}

#[test]
fn primary_that_alone_reaches_no_majority_is_reported() {
    // The peers of `m1` are connected to it, but it cannot connect to them.
    let mut cut_off = healthy();
    for name in ["m2", "m3", "r2", "r3"] {
        cut_off = cut_off.seen_from("m1", name, FailureFlag::Pfail);
    }

    let finding = analyze(&cut_off).finding(CODE).clone();

    assert_eq!(evidence(&finding, "reason"), "cut_off");
    assert_eq!(finding.impact.unwrap().to_string(), "Commands on 33 % of the slots fail");
}

#[test]
fn primary_that_alone_misses_slots_is_reported_with_them() {
    let forgotten = healthy().forget("m1", "m2");

    let finding = analyze(&forgotten).finding(CODE).clone();
    assert_eq!(evidence(&finding, "reason"), "slots_missing");
    assert_eq!(evidence(&finding, "missing_slots"), "5461-10921");

    let partial = forgotten.setting("m1", "cluster-require-full-coverage", "no");
    assert_eq!(evidence(analyze(&partial).finding(CODE), "reason"), "waiting");
}

#[test]
fn refused_writes_are_no_refused_reads() {
    let fail = refusing(healthy(), &["m1"]).setting("m1", "cluster-allow-reads-when-down", "yes");

    let finding = analyze(&fail).finding(CODE).clone();

    assert!(finding.summary().contains("refuses all writes"), "{finding:?}");
    assert!(finding.impact.is_none(), "{finding:?}");
}

#[test]
fn failover_is_reported_by_other_checks() {
    let dead = healthy().kill("m1").seen_by_all("m1", FailureFlag::Fail);

    let polls = poll_at(&[
        (0, &healthy()),
        (5, &dead),
        (20, &dead),
        (39, &dead),
        (41, &dead),
        (45, &dead.clone().promote("r1")),
    ]);

    // After two node timeouts and five seconds no failover is to be expected.
    assert_eq!(count_findings(&polls), [0, 0, 0, 0, 1, 0]);
    for checked in &polls[1..5] {
        assert!(!checked.findings("slots_uncovered").is_empty());
    }

    // The first poll of the exporter.
    let recent = dead.everywhere("m1", |row| row.last_pong_ago = Duration::from_secs(20));
    assert!(analyze(&recent).findings(CODE).is_empty());
}

#[test]
fn isolated_primary_is_reported_by_other_checks() {
    let isolated = healthy().split(&["m1"]);
    let promoted = isolated.clone().promote("r1").claims("m1", 0..=5460);
    let promoted = promoted.seen_from("m1", "r1", FailureFlag::Pfail);

    let polls =
        poll_at(&[(0, &healthy()), (5, &isolated), (10, &promoted), (15, &promoted), (900, &promoted)]);

    assert_eq!(count_findings(&polls), [0; 5]);
    assert!(!polls[4].findings("split_brain").is_empty());
}

#[test]
fn checks_that_name_the_cause_explain_refused_commands() {
    // Neither half of the primaries is a majority.
    let halves = Cluster::healthy(4, 1).split(&["m1", "m2", "r1", "r2"]);

    let checked = analyze(&halves);

    let effect = CHECKS.into_iter().find(|check| check.code == CODE).unwrap();
    let shard = checked.finding(CODE).subject.shard_in(&checked.0.view).unwrap_or_default().to_owned();
    let firing = checked.firing();
    let mut causes = CHECKS.into_iter().filter(|check| firing.contains(&check.code));
    assert!(causes.any(|check| check.code == "quorum_lost" && check.explains_finding("", effect, &shard)));
}
