//! Parses YAML. Its errors do not repeat the text, which may hold passwords.

use std::ops::Range;

use config::{Value, ValueKind};
use serde_saphyr::granit_parser::{ErrorKind, Event, Parser, ScalarStyle};
use serde_saphyr::options::NonFiniteFloatPolicy;
use serde_saphyr::{Error, ExternalMessageSource, MessageFormatter, UserMessageFormatter};

use super::errors::position;
use super::key_names::{NEEDS_QUOTES, find_unquoted_brace};

/// Maximum number of keys and values, with those that aliases repeat.
const MAX_VALUES: usize = 500_000;

/// The message for a YAML error that has no message of its own.
const NO_YAML: &str = "no valid YAML: quote it to have it as text";

/// A YAML error with its line and column, both counted from 1.
pub(super) struct YamlError {
    pub(super) line: usize,
    pub(super) column: usize,
    pub(super) message: String,
}

/// Parses a YAML text.
///
/// # Errors
/// The text is not valid YAML, or YAML would silently drop something that is probably meant as a password or user name.
pub(super) fn parse_yaml(text: &str) -> Result<Value, YamlError> {
    let options = serde_saphyr::options! {
        with_snippet: false,
        strict_booleans: true,
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        reject_unsupported_tags: true,
        // Hundreds of clusters may refer to one anchor, so the ratio of aliases to anchors is not limited. The limits on the expanded size
        // still stop aliases that multiply each other.
        budget: serde_saphyr::budget! { enforce_alias_anchor_ratio: false, max_nodes: MAX_VALUES, max_events: 2 * MAX_VALUES },
    };

    let value: Value = serde_saphyr::from_str_with_options(text, options).map_err(|error| {
        if let Some(brace) = find_unquoted_brace(text) {
            let (line, column) = position(text, brace);
            return YamlError { line, column, message: NEEDS_QUOTES.to_owned() };
        }

        let (line, column) = error.location().map_or((1, 1), |at| (at.line() as usize, at.column() as usize));
        // The parser notices a missing space only in the next line.
        let lines = line.saturating_sub(2)..line;
        if matches!(error, Error::ExternalMessage { .. })
            && let Some(missing_space) = find_missing_space(text, lines, |_| true)
        {
            return missing_space;
        }
        YamlError { line, column, message: describe(&error) }
    })?;

    // A file of plain text is no configuration. The caller reports that, so no lost secret is looked for.
    let lost = if matches!(value.kind, ValueKind::String(_)) { None } else { find_lost_text(text) };
    lost.map_or(Ok(value), Err)
}

/// Describes a YAML error by its kind. Only fixed messages of the library are used, because the others can quote a password.
fn describe(error: &Error) -> String {
    let text = match error {
        Error::AliasError { error, .. } => return describe(error),
        Error::Budget { .. }
        | Error::AliasReplayLimitExceeded { .. }
        | Error::AliasReplayStackDepthExceeded { .. } => {
            return format!(
                "too large or too deeply nested: wanted at most {MAX_VALUES} keys and values, with those that aliases repeat. Move what \
                 all clusters share to `defaults`"
            );
        }
        Error::UnsupportedTag { .. } => "what begins with ! is a tag: quote it to have it as text",
        Error::UnknownAnchor { .. } => "what begins with * refers to an anchor: quote it to have it as text",
        Error::DuplicateMappingKey { .. } => "this key is there twice",
        Error::SerdeInvalidType { .. } => "number is too large: quote it to have it as text",
        Error::ExternalMessage { source, .. } => match &**source {
            ExternalMessageSource::Parser(error) => return describe_syntax_error(error.kind()),
            _ => NO_YAML,
        },
        Error::MultipleDocuments { .. } | Error::Eof { .. } => {
            return UserMessageFormatter.format_message(error).into_owned();
        }
        _ => NO_YAML,
    };
    text.to_owned()
}

/// Describes what an error of the parser means for the author of the file.
fn describe_syntax_error(kind: &ErrorKind) -> String {
    let text = match kind {
        ErrorKind::TabNotAllowed
        | ErrorKind::TabInBlockIndentation
        | ErrorKind::TabAtBlockScalarStart
        | ErrorKind::TabInIndentation
        | ErrorKind::TabInPlainScalar => "a tab, which YAML does not allow here: use spaces",
        ErrorKind::InvalidQuotedScalarIndent => "a quote in this line or one before it is not closed",
        ErrorKind::UnknownQuotedScalarEscape
        | ErrorKind::InvalidQuotedScalarHexEscape
        | ErrorKind::InvalidLowSurrogateHexEscape
        | ErrorKind::InvalidLowSurrogate
        | ErrorKind::MissingLowSurrogate
        | ErrorKind::UnpairedLowSurrogate
        | ErrorKind::InvalidUnicodeEscape => {
            "a backslash between double quotes begins an escape sequence: use single quotes"
        }
        ErrorKind::MappingValueNotAllowed | ErrorKind::SimpleKeyExpected | ErrorKind::InvalidSimpleKey => {
            "wrong indentation, or a colon is missing or too many, in this line or the one before it: use spaces to begin the keys \
             of a section in the same column"
        }
        ErrorKind::ExpectedBlockMappingKey
        | ErrorKind::ExpectedBlockSequenceEntry
        | ErrorKind::UnexpectedEofBlockMapping
        | ErrorKind::UnexpectedEofBlockSequence
        | ErrorKind::InvalidIndentation
        | ErrorKind::InvalidFlowScalarIndent
        | ErrorKind::BlockSequenceEntryNotAllowed => {
            "wrong indentation: use spaces to begin the keys of a section, and the dashes of a list, in the same column"
        }
        ErrorKind::UnexpectedCharacter { .. }
        | ErrorKind::ZeroBlockScalarIndent
        | ErrorKind::InvalidBlockScalarHeader
        | ErrorKind::InvalidBlockScalarIndent => return format!("{kind}: quote it to have it as text"),
        _ => return kind.to_string(),
    };
    text.to_owned()
}

/// Finds a key without ": " after it: `key:value`, and for secrets also `password=value` or `password value`. YAML reads such a line as
/// text, often as the end of the previous value. Only the `lines`, counted from 0, and the keys that `is_meant` accepts are searched.
fn find_missing_space(text: &str, lines: Range<usize>, is_meant: impl Fn(&str) -> bool) -> Option<YamlError> {
    for (n, line) in text.lines().enumerate().take(lines.end).skip(lines.start) {
        let entry = line.trim_start_matches([' ', '-', '{']);
        let name =
            entry.split(|c| !matches!(c, 'a'..='z' | 'A'..='Z' | '_' | '-')).next().unwrap_or_default();
        let mut value = entry.chars().skip(name.len());
        let sign = value.next();
        let first = value.next();

        let is_address = first.is_none_or(|c| c == '/' || c.is_ascii_digit()) && !is_secret(name);
        let message = match sign {
            Some(':') if first.is_some_and(|c| c != ' ') && !is_address => {
                "a space is missing after the colon"
            }
            Some('=' | ' ') if is_secret(name) => "wanted a colon and a space after the key",
            _ => continue,
        };

        if !name.is_empty() && is_meant(name) {
            let column = line.chars().count() - entry.chars().count() + name.len() + 1;
            return Some(YamlError { line: n + 1, column, message: message.to_owned() });
        }
    }
    None
}

/// Whether a key can hold a secret.
fn is_secret(key: &str) -> bool {
    key.starts_with("password") || key == "username"
}

/// Finds secrets that YAML reads as something else: `password: &word` names an anchor, and `password:word` in a line of its own
/// can belong to the value before it. `password: #word` stays a comment: it is how people note that none is set.
fn find_lost_text(text: &str) -> Option<YamlError> {
    let mut may_be_secret = false;
    for (event, span) in Parser::new_from_str(text).map_while(Result::ok) {
        let range = span.byte_range().unwrap_or_default();
        let Event::Scalar(value, style, anchor, _) = event else {
            // The first value of a document counts as a secret, because a file of one word is probably a password file.
            may_be_secret = matches!(event, Event::DocumentStart(..));
            continue;
        };

        if style == ScalarStyle::Plain && span.start.line() < span.end.line() {
            let missing_space = find_missing_space(text, span.start.line()..span.end.line(), is_secret);
            if missing_space.is_some() {
                return missing_space;
            }
        }

        if may_be_secret && range.is_empty() && anchor != 0 {
            let (line, column) = position(text, text.get(..range.start)?.rfind('&')?);
            let message = "what begins with & names an anchor: quote it to have it as text".to_owned();
            return Some(YamlError { line, column, message });
        }
        may_be_secret = matches!(&*value, "password" | "username");
    }
    None
}
