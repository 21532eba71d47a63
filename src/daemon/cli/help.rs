//! Arranges the help of the commands: which general flags it shows, and how it groups the operations of `repair`.

use clap::{Arg, Command};

/// The widest line of a help text.
pub(super) const MAX_WIDTH: usize = 120;

const COMMAND_FOOTER: &str =
    "All general flags, such as --config.file and --log.level: redis-cluster-exporter --help";

/// The commands that query nodes with the login of the exporter.
const QUERYING_COMMANDS: [&str; 4] = ["check", "ok-to-stop", "plan", "capture"];

/// The operations of `repair` that people also run without the steps of a finding.
const COMMON_OPERATIONS: [&str; 7] = ["promote", "meet", "forget", "close-slots", "set", "save", "restore"];

/// Arranges the help of all commands of `program`. Only the help of `serve` keeps all general flags.
pub(super) fn arrange_help(program: Command) -> Command {
    let general = Vec::from_iter(program.get_arguments().filter(|flag| flag.is_global_set()).cloned());
    let hidden = Vec::from_iter(general.iter().map(|flag| flag.clone().hide(true)));
    let with_connection = Vec::from_iter(general.into_iter().map(show_if_for_connection));

    program.mut_subcommands(|command| match command.get_name() {
        "serve" => command,
        "repair" => group_operations(add_general_flags(command, &hidden)),
        name if QUERYING_COMMANDS.contains(&name) => add_general_flags(command, &with_connection),
        _ => add_general_flags(command, &hidden),
    })
}

/// Gives a general flag its own section if it chooses the cluster, the login or TLS. Hides any other flag.
fn show_if_for_connection(flag: Arg) -> Arg {
    let name = flag.get_long().unwrap_or_default();
    if name == "config.file" || name.starts_with("cluster.") {
        flag.help_heading("Cluster, login and TLS")
    } else {
        flag.hide(true)
    }
}

/// Adds the general flags to a command and to those below it. A hidden flag is still accepted.
fn add_general_flags(command: Command, flags: &[Arg]) -> Command {
    command.args(flags).after_help(COMMAND_FOOTER).mut_subcommands(|below| add_general_flags(below, flags))
}

/// Lists the common operations of `repair` first, and the others below a heading of their own. clap has only one list of subcommands.
fn group_operations(repair: Command) -> Command {
    let common = COMMON_OPERATIONS.iter().filter_map(|name| repair.find_subcommand(name));
    let rare =
        repair.get_subcommands().filter(|operation| !COMMON_OPERATIONS.contains(&operation.get_name()));
    let style = *repair.get_styles().get_header();

    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n\
         {style}Common operations:{style:#}\n{}\n\
         {style}Rare operations:{style:#}\n{}\n\
         {style}Options:{style:#}\n{{options}}{{after-help}}",
        format_list(common),
        format_list(rare),
    );
    repair.help_template(template)
}

/// Formats commands as clap lists them, in the given order.
fn format_list<'a>(commands: impl Iterator<Item = &'a Command>) -> String {
    let ordered = commands.enumerate().map(|(position, command)| command.clone().display_order(position));
    let list = Command::new("list").subcommands(ordered).disable_help_subcommand(true);
    list.max_term_width(MAX_WIDTH).help_template("{subcommands}").render_help().ansi().to_string()
}
