//! Differences in functions, modules, settings for clients and users: which are reported, and which are normal.

use rce_analysis::maintenance::ok_to_stop::StopSimulation;
use rce_cluster::commands::CommandId;
use rce_cluster::model::service::Service;
use rce_polling::capture::Anonymiser;

use crate::checks::timeline::Timeline;
use common::scenario::hostile_names::{HOSTILE, assert_names_stay_text};
use common::scenario::{Analyzer, CheckedPoll, analyze, commands, evidence};
use common::simulated_cluster::{Cluster, Link};

const CODE: &str = "nodes_differ";
const ALL: [&str; 6] = ["m1", "m2", "m3", "r1", "r2", "r3"];
const PRIMARIES: [&str; 3] = ["m1", "m2", "m3"];

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

fn change(mut cluster: Cluster, names: &[&str], change: impl Fn(Cluster, &str) -> Cluster) -> Cluster {
    for name in names {
        cluster = change(cluster, name);
    }
    cluster
}

fn with_functions(cluster: Cluster, names: &[&str], libraries: u64, functions: u64) -> Cluster {
    change(cluster, names, |cluster, name| {
        let cluster = cluster.info(name, "number_of_libraries", &libraries.to_string());
        cluster.info(name, "number_of_functions", &functions.to_string())
    })
}

/// Gives nodes these modules, each with its version.
fn with_modules(cluster: Cluster, names: &[&str], modules: &[(&str, u32)]) -> Cluster {
    let lines = modules.iter().map(|(name, version)| format!("name={name},ver={version},api=1,usedby=[]"));
    let lines = lines.collect::<Vec<_>>().join("\r\nmodule:");
    change(cluster, names, |cluster, name| cluster.info(name, "module", &lines))
}

fn upgraded(cluster: Cluster, names: &[&str]) -> Cluster {
    change(cluster, names, |cluster, name| cluster.info(name, "redis_version", "8.6.3"))
}

/// The summary of the finding, which must be the only one of any check.
fn summary(checked: &CheckedPoll) -> String {
    assert_eq!(checked.firing(), [CODE]);
    checked.finding(CODE).summary()
}

#[test]
fn new_shard_gets_the_functions_of_another_primary() {
    let cluster = with_functions(healthy(), &ALL, 2, 3);
    assert!(analyze(&cluster).is_clear(CODE));

    let checked = analyze(&cluster.join("new"));
    assert_eq!(checked.firing_of(&[CODE]), [CODE]);
    assert_eq!(
        checked.finding(CODE).summary(),
        "Functions differ between primaries, on 10.0.0.7:6379. Found: 2 libraries with 3 functions on 3 nodes, no library on 10.0.0.7:6379."
    );
    let [copy] = &commands(&checked, CODE)[..] else { panic!("one command") };
    assert!(copy.contains(" repair copy-functions 10.0.0.1:6379 10.0.0.7:6379"), "{copy}");
}

#[test]
fn libraries_are_not_copied_over_others() {
    let checked = analyze(&with_functions(with_functions(healthy(), &ALL, 1, 3), &["m2", "r2"], 1, 2));
    assert!(summary(&checked).contains("1 library with 2 functions on 10.0.0.2:6379"));
    assert_eq!(checked.finding(CODE).situation, "functions_differ");
}

#[test]
fn nodes_that_still_load_their_functions_do_not_differ() {
    let cluster = with_functions(healthy(), &["m1", "m2", "r1", "r2"], 1, 1);
    assert!(analyze(&cluster.clone().loading("m3")).is_clear(CODE));
    assert!(analyze(&with_functions(cluster, &["m3"], 1, 1).link("r3", Link::Syncing)).is_clear(CODE));
}

#[test]
fn primary_that_has_loaded_no_functions_differs() {
    let cluster = with_functions(healthy(), &["m1", "m2", "r1", "r2"], 1, 1);
    let mut timeline = Timeline::new();
    assert!(timeline.poll(&cluster.clone().loading("m3"), 2).is_clear(CODE));

    let loaded = timeline.poll(&cluster, 1);

    assert_eq!(loaded.finding(CODE).situation, "functions_are_missing");
    assert!(summary(&loaded).contains("no library on 10.0.0.3:6379"), "{}", summary(&loaded));
}

#[test]
fn missing_and_older_modules_are_reported() {
    let cluster = with_modules(healthy(), &ALL, &[("bf", 10), ("search", 10)]);
    assert!(analyze(&with_modules(cluster.clone(), &["r1"], &[("search", 10), ("bf", 10)])).is_clear(CODE));

    let checked = analyze(&with_modules(cluster.clone(), &["r1"], &[("bf", 10)]));
    assert_eq!(
        summary(&checked),
        "1 module differs between nodes, on 10.0.0.4:6379. Found: search (not loaded on 10.0.0.4:6379, version 10 on 5 nodes)."
    );

    let checked = analyze(&with_modules(cluster, &["r2"], &[("bf", 9), ("search", 10)]));
    assert_eq!(checked.finding(CODE).subject.to_string(), "10.0.0.5:6379");
}

#[test]
fn upgrade_may_add_and_renew_modules_but_not_drop_them() {
    let new = ["r1", "r2"];
    let old = ["m1", "m2", "m3", "r3"];
    let differs = |of_old: &[(&str, u32)], of_new: &[(&str, u32)]| {
        let cluster = with_modules(with_modules(upgraded(healthy(), &new), &new, of_new), &old, of_old);
        !analyze(&cluster).is_clear(CODE)
    };

    assert!(!differs(&[], &[("vectorset", 1), ("search", 80600)]));
    assert!(!differs(&[("search", 20810)], &[("search", 80600)]));
    assert!(!differs(&[("vectorset", 1)], &[("lua", 1)]));
    assert!(differs(&[("search", 20810)], &[("vectorset", 1)]));

    let on_one = with_modules(upgraded(healthy(), &new), &["r1"], &[("search", 80600)]);
    assert!(!analyze(&on_one).is_clear(CODE), "servers of one version must agree");
}

#[test]
fn settings_follow_the_primaries() {
    let checked =
        analyze(&change(healthy(), &PRIMARIES, |cluster, name| cluster.setting(name, "timeout", "60")));

    assert_eq!(
        summary(&checked),
        "1 setting differs between nodes, on 10.0.0.4:6379 and 2 more. Found: timeout (0 on 3 nodes, 60 on 3 nodes)."
    );
    assert_eq!(checked.finding(CODE).subject.nodes.len(), 3);
    assert!(
        commands(&checked, CODE).contains(&"redis-cli -h 10.0.0.4 -p 6379 CONFIG SET timeout 60".to_owned())
    );
}

#[test]
fn steps_take_no_notification_away() {
    let cluster = healthy().setting("m1", "notify-keyspace-events", "gxE");
    let sets = |cluster: &Cluster| {
        let lines = commands(&analyze(cluster), CODE);
        Vec::from_iter(lines.iter().filter_map(|line| Some(line.split_once("events ")?.1.to_owned())))
    };

    assert_eq!(sets(&cluster), ["gxE"; 5]);
    assert_eq!(sets(&cluster.setting("m2", "notify-keyspace-events", "$K")), ["'gxE$K'"; 6]);
}

#[test]
fn shards_may_have_other_limits_of_connections() {
    let larger =
        |names| change(healthy(), names, |cluster, name| cluster.setting(name, "maxclients", "20000"));
    assert!(analyze(&larger(&["m1", "r1"])).is_clear(CODE));
    assert!(
        summary(&analyze(&larger(&["m1"]))).ends_with("(10000 on 10.0.0.4:6379, 20000 on 10.0.0.1:6379).")
    );
}

#[test]
fn safety_settings_are_left_to_config_drift() {
    assert_eq!(analyze(&healthy().setting("r1", "repl-timeout", "5")).firing(), ["config_drift"]);
}

#[test]
fn missing_user_is_reported_after_the_hold() {
    let cluster = change(healthy(), &ALL[..5], |cluster, name| cluster.user(name, "app"));
    let mut timeline = Timeline::new();

    let checked = timeline.poll(&cluster, 180);

    assert_eq!(
        summary(&checked),
        "1 user differs between nodes, on 10.0.0.6:6379. Found: app (missing on 10.0.0.6:6379)."
    );
    assert_eq!(checked.is_due(CODE), None);
    assert_eq!(timeline.poll(&cluster, 1).is_due(CODE), Some(true));
    assert_eq!(commands(&checked, CODE)[1], "redis-cli -h 10.0.0.6 -p 6379 ACL SETUSER app RULES");
}

#[test]
fn refusal_to_list_users_changes_nothing() {
    let cluster = change(healthy(), &ALL[..5], |cluster, name| cluster.user(name, "app"));
    let checked = analyze(&cluster.refuse("r3", CommandId::AclUsers, "NOPERM User mon has no permissions"));

    assert!(checked.is_clear(CODE));
    assert!(checked.0.notes.is_empty());

    let commands = Vec::from_iter(checked.0.view.snapshots().flat_map(|node| &node.executed_commands));
    assert!(!commands.is_empty());
    assert!(commands.iter().all(|command| command.succeeded != Some(false)));
}

#[test]
fn names_of_users_stay_text_and_are_bounded() {
    let checked = analyze(&healthy().user("m1", HOSTILE));
    assert_names_stay_text(&checked.0);

    let mut cluster = healthy();
    for number in 0..50 {
        cluster = cluster.user("m1", &format!("\u{1b}[2J{number}{}", "x".repeat(500)));
    }
    let checked = analyze(&cluster);

    let summary = summary(&checked);
    assert!(summary.starts_with("50 users differ"), "{summary}");
    assert!(summary.ends_with("; and 47 more."), "{summary}");
    assert!(summary.len() < 400, "{summary}");
    assert!(!summary.contains('\u{1b}'), "{summary}");
    assert_eq!(evidence(checked.finding(CODE), "missing_users").matches("[2J").count(), 10);
}

#[test]
fn anonymised_capture_has_the_difference_without_the_names() {
    let cluster = change(healthy(), &["m1", "m2", "m3", "r1"], |cluster, name| cluster.user(name, "billing"));
    let mut replies =
        cluster.refuse("r3", CommandId::AclUsers, "NOPERM User billing has no permissions").replies();

    Anonymiser::from_replies(&replies).anonymise(&mut replies);
    let mut bytes = Vec::new();
    for command in replies.iter().flat_map(|node| &node.command_replies) {
        command.reply.write_resp(&mut bytes);
    }

    assert!(!String::from_utf8_lossy(&bytes).contains("billing"));
    assert!(summary(&Analyzer::new().replies(&replies)).contains("user-1 (missing on 10.0.0.11:6379)"));
}

#[test]
fn managed_services_differ_only_in_the_functions_of_owners() {
    let poll = |cluster: &Cluster| {
        let mut analyzer = Analyzer::new();
        analyzer.setup.service.service = Service::find("elasticache");
        analyzer.poll(cluster)
    };

    let cluster =
        with_functions(healthy(), &ALL, 1, 1).join("new").user("m1", "app").setting("r1", "timeout", "9");
    assert!(poll(&with_modules(cluster, &["m2"], &[("search", 1)])).is_clear(CODE));
    assert_eq!(poll(&with_functions(healthy(), &["m1"], 1, 1)).firing(), [CODE]);
}

#[test]
fn is_unknown_without_a_second_node_or_the_settings() {
    assert!(analyze(&change(healthy(), &ALL[1..], Cluster::hide)).unknown(CODE).contains("two nodes"));
    let denied = healthy().refuse("r1", CommandId::ConfigGet, "NOPERM no");
    assert!(analyze(&denied).unknown(CODE).contains("may not read the settings"));
}

#[test]
fn only_the_handover_that_exposes_a_difference_has_it_as_a_risk() {
    let cluster = change(healthy(), &["m1", "m2", "r2", "r3"], |cluster, name| cluster.user(name, "app"));
    let cluster = with_modules(cluster.setting("r1", "timeout", "9"), &["m1", "r3"], &[("bf", 1)]);
    let result = Timeline::new().poll(&cluster, 2).0;

    let risks = |name| {
        let answer = StopSimulation::new(&result).stop(&[result.view.index_of(cluster.id(name)).unwrap()]);
        assert_eq!(answer.handovers.is_empty(), name == "r1");
        Vec::from_iter(
            answer.risks.into_iter().filter(|risk| risk.code == CODE).map(|risk| risk.content.summary()),
        )
    };

    let of_first = risks("m1");
    assert_eq!(of_first.len(), 3, "{of_first:?}");
    assert_eq!(
        of_first[2],
        "Requests may fail after the handover to 10.0.0.4:6379. 1 user differs between nodes, on 10.0.0.4:6379. Found: app (missing on 10.0.0.4:6379)."
    );

    for name in ["m2", "m3", "r1"] {
        assert!(risks(name).is_empty(), "{name}");
    }
}
