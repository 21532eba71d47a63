//! Methods that parse a complete command line, or write fragments of shell scripts. They exist only for users of released versions of
//! the library.

use itertools::Itertools;

use crate::model::service::ServiceFacts;
use crate::model::service::replacements::{ACTIONS, Replacement};
use crate::model::slots::SlotSet;

impl SlotSet {
    /// The slots as arguments in a shell: before Redis 7.0, no command takes ranges.
    pub fn to_shell_arguments(&self) -> String {
        self.join_ranges(|first, last| format!("$(seq {first} {last})"))
    }

    /// Shell commands that print the slots: `seq 0 5460; seq 7000 7000`.
    pub fn to_seq_commands(&self) -> String {
        self.ranges().iter().map(|(first, last)| format!("seq {first} {last}")).join("; ")
    }
}

impl ServiceFacts {
    /// Whether the servers refuse a recommended command: a command line of `redis-cli`, or a command as in a text.
    pub fn refuses_recommended(&self, command: &str) -> bool {
        self.refuses_command(&strip_client(command))
    }

    /// Replaces each command that the servers refuse by the provider's command, with a comment that explains it. A refused command
    /// without a replacement is dropped.
    pub fn replace_refused(&self, commands: Vec<String>) -> Vec<String> {
        if self.service.refused_commands.is_empty() && self.absent_commands.is_empty() {
            return commands;
        }

        let mut followable: Vec<String> = Vec::with_capacity(commands.len());
        for command in commands {
            let line = if self.refuses_recommended(&command) {
                self.replace(&command).map(|replacement| replacement.to_line())
            } else {
                Some(command)
            };
            if let Some(line) = line
                && !followable.contains(&line)
            {
                followable.push(line);
            }
        }
        followable
    }

    /// What to do instead of a command that the servers refuse. `None` if nothing replaces it.
    pub fn replace(&self, command: &str) -> Option<Replacement> {
        self.replace_command(&strip_client(command))
    }
}

/// Extracts the server command from a command line, by removing `redis-cli`, its connection options and a trailing comment. In a shell
/// pipeline, the last call of `redis-cli` counts. If that call reads commands from its input, the result is the first command of
/// `ACTIONS` that occurs in the line.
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::service::Service;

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

        assert!(aws.refuses_recommended(line));
        assert!(!facts("self_hosted").refuses_recommended(line));
        let command = aws.replace(line).unwrap().shell_command.unwrap();
        assert!(command.contains("ParameterName=repl-backlog-size,ParameterValue=268435456"), "{command}");

        let larger = aws.replace("CONFIG SET maxmemory 8gb").unwrap();
        assert_eq!(larger.text, aws.service.change_size.text);

        assert!(aws.replace("CONFIG REWRITE").is_none());
        assert!(aws.refuses_recommended("CONFIG REWRITE"));
        assert!(!aws.refuses_recommended("redis-cli -h h -p 1 SLOWLOG GET 10"));
        assert!(aws.refuses_recommended("redis-cli --cluster fix HOST:PORT"));

        let rights = aws.replace("redis-cli -h h -p 1 ACL SETUSER mon '+config|get' +ping").unwrap();
        let rights = rights.shell_command.unwrap();
        assert!(rights.contains("--user-id mon"), "{rights}");
        assert!(rights.ends_with("'+config|get +ping'"), "{rights}");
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
        assert!(repair.starts_with("# AWS repairs"));
        assert!(backup.starts_with("aws memorydb create-snapshot"));

        let refused: Vec<_> = facts("dragonfly").instructions().map(|(action, _)| action).collect();
        assert!(!refused.contains(&"save_data"));
        assert!(refused.contains(&"repair_cluster"));
        assert_eq!(facts("self_hosted").instructions().count(), 0);
    }
}
