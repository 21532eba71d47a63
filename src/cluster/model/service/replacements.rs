//! What to do on a service instead of running a command that it refuses. Runbooks and findings recommend commands; each
//! belongs to a kind of action, and the table of services has a column for each kind.

use super::{Instruction, Service, ServiceFacts};

/// A kind of action. A service that refuses the commands for it offers another way, or does it itself.
pub(crate) struct ActionRow {
    /// Value of the label `action`.
    pub(crate) name: &'static str,
    pub(crate) instruction: fn(&Service) -> Instruction,
    /// The first words of the commands that belong to this action, or of the arguments of `redis-cli`. If a command matches several
    /// actions, the longest match applies.
    pub(crate) commands: &'static [&'static str],
}

/// The kinds of actions. A command that is not listed needs no replacement: for example, a service keeps its settings and users
/// without `CONFIG REWRITE` and `ACL SAVE`.
pub(crate) static ACTIONS: [ActionRow; 6] = [
    ActionRow { name: "change_setting", instruction: |row| row.change_setting, commands: &["CONFIG SET"] },
    ActionRow {
        name: "change_size",
        instruction: |row| row.change_size,
        commands: &["CONFIG SET maxmemory", "--cluster add-node"],
    },
    ActionRow {
        name: "start_failover",
        instruction: |row| row.start_failover,
        commands: &["CLUSTER FAILOVER"],
    },
    ActionRow { name: "change_user", instruction: |row| row.change_user, commands: &["ACL SETUSER"] },
    ActionRow { name: "save_data", instruction: |row| row.save_data, commands: &["BGREWRITEAOF", "BGSAVE"] },
    ActionRow {
        name: "repair_cluster",
        instruction: |row| row.repair_cluster,
        commands: &[
            "--cluster create",
            "--cluster fix",
            "CLUSTER ADDSLOTS",
            "CLUSTER ADDSLOTSRANGE",
            "CLUSTER BUMPEPOCH",
            "CLUSTER CANCELSLOTMIGRATIONS",
            "CLUSTER FAILOVER FORCE",
            "CLUSTER FAILOVER TAKEOVER",
            "CLUSTER FORGET",
            "CLUSTER MEET",
            "CLUSTER MIGRATESLOTS",
            "CLUSTER MIGRATION",
            "CLUSTER REPLICATE",
            "CLUSTER RESET",
            "CLUSTER SETSLOT",
            "MIGRATE",
            "SHUTDOWN",
        ],
    },
];

/// What to do instead of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replacement {
    /// The instruction as a sentence.
    pub text: &'static str,
    /// A command line of the provider, with what is known filled in.
    pub shell_command: Option<String>,
}

impl Replacement {
    /// Formats the replacement as one line: the command with the text as a comment, or only the comment if there is no command.
    pub fn to_line(&self) -> String {
        match &self.shell_command {
            Some(line) => format!("{line}  # {}", self.text),
            None => format!("# {}", self.text),
        }
    }
}

impl ServiceFacts {
    /// Whether the servers refuse a recommended command, such as `CONFIG SET maxmemory 1gb` or `--cluster add-node`.
    pub fn refuses_command(&self, command: &str) -> bool {
        // A service that refuses CLUSTER SETSLOT is assumed to refuse all other changes of the cluster, too, whatever its
        // documentation lists.
        let changes_cluster = find_row(command)
            .is_some_and(|(words, _)| words.starts_with("--cluster") || words.starts_with("CLUSTER"));
        self.refuses(command) || (changes_cluster && self.refuses("CLUSTER SETSLOT"))
    }

    /// Whether the service is known to refuse commands, and so has its own ways to do these things. On self-hosted servers, a missing
    /// command was renamed or removed instead.
    pub fn has_provider(&self) -> bool {
        !self.service.refused_commands.is_empty()
    }

    /// The actions whose commands the servers refuse, each with what to do instead.
    pub fn instructions(&self) -> impl Iterator<Item = (&'static str, Instruction)> {
        let refused =
            ACTIONS.iter().filter(|action| action.commands.iter().any(|words| self.refuses_command(words)));
        refused.map(|action| (action.name, (action.instruction)(self.service)))
    }

    /// What to do instead of a command that the servers refuse. `None` if nothing replaces it.
    pub fn replace_command(&self, command: &str) -> Option<Replacement> {
        let (_, action) = find_row(command)?;
        let Instruction { text, shell_command } = (action.instruction)(self.service);
        Some(Replacement { text, shell_command: shell_command.map(|line| fill_in(line, command)) })
    }
}

/// The action of a command, with the words by which it was found.
pub(crate) fn find_row(command: &str) -> Option<(&'static str, &'static ActionRow)> {
    let is_start =
        |words| command.strip_prefix(words).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
    let rows = ACTIONS.iter().flat_map(|action| action.commands.iter().map(move |words| (*words, action)));
    rows.filter(|(words, _)| is_start(*words)).max_by_key(|(words, _)| words.len())
}

/// Fills the placeholders in a provider's command line, such as `SETTING` and `VALUE`, with the arguments of the refused `command`.
fn fill_in(line: &str, command: &str) -> String {
    let arguments = command.splitn(4, ' ').collect::<Vec<_>>();
    match arguments.as_slice() {
        ["CONFIG", "SET", setting, value] => {
            line.replace("SETTING", setting).replace("VALUE", value.trim_matches(['\'', '"']))
        }
        ["ACL", "SETUSER", user, rules] => {
            // The rules are quoted for a shell. They keep these quotes unless the line has its own.
            let rules = if line.contains("'RULES'") { &rules.replace('\'', "") } else { *rules };
            line.replace(" USER ", &format!(" {user} ")).replace("RULES", rules)
        }
        _ => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::service::SERVICES;

    #[test]
    fn every_service_has_an_instruction_for_each_action() {
        for service in SERVICES {
            let is_server = ["self_hosted", "dragonfly"].contains(&service.name);

            for action in &ACTIONS {
                let Instruction { text, shell_command } = (action.instruction)(service);

                assert!(text.ends_with('.'), "{}: {text}", service.name);
                assert!(!text.contains('`'), "{}: {text}", service.name);
                let is_own_command = shell_command.is_some_and(|line| line.starts_with("redis-cli"));
                assert!(is_server || !is_own_command, "{} {}", service.name, action.name);
            }
        }
    }
}
