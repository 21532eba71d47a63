//! Reads configuration values: durations, sizes, numbers, text. All of them may arrive as text, because environment
//! variables and flags are text. The functions are for `#[serde(deserialize_with = "…")]`; most serve required and
//! optional keys alike. Their errors say what was found and what was wanted.

use std::time::Duration;

use config::{Value, ValueKind};
use serde::de::{Deserialize, Deserializer, Error, Unexpected};

use super::error_codes::is_server_error_code;
use super::severity::Severity;
use super::text_encoding::trim_pasted;

/// Units of durations in milliseconds, the longest first.
const DURATION_UNITS: [(&str, u64); 7] = [
    ("y", 365 * 86_400_000),
    ("w", 7 * 86_400_000),
    ("d", 86_400_000),
    ("h", 3_600_000),
    ("m", 60_000),
    ("s", 1_000),
    ("ms", 1),
];

const BYTE_UNITS: [(&str, u64); 10] = [
    ("", 1),
    ("B", 1),
    ("kB", 1_000),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
    ("TB", 1_000_000_000_000),
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
    ("TiB", 1 << 40),
];

/// The error message that [`parsed`] uses for an invalid duration.
pub const NO_DURATION: &str = "not a duration: wanted numbers with units, such as 500ms, 5s or 1m30s";

/// Parses a duration as Prometheus writes it: `5s`, `1m30s`, `500ms`; each unit at most once, the longest first.
pub fn parse_duration(text: &str) -> Option<Duration> {
    let mut rest = text;
    let mut millis = 0_u64;
    let mut units = DURATION_UNITS.iter();
    while !rest.is_empty() {
        let (number, tail) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
        let (unit, tail) = tail.split_at(tail.find(|c: char| c.is_ascii_digit()).unwrap_or(tail.len()));
        let (_, scale) = units.find(|row| row.0 == unit)?;
        millis = millis.checked_add(u64::from(number.parse::<u32>().ok()?).checked_mul(*scale)?)?;
        rest = tail;
    }
    (!text.is_empty()).then_some(Duration::from_millis(millis))
}

/// Parses a size: `1000`, `10MB` (powers of 1000), `512MiB` (powers of 1024). The case of the unit does not matter.
fn parse_bytes(text: &str) -> Option<u64> {
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(end);
    let (_, scale) = BYTE_UNITS.iter().find(|row| row.0.eq_ignore_ascii_case(unit.trim_start()))?;
    if let Ok(whole) = number.parse::<u64>() {
        return whole.checked_mul(*scale);
    }
    let bytes = number.parse::<f64>().ok()? * *scale as f64;
    (bytes < u64::MAX as f64).then_some(bytes as u64)
}

/// Parses a finite number of at least zero.
pub fn parse_number(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| number.is_finite() && *number >= 0.0)
}

fn parse_seconds(text: &str) -> Option<f64> {
    parse_number(text).or_else(|| Some(parse_duration(text)?.as_secs_f64()))
}

/// Parses a whole number, or the ordinal at the end of a pod's name: both `3` and `exporter-3` give 3.
fn parse_ordinal(text: &str) -> Option<u32> {
    let number =
        text.rsplit_once('-').map_or(Some(text), |(name, number)| (!name.is_empty()).then_some(number))?;
    number.bytes().all(|byte| byte.is_ascii_digit()).then(|| number.parse().ok())?
}

/// Deserialises a single value as text. If the value was no text, it also returns words for its type, such as `a number`.
fn scalar<'de, D: Deserializer<'de>>(from: D) -> Result<(String, Option<&'static str>), D::Error> {
    let value = Value::deserialize(from)?;
    let kind = match value.kind {
        ValueKind::String(text) => return Ok((text, None)),
        ValueKind::Nil => return Err(D::Error::invalid_type(Unexpected::Unit, &"one value")),
        ValueKind::Table(_) => return Err(D::Error::invalid_type(Unexpected::Map, &"one value")),
        ValueKind::Array(_) => return Err(D::Error::invalid_type(Unexpected::Seq, &"one value")),
        ValueKind::Boolean(_) => "true or false",
        _ => "a number",
    };
    Ok((value.to_string(), Some(kind)))
}

/// Deserialises a single value by parsing its text. `wanted` completes the error message "VALUE is …".
///
/// # Errors
/// `parse` returns `None`, or its result does not fit into `T`.
pub fn parsed<'de, D: Deserializer<'de>, P, T: TryFrom<P>>(
    from: D,
    parse: impl Fn(&str) -> Option<P>,
    wanted: &str,
) -> Result<T, D::Error> {
    let (text, _) = scalar(from)?;
    let parsed = parse(trim_pasted(&text)).and_then(|value| T::try_from(value).ok());
    parsed.ok_or_else(|| D::Error::custom(format!("{} is {wanted}", quote_value(&text))))
}

/// Quotes a value for an error message if it is a short word, and otherwise returns "the value". Longer text is hidden because a wrong
/// colon or line break can make a value include the next key, which may be a password.
pub fn quote_value(text: &str) -> String {
    let is_word = text.len() <= 40 && text.chars().all(|c| c.is_alphanumeric() || "._+-%".contains(c));
    if is_word { format!("{text:?}") } else { "the value".to_owned() }
}

/// A duration such as `1m30s`.
///
/// # Errors
/// The value is not a duration.
pub fn duration<'de, D: Deserializer<'de>, T: From<Duration>>(from: D) -> Result<T, D::Error> {
    parsed(from, parse_duration, NO_DURATION)
}

/// A number of bytes, such as `10MB`.
///
/// # Errors
/// The value is not a size, or does not fit 64 bits.
pub fn bytes<'de, D: Deserializer<'de>, T: From<u64>>(from: D) -> Result<T, D::Error> {
    let wanted = "not a number of bytes: wanted a number, or one with a unit, such as 10MB or 512MiB";
    parsed(from, parse_bytes, wanted)
}

/// A number of seconds, written as a number or a duration.
///
/// # Errors
/// The value is neither a number nor a duration.
pub fn seconds<'de, D: Deserializer<'de>, T: From<f64>>(from: D) -> Result<T, D::Error> {
    parsed(from, parse_seconds, "not a number of seconds: wanted a number, or a duration such as 5s or 15m")
}

/// A finite number of at least zero: a ratio, a rate or a factor.
///
/// # Errors
/// The value is not such a number.
pub fn number<'de, D: Deserializer<'de>, T: From<f64>>(from: D) -> Result<T, D::Error> {
    parsed(from, parse_number, "not a number of at least 0")
}

/// A whole number.
///
/// # Errors
/// The value is not a whole number, is negative, or does not fit 32 bits.
pub fn count<'de, D: Deserializer<'de>, T: TryFrom<u32>>(from: D) -> Result<T, D::Error> {
    parsed(from, |text| text.parse::<u32>().ok(), "not a whole number from 0 to 4294967295")
}

/// A number from 0, or the name of a pod of a StatefulSet, which ends in such a number.
///
/// # Errors
/// The value is neither a number nor the name of such a pod.
pub fn ordinal<'de, D: Deserializer<'de>, T: From<u32>>(from: D) -> Result<T, D::Error> {
    let wanted = "neither a number from 0 nor the name of a pod, which ends in one: exporter-3";
    parsed(from, parse_ordinal, wanted)
}

/// `true` or `false`.
///
/// # Errors
/// The value is neither `true` nor `false`.
pub fn switch<'de, D: Deserializer<'de>, T: From<bool>>(from: D) -> Result<T, D::Error> {
    parsed(from, |text| text.to_lowercase().parse::<bool>().ok(), "neither true nor false")
}

/// A text in a list or a map of the configuration. An unquoted number is refused, because it may have lost digits already (`0123`
/// arrives as 123). The error does not repeat the number, because it may be a password.
#[derive(Clone, PartialEq)]
pub struct Text(pub String);

impl<'de> Deserialize<'de> for Text {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        match scalar(from)? {
            (text, None) => Ok(Self(text)),
            (_, Some(found)) => Err(D::Error::custom(format!("wanted text and found {found}: quote it"))),
        }
    }
}

/// The text of an optional key.
///
/// # Errors
/// As for [`Text`].
pub fn text<'de, D: Deserializer<'de>, T: From<String>>(from: D) -> Result<Option<T>, D::Error> {
    Ok(Some(Text::deserialize(from)?.0.into()))
}

/// A list of error codes. A code is the first word of an error reply, and the servers write theirs in capitals.
pub(crate) fn error_codes<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let mut codes = Vec::new();
    // After an error, the configuration is read again without the wrong item. That item arrives here as `None`, and is skipped.
    for Text(code) in Vec::<Option<Text>>::deserialize(from)?.into_iter().flatten() {
        if code.is_empty() || code.contains(char::is_whitespace) {
            return Err(D::Error::custom("wanted the first word of an error reply, such as WRONGTYPE"));
        }
        let capitals = code.to_uppercase();
        codes.push(if is_server_error_code(&capitals) { capitals } else { code });
    }
    Ok(codes)
}

/// Commands such as `RENAME` or `XGROUP CREATE`. Returns their names in INFO commandstats, such as `xgroup|create`.
pub(crate) fn command_names<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let mut names = Vec::new();
    for Text(command) in Vec::<Option<Text>>::deserialize(from)?.into_iter().flatten() {
        let words = Vec::from_iter(command.split([' ', '|']).filter(|word| !word.is_empty()));
        let is_name = |word: &&str| word.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
        if !(1..=2).contains(&words.len()) || !words.iter().all(is_name) {
            return Err(D::Error::custom("wanted the name of a command, such as RENAME or XGROUP CREATE"));
        }
        names.push(words.join("|").to_ascii_lowercase());
    }
    Ok(names)
}

/// Reads the hold of a check, which is how long a problem must last before its alert begins: a duration from 0s to 30d. The exporter
/// keeps the times of a problem for twice the hold.
pub fn hold<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Duration>, D::Error> {
    let parse = |text: &str| if text == "0" { Some(Duration::ZERO) } else { parse_duration(text) };
    let is_valid = |hold: &Duration| *hold <= Duration::from_secs(30 * 86_400);
    parsed(
        from,
        |text| parse(text).filter(is_valid),
        "no hold: wanted a duration from 0s to 30d, such as 90s or 15m",
    )
}

/// Formats a duration as the configuration takes it: `0s`, `50ms`, `1m30s`, `24h`, `14d`.
pub fn format_duration(duration: Duration) -> String {
    let mut rest = duration.as_millis() as u64;
    let mut text = String::new();
    let longest = if rest > 86_400_000 { "d" } else { "h" };
    for (unit, scale) in DURATION_UNITS.iter().skip_while(|(unit, _)| *unit != longest) {
        if rest >= *scale {
            text += &format!("{}{unit}", rest / scale);
            rest %= scale;
        }
    }
    if text.is_empty() { "0s".to_owned() } else { text }
}

/// Formats a size as the configuration takes it, without rounding: `10MB`, `4GiB`.
pub(crate) fn format_size(bytes: u64) -> String {
    let exact = BYTE_UNITS.iter().filter(|(_, scale)| bytes > 0 && bytes.is_multiple_of(*scale));
    let (unit, scale) = exact.max_by_key(|(_, scale)| *scale).unwrap_or(&("", 1));
    format!("{}{unit}", bytes / scale)
}

/// The severity of a check: `P1`, `P2` or `P3`, or the value of the label `severity` in its alert.
///
/// # Errors
/// The value is not a severity.
pub fn severity<'de, D: Deserializer<'de>, T: From<Severity>>(from: D) -> Result<T, D::Error> {
    let find = |text: &str| {
        let mut all = Severity::ALL.into_iter();
        all.find(|it| {
            it.as_str().eq_ignore_ascii_case(text) || it.alert_severity().eq_ignore_ascii_case(text)
        })
    };
    parsed(from, find, "no severity: wanted P1, P2 or P3")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_durations_as_prometheus_writes_them() {
        for (text, millis) in [
            ("5s", 5_000),
            ("1m30s", 90_000),
            ("500ms", 500),
            ("1h", 3_600_000),
            ("0s", 0),
            ("1d2h", 93_600_000),
        ] {
            assert_eq!(parse_duration(text), Some(Duration::from_millis(millis)), "{text}");
        }

        for text in ["", "5", "s", "5x", "-5s", "5s5s", "30s1m", "1.5s", "5 s", "5sm", "99999999999s"] {
            assert_eq!(parse_duration(text), None, "{text}");
        }
    }

    #[test]
    fn distinguishes_powers_of_1000_from_powers_of_1024() {
        for (text, bytes) in [
            ("0", 0),
            ("1000", 1000),
            ("10MB", 10_000_000),
            ("10mb", 10_000_000),
            ("512MiB", 512 << 20),
            ("1.5GiB", 3 << 29),
            ("7 B", 7),
        ] {
            assert_eq!(parse_bytes(text), Some(bytes), "{text}");
        }

        for text in ["", "MB", "-1", "1XB", "1.2.3MB", "10 MB x", "99999999999TB"] {
            assert_eq!(parse_bytes(text), None, "{text}");
        }
    }
}
