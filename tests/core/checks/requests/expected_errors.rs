//! Errors that applications expect: those that the counters of the servers show from before, and those that are configured.

use std::sync::Arc;

use rce_cluster::commands::CommandId;

use super::traffic::Each::{self, Failed, Ok, Rejected, Unknown};
use super::{Traffic, USUAL, describe, priority, usual_and, worst_priority};
use common::analyzed_replies::samples;
use common::scenario::steps;

/// The usual load, and a rate limiter with 15 calls per second of which this share fails.
fn limiter(share: f64) -> Vec<Each> {
    usual_and(&[Ok("eval", 15.0 * (1.0 - share)), Failed("eval", "LIMITED", 15.0 * share)])
}

fn ignoring(commands: &[&str], before: &[Each]) -> Traffic {
    let mut traffic = Traffic::with_past(&[]);
    traffic.timeline.analyzer.setup.limits.ignored_error_commands =
        commands.iter().map(|name| (*name).to_owned()).collect();
    traffic.poll(before, 5);
    traffic
}

#[test]
fn errors_from_before_the_start_are_old_whenever_they_come_back() {
    for quiet_polls in [0, 1, 4, 100] {
        let mut traffic = Traffic::with_past(&[("m1", &limiter(0.2), 4)]);
        traffic.poll_shards(&USUAL, &[], quiet_polls);

        assert_eq!(worst_priority(&traffic.poll_shards(&limiter(0.2), &[], 8)), "P3", "{quiet_polls}");
    }
}

#[test]
fn old_errors_of_one_shard_are_old_on_all_shards() {
    let other_scripts = [Ok("eval", 5000.0)];
    let mut traffic = Traffic::with_past(&[("m2", &limiter(0.2), 4), ("m3", &other_scripts, 4)]);
    traffic.poll(&USUAL, 5);

    assert_eq!(worst_priority(&traffic.poll_shards(&limiter(0.2), &[], 8)), "P3");
}

#[test]
fn errors_are_old_only_up_to_twice_their_share() {
    let after = |share| priority(&Traffic::with_past(&[("m1", &limiter(0.2), 100)]).poll(&limiter(share), 6));

    assert_eq!(after(0.38), "P3");
    assert_eq!(after(0.44), "P2");
    assert_eq!(after(1.0), "P2");
}

#[test]
fn outage_that_began_shortly_before_the_start_is_not_old() {
    let broken = [Failed("get", "WRONGTYPE", 70.0), Ok("set", 30.0)];

    let checked = Traffic::with_past(&[("m1", &USUAL, 100), ("m1", &broken, 10)]).poll(&broken, 2);

    assert!(describe(&checked).1.ends_with("The exporter has not seen when this began."));
}

#[test]
fn few_calls_of_an_old_command_may_fail_more_often_by_chance() {
    let load = |failed: f64| [Ok("eval", 1.0 - failed), Failed("eval", "LIMITED", failed)];
    let mut traffic = Traffic::with_past(&[("m1", &load(0.2), 100)]);
    traffic.poll(&load(0.2), 5);

    assert_eq!(priority(&traffic.poll(&load(0.6), 3)), "P3");
    assert_eq!(priority(&traffic.poll(&load(1.0), 3)), "P2");
}

#[test]
fn single_mistyped_command_makes_no_errors_old() {
    let mut traffic = Traffic::with_past(&[("m2", &[Failed("xadd", "ERR", 0.4)], 1)]);
    traffic.poll(&USUAL, 5);

    assert_eq!(priority(&traffic.poll(&usual_and(&[Failed("xadd", "ERR", 20.0)]), 6)), "P2");
}

#[test]
fn few_errors_of_one_node_count_next_to_the_calls_of_all_nodes() {
    let working = usual_and(&[Ok("incr", 20.0)]);
    let mut traffic = Traffic::with_past(&[("m1", &working, 100), ("m3", &[Failed("incr", "ERR", 1.2)], 1)]);
    let half = usual_and(&[Ok("incr", 10.0), Failed("incr", "ERR", 10.0)]);

    assert_eq!(priority(&traffic.poll(&half, 6)), "P2");
}

#[test]
fn command_that_was_seen_working_and_always_fails_is_not_old() {
    let broken = [Failed("fcall", "ERR", 40.0)];
    let mut traffic = Traffic::with_past(&[("m1", &broken, 100)]);
    traffic.poll(&[Ok("fcall", 40.0)], 5);

    assert_eq!(priority(&traffic.poll(&broken, 6)), "P1");
}

#[test]
fn old_errors_do_not_hide_new_errors_with_the_same_code() {
    let old = usual_and(&[Failed("pfcount", "WRONGTYPE", 500.0), Ok("incr", 2.0)]);
    let mut traffic = Traffic::with_past(&[("m1", &old, 100)]);
    assert_eq!(priority(&traffic.poll(&old, 5)), "P3");

    let new = usual_and(&[Failed("pfcount", "WRONGTYPE", 500.0), Failed("incr", "WRONGTYPE", 2.0)]);
    assert!(describe(&traffic.poll(&new, 6)).1.starts_with("Every INCR on"));
}

#[test]
fn refusals_and_errors_with_a_known_cause_are_never_old() {
    let causes = [
        (Rejected("mget", "NOPERM", 20.0), "permission_is_missing"),
        (Rejected("mget", "CROSSSLOT", 20.0), "keys_are_in_several_slots"),
        (Failed("evalsha", "NOSCRIPT", 20.0), "scripts_are_missing"),
        (Failed("fcall", "ERR", 20.0), "functions_are_missing"),
        (Unknown(20.0), "commands_are_unknown"),
    ];

    for (errors, situation) in causes {
        let mut traffic = Traffic::with_past(&[("m1", &usual_and(&[errors]), 100)]);
        traffic.set("m1", "number_of_libraries", "0");
        traffic.set("m2", "number_of_libraries", "1");

        assert_eq!(describe(&traffic.poll(&usual_and(&[errors]), 6)).0, situation);
    }
}

#[test]
fn errors_of_a_function_that_every_primary_has_can_be_old() {
    let load = usual_and(&[Ok("fcall", 12.0), Failed("fcall", "ERR", 3.0)]);
    let mut traffic = Traffic::with_past(&[("m1", &load, 100)]);
    for name in ["m1", "m2", "m3"] {
        traffic.set(name, "number_of_libraries", "1");
    }

    assert_eq!(priority(&traffic.poll(&load, 6)), "P3");
}

#[test]
fn node_that_misses_the_first_polls_is_read_later() {
    let mut traffic = Traffic::with_past(&[("m1", &limiter(0.2), 100)]);
    let healthy = traffic.cluster.clone();
    traffic.timeline.poll(&healthy.kill("m1"), 2);

    assert_eq!(priority(&traffic.poll(&limiter(0.2), 6)), "P3");
}

#[test]
fn state_file_keeps_old_errors_although_the_servers_have_forgotten_them() {
    let mut traffic = Traffic::with_past(&[("m1", &limiter(0.2), 100)]);
    traffic.poll(&USUAL, 5);

    traffic.timeline.restart(20);
    traffic.reset_counters();
    traffic.poll(&USUAL, 5);

    assert_eq!(priority(&traffic.poll(&limiter(0.2), 6)), "P3");
}

#[test]
fn errors_that_were_seen_to_begin_are_not_old_after_a_long_absence() {
    let mut traffic = Traffic::after(&USUAL, 5);
    traffic.poll(&limiter(0.2), 20);

    traffic.timeline.restart(3600);

    assert_eq!(priority(&traffic.poll(&limiter(0.2), 6)), "P2");
}

#[test]
fn old_errors_are_new_again_after_more_than_a_week_without_them() {
    for (days, expected) in [(6, "P3"), (9, "P2")] {
        let mut traffic = Traffic::with_past(&[("m1", &limiter(0.2), 100)]);
        traffic.poll(&USUAL, 5);

        traffic.timeline.seconds += days * 86_400;
        traffic.poll(&USUAL, 5);

        assert_eq!(priority(&traffic.poll(&limiter(0.2), 6)), expected, "{days}");
    }
}

#[test]
fn ignored_codes_do_not_count() {
    let load = usual_and(&[Failed("eval", "LIMITED", 20.0), Failed("incr", "WRONGTYPE", 20.0)]);
    let cases = [(["WRONGTYPE", "other"], ""), (["WRONGTYPE", "LIMITED"], ""), (["ERR", "LIMITED"], "P2")];

    for (ignored, expected) in cases {
        let mut traffic = Traffic::after(&usual_and(&[Ok("incr", 20.0)]), 5);
        traffic.timeline.analyzer.setup.limits.ignored_error_codes = ignored.map(str::to_owned).into();

        assert_eq!(priority(&traffic.poll(&load, 6)), expected, "{ignored:?}");
    }
}

#[test]
fn ignored_command_hides_only_its_own_errors() {
    let mut traffic = ignoring(&["rename", "xgroup"], &usual_and(&[Ok("rename", 9.0), Ok("incr", 1.0)]));

    let expected = [Failed("rename", "ERR", 90.0), Failed("xgroup|destroy", "NOGROUP", 9.0)];
    let checked = traffic.poll(&usual_and(&expected), 6);

    assert_eq!(priority(&checked), "");
    let (_, failed_requests) = super::figures::read_counters(&checked);
    assert_eq!(failed_requests, 0);

    for code in ["ERR", "WRONGTYPE"] {
        let checked = traffic.poll(&usual_and(&[&expected[..], &[Failed("incr", code, 1.0)]].concat()), 6);
        let (_, summary) = describe(&checked);
        assert!(summary.starts_with(&format!("Every INCR on 10.0.0.1:6379 has failed with {code}")));
    }
}

#[test]
fn ignored_command_that_is_refused_counts() {
    let refusals = [
        Rejected("evalsha", "NOPERM", 20.0),
        Rejected("evalsha", "CROSSSLOT", 20.0),
        Failed("evalsha", "NOSCRIPT", 20.0),
    ];

    for refusal in refusals {
        let checked = ignoring(&["evalsha"], &USUAL).poll(&usual_and(&[refusal]), 6);
        assert_eq!(priority(&checked), "P2");
    }

    let checked = ignoring(&["evalsha"], &USUAL).poll(&usual_and(&[Failed("evalsha", "OOM", 20.0)]), 6);
    assert_eq!(checked.findings("commands_refused").len(), 1);
}

#[test]
fn ignored_script_includes_the_command_that_makes_it_fail() {
    let working = usual_and(&[Ok("eval", 9.0), Ok("rename", 9.0), Ok("incr", 20.0)]);
    let expected = [Failed("eval", "ERR", 30.0), Failed("rename", "", 30.0)];

    for ignored in [&["eval"][..], &["eval", "rename"]] {
        let mut traffic = ignoring(ignored, &working);
        assert_eq!(priority(&traffic.poll(&usual_and(&expected), 6)), "");

        let broken = usual_and(&[&expected[..], &[Failed("incr", "ERR", 20.0)]].concat());
        let checked = traffic.poll(&broken, 6);
        let (_, summary) = describe(&checked);
        assert!(summary.contains("(20/s)"), "{summary}");
    }
}

#[test]
fn ignored_script_and_another_ignored_command_are_both_ignored() {
    let expected = [
        Failed("eval", "ERR", 30.0),
        Failed("renamenx", "", 30.0),
        Failed("rename", "ERR", 30.0),
        Unknown(1.0),
    ];

    let checked = ignoring(&["eval", "rename"], &USUAL).poll(&usual_and(&expected), 6);

    assert_eq!(priority(&checked), "");
}

#[test]
fn advice_offers_to_ignore_the_command_and_not_its_code() {
    let checked = super::change(&USUAL, &usual_and(&[Failed("rename", "ERR", 20.0)]));

    let steps = steps(&checked, "requests_failing");
    let last = &steps.last().unwrap().text;
    assert!(last.contains("add `RENAME` to `limits.ignored_error_commands`"), "{last}");
}

#[test]
fn denied_command_of_the_exporter_is_no_error_of_the_failing_application() {
    let load = usual_and(&[Failed("rename", "ERR", 20.0), Rejected("get", "MOVED", 5.0)]);
    let mut traffic = Traffic::after(&load, 1);

    // The denial follows INFO, and precedes INFO commandstats. So the next reply has it only by code.
    let checked = traffic.poll(&[&load[..], &[Rejected("", "NOPERM", 1.0)]].concat(), 1);

    let denials =
        samples(&Arc::new(checked.0)).value("rediscluster_request_errors_total", &[("error", "NOPERM")]);
    assert_eq!(denials, 0.0);
}

#[test]
fn denied_commands_of_the_exporter_are_no_errors_without_the_counts_by_command() {
    let mut traffic = Traffic::with_past(&[]);
    let mut cluster = traffic.cluster.clone();

    let denied = [
        CommandId::ConfigGet,
        CommandId::LastSave,
        CommandId::Time,
        CommandId::SlowlogLen,
        CommandId::LatencyLatest,
    ];
    for command in denied {
        cluster = cluster.refuse("m1", command, "NOPERM this user has no permissions");
    }

    let counted = |count: u32| {
        let cluster = cluster.clone().info("m1", "total_commands_processed", "0");
        cluster.info("m1", "errorstat_NOPERM", &format!("count={count}"))
    };

    traffic.timeline.poll(&counted(0), 1);
    assert_eq!(priority(&traffic.timeline.poll(&counted(5), 1)), "");
    assert_eq!(priority(&traffic.timeline.poll(&counted(500), 1)), "P2");
}

#[test]
fn errors_of_a_tool_that_runs_once_a_minute_stay_one_finding() {
    let with_tool = usual_and(&[Failed("pfcount", "WRONGTYPE", 30.0)]);
    let mut traffic = Traffic::with_past(&[("m1", &with_tool, 1)]);

    let mut priorities = Vec::new();
    for _ in 0..4 {
        priorities.extend(traffic.poll_shards(&USUAL, &[], 11).iter().map(priority));
        priorities.push(priority(&traffic.poll(&with_tool, 1)));
    }

    priorities.dedup();
    assert_eq!(priorities, ["", "P3", "", "P3"]);
}
