//! Errors of a configuration: all of them at once, each with the place that has to be changed.
//!
//! A missing space, colon or quote can turn a password into part of a key or of another value. So errors print only known keys, and only
//! the values of keys that cannot hold a secret.

use std::collections::BTreeSet;
use std::fmt;
use std::path::PathBuf;

use super::paths::describe_path;
use rce_cluster::model::control_characters::replace_control_characters;
use rce_diagnosis::checks::CHECKS;

/// Number of errors or warnings that are shown.
pub(super) const MAX_SHOWN: usize = 50;

/// The errors in the order of the file, each on one line: where, which key, what was found and what was wanted. They
/// never hold a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.join("\n"))]
pub struct ConfigErrors(pub Vec<String>);

impl ConfigErrors {
    /// A single error that concerns no key.
    pub(super) fn new(origin: &Origin, message: &str) -> Self {
        Self(vec![format_error(origin, "", message)])
    }
}

impl From<config::ConfigError> for ConfigErrors {
    /// Drops the text of the `config` crate's error, which may contain secret values.
    fn from(_: config::ConfigError) -> Self {
        Self::new(&Origin::Nowhere, "the file, the environment and the flags cannot be merged")
    }
}

/// Where a value was given.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Origin {
    /// The value is missing.
    Nowhere,
    /// The file as a whole, without a line.
    File(PathBuf),
    /// Line and column of the file, both from 1.
    Line(PathBuf, usize, usize),
    /// The environment variable of this name.
    Variable(String),
    /// The flag of this name, or an argument.
    Flag(String),
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nowhere => f.write_str("configuration"),
            Self::File(path) => f.write_str(&describe_path(path)),
            Self::Line(path, line, column) => write!(f, "{}:{line}:{column}", path.display()),
            Self::Variable(name) => write!(f, "environment variable {name}"),
            Self::Flag(name) => f.write_str(name),
        }
    }
}

/// Line and column of an offset, both from 1.
pub(super) fn position(text: &str, offset: usize) -> (usize, usize) {
    let before = text.get(..offset).unwrap_or(text);
    let line = before.rsplit('\n').next().unwrap_or_default();
    (before.matches('\n').count() + 1, line.chars().count() + 1)
}

/// An error as it is printed.
pub(super) fn format_error(origin: &Origin, path: &str, message: &str) -> String {
    if *origin == Origin::Nowhere && path.is_empty() {
        return message.to_owned();
    }

    // The name of a flag or a variable already shows the key. So only the position of a value in a list is added.
    let key = match origin {
        Origin::Flag(_) | Origin::Variable(_) => path
            .strip_suffix(']')
            .and_then(|path| path.rsplit_once('['))
            .filter(|(list, _)| *list != "clusters")
            .and_then(|(_, index)| index.parse::<usize>().ok())
            .map_or(String::new(), |index| format!("value {}: ", index + 1)),
        _ if path.is_empty() => String::new(),
        _ => format!("{path}: "),
    };
    replace_control_characters(&format!("{origin}: {key}{message}")).into_owned()
}

/// An error about a key.
pub(super) struct KeyError {
    /// The path of the key.
    pub(super) path: String,
    /// Number of bytes at the end of `path` that are not printed, because they are not a known key and so may be a secret.
    pub(super) hidden: usize,
    pub(super) message: String,
    /// Whether the key is unknown and resembles no key of its section, so that it may belong to another section.
    pub(super) may_be_misplaced: bool,
}

/// Maps whose keys are free text: addresses, codes of checks, names of users.
const FREE_KEYS: [&str; 3] = ["address_map.", "checks.", "basic_auth_users."];

impl KeyError {
    /// Creates the error about the key at `path`. `unknown` is the length of an unknown key at the end of the path.
    fn new(path: String, unknown: usize, message: impl Into<String>) -> Self {
        let free = FREE_KEYS.iter().filter_map(|map| Some(path.find(map)? + map.len())).min();
        let free = free.and_then(|start| path.get(start..)).unwrap_or_default();
        let is_check = CHECKS.iter().any(|check| free.split('.').next() == Some(check.code));
        let hidden = if free.is_empty() || is_check { unknown } else { unknown.max(free.len() + 1) };
        Self { path, hidden, message: message.into(), may_be_misplaced: false }
    }
}

#[derive(Default)]
pub(super) struct Report {
    pub(super) errors: Vec<KeyError>,
    /// What is probably a mistake, and does not keep the exporter from starting.
    pub(super) warnings: Vec<KeyError>,
    /// Paths of the keys whose values could not be read. Validation treats these keys as absent.
    unreadable: BTreeSet<String>,
    /// The sections that contain an unreadable key.
    incomplete: BTreeSet<String>,
}

impl Report {
    /// Adds an error about a value that cannot be read at all.
    pub(super) fn unreadable(&mut self, path: String, message: impl Into<String>) {
        self.errors.push(KeyError::new(path.clone(), 0, message));
        self.mark_unreadable(path);
    }

    /// Adds an error about a key that a section does not have.
    pub(super) fn unknown_key(&mut self, section: &str, key: &str, message: impl Into<String>) {
        let path = join(section, key);
        self.errors.push(KeyError::new(path.clone(), path.len() - section.len(), message));
        self.mark_unreadable(path);
    }

    /// Adds an error about a key that a section does not have, with what to write instead.
    pub(super) fn unknown_key_with_suggestion(
        &mut self,
        section: &str,
        key: &str,
        suggestion: &Suggestion<'_>,
    ) {
        self.unknown_key(section, key, format!("unknown key, {suggestion}"));
        if let Some(error) = self.errors.last_mut() {
            error.may_be_misplaced = matches!(suggestion, Suggestion::AnyOf(_));
        }
    }

    /// Records that a value was not read, so that nothing in it or next to it is reported as missing.
    pub(super) fn mark_unreadable(&mut self, path: String) {
        self.incomplete.extend(parent(&path).map(str::to_owned));
        self.unreadable.insert(path);
    }

    pub(super) fn warn(&mut self, path: String, message: impl Into<String>) {
        self.warnings.push(KeyError::new(path, 0, message));
    }

    /// Collects errors about the keys of a section.
    pub(super) fn section(&mut self, path: impl Into<String>) -> Section<'_> {
        Section { path: path.into(), report: self }
    }
}

pub(super) struct Section<'a> {
    path: String,
    report: &'a mut Report,
}

impl Section<'_> {
    /// Adds an error about a value that is wrong in itself.
    pub(super) fn invalid(&mut self, key: &str, message: impl Into<String>) {
        self.report.errors.push(KeyError::new(join(&self.path, key), 0, message));
    }

    pub(super) fn warn(&mut self, key: &str, message: impl Into<String>) {
        self.report.warn(join(&self.path, key), message);
    }

    /// Adds an error about a value that is missing or contradicts another value. It adds none if a key of the same section could not be
    /// read, because that may be the cause.
    pub(super) fn inconsistent(&mut self, key: &str, message: impl Into<String>) {
        let path = join(&self.path, key);
        let section = parent(&path).unwrap_or_default();
        let Report { unreadable, incomplete, .. } = &self.report;
        let may_be_caused =
            unreadable.contains(section) || incomplete.contains(section) || incomplete.contains(&path);
        if !may_be_caused {
            self.report.errors.push(KeyError::new(path, 0, message));
        }
    }
}

/// Appends a key to a path: `a.b` and `c` give `a.b.c`.
pub(super) fn join(path: &str, key: &str) -> String {
    let dot = if path.is_empty() || key.is_empty() { "" } else { "." };
    format!("{path}{dot}{key}")
}

/// Returns the enclosing path: `a.b[0].c` → `a.b[0]` → `a.b` → `a` → the whole file.
pub(super) fn parent(path: &str) -> Option<&str> {
    if path.is_empty() { None } else { path.get(..path.rfind(['.', '[']).unwrap_or(0)) }
}

/// What to write instead of an unknown name.
pub(super) enum Suggestion<'a> {
    /// A space after the colon that follows this name.
    SpaceAfter(&'a str),
    /// A colon and a space after this name.
    ColonAfter(&'a str),
    /// This name, which is similar.
    Similar(&'a str),
    /// All valid names. They are listed if none of them is similar to the unknown name.
    AnyOf(Vec<&'a str>),
}

impl fmt::Display for Suggestion<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SpaceAfter(name) => write!(f, "a space is missing after `{name}:`"),
            Self::ColonAfter(name) => write!(f, "wanted a colon and a space after `{name}`"),
            Self::Similar(name) => write!(f, "did you mean `{name}`?"),
            Self::AnyOf(names) => write!(f, "known are {}", names.join(", ")),
        }
    }
}

/// Keys of Prometheus alert rules that people may write for a check, each with the key that this exporter has for the same purpose.
const WORDS_OF_RULES: [(&str, &str); 2] = [("priority", "severity"), ("for", "hold")];

/// Suggests what to write instead of an unknown key: the known name that is at most two edits away, or else all known names. If
/// the text has a key and its value, as in `interval:5s`, it names the missing space or colon.
pub(super) fn suggest<'a>(found: &str, known: impl IntoIterator<Item = &'a str> + Clone) -> Suggestion<'a> {
    let end = found.find(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | '-' | '.'));
    let (name, rest) = found.split_at(end.unwrap_or(found.len()));
    let name = name.to_lowercase();
    let name = WORDS_OF_RULES.iter().find(|(word, _)| *word == name).map_or(&*name, |(_, key)| key);

    let nearest = known
        .clone()
        .into_iter()
        .map(|known| (strsim::levenshtein(name, &known.to_lowercase()), known))
        .min();
    match nearest {
        Some((0..=2, name)) if rest.starts_with(':') => Suggestion::SpaceAfter(name),
        Some((0..=2, name)) if !rest.is_empty() => Suggestion::ColonAfter(name),
        Some((0..=2, name)) => Suggestion::Similar(name),
        _ => Suggestion::AnyOf(known.into_iter().collect()),
    }
}
