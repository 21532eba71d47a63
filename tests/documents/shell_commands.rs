//! The commands of all runbooks in a shell: no value runs as a command, and no guard goes on for another result than it tests.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::{Command, Stdio};

use redis_cluster_exporter::advice::PROCEDURES_PAGE;
use redis_cluster_exporter::checks::CHECKS;
use redis_cluster_exporter::model::shell_quote::quote_for_shell;

use crate::common::recommended_commands::CHANGING;
use crate::common::scenario::hostile_names::{HOSTILE, assert_runs_no_name};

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
    WORDS.contains(&word)
        || ["HOST", "PORT", "ADDRESS", "_IP", "_LIST"].iter().any(|end| word.ends_with(end))
            && word != "IMPORT"
}

fn fill_in(line: &str, value: &str) -> String {
    let is_end = |c: char| c != '_' && !c.is_ascii_alphanumeric();
    let pieces = line.split_inclusive(is_end).map(|piece| match piece.trim_end_matches(is_end) {
        word if is_free_text(word) => piece.replacen(word, value, 1),
        "LIMIT" | "MIN_KEYS" | "SECONDS" => piece.replace(piece.trim_end_matches(is_end), "1"),
        "LIST_SLOTS" => piece.replace("LIST_SLOTS", "seq 1"),
        _ => piece.to_owned(),
    });
    pieces.collect()
}

/// The scenarios of the checks test that the values are quoted; this tests that each command keeps them so.
#[test]
fn no_placeholder_runs_its_value_as_a_command() {
    let mut tried = 0;
    for (line, comment) in commands() {
        // Not every interactive shell knows comments.
        assert!(
            !comment.split(' ').any(|word| ["NODE", "OWNER", "REPLICA", "PRIMARY"].contains(&word)),
            "{comment}"
        );
        let filled = fill_in(line, &quote_for_shell(HOSTILE));
        if filled != line {
            assert_runs_no_name(&filled);
            tried += 1;
        }
    }
    assert!(tried > 150, "{tried}");
}

/// Runs a command line with only these programs and a `redis-cli` that ends like `script`. Returns what was sent to it.
fn run_with(line: &str, programs: &[&str], script: &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    for name in programs {
        symlink(format!("/usr/bin/{name}"), directory.path().join(name)).unwrap();
    }
    let stub = format!("echo \"$*\" >>sent; {script}");
    let mut functions = format!("redis-cli() {{ ({stub}); }}");
    if !script.is_empty() {
        fs::write(directory.path().join("stub"), &stub).unwrap();
        // It is written by another process: a file that a thread of this one has open cannot be run.
        let write = "{ echo '#!/bin/sh'; cat stub; } >redis-cli";
        assert!(Command::new("sh").args(["-c", write]).current_dir(&directory).status().unwrap().success());
        fs::set_permissions(directory.path().join("redis-cli"), fs::Permissions::from_mode(0o755)).unwrap();
        functions.clear();
    }
    let mut shell = Command::new("/bin/bash");
    shell.args(["-c", &format!("{functions}\n{line}")]).current_dir(&directory).env("PATH", directory.path());
    shell.stdin(Stdio::null()).output().unwrap();
    fs::read_to_string(directory.path().join("sent")).unwrap_or_default()
}

#[test]
fn guards_stop_if_a_program_is_missing_or_a_reply_is_not_the_expected_one() {
    const ALL: &[&str] = &["grep", "timeout", "sh", "sleep"];
    let guarded = commands()
        .map(|(line, _)| line)
        .filter(|line| ["&& ", "|| ", "if "].iter().any(|it| line.contains(it)));
    let mut tried = 0;
    for line in guarded {
        // The change is what follows the first condition.
        let (first, last) = ["&& ", "|| ", "if "]
            .iter()
            .filter_map(|it| line.split_once(it))
            .min_by_key(|it| it.0.len())
            .unwrap();
        let Some(change) = CHANGING
            .iter()
            .find(|words| last.contains(**words) && !first.contains(**words) && **words != "BGSAVE")
        else {
            continue;
        };
        let line = &line.replace("LIMIT", "1").replace("MIN_KEYS", "1");
        for (programs, script) in [
            (&[][..], "echo PONG"),
            // It is a function of the shell.
            (ALL, ""),
            (ALL, "echo PONG"),
            (ALL, "echo 'NOAUTH Authentication required.'; echo"),
            (ALL, "echo 'Could not connect to Redis' >&2; exit 1"),
        ] {
            let sent = run_with(line, programs, script);
            assert!(!sent.contains(change), "{line}\nwith {programs:?} and `{script}` sent:\n{sent}");
        }
        tried += 1;
    }
    assert!(tried >= 12, "{tried}");
}

/// Only these forms get the options for TLS, and an IPv6 address in the notation that the program understands.
#[test]
fn commands_name_nodes_in_a_form_that_works_with_tls_and_ipv6() {
    for check in CHECKS {
        let fix = check.runbook.split("\n## ").find_map(|section| section.strip_prefix("Fix")).unwrap();
        for line in fix.lines().filter_map(|line| line.trim_start().strip_prefix("$ ")) {
            let line = line.split("  # ").next().unwrap();
            for arguments in line.split("redis-cli ").skip(1) {
                assert!(arguments.starts_with("-h ") || arguments.starts_with("--cluster "), "{line}");
                assert!(!arguments.split(' ').any(|word| word.ends_with("ADDRESS")), "{line}");
            }
            if line.starts_with("redis-cluster-exporter plan") || line.contains(" ok-to-stop ") {
                assert!(line.ends_with(" SEED") && !line.contains("HOST"), "{line}");
            }
        }
    }
}
