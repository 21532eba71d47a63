//! Converts a call of `repair` into a shell command line, and parses such a line.

use std::cell::RefCell;
use std::path::Path;

use clap::{Args, Command, FromArgMatches};

use super::{Operation, Repair};
use rce_cluster::model::shell_quote::quote_for_shell;

thread_local! {
    /// The cached clap definition of `repair`. Building the definition takes far longer than parsing a call.
    static DEFINITION: RefCell<Command> = RefCell::new(Repair::augment_args(Command::new("repair")));
}

impl Repair {
    /// Reads a line that begins with `repair`; `None` if it is no valid call.
    pub fn from_command_line(line: &str) -> Option<Self> {
        let words = shlex::split(line)?;
        let matches = DEFINITION.with_borrow_mut(|definition| definition.try_get_matches_from_mut(words));
        Self::from_arg_matches(&matches.ok()?).ok()
    }

    /// Writes the call as a command line: the word `repair`, the operation with its arguments, and the seeds.
    pub fn to_command_line(&self) -> String {
        let mut line = Line(vec!["repair".to_owned()]);
        self.operation.write(&mut line);
        if self.each {
            line.0.insert(2, "--each".to_owned());
        }
        line.add_option("--seed", &self.seeds);
        line.0.join(" ")
    }
}

impl Operation {
    fn write(&self, line: &mut Line) {
        let show = |path: &Path| path.to_string_lossy().into_owned();
        match self {
            Self::Save(it) => line
                .add("save", [&it.node])
                .add_values(it.file.as_deref().map(show))
                .add_flag("--aof", it.aof),
            Self::Restore(it) => {
                line.add("restore", [&it.source, &it.seed]).add_flag("--if-lost", it.if_lost)
            }
            Self::Saved(it) => {
                line.add("saved", it.file.as_deref().map(show)).add_flag("--remove", it.remove)
            }
            Self::Hold(it) => line.add("hold", [&it.node]),
            Self::Release(it) => line.add("release", [&it.node]).add_flag("--discard-keys", it.discard_keys),
            Self::Rejoin(it) => line
                .add("rejoin", [&it.node])
                .add_option("--primary", &it.primary)
                .add_option("--file", it.file.as_deref().map(show))
                .add_flag("--no-restore", it.no_restore),
            Self::MoveOrphans(it) => line.add("move-orphans", [&it.node]),
            Self::CutAof(it) => {
                line.add("cut-aof", [show(&it.file)]).add_option("--flushes", [it.flushes.to_string()])
            }
            Self::Promote(it) => line
                .add("promote", [&it.node])
                .add_option("--replaces", &it.replaces)
                .add_plain(it.to_request(None).to_flags()),
            Self::Assign(it) => line
                .add_plain(["assign".to_owned(), it.slots.to_argument()])
                .add_option("--to", &it.to)
                .add_option("--from", &it.from)
                .add_flag("--owner-is-gone", it.owner_is_gone),
            Self::CloseSlots(it) => line.add("close-slots", [&it.owner]).add_values(&it.target),
            Self::Set(it) => line.add("set", [&it.name, &it.value]).add_values(&it.nodes),
            Self::Forget(it) => line.add("forget", &it.nodes).add_option("--on", &it.on),
            Self::Meet(it) => {
                line.add("meet", [&it.guide]).add_values(&it.nodes).add_flag("--as-replica", it.as_replica)
            }
            Self::Resync(it) => line.add("resync", [&it.node]),
            Self::CopyFunctions(it) => line
                .add("copy-functions", [&it.source])
                .add_values(&it.nodes)
                .add_flag("--replace", it.replace),
            Self::Wait(it) => line.add("wait", [&it.node]).add_option("--old-process", &it.old_process),
        };
    }
}

/// Quotes a value for the shell. A comma-separated list of plain words stays unquoted.
fn quote_list(value: &str) -> String {
    let is_plain = value.split(',').all(|part| quote_for_shell(part) == part);
    if is_plain { value.to_owned() } else { quote_for_shell(value).into_owned() }
}

/// The words of a command line, already quoted for the shell.
struct Line(Vec<String>);

impl Line {
    /// Adds words that need no quotes.
    fn add_plain(&mut self, words: impl IntoIterator<Item = String>) -> &mut Self {
        self.0.extend(words);
        self
    }

    fn add_values(&mut self, values: impl IntoIterator<Item: AsRef<str>>) -> &mut Self {
        self.add_plain(values.into_iter().map(|value| quote_list(value.as_ref())))
    }

    fn add(&mut self, name: &str, values: impl IntoIterator<Item: AsRef<str>>) -> &mut Self {
        self.add_flag(name, true).add_values(values)
    }

    fn add_flag(&mut self, name: &str, is_set: bool) -> &mut Self {
        self.add_plain(is_set.then(|| name.to_owned()))
    }

    /// Repeats an option for each value.
    fn add_option(&mut self, name: &str, values: impl IntoIterator<Item: AsRef<str>>) -> &mut Self {
        for value in values {
            self.add(name, [value]);
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_argument_of_every_operation_is_printed() {
        let lines = [
            "save a:1 'my keys'",
            "save a:1 --aof",
            "restore keys.resp '[::1]:6379' --if-lost --seed b:1 --seed c:1",
            "saved keys.resp --remove",
            "hold a:1",
            "release a:1 --discard-keys",
            "rejoin a:1 --primary b:1 --file keys.resp --no-restore",
            "move-orphans a:1",
            "cut-aof dir --flushes 2",
            "promote a:1 --replaces b:1 --primary-is-gone --without-election --primary-is-emptied --primary-is-blocked --min-keys 0",
            "assign 0-5,7 --to a:1 --from b:1 --owner-is-gone",
            "close-slots a:1 b:1",
            "set save '' a:1 b:1",
            "forget a:1 b:1 --on c:1 --on d:1",
            "meet a:1 b:1 c:1 --as-replica",
            "resync a:1",
            "copy-functions a:1 b:1 --replace",
            "wait a:1 --old-process 0f",
        ]
        .map(|line| format!("repair {line}"));

        for line in &lines {
            let printed = Repair::from_command_line(line).map(|call| call.to_command_line());
            assert_eq!(printed.as_ref(), Some(line));
        }

        for operation in Repair::augment_args(Command::new("repair")).get_subcommands() {
            let prefix = format!("repair {} ", operation.get_name());
            let own = lines.iter().filter(|line| line.starts_with(&prefix));
            let words = Vec::from_iter(own.flat_map(|line| line.split(' ')));
            let flags = operation.get_arguments().filter_map(|flag| Some(format!("--{}", flag.get_long()?)));

            for word in flags.chain([operation.get_name().to_owned()]) {
                assert!(words.contains(&&*word), "{word} is not tested");
            }
        }
    }
}
