//! Adapts printed command lines to how a person starts the programs and logs in.

use std::path::PathBuf;
use std::sync::Arc;

use super::address::Target;
use super::shell_quote::quote_for_shell;

/// The names of the programs that printed commands start.
pub const EXPORTER: &str = "redis-cluster-exporter";
pub const REDIS_CLI: &str = "redis-cli";

/// How a person starts `redis-cli` and the exporter, and logs in. The values come from the key `operator:` of a cluster, and from its
/// seeds and credentials.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Operator {
    /// The ACL user whose password is in `REDISCLI_AUTH`; `None` for the user `default`.
    pub username: Option<String>,
    /// The words that start `redis-cli`, in the commands that people read.
    pub redis_cli: Option<String>,
    /// The words that start the exporter, in the commands that people read.
    pub exporter: Option<String>,
    /// The absolute path of the configuration file that has the cluster, and the name of the cluster in it.
    pub configuration: Option<(PathBuf, Arc<str>)>,
    /// Whether the exporter logs in. A person must then log in, too.
    pub needs_login: bool,
    /// The flags with which the exporter logs in, if its password is in a file.
    pub login_options: String,
    /// Whether the exporter's user name was the only word before the `@` of a seed. Such a word may really be a password.
    pub is_user_doubtful: bool,
    /// The seeds as they were given, before their names are resolved.
    pub seeds: Vec<Target>,
    /// The first seed that is a host name. It still leads to the cluster when all nodes have new addresses.
    pub named_seed: Option<Target>,
}

impl Operator {
    /// The command with which a person starts `program`, which is `redis-cli` or the exporter. If the configured command ends in ` --`,
    /// as with `kubectl exec`, the name of the program is appended.
    pub fn write_call(&self, program: &str) -> String {
        match if program == EXPORTER { &self.exporter } else { &self.redis_cli } {
            Some(words) if words.ends_with(" --") => format!("{words} {program}"),
            Some(words) => words.clone(),
            None => program.to_owned(),
        }
    }

    /// Whether a person starts the exporter with a command such as `kubectl exec`, which does not pass the password variable of their
    /// shell into the container.
    pub fn uses_exec(&self) -> bool {
        self.exporter
            .as_ref()
            .is_some_and(|words| words.split(' ').any(|word| word == "exec") && !words.contains("CLI_AUTH"))
    }

    /// The command that starts the exporter, without the flags that allocate a terminal (`-t`, `--tty`). It is for commands that read
    /// or write dumped keys, which a terminal would damage.
    pub fn write_call_without_terminal(&self) -> String {
        let call = self.write_call(EXPORTER);
        let words = call.split(' ').filter(|word| !["-t", "--tty"].contains(word));
        Vec::from_iter(words.map(|word| if ["-it", "-ti"].contains(&word) { "-i" } else { word })).join(" ")
    }

    /// Adds the configured way to start `redis-cli`, and the `--user` option, to a command line of `redis-cli`. Other lines stay
    /// unchanged.
    pub fn adapt_line(&self, line: &str) -> String {
        match line.split_once(' ') {
            Some((REDIS_CLI, rest)) => {
                let parts = [self.write_call(REDIS_CLI), self.write_user_option(), rest.to_owned()];
                Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join(" ")
            }
            _ => line.to_owned(),
        }
    }

    /// The option `--user NAME`, which both `redis-cli` and the exporter accept; empty for the user `default`.
    pub fn write_user_option(&self) -> String {
        self.username.as_ref().map_or_else(String::new, |name| format!("--user {}", quote_for_shell(name)))
    }

    /// The flags with which the exporter finds the cluster in its configuration file; `None` if no file has it.
    pub fn write_configuration_options(&self) -> Option<String> {
        let (file, name) = self.configuration.as_ref()?;
        let file = file.to_string_lossy();
        Some(format!("--config.file {} --cluster.name {}", quote_for_shell(&file), quote_for_shell(name)))
    }

    /// The sentence that explains how printed commands log in, in Markdown; `None` if the servers need no login.
    pub fn describe_login(&self) -> Option<String> {
        if self.uses_exec() && (self.needs_login || self.username.is_some()) {
            return Some(
                "`repair` asks for the login of an administrator, and `redis-cli` does with `--askpass`."
                    .to_owned(),
            );
        }

        let mut text = match &self.username {
            Some(name) => format!("To log in, put the password of the user `{name}` into `REDISCLI_AUTH`"),
            None if self.needs_login => {
                "To log in, put the password into `REDISCLI_AUTH`, and add `--user NAME` for a \
                                         user other than `default`"
                    .to_owned()
            }
            None => return None,
        };

        // `REDISCLI_AUTH` may not reach a program that is started through a wrapper command.
        if self.redis_cli.is_some() || self.exporter.is_some() {
            text +=
                "; without that variable, `repair` asks for the login, and `redis-cli` does with `--askpass`";
        }
        Some(text + ".")
    }
}
