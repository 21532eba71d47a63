//! Revises the errors of the command line parser: hides the arguments that may be a password, and names our flag for one of `redis-cli`.

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, CommandFactory, Error};

use super::Cli;

/// Words in the flags of redis-cli, redis_exporter and other programs, apart from those in our own flags.
const OTHER_WORDS: &str = "a addr all auth bind ca cacert cafile check color colour conf connection daemon db debug dir dry env force h \
                           host hostname include interface ip json keys list log metrics mode namespace no nodes only output p pass path \
                           port quiet redis run seeds server servers silent socket target telemetry text timeout uri url valkey verbose \
                           yaml yes";

const ADDRESS_TIP: &str = "give the address without a flag, as in 10.0.0.1:6379";

/// Flags of `redis-cli`, each with what to write instead.
const REDIS_CLI_FLAGS: [(&[&str], &str); 13] = [
    (&["--tls"], "for TLS, write the address as rediss://HOST:PORT, or give --cluster.tls.ca-file"),
    (&["--cacert"], "use --cluster.tls.ca-file"),
    (&["--cert"], "use --cluster.tls.cert-file"),
    (&["--key"], "use --cluster.tls.key-file"),
    (&["--sni"], "use --cluster.tls.server-name"),
    (&["--insecure"], "use --cluster.tls.insecure-skip-verify"),
    (&["--user"], "use --cluster.username"),
    (&["-a", "--pass", "--askpass"], "write the password into a file, and give --cluster.password-file"),
    (&["-p", "-u"], ADDRESS_TIP),
    (&["-s"], "give the socket without a flag, as in unix:///run/redis.sock"),
    (&["-c", "-n"], "leave it out: the commands work on the whole cluster"),
    (&["--cluster"], "leave it out, as in: redis-cluster-exporter check 10.0.0.1:6379"),
    (&["--json"], "check, ok-to-stop and plan print JSON with --format json"),
];

/// Replaces words of the command line in an error by `…`, because any of them may be a password. It keeps the name of an unknown flag
/// if that is certainly a name. A flag of `redis-cli` gets a tip. The help or the version becomes an error if more was asked for.
pub fn revise_usage_error(mut error: Error, arguments: &[String]) -> Error {
    if let Some(message) = explain_ignored_arguments(error.kind(), arguments) {
        return Error::raw(ErrorKind::UnknownArgument, message);
    }

    for kind in [ContextKind::InvalidValue, ContextKind::InvalidSubcommand] {
        if matches!(error.get(kind), Some(ContextValue::String(text)) if !text.is_empty()) {
            error.insert(kind, ContextValue::String("…".to_owned()));
        }
    }

    if error.kind() == ErrorKind::UnknownArgument
        && let Some(ContextValue::String(unknown)) = error.get(ContextKind::InvalidArg)
    {
        let number = find_position(unknown, arguments);
        let name = number.and_then(|number| find_flag_name(&arguments[number]));
        error.insert(ContextKind::InvalidArg, ContextValue::String(name.unwrap_or("…").to_owned()));
        // The suggestion of clap would repeat the argument.
        error.remove(ContextKind::Suggested);
        if let Some(tip) = name.and_then(find_tip) {
            error.remove(ContextKind::SuggestedArg);
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        }
        if let (Some(number), None) = (number, name) {
            let tip = format!("this is argument {number}; it is not shown, because it may be a password");
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        }
    }
    error
}

/// Explains the mistake if anything follows `-h` or `-V`. The parser stops at these flags, and the exit code would be 0. So a script would
/// take `ok-to-stop -h HOST -p PORT` for a yes.
fn explain_ignored_arguments(kind: ErrorKind, arguments: &[String]) -> Option<String> {
    let (letter, tip) = match kind {
        ErrorKind::DisplayHelp => ('h', format!("-h prints the help, and takes no host: {ADDRESS_TIP}")),
        ErrorKind::DisplayVersion => ('V', "-V prints the version, and runs no command".to_owned()),
        _ => return None,
    };

    // Programs that are written in Go have long flags with one dash.
    let is_short =
        |argument: &str| argument.starts_with('-') && !argument.starts_with("--") && argument != "-help";
    let position = arguments.iter().position(|argument| is_short(argument) && argument.contains(letter))?;
    let (_, attached) = arguments[position].split_once(letter)?;
    let is_last = attached.is_empty() && position + 1 == arguments.len();
    (!is_last).then(|| format!("unexpected arguments after '-{letter}'\n\n  tip: {tip}\n"))
}

/// Returns what to write in place of a flag of `redis-cli`.
fn find_tip(flag: &str) -> Option<&'static str> {
    REDIS_CLI_FLAGS.iter().find(|(flags, _)| flags.contains(&flag)).map(|(_, tip)| *tip)
}

/// Finds the position of an unknown argument. clap reports such a flag without its value, and only the first letter after a single dash.
fn find_position(unknown: &str, arguments: &[String]) -> Option<usize> {
    let numbered = || arguments.iter().enumerate().skip(1);
    let whole = numbered().find(|(_, argument)| argument.split('=').next() == Some(unknown));
    whole.or_else(|| numbered().find(|(_, argument)| argument.starts_with(unknown))).map(|(number, _)| number)
}

/// Returns the name of a flag without its value, if that name is safe to print: a single letter, close to one of our flags, or made of
/// words that flags commonly have. Anything else may be a password.
fn find_flag_name(argument: &str) -> Option<&str> {
    const SEPARATORS: [char; 3] = ['-', '.', '_'];
    let flag = argument.split('=').next()?;
    let name = flag.strip_prefix('-')?.trim_start_matches('-').to_ascii_lowercase();
    if !name.chars().all(|c| c.is_ascii_lowercase() || SEPARATORS.contains(&c)) || name.len() > 60 {
        return None;
    }

    let mut flags = vec!["help".to_owned(), "version".to_owned()];
    list_flags(&Cli::command(), &mut flags);
    let words = flags.iter().flat_map(|flag| flag.split(SEPARATORS)).chain(OTHER_WORDS.split(' '));
    // A name is near with one mistake in a short word, or two in a long word.
    let is_near = |typed: &str, known: &str| strsim::osa_distance(typed, known) <= (known.len() / 4).min(2);
    let is_name = name.len() == 1
        || find_tip(flag).is_some()
        || flags.iter().any(|known| is_near(&name.replace(SEPARATORS, ""), &known.replace(SEPARATORS, "")))
        || name.split(SEPARATORS).all(|typed| words.clone().any(|known| is_near(typed, known)));
    is_name.then_some(flag)
}

fn list_flags(command: &Command, flags: &mut Vec<String>) {
    flags.extend(command.get_arguments().filter_map(|flag| flag.get_long().map(str::to_owned)));
    for subcommand in command.get_subcommands() {
        list_flags(subcommand, flags);
    }
}
