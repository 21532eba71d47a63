//! Which failovers are confirmed handovers, what their findings recommend, and when their alert counts as planned.

use std::sync::Arc;

use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::finding::Severity;

use crate::checks::polls::{POLL, PollSequence, healthy, later, poll_all};
use crate::checks::timeline::{Timeline, failed};
use common::analyzed_replies::samples;
use common::scenario::{Analyzer, CheckedPoll, commands, evidence};
use common::simulated_cluster::{Cluster, START};

const CHECK: &str = "failover_happened";

/// Sets how many handovers a node has requested, and how often it has run CLUSTER FAILOVER.
fn counted(cluster: Cluster, name: &str, requests: u64, calls: u64) -> Cluster {
    let line = format!("calls={calls},usec=9,rejected_calls=0,failed_calls=0");
    let cluster = cluster.cluster_info(name, "cluster_stats_messages_mfstart_sent", &requests.to_string());
    cluster.info(name, "cmdstat_cluster|failover", &line)
}

fn requested() -> Cluster {
    counted(healthy(), "r1", 1, 1)
}

fn handed_over() -> Cluster {
    requested().promote("r1")
}

fn handed_back() -> Cluster {
    counted(handed_over(), "m1", 1, 1).promote("m1")
}

fn restarted(cluster: Cluster, name: &str) -> Cluster {
    cluster.info(name, "run_id", "restarted").info(name, "uptime_in_seconds", "2")
}

/// Whether the metrics report the alert as planned; `None` if it is not due.
fn is_planned(checked: &CheckedPoll) -> Option<bool> {
    let samples = samples(&Arc::new(checked.0.clone()));
    let is_set = |name| samples.all(name, &[("check", CHECK)]).any(|(_, value)| value == 1.0);
    is_set("rediscluster_alert").then(|| is_set("rediscluster_alert_planned"))
}

fn alert_text(checked: &CheckedPoll) -> &str {
    checked.0.alerts.iter().find(|alert| alert.check == CHECK).and_then(|it| it.text.as_deref()).unwrap()
}

#[track_caller]
fn assert_confirmed(checked: &CheckedPoll) {
    let finding = checked.finding(CHECK);
    assert!(finding.summary().starts_with("Planned handover "), "{}", finding.summary());
    checked.assert_steps(CHECK, &["The handover itself needs no action."]);
    assert_eq!(commands(checked, CHECK).len(), 0);
    assert_eq!(is_planned(checked), Some(true));
    assert_eq!(evidence(finding, "uncovered"), "0 ms");

    let page = rce_output::status::render_events_page(&crate::checks::incidents::to_status(checked));
    assert!(page.contains("<b>planned failover</b>"), "{page}");
}

#[track_caller]
fn assert_unconfirmed(checked: &CheckedPoll, situation: &str) {
    assert!(checked.firing().contains(&CHECK));
    assert_eq!(checked.finding(CHECK).situation, situation);
    assert_eq!(is_planned(checked), Some(false));

    let claims_silence = checked.shown_steps(CHECK).iter().any(|step| step.contains("did not reply"));
    if situation != "old_primary_did_not_reply" {
        assert!(!claims_silence);
    }
}

/// A poll in which the counts by command are those of an earlier one.
fn poll_without_counts(polls: &mut PollSequence, cluster: &Cluster) -> CheckedPoll {
    polls.poll_with(cluster, |_, snapshot| snapshot.command_stats_at = Some(START))
}

#[test]
fn failover_at_a_shutdown_is_a_handover_only_with_that_setting() {
    // The value of `shutdown-on-sigterm`, whether the process has ended, and whether the alert is planned.
    let cases = [("failover", true, true), ("failover", false, false), ("default", true, false)];

    for (setting, has_ended, expected) in cases {
        let before = healthy().setting("m1", "shutdown-on-sigterm", setting);
        let after = counted(before.clone(), "r1", 0, 1).promote("r1");
        let after = if has_ended { restarted(after, "m1") } else { after };

        let mut timeline = Timeline::new();
        timeline.poll(&before, 2);

        assert_eq!(is_planned(&timeline.poll(&after, 4)), Some(expected), "{setting}, {has_ended}");
    }
}

#[test]
fn handover_is_confirmed_within_one_poll_of_its_request() {
    assert_confirmed(&poll_all(&[healthy(), handed_over()]));
    assert_confirmed(&poll_all(&[healthy(), requested(), handed_over()]));

    let late = poll_all(&[healthy(), requested(), requested(), handed_over()]);
    assert_unconfirmed(&late, "old_primary_kept_replying");
}

#[test]
fn force_and_takeover_are_not_confirmed_even_after_a_request() {
    let forced = counted(healthy(), "r1", 0, 1).promote("r1");
    let after_timeout = counted(healthy(), "r1", 1, 2).promote("r1");

    for polls in [
        vec![healthy(), forced],
        vec![healthy(), after_timeout.clone()],
        vec![healthy(), requested(), after_timeout],
    ] {
        let checked = poll_all(&polls);

        assert_unconfirmed(&checked, "old_primary_kept_replying");
        checked
            .assert_steps(CHECK, &["Read in the log of `10.0.0.4:6379` why it took over", "Check whether"]);
    }
}

#[test]
fn request_of_another_replica_confirms_nothing() {
    let before = Cluster::healthy(3, 2);
    let forced = counted(counted(before.clone(), "r1_1", 1, 1), "r1_2", 0, 1).promote("r1_2");
    assert_unconfirmed(&poll_all(&[before, forced]), "old_primary_kept_replying");
}

#[test]
fn earlier_requests_and_failed_calls_do_not_count() {
    let retried = counted(healthy(), "r1", 2, 2).promote("r1");
    assert_confirmed(&poll_all(&[healthy(), requested(), requested(), retried]));

    // A script has sent the command again, to the node that is the primary by then.
    let line = "calls=2,usec=9,rejected_calls=0,failed_calls=1";
    assert_confirmed(&poll_all(&[healthy(), handed_over().info("r1", "cmdstat_cluster|failover", line)]));
}

#[test]
fn old_primary_must_reply_until_the_roles_change() {
    let missed = poll_all(&[healthy(), requested().hide("m1"), handed_over()]);
    assert_unconfirmed(&missed, "old_primary_did_not_reply");
    missed.assert_steps(CHECK, &["Find out why `10.0.0.1:6379` did not reply."]);

    let died = requested().kill("m1").promote("r1");
    // The alert waits for that of the failed node, or for its return.
    assert_eq!(poll_all(&[healthy(), died.clone()]).is_due(CHECK), None);
    assert_unconfirmed(&poll_all(&[healthy(), died, handed_over()]), "old_primary_did_not_reply");

    // The exporter reaches the old primary, and only its peers do not.
    let flagged = healthy().seen_by_all("m1", FailureFlag::Fail);
    assert_unconfirmed(&poll_all(&[healthy(), flagged, handed_over()]), "old_primary_kept_replying");
}

#[test]
fn failure_between_two_polls_is_not_confirmed() {
    let fast = |cluster: Cluster| cluster.setting("m1", "cluster-node-timeout", "2000");
    let failed = handed_over().cluster_info("r1", "cluster_stats_messages_fail_received", "1");
    assert_unconfirmed(&poll_all(&[fast(healthy()), fast(failed.clone())]), "old_primary_kept_replying");

    assert_confirmed(&poll_all(&[fast(healthy()), fast(handed_over())]));

    // The default timeout is longer than a poll, so the message is about another node.
    assert_confirmed(&poll_all(&[healthy(), failed]));
}

#[test]
fn nodes_may_restart_just_before_and_after_a_handover() {
    assert_confirmed(&poll_all(&[healthy(), handed_over().kill("m1")]));
    assert_confirmed(&poll_all(&[healthy(), restarted(handed_over(), "m1")]));

    // The previous process had the same counts.
    assert_confirmed(&poll_all(&[requested(), restarted(handed_over(), "r1")]));
    let down = healthy().kill("r1");
    assert_confirmed(&poll_all(&[healthy(), down.clone(), down, restarted(handed_over(), "r1")]));
}

#[test]
fn failover_and_restart_between_two_polls_were_requested() {
    let checked = poll_all(&[healthy(), restarted(healthy().promote("r1"), "m1")]);
    assert_unconfirmed(&checked, "failover_was_requested");
}

#[test]
fn poll_in_the_middle_of_a_handover_does_not_hide_it() {
    let halfway = handed_over().told("r1", "r1", |row| {
        row.primary = Some("m1".to_owned());
        row.slots = [(0, 0); 0].into_iter().collect();
    });

    // The old primary can also be queried first, so that both claim the slots.
    let both = requested().claims("r1", 0..=5460);

    for middle in [halfway, both] {
        let during = poll_all(&[healthy(), middle.clone()]);
        let problems = during.0.problems.check_results().iter().filter(|it| !it.state.findings().is_empty());
        let pages = problems.filter(|it| it.severity == Severity::P1).map(|it| it.check.code);
        assert_eq!(Vec::from_iter(pages), [""; 0]);
        assert!(during.0.alerts.iter().all(|alert| !alert.is_due || alert.is_planned == Some(true)));

        let after = poll_all(&[healthy(), middle, handed_over()]);
        assert_confirmed(&after);
        assert_eq!(after.firing(), vec![CHECK]);
        assert_eq!(after.0.history.service.gaps.len(), 0);
    }

    assert_confirmed(&poll_all(&[healthy(), handed_over().hide("r1"), handed_over()]));
}

#[test]
fn nothing_is_confirmed_without_counts_from_before_and_after() {
    let deny = |cluster: Cluster| cluster.refuse("r1", CommandId::CommandStats, "NOPERM no permissions");
    let only_request = healthy().cluster_info("r1", "cluster_stats_messages_mfstart_sent", "1").promote("r1");
    let reset = |cluster: Cluster| cluster.info("r1", "total_commands_processed", "3");

    for polls in [
        vec![deny(healthy()), deny(only_request.clone())],
        // Redis 6.2 does not count subcommands.
        vec![healthy(), only_request],
        vec![healthy(), reset(handed_over())],
        vec![healthy(), requested(), reset(handed_over())],
        // The exporter has started after the request.
        vec![requested(), handed_over()],
    ] {
        assert_unconfirmed(&poll_all(&polls), "old_primary_kept_replying");
    }

    assert_confirmed(&poll_all(&[requested(), reset(healthy()), reset(handed_over())]));
}

#[test]
fn nothing_is_confirmed_after_a_pause_of_the_exporter() {
    let mut analyzer = Analyzer::new();
    analyzer.poll(&healthy());
    assert_unconfirmed(&analyzer.poll(&later(&handed_over(), 30)), "old_primary_kept_replying");
}

#[test]
fn alert_waits_for_the_counts_and_keeps_its_label_meanwhile() {
    let mut polls = PollSequence::default();
    polls.poll(&healthy());

    let waiting = poll_without_counts(&mut polls, &handed_over());
    assert_eq!(waiting.firing(), vec![CHECK]);
    assert_eq!(is_planned(&waiting), None);

    assert_confirmed(&polls.poll(&handed_over()));

    assert_eq!(is_planned(&poll_without_counts(&mut polls, &handed_back())), Some(true));
    assert_confirmed(&polls.poll(&handed_back()));
}

#[test]
fn alert_does_not_wait_for_long_or_without_a_request() {
    let mut polls = PollSequence::default();
    polls.poll(&healthy());

    let mut states = Vec::new();
    for _ in 0..4 {
        states.push(is_planned(&poll_without_counts(&mut polls, &handed_over())));
    }
    assert_eq!(states, [None, None, None, Some(false)]);

    assert_eq!(is_planned(&poll_without_counts(&mut polls, &handed_over().promote("m1"))), Some(false));

    let mut polls = PollSequence::default();
    polls.poll(&healthy());
    assert_eq!(is_planned(&poll_without_counts(&mut polls, &healthy().promote("r1"))), Some(false));
}

#[test]
fn failure_after_a_handover_is_sent_at_once_with_its_own_text() {
    let checked = poll_all(&[healthy(), handed_over(), handed_over().kill("r1").promote("m1")]);

    assert_unconfirmed(&checked, "old_primary_did_not_reply");
    let text = alert_text(&checked);
    assert!(text.starts_with("Failover at 08:53:30 UTC: 10.0.0.1:6379 took over"), "{text}");
}

#[test]
fn handover_does_not_hide_an_earlier_failure() {
    let failed_over = healthy().promote("r1");
    let back = counted(failed_over.clone(), "m1", 1, 1).promote("m1");

    let mut polls = PollSequence::default();
    for cluster in [healthy(), healthy().kill("m1"), failed_over] {
        polls.poll(&cluster);
    }

    let checked = polls.poll(&back);
    assert_unconfirmed(&checked, "old_primary_did_not_reply");
    assert!(checked.finding(CHECK).summary().contains(" Failover at 08:53:30 UTC: 10.0.0.4:6379 took over"));

    // A new label would resolve the ticket while its alert goes on.
    let checked = polls.poll_at(START.plus(POLL * 183), &back, |_, _| ());
    assert_eq!(evidence(checked.finding(CHECK), "failovers"), "1");
    assert_eq!(is_planned(&checked), Some(false));
}

#[test]
fn third_handover_of_a_shard_is_sent() {
    let again = counted(handed_back(), "r1", 2, 2).promote("r1");
    assert_confirmed(&poll_all(&[healthy(), handed_over(), handed_back()]));
    assert_unconfirmed(&poll_all(&[healthy(), handed_over(), handed_back(), again]), "repeated_handovers");
}

#[test]
fn state_file_keeps_what_was_confirmed() {
    for (after, is_handover) in [(handed_over(), true), (healthy().promote("r1"), false)] {
        let mut polls = PollSequence::default();
        polls.poll(&healthy());
        let saved = polls.poll(&after);

        polls.analyzer.restart(saved.0.view.polled_at);
        polls.poll(&after);
        let checked = polls.poll(&after);

        assert_eq!(is_planned(&checked), Some(is_handover));
        assert_eq!(checked.finding(CHECK).situation, saved.finding(CHECK).situation);
    }
}

#[test]
fn failover_while_the_exporter_was_away_may_be_earlier_than_its_first_poll() {
    let find_summary = |is_away: bool| {
        let mut timeline = Timeline::new();
        timeline.poll(&healthy(), 2);
        if is_away {
            timeline.restart(120);
        }
        timeline.poll(&failed(healthy(), "m1").promote("r1"), 2).finding(CHECK).summary()
    };

    assert!(find_summary(true).contains("at that time or earlier"));
    assert!(!find_summary(false).contains("or earlier"));
}
