//! Traffic that stops, and jobs that end.

use super::figures::find_impact;
use super::traffic::Each::{self, Ok};
use super::{Traffic, USUAL, describe, priority, usual_and, worst_priority};

const APPLICATION: [Each; 1] = [Ok("get", 10.0)];
const WITH_JOB: [Each; 1] = [Ok("get", 500.0)];

/// Whether any of the next polls has a note.
fn has_note(traffic: &mut Traffic, load: &[Each]) -> bool {
    traffic.poll_shards(load, &[], 12).iter().any(|checked| !checked.0.notes.is_empty())
}

#[test]
fn traffic_that_stops_is_a_note_unless_a_minimum_is_expected() {
    let mut traffic = Traffic::after(&USUAL, 5);

    let checked = traffic.poll(&[Ok("get", 1.0), Ok("ping", 50.0)], 100);

    let summary = "requests to 10.0.0.1:6379 fell from 100/s to 1.0/s about 8 min ago";
    assert!(checked.0.notes[0].content.summary().starts_with(summary), "{:?}", checked.0.notes);
    assert_eq!(priority(&checked), "");
    assert_eq!(find_impact(&checked).commands, None);

    traffic.timeline.analyzer.setup.expect.requests_per_second = Some(50);
    let checked = traffic.poll(&[Ok("get", 1.0)], 1);
    assert_eq!(
        describe(&checked).1,
        "Too few requests: 1.0/s succeed in the cluster, expected at least 50/s."
    );

    let checked = traffic.poll(&USUAL, 4);
    assert_eq!(priority(&checked), "");
    assert_eq!(checked.0.notes.len(), 0);

    traffic.timeline.analyzer.setup.expect.requests_per_second_per_shard = Some(10);
    let checked = traffic.poll(&USUAL, 1);
    let idle = Vec::from_iter(checked.findings("requests_failing").iter().map(|it| it.subject.to_string()));
    assert_eq!(idle, ["10.0.0.2:6379", "10.0.0.3:6379"]);
}

#[test]
fn end_of_a_job_is_no_note() {
    for load in [&APPLICATION[..], &[]] {
        let mut traffic = Traffic::after(load, 20);
        traffic.poll(&WITH_JOB, 100);

        assert!(!has_note(&mut traffic, load));
    }
}

#[test]
fn end_of_a_job_that_began_before_the_exporter_is_no_note() {
    assert!(!has_note(&mut Traffic::after(&WITH_JOB, 20), &APPLICATION));
}

#[test]
fn few_requests_that_are_like_those_of_the_other_shards_are_no_note() {
    let few = [Ok("get", 1.4)];
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&WITH_JOB, &few, 20);

    assert!(traffic.poll_shards(&few, &few, 12).iter().all(|checked| checked.0.notes.is_empty()));
    assert_eq!(traffic.poll_shards(&[], &few, 6)[5].0.notes.len(), 1);
}

#[test]
fn application_that_stops_after_a_job_is_compared_with_its_own_rate() {
    let mut traffic = Traffic::after(&APPLICATION, 20);
    traffic.poll(&WITH_JOB, 100);

    let checked = traffic.poll(&[], 6);

    assert!(checked.0.notes[0].content.summary().contains("fell from 10/s to"), "{:?}", checked.0.notes);
}

#[test]
fn fall_to_a_tenth_of_a_load_that_has_lasted_for_an_hour_is_a_note() {
    let mut traffic = Traffic::after(&WITH_JOB, 5);
    for _ in 0..65 {
        traffic.timeline.seconds += 55;
        for _ in 0..11 {
            traffic.count_on("m1", &WITH_JOB);
        }
        traffic.poll(&WITH_JOB, 1);
    }

    assert!(has_note(&mut traffic, &APPLICATION));
}

#[test]
fn lookups_of_the_slots_leave_a_stop_a_note() {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&USUAL, &USUAL, 20);

    let polls = traffic.poll_shards(&[], &usual_and(&[Ok("cluster|slots", 2.0)]), 20);

    assert_eq!(worst_priority(&polls), "");
    assert_eq!(polls[19].0.notes.len(), 1);
}

#[test]
fn applications_are_not_called_quiet_while_a_node_refuses_them() {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&USUAL, &USUAL, 20);

    let polls = traffic.poll_shards(&[Each::Rejected("set", "OOM", 20.0)], &[], 12);

    let notes = &polls[11].0.notes;
    assert!(notes[0].content.summary().starts_with("requests to 2 primaries fell"), "{notes:?}");
    assert!(!notes[0].content.summary().contains("quiet"), "{notes:?}");
}
