//! A stall leaves a trace that names its cause.

use rce_cluster::model::event_log::Event;
use rce_cluster::model::info::Info;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::reply::Reply;
use rce_cluster::parse::parse_slow_log;

use super::workload::Work::{self, Calls, Counter, Cpu, Queued, Waits};
use super::workload::with;
use super::{USUAL, Workload, describe, firing};
use crate::checks::polls::on_all;
use crate::checks::timeline::failed;
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::Cluster;

/// One KEYS of 4 s within the five seconds of a poll.
const KEYS: [Work; 2] = [Calls("keys", 0.2, 0.8), Cpu(0.8)];

fn count_events(checked: &CheckedPoll) -> usize {
    let events = checked.0.history.event_log.newest_first();
    events.iter().filter(|it| matches!(it.event, Event::NodeStalled(_))).count()
}

/// Lets the first primary miss so many polls.
fn hang(workload: &mut Workload, polls: usize) -> CheckedPoll {
    let healthy = workload.cluster.clone();
    workload.cluster = healthy.clone().hang("m1");
    let checked = workload.poll(&[], polls);
    workload.cluster = healthy;
    checked
}

/// Adds a slow log with one command that has ended at the last poll.
fn add_slow_log(workload: &mut Workload, last: &CheckedPoll, command: &str, micros: i64) {
    let bulk = |text: &str| Reply::Bulk(text.into());
    let now = last.0.view.members[0].snapshot.as_ref().unwrap().server_time(last.0.view.wall_clock);
    let numbers = [1, now.as_seconds() as i64, micros].map(Reply::Int);
    let rest = [Reply::Array(vec![bulk(command), bulk("secret")]), bulk("10.0.9.9:50123"), bulk("daily-job")];
    let reply = Reply::Array(vec![Reply::Array(numbers.into_iter().chain(rest).collect())]);

    let entries = parse_slow_log(&reply, Some(&Info::parse(&format!("cmdstat_{command}:calls=1")))).unwrap();
    workload.timeline.analyzer.history.add_slow_log(workload.cluster.id("m1"), Ok(entries.into()));
}

#[test]
fn command_between_two_polls_is_reported_for_a_quarter_of_an_hour() {
    let mut workload = Workload::new();
    workload.poll(&KEYS, 1);

    let checked = workload.poll(&USUAL, 4);
    assert_eq!(firing(&checked), vec!["node_stalled"]);
    assert_eq!(count_events(&checked), 1);
    let expected = ("command_blocked", "Stall at 08:53:45 UTC: KEYS blocked 10.0.0.1:6379 for 4 s.");
    assert_eq!(describe(&checked, "node_stalled"), expected);

    workload.timeline.restart(860);
    assert_eq!(firing(&workload.poll(&USUAL, 2)), ["node_stalled"]);
    assert_eq!(firing(&workload.poll(&USUAL, 3)), [""; 0]);
}

#[test]
fn blocked_node_is_not_blamed_on_a_firewall() {
    let checked = hang(&mut Workload::new(), 1);
    assert_eq!(checked.finding("node_unreachable").situation, "no_reply");
    assert!(!checked.shown_steps("node_unreachable").concat().contains("firewall"));
}

#[test]
fn slow_call_among_fast_ones_shows_by_a_missing_reply() {
    let mut workload = Workload::new();
    hang(&mut workload, 1);

    let checked = workload.poll(&[Calls("evalsha", 20.0, 1.615), Cpu(1.7)], 1);

    let summary = describe(&checked, "node_stalled").1;
    assert_eq!(summary, "Stall at 08:53:50 UTC: EVALSHA blocked 10.0.0.1:6379 for 8 s.");
}

#[test]
fn command_inside_a_script_is_named() {
    let checked = Workload::new().poll(&with(&KEYS, &[Calls("eval", 0.2, 0.81)]), 1);
    assert_eq!(evidence(checked.finding("node_stalled"), "command"), "KEYS");
}

#[test]
fn long_fork_is_a_stall() {
    let mut workload = Workload::new();
    workload.poll(&with(&USUAL, &[Counter("total_forks", 0.0)]), 1);
    workload.cluster = workload.cluster.clone().info("m1", "latest_fork_usec", "2000000");

    let checked = workload.poll(&[Calls("bgsave", 0.2, 0.41), Counter("total_forks", 0.2), Cpu(0.5)], 1);
    assert_eq!(describe(&checked, "node_stalled").0, "fork_blocked");
}

#[test]
fn expiry_of_a_large_key_is_a_stall_and_that_of_many_small_ones_is_not() {
    let expire = |keys| {
        let work = [Counter("expire_cycle_cpu_milliseconds", 250.0), Counter("expired_keys", keys), Cpu(0.3)];
        Workload::new().poll(&work, 1)
    };

    assert_eq!(describe(&expire(0.2), "node_stalled").0, "expiry_blocked");
    expire(0.2).assert_steps("node_stalled", &["Set `lazyfree-lazy-expire yes`"]);
    assert_eq!(firing(&expire(200_000.0)), [""; 0]);
}

#[test]
fn missing_reply_is_a_stall_only_if_the_server_shows_it() {
    let after_missing_reply = |work: &[Work]| {
        let mut workload = Workload::new();
        hang(&mut workload, 1);
        workload.poll(work, 1)
    };

    assert_eq!(firing(&after_missing_reply(&with(&USUAL, &USUAL))), [""; 0]);

    let waited = after_missing_reply(&with(&USUAL, &[Waits(1.5)]));
    assert_eq!(describe(&waited, "node_stalled").0, "host_blocked");
}

#[test]
fn repeated_stalls_are_one_event_and_are_named_by_other_checks() {
    let mut workload = Workload::new();
    for _ in 0..2 {
        let checked = workload.poll(&with(&KEYS, &[Queued(1500)]), 1);
        assert!(describe(&checked, "node_slow").1.ends_with(" KEYS blocked 10.0.0.1:6379 for 4 s."));
        workload.poll(&USUAL, 2);
    }

    let checked = workload.poll(&KEYS, 1);
    assert!(describe(&checked, "slots_flapping").1.ends_with(" KEYS blocked 10.0.0.1:6379 for 4 s."));
    assert_eq!(count_events(&checked), 1);
}

#[test]
fn failover_names_the_command_when_the_old_primary_is_back() {
    let mut workload = Workload::new();
    hang(&mut workload, 3);

    let promoted = workload.cluster.clone().promote("r1");
    workload.cluster = failed(promoted.clone(), "m1");
    workload.poll(&[], 1);

    workload.cluster = promoted;
    let checked = workload.poll(&[Calls("keys", 0.2, 4.4), Cpu(4.4)], 1);

    assert!(describe(&checked, "failover_happened").1.ends_with(" KEYS blocked 10.0.0.1:6379 for 22 s."));
}

#[test]
fn slow_log_names_the_client_only_in_the_evidence() {
    let mut workload = Workload::new();
    let stalled = workload.poll(&KEYS, 1);
    add_slow_log(&mut workload, &stalled, "keys", 4_000_000);

    let checked = workload.poll(&USUAL, 1);

    assert_eq!(checked.0.history.loads[0].stall_totals, Some((1, 4.0)));
    let finding = checked.finding("node_stalled");
    assert_eq!(evidence(finding, "slow_commands"), "KEYS from daily-job at 10.0.9.9:50123 (4.0 s)");
    assert!(!format!("{:?}{:?}", checked.0.alerts, checked.0.history.event_log).contains("daily-job"));
    assert_eq!(count_events(&checked), 1, "the entry is the known stall");

    workload.timeline.analyzer.history.add_slow_log(workload.cluster.id("m1"), Err(ReadFailure::Denied));
    let denied = workload.poll(&USUAL, 1);
    assert!(evidence(denied.finding("node_stalled"), "clients_not_listed").contains("+slowlog|get"));
}

#[test]
fn slow_log_shows_a_stall_that_no_poll_has_met() {
    let mut workload = Workload::new();
    let last = workload.poll(&USUAL, 1);
    add_slow_log(&mut workload, &last, "evalsha", 3_000_000);

    let checked = workload.poll(&USUAL, 1);

    assert!(describe(&checked, "node_stalled").1.ends_with("EVALSHA blocked 10.0.0.1:6379 for 3 s."));
}

#[test]
fn threads_of_a_module_and_the_search_for_expired_keys_are_no_stalls() {
    let mut workload = Workload::new();
    let work = [
        Calls("ft.search", 0.2, 0.6),
        Counter("expire_cycle_cpu_milliseconds", 60.0),
        Counter("expired_keys", 0.2),
    ];

    let last = workload.poll(&work, 1);
    add_slow_log(&mut workload, &last, "ft.search", 3_000_000);

    assert_eq!(workload.poll(&USUAL, 1).0.history.loads[0].stall_totals, Some((0, 0.0)));
}

#[test]
fn lazy_freeing_is_not_asked_for_where_it_is_on() {
    let mut workload = Workload::new();
    workload.cluster = workload.cluster.clone().setting("m1", "lazyfree-lazy-expire", "yes");
    let work = [Counter("expire_cycle_cpu_milliseconds", 250.0), Counter("expired_keys", 0.2), Cpu(0.3)];

    workload.poll(&work, 1).assert_steps("node_stalled", &["Split the large values"]);
}

#[test]
fn flush_is_a_stall_only_with_its_time_in_the_main_thread() {
    let flush = |main_thread_share: f64| {
        let in_main_thread = |share: f64| Counter("eventloop_duration_cmd_sum", (0.025 + share) * 1e6);
        let mut workload = Workload::unobserved();
        let usual = with(&USUAL, &[in_main_thread(0.0)]);
        workload.poll(&usual, 4);

        let work = with(&USUAL, &[Calls("flushall", 0.2, 0.6), in_main_thread(main_thread_share)]);
        let checked = workload.poll(&work, 1);
        add_slow_log(&mut workload, &checked, "flushall", 3_000_000);

        [firing(&checked), firing(&workload.poll(&usual, 1))]
    };

    assert_eq!(flush(0.6), [["node_stalled"]; 2]);
    assert_eq!(flush(0.001), [[""; 0]; 2]);
}

#[test]
fn time_in_which_no_node_replied_is_no_stall() {
    let usual = with(&USUAL, &[Counter("eventloop_cycles", 100.0)]);
    let mut workload = Workload::unobserved();
    workload.poll(&usual, 6);

    let healthy = workload.cluster.clone();
    workload.cluster = on_all(healthy.clone(), Cluster::hang);
    // The applications were behind the same broken network.
    workload.poll(&[], 6);

    workload.cluster = healthy;
    let checked = workload.poll(&usual, 2);

    assert_eq!(firing(&checked), [""; 0]);
    assert_eq!(count_events(&checked), 0);
}

#[test]
fn node_that_kept_serving_while_only_the_exporter_missed_it_had_no_stall() {
    let usual = with(&USUAL, &[Counter("eventloop_cycles", 100.0)]);
    let mut workload = Workload::unobserved();
    workload.poll(&usual, 6);

    let healthy = workload.cluster.clone();
    workload.cluster = healthy.clone().hang("m1");
    workload.poll(&with(&USUAL, &[Counter("eventloop_cycles", 90.0)]), 6);

    workload.cluster = healthy;
    assert_eq!(count_events(&workload.poll(&usual, 2)), 0);
}

#[test]
fn stalls_that_have_paged_get_no_ticket_during_or_after_the_page() {
    let mut workload = Workload::new();
    for _ in 0..3 {
        workload.poll(&KEYS, 1);
        workload.poll(&USUAL, 2);
    }
    workload.poll(&USUAL, 1).assert_steps("node_stalled", &["See slots_flapping"]);

    let afterwards = workload.poll(&USUAL, 125);
    assert!(afterwards.findings("slots_flapping").is_empty());
    assert!(afterwards.findings("node_stalled").is_empty());
}
