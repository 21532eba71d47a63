//! Handovers that are repeated again and again are one problem, and those of planned work are none.

use rce_cluster::model::impact::Impact;
use rce_diagnosis::checks::CheckSettings;

use crate::checks::polls::healthy;
use crate::checks::timeline::Timeline;
use common::scenario::CheckedPoll;
use common::simulated_cluster::{Cluster, Link};

const CHECK: &str = "slots_interrupted";
const PAGE: &str = "slots_flapping";
const FAILOVER: &str = "failover_happened";
const LOOP: &str = "resync_loop";

/// The first shard, whose two nodes count their handovers.
struct Shard {
    timeline: Timeline,
    cluster: Cluster,
    primary: &'static str,
    replica: &'static str,
    /// The replica that has sent each request.
    requests: Vec<&'static str>,
}

impl Shard {
    fn new() -> Self {
        let mut shard = Self {
            timeline: Timeline::new(),
            cluster: healthy(),
            primary: "m1",
            replica: "r1",
            requests: Vec::new(),
        };
        shard.poll(2);
        shard
    }

    fn poll(&mut self, polls: usize) -> CheckedPoll {
        self.timeline.poll(&self.cluster, polls)
    }

    fn report(&mut self, name: &str, field: &str, value: usize) -> &mut Self {
        self.cluster = self.cluster.clone().info(name, field, &value.to_string());
        self
    }

    /// Lets the replica request a handover that changes no role.
    fn request(&mut self) -> &mut Self {
        self.requests.push(self.replica);
        let count = self.requests.iter().filter(|name| **name == self.replica).count().to_string();
        let calls = format!("calls={count},usec=9,rejected_calls=0,failed_calls=0");

        self.cluster = self
            .cluster
            .clone()
            .cluster_info(self.primary, "cluster_stats_messages_mfstart_received", &count)
            .cluster_info(self.replica, "cluster_stats_messages_mfstart_sent", &count)
            .info(self.replica, "cmdstat_cluster|failover", &calls);
        self
    }

    fn hand_over(&mut self) -> &mut Self {
        self.request().swap_roles()
    }

    /// Promotes the replica without a request, as `CLUSTER FAILOVER FORCE` and an automatic failover do.
    fn swap_roles(&mut self) -> &mut Self {
        self.cluster = self.cluster.clone().promote(self.replica);
        std::mem::swap(&mut self.primary, &mut self.replica);
        self
    }

    /// Hands over `handovers` times, with `polls` polls after each, and returns the last result.
    fn repeat(&mut self, handovers: usize, polls: usize) -> CheckedPoll {
        for _ in 1..handovers {
            self.hand_over().poll(polls);
        }
        self.hand_over().poll(polls)
    }
}

#[test]
fn fifth_handover_in_a_row_is_the_only_finding() {
    for polls in [1, 12] {
        let mut shard = Shard::new();
        assert!(shard.repeat(4, polls).is_clear(CHECK));

        let checked = shard.repeat(1, 1);

        assert_eq!(checked.firing(), [CHECK]);
        assert_eq!(checked.is_due(CHECK), Some(true));
        let summary = &checked.finding(CHECK).summary();
        assert!(summary.starts_with("5 handovers were requested since"), "{summary}");
        checked.assert_steps(CHECK, &["Stop the operator", "Look for that program"]);
    }
}

#[test]
fn forced_failovers_are_a_series() {
    let mut shard = Shard::new();
    for _ in 0..4 {
        assert!(shard.swap_roles().poll(1).is_clear(CHECK));
    }

    let checked = shard.swap_roles().poll(1);

    assert_eq!(checked.firing(), [CHECK]);
}

#[test]
fn failovers_after_failures_are_no_series() {
    let mut shard = Shard::new();

    for failures in 1..=6 {
        let count = failures.to_string();
        shard.cluster = shard.cluster.clone().cluster_info("m2", "cluster_stats_messages_fail_sent", &count);
        let checked = shard.swap_roles().poll(1);

        assert!(checked.is_clear(CHECK));
    }
}

#[test]
fn handover_whose_roles_change_in_the_next_poll_counts_once() {
    let mut shard = Shard::new();

    for _ in 0..4 {
        shard.request().poll(1);
        let checked = shard.swap_roles().poll(1);

        assert!(checked.is_clear(CHECK));
    }
}

#[test]
fn handovers_there_and_back_between_two_polls_are_counted() {
    let mut shard = Shard::new();
    for _ in 0..2 {
        shard.hand_over().hand_over().poll(1);
    }

    assert_eq!(shard.hand_over().hand_over().poll(1).firing(), [CHECK]);
}

/// A shard of Redis whose replica keeps requesting handovers, so that a client is blocked in `SET` all the time.
fn block_writes() -> Shard {
    let mut shard = Shard::new();
    shard.repeat(2, 1);

    shard.timeline.analyzer.client_list = Ok("id=7 name= idle=1 flags=b db=0 cmd=set user=a\n".to_owned());
    shard.report("m1", "blocked_clients", 1);
    for _ in 0..6 {
        shard.request().poll(1);
    }
    shard
}

#[test]
fn handovers_that_keep_writes_paused_page_as_handovers() {
    let checked = block_writes().request().poll(1);

    assert_eq!(checked.firing(), [PAGE, CHECK]);
    let summary = &checked.finding(PAGE).summary();
    assert!(summary.starts_with("9 handovers"), "{summary}");
    assert!(summary.ends_with("5461 slots hang now."), "{summary}");
    assert_eq!(checked.shown_steps(CHECK), ["See slots_flapping"]);
}

#[test]
fn pause_that_outlasts_repeated_handovers_is_a_pause_of_its_own() {
    let checked = block_writes().poll(5);

    assert_eq!(checked.firing_of(&[PAGE, "commands_refused"]), ["commands_refused"]);
}

#[test]
fn pause_that_valkey_reports_in_two_polls_of_a_series_pages() {
    let mut shard = Shard::new();
    shard.repeat(6, 1);
    let paused = shard.cluster.clone().info("m1", "paused_actions", "write");
    shard.cluster = paused.info("m1", "paused_reason", "failover_in_progress");

    assert!(shard.request().poll(1).is_clear(PAGE));
    assert_eq!(shard.request().poll(1).findings(PAGE).len(), 1);
}

#[test]
fn ended_series_of_handovers_leaves_no_finding() {
    let mut shard = Shard::new();
    shard.repeat(6, 1);
    for _ in 0..4 {
        shard.request().poll(1);
    }

    assert_eq!(shard.poll(6).firing(), [CHECK]);
    assert_eq!(shard.poll(1).firing(), [""; 0]);
}

#[test]
fn crash_during_repeated_handovers_is_still_a_failover() {
    let mut shard = Shard::new();
    shard.repeat(6, 1);

    shard.cluster = shard.cluster.clone().kill("m1");
    shard.poll(1);
    shard.cluster = shard.cluster.clone().promote("r1");

    assert_eq!(shard.poll(1).finding(FAILOVER).situation, "old_primary_did_not_reply");
}

#[test]
fn repeated_handovers_are_failovers_if_their_check_is_disabled() {
    let mut shard = Shard::new();
    let disabled = CheckSettings { enabled: Some(false), ..CheckSettings::default() };
    shard.timeline.analyzer.setup.overrides.insert(CHECK.into(), disabled);

    assert_eq!(shard.repeat(6, 2).firing(), [FAILOVER]);
}

#[test]
fn rare_handovers_are_no_series() {
    assert_eq!(Shard::new().repeat(5, 40).firing(), [FAILOVER]);
}

#[test]
fn handovers_there_and_back_for_restarts_are_no_series() {
    let mut shard = Shard::new();
    for life in 0..5 {
        shard.hand_over().poll(2);
        shard.report("m1", "run_id", life).report("m1", "uptime_in_seconds", 2).poll(2);

        assert!(shard.hand_over().poll(2).is_clear(CHECK), "{life}");
    }

    assert_eq!(shard.repeat(5, 1).findings(CHECK).len(), 1, "these handovers have no restart");
}

/// A replica of Redis that is promoted again too soon steps back at once, and its primary refuses the partial sync.
#[test]
fn full_syncs_that_handovers_cause_are_no_resync_loop() {
    let mut shard = Shard::new();
    shard.repeat(2, 1);
    for syncs in 2..6 {
        shard.request().report("m1", "sync_full", syncs).poll(1);
    }

    assert_eq!(shard.poll(1).firing_of(&[CHECK, FAILOVER, LOOP]), [CHECK]);
    assert!(shard.poll(1).finding(CHECK).summary().starts_with("6 handovers were requested"));
}

#[test]
fn handovers_explain_no_full_syncs_of_a_replica_that_cannot_load_them() {
    let mut shard = Shard::new();
    for syncs in 2..6 {
        shard.request().report("m1", "sync_full", syncs).report("m1", "sync_partial_err", 0).poll(1);
        shard.cluster = shard.cluster.clone().link("r1", Link::Syncing);
    }

    assert_eq!(shard.poll(1).findings(LOOP).len(), 1);
}

#[test]
fn handovers_explain_no_later_full_syncs() {
    let mut shard = Shard::new();
    shard.repeat(6, 1);
    shard.poll(2);

    for syncs in 2..6 {
        shard.report("m1", "sync_full", syncs).poll(1);
    }

    assert_eq!(shard.poll(1).findings(LOOP).len(), 1);
}

#[test]
fn share_of_failing_commands_is_unknown_while_a_handover_may_pause_writes() {
    let mut shard = Shard::new();

    let requested = shard.request().poll(1);
    let later = shard.poll(3);

    assert!(requested.0.impact.unwrap().iter().any(Impact::is_unknown));
    assert!(!later.0.impact.unwrap().iter().any(Impact::is_unknown));
}
