//! Answers before maintenance, on a simulated cluster: may these nodes be stopped, and in which order can all be restarted?

use std::process::Command;
use std::time::Duration;

use common::fake_cluster::Served;
use common::scenario::{analyze, analyze_second, evidence};
use common::simulated_cluster::{Cluster, Link, Server};
use rce_analysis::maintenance::ok_to_stop::{self, Answer, StopAnswer, StopSimulation};
use rce_analysis::maintenance::restart_plan::{plan_restart, plan_restart_below};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_operations::node_selection::{NodeNames, Selection, select_nodes};
use rce_output::status::{restart_plan, stop_answer};

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

fn names(nodes: &[&str], zones: &[&str]) -> NodeNames {
    let owned = |names: &[&str]| names.iter().map(|&name| name.to_owned()).collect();
    NodeNames { nodes: owned(nodes), zones: owned(zones) }
}

/// Answers for nodes of the simulated cluster.
fn ask_about(cluster: &Cluster, result: &PollResult, nodes: &[&str]) -> StopAnswer {
    let ids: Vec<String> = nodes.iter().map(|name| cluster.id(name).to_string()).collect();
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    ok_to_stop::answer(Some(result), &names(&ids, &[]), result.view.polled_at).unwrap()
}

fn ask(cluster: &Cluster, nodes: &[&str]) -> StopAnswer {
    ask_about(cluster, &analyze(cluster).0, nodes)
}

/// Codes of the reasons.
fn codes(answer: &StopAnswer) -> Vec<&'static str> {
    answer.reasons.iter().map(|reason| reason.code).collect()
}

#[test]
fn replica_may_be_stopped_and_the_answer_names_the_risk() {
    let answer = ask(&healthy(), &["r1"]);

    assert_eq!(answer.verdict(), Answer::Yes);
    let risk = &answer.risks[0];
    assert_eq!(risk.code, "no_failover_candidate");
    assert!(risk.content.summary().contains("do not stop 10.0.0.1:6379"), "{}", risk.content.summary());

    // With a second replica there is no risk.
    let answer = ask(&Cluster::healthy(3, 2), &["r1_1"]);
    assert_eq!(answer.verdict(), Answer::Yes);
    assert_eq!(answer.risks.len(), 0);
}

#[test]
fn long_sync_delay_in_the_shard_is_a_risk() {
    // The node with the delay, the node to stop, and whether the delay is a risk.
    for (delayed, stopped, is_risk) in [("m1", "r1", true), ("r1", "m1", true), ("m2", "r1", false)] {
        let answer = ask(&healthy().setting(delayed, "repl-diskless-sync-delay", "86400"), &[stopped]);
        assert_eq!(answer.risks.iter().any(|risk| risk.code == "syncs_held_back"), is_risk, "{delayed}");
        assert_eq!(answer.verdict(), ask(&healthy(), &[stopped]).verdict());
    }
}

#[test]
fn primary_may_be_stopped_after_a_handover() {
    let answer = ask(&healthy(), &["m1"]);

    assert_eq!(answer.verdict(), Answer::No);
    assert_eq!(codes(&answer), vec!["failover_needed"]);

    let [handover] = &answer.handovers[..] else { panic!("{answer:#?}") };
    // Installed copies of `wait-ok-to-stop` match the words from `redis-cli` on.
    assert_eq!(handover.command, "timeout 5 redis-cli -h 10.0.0.4 -p 6379 CLUSTER FAILOVER");

    let wait = &handover.wait_command;
    assert!(wait.starts_with("timeout "), "{wait}");
    assert!(wait.contains("role:slave"), "{wait}");
    assert!(wait.ends_with("-h 10.0.0.1 -p 6379"), "{wait}");

    assert_eq!(ask(&healthy().promote("r1"), &["m1"]).verdict(), Answer::Yes);
}

#[test]
fn whole_shard_must_not_be_stopped() {
    let answer = ask(&healthy(), &["m1", "r1"]);

    assert_eq!(codes(&answer), vec!["owner_lost"]);
    assert_eq!(answer.handovers.len(), 0);

    let content = &answer.reasons[0].content;
    assert!(content.summary().contains("0-5460"), "{}", content.summary());
    assert_eq!(evidence(content, "whole_cluster_refuses_commands"), "yes");
}

#[test]
fn replica_that_could_not_take_over_is_named_with_the_reason() {
    for (cluster, why, can_hand_over) in [
        (healthy().link("r1", Link::Down { seconds: 30 }), "its link is down", false),
        (healthy().link("r1", Link::Syncing), "never synced", false),
        (healthy().loading("r1"), "loading", false),
        (healthy().everywhere("r1", |row| row.nofailover = true), "cluster-replica-no-failover", true),
        (healthy().hide("r1"), "does not reply", false),
    ] {
        let answer = ask(&cluster, &["m1"]);

        assert_eq!(codes(&answer), ["owner_lost"], "{why}");
        let replicas = evidence(&answer.reasons[0].content, "replicas");
        assert!(replicas.starts_with("10.0.0.4:6379: "), "{replicas}");
        assert!(replicas.contains(why), "{replicas}");
        assert_eq!(!answer.handovers.is_empty(), can_hand_over, "{why}");
    }
}

#[test]
fn replica_that_is_far_behind_gets_no_handover() {
    let behind = healthy().offset("m1", 50_000_000).offset("r1", 20_000_000);

    let answer = ask(&behind, &["m1"]);

    assert_eq!(codes(&answer), vec!["failover_needed"]);
    assert_eq!(answer.handovers.len(), 0);
    assert_eq!(evidence(&answer.reasons[0].content, "writes_not_replicated"), "30.0 MB");
}

#[test]
fn replica_that_fell_back_to_sync_gets_no_handover() {
    let cluster = healthy().info("m1", "slave0", "ip=10.0.0.4,port=6379,state=online,offset=0,lag=13");

    let answer = ask(&cluster, &["m1"]);

    assert_eq!(codes(&answer), vec!["failover_needed"]);
    assert_eq!(answer.handovers.len(), 0);
}

#[test]
fn majority_of_the_voting_primaries_must_remain() {
    let answer = ask(&healthy(), &["m1", "m2"]);
    assert_eq!(codes(&answer), ["failover_needed", "failover_needed", "quorum_lost"]);
    assert_eq!(answer.handovers.len(), 2, "after both handovers they are replicas");
}

#[test]
fn end_of_a_slot_migration_must_not_be_stopped() {
    let moving = healthy().open_slot(42, "m1", "m2");

    for (node, has_reason) in [("m1", true), ("m2", true), ("m3", false), ("r1", false)] {
        let answer = ask(&moving, &[node]);
        assert_eq!(codes(&answer).contains(&"migration_open"), has_reason, "{node}");
        // A handover would leave the slot open.
        if has_reason {
            assert!(answer.handovers.is_empty(), "{node}");
        }
    }

    let atomic = healthy().server(Server::Valkey9).atomic("m1", "m2", 0..=99, "in-progress");
    assert!(codes(&ask(&atomic, &["m2"])).contains(&"migration_open"));
}

#[test]
fn writes_would_be_refused_with_too_few_replicas() {
    let strict = healthy().setting("m1", "min-replicas-to-write", "1");
    assert_eq!(codes(&ask(&strict, &["r1"])), ["writes_refused"]);
    assert_eq!(codes(&ask(&strict, &["r2"])), [""; 0]);

    let unchecked = strict.setting("m1", "min-replicas-max-lag", "0");
    assert_eq!(codes(&ask(&unchecked, &["r1"])), [""; 0], "0 disables it");
}

#[test]
fn last_failover_candidate_of_a_flagged_primary_must_not_be_stopped() {
    let flagged = healthy().seen_from("m2", "m1", FailureFlag::Pfail);
    assert_eq!(codes(&ask(&flagged, &["r1"])), ["last_candidate"]);
    assert_eq!(ask(&flagged, &["r2"]).verdict(), Answer::Yes);

    // This exporter alone gets no reply from the primary.
    let hidden = healthy().hide("m1");
    assert_eq!(ask(&hidden, &["r1"]).verdict(), Answer::CannotTell);
    assert_eq!(ask(&hidden, &["r2"]).verdict(), Answer::Yes);
}

#[test]
fn nothing_may_be_stopped_while_slots_have_no_owner() {
    let failing = healthy().kill("m2").seen_by_all("m2", FailureFlag::Fail);
    for node in ["m1", "r1", "r2"] {
        assert!(codes(&ask(&failing, &[node])).contains(&"slots_uncovered"), "{node}");
    }

    // After the failover the dead node does no harm any more, and may be removed.
    let after = failing.promote("r2");
    for (node, verdict) in [("m2", Answer::Yes), ("r1", Answer::Yes), ("r2", Answer::No)] {
        assert_eq!(ask(&after, &[node]).verdict(), verdict, "{node}");
    }
    assert_eq!(codes(&ask(&after, &["r2"])), ["owner_lost"], "its only replica is dead");
}

#[test]
fn split_brain_is_a_reason_against_any_stop() {
    let split = healthy().claims("r1", 0..=5460);
    assert!(codes(&ask(&split, &["r2"])).contains(&"split_brain"));
}

#[test]
fn answer_is_unknown_without_a_majority_or_with_an_old_poll() {
    let result = analyze(&healthy().hide("m1").hide("m2")).0;
    let answer = ask_about(&healthy(), &result, &["r3"]);
    assert_eq!(answer.unknown, ["only 1 of 3 voting primaries replied"]);

    let result = analyze(&healthy()).0;
    let later = result.view.polled_at.plus(Duration::from_secs(60));
    let answer = ok_to_stop::answer(Some(&result), &names(&["10.0.0.4"], &[]), later).unwrap();
    assert_eq!(answer.verdict(), Answer::CannotTell);
    assert_eq!(answer.unknown, vec!["the last poll is too long ago".to_owned()]);

    let answer = ok_to_stop::answer(None, &names(&["10.0.0.4"], &[]), later).unwrap();
    assert_eq!(answer.verdict(), Answer::CannotTell);
}

#[test]
fn answer_is_unknown_while_the_voting_primaries_report_different_owners() {
    let mut differing = healthy();
    for (viewer, slot) in [("m1", 10), ("m2", 20), ("m3", 30)] {
        differing = differing.told(viewer, "m1", |row| row.slots.insert_range(5461, 5461 + slot));
    }

    assert_eq!(ask(&differing, &["r3"]).verdict(), Answer::CannotTell);
}

#[test]
fn finds_nodes_by_address_host_id_pod_name_and_zone() {
    let cluster = healthy()
        .server(Server::Valkey9)
        .info("m1", "availability_zone", "eu-1a")
        .info("r2", "availability_zone", "eu-1a")
        .hostname("m2", "redis-1.redis.shop.svc.cluster.local");
    let result = analyze(&cluster).0;

    let found = |names: &NodeNames| {
        let Selection { members, unknown } = select_nodes(&result.view, names);
        let labels: Vec<String> =
            members.iter().map(|index| result.view.members[*index].label.to_string()).collect();
        (labels.join(" "), unknown.join(" "))
    };
    let id = cluster.id("m2").to_string();

    for (name, label) in [
        ("10.0.0.1:6379", "10.0.0.1:6379"),
        ("10.0.0.1", "10.0.0.1:6379"),
        (&*id, "10.0.0.2:6379"),
        ("redis-1", "10.0.0.2:6379"),
        ("redis-1.redis.shop.svc.cluster.local", "10.0.0.2:6379"),
    ] {
        assert_eq!(found(&names(&[name], &[])), (label.to_owned(), String::new()), "{name}");
    }

    assert_eq!(found(&names(&[], &["eu-1a"])).0, "10.0.0.1:6379 10.0.0.5:6379");
    for name in ["10.0.0.1:7000", "10", "redis", ""] {
        assert_eq!(found(&names(&[name], &["eu-1b"])), (String::new(), format!("node {name} zone eu-1b")));
    }
}

#[test]
fn all_nodes_of_a_host_are_found_by_its_address() {
    let port = |port| rce_cluster::model::address::Address::new("10.0.0.9", port);
    let result = analyze(&healthy().at("m1", &port(7001)).at("r2", &port(7002))).0;
    assert_eq!(select_nodes(&result.view, &names(&["10.0.0.9"], &[])).members.len(), 2);
}

#[test]
fn restart_plan_begins_with_replicas_and_hands_primaries_over() {
    let result = analyze(&healthy()).0;
    let plan = plan_restart(&result, &[0, 1, 2, 3, 4, 5]);
    let text = restart_plan::render_text("orders", &plan);

    let headings: Vec<&str> =
        text.lines().filter(|line| !line.starts_with(' ') && !line.is_empty()).collect();
    assert_eq!(
        headings,
        [
            "orders: 6 nodes can be restarted, in 5 steps",
            "1. Restart 10.0.0.4:6379, 10.0.0.5:6379, 10.0.0.6:6379, also at the same time",
            "2. Hand over from 10.0.0.1:6379 to 10.0.0.4:6379",
            "3. Hand over from 10.0.0.2:6379 to 10.0.0.5:6379",
            "4. Hand over from 10.0.0.3:6379 to 10.0.0.6:6379",
            "5. Restart 10.0.0.1:6379, 10.0.0.2:6379, 10.0.0.3:6379, also at the same time",
        ]
    );

    let wait = "grep master_link_status:up; do sleep 1; done' - redis-cli -h 10.0.0.4 -p 6379";
    assert!(text.contains(wait), "{text}");
    assert!(text.contains("grep ^run_id | grep -qv "), "{text}");

    let commands = Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix("   $ ")));
    assert!(!commands.is_empty(), "{text}");
    assert!(commands.iter().all(|line| line.starts_with("timeout ")), "{text}");

    assert_eq!(restart_plan::render_json("orders", &plan, &result.view)["steps"][1]["action"], "hand_over");
}

#[test]
fn restart_plan_has_the_older_servers_only() {
    let mixed = healthy().info("m1", "redis_version", "7.2.10").info("r1", "redis_version", "7.2.10");
    let result = analyze(&mixed).0;

    let plan = plan_restart_below(&result, &[0, 1, 2, 3, 4, 5], &"7.2.10".parse().unwrap());
    let text = restart_plan::render_text("orders", &plan);

    assert!(text.starts_with("orders: 4 nodes can be restarted"), "{text}");
    assert!(!text.contains("10.0.0.1:6379"), "{text}");
}

#[test]
fn restart_plan_names_what_cannot_be_restarted() {
    let result = analyze(&Cluster::healthy(3, 0)).0;
    let plan = plan_restart(&result, &[0]);

    assert_eq!(plan.steps.len(), 0);
    assert_eq!(plan.verdict(), Answer::No);

    let text = restart_plan::render_text("orders", &plan);
    assert!(text.contains("no: stop 10.0.0.1:6379 in orders\n\nowner_lost\n"), "{text}");
}

#[test]
fn hung_primary_is_no_owner_to_rely_on() {
    let result = analyze_second(&healthy().hang("m1"), &healthy().hang("m1").later(Duration::from_secs(5))).0;
    let answer = StopSimulation::new(&result).stop(&[3]);
    assert!(answer.verdict() != Answer::Yes, "{}", stop_answer::render_text("orders", &answer));
}

#[test]
fn commands_exit_with_the_answer() {
    let served = Served::start(healthy());
    let seed = served.seed("m1");
    let primary = served.label("m1");
    let replica = served.label("r1");

    // A wrong command line has another exit code than the answers.
    for (arguments, code, text) in [
        (vec!["ok-to-stop", &replica, "--seed", &seed], Some(0), "yes: stop"),
        (vec!["ok-to-stop", &primary, "--seed", &seed], Some(1), "yes after a handover"),
        // The node is the seed, and wants a password.
        (vec!["ok-to-stop", &replica], Some(3), "cannot tell"),
        (vec!["ok-to-stop", "127.0.0.1:1", "--seed", &seed], None, "not found: node 127.0.0.1:1"),
        (vec!["ok-to-stop", "--seed", &seed], None, "NODE"),
        (vec!["plan", "restart", &seed], Some(0), "6 nodes can be restarted, in 5 steps"),
        (vec!["plan", "restart", &seed, "--below-version", "7.0"], Some(0), "0 nodes can be restarted"),
        (vec!["plan", "restart", &seed, "--below-version", "new"], None, "such as 8.6.3"),
        (vec!["plan", "restart", &seed, "--zone", "eu-1a"], None, "not found: zone eu-1a"),
    ] {
        let program = env!("CARGO_BIN_EXE_redis-cluster-exporter");
        let output = Command::new(program).env_clear().args(&arguments).output().unwrap();

        let found = output.status.code().filter(|code| [0, 1, 3].contains(code));
        let printed = [output.stdout, output.stderr].concat();
        let printed = String::from_utf8_lossy(&printed);

        assert_eq!(found, code, "{arguments:?}: {printed}");
        assert!(printed.contains(text), "{arguments:?}: {printed}");
    }
}
