//! Follows the steps of findings on real clusters, with their commands exactly as printed. No command or proof may fail unless the
//! scenario expects it. Afterwards clients must read and write all keys, replicas must follow, temporary settings must be taken back,
//! and no P1 or P2 may be open.
//!
//! Every situation whose steps change something has a scenario. One in which a node is down is played again with the steps of `check`.
//! `make long RUN=scenarios` plays all, each on the server that it needs. `CAMPAIGN_ONLY=WORD,WORD` selects some.

mod client_view;
mod decisions;
mod differences;
mod faults;
mod flushes;
mod fresh_check;
mod lost_keys;
mod lost_volumes;
mod membership;
mod memory;
mod migrations;
mod new_connections;
mod nodes;
mod replicas;
mod requests;
mod servers;
mod shell;
mod stage;
mod uncovered_slots;

use std::collections::BTreeSet;
use std::panic::catch_unwind;
use std::sync::Mutex;

use rce_diagnosis::advice::{AT_THE_END, PROCEDURES_PAGE};
use rce_diagnosis::checks::CHECKS;

use super::planned_operations::is_full_run;
use crate::common::real_servers::{THREAD_PROGRAMS, available, server, skip_named};
use crate::common::recommended_commands::CHANGING;
use fresh_check::{HAD_NODE_DOWN, IS_FRESH};
use servers::Server;

/// Number of scenarios that are played at the same time. They mostly wait.
const MAX_SCENARIOS: usize = 8;

/// The checks whose scenarios the short form plays: wrong steps lose keys there.
const SHORT_FORM: &str = "data_lost,split_brain,orphaned_keys,quorum_lost";

const HEAD: &str = "| finding and situation | server | keys readable | keys writable | replicas in sync | P1 and P2 findings |\n\
                    |---|---|--:|--:|--:|--:|\n";

/// A situation on real servers: the code of the check with the name of the situation, and the function that plays it.
struct Scenario(&'static str, fn(&'static str) -> Outcome);

/// The cells of the table; as error, the server that the scenario needs and the machine lacks.
type Outcome = Result<String, Server>;

fn all_scenarios() -> impl Iterator<Item = &'static Scenario> {
    let topology = [
        uncovered_slots::SCENARIOS,
        lost_volumes::SCENARIOS,
        lost_keys::SCENARIOS,
        membership::SCENARIOS,
        migrations::SCENARIOS,
    ];
    let of_nodes = [replicas::SCENARIOS, memory::SCENARIOS, nodes::SCENARIOS, differences::SCENARIOS];
    let of_clients = [requests::SCENARIOS, new_connections::SCENARIOS, flushes::SCENARIOS];
    topology.into_iter().chain(of_nodes).chain(of_clients).flatten()
}

/// Whether a line of a runbook is a changing command, or a step that calls a procedure with one.
fn is_changing(line: &str) -> bool {
    if line.starts_with("   $ ") {
        return CHANGING.iter().any(|words| line.contains(words));
    }
    let Some(anchor) = find_called_procedure(line) else { return false };

    let has_anchor = |section: &&str| section.to_lowercase().replace(' ', "-").lines().next() == Some(anchor);
    let procedure = PROCEDURES_PAGE.split("\n## ").find(has_anchor).expect("a procedure");
    procedure.lines().any(is_changing)
}

/// The anchor of the procedure with whose link a step begins.
fn find_called_procedure(line: &str) -> Option<&str> {
    let (number, link) = line.split_once(". [")?;
    let (_, after_text) = link.split_once("](")?;
    let (target, _) = after_text.split_once(')')?;
    let (page, anchor) = target.split_once('#')?;

    let is_step = number.parse::<u8>().is_ok();
    let is_procedure = ["", "procedures.md"].contains(&page);
    (is_step && is_procedure).then_some(anchor)
}

#[test]
fn every_situation_with_a_changing_command_has_a_scenario() {
    let played: BTreeSet<&str> = all_scenarios().map(|scenario| scenario.0).collect();

    let mut changing_lines = 0;
    let mut missing = BTreeSet::new();
    for check in CHECKS {
        let mut name = check.code.to_owned();
        let mut is_closing = false;
        for line in check.step_templates().lines() {
            if let Some(situation) = line.strip_prefix("### ") {
                name = format!("{} {situation}", check.code);
                is_closing = false;
            }

            // The scenarios of the situations play the steps that end all their lists.
            is_closing |= line.starts_with(AT_THE_END);
            if is_closing || !is_changing(line) {
                continue;
            }

            changing_lines += 1;
            if !played.contains(&*name) {
                missing.insert(name.clone());
            }
        }
    }

    assert!(changing_lines > 0, "no step has a changing command");
    assert!(missing.is_empty(), "{missing:#?}");
}

#[test]
fn steps_of_findings_make_the_cluster_well_again() {
    if !available(&server()) {
        return;
    }

    let default = if is_full_run() { "" } else { SHORT_FORM };
    let only = std::env::var("CAMPAIGN_ONLY").unwrap_or_else(|_| default.to_owned());
    for word in only.split(',') {
        assert!(
            all_scenarios().any(|scenario| scenario.0.contains(word)),
            "{word} in CAMPAIGN_ONLY selects no scenario"
        );
    }

    let is_selected = |scenario: &&Scenario| only.split(',').any(|word| scenario.0.contains(word));
    let waiting = Mutex::new(all_scenarios().filter(is_selected));
    let failed = Mutex::new(Vec::new());

    print!("{HEAD}");
    std::thread::scope(|scope| {
        for _ in 0..MAX_SCENARIOS {
            scope.spawn(|| {
                loop {
                    let Some(scenario) = waiting.lock().unwrap().next() else { return };
                    let failures = play_scenario(scenario);
                    failed.lock().unwrap().extend(failures);
                }
            });
        }
    });

    let failed = failed.into_inner().unwrap();
    assert!(failed.is_empty(), "failed: {failed:#?}");
}

/// Plays a scenario, and again with the steps of `check` if a node was down. Returns the titles of the runs that have failed.
fn play_scenario(Scenario(name, play): &Scenario) -> Vec<String> {
    let mut failed = Vec::new();
    for is_fresh in [false, true] {
        IS_FRESH.set(is_fresh);
        HAD_NODE_DOWN.set(false);
        THREAD_PROGRAMS.set(None);

        let title = format!("`{name}`{}", if is_fresh { ", by `check`" } else { "" });
        let result = catch_unwind(|| match play(name) {
            Ok(cells) => println!("| {title} | {} | {cells} |", super::version()),
            Err(Server(lacking)) => skip_named(&title, lacking),
        });
        if result.is_err() {
            failed.push(title);
        }

        if !HAD_NODE_DOWN.get() {
            break;
        }
    }
    failed
}
