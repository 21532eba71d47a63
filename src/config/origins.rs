//! Where values were given, for error messages: lines of the file, environment variables, flags.

use std::collections::{BTreeMap, BTreeSet};

use serde_saphyr::granit_parser::{Event, Parser};
use toml::de::{DeTable, DeValue};

use super::errors::{ConfigErrors, KeyError, MAX_SHOWN, Origin, Report, format_error, join, parent};
use super::file::ConfigFile;
use super::sources::PREFIX;
use super::stray_characters::find_stray_characters;

/// Returns the errors of a report, or its warnings if it has no errors. Each message gets the place of its key, in the `file` or
/// `outside_file`.
pub(super) fn locate_errors(
    report: Report,
    file: Option<&ConfigFile>,
    outside_file: BTreeMap<String, Origin>,
) -> Result<Vec<String>, ConfigErrors> {
    let is_valid = report.errors.is_empty();
    let entries = if is_valid { report.warnings } else { report.errors };

    let mut offsets = match file {
        Some(file) if !entries.is_empty() => find_key_offsets(file),
        _ => BTreeMap::new(),
    };
    // A cluster that is given outside the file replaces those of the file.
    if outside_file.keys().any(|key| key.starts_with("clusters[")) {
        offsets.retain(|key, _| !key.starts_with("clusters"));
    }

    let origins = Origins { file, offsets, outside_file };
    let mut sorted: BTreeSet<_> = entries.into_iter().map(|error| origins.locate(error)).collect();
    if let Some(file) = file {
        for (offset, message) in find_stray_characters(&file.text) {
            sorted.insert((
                (Origin::File(file.path.clone()), Some(offset)),
                String::new(),
                message.to_owned(),
            ));
        }
    }

    let count = sorted.len();
    let mut lines = Vec::new();
    for ((origin, offset), path, message) in sorted.into_iter().take(MAX_SHOWN) {
        let origin = file.zip(offset).map_or(origin, |(file, offset)| file.line(offset));
        lines.push(format_error(&origin, &path, &message));
    }
    if count > MAX_SHOWN {
        lines.push(format!("and at least {} more", count - MAX_SHOWN));
    }

    if is_valid { Ok(lines) } else { Err(ConfigErrors(lines)) }
}

/// Where a key was given, with its byte offset if it is in the file. The offset is converted to a line only for errors that are shown.
type Place = (Origin, Option<usize>);

/// Where each key was given.
struct Origins<'a> {
    file: Option<&'a ConfigFile>,
    /// Offsets of the keys in the file.
    offsets: BTreeMap<String, usize>,
    /// Keys that environment and command line set.
    outside_file: BTreeMap<String, Origin>,
}

impl Origins<'_> {
    /// Returns the place of an error, the printed part of its path, and its message. The place is that of the key, or else of the nearest
    /// enclosing section. For a value that a cluster inherits, it is the place in `defaults`.
    fn locate(&self, KeyError { path, hidden, message, .. }: KeyError) -> (Place, String, String) {
        let in_cluster = path.strip_prefix("clusters[").and_then(|path| path.split_once("]."));
        let path = match in_cluster.map(|(_, key)| format!("defaults.{key}")) {
            Some(shared) if self.get(&path).is_none() && self.get(&shared).is_some() => shared,
            _ => path,
        };

        let shown = path.get(..path.len() - hidden).unwrap_or_default();
        let origin =
            std::iter::successors(Some(path.as_str()), |path| parent(path)).find_map(|path| self.get(path));
        let origin = match origin {
            Some((Origin::Variable(name), _)) if hidden > 0 => {
                (Origin::Variable(hide_unknown_keys(&name, shown)), None)
            }
            Some(origin) => origin,
            None => (self.file.map_or(Origin::Nowhere, |file| Origin::File(file.path.clone())), None),
        };
        (origin, shown.to_owned(), message)
    }

    fn get(&self, path: &str) -> Option<Place> {
        match self.outside_file.get(path) {
            Some(origin) => Some((origin.clone(), None)),
            None => Some((Origin::File(self.file?.path.clone()), Some(*self.offsets.get(path)?))),
        }
    }
}

/// Shortens the name of an environment variable to the keys in the `known` path, because the unknown rest may be a secret. The rest becomes
/// `…`.
fn hide_unknown_keys(name: &str, known: &str) -> String {
    let keys = name.strip_prefix(PREFIX).unwrap_or(name).split("__");
    let known = keys.take(known.split('.').filter(|key| !key.is_empty()).count());
    format!("{PREFIX}{}…", known.map(|key| format!("{key}__")).collect::<String>())
}

/// Finds the offsets of all keys and list items in a file.
fn find_key_offsets(file: &ConfigFile) -> BTreeMap<String, usize> {
    let mut keys = BTreeMap::new();
    if file.is_toml()
        && let Ok(root) = DeTable::parse(&file.text)
    {
        add_toml_keys(&DeValue::Table(root.into_inner()), "", &mut keys);
        return keys;
    }

    let events = Parser::new_from_str(&file.text).map_while(Result::ok);
    let mut events = events
        .filter(|(event, _)| event.is_node() || matches!(event, Event::MappingEnd | Event::SequenceEnd))
        .map(|(event, span)| (event, span.byte_range().unwrap_or_default().start));
    if let Some((root, _)) = events.next() {
        add_yaml_keys(&root, "", &mut events, &mut keys);
    }
    keys
}

fn add_toml_keys(value: &DeValue<'_>, path: &str, keys: &mut BTreeMap<String, usize>) {
    for (key, value) in value.as_table().into_iter().flatten() {
        let path = join(path, key.get_ref());
        add_toml_keys(value.get_ref(), &path, keys);
        keys.insert(path, key.span().start);
    }
    for (n, item) in value.as_array().into_iter().flatten().enumerate() {
        let path = format!("{path}[{n}]");
        add_toml_keys(item.get_ref(), &path, keys);
        keys.insert(path, item.span().start);
    }
}

/// Adds the keys in the map or list that begins with `start`. `rest` are the events after it.
fn add_yaml_keys<'a>(
    start: &Event<'_>,
    path: &str,
    rest: &mut dyn Iterator<Item = (Event<'a>, usize)>,
    keys: &mut BTreeMap<String, usize>,
) {
    let is_map = match start {
        Event::MappingStart(..) => true,
        Event::SequenceStart(..) => false,
        _ => return,
    };

    for n in 0.. {
        let (path, offset, value) = match rest.next() {
            None | Some((Event::MappingEnd | Event::SequenceEnd, _)) => return,
            Some((Event::Scalar(key, ..), offset)) if is_map => (join(path, &key), offset, rest.next()),
            Some((item, offset)) => (format!("{path}[{n}]"), offset, Some((item, offset))),
        };
        if let Some((value, _)) = value {
            add_yaml_keys(&value, &path, rest, keys);
        }
        keys.insert(path, offset);
    }
}
