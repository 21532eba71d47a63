//! Writes shell commands that save keys through standard output to the person's own machine. They are suggested when a run cannot write
//! its file.

use std::path::Path;

use super::Session;
use crate::access::PASSWORD_FILE;
use rce_cluster::model::operator::EXPORTER;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_operations::arguments::{Operation, Repair, Restore, Save};

impl Session {
    /// The lines that save a node to standard output in place of `path`, and that restore its keys from there.
    pub(crate) fn write_streams(&self, node: &str, path: &Path) -> [String; 2] {
        let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy();
        let file = quote_for_shell(&name);
        let seed = self.view.any_replying_member().and_then(|member| self.write_address(member));
        let save = Operation::Save(Save { node: node.to_owned(), file: Some("-".into()), aof: false });
        let restore = Operation::Restore(Restore {
            source: "-".to_owned(),
            seed: seed.unwrap_or_else(|| node.to_owned()),
            if_lost: false,
        });
        let save = self.write_without_terminal(save);
        let restore = self.write_without_terminal(restore);

        match self.access.write_login_by_input() {
            Some(login) => [
                format!("  $ printf '%s\\n' \"$PASSWORD\" | {save} {login} > {file}"),
                format!("  $ printf '%s\\n' \"$PASSWORD\" | cat - {file} | {restore} {login}"),
            ],
            None => [format!("  $ {save} > {file}"), format!("  $ {restore} < {file}")],
        }
    }

    /// Returns the sentence that asks the person to set `PASSWORD` for the lines of `write_streams`; empty if they need no password.
    pub(crate) fn describe_stream_login(&self) -> &'static str {
        if self.access.write_login_by_input().is_some() {
            " Set PASSWORD in your shell first, with `read -rs PASSWORD`."
        } else {
            ""
        }
    }

    fn write_without_terminal(&self, operation: Operation) -> String {
        let operator = &self.access.cluster().operator;
        let start =
            if operator.uses_exec() { operator.write_call_without_terminal() } else { EXPORTER.to_owned() };
        let mut words = vec![start, Repair { operation, ..self.command.clone() }.to_command_line()];

        let has_other_login = self.access.write_login_by_input().is_some();
        for flag in self.access_flags.iter().filter(|flag| *flag != "--yes") {
            let is_login =
                [PASSWORD_FILE, "--cluster.username", "--user"].iter().any(|name| flag.starts_with(name));
            if !is_login || !has_other_login {
                words.push(flag.clone());
            }
        }
        words.join(" ") + " --yes"
    }
}
