//! The subjects of `checks` and `trackers` depend on each other in one direction, and some facts have only one place.

use std::collections::BTreeSet;

use rce_diagnosis::checks::CHECKS;

use super::source_file::{SourceFile, read_sources};

const ARCHITECTURE: &str = include_str!("../../../docs/development/architecture.md");

/// The subjects in the table of docs/development/architecture.md, each with its rank. A subject of `checks` may use only those
/// with a lower rank.
fn read_ranks() -> Vec<(&'static str, u32)> {
    let (_, section) = ARCHITECTURE.split_once("## Subjects\n").unwrap();

    let mut ranks = Vec::new();
    for row in section.split("\n## ").next().unwrap().lines() {
        let cells = Vec::from_iter(row.split('|').map(|cell| cell.trim_matches([' ', '`'])));
        if let [_, rank, subject, ..] = cells[..]
            && let Ok(rank) = rank.parse()
        {
            ranks.push((subject, rank));
        }
    }
    ranks
}

/// The folder of `checks` that asks all subjects.
const RESULTS: &str = "results";

const CHECKS_MODULE: &[&str] = &["diagnosis", "checks"];

/// The rest of a path below a module. It is empty for all other paths.
fn strip_module<'a>(path: &'a [String], module: &[&str]) -> &'a [String] {
    path.split_at_checked(module.len()).filter(|(start, _)| *start == module).map_or(&[], |(_, rest)| rest)
}

fn find_violations(file: &SourceFile) -> Vec<String> {
    let [own, ..] = strip_module(&file.module, CHECKS_MODULE) else { return Vec::new() };

    // The folder `framework` is not in the table, and is below all subjects.
    let ranks = read_ranks();
    let find_rank = |name: &str| match ranks.iter().find(|(subject, _)| *subject == name) {
        Some((_, rank)) => *rank,
        None if name == RESULTS => u32::MAX,
        None => 0,
    };

    let mut violations = Vec::new();
    for (line, path) in file.list_own_paths() {
        let [used, ..] = strip_module(&path, CHECKS_MODULE) else { continue };
        if used != own && find_rank(used) >= find_rank(own).max(1) {
            violations.push(format!("{}:{line}: {own} uses {used}, whose rank is not lower", file.name));
        }
    }
    violations
}

#[test]
fn subjects_of_checks_use_only_those_of_a_lower_rank() {
    let violations = Vec::from_iter(read_sources().iter().flat_map(find_violations));
    assert!(violations.is_empty(), "\n{}", violations.join("\n"));

    let count = |name, source| find_violations(&SourceFile::parse(name, source)).len();
    let allowed = "use crate::checks::{failover::b, prelude::*};\nuse super::c;";
    let forbidden = "use crate::checks::load::b;\nuse super::super::migrations::c;";
    assert_eq!(count("src/diagnosis/checks/load/a.rs", allowed), 0);
    assert_eq!(count("src/diagnosis/checks/failover/a.rs", forbidden), 2);
    assert_eq!(count("src/diagnosis/checks/framework/context.rs", "use crate::checks::impact::a;"), 1);
}

/// The names of the matching files whose path starts with `beginning`.
fn list_files(beginning: &str, matches: impl Fn(&SourceFile) -> bool) -> Vec<String> {
    let files = read_sources().iter().filter(|file| file.name.starts_with(beginning) && matches(file));
    files.map(|file| file.name.clone()).collect()
}

#[test]
fn helpers_of_subjects_are_no_methods_of_the_context() {
    let files = list_files("src/", |file| {
        file.code.contains("implContext<") || file.code.contains("impl<'a>Context<")
    });

    assert_eq!(files, ["src/diagnosis/checks/framework/context.rs"]);
}

#[test]
fn no_tracker_gets_the_summary() {
    assert_eq!(
        list_files("src/trackers/", |file| file.code.contains("HistorySummary")),
        ["src/trackers/lib.rs", "src/trackers/summary.rs"]
    );
}

/// The files that may read the run id of a server. All but the first run before the trackers, or without them.
const RUN_ID_READERS: &[&str] = &[
    // Decides for all trackers and checks whether two replies are from the same process.
    "src/trackers/counters/process.rs",
    // These provide the field.
    "src/cluster/model/info.rs",
    "src/cluster/model/node_snapshot/values.rs",
    // Tells apart two servers that reply with the same node id in one poll.
    "src/cluster/model/cluster_view/build.rs",
    // These keep the reply to a rare command only while the process is the same.
    "src/cluster/commands/reuse.rs",
    "src/polling/schedule/node_tables.rs",
    // A wait after a restart must not accept the old process.
    "src/analysis/maintenance/restart_plan.rs",
    "src/daemon/run/maintenance.rs",
    "src/operations/restarts.rs",
    // An operation must begin and end with the same processes.
    "src/operations/server_state.rs",
    // A file of `repair save` has counters, which are compared only within one process.
    "src/operations/origin/counters.rs",
    "src/operations/origin/losses.rs",
    // A restart begins another incident, and so another file of `repair rejoin`.
    "src/operations/origin/incident.rs",
    "src/repair/earlier_file.rs",
];

#[test]
fn only_the_documented_files_read_run_ids() {
    let reads = |file: &SourceFile| {
        // In trackers, the text `run_id` is a key of the state file.
        let names_field = !file.name.starts_with("src/trackers/")
            && file.texts.iter().any(|(_, text)| text == "\"run_id\"");
        names_field || file.code.contains(".run_id()") || file.code.contains(".shared_run_id()")
    };

    let documented = RUN_ID_READERS.iter().copied().map(str::to_owned);
    assert_eq!(BTreeSet::from_iter(list_files("src/", reads)), documented.collect());
}

#[test]
fn only_checks_quote_the_codes_of_checks() {
    let is_code = |text: &str| CHECKS.iter().any(|check| text.trim_matches('"') == check.code);
    let files = list_files("src/", |file| {
        let is_in_subject = strip_module(&file.module, CHECKS_MODULE).len() > 1;
        // The reasons of `ok-to-stop` have codes of their own.
        let has_reasons = file.name.starts_with("src/analysis/maintenance/ok_to_stop");
        let quotes_code = file.texts.iter().any(|(_, text)| is_code(text));
        quotes_code && !is_in_subject && !has_reasons
    });

    // A metric and two kinds of events, which are logged, have the same names as checks.
    assert_eq!(
        files,
        [
            "src/cluster/model/event_log.rs",
            "src/cluster/model/log_message.rs",
            "src/output/metrics/cluster.rs"
        ]
    );
}

/// Fields of the history that checks may read directly.
const DIRECT_FIELDS: &[&str] = &[
    // Measured up to the current poll.
    "bus_queues",
    "counter_rates",
    "forecasts",
    "hit_rates",
    "hot_slots",
    "is_from_captures",
    "loads",
    "migration_statuses",
    "node_results",
    "replication",
    "requests",
    "resolved_names",
    "signs",
    "slot_conflicts",
    "write_pauses",
    // Events and states that contain their times.
    "data_losses",
    "failover_traffic",
    "topology.failovers",
    "flushes",
    "full_syncs",
    "migrate_calls",
    "migrations",
    "moved_losses",
    "orphaned_keys",
    "transfers",
    "restarts",
    "returned_at",
    "service",
    "stalls",
    "node_states.state_failures",
    // Without it, a failed node is reported.
    "topology.removed",
    // Without it, a cluster that has no replicas is taken to be meant so.
    "with_failed_replicas",
    // Measured up to the last reply of each node. Without it, nothing is confirmed.
    "new_connections",
    // Dropped when the number of keys has changed. Without it, no slot is named and no plan is recommended.
    "fullest_slots",
    // From samples, which the tracker drops when they are old. Without it, no prefix is named, and a note about permissions is missing.
    "key_prefixes",
    // From lists, which the tracker drops when they are old. Without it, no client is named.
    "clients",
];

/// Fields of the history of which checks may read only some parts directly.
const MIXED_FIELDS: [&str; 2] = ["node_states", "topology"];

#[test]
fn checks_read_remembered_facts_only_with_their_age_or_as_never_seen() {
    let is_check = |file: &&SourceFile| {
        file.name.starts_with("src/diagnosis/checks")
            && file.name != "src/diagnosis/checks/framework/remembered.rs"
    };

    let mut read = BTreeSet::new();
    for file in read_sources().iter().filter(is_check) {
        for (index, ((_, path), (_, field))) in file.paths.iter().zip(&file.paths[1..]).enumerate() {
            if *path != ["history"] || !file.code.contains(&format!(".history.{}", field[0])) {
                continue;
            }

            if MIXED_FIELDS.contains(&field[0].as_str()) {
                let (_, part) = &file.paths[index + 2];
                read.insert(format!("{}.{}", field[0], part[0]));
            } else {
                read.insert(field[0].clone());
            }
        }
    }

    assert_eq!(read, DIRECT_FIELDS.iter().map(|field| (*field).to_owned()).collect());
}
