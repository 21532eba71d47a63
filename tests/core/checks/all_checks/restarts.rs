//! Restarts are events, and findings name the restarts behind them, whenever the polls fall.

use rce_cluster::commands::Replies;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::SeedAddress;
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_output::status::{ClusterStatus, api};
use serde_json::Value as Json;

use crate::checks::polls::healthy;
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::shifted_polls::poll_at_every_offset;
use common::scenario::{CheckedPoll, evidence};
use common::simulated_cluster::{Cluster, Link};

const M1: &str = "10.0.0.1:6379";

/// Seconds from one end of a process to the next.
const PERIOD: u64 = 41;

/// A node whose process number `life` has run for so many seconds.
fn started(cluster: Cluster, name: &str, life: u64, age: u64) -> Cluster {
    let cluster = cluster.info(name, "run_id", &format!("life{life}")).info(name, "sync_full", "0");
    cluster.info(name, "uptime_in_seconds", &age.to_string())
}

/// Changes a node. The two numbers are the seconds since the start of its process, and the seconds until its end.
type Behaviour = fn(Cluster, &str, u64, u64) -> Cluster;

fn is_steady(cluster: Cluster, _: &str, _: u64, _: u64) -> Cluster {
    cluster
}

fn grows(cluster: Cluster, name: &str, age: u64, _: u64) -> Cluster {
    let memory = 220_000_000 + age * 4_000_000;
    cluster.info(name, "used_memory_rss", &memory.to_string()).info(name, "maxmemory", "0")
}

/// The cluster at `second`, with a node whose process ends `times` times and stays away for `down` seconds each time.
/// A primary then refuses commands for two more seconds.
fn restart_repeatedly(name: &str, times: u64, down: u64, behave: Behaviour, second: u64) -> Cluster {
    let life = (second / PERIOD).min(times);
    let since_end = second - life * PERIOD;
    let downtime = if life == 0 { 0 } else { down };
    let Some(age) = since_end.checked_sub(downtime) else {
        return healthy().kill(name);
    };

    let mut cluster = started(healthy(), name, life, age);
    if life > 0 && age < 2 && name.starts_with('m') {
        cluster = cluster.cluster_info(name, "cluster_state", "fail");
    }

    if life < times { behave(cluster, name, age, PERIOD - since_end) } else { cluster }
}

fn list_restarts(checked: &CheckedPoll) -> Vec<Json> {
    let status = ClusterStatus {
        name: "c",
        labels: &checked.0.labels,
        result: Some(&checked.0),
        now: checked.0.view.polled_at.into(),
    };
    let events = api::render_events(&status);
    events["events"].as_array().unwrap().iter().filter(|it| it["kind"] == "node_restarted").cloned().collect()
}

#[track_caller]
fn assert_diagnosis(runs: &[CheckedPoll], code: &str, situation: &str, words: &str) {
    for checked in runs {
        assert!(checked.firing().contains(&code));
        let finding = checked.finding(code);
        assert!(finding.summary().contains(words), "{}", finding.summary());
        assert_eq!(finding.situation, situation);
    }
}

#[test]
fn restart_is_an_event_with_the_last_memory_and_sends_no_alert() {
    for (name, down) in [("m1", 1), ("m1", 7), ("r1", 1)] {
        let (runs, alerts) =
            poll_at_every_offset(65, |second| restart_repeatedly(name, 1, down, grows, second));

        assert_eq!(runs[0].firing(), [""; 0]);
        assert_eq!(Vec::from_iter(alerts), [""; 0]);

        let [event] = &list_restarts(&runs[0])[..] else { panic!("{name} has not one restart") };
        assert_eq!(event["node"], healthy().address(name).to_string());
        assert_eq!(event["memory_bytes"], 380_000_000);
        assert_eq!(event["uptime_seconds"], 40);
        assert_eq!(event["sign"], "memory_grew");
    }
}

#[test]
fn gaps_name_their_restarts_and_the_probable_cause() {
    let hangs: Behaviour = |cluster, name, _, left| if left <= 11 { cluster.hang(name) } else { cluster };
    let forks: Behaviour = |cluster, name, _, left| {
        cluster.info(name, "rdb_bgsave_in_progress", if left <= 6 { "1" } else { "0" })
    };
    // The kernel needs some seconds to end the process.
    let ends_slowly: Behaviour = |cluster, name, age, left| {
        if left <= 2 { cluster.hang(name) } else { grows(cluster, name, age, left) }
    };
    let memory = ("restarts_for_lack_of_memory", " after its memory had grown.");

    for (behave, down, (situation, cause)) in [
        (grows as Behaviour, 1, memory),
        (ends_slowly, 4, memory),
        (forks, 4, ("restarts_for_lack_of_memory", " after a fork.")),
        (hangs, 1, ("restarts_when_blocked", " after being blocked.")),
        (is_steady, 1, ("restarts_without_a_sign", ".")),
    ] {
        let (runs, _) = poll_at_every_offset(140, |second| restart_repeatedly("m1", 3, down, behave, second));
        assert_diagnosis(&runs, "slots_flapping", situation, &format!("{M1} restarted 3 times{cause}"));
    }
}

#[test]
fn growth_and_forks_far_from_any_limit_are_no_sign() {
    // The memory before the restart and maxmemory, both in MB, and whether the event names a sign.
    for (megabytes, maxmemory, has_sign) in
        [(32, 1000, false), (32, 0, false), (900, 8000, false), (32, 40, true)]
    {
        let using = |megabytes: u64| {
            let cluster = healthy().info("m1", "used_memory_rss", &format!("{megabytes}000000"));
            cluster.info("m1", "maxmemory", &format!("{maxmemory}000000"))
        };

        let mut timeline = Timeline::new();
        timeline.poll(&using(12), 3);
        timeline.poll(&using(megabytes).info("m1", "rdb_bgsave_in_progress", "1"), 1);

        let checked = timeline.poll(&started(using(12), "m1", 1, 2), 1);
        assert_eq!(list_restarts(&checked)[0]["sign"].is_string(), has_sign, "{megabytes} of {maxmemory}");
    }
}

#[test]
fn steps_ask_for_maxmemory_only_where_it_is_missing() {
    let asks = |behave: Behaviour| {
        let (runs, _) = poll_at_every_offset(135, |second| restart_repeatedly("m1", 3, 1, behave, second));
        runs[0].shown_steps("slots_flapping").iter().any(|step| step.starts_with("Add `maxmemory`"))
    };

    assert!(asks(grows));
    assert!(!asks(|cluster, name, _, _| cluster.info(name, "total_system_memory", "250000000")));
}

#[test]
fn most_frequent_reason_of_the_gaps_decides_if_few_are_restarts() {
    let mut timeline = Timeline::new();
    let after = started(healthy(), "m1", 1, 2);
    for _ in 0..3 {
        timeline.poll(&healthy(), 1);
        timeline.poll(&healthy().busy("m1"), 1);
    }

    timeline.poll(&healthy(), 1);
    timeline.poll(&after, 1);
    timeline.poll(&after.clone().cluster_info("m1", "cluster_state", "fail"), 1);
    let checked = timeline.poll(&after, 1);

    let finding = checked.finding("slots_flapping");
    let end = format!(". In 3 of them, {M1} was blocked. Lately, {M1} restarted.");
    assert!(finding.summary().starts_with("5 gaps"), "{}", finding.summary());
    assert!(finding.summary().ends_with(&end), "{}", finding.summary());
    assert_eq!(finding.situation, "owner_is_blocked");
}

/// The first primary ends after 41 seconds, is replaced after 58, and is back as a replica after 70.
fn fail_over(second: u64, returned: fn(Cluster) -> Cluster) -> Cluster {
    match second {
        ..41 => grows(started(healthy(), "m1", 0, second), "m1", second, 0),
        41..56 => healthy().kill("m1"),
        56..58 => failed(healthy(), "m1"),
        58..70 => failed(healthy(), "m1").promote("r1"),
        _ => returned(started(healthy().promote("r1"), "m1", 1, second - 70)),
    }
}

#[test]
fn failover_names_the_restart_of_the_old_primary() {
    let (runs, _) = poll_at_every_offset(85, |second| fail_over(second, |cluster| cluster));
    let words = format!("{M1} restarted after its memory had grown");
    assert_diagnosis(&runs, "failover_happened", "restarts_for_lack_of_memory", &words);
    assert_eq!(evidence(runs[0].finding("failover_happened"), "memory_before_restart"), "380.0 MB");

    let moved = |cluster: Cluster| cluster.at("m1", &Address::new("10.0.0.99", 6379));
    let (runs, _) = poll_at_every_offset(85, |second| fail_over(second, moved));
    assert_diagnosis(&runs, "failover_happened", "restarts_with_host_or_pod", "restarted at a new address");
}

#[test]
fn later_restart_is_not_the_cause_of_a_failover() {
    let (runs, _) = poll_at_every_offset(60, |second| match second {
        ..11 => healthy(),
        11..28 => healthy().hang("m1").seen_by_all("m1", FailureFlag::Pfail),
        28..41 => healthy().promote("r1"),
        _ => started(healthy().promote("r1"), "m1", 1, second - 41),
    });
    assert_diagnosis(&runs, "failover_happened", "old_primary_did_not_reply", "took over from");
}

/// The replica restarts, takes over after 22 seconds, and then the old primary restarts. Both need a full sync.
fn restart_in_turn(second: u64, is_handover: bool) -> Cluster {
    let before = healthy().info("m1", "sync_full", "8");
    let mut cluster = match second {
        ..11 => return before,
        11..13 => return before.kill("r1"),
        _ => started(before, "r1", 1, second - 13),
    };

    if second >= 22 {
        let calls = "calls=1,usec=9,rejected_calls=0,failed_calls=0";
        cluster = cluster.promote("r1").info("r1", "cmdstat_cluster|failover", calls);
        cluster = cluster.cluster_info(
            "r1",
            "cluster_stats_messages_mfstart_sent",
            &u8::from(is_handover).to_string(),
        );
    }

    match second {
        ..14 => cluster,
        14..23 => cluster.info("m1", "sync_full", "9"),
        23..25 => cluster.kill("m1"),
        _ => started(cluster, "m1", 1, second - 25).info("r1", "sync_full", "1"),
    }
}

#[test]
fn rolling_restart_with_a_handover_notifies_nobody() {
    let (runs, alerts) = poll_at_every_offset(50, |second| restart_in_turn(second, true));

    assert_eq!(runs[0].firing(), vec!["failover_happened"]);
    assert_eq!(Vec::from_iter(alerts), [""; 0]);
    assert_eq!(list_restarts(&runs[0]).len(), 2);
    assert_eq!(runs[0].0.history.service.gaps.len(), 0);
}

#[test]
fn forced_failover_before_a_restart_is_not_blamed_on_a_crash() {
    let (runs, _) = poll_at_every_offset(50, |second| restart_in_turn(second, false));
    assert_diagnosis(&runs, "failover_happened", "failover_was_requested", "took over from");
}

#[test]
fn full_syncs_name_the_restarts_of_a_replica() {
    let loads: Behaviour = |cluster, name, _, _| cluster.link(name, Link::Syncing);
    let (runs, _) = poll_at_every_offset(180, |second| {
        let syncs = (second.saturating_sub(2) / PERIOD).to_string();
        restart_repeatedly("r1", 4, 2, loads, second).info("m1", "sync_full", &syncs)
    });

    let words = "10.0.0.4:6379 restarted 4 times while loading data";
    assert_diagnosis(&runs, "resync_loop", "restarts_while_loading", words);
}

#[test]
fn full_syncs_name_the_restarts_of_a_primary() {
    // The replica syncs a second after each start of the primary, which is often before the first poll of the new process.
    let (runs, _) = poll_at_every_offset(180, |second| {
        let syncs = u8::from(second < PERIOD || second % PERIOD >= 2).to_string();
        restart_repeatedly("m1", 4, 1, grows, second).info("m1", "sync_full", &syncs)
    });

    assert_diagnosis(&runs, "resync_loop", "restarts_for_lack_of_memory", &format!("{M1} restarted 4 times"));
}

#[test]
fn one_restart_of_a_primary_explains_the_full_syncs_of_all_its_replicas() {
    let (_, alerts) = poll_at_every_offset(30, |second| {
        let cluster = Cluster::healthy(3, 3);
        match second {
            ..11 => cluster,
            11..14 => started(cluster, "m1", 1, second - 11),
            _ => started(cluster, "m1", 1, second - 11).info("m1", "sync_full", "3"),
        }
    });

    assert_eq!(Vec::from_iter(alerts), [""; 0]);
}

#[test]
fn owner_that_never_finishes_loading_is_not_waited_for() {
    let loading = |times| {
        move |second: u64| match second {
            ..11 => healthy(),
            _ => started(healthy(), "m1", 1 + ((second - 11) / 21).min(times), (second - 11) % 21)
                .loading("m1"),
        }
    };

    let words = format!("{M1} restarted 2 times while loading data");
    let (runs, _) = poll_at_every_offset(65, loading(2));
    assert_diagnosis(&runs, "slots_uncovered", "restarts_while_loading", &words);

    let (runs, _) = poll_at_every_offset(30, loading(0));
    assert_diagnosis(&runs, "slots_uncovered", "owner_is_loading", "still loading");
}

#[test]
fn pod_that_returns_empty_is_found_at_its_old_address() {
    // The peers of the pod drop its address a moment before it replies to the exporter.
    let (runs, _) = poll_at_every_offset(35, |second| match second {
        ..11 => healthy(),
        11..13 => healthy().kill("m1"),
        13 => healthy().noaddr("m1"),
        _ => with_keys(healthy().replace("m1", "new").noaddr("m1"), &["new", "r1"], 0),
    });

    assert_diagnosis(
        &runs,
        "slots_uncovered",
        "owner_is_gone_with_the_keys",
        "another node replies at the address",
    );

    let new_id = healthy().replace("m1", "new").id("new").to_string();
    let [event] = &list_restarts(&runs[3])[..] else { panic!("not one restart") };
    assert_eq!(event["node"], M1);
    assert_eq!(event["new_node_id"], new_id);
}

#[test]
fn former_address_is_given_up_when_it_is_silent_or_belongs_to_another_cluster() {
    let is_queried =
        |checked: CheckedPoll| checked.0.view.known_addresses().iter().any(|it| it.to_string() == M1);

    let mut timeline = Timeline::new();
    let lost = healthy().noaddr("m1");
    timeline.poll(&healthy(), 1);
    assert!(is_queried(timeline.poll(&lost, 1)));

    timeline.restart(60);
    assert!(is_queried(timeline.poll(&lost, 1)));

    timeline.seconds += 300;
    assert!(!is_queried(timeline.poll(&lost, 1)));

    let mut timeline = Timeline::new();
    let seed = Target::Tcp(healthy().address("m2"));
    timeline.analyzer.seeds = Some(vec![SeedAddress { target: seed, was_member: true }]);
    timeline.poll(&healthy(), 1);

    let mut replies = timeline.advance(&lost).replies();
    replies[0] = healthy().renamed(9).at("m1", &healthy().address("m1")).replies_of("m1");
    let checked = timeline.analyzer.replies(&replies);

    assert!(list_restarts(&checked).is_empty());
    assert!(!is_queried(checked));
}

#[test]
fn former_address_is_given_up_when_its_server_refuses_the_password() {
    let lost = healthy().noaddr("m1");
    let refusal = ClassifiedError::from_error_reply("WRONGPASS", "invalid username-password pair");
    let own_failure =
        QueryError::Auth("password_command".to_owned()).with_cause(ErrorCause::PasswordCommandFailed);

    for (error, stays) in [(refusal, false), (own_failure, true)] {
        let is_queried =
            |checked: CheckedPoll| checked.0.view.known_addresses().iter().any(|it| it.to_string() == M1);
        let mut timeline = Timeline::new();
        timeline.poll(&healthy(), 1);

        let cluster = timeline.advance(&lost);
        let mut replies = cluster.replies();
        replies.retain(|node| node.target.to_string() != M1);
        replies.push(Replies::new(Target::Tcp(healthy().address("m1")), cluster.time()).with_error(error));
        assert_eq!(is_queried(timeline.analyzer.replies(&replies)), stays);

        timeline.restart(60);
        assert_eq!(is_queried(timeline.poll(&lost, 1)), stays);
        assert!(is_queried(timeline.poll(&healthy(), 1)), "a member has the address again");
    }
}

#[test]
fn restarts_survive_in_the_state_file_and_are_found_after_it() {
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 1);
    let first = restarted(healthy(), "r1", 1000).info("r2", "rdb_bgsave_in_progress", "1");
    timeline.poll(&first, 1);

    timeline.restart(60);
    let events = list_restarts(&timeline.poll(&restarted(first, "r2", 1000), 1));

    assert_eq!(Vec::from_iter(events.iter().map(|it| &it["node"])), ["10.0.0.5:6379", "10.0.0.4:6379"]);
    // The fork may have ended long before the process.
    assert_eq!(events[0]["memory_bytes"], Json::from(220_000_000));
    assert_eq!(events[0]["sign"], Json::Null);
}

#[test]
fn old_server_with_the_same_id_is_no_restart() {
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 1);
    assert!(list_restarts(&timeline.poll(&started(healthy(), "r1", 1, 5000), 1)).is_empty());
}
