//! What to do on a service instead of running a command that it refuses. Runbooks and findings recommend commands; each
//! belongs to a kind of action, and the table of services has a column for each kind.

use super::{Instruction, Service, ServiceFacts};

/// A kind of action. A service that refuses the commands for it offers another way, or does it itself.
pub(crate) struct ActionRow {
    /// Value of the label `action`.
    pub(crate) name: &'static str,
    pub(crate) instruction: fn(&Service) -> Instruction,
    /// First words of its commands, or of the arguments of `redis-cli`. Of several that fit, the longest applies.
    commands: &'static [&'static str],
}

/// What is not here needs no replacement: a service keeps its settings and users without `CONFIG REWRITE` and `ACL SAVE`.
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
    /// A sentence.
    pub text: &'static str,
    /// A command line of the provider, with what is known filled in.
    pub shell_command: Option<String>,
}

impl ServiceFacts {
    /// Whether the servers refuse a recommended command: a command line of `redis-cli`, or a command as in a text.
    pub fn refuses_recommended(&self, command: &str) -> bool {
        let command = strip_client(command);
        // Who may not assign slots may not change the cluster in any other way, whatever the documentation lists.
        let changes_cluster = find_row(&command)
            .is_some_and(|(words, _)| words.starts_with("--cluster") || words.starts_with("CLUSTER"));
        self.refuses(&command) || (changes_cluster && self.refuses("CLUSTER SETSLOT"))
    }

    /// Replaces the commands that the servers refuse by those of the provider, each with a comment that explains it. What
    /// nothing replaces is left out.
    pub fn replace_refused(&self, commands: Vec<String>) -> Vec<String> {
        if self.service.refused_commands.is_empty() && self.absent_commands.is_empty() {
            return commands;
        }
        let mut followable: Vec<String> = Vec::with_capacity(commands.len());
        for command in commands {
            let line = match self.refuses_recommended(&command) {
                false => Some(command),
                true => self.replace(&command).map(|replacement| match replacement.shell_command {
                    Some(line) => format!("{line}  # {}", replacement.text),
                    None => format!("# {}", replacement.text),
                }),
            };
            followable.extend(line.filter(|line| !followable.contains(line)));
        }
        followable
    }

    /// The actions whose commands the servers refuse, each with what to do instead.
    pub fn instructions(&self) -> impl Iterator<Item = (&'static str, Instruction)> {
        let refused = ACTIONS
            .iter()
            .filter(|action| action.commands.iter().any(|words| self.refuses_recommended(words)));
        refused.map(|action| (action.name, (action.instruction)(self.service)))
    }

    /// What to do instead of a command that the servers refuse. `None` if nothing replaces it.
    pub fn replace(&self, command: &str) -> Option<Replacement> {
        let command = strip_client(command);
        let (_, action) = find_row(&command)?;
        let Instruction { text, shell_command } = (action.instruction)(self.service);
        Some(Replacement { text, shell_command: shell_command.map(|line| fill_in(line, &command)) })
    }
}

/// The action of a command, with the words by which it was found.
pub(crate) fn find_row(command: &str) -> Option<(&'static str, &'static ActionRow)> {
    let is_start =
        |words| command.strip_prefix(words).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
    let rows = ACTIONS.iter().flat_map(|action| action.commands.iter().map(move |words| (*words, action)));
    rows.filter(|(words, _)| is_start(*words)).max_by_key(|(words, _)| words.len())
}

/// Removes `redis-cli` with its options for the connection, and the comment at the end. Of a pipeline, the last command of
/// `redis-cli` is left, or if it reads commands from its input, the first words of these.
fn strip_client(line: &str) -> String {
    const WITH_VALUE: [&str; 9] = ["-h", "-p", "-s", "-n", "--user", "--cacert", "--cert", "--key", "--sni"];
    let line = line.split("  # ").next().unwrap_or_default();
    let Some((_, arguments)) = line.rsplit_once("redis-cli ") else { return line.to_owned() };
    let mut words = arguments.split(' ').peekable();
    while let Some(option) = words.next_if(|word| word.starts_with('-') && *word != "--cluster") {
        if WITH_VALUE.contains(&option)
            && let Some(value) = words.next()
            && value.starts_with('\'')
            && !value.ends_with('\'')
        {
            // A quoted path with spaces.
            words.find(|word| word.ends_with('\''));
        }
    }
    let words: Vec<&str> = words.collect();
    match words.as_slice() {
        [] => {
            let mut known = ACTIONS.iter().flat_map(|action| action.commands);
            known.find(|words| line.contains(**words)).map_or_else(String::new, ToString::to_string)
        }
        // `--cluster call HOST:PORT` runs a command on all nodes.
        ["--cluster", "call", _, command @ ..] => command.join(" "),
        words => words.join(" "),
    }
}

/// Replaces the names in a provider's command line by what a command contains.
fn fill_in(line: &str, command: &str) -> String {
    let arguments = command.splitn(4, ' ').collect::<Vec<_>>();
    match arguments.as_slice() {
        ["CONFIG", "SET", setting, value] => {
            line.replace("SETTING", setting).replace("VALUE", value.trim_matches(['\'', '"']))
        }
        ["ACL", "SETUSER", user, rules] => {
            line.replace("USER", user).replace("RULES", &rules.replace('\'', ""))
        }
        _ => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::service::SERVICES;

    fn facts(service: &str) -> ServiceFacts {
        ServiceFacts::from_service(Service::find(service).unwrap())
    }

    #[test]
    fn finds_the_command_in_a_command_line() {
        for (line, command) in [
            (
                "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET maxclients 20000  # Caution: x",
                "CONFIG SET maxclients 20000",
            ),
            ("redis-cli -s /run/r.sock BGSAVE", "BGSAVE"),
            (
                "redis-cli --tls --cacert '/my own/ca.pem' --cert c --key k --sni n --insecure -h ::1 -p 1 BGSAVE",
                "BGSAVE",
            ),
            ("redis-cli --cluster fix HOST:PORT", "--cluster fix HOST:PORT"),
            ("redis-cli --cluster call HOST:PORT CONFIG REWRITE", "CONFIG REWRITE"),
            ("tr -d x < FILE | redis-cli -h H -p P -x CONFIG SET masterauth", "CONFIG SET masterauth"),
            ("redis-cli -h H --scan | sed 's/.*/MIGRATE H P \"&\"/' | redis-cli -h H -p P", "MIGRATE"),
            ("CLUSTER FAILOVER", "CLUSTER FAILOVER"),
        ] {
            assert_eq!(strip_client(line), command);
        }
    }

    #[test]
    fn replaces_commands_that_the_service_refuses() {
        let aws = facts("elasticache");
        let line = "redis-cli -h h -p 1 CONFIG SET repl-backlog-size 268435456";
        assert!(aws.refuses_recommended(line) && !facts("self_hosted").refuses_recommended(line));
        let command = aws.replace(line).unwrap().shell_command.unwrap();
        assert!(command.contains("ParameterName=repl-backlog-size,ParameterValue=268435456"), "{command}");
        let larger = aws.replace("CONFIG SET maxmemory 8gb").unwrap();
        assert_eq!(larger.text, aws.service.change_size.text);
        assert!(aws.replace("CONFIG REWRITE").is_none() && aws.refuses_recommended("CONFIG REWRITE"));
        assert!(!aws.refuses_recommended("redis-cli -h h -p 1 SLOWLOG GET 10"));
        assert!(aws.refuses_recommended("redis-cli --cluster fix HOST:PORT"));
        let rights = aws.replace("redis-cli -h h -p 1 ACL SETUSER mon '+config|get' +ping").unwrap();
        let rights = rights.shell_command.unwrap();
        assert!(rights.contains("--user-id mon") && rights.ends_with("'+config|get +ping'"), "{rights}");
    }

    #[test]
    fn findings_recommend_only_what_can_be_followed() {
        let commands =
            ["SLOWLOG GET 10", "CONFIG GET save", "CLUSTER MEET a 1", "CLUSTER MEET b 1", "BGSAVE"];
        let commands = commands.map(|command| format!("redis-cli -h h -p 1 {command}")).to_vec();
        assert_eq!(facts("self_hosted").replace_refused(commands.clone()), commands);
        let followable = facts("memorydb").replace_refused(commands.clone());
        let [slowlog, repair, backup] = &followable[..] else { panic!("{followable:?}") };
        assert_eq!(*slowlog, commands[0]);
        assert!(repair.starts_with("# AWS repairs") && backup.starts_with("aws memorydb create-snapshot"));
        let refused: Vec<_> = facts("dragonfly").instructions().map(|(action, _)| action).collect();
        assert!(!refused.contains(&"save_data") && refused.contains(&"repair_cluster"));
        assert_eq!(facts("self_hosted").instructions().count(), 0);
    }

    #[test]
    fn every_service_has_an_instruction_for_each_action() {
        for (service, action) in
            SERVICES.iter().flat_map(|service| ACTIONS.each_ref().map(|action| (service, action)))
        {
            let Instruction { text, shell_command } = (action.instruction)(service);
            assert!(text.ends_with('.') && !text.contains('`'), "{}: {text}", service.name);
            let is_own_command = shell_command.is_some_and(|line| line.starts_with("redis-cli"));
            let is_server = ["self_hosted", "dragonfly"].contains(&service.name);
            assert!(is_server || !is_own_command, "{} {}", service.name, action.name);
        }
    }
}
