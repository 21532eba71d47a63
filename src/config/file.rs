//! Configuration files as values of the `config` crate: TOML if the name ends in `.toml`, else YAML.

use std::path::{Path, PathBuf};

use config::{Map, Value, ValueKind};
use serde::Deserialize;
use toml_parser::Source;
use toml_parser::lexer::TokenKind;

use super::errors::{ConfigErrors, MAX_SHOWN, Origin, position};
use super::stray_characters::find_stray_characters;
use super::yaml::parse_yaml;
use crate::bounded_read::{MIB, read_file};
use rce_cluster::model::text_encoding::{NO_UTF8, convert_to_utf8};

/// Maximum size of a configuration file.
pub(super) const MAX_BYTES: u64 = 16 * MIB;

/// The limits of a TOML file. They are lower than those of YAML, because the parser has no limit of its own, and keeps the whole file in
/// several forms. A table takes more than 1 kB, and `.a` is enough to begin one.
const MAX_TOML_BYTES: u64 = MIB;
const MAX_TOML_ITEMS: usize = 100_000;

/// A configuration file that has been read, but not parsed. It may hold passwords, and so has no `Debug`.
pub(super) struct ConfigFile {
    pub(super) path: PathBuf,
    pub(super) text: String,
    /// Bytes that are not UTF-8 were replaced in the text.
    has_replacements: bool,
}

impl ConfigFile {
    pub(super) fn open(path: &Path) -> Result<Self, ConfigErrors> {
        let path = path.to_owned();
        let limit = if is_toml(&path) { MAX_TOML_BYTES } else { MAX_BYTES };
        match read_file(&path, limit).map(convert_to_utf8) {
            Ok(bytes) => {
                let text = String::from_utf8_lossy(&bytes).replace("\r\n", "\n").replace('\r', "\n");
                Ok(Self { path, text, has_replacements: str::from_utf8(&bytes).is_err() })
            }
            Err(error) => Err(ConfigErrors::new(&Origin::File(path), &format!("cannot be read: {error}"))),
        }
    }

    /// The directory where relative paths in the file begin.
    pub(super) fn directory(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new(""))
    }

    /// Parses the file into a map. It does not use the readers of the `config` crate, which change values silently: they read the
    /// password `!a b` in YAML as `b`.
    pub(super) fn parse(&self) -> Result<Value, ConfigErrors> {
        let root = self.parse_map();
        if let Some(offset) = self.find_legacy_character(root.as_ref().ok()) {
            return Err(ConfigErrors::new(&self.line(offset), NO_UTF8));
        }
        root.map_err(|errors| {
            // The parser fails at stray characters with advice that does not help, often in another line. So they are reported here.
            let stray = find_stray_characters(&self.text).into_iter().take(MAX_SHOWN);
            let causes = Vec::from_iter(
                stray.flat_map(|(offset, message)| ConfigErrors::new(&self.line(offset), message).0),
            );
            if causes.is_empty() { errors } else { ConfigErrors(causes) }
        })
    }

    /// Finds the offset of the first character that was not valid UTF-8, as in a file in Latin-1. Returns `None` if all such characters are
    /// in comments, where they do no harm.
    fn find_legacy_character(&self, root: Option<&Value>) -> Option<usize> {
        const REPLACED: char = char::REPLACEMENT_CHARACTER;
        if !self.has_replacements || root.is_some_and(|root| !root.to_string().contains(REPLACED)) {
            return None;
        }

        let mut is_comment = false;
        for (offset, c) in self.text.char_indices() {
            is_comment = c == '#' || (is_comment && c != '\n');
            if c == REPLACED && !is_comment {
                return Some(offset);
            }
        }

        // The loop took every `#` for the start of a comment. But if the file could be parsed, one of its values has the character.
        root.and(self.text.find(REPLACED))
    }

    fn parse_map(&self) -> Result<Value, ConfigErrors> {
        let root = if self.is_toml() { self.parse_toml()? } else { self.parse_yaml()? };
        let message = match root.kind {
            ValueKind::Table(_) => return Ok(root),
            ValueKind::Nil => return Ok(Map::<String, Value>::new().into()),
            ValueKind::Array(_) => "found a list, wanted a map of keys",
            // A file of plain text must be refused here, because the merge with the flags would silently replace the text.
            _ if self.text.trim().contains(char::is_whitespace) => {
                "found text, wanted a map of keys: this looks like another kind of file, not a configuration"
            }
            _ => "found text, wanted a map of keys: this looks like a password file, not a configuration",
        };
        Err(ConfigErrors::new(&self.line(0), message))
    }

    pub(super) fn is_toml(&self) -> bool {
        is_toml(&self.path)
    }

    /// The file, line and column of a byte offset in the text.
    pub(super) fn line(&self, offset: usize) -> Origin {
        let (line, column) = position(&self.text, offset);
        Origin::Line(self.path.clone(), line, column)
    }

    fn parse_yaml(&self) -> Result<Value, ConfigErrors> {
        parse_yaml(&self.text).map_err(|error| {
            if self.text.lines().any(|line| line.trim() == "[[clusters]]") {
                return ConfigErrors::new(
                    &self.line(0),
                    "this looks like TOML: let the name of the file end in .toml",
                );
            }
            ConfigErrors::new(&Origin::Line(self.path.clone(), error.line, error.column), &error.message)
        })
    }

    fn parse_toml(&self) -> Result<Value, ConfigErrors> {
        if count_toml_items(&self.text) > MAX_TOML_ITEMS {
            let message = format!(
                "too large: wanted at most {MAX_TOML_ITEMS} keys, values, dots and opening brackets. Move what all clusters share to \
                 `defaults`"
            );
            return Err(ConfigErrors::new(&Origin::File(self.path.clone()), &message));
        }

        let (span, message) = match toml::Deserializer::parse(&self.text).map(Value::deserialize) {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(error)) => (error.span(), "number is too large: quote it to have it as text".to_owned()),
            // The messages of the TOML parser are fixed texts, so they cannot repeat a secret.
            Err(error) => (error.span(), error.message().to_owned()),
        };
        let origin = span.map_or_else(|| Origin::File(self.path.clone()), |span| self.line(span.start));
        Err(ConfigErrors::new(&origin, &message))
    }
}

fn is_toml(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("toml"))
}

/// Counts the keys and values of a TOML text, and the signs that can begin a table or a list.
fn count_toml_items(text: &str) -> usize {
    let is_item = |kind| {
        !matches!(
            kind,
            TokenKind::Whitespace
                | TokenKind::Newline
                | TokenKind::Comment
                | TokenKind::Equals
                | TokenKind::Comma
                | TokenKind::RightSquareBracket
                | TokenKind::RightCurlyBracket
                | TokenKind::Eof
        )
    };
    Source::new(text).lex().filter(|token| is_item(token.kind())).count()
}
