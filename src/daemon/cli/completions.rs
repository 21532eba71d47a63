//! The scripts with which shells complete commands and flags.

use clap::{Command, CommandFactory};
use clap_complete::Shell;

use super::{Cli, PROGRAM};

/// A shell for which there is a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
#[allow(missing_docs, reason = "clap would print them as help")]
pub enum CompletedShell {
    Bash,
    Zsh,
    Fish,
}

/// Returns the script for a shell.
pub fn write_completions(shell: CompletedShell) -> String {
    let generator = match shell {
        CompletedShell::Bash => Shell::Bash,
        CompletedShell::Zsh => Shell::Zsh,
        CompletedShell::Fish => Shell::Fish,
    };

    // The script leaves out the seeds of the default command. Otherwise zsh would take the first word for a seed, and never for a
    // command.
    let program = Cli::command();
    let mut command = Command::new(PROGRAM)
        .version(env!("CARGO_PKG_VERSION"))
        .args(program.get_arguments().filter(|argument| !argument.is_positional()).cloned())
        .subcommands(program.get_subcommands().cloned());

    let mut script = Vec::new();
    clap_complete::generate(generator, &mut command, PROGRAM, &mut script);
    let script = String::from_utf8_lossy(&script);
    match shell {
        // clap_complete 4.6 encodes the dashes in the program name in two different ways, so its script would complete no flags of
        // subcommands.
        CompletedShell::Bash => {
            script.replace(&PROGRAM.replace('-', "__subcmd__"), &PROGRAM.replace('-', "__"))
        }
        CompletedShell::Zsh => script.into_owned(),
        // The script finds the subcommand with `argparse`, which refuses flags with dots, so the dots are replaced by dashes.
        CompletedShell::Fish => script
            .replace("(commandline -opc)", "(commandline -opc | string replace -a . -)")
            .replace("_global_optspecs)", "_global_optspecs | string replace -a . -)"),
    }
}
