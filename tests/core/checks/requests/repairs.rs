//! The commands with which a repair or a migration copies keys are no requests of applications.

use super::traffic::Each::{self, Failed, Ok, Rejected};
use super::{Traffic, USUAL, priority, usual_and};
use common::analyzed_replies::samples;

const SAVE: [Each; 5] = [
    Ok("scan", 50.0),
    Ok("dump", 5000.0),
    Ok("pttl", 5000.0),
    Ok("memory|usage", 5000.0),
    Ok("readonly", 1.0),
];
const RESTORE: [Each; 3] = [Ok("exists", 5000.0), Ok("restore", 5000.0), Ok("asking", 100.0)];
/// An exporter with `key_prefixes` on an older server.
const SAMPLE: [Each; 3] = [Ok("scan", 2.6), Ok("memory|usage", 76.0), Ok("pexpiretime", 19.0)];
/// The steps of version 0.5.0 send every key to every target.
const REFUSED: [Each; 2] = [Failed("restore", "BUSYKEY", 3000.0), Rejected("restore", "MOVED", 6000.0)];

/// Polls the usual load, a burst on the first shard, and the usual load again. Fails on any finding, and returns the number of
/// requests and of failed requests.
fn count_requests_around(burst: &[Each], polls: usize) -> [f64; 2] {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&USUAL, &USUAL, 10);
    let mut results = traffic.poll_shards(&usual_and(burst), &USUAL, polls);
    results.extend(traffic.poll_shards(&USUAL, &USUAL, 15));

    for (poll, checked) in results.iter().enumerate() {
        assert_eq!(checked.firing(), [""; 0], "poll {poll}");
    }

    let all = samples(&std::sync::Arc::new(results.pop().unwrap().0));
    ["requests_total", "requests_failed_total"].map(|name| {
        let name = format!("rediscluster_node_{name}");
        all.iter().filter(|(series, ..)| *series == name).map(|(.., value)| value).sum()
    })
}

#[test]
fn copied_keys_are_no_requests_and_raise_no_finding() {
    let usual = count_requests_around(&[], 24);
    assert!(usual[0] > 0.0);

    for burst in [&SAVE[..], &RESTORE, &REFUSED, &SAMPLE] {
        assert_eq!(count_requests_around(burst, 24), usual);
    }
}

#[test]
fn restore_that_finds_all_keys_raises_no_finding() {
    count_requests_around(&[Ok("exists", 20_000.0)], 10);
}

#[test]
fn restore_hides_no_errors_of_applications() {
    for broken in [Failed("set", "ERR", 30.0), Rejected("set", "NOPERM", 30.0)] {
        let load = [&REFUSED[..], &[USUAL[0], broken]].concat();
        assert_eq!(priority(&Traffic::after(&USUAL, 5).poll(&load, 6)), "P2");
    }
}

#[test]
fn atomic_import_adds_no_requests_and_hides_none() {
    for field in ["total_net_cluster_slot_import_bytes", "total_net_repl_input_bytes"] {
        let import = [Ok("set", 5000.0), Ok("hmset", 900.0), Each::Counter(field, 1e8)];
        assert_eq!(count_requests_around(&import, 6), count_requests_around(&[], 6), "{field}");
    }
}

#[test]
fn few_redirected_copies_excuse_no_redirects_of_applications() {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&USUAL, &USUAL, 10);
    let load = usual_and(&[Rejected("restore", "MOVED", 50.0), Rejected("get", "MOVED", 190.0)]);

    let polls = traffic.poll_shards(&load, &USUAL, 20);

    assert_eq!(polls[19].findings("redirect_storm").len(), 1);
}
