//! Removes from the settings of a cluster what is a password, or can be one.

use std::path::Path;

use secrecy::{ExposeSecret, SecretString};
use serde_json::Value;

use super::Keys;
use crate::credentials::{Secret, is_command_line, is_same_secret};
use crate::seed::{Seed, resolve_lone_words};

const PASSWORD_KEYS: [&str; 3] = ["password", "password_file", "password_command"];

/// Removes the secrets from the settings of a cluster. Returns instructions that tell the user how to add them again.
pub(super) fn remove_secrets(cluster: &mut Keys) -> Vec<String> {
    let name = cluster.get("name").map(Value::to_string).unwrap_or_default();
    let seeds = take_logins_from_seeds(cluster);
    let given = cluster.remove("password").map(|value| SecretString::from(to_text(&value)));
    let given = given.or_else(|| seeds.iter().find_map(|seed| seed.password.clone()));
    if let Some(username) = seeds.iter().find_map(|seed| seed.username.as_ref()) {
        cluster.insert("username".to_owned(), username.expose_secret().into());
    }

    let mut tasks = Vec::new();
    let password = given.clone().or_else(|| read_password_file(cluster));
    let may_be_password = match (cluster.get("username"), &password) {
        (Some(username), Some(password)) => is_same_secret(&to_text(username), password),
        _ => seeds.iter().any(|seed| seed.has_lone_word),
    };
    if may_be_password {
        cluster.remove("username");
        let task = add_file(cluster, &name, "username");
        tasks.push(format!("{task}; or remove username_file if the cluster has only a password"));
    }

    if given.is_some() {
        tasks.push(add_file(cluster, &name, "password"));
    }
    if remove_arguments(cluster) {
        tasks.push(format!("add the arguments of password_command of {name} in config.yaml"));
    }
    tasks
}

/// Removes user names and passwords from the seeds of a cluster. Returns the parsed seeds, which still have them.
fn take_logins_from_seeds(cluster: &mut Keys) -> Vec<Seed> {
    let mut seeds = Vec::new();
    for text in cluster.get_mut("seeds").and_then(Value::as_array_mut).into_iter().flatten() {
        let Some(Ok(seed)) = text.as_str().map(str::parse::<Seed>) else { continue };
        *text = seed.without_login().into();
        seeds.push(seed);
    }
    resolve_lone_words(&mut seeds, PASSWORD_KEYS.iter().any(|key| cluster.contains_key(*key)));
    seeds
}

fn to_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Reads the `password_file` of a cluster. Returns `None` unless it is a regular file, because the content of a pipe would be
/// gone afterwards.
fn read_password_file(cluster: &Keys) -> Option<SecretString> {
    let path = Path::new(cluster.get("password_file")?.as_str()?);
    path.is_file().then(|| Secret::File(path.to_owned()).read().ok())?
}

/// Adds the key `username_file` or `password_file` to a cluster, depending on `what`. Returns the instruction to write that file.
fn add_file(cluster: &mut Keys, name: &str, what: &str) -> String {
    let file = format!("{}.{what}", name.trim_matches('"'));
    cluster.insert(format!("{what}_file"), file.as_str().into());
    format!("write the {what} of {name} into {file}, next to config.yaml")
}

/// Removes the arguments of `password_command`, because they can hold secrets. Returns whether there were any.
fn remove_arguments(cluster: &mut Keys) -> bool {
    let Some(words) = cluster.get_mut("password_command").and_then(Value::as_array_mut) else { return false };
    let first = words.first().map(to_text).unwrap_or_default();
    if is_command_line(&first) {
        // A command line can begin with variables, whose values can be quoted and contain spaces.
        let program = first.split_whitespace().next().filter(|word| !word.contains('='));
        *words = vec![program.unwrap_or("PROGRAM").into()];
        return true;
    }
    let has_arguments = words.len() > 1;
    words.truncate(1);
    has_arguments
}
