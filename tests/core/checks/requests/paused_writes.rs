//! Paused writes on servers that do not report them, and how often their clients are listed.

use rce_cluster::model::read_failure::ReadFailure;

use crate::checks::timeline::Timeline;
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::Cluster;

const CODE: &str = "commands_refused";

/// Flags and commands of clients that block by design.
const WORKERS: [&str; 6] = ["b blpop", "b xreadgroup", "b wait", "b ft.search", "b flushall", "b blmovem"];

/// Polls a cluster whose first primary has blocked clients.
struct Primary {
    timeline: Timeline,
    cluster: Cluster,
    changes: u64,
    /// Number of times that its clients were listed.
    lists: usize,
    failure: Option<ReadFailure>,
}

impl Primary {
    /// Creates a primary that has been polled while it accepted writes.
    fn new() -> Self {
        let cluster = Cluster::healthy(3, 1);
        let mut primary = Self { timeline: Timeline::new(), cluster, changes: 0, lists: 0, failure: None };
        primary.poll(2, 100, &[]);
        primary
    }

    /// Polls `polls` times, with `writes` writes before each poll. A client is given as its flags and its command, such as
    /// `b set`. A `-` stands for a blocked client that the list lacks.
    fn poll(&mut self, polls: usize, writes: u64, clients: &[&str]) -> CheckedPoll {
        let lines = clients.iter().filter_map(|client| client.split_once(' '));
        let lines = lines.map(|(flags, command)| {
            format!("id=7 name=cmd=set idle=1 flags={flags} db=0 cmd={command} user=a\n")
        });
        self.timeline.analyzer.client_list = match self.failure {
            Some(failure) => Err(failure),
            None => Ok(lines.collect()),
        };

        self.changes += writes;
        let blocked = clients.iter().filter(|client| !client.starts_with('N')).count();
        let cluster = self.cluster.clone().info("m1", "blocked_clients", &blocked.to_string());
        let cluster = cluster.info("m1", "rdb_changes_since_last_save", &self.changes.to_string());

        let checked = self.timeline.poll(&cluster, 1);
        self.lists += checked.0.history.write_pauses.to_list.len();

        if polls > 1 { self.poll(polls - 1, writes, clients) } else { checked }
    }

    fn change(&mut self, change: impl FnOnce(Cluster) -> Cluster) {
        self.cluster = change(self.cluster.clone());
    }

    /// Lets the primary count CLIENT PAUSE, as servers do since Redis 7.0.
    fn count_pause_calls(&mut self, calls: u64) {
        self.change(|cluster| cluster.info("m1", "cmdstat_cluster|info", "calls=9"));
        if calls > 0 {
            self.change(|cluster| cluster.info("m1", "cmdstat_client|pause", &format!("calls={calls}")));
        }
    }
}

fn is_paused(checked: &CheckedPoll) -> bool {
    checked.findings(CODE).iter().any(|finding| finding.situation == "writes_are_paused")
}

#[test]
fn blocked_writes_page_until_a_write_succeeds() {
    let mut primary = Primary::new();
    let clients = ["b set", "xb json.set", "b xgroup|create", "b blpop", "N set"];

    assert!(primary.poll(1, 0, &clients).unknown(CODE).ends_with("10.0.0.1:6379 are not listed yet"));

    let checked = primary.poll(1, 0, &clients);
    assert_eq!(checked.firing(), [CODE]);
    assert_eq!(
        checked.finding(CODE).summary(),
        "Writes paused on 10.0.0.1:6379 by CLIENT PAUSE: writes to its 5461 slots hang."
    );
    assert_eq!(evidence(checked.finding(CODE), "paused_clients"), "3");

    assert_eq!(primary.poll(12, 0, &clients).is_due(CODE), Some(true));
    assert!(primary.poll(1, 3, &["b blpop"]).is_clear(CODE));
}

#[test]
fn workers_are_listed_once_in_ten_minutes() {
    for writes in [0, 100] {
        let mut primary = Primary::new();

        assert!(primary.poll(115, writes, &WORKERS).is_clear(CODE));
        assert_eq!(primary.lists, 1);

        assert!(primary.poll(10, writes, &WORKERS).0.history.service.gaps.is_empty());
        assert_eq!(primary.lists, 2);

        assert!(is_paused(&primary.poll(2, 0, &[&WORKERS[..], &["b incr"]].concat())));
    }
}

#[test]
fn workers_with_a_timeout_and_servers_that_report_pauses_need_no_list() {
    for (field, value) in [("clients_in_timeout_table", "6"), ("paused_actions", "none")] {
        let mut primary = Primary::new();
        primary.change(|cluster| cluster.info("m1", field, value));

        assert!(primary.poll(3, 0, &WORKERS).is_clear(CODE));
        assert_eq!(primary.lists, 0);
    }
}

#[test]
fn changing_workers_and_rare_writes_cause_few_lists() {
    let mut primary = Primary::new();
    for poll in 0..60 {
        assert!(!is_paused(&primary.poll(1, poll as u64 % 2, &WORKERS[poll % 5..])));
    }
    assert!(primary.lists <= 11, "{}", primary.lists);

    let mut unlisted = Primary::new();
    assert!(unlisted.poll(30, 0, &["-"]).is_clear(CODE));
    assert_eq!(unlisted.lists, 3);
}

#[test]
fn workers_are_not_listed_while_the_count_of_client_pause_stays() {
    for earlier_calls in [0, 3] {
        let mut primary = Primary::new();
        primary.count_pause_calls(earlier_calls);
        primary.poll(2, 100, &[]);

        // For eleven minutes, the number of workers changes, and every third poll shows a write.
        for poll in 0..132 {
            let writes = u64::from(poll % 3 == 0);
            assert!(primary.poll(1, writes, &WORKERS[5 - poll % 6..]).is_clear(CODE));
        }
        assert_eq!(primary.lists, 0);

        primary.count_pause_calls(earlier_calls + 1);
        assert!(is_paused(&primary.poll(2, 0, &["b set"])));
    }
}

#[test]
fn workers_of_an_idle_node_are_listed_once() {
    let cluster = Cluster::healthy(3, 1);
    let mut primary = Primary { timeline: Timeline::new(), cluster, changes: 0, lists: 0, failure: None };
    primary.count_pause_calls(0);

    assert!(primary.poll(132, 0, &WORKERS).is_clear(CODE));
    assert_eq!(primary.lists, 1);
}

#[test]
fn pause_is_found_when_its_first_writer_comes_late() {
    let mut primary = Primary::new();
    primary.count_pause_calls(0);
    primary.poll(2, 100, &WORKERS);

    primary.count_pause_calls(1);
    assert!(primary.poll(10, 0, &WORKERS).is_clear(CODE));

    assert!(is_paused(&primary.poll(2, 0, &[&WORKERS[..], &["b set"]].concat())));
}

#[test]
fn pause_is_found_although_the_count_of_client_pause_lacks_it() {
    let causes: [fn(Cluster) -> Cluster; 2] = [
        |cluster| cluster.cluster_info("m1", "cluster_stats_messages_mfstart_received", "1"),
        // CONFIG RESETSTAT has followed CLIENT PAUSE.
        |cluster| cluster.info("m1", "total_commands_processed", "1"),
    ];

    for (number, cause) in causes.into_iter().enumerate() {
        let mut primary = Primary::new();
        primary.count_pause_calls(0);
        primary.change(|cluster| cluster.info("m1", "total_commands_processed", "5000"));
        primary.poll(2, 100, &[]);

        primary.change(cause);

        assert!(is_paused(&primary.poll(5, 0, &["b set"])), "{number}");
    }
}

#[test]
fn node_with_many_clients_and_no_count_is_not_listed_when_its_writes_rest() {
    let mut primary = Primary::new();
    primary.change(|cluster| cluster.info("m1", "connected_clients", "2000"));

    for poll in 0..30 {
        primary.poll(1, poll % 2, &WORKERS);
    }
    assert_eq!(primary.lists, 1);

    assert!(is_paused(&primary.poll(2, 0, &[&WORKERS[..], &["b set"]].concat())));
}

#[test]
fn pause_is_found_when_fewer_clients_are_blocked_than_before() {
    let mut primary = Primary::new();
    primary.poll(8, 100, &WORKERS);

    assert!(is_paused(&primary.poll(2, 0, &["b set"])));
}

#[test]
fn pause_goes_on_while_clients_time_out_and_reconnect() {
    let mut primary = Primary::new();
    primary.poll(1, 0, &["-"]);
    primary.poll(1, 0, &["b set"]);

    for _ in 0..7 {
        assert!(is_paused(&primary.poll(1, 0, &[])));
        assert!(is_paused(&primary.poll(1, 0, &["b set"])));
    }

    assert_eq!(primary.poll(1, 0, &[]).is_due(CODE), Some(true));
    assert!(primary.poll(4, 0, &[]).is_clear(CODE));
}

#[test]
fn new_call_of_client_pause_causes_one_list_although_no_client_is_blocked() {
    let mut primary = Primary::new();
    primary.change(|cluster| cluster.info("m1", "cmdstat_client|pause", "calls=1"));

    assert!(primary.poll(5, 0, &[]).is_clear(CODE));
    assert_eq!(primary.lists, 1);
}

#[test]
fn three_short_pauses_are_flapping_slots() {
    let mut primary = Primary::new();

    for pauses in 1..=3 {
        primary.poll(1, 100, &["b set"]);
        let expected: &[&str] = if pauses == 3 { &["slots_flapping"] } else { &[] };
        assert_eq!(primary.poll(2, 100, &[]).firing(), expected);
    }

    assert_eq!(primary.poll(1, 100, &[]).finding("slots_flapping").situation, "writes_are_paused");
}

#[test]
fn pauses_that_every_poll_meets_page_although_writes_pass_between_them() {
    assert_eq!(Primary::new().poll(14, 100, &["b set"]).is_due(CODE), Some(true));
}

#[test]
fn planned_pauses_are_no_finding_and_no_gap() {
    let plans: [fn(Cluster) -> Cluster; 3] = [
        |cluster| cluster.cluster_info("m1", "cluster_stats_messages_mfstart_received", "1"),
        |cluster| cluster.cluster_info("m1", "cluster_slot_migration_active_tasks", "1"),
        |cluster| cluster.info("m1", "shutdown_in_milliseconds", "9000"),
    ];

    for (number, plan) in plans.into_iter().enumerate() {
        let mut primary = Primary::new();
        primary.change(plan);

        assert!(primary.poll(3, 0, &["b set"]).is_clear(CODE), "{number}");
        assert!(primary.poll(2, 100, &[]).0.history.service.gaps.is_empty(), "{number}");
        assert_eq!(is_paused(&primary.poll(2, 0, &["b set"])), number == 0, "a handover explains one pause");
    }
}

#[test]
fn pause_that_outlasts_a_handover_is_reported() {
    let mut primary = Primary::new();
    primary.change(|cluster| cluster.cluster_info("m1", "cluster_stats_messages_mfstart_received", "1"));

    assert!(is_paused(&primary.poll(5, 0, &["b set"])));
}

#[test]
fn suspicion_without_a_list_is_only_a_note() {
    let mut primary = Primary::new();
    primary.failure = Some(ReadFailure::Denied);

    assert_eq!(primary.poll(3, 100, &WORKERS).0.notes, []);
    assert_eq!(primary.poll(3, 0, &WORKERS).0.notes, [], "they were there while writes succeeded");

    let clients = [&WORKERS[..], &["b set"]].concat();
    let checked = primary.poll(20, 0, &clients);
    assert!(checked.is_clear(CODE));
    assert!(checked.firing().is_empty());
    assert!(checked.0.notes[0].content.summary().ends_with("lacks +client|list"));

    primary.change(|cluster| cluster.info("m1", "cmdstat_cluster|info", "calls=9"));
    assert_eq!(primary.poll(1, 0, &clients).0.notes, [], "nobody has sent CLIENT PAUSE");

    primary.change(|cluster| cluster.info("m1", "cmdstat_client|pause", "calls=1"));
    assert_eq!(primary.poll(1, 0, &clients).0.notes[0].code, "writes_may_be_paused");
}

#[test]
fn pause_goes_on_when_its_clients_become_too_many_to_list() {
    let mut primary = Primary::new();
    primary.poll(7, 0, &["b set"]);

    primary.failure = Some(ReadFailure::TooManyClients);
    assert!(is_paused(&primary.poll(10, 0, &["b set"; 3])));

    assert!(primary.poll(1, 3, &[]).is_clear(CODE));
}
