//! Errors that are no failed requests. Each begins at the worst moment: when the requests have almost stopped.

use super::traffic::Each::{self, Counter, Failed, Ok, Rejected, Unknown};
use super::{Traffic, USUAL, change, priority, usual_and};
use common::simulated_cluster::Cluster;

#[track_caller]
fn assert_quiet(errors: &[Each]) {
    let worked =
        [Ok("evalsha", 1.0), Ok("exec", 1.0), Ok("xgroup|create", 1.0), Ok("incr", 1.0), Ok("ping", 1.0)];

    let checked = change(&usual_and(&worked), &[&[Ok("get", 1.0)], errors].concat());

    assert_eq!(priority(&checked), "");
    assert!(checked.is_clear("requests_failing"));
    let (_, failed_requests) = super::figures::read_counters(&checked);
    assert_eq!(failed_requests, 0);
}

#[test]
fn redirects_are_normal() {
    assert_quiet(&[
        Rejected("set", "MOVED", 50.0),
        Rejected("get", "ASK", 9.0),
        Rejected("mget", "TRYAGAIN", 9.0),
    ]);
    assert_quiet(&[Rejected("set", "MOVED", 50.0), Failed("exec", "EXECABORT", 50.0)]);
}

#[test]
fn errors_that_scripts_may_have_handled_are_normal() {
    assert_quiet(&[Ok("evalsha", 10.0), Failed("incr", "WRONGTYPE", 10.0)]);
    assert_quiet(&[
        Ok("fcall", 10.0),
        Failed("lpush", "WRONGTYPE", 200.0),
        Unknown(10.0),
        Rejected("hget", "ERR", 10.0),
    ]);
    assert_quiet(&[Ok("eval", 10.0), Rejected("keys", "NOPERM", 10.0)]);
}

#[test]
fn missing_script_that_is_loaded_is_normal() {
    assert_quiet(&[Failed("evalsha", "NOSCRIPT", 10.0), Ok("eval", 10.0)]);
    assert_quiet(&[Failed("evalsha", "NOSCRIPT", 10.0), Ok("script|load", 10.0), Ok("evalsha", 10.0)]);
}

#[test]
fn existing_consumer_group_is_normal() {
    assert_quiet(&[Failed("xgroup|create", "BUSYGROUP", 10.0)]);
}

#[test]
fn greetings_that_the_server_lacks_are_normal() {
    assert_quiet(&[
        Counter("total_connections_received", 10.0),
        Unknown(30.0),
        Failed("hello", "NOPROTO", 10.0),
    ]);
    assert_quiet(&[
        Rejected("client|setinfo", "NOPERM", 20.0),
        Failed("auth", "ERR", 10.0),
        Failed("select", "ERR", 10.0),
    ]);
}

#[test]
fn unknown_commands_of_many_monitors_are_normal() {
    assert_quiet(&[Ok("info", 15.0), Unknown(20.0)]);
}

#[test]
fn errors_of_exporters_and_probes_are_normal() {
    assert_quiet(&[Rejected("ping", "NOAUTH", 9.0), Rejected("config|get", "NOPERM", 9.0), Unknown(1.0)]);
    assert_quiet(&[Rejected("", "NOPERM", 9.0)]);
}

#[test]
fn errors_are_unknown_without_the_counts_by_command() {
    let mut traffic = Traffic::after(&USUAL, 1);
    let errors = |count: u32| Cluster::healthy(3, 1).info("m1", "errorstat_ERR", &format!("count={count}"));
    traffic.timeline.poll(&errors(0), 5);

    let checked = traffic.timeline.poll(&errors(500), 1);

    assert!(checked.unknown("requests_failing").contains("INFO commandstats"));
}
