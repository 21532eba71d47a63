//! Reads one argument of redis_exporter.

use super::flags::{FLAGS, Flag};
use crate::config::errors::{Suggestion, suggest};

pub(super) enum Argument<'a> {
    /// A flag, and its value if that is in the same argument.
    Known(&'static Flag, Option<&'a str>),
    /// A flag of a newer version, or a mistyped one.
    Unknown { name: &'a str, has_value: bool },
}

/// Splits `--name=value`, with one dash or two, as programs in Go read it.
pub(super) fn parse_flag(argument: &str) -> Result<Argument<'_>, String> {
    let named = argument.strip_prefix("--").or_else(|| argument.strip_prefix('-'));
    let named = named.ok_or("wanted flags of redis_exporter, such as --redis.addr=redis://10.0.0.1:6379")?;
    let (name, value) = named.split_once('=').map_or((named, None), |(name, value)| (name, Some(value)));

    let first_word = name.split(' ').next().unwrap_or_default();
    let Some(flag) = FLAGS.iter().find(|flag| flag.name == first_word) else {
        return Ok(Argument::Unknown { name: first_word, has_value: first_word != named });
    };
    if first_word != name {
        return Err(format!("found a flag and its value in one argument, wanted --{}=VALUE", flag.name));
    }
    Ok(Argument::Known(flag, value))
}

/// The warning about an unknown flag, which is the argument with this `number`. Its name is repeated only if it consists of words like those
/// of other flags, because a password can begin with a dash, too.
pub(super) fn describe_unknown_flag(name: &str, number: usize) -> String {
    const SEPARATORS: [char; 2] = ['-', '.'];

    let has_known_word =
        FLAGS.iter().any(|flag| flag.name.split(SEPARATORS).next() == name.split(SEPARATORS).next());
    let is_plain =
        name.chars().all(|character| character.is_ascii_lowercase() || SEPARATORS.contains(&character));
    let subject = if has_known_word && is_plain { format!("--{name}") } else { format!("argument {number}") };

    match suggest(name, FLAGS.iter().map(|flag| flag.name)) {
        similar @ Suggestion::Similar(_) => {
            format!("{subject} is left out, because it is no known flag: {similar}")
        }
        _ => format!("{subject} is left out, because it is no known flag of redis_exporter."),
    }
}
