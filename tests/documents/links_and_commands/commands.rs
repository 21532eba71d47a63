//! Checks commands in documents without running them: subcommands and flags of the exporter, make targets, test programs.

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser};
use rce_daemon::cli::Cli;

use super::reader::absolute;

const PROGRAM: &str = "redis-cluster-exporter";

/// The problem with a command, or `None`. Commands of other programs are not checked.
pub(crate) fn command_problem(command: &str) -> Option<String> {
    let words = split_words(command);
    let name = words.first()?.rsplit('/').next()?;

    let is_ok = match name {
        PROGRAM => return exporter_problem(&words[1..]),
        "docker" => {
            let image = words.iter().position(|word| word == PROGRAM)?;
            return if words.get(1)? == "run" { exporter_problem(&words[image + 1..]) } else { None };
        }
        "make" => words.iter().skip(1).all(|word| is_make_argument(word)),
        "cargo" => words.windows(2).all(|pair| match pair[0].as_str() {
            "--test" => is_placeholder(&pair[1]) || absolute(format!("tests/{}/main.rs", pair[1])).exists(),
            "--bench" => is_placeholder(&pair[1]) || absolute(format!("benches/{}.rs", pair[1])).exists(),
            _ => true,
        }),
        flag if flag.starts_with("--") && flag.contains('.') => is_flag(flag),
        _ => true,
    };

    (!is_ok).then(|| format!("this does not exist: {command}"))
}

fn exporter_problem(arguments: &[String]) -> Option<String> {
    let own = arguments.iter().take_while(|word| !word.starts_with(['|', '>', '&', ';']));
    let fill_in = |word: &String| match word.as_str() {
        "LOAD" => "memory".to_owned(),
        "VERSION" => "8.0".to_owned(),
        "FLUSHES" | "OWNED" | "SLOTS" | "TAKEN_SLOTS" => "1".to_owned(),
        "OPTIONS" => "--dry-run".to_owned(),
        _ => word.clone(),
    };

    let error = Cli::try_parse_from(std::iter::once(PROGRAM.to_owned()).chain(own.map(fill_in))).err()?;
    let is_help = matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion);
    (!is_help).then(|| format!("{arguments:?}: {error}"))
}

/// Whether a flag belongs to the exporter, or to a program that the documents explain, too.
fn is_flag(flag: &str) -> bool {
    let name = flag.trim_start_matches('-').split('=').next().unwrap_or_default();
    Cli::command().get_arguments().any(|known| known.get_long() == Some(name))
        || name == "query.replica-label"
}

fn is_make_argument(word: &str) -> bool {
    match word.strip_prefix("RUN=") {
        Some(run) => is_placeholder(run) || is_long_run(run),
        None => is_variable(word) || is_make_target(word),
    }
}

fn is_long_run(name: &str) -> bool {
    include_str!("../../../scripts/long").contains(&format!("\nrun_{}() {{", name.replace('-', "_")))
}

fn is_make_target(name: &str) -> bool {
    include_str!("../../../Makefile").lines().any(|line| line.starts_with(&format!("{name}:")))
}

/// `NAME=value`
fn is_variable(word: &str) -> bool {
    word.split_once('=').is_some_and(|(name, _)| is_placeholder(name))
}

fn is_placeholder(word: &str) -> bool {
    word.chars().all(|c| c == '_' || c.is_ascii_uppercase())
}

/// Splits a command into words; quotes keep words together, and a comment ends it.
fn split_words(command: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut quote = None;

    for c in command.chars() {
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (None, '"' | '\'') => quote = Some(c),
            (None, '#') if words.last().is_some_and(String::is_empty) => break,
            (None, ' ') => words.push(String::new()),
            _ => words.last_mut().unwrap().push(c),
        }
    }

    words.retain(|word| !word.is_empty());
    words
}

#[test]
fn finds_commands_that_do_not_exist() {
    for good in [
        "make demo-fault FAULT=split-brain",
        "make long RUN=healthy-day MINUTES=10",
        "target/release/redis-cluster-exporter check 10.0.0.1:6379 | less",
        "redis-cluster-exporter --help >help.txt",
        "docker run --rm redis-cluster-exporter --poll.interval 1s 10.0.0.1:6379",
        "cargo test --test documents  # a comment",
        "--web.listen-address",
        "redis-cli --cluster fix",
    ] {
        assert_eq!(command_problem(good), None, "{good}");
    }

    for bad in [
        "make nothing",
        "make long RUN=nothing",
        "redis-cluster-exporter --no-such-flag",
        "redis-cluster-exporter chek",
        "docker run --rm redis-cluster-exporter --pol.interval 1s",
        "cargo test --test nothing",
        "--web.listen",
    ] {
        assert!(command_problem(bad).is_some(), "{bad}");
    }
}
