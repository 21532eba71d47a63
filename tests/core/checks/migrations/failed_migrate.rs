//! The counters of MIGRATE and RESTORE-ASKING show why open slots do not move. Their values are those of real servers.

use std::time::Duration;

use rce_cluster::model::finding::Finding;

use crate::checks::polls::{PollSequence, healthy, info_on_all, later, poll_once};
use common::scenario::{Analyzer, CheckedPoll, commands, steps};
use common::simulated_cluster::Cluster;

const STALLED: &str = "migration_stalled";
const RESTORE: &str = "restore-asking";

fn counting() -> Cluster {
    info_on_all(healthy(), &[("cmdstat_ping", "calls=1,usec=1,rejected_calls=0,failed_calls=0")])
}

fn open(cluster: Cluster) -> Cluster {
    cluster.open_slot(300, "m1", "m2").key_count("m1", 300, 5)
}

/// Sets the statistics of a command on a node. `counts` are calls, rejected calls and failed calls.
fn calls(cluster: Cluster, name: &str, command: &str, counts: [u64; 3]) -> Cluster {
    let [calls, rejected, failed] = counts;
    let line =
        format!("calls={calls},usec={},rejected_calls={rejected},failed_calls={failed}", calls * 500_000);
    cluster.info(name, &format!("cmdstat_{command}"), &line)
}

fn errors(mut cluster: Cluster, name: &str, codes: &[&str]) -> Cluster {
    for code in codes {
        cluster = cluster.info(name, &format!("errorstat_{code}"), "count=1");
    }
    cluster
}

/// One MIGRATE has failed on the source with this code.
fn failed(code: &str) -> Cluster {
    errors(calls(counting(), "m1", "migrate", [1, 0, 1]), "m1", &[code])
}

fn timed_out() -> Cluster {
    calls(failed("IOERR"), "m2", RESTORE, [1, 0, 0])
}

/// The target has refused a key before RESTORE-ASKING ran, and has counted these errors.
fn rejected(codes: &[&str]) -> Cluster {
    errors(calls(failed("ERR"), "m2", RESTORE, [0, 1, 0]), "m2", codes)
}

/// Polls a cluster without failures, and then these states 200 s apart. The last one stays until `end`.
fn poll_until(end: u64, states: &[Cluster]) -> (Analyzer, CheckedPoll) {
    let mut analyzer = Analyzer::new();
    let mut checked = analyzer.poll(&counting());
    for (index, at) in (200..=end).step_by(200).enumerate() {
        checked = analyzer.poll(&later(&states[index.min(states.len() - 1)], at));
    }
    (analyzer, checked)
}

fn stall(states: &[Cluster]) -> CheckedPoll {
    poll_until(1600, states).1
}

#[track_caller]
fn assert_cause(finding: &Finding, words: &str, situation: &str) {
    let first = finding.details.split(". ").next().unwrap();
    assert!(first.contains(words), "{}", finding.summary());
    assert_eq!(finding.situation, situation, "{}", finding.summary());
}

#[test]
fn second_sentence_names_why_migrate_has_failed() {
    let ran = |code| errors(calls(failed("ERR"), "m2", RESTORE, [1, 0, 1]), "m2", &[code]);
    let no_login = |cluster| errors(calls(cluster, "m2", "select", [0, 1, 0]), "m2", &["NOAUTH"]);
    let at_once =
        timed_out().info("m1", "cmdstat_migrate", "calls=1,usec=200,rejected_calls=0,failed_calls=1");
    let denied = errors(calls(counting(), "m1", "migrate", [0, 1, 0]), "m1", &["NOPERM"]);

    for (cluster, words, situation) in [
        (timed_out(), "MIGRATE timed out (IOERR)", "migrate_timed_out"),
        (failed("IOERR"), "MIGRATE could not connect", "migrate_cannot_connect"),
        (at_once, "MIGRATE could not connect", "migrate_cannot_connect"),
        (ran("BUSYKEY"), "already exists on the target", "slots_left_open"),
        (ran("ERR"), "cannot read a value", "target_refuses_keys"),
        // Applications cause redirects and other errors at the same time.
        (rejected(&["MOVED", "NOAUTH", "OOM"]), "target is full", "target_is_full"),
        (rejected(&["MOVED", "NOREPLICAS"]), "refused all writes (NOREPLICAS)", "target_refuses_keys"),
        (rejected(&["MOVED"]), "not importing", "slots_left_open"),
        (rejected(&["MOVED", "NOPERM"]), "permission on the target", "migrate_is_denied"),
        (denied, "permission on the source", "migrate_is_denied"),
        (no_login(rejected(&["OOM"])), "log in", "migrate_cannot_log_in"),
        (no_login(failed("ERR")), "log in", "migrate_cannot_log_in"),
        (calls(failed("ERR"), "m2", "auth", [1, 0, 1]), "log in", "migrate_cannot_log_in"),
        (calls(failed("ERR"), "m2", "select", [1, 0, 1]), "lacks the database", "target_refuses_keys"),
        (errors(failed("ERR"), "m2", &["OOM"]), "do not show", "target_refuses_keys"),
        (counting(), "nobody drives", "slots_left_open"),
    ] {
        let checked = stall(&[open(cluster)]);

        assert_cause(checked.finding(STALLED), words, situation);
        assert!(!checked.finding(STALLED).summary().contains("earlier migration"));
        assert!(commands(&checked, STALLED).concat().contains("repair close-slots"), "{situation}");
    }
}

#[test]
fn target_that_does_not_import_is_named_before_its_counts_are_read() {
    let mut polls = PollSequence::default();
    let half_open = failed("ERR").migrating("m1", 300, "m2");

    polls.poll(&counting());
    polls.poll(&half_open);
    assert_cause(polls.poll(&half_open).finding(STALLED), "not importing", "slots_left_open");
}

#[test]
fn later_failure_replaces_the_remembered_one() {
    let retried = errors(calls(timed_out(), "m1", "migrate", [2, 0, 2]), "m1", &["ERR"]);
    let retried = errors(calls(retried, "m2", RESTORE, [2, 0, 1]), "m2", &["BUSYKEY"]);
    assert_cause(stall(&[open(timed_out()), open(retried)]).finding(STALLED), "BUSYKEY", "slots_left_open");
}

#[test]
fn later_calls_to_the_target_do_not_change_the_cause() {
    let unreached = open(failed("IOERR"));
    let states = [unreached.clone(), unreached.clone(), calls(unreached, "m2", RESTORE, [9, 0, 0])];
    assert_cause(stall(&states).finding(STALLED), "could not connect", "migrate_cannot_connect");
}

#[test]
fn failure_outlasts_a_reset_of_the_counters_and_a_restart_of_the_exporter() {
    let reset = open(counting());
    let (mut analyzer, checked) = poll_until(1600, &[open(timed_out()), reset.clone()]);
    assert_cause(checked.finding(STALLED), "timed out", "migrate_timed_out");

    let now = checked.0.view.polled_at.plus(Duration::from_secs(5));
    analyzer.restart(now);
    assert_cause(analyzer.poll(&later(&reset, 1605)).finding(STALLED), "timed out", "migrate_timed_out");
}

#[test]
fn failure_of_an_earlier_migration_is_no_cause() {
    let other_slot = timed_out().open_slot(299, "m1", "m2");
    for before in [timed_out(), other_slot] {
        let checked = stall(&[before, open(timed_out())]);
        assert_cause(checked.finding(STALLED), "nobody drives", "slots_left_open");
    }
}

#[test]
fn failure_is_no_cause_when_all_keys_have_moved() {
    let states = [open(timed_out()), open(timed_out()).key_count("m1", 300, 0)];
    assert_cause(stall(&states).finding(STALLED), "no key is left", "slots_left_open");
}

#[test]
fn tool_that_moves_other_keys_is_not_taken_for_stopped() {
    let states = Vec::from_iter((1..=8).map(|count| open(calls(counting(), "m1", "migrate", [count, 0, 0]))));
    assert_cause(stall(&states).finding(STALLED), "still runs MIGRATE", "slots_left_open");
}

#[test]
fn failure_before_the_first_poll_leaves_the_causes_open() {
    let earlier = calls(timed_out(), "m1", "migrate", [50, 0, 1]);
    let checked = poll_once(&earlier.importing("m2", 300, "m1"));

    assert_cause(checked.finding(STALLED), "timed out or could not connect", "migrate_timed_out");
    assert!(checked.finding(STALLED).summary().contains("earlier migration"));
    assert!(steps(&checked, STALLED)[0].text.starts_with("Test whether"));
}

#[test]
fn stopped_migration_has_the_steps_for_its_failure_before_it_counts_as_stalled() {
    let (_, checked) = poll_until(400, &[open(timed_out())]);

    let finding = checked.finding("migration_slow");
    assert!(finding.details.contains("5 keys are left. MIGRATE timed out"), "{}", finding.summary());
    assert_eq!(finding.situation, "migrate_timed_out");
}

#[test]
fn slow_migration_names_a_failure_after_which_keys_have_moved() {
    let retried = calls(calls(timed_out(), "m1", "migrate", [2, 0, 1]), "m2", RESTORE, [2, 0, 0]);
    let states = [open(timed_out()), open(timed_out()), open(retried).key_count("m1", 300, 4)];

    let (_, checked) = poll_until(600, &states);

    let finding = checked.finding("migration_slow");
    assert!(finding.details.contains("4 keys are left. MIGRATE timed out"), "{}", finding.summary());
    assert_eq!(finding.situation, "migrate_has_failed");
}
