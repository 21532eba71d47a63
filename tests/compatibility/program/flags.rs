//! Commands and flags of the previous version exist in this program, too.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use clap::{Command, CommandFactory};
use rce_daemon::cli::Cli;

use super::{assert_kept, previous_release, read};

/// `--help` of a command and of those below it.
fn help(command: &mut Command) -> String {
    let mut text = format!("{}\n", command.render_long_help());
    for below in command.get_subcommands_mut().filter(|below| below.get_name() != "help") {
        text += &help(below);
    }
    text
}

/// The commands and flags in a help text, with the values that a flag can have.
fn facts_of_help(text: &str) -> BTreeSet<String> {
    let mut facts = BTreeSet::new();
    let mut command = String::new();
    let mut flag = String::new();

    for indented in text.lines() {
        let line = indented.trim_start();
        // A description can be wrapped before the name of a flag.
        let is_in_flag_column = (1..=6).contains(&(indented.len() - line.len()));

        if let Some(usage) = line.strip_prefix("Usage: ") {
            let words = usage.split(' ').take_while(|word| !word.starts_with(['[', '<']));
            command = words.collect::<Vec<_>>().join(" ");
            facts.insert(command.clone());
        } else if is_in_flag_column && line.starts_with('-') && !line.starts_with("- ") {
            let value = if line.contains('<') { " VALUE" } else { "" };
            for name in line.split([',', ' ']).filter(|word| word.starts_with('-')) {
                flag = format!("{command} {name}");
                facts.insert(format!("{flag}{value}"));
            }
        } else if let Some((value, _)) = line.strip_prefix("- ").and_then(|line| line.split_once(':')) {
            facts.insert(format!("{flag} {value}"));
        }
    }
    facts
}

/// Like [`facts_of_help`], for the command line definition, which also has hidden flags and aliases.
fn facts_of_definition(path: &str, command: &Command) -> BTreeSet<String> {
    let mut facts = BTreeSet::from([path.to_owned()]);
    for flag in command.get_arguments() {
        let short =
            flag.get_short_and_visible_aliases().into_iter().flatten().map(|name| format!("{path} -{name}"));
        let long = flag.get_long().into_iter().chain(flag.get_all_aliases().into_iter().flatten());
        let value = if flag.get_action().takes_values() { " VALUE" } else { "" };
        for name in short.chain(long.map(|name| format!("{path} --{name}"))) {
            facts.extend(
                flag.get_possible_values().iter().map(|value| format!("{name} {}", value.get_name())),
            );
            facts.insert(format!("{name}{value}"));
        }
    }

    for below in command.get_subcommands() {
        for name in std::iter::once(below.get_name()).chain(below.get_all_aliases()) {
            facts.extend(facts_of_definition(&format!("{path} {name}"), below));
        }
    }
    facts
}

#[test]
fn released_flags_are_accepted() {
    let mut definition = Cli::command();
    definition.build();
    let now = facts_of_definition(definition.get_name(), &definition);

    let file = previous_release().join("help.txt");
    assert_kept(&file, &facts_of_help(&read(&file)), &now);
}

pub(super) fn write(directory: &Path) {
    let mut definition = Cli::command();
    definition.build();
    fs::write(directory.join("help.txt"), help(&mut definition)).unwrap();
}
