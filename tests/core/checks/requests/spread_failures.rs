//! Failures that come and go, or that only a share of the writes shows. They add up over five minutes.

use super::traffic::{Each, Traffic};
use super::{USUAL, describe, usual_and};
use common::scenario::CheckedPoll;

const CHECK: &str = "requests_failing";

/// The usual application, whose writes are all refused with this code.
fn refuse_writes(code: &'static str) -> Vec<Each> {
    vec![Each::Ok("get", 70.0), Each::Rejected("set", code, 30.0)]
}

/// A load that returns. Its times are numbers of polls.
struct Pattern<'a> {
    usual: &'a [Each],
    faulty: &'a [Each],
    length: usize,
    period: usize,
}

impl Pattern<'_> {
    /// Polls so many times, beginning with the fault, and returns all results.
    fn play(&self, traffic: &mut Traffic, polls: usize) -> Vec<CheckedPoll> {
        let choose_load = |poll| if poll % self.period < self.length { self.faulty } else { self.usual };
        (0..polls).map(|poll| traffic.poll(choose_load(poll), 1)).collect()
    }
}

fn find_first_due(polls: &[CheckedPoll]) -> Option<usize> {
    polls.iter().position(|checked| checked.is_due(CHECK) == Some(true))
}

#[test]
fn returning_refusals_alert_within_five_minutes_and_name_their_code() {
    // The code, the polls of each refusal, the polls of a period, and the situation.
    let cases = [
        ("NOREPLICAS", 1, 12, "replicas_are_late_at_times"),
        ("OOM", 1, 2, "memory_is_full_at_times"),
        ("MISCONF", 4, 50, "saving_fails_at_times"),
        ("CLUSTERDOWN", 2, 9, "node_refuses_at_times"),
        ("NOPERM", 2, 25, "permission_is_missing"),
        ("READONLY", 1, 16, "other_errors"),
    ];
    for (code, length, period, situation) in cases {
        let pattern = Pattern { usual: &USUAL, faulty: &refuse_writes(code), length, period };

        let polls = pattern.play(&mut Traffic::after(&USUAL, 20), 60);

        let due = find_first_due(&polls).unwrap_or_else(|| panic!("{code} has no alert"));
        let (found, summary) = describe(&polls[due]);
        assert_eq!(found, situation);
        assert!(
            summary.contains(&format!("of the writes on 10.0.0.1:6379 have failed with {code}")),
            "{summary}"
        );
    }
}

#[test]
fn finding_lasts_between_the_refusals_and_ends_within_five_minutes_after_the_last() {
    let pattern = Pattern { usual: &USUAL, faulty: &refuse_writes("NOREPLICAS"), length: 1, period: 14 };
    let mut traffic = Traffic::after(&USUAL, 5);

    let polls = pattern.play(&mut traffic, 130);

    let due = find_first_due(&polls).unwrap();
    assert!(polls[due..].iter().all(|checked| checked.findings(CHECK).len() == 1));
    assert_eq!(
        describe(&polls[129]).1,
        "8.3 % of the writes on 10.0.0.1:6379 have failed with NOREPLICAS within 5 min. They failed in 5 separate periods. \
         Too few of its replicas are in sync at those times."
    );
    assert!(traffic.poll(&USUAL, 40).is_clear(CHECK));
}

#[test]
fn refused_scripts_count_although_each_successful_script_runs_many_writes() {
    let usual = [Each::Ok("evalsha", 20.0), Each::Ok("hset", 200.0)];
    let faulty = [Each::Failed("evalsha", "OOM", 20.0), Each::Rejected("hset", "", 20.0)];
    let pattern = Pattern { usual: &usual, faulty: &faulty, length: 1, period: 10 };

    let polls = pattern.play(&mut Traffic::after(&usual, 5), 60);

    let summary = describe(&polls[find_first_due(&polls).unwrap()]).1;
    assert!(summary.contains("of the scripts on 10.0.0.1:6379 have failed with OOM"), "{summary}");
}

#[test]
fn single_refusal_and_rare_refusals_have_no_alert() {
    // One refusal of 40 s, and refusals of 5 s that take 3 % of the time.
    for (length, period) in [(8, 1000), (1, 33)] {
        let pattern = Pattern { usual: &USUAL, faulty: &refuse_writes("OOM"), length, period };

        let polls = pattern.play(&mut Traffic::after(&USUAL, 60), 70);

        assert!(polls.iter().all(|checked| checked.findings(CHECK).is_empty()), "{length} of {period}");
        assert!(polls.iter().all(|checked| checked.is_due("commands_refused") != Some(true)));
    }
}

#[test]
fn refusal_that_has_paged_leaves_no_finding_after_its_repair() {
    let mut traffic = Traffic::after(&USUAL, 5);
    traffic.poll(&refuse_writes("OOM"), 1);
    traffic.poll(&USUAL, 40);
    assert_eq!(traffic.poll(&refuse_writes("OOM"), 16).is_due("commands_refused"), Some(true));

    for _ in 0..65 {
        assert!(traffic.poll(&USUAL, 1).findings(CHECK).is_empty());
    }
}

#[test]
fn many_reads_do_not_hide_that_a_share_of_the_writes_fails() {
    let usual = [Each::Ok("get", 900.0), Each::Ok("set", 50.0)];
    let faulty = [Each::Ok("get", 900.0), Each::Ok("set", 46.0), Each::Failed("set", "WRONGTYPE", 4.0)];
    let mut traffic = Traffic::after(&usual, 60);

    let checked = traffic.poll(&faulty, 60);

    assert_eq!(checked.is_due(CHECK), Some(true));
    assert_eq!(
        describe(&checked).1,
        "8 % of the writes on 10.0.0.1:6379 have failed with WRONGTYPE within 5 min."
    );
    assert!(traffic.poll(&usual, 1).is_clear(CHECK));
}

#[test]
fn job_that_has_always_had_errors_has_no_alert() {
    let usual = usual_and(&[Each::Ok("rename", 10.0)]);
    let job = usual_and(&[Each::Ok("rename", 10.0), Each::Failed("rename", "ERR", 50.0)]);
    let pattern = Pattern { usual: &usual, faulty: &job, length: 1, period: 12 };

    let mut old = Traffic::with_past(&[("m1", &usual, 110), ("m1", &job, 10)]);
    old.poll(&usual, 3);
    assert_eq!(find_first_due(&pattern.play(&mut old, 60)), None);

    assert!(find_first_due(&pattern.play(&mut Traffic::after(&usual, 3), 60)).is_some());
}
