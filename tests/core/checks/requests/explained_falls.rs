//! Failing requests page only if their errors explain why fewer requests succeed.

use super::traffic::Each::{self, Counter, Failed, Ok, Rejected};
use super::{Traffic, priority, worst_priority};

const VISITS: [Each; 1] = [Ok("get", 20.0)];
const FEW_VISITS: [Each; 1] = [Ok("get", 3.0)];
/// Visitors, and a worker that empties a buffer.
const DAY: [Each; 4] = [Ok("get", 60.0), Ok("rename", 2.0), Ok("hgetall", 2.0), Ok("del", 2.0)];
const IDLE_WORKER: [Each; 1] = [Failed("rename", "ERR", 2.0)];

/// The worst priority in the six minutes after the loads have changed. Each pair has the load of the first primary, and then
/// the load of the other primaries.
fn worst_after(before: [&[Each]; 2], after: [&[Each]; 2]) -> &'static str {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(before[0], before[1], 20);
    worst_priority(&traffic.poll_shards(after[0], after[1], 72))
}

#[test]
fn idle_worker_does_not_page_when_the_visitors_leave() {
    assert_eq!(worst_after([&DAY, &VISITS], [&IDLE_WORKER, &[]]), "P2");
    assert_eq!(
        worst_after([&DAY, &VISITS], [&IDLE_WORKER, &FEW_VISITS]),
        "P2",
        "the night becomes usual elsewhere"
    );
    assert_eq!(worst_after([&DAY, &DAY], [&IDLE_WORKER, &IDLE_WORKER]), "P2", "workers on all shards");
    assert_eq!(worst_after([&DAY, &[]], [&IDLE_WORKER, &[]]), "P2", "no other shard is used");
    assert_eq!(worst_after([&DAY[1..], &[]], [&IDLE_WORKER, &[]]), "P2", "only workers");
}

#[test]
fn idle_script_does_not_page_when_fewer_commands_arrive() {
    let day = [Ok("get", 60.0), Ok("eval", 2.0), Ok("rename", 2.0), Counter("total_reads_processed", 62.0)];
    let night = [Failed("eval", "ERR", 2.0), Counter("total_reads_processed", 2.0)];
    assert_eq!(worst_after([&day, &day], [&night, &night]), "P2");

    let day = [Ok("get", 12.0), Ok("eval", 2.0), Ok("rename", 2.0), Counter("total_reads_processed", 14.0)];
    assert_eq!(worst_after([&day, &VISITS], [&night, &[]]), "P2");
}

#[test]
fn errors_that_have_not_risen_explain_nothing() {
    let day = [Ok("evalsha", 100.0), Failed("evalsha", "ERR", 2.0)];
    assert_eq!(worst_after([&day, &VISITS], [&day[1..], &VISITS]), "P2");
}

#[test]
fn function_that_is_broken_on_all_shards_pages() {
    let reads = Counter("total_reads_processed", 10.0);
    let working = [Ok("fcall", 10.0), Ok("hget", 200.0), reads];
    let broken = [Failed("fcall", "ERR", 10.0), reads];
    assert_eq!(worst_after([&working, &working], [&broken, &broken]), "P1");

    // The application sends six more commands after each call that succeeds.
    let working = [&working[..], &[Ok("set", 60.0), Counter("total_reads_processed", 60.0)]].concat();
    assert_eq!(worst_after([&working, &working], [&broken, &broken]), "P1");
}

#[test]
fn clients_that_back_off_page() {
    let working = [Ok("hincrby", 20.0), Ok("get", 20.0)];
    let broken = [Failed("hincrby", "ERR", 1.0)];
    assert_eq!(worst_after([&working, &working], [&broken, &broken]), "P1");
    assert_eq!(worst_after([&working, &VISITS], [&broken, &[]]), "P1");

    let commands = ["hget", "hset", "hincrby"];
    let working = commands.map(|command| Ok(command, 13.0));
    let broken = commands.map(|command| Failed(command, "WRONGTYPE", 1.1));
    assert_eq!(worst_after([&working, &working], [&broken, &broken]), "P1");
}

#[test]
fn shard_that_falls_alone_pages() {
    assert_eq!(worst_after([&DAY, &VISITS], [&IDLE_WORKER, &VISITS]), "P1");
}

#[test]
fn refusals_page_however_few_they_are() {
    for code in ["NOPERM", "CROSSSLOT"] {
        assert_eq!(worst_after([&DAY, &VISITS], [&[Rejected("rename", code, 2.0)], &[]]), "P1", "{code}");
    }
}

#[test]
fn missing_function_library_pages_however_few_its_errors_are() {
    let mut traffic = Traffic::with_past(&[]);
    let day = [Ok("get", 60.0), Ok("fcall", 2.0), Counter("total_reads_processed", 62.0)];
    traffic.poll_shards(&day, &VISITS, 20);
    traffic.set("m1", "number_of_libraries", "0");

    assert_eq!(priority(&traffic.poll(&[Failed("fcall", "ERR", 2.0)], 6)), "P1");
}

#[test]
fn few_errors_page_while_writes_are_paused() {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&DAY, &VISITS, 20);
    traffic.set("m1", "paused_actions", "write");
    traffic.set("m1", "paused_reason", "client_pause");

    let checked = traffic.poll(&IDLE_WORKER, 6);

    let situations = Vec::from_iter(checked.findings("commands_refused").iter().map(|it| it.situation));
    assert_eq!(situations, ["other_errors", "writes_are_paused"]);
}
