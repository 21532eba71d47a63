//! The commands of all runbooks in a shell: each is one program, and no value runs as a command.

use rce_cluster::model::shell_quote::quote_for_shell;
use rce_diagnosis::advice::PROCEDURES_PAGE;
use rce_diagnosis::checks::CHECKS;

use common::scenario::hostile_names::{HOSTILE, assert_runs_no_name};
use common::scenario::step_rules::find_shell_syntax;

/// The command lines of all runbooks, each with its comment.
fn commands() -> impl Iterator<Item = (&'static str, &'static str)> {
    let lines = CHECKS.iter().map(|check| check.runbook).chain([PROCEDURES_PAGE]).flat_map(str::lines);
    let commands = lines.filter_map(|line| line.trim_start().strip_prefix("$ "));
    commands.map(|line| line.split_once("  # ").unwrap_or((line, "")))
}

/// Whether a word stands for a value that a server or a configuration chooses. Ids are hexadecimal, and slots are numbers.
fn is_free_text(word: &str) -> bool {
    const WORDS: [&str; 10] = [
        "ACL_LINE",
        "ADDRESSES",
        "HOSTNAME",
        "LOAD",
        "SAVE_POINTS",
        "SEED",
        "SETTING",
        "USER",
        "VALUE",
        "VERSION",
    ];

    let names_address = ["HOST", "PORT", "ADDRESS", "_IP", "_LIST"].iter().any(|end| word.ends_with(end));
    WORDS.contains(&word) || (names_address && word != "IMPORT")
}

fn fill_in(line: &str, value: &str) -> String {
    let is_end = |c: char| c != '_' && !c.is_ascii_alphanumeric();
    let pieces = line.split_inclusive(is_end).map(|piece| match piece.trim_end_matches(is_end) {
        word if is_free_text(word) => piece.replacen(word, value, 1),
        "SECONDS" => piece.replace(piece.trim_end_matches(is_end), "1"),
        _ => piece.to_owned(),
    });
    pieces.collect()
}

/// The scenarios of the checks test that values are quoted. This test shows that no command undoes the quoting.
#[test]
fn no_placeholder_runs_its_value_as_a_command() {
    let mut tried = 0;
    for (line, comment) in commands() {
        // Not every interactive shell knows comments.
        let names_node =
            comment.split(' ').any(|word| ["NODE", "OWNER", "REPLICA", "PRIMARY"].contains(&word));
        assert!(!names_node, "{comment}");

        let filled = fill_in(line, &quote_for_shell(HOSTILE));
        if filled != line {
            assert_runs_no_name(&filled);
            tried += 1;
        }
    }

    assert!(tried > 150, "{tried}");
}

/// The scenarios of the checks test only the commands that they reach. This test reads every line, also outside of the steps.
#[test]
fn every_command_is_one_program() {
    assert!(commands().next().is_some());

    for (line, _) in commands() {
        assert_eq!(find_shell_syntax(line), None, "{line}");
    }
}

/// Only `-h`, `--cluster` and `SEED` get the options for TLS, and an IPv6 address in the notation that the program understands.
#[test]
fn commands_name_nodes_in_a_form_that_works_with_tls_and_ipv6() {
    for check in CHECKS {
        let fix = check.step_templates();
        for line in fix.lines().filter_map(|line| line.trim_start().strip_prefix("$ ")) {
            let line = line.split("  # ").next().unwrap();
            for arguments in line.split("redis-cli ").skip(1) {
                assert!(arguments.starts_with("-h ") || arguments.starts_with("--cluster "), "{line}");
                assert!(!arguments.split(' ').any(|word| word.ends_with("ADDRESS")), "{line}");
            }

            if line.starts_with("redis-cluster-exporter plan") || line.contains(" ok-to-stop ") {
                assert!(line.ends_with(" SEED"), "{line}");
                assert!(!line.contains("HOST"), "{line}");
            }
        }
    }
}
