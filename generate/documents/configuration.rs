//! Tables of `docs/reference/configuration.md`: the keys with their flags and environment variables. And the table
//! of `docs/reference/commands.md`.

use anyhow::{Result, ensure};
use clap::{Arg, ArgAction, Command, CommandFactory};
use rce_cluster::model::log_message::LOG_MESSAGES;
use rce_daemon::cli::Cli;

use super::blocks::{replace_block, table};
use crate::config_example::{ConfigKey, config_keys};

/// Headings, each with the beginning of the keys below it.
const SECTIONS: [(&str, &str); 7] = [
    ("### Polling: `poll`", "poll."),
    ("### Clusters: `clusters`", "clusters."),
    ("### Settings of a cluster: `defaults` or `clusters`", "defaults."),
    ("### Sharding: `shard`", "shard."),
    ("### State files: `storage`", "storage."),
    ("### HTTP server: `web`", "web."),
    ("### Logging: `log`", "log."),
];

/// The thresholds have no table here. `docs/reference/alerts.md` lists them with their checks.
const LIMITS: &str = "defaults.limits.";

/// The document with current tables.
pub(crate) fn update_reference(document: &str) -> Result<String> {
    let keys = config_keys();
    let flags = flags();

    let mut text = document.to_owned();
    for (heading, prefix) in SECTIONS {
        let is_here = |key: &&ConfigKey| key.path.starts_with(prefix) && !key.path.starts_with(LIMITS);
        let rows = keys.iter().filter(is_here).map(|key| row(key, prefix, &flags));
        text = replace_block(&text, heading, &table(["Key", "Default", "Meaning"], rows))?;
    }

    for flag in flags {
        ensure!(text.contains(&format!("`--{flag}")), "the text must mention --{flag}, which sets no key");
    }

    let messages = LOG_MESSAGES.iter().map(|(name, meaning)| [format!("`{name}`"), (*meaning).to_owned()]);
    replace_block(&text, "### Log messages", &table(["`event`", "Meaning"], messages))
}

/// The page of the commands with a current table.
pub(crate) fn update_commands(document: &str) -> Result<String> {
    let program = Cli::command();
    let commands =
        program.get_subcommands().flat_map(|command| command_rows("", command)).collect::<Vec<_>>();
    replace_block(document, "# Commands", &table(["Command", "Meaning"], commands))
}

fn row(key: &ConfigKey, prefix: &str, flags: &[String]) -> [String; 3] {
    let name = key.path.strip_prefix(prefix).unwrap_or(&key.path);
    // The name of the check in this key is only an example.
    let name = name.replace("checks.config_risky", "checks.CHECK");
    let shown = if prefix == "defaults." { name } else { format!("{prefix}{name}") };

    let mut first = format!("`{}`", shown.trim_start_matches("clusters."));
    if let Some(flag) = flags.iter().find(|flag| key_of_flag(flag) == key.path) {
        first += &format!("<br>`--{flag}`");
    }

    let checks = &key.checks;
    let mut meaning = if checks.is_empty() { String::new() } else { format!("`{}`: ", checks.join("`, `")) };
    meaning += first_sentence(&key.meaning);
    if let Some(variable) = key.variable() {
        meaning += &format!("<br>`{variable}`");
    }

    let default = key.default.as_ref().map_or_else(|| "-".to_owned(), |value| format!("`{value}`"));
    [first, default, meaning]
}

/// Long names of the flags that all commands have.
fn flags() -> Vec<String> {
    Cli::command().get_arguments().filter_map(|flag| Some(flag.get_long()?.to_owned())).collect()
}

/// The key that a flag sets.
fn key_of_flag(flag: &str) -> String {
    match flag.replace('-', "_").as_str() {
        "web.config.file" => "web.config_file".to_owned(),
        "cluster.name" => "clusters.name".to_owned(),
        key => key.replace("cluster.", "defaults."),
    }
}

fn first_sentence(text: &str) -> &str {
    text.split_inclusive(". ").next().unwrap_or_default().trim_end()
}

/// A positional argument, as `--help` writes it.
fn format_argument(argument: &Arg) -> String {
    let name = argument
        .get_value_names()
        .map_or_else(|| argument.get_id().as_str().to_uppercase(), |names| names.join(" "));
    let more = if matches!(argument.get_action(), ArgAction::Append) { "..." } else { "" };
    if argument.is_required_set() { format!(" {name}{more}") } else { format!(" [{name}]{more}") }
}

/// A command with its own flags, and the commands below it.
fn command_rows(parent: &str, command: &Command) -> Vec<[String; 2]> {
    let name = format!("{parent}{}", command.get_name());
    let below: Vec<_> = command.get_subcommands().collect();
    if !below.is_empty() {
        return below.into_iter().flat_map(|command| command_rows(&format!("{name} "), command)).collect();
    }

    let own = command.get_arguments().filter(|flag| flag.get_long().is_some() && !flag.is_global_set());
    let flags: String = own.filter_map(Arg::get_long).map(|flag| format!("<br>`--{flag}`")).collect();
    let arguments: String = command.get_positionals().map(format_argument).collect();

    let about = command.get_long_about().or(command.get_about()).map(ToString::to_string);
    let about = about.unwrap_or_default().replace("\n\n", ". ");
    vec![[format!("`{name}{arguments}`{flags}"), about]]
}
