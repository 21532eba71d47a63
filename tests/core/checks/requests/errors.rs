//! Errors that concern the request itself.

use super::traffic::Each::{Counter, Failed, Ok, Rejected, Unknown};
use super::{Traffic, USUAL, change, describe, priority, usual_and};
use common::scenario::commands;

#[test]
fn half_of_the_requests_page_only_if_fewer_succeed() {
    let denied = change(&USUAL, &[Rejected("get", "NOPERM", 70.0), Ok("set", 30.0)]);

    assert_eq!(priority(&denied), "P1");
    assert_eq!(
        denied.finding("commands_refused").summary(),
        "Every GET on 10.0.0.1:6379 has failed with NOPERM for 25 s (70/s). The user lacks a permission. 30 requests/s succeed, \
         usually 100/s."
    );
    assert_eq!(commands(&denied, "commands_refused"), ["redis-cli -h 10.0.0.1 -p 6379 ACL LOG 5"]);

    let added = change(&USUAL, &usual_and(&[Failed("incr", "WRONGTYPE", 900.0)]));
    assert_eq!(priority(&added), "P2");
}

#[test]
fn missing_consumer_group_is_created_again() {
    let before = usual_and(&[Ok("xreadgroup", 30.0)]);

    let checked = change(&before, &usual_and(&[Failed("xreadgroup", "NOGROUP", 30.0)]));

    assert_eq!(describe(&checked).0, "group_is_missing");
    assert_eq!(
        commands(&checked, "requests_failing"),
        ["redis-cli -h 10.0.0.1 -p 6379 XGROUP CREATE KEY GROUP 0"]
    );
}

#[test]
fn share_and_rate_have_a_minimum() {
    let with_errors = |share: f64, requests: f64| {
        let after = [Ok("get", requests * (1.0 - share)), Failed("get", "WRONGTYPE", requests * share)];
        priority(&change(&[Ok("get", requests)], &after))
    };

    assert_eq!(with_errors(0.06, 100.0), "P2");
    assert_eq!(with_errors(0.04, 100.0), "");
    assert_eq!(with_errors(0.2, 2.0), "");
}

#[test]
fn rare_command_counts_if_it_has_worked() {
    let broken = usual_and(&[Failed("hincrby", "ERR", 1.0)]);
    assert_eq!(priority(&change(&usual_and(&[Ok("hincrby", 1.0)]), &broken)), "P2");
    assert_eq!(priority(&change(&USUAL, &broken)), "P3");

    let mut subscribed = Traffic::after(&[Ok("subscribe", 1.0)], 1);
    subscribed.poll(&USUAL, 5);
    assert_eq!(priority(&subscribed.poll(&usual_and(&[Rejected("subscribe", "NOPERM", 1.0)]), 6)), "P2");
}

#[test]
fn new_primary_is_compared_with_the_previous_one() {
    let mut traffic = Traffic::after(&usual_and(&[Ok("fcall", 2.0)]), 5);
    traffic.set("m2", "number_of_libraries", "1");
    traffic.set("r1", "number_of_libraries", "0");
    traffic.cluster = traffic.cluster.clone().promote("r1");
    traffic.node = "r1";

    let checked = traffic.poll(&usual_and(&[Failed("fcall", "ERR", 2.0)]), 26);

    let summary = "Every FCALL on 10.0.0.4:6379 has failed with ERR for 2 min (2.0/s). This node has no function library, and \
                   10.0.0.2:6379 has 1.";
    assert_eq!(describe(&checked), ("functions_are_missing", summary));
    assert_eq!(checked.is_due("requests_failing"), Some(true));
}

#[test]
fn error_that_was_seen_to_begin_stays_urgent_also_after_a_restart() {
    let mut traffic = Traffic::after(&USUAL, 5);
    let broken = [Failed("get", "WRONGTYPE", 70.0), Ok("set", 30.0)];

    assert_eq!(priority(&traffic.poll(&broken, 90)), "P1");

    traffic.timeline.restart(20);
    traffic.reset_counters();
    assert_eq!(priority(&traffic.poll(&broken, 3)), "P1");
    assert_eq!(priority(&traffic.poll(&USUAL, 5)), "");
}

#[test]
fn scripts_are_judged_by_their_own_failures() {
    let working = [Ok("evalsha", 10.0), Ok("hget", 210.0)];

    let broken = [Failed("evalsha", "WRONGTYPE", 10.0), Ok("hget", 200.0), Failed("hget", "", 10.0)];
    let checked = change(&working, &broken);
    let (_, summary) = describe(&checked);
    assert!(summary.starts_with("Every EVALSHA on 10.0.0.1:6379 has failed with WRONGTYPE"));

    let some = [Ok("evalsha", 8.0), Failed("evalsha", "ERR", 2.0), Ok("hget", 210.0)];
    let checked = change(&working, &some);
    let (_, summary) = describe(&checked);
    assert!(summary.starts_with("20 % of the EVALSHA calls on 10.0.0.1:6379 have failed with ERR"));
}

#[test]
fn direct_errors_count_next_to_scripts_if_the_counters_prove_them() {
    let with_scripts = usual_and(&[Ok("evalsha", 5.0), Ok("hget", 5.0)]);
    let replaced = [&with_scripts[1..], &[Failed("get", "WRONGTYPE", 70.0)]].concat();
    assert_eq!(priority(&change(&with_scripts, &replaced)), "P1");

    let added = [&with_scripts[..], &[Failed("incr", "WRONGTYPE", 40.0)]].concat();
    assert_eq!(priority(&change(&with_scripts, &added)), "");

    // All but five commands per second came over the network.
    let read = [&added[..], &[Counter("total_reads_processed", 145.0)]].concat();
    assert_eq!(priority(&change(&with_scripts, &read)), "P2");
}

#[test]
fn code_and_command_are_paired_only_where_their_counts_match() {
    let before = usual_and(&[Ok("incr", 20.0), Ok("lpush", 20.0)]);
    let summary = |incr| {
        let after = usual_and(&[Failed("incr", "ERR", incr), Failed("lpush", "WRONGTYPE", 20.0)]);
        describe(&change(&before, &after)).1.to_owned()
    };

    assert_eq!(
        summary(10.0),
        "23 % of the requests on 10.0.0.1:6379 have failed for 25 s (30/s). Errors: WRONGTYPE 20/s, ERR 10/s. Failing commands: \
         LPUSH 20/s, INCR 10/s."
    );
    assert!(!summary(20.0).contains(" with "));
}

#[test]
fn causes_have_their_own_steps() {
    let causes = [
        (Failed("evalsha", "NOSCRIPT", 20.0), "scripts_are_missing"),
        (Rejected("mget", "CROSSSLOT", 20.0), "keys_are_in_several_slots"),
        (Unknown(20.0), "commands_are_unknown"),
        (Failed("xreadgroup", "NOGROUP", 20.0), "group_is_missing"),
    ];

    for (errors, situation) in causes {
        assert_eq!(describe(&change(&USUAL, &usual_and(&[errors]))).0, situation);
    }
}

#[test]
fn code_of_a_script_appears_nowhere() {
    let checked = change(&USUAL, &usual_and(&[Failed("eval", "alice@example.com", 20.0)]));

    assert!(describe(&checked).1.contains("have an error code of a script or module"));
    assert!(!format!("{:?}", checked.0.problems.check_results()).contains("alice"));
}

#[test]
fn errors_on_a_replica_do_not_page() {
    let mut traffic = Traffic::after(&[], 1);
    traffic.node = "r1";
    traffic.poll(&USUAL, 5);

    let checked = traffic.poll(&[Rejected("get", "NOPERM", 70.0), Ok("set", 30.0)], 6);

    assert_eq!(priority(&checked), "P2");
}
