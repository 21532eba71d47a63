//! Every situation of every runbook is reached by a scenario, which checks its steps.
//!
//! Tests start in the order of their names, so this module must be the last one of its program in the alphabet.

mod rules;

use std::collections::BTreeSet;
use std::time::Duration;

use rce_diagnosis::advice::AT_THE_END;
use rce_diagnosis::checks::{CHECKS, Check};

use common::scenario::steps::list_reached_situations;

/// Options of a test program whose value is no filter.
const OPTIONS_WITH_VALUE: [&str; 5] = ["--color", "--format", "--logfile", "--test-threads", "-Z"];

/// The situations for which a runbook has a list of steps. A list without a heading has the empty name.
fn list_situations(check: &Check) -> Vec<&'static str> {
    let fix = check.step_templates();
    let mut parts = fix.split("\n### ");
    // The steps that end every list are no list of their own.
    let first = parts.next().and_then(|text| text.split(AT_THE_END).next());

    let mut situations = Vec::new();
    if first.is_some_and(|text| text.contains("\n1. ")) {
        situations.push("");
    }
    situations.extend(parts.filter_map(|part| part.lines().next()));
    situations
}

/// The check whose runbook has the steps for a situation of this check.
fn find_runbook(code: &str, situation: &str) -> Option<&'static str> {
    let check = CHECKS.iter().find(|check| check.code == code)?;
    if list_situations(check).contains(&situation) {
        return Some(check.code);
    }
    find_runbook(check.steps.shares_steps_of?, situation)
}

/// Whether these arguments of a test program leave tests out.
fn is_filtered(arguments: impl IntoIterator<Item = String>) -> bool {
    let mut arguments = arguments.into_iter();
    while let Some(argument) = arguments.next() {
        if OPTIONS_WITH_VALUE.contains(&&*argument) {
            arguments.next();
        } else if !argument.starts_with('-') || argument.starts_with("--skip") {
            return true;
        }
    }
    false
}

/// Waits until only the main thread and that of this test are left. Each test has a thread of its own.
fn wait_for_other_tests() {
    while std::fs::read_dir("/proc/self/task").expect("the threads of this process").count() > 2 {
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// `scripts/test` skips the long tests, and sets `ALL_SITUATIONS`: the short ones must reach every situation.
#[test]
fn the_scenarios_reach_every_situation() {
    if is_filtered(std::env::args().skip(1)) && std::env::var_os("ALL_SITUATIONS").is_none() {
        println!("skipped: some scenarios are filtered out");
        return;
    }

    wait_for_other_tests();

    let mut missing = BTreeSet::new();
    for check in CHECKS {
        missing.extend(list_situations(check).into_iter().map(|situation| (check.code, situation)));
    }
    assert!(!missing.is_empty(), "the runbooks have no situations");

    for (code, situation) in list_reached_situations() {
        missing.remove(&(find_runbook(code, situation).unwrap_or(code), situation));
    }

    let missing = Vec::from_iter(missing.iter().map(|(code, situation)| format!("{code} {situation}")));
    assert!(
        missing.is_empty(),
        "no scenario in tests/core/checks has a finding in these situations: {missing:#?}"
    );
}

#[test]
fn only_names_and_skips_are_filters() {
    let is_filter = |line: &str| is_filtered(line.split_whitespace().map(str::to_owned));

    for line in ["", "--quiet --test-threads 2", "--format=json --include-ignored"] {
        assert!(!is_filter(line), "{line}");
    }
    for line in ["memory", "--test-threads 2 memory", "--skip=memory", "--skip memory"] {
        assert!(is_filter(line), "{line}");
    }
}
