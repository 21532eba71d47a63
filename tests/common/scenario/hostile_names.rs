//! Replays the first polls of every scenario with names that would run a command if a shell read them without quotes.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::sync::Mutex;

use rce_analysis::poll_result::PollResult;
use rce_diagnosis::advice;

/// Creates the file `MARK` in whichever way it is left unquoted: bare, in double quotes, in single quotes that its own quotes
/// cancel, or in a program of `sed`. Node tables allow no spaces or commas in a name.
pub const HOSTILE: &str = "x$(>MARK)`>MARK`;>MARK;'$(>MARK)'\"$(>MARK)\"/wMARK&\\";

/// The programs in the commands of runbooks that need a server or the network. Each prints a line that is also a key. A `grep`
/// that finds everything ends each loop that waits.
const STUBS: &str = "for name in redis-cli redis-cluster-exporter getent openssl find dmesg journalctl iostat ss grep sleep; do \
                     printf '#!/bin/sh\\necho 1\\n' >$name; chmod +x $name; done; : >FILE; PATH=$PWD:$PATH";

/// The command lines that have been run.
static TRIED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Runs all commands for the findings that contain a hostile name.
pub fn assert_names_stay_text(result: &PollResult) {
    let mut lines = Vec::from_iter(result.notes.iter().flat_map(|note| note.shell_commands.clone()));
    for check_result in result.problems.check_results() {
        for finding in check_result.state.findings().iter().take(2) {
            let steps = advice::find_steps(check_result, finding, &result.view);
            lines.extend(steps.into_iter().flat_map(|step| step.commands).map(|command| command.line));
        }
    }

    lines.retain(|line| line.contains("MARK"));
    for line in lines {
        // Commands that differ only in ids and addresses are quoted alike.
        let shape = line.replace(|c: char| c.is_ascii_digit() || ('a'..='f').contains(&c), "");
        let is_new = TRIED.lock().unwrap().insert(shape);
        if is_new {
            assert_runs_no_name(&line);
        }
    }
}

/// Runs a command line with stubs, and with all of its conditions true.
pub fn assert_runs_no_name(line: &str) {
    let directory = tempfile::tempdir().unwrap();
    // One slot shows as much as thousands.
    let unconditional = line.replace(" && ", " ; ");
    let script = format!("{STUBS}; seq() {{ echo 1; }}\n{unconditional}");

    let mut shell = Command::new("sh");
    let output = shell.args(["-c", &script]).current_dir(&directory).stdin(Stdio::null()).output().unwrap();

    let mut files = std::fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().file_name());
    let has_mark = files.any(|name| name.to_string_lossy().contains("MARK"));
    assert!(!has_mark, "a name ran as a command: {line}");

    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(errors.is_empty(), "{line}\n{errors}");
}
