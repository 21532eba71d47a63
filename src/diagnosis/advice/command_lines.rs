//! Writes the command lines of a step: one program with its arguments, for a person or for a program that follows the JSON.
//!
//! A runbook has only the arguments that depend on the finding. The login, TLS and the configuration are added here.

use super::placeholders::{self, KnownValues, SOCKET};
use super::step::{ShellCommand, is_caution};
use crate::checks::guard_user_placeholder;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{Roles, role};
use rce_cluster::model::operator::{EXPORTER, REDIS_CLI};
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_operations::arguments::Repair;

/// Separates a command line from its shell comment.
const COMMENT: &str = "  # ";

/// The placeholder for a comment that differs between the repetitions of a command.
const REMARK: &str = "REMARK";

/// Who gets the commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// A person can answer a question and interrupt a command, and may need another way to start the programs.
    Person,
    /// A program has no terminal, so its commands get `--yes` and a time limit. Commands that need a decision are left out.
    Program,
}

/// The Redis command that an operation of `repair` is assumed to send, unless its step names another. It stands for any command
/// that changes the cluster.
const CHANGES_CLUSTER: &str = "CLUSTER SETSLOT";

/// The command that writes the settings and the users into the configuration file.
pub(super) const REWRITE: &str = "CONFIG REWRITE";

/// The warning for `CONFIG REWRITE`. It also writes the users of included files into the main file, and a server does not start if two
/// files declare the same user.
const REWRITE_CAUTION: &str = "Caution: with users in an included file, the next start fails";

/// The maximum number of `--seed` addresses that are added to a `repair` command so that it finds the cluster after address changes.
const MAX_SEEDS: usize = 3;

pub(super) struct Command {
    pub(super) shell: ShellCommand,
    /// The Redis command that this command line sends. The name decides whether the users of a managed service can run the line.
    pub(super) sends: Option<String>,
    /// Whether the command is an operation of `repair`.
    pub(super) is_repair: bool,
    /// The parsed operation of `repair`; `None` if the reader must still fill in its slots or a number.
    pub(super) call: Option<Repair>,
}

impl Command {
    /// Whether the command is an operation of `repair`, or has a caution and is not `CONFIG REWRITE`. Such a command is not shown for
    /// pasted text, which may not show the state in which it does harm.
    pub(super) fn is_dangerous(&self) -> bool {
        self.is_repair || (is_caution(&self.shell.comment) && self.sends.as_deref() != Some(REWRITE))
    }
}

pub(super) struct CommandWriter<'a> {
    pub(super) roles: &'a Roles,
    pub(super) view: &'a ClusterView,
    pub(super) reader: Reader,
    /// The Redis command that the operations of `repair` in this step send, with placeholders.
    pub(super) sends: Option<&'a str>,
    pub(super) known: KnownValues<'a>,
}

impl CommandWriter<'_> {
    /// Fills in a command line of a runbook, once for each value of its placeholders. Returns no command if a role has no node.
    pub(super) fn write(&self, template: &str) -> Vec<Command> {
        let (line, comment) = template.split_once(COMMENT).unwrap_or((template, ""));
        let comment = placeholders::fill_in_text(comment, self.roles, self.view).replace('`', "");
        let words = self.remove_options_without_node(line);
        let limit_words = if words.first() == Some(&"timeout") { 2.min(words.len()) } else { 0 };
        let (limit, call) = words.split_at(limit_words);
        let limit = if self.reader == Reader::Program { limit } else { &[] };

        let mut commands = Vec::new();
        for index in 0..placeholders::count_repetitions(&words, self.roles, self.view) {
            let is_repair = matches!(call, [EXPORTER, "repair", ..]);
            let mut repair = None;
            let (call, sends) = match call {
                [EXPORTER, arguments @ ..] if is_repair => {
                    let (line, parsed) = self.write_repair(arguments, index);
                    repair = parsed;
                    let sends = Vec::from_iter(self.sends.unwrap_or(CHANGES_CLUSTER).split(' '));
                    (line, Some(self.fill_in(&sends, index)))
                }
                [EXPORTER, arguments @ ..] => (self.write_exporter(arguments, index), None),
                [REDIS_CLI, arguments @ ..] => self.write_redis_cli(arguments, index),
                _ => (self.fill_in(call, index), None),
            };

            let line = join([self.fill_in(limit, index), guard_user_placeholder(&call)]);
            let comment = match sends.as_deref() {
                Some(REWRITE) if index == 0 => {
                    [REWRITE_CAUTION, &comment].join("; ").trim_end_matches("; ").to_owned()
                }
                _ if template.ends_with(REMARK) => self.fill_in(&[REMARK], index),
                _ => comment.clone(),
            };
            commands.push(Command { shell: ShellCommand { line, comment }, sends, is_repair, call: repair });
        }

        self.join_calls(commands)
    }

    /// Merges `repair` commands into one command with `--each`, if they differ only in their nodes and files and have the same comment.
    fn join_calls(&self, commands: Vec<Command>) -> Vec<Command> {
        let mut batches: Vec<(Command, Vec<Repair>)> = Vec::new();
        for command in commands {
            let batch = batches.iter_mut().find(|(first, _)| {
                let calls = first.call.as_ref().zip(command.call.as_ref());
                first.shell.comment == command.shell.comment
                    && calls.is_some_and(|(first, call)| first.can_join(call))
            });
            let call = command.call.clone();
            match batch {
                Some((_, calls)) => calls.extend(call),
                None => batches.push((command, Vec::from_iter(call))),
            }
        }

        for (command, calls) in batches.iter_mut().filter(|(_, calls)| calls.len() > 1) {
            let Some(call) = Repair::join(calls) else { continue };
            command.shell.line = self.complete_repair(call.to_command_line(), true);
            command.call = Some(call);
        }

        batches.into_iter().map(|(command, _)| command).collect()
    }

    /// Splits a line into words, without each option such as `--replaces OLD_ADDRESS` whose role has no node.
    fn remove_options_without_node<'t>(&self, line: &'t str) -> Vec<&'t str> {
        let mut words: Vec<&str> = Vec::new();
        for word in line.split(' ') {
            let is_option = words.last().is_some_and(|last| last.starts_with("--"));
            if is_option && word.ends_with("_ADDRESS") && placeholders::has_no_node(word, self.roles) {
                words.pop();
            } else {
                words.push(word);
            }
        }
        words
    }

    fn fill_in(&self, words: &[&str], index: usize) -> String {
        join(words.iter().map(|word| self.known.fill_in_word(word, index, self.roles, self.view)))
    }

    fn start(&self, program: &'static str) -> String {
        match self.reader {
            Reader::Person => self.view.operator.write_call(program),
            Reader::Program => program.to_owned(),
        }
    }

    fn write_redis_cli(&self, arguments: &[&str], index: usize) -> (String, Option<String>) {
        let mut command = arguments;
        loop {
            command = match command {
                ["-h" | "-p" | "-n", _, rest @ ..] | ["-e" | "-c" | "--insecure", rest @ ..] => rest,
                _ => break,
            };
        }

        let connection = self.fill_in(&arguments[..arguments.len() - command.len()], index);
        let command = self.fill_in(command, index);
        let (connection, tls) = match connection.strip_prefix(&format!("-h {SOCKET}")) {
            Some(path) => (format!("-s {}", path.replace(&format!(" -p {SOCKET}"), "")), String::new()),
            None => (connection, self.view.redis_cli_options()),
        };

        let user = self.view.operator.write_user_option();
        let line = join([self.start(REDIS_CLI) + &tls, user, connection, command.clone()]);
        (line, Some(command))
    }

    /// Writes a read-only command of the exporter, such as `check`. A final `SEED` is replaced by the options for the configuration, or
    /// else by a seed address with the flags for login and TLS.
    fn write_exporter(&self, arguments: &[&str], index: usize) -> String {
        let (arguments, flag) = match arguments {
            [before @ .., flag @ "--seed", role::SEED] => (before, *flag),
            [before @ .., role::SEED] => (before, ""),
            _ => return join([self.start(EXPORTER), self.fill_in(arguments, index)]),
        };

        let cluster = self.view.operator.write_configuration_options();
        let login = self.view.operator.login_options.clone();
        let cluster =
            cluster.unwrap_or_else(|| join([flag.to_owned(), self.write_seed(), login]) + self.tls_flags());
        join([self.start(EXPORTER), self.fill_in(arguments, index), cluster])
    }

    /// Fills in the arguments of a `repair` command and parses them. Returns the command line, and the parsed call if it is valid.
    fn write_repair(&self, arguments: &[&str], index: usize) -> (String, Option<Repair>) {
        let (filled, needs_cluster) = self.fill_in_repair(arguments, index);
        let call = Repair::from_command_line(&filled);
        (self.complete_repair(call.as_ref().map_or(filled, Repair::to_command_line), needs_cluster), call)
    }

    /// Adds the name of the program to the arguments of `repair`, the flags for access to the cluster, and `--yes` for a program.
    fn complete_repair(&self, arguments: String, needs_cluster: bool) -> String {
        join([
            self.start(EXPORTER),
            arguments,
            if needs_cluster { self.write_access() } else { String::new() },
            if self.reader == Reader::Program { "--yes".to_owned() } else { String::new() },
        ])
    }

    /// Fills in the nodes in the arguments of `repair`, and adds a seed if none of these nodes replies. Also returns whether the
    /// operation needs a cluster.
    fn fill_in_repair(&self, arguments: &[&str], index: usize) -> (String, bool) {
        let mut words = Vec::new();
        let mut has_entry = false;
        for (position, word) in arguments.iter().enumerate() {
            let Some(nodes) = self.find_arguments(word, index) else {
                words.push(self.fill_in(&[word], index));
                continue;
            };
            has_entry |= nodes.iter().any(|(_, replies)| *replies);
            // An option is repeated for each node of a list.
            let option = arguments[..position].last().filter(|last| last.starts_with("--"));
            let separator = option.map_or(" ".to_owned(), |option| format!(" {option} "));
            words.push(Vec::from_iter(nodes.into_iter().map(|(name, _)| name)).join(&separator));
        }

        // A pod that has not joined the cluster can be found only through the Kubernetes Service, so that is added as a seed.
        if arguments.contains(&role::POD) {
            words.push(self.write_lasting_seeds());
        }

        let needs_cluster = arguments.get(1) != Some(&"cut-aof");
        if needs_cluster && !has_entry {
            words.push(format!("--seed {}", self.write_seed()));
        }
        (join(words), needs_cluster)
    }

    /// Writes the flags that `repair` needs to connect: `--user`, and either the options for the configuration or those for TLS.
    fn write_access(&self) -> String {
        let configuration = self.view.operator.write_configuration_options();
        let cluster = configuration.unwrap_or_else(|| self.tls_flags().trim_start().to_owned());
        join([self.view.operator.write_user_option(), cluster])
    }

    /// Writes `--seed` flags that still lead to the cluster after nodes have got new addresses: a DNS name if one is known, or else several
    /// replying nodes. Returns nothing if the configuration file provides the seeds.
    fn write_lasting_seeds(&self) -> String {
        let view = self.view;
        if view.operator.configuration.is_some() {
            return String::new();
        }

        let replying = view.members.iter().filter(|member| member.is_up());
        let service = replying.clone().find_map(|member| {
            Some(Target::Tcp(Address::new(view.pod_of(member)?.service, member.current_address()?.port)))
        });
        let seeds = match view.operator.named_seed.clone().or(service) {
            Some(name) => vec![name],
            None => replying.filter_map(Member::replies_at).take(MAX_SEEDS).cloned().collect(),
        };
        join(seeds.iter().map(|seed| format!("--seed {}", self.write_address(seed))))
    }

    /// Resolves a placeholder such as `REPLICA_ADDRESS` or `REPLICA_LIST` into node arguments of `repair`, each with whether the node
    /// replies. Returns `None` for other words. `REPLICA_NAME` gives the id of a node that is down, because that node can return at another
    /// address.
    fn find_arguments(&self, word: &str, index: usize) -> Option<Vec<(String, bool)>> {
        let list = word.strip_suffix("_LIST");
        let awaited = word.strip_suffix("_NAME");
        let role =
            if word == "ADDRESS" { role::NODE } else { list.or(awaited).or(word.strip_suffix("_ADDRESS"))? };

        let servers = self.roles.servers(role).iter();
        let mut nodes = Vec::from_iter(servers.map(|target| (self.write_address(target), true)));
        let members = match list {
            Some(_) => placeholders::find_nodes(role, self.roles, self.view),
            None => Vec::from_iter(self.known.find_node(role, index, self.roles, self.view)),
        };
        for member in members {
            let name = if awaited.is_some() && !member.is_up() {
                format!("{:.8}", member.id.to_string())
            } else {
                self.write_node(member)
            };
            nodes.push((name, member.is_up()));
        }

        if list.is_none() {
            nodes = Vec::from_iter(nodes.get(index).or(nodes.last()).cloned());
        }
        (!nodes.is_empty()).then_some(nodes)
    }

    /// Writes a node as an argument: its address, or its id if the node has no address or another server has that address.
    fn write_node(&self, member: &Member) -> String {
        if let Some(target) = member.replies_at()
            && (member.is_up() || (member.owns_label && member.has_its_address()))
        {
            return self.write_address(target);
        }
        member.id.to_string()
    }

    fn write_address(&self, target: &Target) -> String {
        let scheme =
            if self.view.facts.uses_tls && matches!(target, Target::Tcp(_)) { "rediss://" } else { "" };
        quote_for_shell(&format!("{scheme}{target}")).into_owned()
    }

    /// Writes the seed through which the exporter finds the cluster. The seed is the node of the finding, if that node replies.
    fn write_seed(&self) -> String {
        let own =
            placeholders::find_nodes(role::NODE, self.roles, self.view).into_iter().find(|node| node.is_up());
        let seed = own.or(self.view.any_replying_member()).and_then(Member::replies_at);
        seed.map_or_else(|| role::SEED.to_owned(), |target| self.write_address(target))
    }

    fn tls_flags(&self) -> &str {
        if self.view.facts.uses_tls { &self.view.tls_options.exporter } else { "" }
    }
}

/// Writes a call of `repair` for a plan. The nodes may have new addresses when the call runs, so `arguments` must not rely on their
/// addresses.
pub fn write_planned_repair(view: &ClusterView, reader: Reader, arguments: &str) -> String {
    let writer =
        CommandWriter { roles: &Roles::default(), view, reader, sends: None, known: KnownValues::default() };
    let consent = if reader == Reader::Program { "--yes" } else { "" };
    let call = format!("{} repair {arguments}", writer.start(EXPORTER));
    join([call, writer.write_lasting_seeds(), writer.write_access(), consent.to_owned()])
}

fn join(words: impl IntoIterator<Item = String>) -> String {
    Vec::from_iter(words.into_iter().filter(|word| !word.is_empty())).join(" ")
}
