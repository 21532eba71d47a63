//! The counters of requests, the share that fails, and traffic that stops.

use std::sync::Arc;

use rce_cluster::model::impact::{Effect, Impact};

use super::traffic::Each::{Counter, Failed, Ok, Rejected};
use super::{Traffic, USUAL, change, usual_and};
use common::analyzed_replies::samples;
use common::scenario::CheckedPoll;
use common::simulated_cluster::Link;

/// The requests of the first primary, and the failed ones.
pub(super) fn read_counters(checked: &CheckedPoll) -> (u64, u64) {
    read_counters_of(checked, "10.0.0.1:6379")
}

fn read_counters_of(checked: &CheckedPoll, node: &str) -> (u64, u64) {
    let samples = samples(&Arc::new(checked.0.clone()));
    let read = |name| samples.value(name, &[("redis_node", node)]) as u64;
    (read("rediscluster_node_requests_total"), read("rediscluster_node_requests_failed_total"))
}

pub(in crate::checks) fn find_impact(checked: &CheckedPoll) -> Impact {
    checked.0.impact.unwrap().into_iter().find(|impact| impact.effect == Effect::CommandsFail).unwrap()
}

#[test]
fn counters_have_only_requests_and_go_on_after_a_reset() {
    let others =
        [Ok("ping", 9.0), Ok("auth", 9.0), Ok("replconf", 1.0), Ok("cluster|countkeysinslot", 999.0)];
    let load = [&USUAL[..], &others, &[Rejected("get", "MOVED", 9.0), Rejected("set", "OOM", 2.0)]].concat();

    let mut traffic = Traffic::after(&load, 1);
    assert_eq!(read_counters(&traffic.poll(&load, 4)), (2040, 40));

    traffic.reset_counters();
    assert_eq!(read_counters(&traffic.poll(&load, 2)), (3060, 60));
}

#[test]
fn errors_are_counted_by_code_without_those_of_normal_operation() {
    let count = |checked: &CheckedPoll, code| {
        samples(&Arc::new(checked.0.clone())).find(
            "rediscluster_node_request_errors_total",
            &[("redis_node", "10.0.0.1:6379"), ("error", code)],
        )
    };

    let errors =
        [Rejected("set", "OOM", 2.0), Failed("auth", "WRONGPASS", 1.0), Rejected("get", "MOVED", 9.0)];
    let mut traffic = Traffic::after(&USUAL, 2);

    let checked = traffic.poll(&usual_and(&errors), 4);
    assert_eq!(count(&checked, "OOM"), Some(40.0));
    assert_eq!(count(&checked, "WRONGPASS"), Some(20.0));
    assert_eq!(count(&checked, "MOVED"), None);

    for code in ["BUSY", "LOADING", "NOPERM"] {
        traffic.poll(&usual_and(&[Rejected("set", code, 1.0), Rejected("set", "OOM", 2.0)]), 1);
    }
    let checked = traffic.poll(&USUAL, 1);
    assert_eq!(count(&checked, "OOM"), Some(70.0));
    assert_eq!(count(&checked, "WRONGPASS"), Some(20.0));
    assert_eq!(count(&checked, "BUSY"), Some(5.0));
}

#[test]
fn errors_of_the_cluster_keep_those_of_a_node_that_has_left() {
    let count = |checked: CheckedPoll| {
        samples(&Arc::new(checked.0)).value("rediscluster_request_errors_total", &[("error", "NOPERM")])
    };
    let denied = [Rejected("get", "NOPERM", 2.0)];
    let mut traffic = Traffic::after(&USUAL, 2);

    traffic.count_on("r1", &denied);
    assert_eq!(count(traffic.poll(&usual_and(&denied), 1)), 20.0);

    let without_replica = traffic.cluster.clone().strangers(&["r1"]).remove("r1");
    let checked = traffic.timeline.poll(&without_replica, 3);
    assert!(checked.0.view.member(traffic.cluster.id("r1")).is_none());
    assert_eq!(count(checked), 20.0);
}

#[test]
fn errors_around_a_change_of_roles_count_once_unless_they_are_ignored() {
    let errors = usual_and(&[Failed("get", "WRONGTYPE", 2.0), Failed("xreadgroup", "NOGROUP", 1.0)]);

    for misses_a_poll in [false, true] {
        let mut traffic = Traffic::with_past(&[]);
        traffic.timeline.analyzer.setup.limits.ignored_error_codes = vec!["NOGROUP".to_owned()];
        traffic.poll(&USUAL, 2);
        traffic.poll(&errors, 1);
        let before = traffic.cluster.clone();
        if misses_a_poll {
            traffic.cluster = before.clone().hide("m1");
            traffic.poll(&USUAL, 1);
        }

        traffic.cluster = before.promote("r1");
        traffic.count_on("r1", &errors);
        traffic.poll(&errors, 1);
        let all = samples(&Arc::new(traffic.poll(&[], 2).0));

        assert_eq!(all.value("rediscluster_request_errors_total", &[("error", "WRONGTYPE")]), 30.0);
        assert_eq!(all.sum("rediscluster_node_requests_failed_total", &[]), 30.0);
    }
}

#[test]
fn writes_of_the_primary_are_no_requests_to_its_replica() {
    let mut traffic = Traffic::after(&[], 1);
    traffic.node = "r1";
    assert_eq!(read_counters_of(&traffic.poll(&USUAL, 2), "10.0.0.4:6379"), (700, 0));
}

#[test]
fn share_of_failing_commands_is_measured() {
    let ratio = |checked: &CheckedPoll| {
        find_impact(checked).commands.map(|commands| (commands.ratio * 100.0).round())
    };

    let refused_writes = change(&USUAL, &[Ok("get", 70.0), Rejected("set", "NOPERM", 30.0)]);
    assert_eq!(ratio(&refused_writes), Some(30.0));

    let forgotten_client = change(&USUAL, &usual_and(&[Failed("auth", "WRONGPASS", 30.0)]));
    assert_eq!(ratio(&forgotten_client), None, "nothing shows how many requests that client would send");

    let mut locked_out = Traffic::after(&USUAL, 5);
    locked_out.set("m1", "connected_clients", "9");
    assert_eq!(ratio(&locked_out.poll(&[Ok("get", 20.0), Failed("auth", "WRONGPASS", 1.0)], 6)), Some(80.0));
}

#[test]
fn share_is_zero_in_the_first_poll_after_a_repair() {
    for code in ["OOM", "CLUSTERDOWN", "NOREPLICAS", "NOPERM"] {
        let mut traffic = Traffic::after(&USUAL, 5);
        let refused = traffic.poll(&[Ok("get", 70.0), Rejected("set", code, 30.0)], 8);
        assert!(find_impact(&refused).is_present(), "{code}");

        let repaired = traffic.poll(&USUAL, 1);

        assert_eq!(find_impact(&repaired).commands_ratio(), Some(0.0), "{code}");
    }
}

#[test]
fn share_follows_a_partial_repair_in_the_next_poll() {
    let mut traffic = Traffic::after(&USUAL, 5);
    traffic.poll(&[Rejected("get", "CLUSTERDOWN", 70.0), Rejected("set", "OOM", 30.0)], 8);

    let checked = traffic.poll(&[Ok("get", 70.0), Rejected("set", "OOM", 30.0)], 1);

    assert_eq!(find_impact(&checked).to_string(), "30 % of commands fail (30.0/s)");
}

#[test]
fn share_is_unknown_where_only_redirected_clients_fail() {
    let mut traffic = Traffic::after(&USUAL, 5);
    traffic.cluster = traffic.cluster.clone().setting("m2", "cluster-preferred-endpoint-type", "hostname");

    let checked = traffic.poll(&USUAL, 6);

    assert_eq!(
        find_impact(&checked),
        Impact { effect: Effect::CommandsFail, slots_ratio: 0.0, commands: None }
    );
    assert_eq!(
        checked.finding("address_lost").impact.unwrap().to_string(),
        "New and redirected clients fail on 100 % of the slots. Open connections still work"
    );

    // The applications start again, and find no node.
    assert_eq!(find_impact(&traffic.poll(&[], 100)).commands.unwrap().ratio, 1.0);
}

#[test]
fn share_is_unknown_while_a_node_closes_connections() {
    let calm = usual_and(&[Counter("evicted_clients", 0.0)]);

    let checked = change(&calm, &usual_and(&[Counter("evicted_clients", 2.0)]));

    assert_eq!(find_impact(&checked).commands, None);
}

#[test]
fn share_is_unknown_if_a_busy_primary_is_not_measured() {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&USUAL, &USUAL, 20);

    let refused = [Ok("get", 70.0), Rejected("set", "NOPERM", 30.0)];
    assert_eq!(find_impact(&traffic.poll(&refused, 6)).commands, None, "the other requests have stopped");
}

#[test]
fn series_of_an_error_code_exists_before_its_first_error_only_for_the_cluster() {
    for (code, label) in [("OOM", "OOM"), ("WRONGTYPE", "WRONGTYPE"), ("NOPERM", "NOPERM"), ("OWN", "other")]
    {
        let mut traffic = Traffic::after(&USUAL, 2);

        let polls = [traffic.poll(&USUAL, 1), traffic.poll(&usual_and(&[Rejected("set", code, 100.0)]), 1)];
        let scrapes = polls.map(|checked| samples(&Arc::new(checked.0)));

        let of_cluster =
            scrapes.each_ref().map(|it| it.value("rediscluster_request_errors_total", &[("error", label)]));
        assert_eq!(of_cluster[0], 0.0, "{code}");
        assert_eq!(of_cluster[1], scrapes[1].sum("rediscluster_node_request_errors_total", &[]), "{code}");

        for name in ["rediscluster_node_request_errors_total", "rediscluster_node_errors_total"] {
            let values = scrapes
                .each_ref()
                .map(|it| it.find(name, &[("redis_node", "10.0.0.1:6379"), ("error", label)]));
            assert_eq!(values, [None, Some(500.0)], "{name} {code}");
        }
    }
}

#[test]
fn replica_counts_the_successes_of_each_command_whose_failures_it_counts() {
    // The last name ends like a write.
    for command in ["get", "VSIM", "touch", "json.get", "unheard", "log.offset"] {
        let mut traffic = Traffic::with_past(&[]);
        traffic.node = "r1";
        let of_primary =
            [Ok("set", 500.0), Ok("multi", 5.0), Ok("exec", 5.0), Ok("json.set", 9.0), Ok("arset", 9.0)];
        let load = [&of_primary[..], &[Ok(command, 98.0), Failed(command, "WRONGTYPE", 2.0)]].concat();

        let all = samples(&Arc::new(traffic.poll(&load, 5).0));

        assert_eq!(all.sum("rediscluster_node_requests_total", &[]), 2000.0, "{command}");
        assert_eq!(all.sum("rediscluster_node_requests_failed_total", &[]), 40.0, "{command}");
    }
}

#[test]
fn errors_that_are_too_few_for_a_finding_count_in_the_share() {
    let checked = change(&USUAL, &[Ok("get", 66.0), Ok("set", 30.0), Failed("get", "WRONGTYPE", 4.0)]);

    assert_eq!(checked.firing_of(&["requests_failing", "client_errors"]), [""; 0]);
    let share = find_impact(&checked).commands.unwrap().ratio;
    assert!((share - 0.04).abs() < 0.001, "{share}");
}

#[test]
fn share_is_unknown_while_requests_circle_between_ask_and_moved() {
    for (is_imported, share) in [(true, Some(0.0)), (false, None)] {
        let mut traffic = Traffic::after(&USUAL, 5);
        let cluster = traffic.cluster.clone();
        traffic.cluster =
            if is_imported { cluster.open_slot(42, "m1", "m2") } else { cluster.migrating("m1", 42, "m2") };

        let checked = traffic.poll(&usual_and(&[Rejected("get", "ASK", 40.0)]), 6);

        assert_eq!(find_impact(&checked).commands.map(|commands| commands.ratio), share);
    }
}

#[test]
fn share_is_never_0_next_to_refusals_that_may_be_failed_requests() {
    for doubtful in [Failed("auth", "WRONGPASS", 3.0), Rejected("mget", "TRYAGAIN", 8.0)] {
        let checked = change(&USUAL, &usual_and(&[doubtful]));

        assert_eq!(find_impact(&checked).commands, None);
    }
}

#[test]
fn share_is_unknown_from_the_first_polls_after_the_requests_to_a_shard_have_stopped() {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&USUAL, &USUAL, 20);

    let polls = traffic.poll_shards(&[], &USUAL, 8);

    assert!(polls[1..].iter().all(|checked| find_impact(checked).commands.is_none()));
}

#[test]
fn lookups_of_the_slot_map_are_no_reads_from_a_replica() {
    let lookups = [Ok("cluster|slots", 2.0), Ok("cluster|shards", 0.4)];
    for (reads, is_read) in [(0.0, false), (0.2, true)] {
        let mut traffic = Traffic::after(&[], 1);
        traffic.node = "r1";
        traffic.cluster = traffic.cluster.clone().link("r1", Link::Down { seconds: 300 });

        let checked = traffic.poll(&[&lookups[..], &[Ok("get", reads)]].concat(), 6);

        let summary = &checked.finding("replica_link_down").summary();
        assert_eq!(summary.contains("Clients read from this replica"), is_read, "{summary}");
    }
}
