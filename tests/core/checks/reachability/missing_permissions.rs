//! Missing ACL permissions of the exporter's user: a missing required one is a finding, an optional one a note. Every
//! recommended ACL line is valid on the servers that it is for, according to recorded replies of many versions.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::checks::polls::on_all;
use common::captures::{self, State};
use common::scenario::{Analyzer, CheckedPoll, analyze, commands, evidence};
use common::simulated_cluster::{Cluster, Server};
use rce_cluster::commands::{COMMANDS, CommandId, Need, Replies};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::finding::{CheckState, Finding};
use rce_cluster::model::reply::Reply;
use rce_diagnosis::checks::CHECKS;
use rce_output::generators::{ACL_SERVERS, acl_line};
use rce_output::status::check_report;

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

/// A `NOPERM` error in the format of Redis 7.2 and later.
fn noperm(command: &str) -> String {
    format!("NOPERM User mon has no permissions to run the '{command}' command")
}

/// The only note of a poll.
fn only_note(checked: &CheckedPoll) -> &Finding {
    match checked.0.notes.as_slice() {
        [note] => {
            assert_eq!(note.code, "optional_rights_missing");
            &note.content
        }
        notes => panic!("{} notes: {notes:#?}", notes.len()),
    }
}

#[test]
fn missing_optional_permission_is_a_note_and_changes_no_verdict() {
    let refuse = |cluster: Cluster, name| cluster.refuse(name, CommandId::ConfigGet, &noperm("config|get"));

    let checked = analyze(&refuse(refuse(healthy(), "m1"), "m2"));

    assert_eq!(checked.firing(), [""; 0]);
    assert_eq!(check_report::compute_verdict(&checked.0), check_report::Verdict::Ok);

    let some = only_note(&checked);
    assert_eq!(some.subject.nodes.len(), 2);
    assert!(some.summary().ends_with("10.0.0.1:6379, 10.0.0.2:6379 refuse an optional command to user mon"));
    assert!(evidence(some, "effects").starts_with("CONFIG GET: address_lost, "));
    assert_eq!(evidence(some, "acl"), "ACL SETUSER mon +config|get");

    // Without quotes a shell would interpret `|` as a pipe, and the command would grant all of CONFIG.
    let commands = &checked.0.notes[0].shell_commands;
    assert_eq!(commands[0], "redis-cli -h 10.0.0.1 -p 6379 ACL SETUSER mon '+config|get'");
    assert_eq!(commands.len(), 2);

    assert_eq!(analyze(&healthy()).0.notes, []);
}

#[test]
fn missing_required_permission_is_a_finding() {
    let cluster = healthy().refuse("r1", CommandId::ClusterNodes, &noperm("cluster|nodes"));
    let cluster = cluster.refuse("r1", CommandId::SlowlogLen, &noperm("slowlog|len"));

    let checked = analyze(&cluster);

    assert_eq!(checked.firing(), ["view_incomplete"]);
    let finding = checked.finding("view_incomplete");
    assert_eq!(evidence(finding, "missing_rights"), "+cluster|nodes");
    let command = &commands(&checked, "view_incomplete")[0];
    assert_eq!(command, "redis-cli -h 10.0.0.4 -p 6379 ACL SETUSER mon '+cluster|nodes'");
    assert_eq!(evidence(only_note(&checked), "acl"), "ACL SETUSER mon +slowlog|len");

    // INFO with a section needs the same permission as INFO.
    let cluster = healthy().refuse("r1", CommandId::Info, &noperm("info"));
    let checked = analyze(&cluster.refuse("r1", CommandId::CommandStats, &noperm("info")));
    assert_eq!(evidence(checked.finding("view_incomplete"), "missing_rights"), "+info");
    assert_eq!(checked.0.notes, []);
}

#[test]
fn intentionally_omitted_permission_is_not_a_note() {
    let cluster = healthy().server(Server::Redis84);
    let checked = analyze(&cluster.refuse("m1", CommandId::MigrationStatus, &noperm("cluster|migration")));
    assert_eq!(checked.0.notes, []);
}

/// Checks whose result is unknown for a healthy cluster of this server in the second poll.
fn unknown_checks(cluster: &Cluster) -> BTreeSet<&'static str> {
    let mut analyzer = Analyzer::new();
    analyzer.poll(cluster);

    let checked = analyzer.poll(&cluster.clone().later(Duration::from_secs(60)));

    let is_unknown = |code: &&str| !checked.unknown(code).is_empty();
    CHECKS.iter().map(|check| check.code).filter(is_unknown).collect()
}

#[test]
fn commands_list_the_checks_that_need_them() {
    let mut unknown_results = 0;
    for server in [Server::Redis72, Server::Redis84, Server::Valkey9] {
        // With a buffer limit the check of bus links needs the buffer sizes too.
        let healthy_cluster = on_all(healthy().server(server), |it, name| {
            it.setting(name, "cluster-link-sendbuf-limit", "1000")
        });
        let before = unknown_checks(&healthy_cluster);

        let optional =
            CommandId::ALL.into_iter().filter(|command_id| command_id.definition().need == Need::Optional);
        for command_id in optional {
            let refused =
                on_all(healthy_cluster.clone(), |it, name| it.refuse(name, command_id, &noperm("x")));

            let row = command_id.definition();
            let named: Vec<&str> = row.if_denied.split([' ', ',', ':']).collect();
            for code in unknown_checks(&refused).difference(&before) {
                assert!(named.contains(code), "{server:?}: {code} is unknown without {}", row.name);
                unknown_results += 1;
            }
        }
    }

    assert!(unknown_results > 0);
}

#[test]
fn every_command_describes_the_effect_of_its_refusal() {
    for command_id in &COMMANDS {
        assert!(!command_id.if_denied.is_empty(), "{}", command_id.name);

        let names = command_id.if_denied.split([' ', ',', ':']).filter(|word| word.contains('_'));
        for name in names.filter(|name| !name.starts_with("rediscluster_")) {
            assert!(CHECKS.iter().any(|check| check.code == name), "{}: no check {name}", command_id.name);
        }
    }
}

/// The permissions in an ACL line.
fn acl_rules(line: &str) -> Vec<&str> {
    line.split(' ').filter(|word| word.starts_with('+')).collect()
}

/// Whether a recorded server has the command: any reply but an error for an unknown command.
fn has_command(replies: &Replies, command_id: CommandId) -> Option<bool> {
    match &*replies.reply_to(command_id)?.reply {
        Reply::Error { code, text } => Some(!QueryError::is_unsupported_reply(code, text)),
        _ => Some(true),
    }
}

/// The healthy state of every recorded server.
fn healthy_states() -> Vec<State> {
    captures::states().into_iter().filter(|state| state.name == "healthy").collect()
}

/// The ACL line for a recorded server.
fn acl_line_for(server: &str) -> String {
    let (name, version) = server.split_once('-').unwrap();
    let version: f32 = version.rsplit_once('.').unwrap().0.parse().unwrap();
    let row = match (name, version) {
        ("redis", ..7.0) => 0,
        ("redis", ..7.2) => 1,
        ("redis", ..8.2) | ("valkey", ..8.0) => 2,
        ("redis", _) | ("valkey", ..9.0) => 3,
        _ => 4,
    };
    acl_line(ACL_SERVERS[row].1)
}

#[test]
fn acl_line_of_every_recorded_server_contains_exactly_its_commands() {
    let mut checked = 0;
    for state in healthy_states() {
        let line = acl_line_for(&state.server);
        let replies = &state.nodes()[0].1;

        let with_rule =
            CommandId::ALL.into_iter().filter(|command_id| !command_id.definition().acl_rule.is_empty());
        for command_id in with_rule {
            let Some(has) = has_command(replies, command_id) else { continue };
            // Redis 6.2 has CONFIG GET, but accepts only one name.
            let has = has || command_id == CommandId::ConfigGet;

            assert_eq!(
                acl_rules(&line).contains(&command_id.definition().acl_rule),
                has,
                "{state}: {}\n{line}",
                command_id.definition().name
            );
            checked += 1;
        }
    }

    assert!(checked > 100, "{checked}");
}

#[test]
fn healthy_cluster_of_every_recorded_version_is_ok_with_the_rules_that_all_versions_accept() {
    let (_, redis_7_0) = ACL_SERVERS[1];
    let line = acl_line(redis_7_0);
    let granted = acl_rules(&line);
    let mut noted = BTreeSet::new();

    for state in healthy_states() {
        let mut nodes: Vec<Replies> = state.nodes().into_iter().map(|(_, replies)| replies).collect();
        let mut refused = BTreeSet::new();
        for answer in nodes.iter_mut().flat_map(|replies| &mut replies.command_replies) {
            let rule = answer.command.definition().acl_rule;
            let exists = !matches!(&*answer.reply, Reply::Error { .. });
            if exists && !granted.contains(&rule) {
                answer.reply = Arc::new(Reply::error(&noperm("x")));
                if !rule.is_empty() {
                    refused.insert(rule);
                }
            }
        }

        let checked = Analyzer::new().replies(&nodes);

        let firing: Vec<_> = checked
            .0
            .problems
            .check_results()
            .iter()
            .filter(|j| matches!(j.state, CheckState::Firing(_)))
            .collect();
        assert!(firing.is_empty(), "{state}: {firing:#?}");
        assert_eq!(check_report::compute_verdict(&checked.0), check_report::Verdict::Ok, "{state}");

        let offered = checked.0.notes.iter().flat_map(|note| {
            let line = evidence(&note.content, "acl");
            acl_rules(&line).into_iter().map(str::to_owned).collect::<Vec<_>>()
        });
        let offered: BTreeSet<String> = offered.collect();
        assert!(
            offered.iter().map(String::as_str).eq(refused.iter().copied()),
            "{state}: {offered:?} {refused:?}"
        );

        if !refused.is_empty() {
            noted.insert(state.server);
        }
    }

    assert!(noted.contains("valkey-9.1.2"), "{noted:?}");
    assert!(noted.contains("redis-8.6.3"), "{noted:?}");
    assert!(!noted.contains("redis-6.2.16"), "{noted:?}");
    assert!(!noted.contains("redis-7.0.15"), "{noted:?}");
}
