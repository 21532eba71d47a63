//! Writes that a primary has accepted, and that are gone when it copies its successor.

use crate::checks::incidents::find_only_incident;
use crate::checks::polls::{healthy, info_on_all};
use crate::checks::timeline::{Timeline, failed};
use common::scenario::{Analyzer, CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, Link};

const CODE: &str = "data_lost";
const OLD_HISTORY: &str = "1111111111111111111111111111111111111111";
const NEW_HISTORY: &str = "2222222222222222222222222222222222222222";

/// The offset of the first primary when the scenario begins.
const START: u64 = 1_000_000;

/// What the first primary has done until a poll.
type Work = fn(Cluster, u64) -> Cluster;

fn count_calls(cluster: Cluster, command: &str, calls: u64) -> Cluster {
    let line = format!("calls={calls},usec={calls},rejected_calls=0,failed_calls=0");
    cluster.info("m1", &format!("cmdstat_{command}"), &line)
}

/// 100 writes of 50 bytes in each poll.
fn write(cluster: Cluster, poll: u64) -> Cluster {
    let cluster = count_calls(cluster, "set", 100 * poll).offset("m1", START + 5000 * poll);
    cluster.info("m1", "rdb_changes_since_last_save", &(100 * poll).to_string())
}

/// The stream has only pings and expiries, and a consumer waits for an empty queue.
fn expire(cluster: Cluster, poll: u64) -> Cluster {
    count_calls(cluster, "blpop", 5 * poll).offset("m1", START + 5000 * poll)
}

/// The first replica has taken over after it got `received` bytes. The old primary is its replica.
fn demote(cluster: Cluster, received: u64) -> Cluster {
    let cluster = cluster.promote("r1").info("r1", "master_replid2", OLD_HISTORY);
    let mut cluster = cluster.info("r1", "second_repl_offset", &(START + received + 1).to_string());

    for name in ["m1", "r1"] {
        cluster = cluster.info(name, "master_replid", NEW_HISTORY).offset(name, 2 * START);
    }
    cluster
}

/// Polls ten times while the first primary works and its replica is out of sight. Returns the last state, with the replica.
fn work_alone(timeline: &mut Timeline, cluster: &Cluster, work: Work) -> Cluster {
    let cluster =
        cluster.clone().info("m1", "master_replid", OLD_HISTORY).info("r1", "master_replid", OLD_HISTORY);
    timeline.poll(&work(cluster.clone(), 0), 4);

    for poll in 1..=10 {
        timeline.poll(&work(cluster.clone().hang("r1"), poll), 1);
    }

    work(cluster, 10)
}

fn play(cluster: &Cluster, work: Work, end: impl FnOnce(Cluster) -> Cluster) -> CheckedPoll {
    let mut timeline = Timeline::new();
    let last = work_alone(&mut timeline, cluster, work);
    timeline.poll(&end(last), 4)
}

#[test]
fn writes_that_the_successor_never_received_are_reported_and_recorded() {
    let checked = play(&healthy(), write, |last| demote(last, 10_000));

    let finding = checked.finding(CODE);
    assert_eq!(finding.situation, "writes_were_discarded");
    assert!(
        finding.summary().starts_with("Data lost: at least 800 writes to 10.0.0.1:6379 are gone"),
        "{}",
        finding.summary()
    );
    assert_eq!(evidence(finding, "bytes_lost"), "40.0 kB");

    let record = find_only_incident(&checked);
    assert!(
        record["summary"].as_str().unwrap().ends_with("At least 800 confirmed writes were lost."),
        "{record:#}"
    );
}

#[test]
fn failover_loses_no_writes_without_proof() {
    let cache = info_on_all(healthy(), &[("maxmemory_policy", "allkeys-lru"), ("used_memory", "990000000")]);
    let saved = |last| count_calls(demote(last, 10_000), "dump", 500);

    for (what, checked) in [
        ("the replica has all writes", play(&healthy(), write, |last| demote(last, 50_000))),
        ("it lacks those of the last moment", play(&healthy(), write, |last| demote(last, 49_000))),
        ("only the offset has advanced", play(&healthy(), expire, |last| demote(last, 0))),
        (
            "the old primary still has them",
            play(&healthy(), write, |last| demote(last, 0).link("m1", Link::NeverUp)),
        ),
        ("somebody has saved them", play(&healthy(), write, saved)),
        ("a cache", play(&cache, write, |last| demote(last, 0))),
    ] {
        assert!(checked.is_clear(CODE), "{what}");
    }
}

#[test]
fn writes_are_lost_when_a_crashed_primary_returns_and_reported_for_a_while() {
    let mut timeline = Timeline::new();
    let last = work_alone(&mut timeline, &healthy(), write);
    assert!(timeline.poll(&demote(failed(last, "m1"), 0), 3).is_clear(CODE), "its files may have them");

    let back = demote(healthy(), 0).info("m1", "run_id", "restarted");
    let back = count_calls(back, "info", 1);
    assert_eq!(evidence(timeline.poll(&back, 1).finding(CODE), "writes_lost"), "1000");

    timeline.seconds += 900;
    assert!(timeline.poll(&back, 1).is_clear(CODE));
}

#[test]
fn writes_to_a_promoted_replica_are_lost_if_the_old_primary_keeps_the_slots() {
    // Here `m1` is the node that was promoted, and `r1` its former primary.
    let promoted =
        healthy().info("m1", "master_replid2", NEW_HISTORY).info("m1", "second_repl_offset", "1000001");

    let checked =
        play(&promoted, write, |last| demote(last, 0).info("r1", "master_replid2", &"0".repeat(40)));

    assert_eq!(evidence(checked.finding(CODE), "writes_lost"), "1000");
}

#[test]
fn lost_writes_of_a_node_that_only_may_evict_are_a_ticket() {
    let store = info_on_all(healthy(), &[("maxmemory_policy", "allkeys-lru"), ("maxmemory", "0")]);

    let checked = play(&store, write, |last| demote(last, 0));

    assert!(checked.is_clear(CODE));
    assert_eq!(checked.finding("keys_flushed").situation, "writes_were_discarded");
}

#[test]
fn save_excuses_only_the_writes_before_it() {
    let write_and_save: Work =
        |cluster, poll| count_calls(write(cluster, poll), "bgsave", u64::from(poll >= 4));

    let checked = play(&healthy(), write_and_save, |last| demote(last, 0));

    assert_eq!(evidence(checked.finding(CODE), "writes_lost"), "600");
}

/// The first primary writes alone for ten polls, and the exporter is restarted after the sixth. Returns the step about the loss.
fn restart_during_loss(restart: fn(&mut Timeline)) -> String {
    let cluster = healthy().info("m1", "master_replid", OLD_HISTORY).info("r1", "master_replid", OLD_HISTORY);
    let cluster = cluster.offset("r1", START);
    let mut timeline = Timeline::new();
    timeline.poll(&write(cluster.clone(), 0), 4);

    for poll in 1..=10 {
        timeline.poll(&write(cluster.clone().hang("r1"), poll), 1);
        if poll == 6 {
            restart(&mut timeline);
        }
    }

    timeline.poll(&demote(write(cluster, 10), 0), 4).shown_steps(CODE).concat()
}

#[test]
fn first_poll_is_not_the_start_of_lost_writes() {
    let step = restart_during_loss(|timeline| timeline.analyzer = Analyzer::new());

    assert!(step.contains("The loss began at `08:54:15` or earlier"), "{step}");
    assert!(!step.contains("from about"), "{step}");
}

#[test]
fn state_file_keeps_the_start_of_lost_writes() {
    let step = restart_during_loss(|timeline| timeline.restart(5));

    assert!(step.contains("from about `08:53:40` to"), "{step}");
}
