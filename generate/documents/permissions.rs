//! Generated parts of `docs/reference/redis-acl.md`: the ACL commands, the rules for each server version, and the table of all commands.

use anyhow::{Context, Result};
use rce_cluster::commands::{COMMANDS, Command, Frequency, Need, OptIns};
use rce_cluster::model::watched_keys::key_commands::KeyCommand;
use rce_diagnosis::checks::CHECKS;
use rce_output::generators::{ACL_SERVERS, AclRules, PASSWORD_RULE, acl_line};

use super::blocks::{replace_block, table};

/// The document with current ACL commands and table.
pub(crate) fn update_reference(document: &str) -> Result<String> {
    let mut text = replace_block(document, "## Create the user on all nodes at once", &shell_commands())?;

    let (_, of_oldest) = ACL_SERVERS[0];
    let oldest_line = acl_line(of_oldest);
    text = replace_block(&text, "## ACL SETUSER by version", &format!("```\n{oldest_line}\n```"))?;
    text = replace_block(&text, "### Further rules", &format_further_rules(&oldest_line))?;

    let mut costs = Vec::new();
    for check in CHECKS {
        let Some(row) = check.inputs.without_settings else { continue };
        let link = format!("[`{0}`](../runbooks/{0}.md)", check.code);
        costs.push([link, row.still_finds.to_owned(), row.unknown_when.to_owned()]);
    }
    costs.sort();
    let costs = table(["Check", "Still finds", "When its result is unknown"], costs);
    text = replace_block(&text, "## Without CONFIG GET", &costs)?;

    let head = ["Command", "Needed", "Sent", "Servers", "ACL rule", "Without it", "Label `probe`"];
    replace_block(&text, "## All commands", &table(head, COMMANDS.iter().map(row)))
}

/// A code block with one line for each newer server version. The line has the rules that the command for the oldest version lacks.
fn format_further_rules(oldest_line: &str) -> String {
    let oldest_words: Vec<&str> = oldest_line.split(' ').collect();

    let mut lines = String::new();
    for (servers, since) in ACL_SERVERS.into_iter().skip(1) {
        let line = acl_line(since);
        let further: Vec<&str> = line.split(' ').filter(|word| !oldest_words.contains(word)).collect();
        lines += &format!("{servers}: {}\n", further.join(" "));
    }
    format!("```text\n{lines}```")
}

/// The page about watched keys with the current table of their commands.
pub(crate) fn update_watched_keys(document: &str) -> Result<String> {
    let rows = KeyCommand::ALL
        .map(KeyCommand::definition)
        .map(|row| [row.words.join(" "), format!("`+{}`", row.name), row.if_refused.to_owned()]);
    replace_block(document, "## Permissions", &table(["Command", "ACL rule", "Without it"], rows))
}

/// In an ACL command, the rules that permit commands follow this text.
const BEFORE_RULES: &str = " -@all ";

/// The rules that permit the commands of the exporter. `since` selects the servers, as in [`ACL_SERVERS`].
fn format_rules(since: &[&str]) -> Result<String> {
    let line = acl_line(since);
    let (_, rules) = line.split_once(BEFORE_RULES).context("the ACL command has no rules after -@all")?;
    Ok(rules.to_owned())
}

/// The recipes for Kubernetes that create a user: the heading of each, and the servers that its rules are for.
const RECIPES: [(&str, &str); 3] = [
    ("### Bitnami redis-cluster and valkey-cluster", "Redis 8.2 and later, Valkey 8.0 and 8.1"),
    ("### OT-CONTAINER-KIT redis-operator", "Redis 7.0"),
    ("### valkey-operator", "Valkey 9"),
];

/// The reference for Kubernetes with the current rules in the user of each recipe.
pub(crate) fn update_recipes(document: &str) -> Result<String> {
    let mut text = document.to_owned();
    for (heading, servers) in RECIPES {
        let found = ACL_SERVERS.into_iter().find(|(name, _)| *name == servers);
        let (_, since) = found.with_context(|| format!("found no ACL command for {servers}"))?;
        let rules = format_rules(since)?;

        let (before, recipe) = text.split_once(heading).with_context(|| format!("found no `{heading}`"))?;
        let (start, rest) =
            recipe.split_once(BEFORE_RULES).with_context(|| format!("found no user below `{heading}`"))?;
        // The old rules end with their line, or with the quote of a string.
        let after = rest.trim_start_matches(|character| !['\n', '"'].contains(&character));
        text = format!("{before}{heading}{start}{BEFORE_RULES}{rules}{after}");
    }
    Ok(text)
}

/// The first page of the manual with a current command. Its reader has the password in a file.
pub(crate) fn update_first_steps(document: &str) -> Result<String> {
    let commands = shell_commands().replacen('\n', "\nMONITOR_PASSWORD=$(cat password)\n", 1);
    replace_block(document, "### Add the user to all nodes", &commands)
}

/// Creates the user with `redis-cli --cluster call`.
fn shell_commands() -> String {
    let rules = AclRules::new(OptIns::default(), &[], false);
    let first_rules = format!("reset on {PASSWORD_RULE} resetchannels");
    let commands = rules.format_for_shell("redis-cli --cluster call 10.0.0.1:6379", "monitor", &first_rules);
    format!("```sh\n{commands}```")
}

fn row(command: &Command) -> [String; 7] {
    let need = if command.need == Need::Required { "required" } else { "optional" };
    let sent = match command.frequency {
        Frequency::EveryPoll => "every poll",
        Frequency::SlowInterval if command.is_opt_in() => "each `poll.slow_interval`, if turned on",
        Frequency::SlowInterval => "each `poll.slow_interval`",
        Frequency::RoundRobin => "each `poll.slow_interval`; with more than 8 nodes, some nodes in each poll",
        Frequency::OnDemand { when } => when,
    };

    let words = match command.args {
        [name, part, _, _, _, ..] => format!("{name} {part} …"),
        words => words.join(" "),
    };
    let rule = if command.acl_rule.is_empty() { "-".to_owned() } else { format!("`{}`", command.acl_rule) };

    [
        words,
        need.to_owned(),
        sent.to_owned(),
        command.since.to_owned(),
        rule,
        command.if_denied.to_owned(),
        format!("`{}`", command.name),
    ]
}
