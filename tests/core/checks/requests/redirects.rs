//! Redirects that are failed requests.

use std::sync::Arc;

use super::figures::find_impact;
use super::traffic::Each::{self, Ok, Rejected};
use super::{Traffic, USUAL, describe, priority, usual_and, worst_priority};
use common::analyzed_replies::samples;
use common::scenario::CheckedPoll;

const TRY_AGAIN: Each = Rejected("mget", "TRYAGAIN", 30.0);

fn count_failed(checked: &CheckedPoll) -> f64 {
    let samples = samples(&Arc::new(checked.0.clone()));
    samples.value("rediscluster_node_requests_failed_total", &[("redis_node", "10.0.0.1:6379")])
}

fn serve() -> Traffic {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&USUAL, &USUAL, 10);
    traffic
}

#[test]
fn redirects_fail_as_far_as_they_exceed_the_requests_of_all_other_nodes_for_a_minute() {
    let polls = serve().poll_shards(&usual_and(&[Rejected("get", "MOVED", 498.0)]), &USUAL, 20);

    assert_eq!(worst_priority(&polls[..11]), "");
    assert_eq!(count_failed(&polls[10]), 0.0);

    let (situation, summary) = describe(&polls[19]);
    assert_eq!(priority(&polls[19]), "P2");
    assert_eq!(situation, "redirects_are_not_followed");
    assert!(summary.contains("At least 300 requests/s to 10.0.0.1:6379 have failed with MOVED"), "{summary}");
    assert_eq!(count_failed(&polls[19]) - count_failed(&polls[18]), 1500.0);
    assert_eq!(find_impact(&polls[19]).commands.map(|it| it.ratio), Some(0.5));
}

#[test]
fn redirects_that_clients_follow_are_no_failures() {
    // Each command is a new `redis-cli -c`, which asks the first node first.
    let polls = serve().poll_shards(&usual_and(&[Rejected("get", "MOVED", 200.0)]), &USUAL, 20);

    assert_eq!(worst_priority(&polls), "");
    assert_eq!(count_failed(&polls[19]), 0.0);
}

#[test]
fn redirects_to_a_primary_that_does_not_reply_prove_nothing() {
    let mut traffic = serve();
    traffic.cluster = traffic.cluster.clone().hide("m2");

    let polls = traffic.poll_shards(&usual_and(&[Rejected("get", "MOVED", 200.0)]), &USUAL, 16);

    assert_eq!(worst_priority(&polls), "");
}

#[test]
fn try_again_for_a_minute_on_a_migration_without_progress_is_a_failure() {
    let mut traffic = Traffic::after(&usual_and(&[Ok("mget", 30.0)]), 10);
    traffic.cluster = traffic.cluster.clone().open_slot(7, "m1", "m2").key_count("m1", 7, 100);

    let polls = traffic.poll_shards(&usual_and(&[TRY_AGAIN]), &[], 20);

    assert!(polls[..11].iter().all(|poll| poll.findings("migration_stalled").is_empty()));
    assert!(polls[13].finding("migration_stalled").summary().contains("fail with TRYAGAIN (30/s)"));
    assert_eq!(count_failed(&polls[10]), 0.0);
    assert_eq!(count_failed(&polls[19]) - count_failed(&polls[18]), 150.0);

    let record = crate::checks::incidents::find_only_incident(&polls[19]);
    assert_eq!(record["failed_requests"]["count"], 20 * 150, "{record:#}");
    let affected_seconds = record["clients_affected"]["seconds"].as_f64();
    assert!(affected_seconds.is_some_and(|seconds| seconds >= 90.0), "{record:#}");
}

#[test]
fn try_again_while_keys_move_and_open_slots_without_it_are_no_finding() {
    let mut traffic = Traffic::after(&USUAL, 5);
    let open = traffic.cluster.clone().open_slot(7, "m1", "m2");

    for poll in 0..40_u64 {
        traffic.cluster = open.clone().key_count("m1", 7, 1000 - poll.min(20));
        let stored = format!("calls={},usec=9,rejected_calls=0,failed_calls=0", poll.min(20));
        traffic.cluster = traffic.cluster.clone().info("m2", "cmdstat_restore-asking", &stored);

        let more: &[Each] = if poll < 20 { &[TRY_AGAIN, Ok("migrate", 1.0)] } else { &[] };
        let checked = traffic.poll(&usual_and(more), 1);

        assert!(checked.findings("migration_stalled").is_empty(), "poll {poll}");
        assert_eq!(count_failed(&checked), 0.0, "poll {poll}");
    }
}
