//! Turns merged values into serde types and reports every value that does not fit, not only the first.

use std::fmt;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};

use config::{Value, ValueKind};
use serde::de::value::{MapAccessDeserializer, MapDeserializer};
use serde::de::{Deserialize, DeserializeOwned, Deserializer, Error, MapAccess, Visitor};

use super::errors::{MAX_SHOWN, Report, join, suggest};
use super::key_names::{KEY_LISTS, NEEDS_QUOTES};
use super::paths::{NO_PATH, can_be_path, find_source_of_credential};
use super::ratios::normalize_ratio;
use super::value_reader::{Mismatch, ReadError, ValueReader};

/// Keys that take a list; or one text with commas, as environment variables and flags give it.
const LISTS: [&str; 11] = [
    "seeds",
    "watched_keys",
    "watched_schedules",
    "ignored_error_codes",
    "ignored_error_commands",
    "ignored_risky_settings",
    "password_command",
    "listen_address",
    "client_allowed_sans",
    "cipher_suites",
    "curve_preferences",
];

/// The directories against which relative paths are resolved.
pub(super) struct Directories<'a> {
    /// Where relative paths in the configuration file begin. Paths in flags and variables begin in the working directory.
    pub(super) file: &'a Path,
    /// systemd's directory of credentials, if there is one. Relative names of files with secrets begin there, whichever source names them.
    pub(super) credentials: Option<PathBuf>,
    /// systemd's state directory, if there is one. A relative `storage.path` in the configuration file begins there, because the service
    /// can write nowhere else.
    pub(super) state: Option<PathBuf>,
}

impl Directories<'_> {
    /// Resolves relative paths, converts percentages, and splits lists that are given as one text with commas. Also reports list items that
    /// have no value.
    pub(super) fn normalize(&self, path: &str, key: &str, value: &mut Value, report: &mut Report) {
        let is_from_file = value.origin().is_none();
        match &mut value.kind {
            _ if key.ends_with("_ratio") => normalize_ratio(path, key, value, report),
            ValueKind::String(text) if LISTS.contains(&key) => {
                value.kind = text.split(',').map(str::trim).collect::<Vec<_>>().into();
            }
            ValueKind::String(text) if key.ends_with("_file") && !can_be_path(text) => {
                report.unreadable(path.to_owned(), NO_PATH);
                value.kind = ValueKind::Nil;
            }
            ValueKind::String(text) if key.ends_with("_file") && !text.is_empty() => {
                *text = self.locate_file(key, text, is_from_file).display().to_string();
            }
            ValueKind::String(text) if path == "storage.path" && !can_be_path(text) => {
                report.unreadable(path.to_owned(), "found a URL or control characters, wanted a directory");
                value.kind = ValueKind::Nil;
            }
            ValueKind::String(text) if path == "storage.path" && is_from_file && !text.is_empty() => {
                *text = self.state.as_deref().unwrap_or(self.file).join(&text).display().to_string();
            }
            ValueKind::Table(_) if KEY_LISTS.contains(&key) => {
                report.unreadable(path.to_owned(), NEEDS_QUOTES);
                value.kind = ValueKind::Nil;
            }
            ValueKind::Array(items) => {
                for (n, item) in items.iter_mut().enumerate() {
                    let path = format!("{path}[{n}]");
                    if item.kind == ValueKind::Nil {
                        report.unreadable(path.clone(), "found nothing, wanted a value");
                    } else if KEY_LISTS.contains(&key) && matches!(item.kind, ValueKind::Table(_)) {
                        report.unreadable(path.clone(), NEEDS_QUOTES);
                        item.kind = ValueKind::Nil;
                    }
                    self.normalize(&path, "", item, report);
                }
            }
            // The keys of this table are names of users, and not settings.
            ValueKind::Table(_) if key == "basic_auth_users" => {}
            ValueKind::Table(table) =>
            {
                #[allow(
                    clippy::iter_over_hash_type,
                    reason = "errors and warnings are sorted before they are shown"
                )]
                for (key, value) in table {
                    self.normalize(&join(path, key), key, value, report);
                }
            }
            _ => {}
        }
    }

    /// The path of the file that a key such as `ca_file` names. A user name or password is taken from systemd's directory of
    /// credentials if there is one. Any other file is looked for among the credentials only if its ordinary path does not exist.
    fn locate_file(&self, key: &str, name: &str, is_from_file: bool) -> PathBuf {
        if let Some(directory) = &self.credentials
            && matches!(key, "username_file" | "password_file")
        {
            return directory.join(name);
        }

        let ordinary = if is_from_file { self.file.join(name) } else { PathBuf::from(name) };
        if ordinary.exists() {
            return ordinary;
        }

        let credential = match &self.credentials {
            Some(directory) => Some(directory.join(name)).filter(|file| file.exists()),
            None => find_source_of_credential(name, self.file),
        };
        credential.unwrap_or(ordinary)
    }
}

/// Accepts a section only as a map of keys. The derived deserialiser of `T` would also accept a list of the values in their order.
#[derive(Default)]
pub(super) struct Keys<T>(pub(super) T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Keys<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(KeysVisitor(PhantomData))
    }
}

struct KeysVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for KeysVisitor<T> {
    type Value = Keys<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map of keys")
    }
    fn visit_map<A: MapAccess<'de>>(self, keys: A) -> Result<Keys<T>, A::Error> {
        T::deserialize(MapAccessDeserializer::new(keys)).map(Keys)
    }
    fn visit_str<E: Error>(self, text: &str) -> Result<Keys<T>, E> {
        Err(E::custom(explain_text::<T>(text, "a map of keys")))
    }
}

/// The error message for a plain text where a section is expected. The cause is often a key without a space after its colon.
pub(super) fn explain_text<'de, T: Deserialize<'de>>(text: &str, wanted: &str) -> String {
    let remedy = suggest(text, list_keys::<T>().iter().copied());
    format!("found text, wanted {wanted}: {remedy}")
}

/// Lists the keys of the section `T`. It deserialises an unknown key on purpose, because serde then names all known keys in its error.
pub(super) fn list_keys<'de, T: Deserialize<'de>>() -> &'static [&'static str] {
    match T::deserialize(MapDeserializer::new(std::iter::once(("", ())))) {
        Err(ReadError { mismatch: Mismatch::UnknownKey(known), .. }) => known,
        _ => &[],
    }
}

/// Deserialises the values under `path`. A value that does not fit is reported and removed, and the rest is read again, so that one run
/// finds all errors. After more than `MAX_SHOWN` errors, it gives up and returns the default.
pub(super) fn read<T: DeserializeOwned + Default>(values: &mut Value, path: &str, report: &mut Report) -> T {
    let mut failures = 0;
    while values.kind != ValueKind::Nil {
        if failures > MAX_SHOWN {
            report.mark_unreadable(path.to_owned());
            break;
        }

        let ReadError { key, mismatch } = match Keys::deserialize(ValueReader(values)) {
            Ok(Keys(read)) => return read,
            Err(error) => error,
        };

        let is_removed = match mismatch {
            Mismatch::UnknownKey(known) => {
                failures += 1;
                remove_unknown_keys(find(values, &key), known, &join(path, &key), report)
            }
            Mismatch::Invalid(message) => {
                let removed = remove(values, &key);
                // A known key without value counts as absent.
                if removed.as_ref().is_none_or(|value| value.kind != ValueKind::Nil) {
                    report.unreadable(join(path, &key), message);
                    failures += 1;
                }
                removed.is_some()
            }
        };
        if !is_removed {
            break;
        }
    }

    T::default()
}

/// Reports and removes all unknown keys of a section. Returns whether it has removed any.
fn remove_unknown_keys(section: Option<&mut Value>, known: &[&str], path: &str, report: &mut Report) -> bool {
    let mut unknown = Vec::new();
    if let Some(Value { kind: ValueKind::Table(table), .. }) = section {
        unknown.extend(table.extract_if(|key, _| !known.contains(&key.as_str())));
    }
    for (key, _) in &unknown {
        report.unknown_key_with_suggestion(path, key, &suggest(key, known.iter().copied()));
    }
    if unknown.is_empty() {
        report.unreadable(path.to_owned(), "has an unknown key");
    }
    !unknown.is_empty()
}

/// Finds the section with this path. Its keys can contain dots.
fn find<'a>(values: &'a mut Value, path: &str) -> Option<&'a mut Value> {
    if path.is_empty() {
        return Some(values);
    }
    let ValueKind::Table(table) = &mut values.kind else { return None };
    if table.contains_key(path) {
        return table.get_mut(path);
    }
    table
        .iter_mut()
        .find_map(|(name, value)| find(value, path.strip_prefix(name.as_str())?.strip_prefix('.')?))
}

/// Removes the value of a key. An item of a list leaves a gap, so that the others keep their numbers.
fn remove(values: &mut Value, key: &str) -> Option<Value> {
    let key = key.strip_prefix('.').unwrap_or(key);
    match &mut values.kind {
        ValueKind::Table(table) => table.remove(key).or_else(|| {
            table.iter_mut().find_map(|(name, value)| remove(value, key.strip_prefix(name.as_str())?))
        }),
        ValueKind::Array(items) => {
            let (index, rest) = key.strip_prefix('[')?.split_once(']')?;
            let item = items.get_mut(index.parse::<usize>().ok()?)?;
            let is_there = item.kind != ValueKind::Nil;
            if rest.is_empty() { is_there.then(|| std::mem::take(item)) } else { remove(item, rest) }
        }
        _ => None,
    }
}
