//! Errors and refused logins from before the start of the exporter are harmless only while the successful requests go on.

use super::traffic::Each::{self, Failed, Ok};
use super::{Traffic, USUAL, priority, usual_and, worst_priority};

const READS: [Each; 1] = [Ok("get", 100.0)];
const REFUSED: [Each; 1] = [Failed("auth", "WRONGPASS", 5.0)];

/// The load of `READS`, of which this share fails.
fn fail_reads(share: f64) -> [Each; 2] {
    [Ok("get", 100.0 * (1.0 - share)), Failed("get", "WRONGTYPE", 100.0 * share)]
}

/// A cluster in which 30 % of the reads failed before the exporter started, and none in the `polls` polls since.
fn observe_after_errors(polls: usize) -> Traffic {
    let mut traffic = Traffic::with_past(&[("m1", &fail_reads(0.3), 100)]);
    traffic.poll(&READS, polls);
    traffic
}

/// A cluster that starts to be observed after its first primary has had these loads, each for so many polls.
fn start_after(past: &[(&[Each], usize)]) -> Traffic {
    let loads = Vec::from_iter(past.iter().map(|(load, polls)| ("m1", *load, *polls)));
    let seconds: usize = past.iter().map(|(_, polls)| 5 * polls).sum();

    let mut traffic = Traffic::with_past(&loads);
    traffic.set("m1", "uptime_in_seconds", &seconds.to_string());
    traffic
}

#[test]
fn errors_that_replace_successful_requests_are_not_old() {
    for (share, expected) in [(0.25, "P2"), (0.5, "P1")] {
        for healthy_polls in [4, 12, 15] {
            let mut traffic = observe_after_errors(healthy_polls);

            let checked = traffic.poll(&fail_reads(share), 30);

            assert_eq!(priority(&checked), expected, "{share} after {healthy_polls} polls");
            assert_eq!(priority(&traffic.poll(&READS, 6)), "");
        }
    }
}

#[test]
fn errors_that_replace_successful_requests_within_ten_minutes_are_not_old() {
    let mut traffic = observe_after_errors(12);
    for poll in 1..120 {
        traffic.poll(&fail_reads(0.5 * f64::from(poll) / 120.0), 1);
    }

    assert_eq!(priority(&traffic.poll(&fail_reads(0.5), 4)), "P1");
}

#[test]
fn errors_from_which_clients_back_off_are_not_old() {
    for healthy_polls in 12..18 {
        let mut traffic = observe_after_errors(healthy_polls);

        let checked = traffic.poll(&[Ok("get", 2.0), Failed("get", "WRONGTYPE", 2.0)], 14);

        assert_eq!(priority(&checked), "P1", "after {healthy_polls} polls");
    }
}

#[test]
fn errors_of_scripts_whose_commands_are_missing_are_not_old() {
    let working = [Ok("eval", 10.0), Ok("hget", 200.0)];
    let broken = [Ok("eval", 5.0), Failed("eval", "ERR", 5.0), Ok("hget", 100.0)];
    let mut traffic = Traffic::with_past(&[("m1", &broken, 100)]);
    traffic.poll(&working, 12);

    assert_eq!(priority(&traffic.poll(&broken, 30)), "P2");
}

#[test]
fn errors_that_have_cost_requests_do_not_become_old_by_time_or_by_a_restart() {
    let mut traffic = observe_after_errors(12);
    assert_eq!(priority(&traffic.poll(&fail_reads(0.5), 80)), "P1");

    traffic.timeline.restart(120);
    assert_eq!(priority(&traffic.poll(&fail_reads(0.5), 6)), "P1");

    let night = [Ok("get", 5.0), Failed("get", "WRONGTYPE", 5.0)];
    assert_eq!(priority(&traffic.poll(&night, 20)), "P1");
}

#[test]
fn old_errors_that_come_on_top_of_the_successful_requests_stay_old() {
    let mut traffic = observe_after_errors(12);

    let polls = traffic.poll_shards(&[READS[0], Failed("get", "WRONGTYPE", 80.0)], &[], 20);

    assert_eq!(worst_priority(&polls), "P3");
}

#[test]
fn old_errors_that_return_as_a_job_ends_stay_old() {
    let limiter = usual_and(&[Ok("eval", 12.0), Failed("eval", "LIMITED", 3.0)]);
    let mut traffic = Traffic::with_past(&[("m1", &limiter, 100)]);
    traffic.poll_shards(&usual_and(&[Ok("hset", 500.0)]), &USUAL, 20);

    assert_eq!(worst_priority(&traffic.poll_shards(&limiter, &USUAL, 20)), "P3");
}

#[test]
fn old_errors_stay_old_when_the_requests_fall_later() {
    let mut traffic = observe_after_errors(12);
    traffic.poll(&[READS[0], Failed("get", "WRONGTYPE", 40.0)], 16);

    assert_eq!(worst_priority(&traffic.poll_shards(&fail_reads(0.4), &[], 12)), "P3");
}

#[test]
fn forgotten_client_from_before_the_start_is_a_ticket() {
    let served = usual_and(&REFUSED);
    let cases = [
        ("the application is served", start_after(&[(&USUAL, 720), (&served, 24)]), &served[..]),
        ("refused next to all requests", start_after(&[(&served, 720)]), &REFUSED),
        ("refused for seven hours", start_after(&[(&USUAL, 6000), (&served, 5040)]), &REFUSED),
        (
            "nothing shows whether the application is idle",
            start_after(&[(&USUAL, 720), (&REFUSED, 24)]),
            &REFUSED,
        ),
        ("no application", start_after(&[(&[], 720), (&REFUSED, 24)]), &REFUSED),
    ];

    for (name, mut traffic, load) in cases {
        assert_eq!(worst_priority(&traffic.poll_shards(load, &[], 8)), "P3", "{name}");
    }
}
