//! The exporter's user may not run CONFIG GET: what other replies show is reported, and nothing else is clear.

use std::collections::BTreeSet;
use std::time::Duration;

use rce_analysis::maintenance::ok_to_stop::{Answer, answer};
use rce_cluster::commands::CommandId;
use rce_diagnosis::checks::CHECKS;
use rce_operations::node_selection::NodeNames;

use crate::checks::polls::{healthy, on_all};
use common::scenario::{Analyzer, CheckedPoll, analyze, analyze_second, evidence};
use common::simulated_cluster::Cluster;

const NOPERM: &str = "NOPERM User mon has no permissions to run this command";

fn deny(cluster: Cluster) -> Cluster {
    on_all(cluster, |cluster, name| cluster.refuse(name, CommandId::ConfigGet, NOPERM))
}

fn poll_twice(cluster: &Cluster) -> CheckedPoll {
    analyze_second(cluster, &cluster.clone().later(Duration::from_secs(60)))
}

/// The checks that have a result only with CONFIG GET.
fn list_lost_checks(cluster: &Cluster, node_timeout_seconds: Option<f64>) -> BTreeSet<&'static str> {
    let poll = |cluster: Cluster| {
        let mut analyzer = Analyzer::new();
        analyzer.setup.service.facts.node_timeout_seconds = node_timeout_seconds;
        analyzer.poll(&cluster);
        analyzer.poll(&cluster.later(Duration::from_secs(60)))
    };
    let with = poll(cluster.clone());
    let without = poll(deny(cluster.clone()));

    let codes = CHECKS.iter().map(|check| check.code);
    codes.filter(|code| with.unknown(code).is_empty() && !without.unknown(code).is_empty()).collect()
}

#[test]
fn table_and_command_name_exactly_the_checks_that_become_unknown() {
    let uses =
        Vec::from_iter(CHECKS.iter().filter_map(|check| Some((check.code, check.inputs.without_settings?))));
    let always = uses
        .iter()
        .filter(|(_, row)| row.unknown_when == "Whenever it finds no problem.")
        .map(|(code, _)| *code);
    assert_eq!(list_lost_checks(&healthy(), Some(15.0)), always.collect());

    let all: BTreeSet<_> = uses.iter().map(|(code, _)| *code).collect();
    assert_eq!(list_lost_checks(&healthy().hostname("m1", "m1.example"), None), all);

    let words = CommandId::ConfigGet.definition().if_denied.split([' ', ',']);
    assert_eq!(words.filter(|word| word.contains('_')).collect::<BTreeSet<_>>(), all);
}

#[test]
fn problem_in_a_setting_is_reported_or_unknown() {
    for (setting, value, code) in [
        ("cluster-preferred-endpoint-type", "hostname", "address_lost"),
        ("cluster-require-full-coverage", "no", "config_drift"),
        ("cluster-node-timeout", "100", "config_risky"),
    ] {
        let cluster = healthy().setting("m1", setting, value);
        assert!(poll_twice(&cluster).firing().contains(&code), "{setting}");

        for denied in [deny(cluster.clone()), cluster.refuse("m1", CommandId::ConfigGet, NOPERM)] {
            assert!(poll_twice(&denied).unknown(code).contains("may not read the settings"), "{setting}");
        }
    }

    let drifted = deny(healthy().info("m1", "maxmemory_policy", "allkeys-lru"));
    assert!(poll_twice(&drifted).finding("config_drift").summary().contains("maxmemory-policy"));
}

#[test]
fn alert_ends_with_its_problem_and_needs_its_hold_again() {
    let well = deny(healthy());
    let lost = deny(healthy().told("m2", "m1", |row| row.address = None));
    let mut analyzer = Analyzer::new();
    let mut seconds = 0;
    let mut is_due_after = |cluster: &Cluster, polls: u64| {
        let mut alerts = Vec::new();
        for _ in 0..polls {
            seconds += 5;
            alerts = analyzer.poll(&cluster.clone().later(Duration::from_secs(seconds))).0.alerts;
        }
        alerts.iter().find(|alert| alert.check == "address_lost").map(|alert| alert.is_due)
    };

    assert_eq!(is_due_after(&well, 2), None);
    assert_eq!(is_due_after(&lost, 14), Some(true));
    assert_eq!(is_due_after(&well, 100), Some(false));

    is_due_after(&well, 130);
    for _ in 0..2 {
        assert_ne!(is_due_after(&lost, 1), Some(true), "a moment is no reason to page");
        is_due_after(&well, 14);
    }
}

#[test]
fn only_a_note_with_the_warning_offers_the_permission() {
    let cluster = on_all(deny(healthy()), |cluster, name| cluster.refuse(name, CommandId::Time, NOPERM));

    let checked = analyze(&cluster);

    let [harmless, settings] = &checked.0.notes[..] else { panic!("{:#?}", checked.0.notes) };
    assert_eq!(evidence(&harmless.content, "acl"), "ACL SETUSER mon +time");
    assert_eq!(evidence(&settings.content, "acl"), "ACL SETUSER mon +config|get");
    assert!(settings.content.summary().contains("read the servers' passwords"));
}

#[test]
fn cannot_tell_whether_a_primary_needs_its_replica_for_writes() {
    let ask = |cluster: Cluster| {
        let result = poll_twice(&deny(cluster)).0;
        let names = NodeNames { nodes: vec!["10.0.0.4:6379".to_owned()], ..NodeNames::default() };
        answer(Some(&result), &names, result.view.polled_at).unwrap().verdict()
    };

    assert_eq!(ask(healthy()), Answer::Yes);
    assert_eq!(ask(healthy().info("m1", "min_slaves_good_slaves", "1")), Answer::CannotTell);
}
