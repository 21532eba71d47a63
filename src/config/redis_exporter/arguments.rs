//! Reads one argument of redis_exporter.

use super::flags::{FLAGS, Flag};
use crate::errors::{Suggestion, suggest};

const WANTED: &str = "wanted flags of redis_exporter, such as --redis.addr=redis://10.0.0.1:6379";

/// The long options of `redis-cli` with which people name a server or a login.
const CLI_OPTIONS: [&str; 4] = ["--cluster", "--pass", "--tls", "--user"];

/// What stands between the words of a flag's name.
const SEPARATORS: [char; 2] = ['-', '.'];

pub(super) enum Argument<'a> {
    /// A flag, and its value if that is in the same argument.
    Known(&'static Flag, Option<&'a str>),
    /// A flag of a newer version, or a mistyped one.
    Unknown { name: &'a str, has_value: bool },
}

/// Splits `--name=value`, with one dash or two, as programs in Go read it.
pub(super) fn parse_flag(argument: &str) -> Result<Argument<'_>, String> {
    let named = argument.strip_prefix("--").or_else(|| argument.strip_prefix('-'));
    let named = named.ok_or(WANTED)?;
    let (name, value) = named.split_once('=').map_or((named, None), |(name, value)| (name, Some(value)));

    let first_word = name.split(' ').next().unwrap_or_default();
    let Some(flag) = FLAGS.iter().find(|flag| flag.name == first_word) else {
        // The result would be for another server than the one that an option of `redis-cli`, such as `-p 7000`, names.
        let is_short_option = !argument.starts_with("--") && !name.contains('-') && !has_known_word(name);
        if is_short_option || CLI_OPTIONS.contains(&argument) {
            return Err(WANTED.to_owned());
        }
        return Ok(Argument::Unknown { name: first_word, has_value: first_word != named });
    };
    if first_word != name {
        return Err(format!("found a flag and its value in one argument, wanted --{}=VALUE", flag.name));
    }
    Ok(Argument::Known(flag, value))
}

/// Whether a name begins with the same word as a known flag.
fn has_known_word(name: &str) -> bool {
    FLAGS.iter().any(|flag| flag.name.split(SEPARATORS).next() == name.split(SEPARATORS).next())
}

/// The warning about an unknown flag, which is the argument with this `number`. Its name is repeated only if it consists of words like those
/// of other flags, because a password can begin with a dash, too.
pub(super) fn describe_unknown_flag(name: &str, number: usize) -> String {
    let is_plain =
        name.chars().all(|character| character.is_ascii_lowercase() || SEPARATORS.contains(&character));
    let subject =
        if has_known_word(name) && is_plain { format!("--{name}") } else { format!("argument {number}") };

    match suggest(name, FLAGS.iter().map(|flag| flag.name)) {
        similar @ Suggestion::Similar(_) => {
            format!("{subject} is left out, because it is no known flag: {similar}")
        }
        _ => format!("{subject} is left out, because it is no known flag of redis_exporter."),
    }
}
