//! Runbooks: each check has a short one, and templates of steps for each situation that it can find. A real cluster
//! accepts the commands. That each finding has complete steps is tested by `common/scenario.rs`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use common::real_servers::{Cluster, available, cli_program, server};
use common::recommended_commands::CHANGING;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::finding::situation::NO_SITUATION;
use rce_diagnosis::advice::{AT_THE_END, PROCEDURES_PAGE};
use rce_diagnosis::checks::CHECKS;

/// The suite `findings` of `make follower`.
const FINDING_SCENARIOS: &str = include_str!("../witness/findings.txt");

/// Commands that can interrupt clients, delete data or merge clusters. Each has a comment that says so.
const DANGEROUS: [&str; 16] = [
    "CLUSTER BUMPEPOCH",
    "CLUSTER FAILOVER",
    "CLUSTER FLUSHSLOT",
    "CLUSTER FORGET",
    "CLUSTER MEET",
    "CLUSTER REPLICATE",
    "CLUSTER RESET",
    "SETSLOT SLOT NODE",
    "--cluster fix",
    "--cluster del-node",
    "SCRIPT FLUSH",
    "SCRIPT KILL",
    "UNLINK",
    "CLIENT KILL",
    "stop-writes-on-bgsave-error no",
    "min-replicas-to-write 0",
];

/// Commands that the oldest supported servers lack.
const NEWER_COMMANDS: [&str; 3] = ["CLUSTER SLOT-STATS", "CLUSTER GETSLOTMIGRATIONS", "CLUSTER MIGRATION"];

fn path(code: &str) -> String {
    format!("docs/runbooks/{code}.md")
}

fn absolute(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

#[test]
fn there_is_exactly_one_runbook_for_each_check() {
    let files = fs::read_dir(absolute("docs/runbooks")).unwrap().map(|entry| entry.unwrap().file_name());
    let files: BTreeSet<String> = files.map(|name| name.into_string().unwrap()).collect();
    let names = CHECKS.iter().map(|check| check.code).chain(["procedures"]);
    let codes: BTreeSet<String> = names.map(|name| format!("{name}.md")).collect();

    assert_eq!(files, codes);
}

#[test]
fn runbooks_have_the_same_sections_and_no_marks_of_templates() {
    for check in CHECKS {
        let page = fs::read_to_string(absolute(&path(check.code))).unwrap();
        let headings = Vec::from_iter(page.lines().filter(|line| line.starts_with("##")));

        assert_eq!(headings, ["## Symptoms", "## Impact", "## Diagnose", "## Fix", "## Common mistakes"]);
        for mark in ["*[", "*(", "_HOST", "_ADDRESS"] {
            assert!(!page.contains(mark), "{}", check.code);
        }
    }
}

fn source_text(dir: &Path) -> String {
    let mut text = String::new();
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            text += &source_text(&path);
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            text += &fs::read_to_string(path).unwrap();
        }
    }
    text
}

#[test]
fn checks_and_runbooks_name_the_same_situations() {
    let source = source_text(&absolute("src"));
    let lines = CHECKS.iter().flat_map(|check| check.runbook.lines());
    let sections: BTreeSet<&str> = lines.filter_map(|line| line.strip_prefix("### ")).collect();

    for name in &sections {
        assert!(source.contains(&format!("\"{name}\"")), "no finding is in the situation {name}");
    }

    for rest in source.split(".in_situation(").skip(1) {
        let (argument, _) = rest.trim_start_matches("situation::").split_once(')').unwrap();
        let constant = source.split_once(&format!("const {argument}: &str = "));
        let Some(text) = constant.map_or(rest, |(_, value)| value).strip_prefix('"') else { continue };

        let (name, _) = text.split_once('"').unwrap();
        assert!(
            ["", NO_SITUATION].contains(&name) || sections.contains(name),
            "no runbook has the situation {name}"
        );
    }
}

#[test]
fn every_procedure_has_a_scenario_on_real_servers() {
    // `make test-chart` follows the first two. The last has no command and no action: it refers to the steps of another finding.
    const TESTED_ELSEWHERE: [&str; 3] = ["find-missing-pods", "attach-a-new-pod", "wait-before-a-rebalance"];

    let tables = [include_str!("../witness/procedures.txt"), FINDING_SCENARIOS].concat();
    let options = tables.split(' ').filter_map(|word| word.strip_prefix("covers="));
    let covered = BTreeSet::from_iter(options.flat_map(|names| names.split(',')).chain(TESTED_ELSEWHERE));

    let templates = include_str!("../../src/diagnosis/advice/procedures.steps.md");
    let procedures = Vec::from_iter(templates.split("\n## ").filter(|section| section.contains("\n1. ")));
    assert!(!procedures.is_empty());

    for section in procedures {
        let name = section.lines().next().unwrap().to_lowercase().replace(' ', "-");
        assert!(covered.contains(&*name), "no line of tests/witness/procedures.txt covers {name}");
    }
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
fn every_situation_with_a_changing_command_has_a_scenario_on_real_servers() {
    // A line is a scenario, `NAME | …`, or refers to one of another suite, `# NAME: …`.
    let names =
        FINDING_SCENARIOS.lines().filter_map(|line| line.trim_start_matches("# ").split([' ', ':']).next());
    let played = BTreeSet::from_iter(names);

    let mut changing = BTreeSet::new();
    for check in CHECKS {
        let mut name = check.code.to_owned();
        let mut is_closing = false;
        for line in check.step_templates().lines() {
            if let Some(situation) = line.strip_prefix("### ") {
                name = format!("{}/{situation}", check.code);
                is_closing = false;
            }

            // The scenarios of the situations follow the steps that end all their lists.
            is_closing |= line.starts_with(AT_THE_END);
            if !is_closing && is_changing(line) {
                changing.insert(name.clone());
            }
        }
    }

    assert!(!changing.is_empty(), "no step has a changing command");
    let missing = Vec::from_iter(changing.iter().filter(|name| !played.contains(name.as_str())));
    assert!(missing.is_empty(), "tests/witness/findings.txt lacks {missing:#?}");
}

#[test]
fn dangerous_commands_have_a_caution_and_none_shows_a_password() {
    for line in CHECKS.iter().map(|check| check.runbook).chain([PROCEDURES_PAGE]).flat_map(str::lines) {
        let Some(command) = line.trim_start().strip_prefix("$ ") else { continue };
        let is_dangerous = DANGEROUS.iter().any(|words| command.contains(words));

        assert!(!is_dangerous || command.contains("  # Caution: "), "{command}");
        assert!(!command.contains(" -a "), "{command}");
        assert!(!command.contains(" --pass "), "{command}");
    }
}

/// The steps of all runbooks, each with its commands.
fn steps() -> Vec<String> {
    let mut steps: Vec<String> = Vec::new();
    let fixes = CHECKS.iter().map(|check| check.step_templates());
    for fix in fixes.chain([PROCEDURES_PAGE]) {
        for line in fix.lines() {
            match line.split_once(". ") {
                Some((number, text)) if number.parse::<u8>().is_ok() => steps.push(text.to_owned()),
                _ if line.starts_with("   $ ") => *steps.last_mut().unwrap() += line,
                _ => {}
            }
        }
    }

    assert!(!steps.is_empty());
    steps
}

/// The program reads only the marks. This test reads the words, so that a new step does not lack its mark.
#[test]
fn steps_that_can_delete_a_copy_or_reconnect_nodes_are_marked() {
    const DELETING: [&str; 7] = [
        "CLUSTER RESET",
        "SHUTDOWN",
        "TRIMSLOTS",
        "--cluster fix ",
        "Caution: the replica deletes",
        "Restart REPLACED",
        "Restart NODE",
    ];
    const RECONNECTING: [&str; 4] =
        ["repair meet", "SET cluster-announce-", ": firewall", "Open the cluster bus"];
    // The exporter reads from these commands whose keys they delete.
    const KNOWN: [&str; 3] = ["CLUSTER REPLICATE", "CLUSTER RESET", "SHUTDOWN NOSAVE"];
    // Steps with these words start nothing that has keys, or start a node where it keeps them.
    const HARMLESS: [&str; 4] = ["Start a ", "Start an empty", "Start the migration", "It keeps its keys"];

    for step in steps() {
        let starts_a_node = step.starts_with("Start ") && !HARMLESS.iter().any(|words| step.contains(words));
        let deletes = starts_a_node || DELETING.iter().any(|words| step.contains(words));
        let is_known = step.contains("redis-cli -h ") && KNOWN.iter().any(|command| step.contains(command));
        assert!(!deletes || is_known || step.contains(" *[can delete a copy"), "{step}");

        let reconnects =
            RECONNECTING.iter().any(|words| step.contains(words)) && !step.contains("--as-replica");
        assert!(!reconnects || step.contains(" *[reconnects nodes]*"), "{step}");
    }
}

#[test]
fn dangerous_operations_are_written_only_in_the_procedures() {
    const OPERATIONS: [&str; 6] = [
        "CLUSTER FAILOVER",
        "BGSAVE",
        "MIGRATE ",
        "SET repl-diskless-sync-delay",
        "--cluster call",
        " MONITOR",
    ];

    let lines = CHECKS.iter().flat_map(|check| check.runbook.lines());
    for command in lines.filter(|line| line.starts_with("   $ ")) {
        assert!(OPERATIONS.iter().all(|words| !command.contains(words)), "{command}");
    }
}

#[test]
fn every_command_of_a_procedure_is_an_operation_of_repair_or_has_a_time_limit() {
    let commands = Vec::from_iter(PROCEDURES_PAGE.lines().filter_map(|line| line.strip_prefix("   $ ")));
    assert!(commands.len() > 15);

    for command in commands {
        let starts = ["redis-cluster-exporter repair ", "timeout "];
        assert!(starts.iter().any(|start| command.starts_with(start)), "{command}");
    }
}

/// JSON names procedures by their anchors, and work on a host by its action.
#[test]
fn released_procedures_and_actions_stay() {
    const HEADINGS: &str = "How to read the steps,Save to disk,Save a copy,Save a silent node on its host,Hold back full syncs,\
        Allow full syncs,Change a setting,Resume a primary,Start a primary,Bring back a node,Let a node rejoin,Promote a replica,\
        Promote without an election,Hand over,Take the keys back from a replica,Restore keys,Close an open slot,Give up a shard,\
        Actions on a host";
    const ACTIONS: &str = "configure copy_data_directory copy_rdb_file end_child_process find_volume inspect keep_stopped reconnect \
        repair_disk restart resume resume_or_start save_on_host start start_empty start_temporary_server \
        start_with_old_volume";

    let headings = HEADINGS.split(',').map(|heading| format!("\n## {heading}\n"));
    for text in headings.chain(ACTIONS.split(' ').map(|name| format!("\n| `{name}` | "))) {
        assert!(PROCEDURES_PAGE.contains(&text), "{text}");
    }
}

#[test]
fn every_step_on_a_host_has_an_action_of_the_table() {
    for step in steps() {
        let action = step.split("*[action: ").nth(1).and_then(|rest| rest.split(']').next());
        assert!(action.is_some() || !step.contains(" *("), "{step}");
        assert!(action.is_none_or(|name| PROCEDURES_PAGE.contains(&format!("\n| `{name}` | "))), "{step}");
    }
}

/// Situations that are repaired in a configuration file or an application, which only the reader knows.
const OUTSIDE_OF_SERVERS: [&str; 12] = [
    "authority_as_certificate",
    "certificate_not_trusted",
    "certificate_without_names",
    "client_certificate_rejected",
    "internal_addresses",
    "missing_command",
    "no_cluster_node",
    "too_few_open_files",
    "unreadable_login_file",
    "unusable_tls_file",
    "wrong_scheme",
    "writes_were_discarded",
];

#[test]
fn every_urgent_situation_has_a_command_or_leads_to_another_finding() {
    for check in CHECKS.iter().filter(|check| check.severity != Severity::P3) {
        let fix = check.step_templates();
        for steps in fix.split("\n### ").filter(|part| part.contains("\n1. ")) {
            let is_exempt =
                OUTSIDE_OF_SERVERS.contains(&steps.lines().next().unwrap()) || steps.contains(". Follow ");
            let has_command = steps.contains("\n   $ ") || steps.contains("](procedures.md#");

            assert!(is_exempt || has_command, "{} {steps}", check.code);
        }
    }
}

/// The commands of all runbooks that change nothing, in console blocks and in the text, without filters and comments.
fn reading_commands() -> BTreeSet<&'static str> {
    let mut commands = BTreeSet::new();
    for part in CHECKS.iter().flat_map(|check| check.runbook.split(['\n', '`'])) {
        let command = part.trim_start_matches([' ', '$']).split(['|', '#', ';']).next().unwrap();
        let command =
            command.strip_prefix("timeout ").and_then(|it| it.split_once(' ')).map_or(command, |it| it.1);

        let is_left_out = CHANGING.iter().chain(&NEWER_COMMANDS).any(|words| part.contains(words));
        // Without an address, the command would reach whatever server runs on this machine.
        if command.starts_with("redis-cli ") && command.contains("PORT") && !is_left_out {
            commands.insert(command);
        }
    }
    commands
}

/// Lets the placeholders of a command stand for one node and slot.
fn fill_in(command: &str, address: &str) -> String {
    let (host, port) = address.rsplit_once(':').unwrap();
    let program = cli_program();
    let words = command.split(' ').map(|word| match word {
        "redis-cli" => &program,
        "SLOT" => "0",
        "KIND" => "SCRIPT",
        _ if word.contains("HOST:") => address,
        _ if word.ends_with("HOST") || word.ends_with("_IP") => host,
        _ if word.ends_with("PORT") => port,
        _ => word,
    });
    words.collect::<Vec<_>>().join(" ")
}

/// Both outputs of a shell command, and whether it ended within the time limit.
fn run_shell(command: &str) -> (String, bool) {
    const TIMED_OUT: i32 = 124;

    let output = Command::new("timeout").args(["20", "sh", "-c", command]).stdin(Stdio::null()).output();
    let output = output.expect("timeout");

    let output_text =
        [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    (output_text.concat(), output.status.code() != Some(TIMED_OUT))
}

/// The first line of the output that reports an invalid command.
fn find_error(output_text: &str) -> Option<&str> {
    const MISTAKES: [&str; 8] = [
        "err unknown",
        "wrong number of arguments",
        "syntax error",
        "could not connect",
        "unrecognized option",
        "unknown --cluster",
        "usage: ",
        "returned an error: moved",
    ];
    output_text.lines().find(|line| MISTAKES.iter().any(|mistake| line.to_lowercase().contains(mistake)))
}

/// `make follower` runs the commands that change something, each in its situation.
#[test]
fn real_cluster_accepts_every_command_that_changes_nothing() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let commands: BTreeSet<_> =
        reading_commands().iter().map(|command| fill_in(command, cluster.primary(0))).collect();
    assert!(commands.len() >= 30, "{commands:#?}");

    for command in commands {
        let (output, has_ended) = run_shell(&command);
        assert!(has_ended, "{command}\n{output}");
        assert!(find_error(&output).is_none(), "{command}\n{output}");
    }
}
