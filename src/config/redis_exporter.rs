//! Converts the flags and environment variables of redis_exporter into a configuration of this exporter.

mod arguments;
mod flags;
mod password_file;
mod single_keys;

use std::collections::BTreeMap;

use itertools::Itertools;
use secrecy::{ExposeSecret, SecretString};

use super::credentials::is_same_secret;
use super::paths::{NO_PATH, can_be_path};
use super::seed::{Seed, resolve_lone_words};
use arguments::{Argument, describe_unknown_flag, parse_flag};
use flags::{Counterpart, FLAGS, Flag};
use password_file::PasswordFile;
use rce_cluster::model::control_characters::escape_in_json;
use rce_cluster::model::text_encoding::trim_pasted;
use single_keys::{FLAGS_WITH_KEYS, SingleKeys};

/// Where the converted configuration expects the password.
const PASSWORD_FILE: &str = "/etc/redis-cluster-exporter/password";

const HEADER: &str = "\
# Made from the settings of redis_exporter. Port 19121 differs from its port, so that both can run at the same time.
clusters:
";

const NO_ADDRESS: &str = "redis.addr is empty, so redis_exporter gets its targets from Prometheus: \
    add one target of that scrape job, as in --redis.addr=redis://10.0.0.1:6379";

const COMMAND_STATS: &str = "    \
    # Metrics of each command on each node, which are most of the series of redis_exporter. Remove this line if no dashboard uses them.
    command_stats: true
    # Turn this on if a dashboard uses redis_latency_percentiles_usec. It adds three series for each command and node.
    #latency_stats: true
";

const CLIENT_STATS: &str = "    \
    # In the place of the series for each connection: connections and commands by user and client name.
    client_stats: true
";

const KEY_PREFIXES: &str = "    \
    # In the place of the key groups, whose patterns are not used: keys and memory by the text before the first separator.
    # The command `access` prints the permissions for that.
    key_prefixes: true
    #key_prefix_separator: \":\"
";

const WITHHELD_USER: &str = "    # Warning: the user name is left out, because it may be the password. Add `username` if the cluster has such a user.\n";

const DOUBTFUL_USER: &str = "    # Warning: this word stands alone before the @ of the address. Remove the line if it is no user name.\n";

/// A value that redis_exporter was given.
struct Given {
    value: SecretString,
    /// The flag or environment variable.
    origin: String,
}

/// The settings of a redis_exporter, by name of the flag.
struct GivenSettings(BTreeMap<&'static str, Given>);

/// A converted configuration.
pub struct Conversion {
    pub text: String,
    /// The flags that were left out because they are unknown. The text has these warnings as comments, too.
    pub warnings: Vec<String>,
}

/// The words that Go reads as the value of a switch.
const SWITCH_VALUES: [&str; 6] = ["1", "t", "true", "0", "f", "false"];

/// Converts a command line of redis_exporter, without its program name, and its environment into a configuration file.
/// Passwords are never part of it: it names a file for them.
///
/// # Errors
/// An argument is no flag, the address is invalid or unknown, or the password file is damaged.
pub fn convert_redis_exporter(
    arguments: &[String],
    environment: &BTreeMap<String, String>,
) -> Result<Conversion, String> {
    let (settings, warnings) = GivenSettings::read(arguments, environment)?;
    settings.check_paths()?;
    let file = settings.text("redis.password-file").map(PasswordFile::read).transpose();
    let file = file.map_err(|error| format!("redis.password-file: {error}"))?;

    let one_node;
    let (clusters, remark) = match (settings.text("redis.addr"), &file) {
        (None | Some(""), Some(PasswordFile::Nodes(groups))) if !groups.is_empty() => (
            groups,
            "Nodes of the password file with the same login. Each cluster among them needs an entry of its own.",
        ),
        (Some(""), _) => return Err(NO_ADDRESS.to_owned()),
        (Some(address), _) => {
            one_node = vec![vec![
                replace_tcp_scheme(address).parse().map_err(|error| format!("redis.addr: {error}"))?,
            ]];
            (&one_node, "One node is enough: all others are found from it.")
        }
        (None, _) => {
            one_node = vec![vec!["localhost:6379".parse()?]];
            (
                &one_node,
                "No address was given: this is the default of redis_exporter. Replace it by any node of the cluster.",
            )
        }
    };

    let keys = settings.list_keys();
    let mut text = HEADER.to_owned();
    for (n, seeds) in clusters.iter().enumerate() {
        let suffix = if n == 0 { String::new() } else { format!("-{}", n + 1) };
        let addresses = seeds.iter().map(|seed| quote(&seed.without_login())).join(", ");
        text +=
            &format!("    # Value of the label redis_cluster: choose a name.\n  - name: default{suffix}\n");
        text += &format!("    # {remark}\n    seeds: [{addresses}]\n");
        text += &settings.credentials(&seeds[0], file.as_ref(), &suffix);
        if seeds[0].tls == Some(true) {
            text += &settings.tls();
        }
        if settings.is_on("cluster-discover-hostnames") {
            text += "    prefer_hostnames: true\n";
        }
        text += &keys.to_setting();
        if settings.is_on("export-client-list") {
            text += CLIENT_STATS;
        }
        if settings.text("check-key-groups").is_some() {
            text += KEY_PREFIXES;
        }
        text += COMMAND_STATS;
    }

    let uses_tls = clusters.iter().flatten().any(|seed| seed.tls == Some(true));
    text += &settings.log();
    text += &settings.missing(uses_tls, &keys);
    text += &warn_of_ignored_arguments(arguments);
    for warning in &warnings {
        text += &format!("\n# Warning: {warning}\n");
    }
    Ok(Conversion { text, warnings })
}

impl GivenSettings {
    /// Reads the environment and then the flags, which override it. Empty values are dropped, except that of `redis.addr`: an empty address
    /// tells redis_exporter not to use its default address. Also returns a warning for each unknown flag.
    fn read(
        arguments: &[String],
        environment: &BTreeMap<String, String>,
    ) -> Result<(Self, Vec<String>), String> {
        let mut settings = BTreeMap::new();
        let mut warnings = Vec::new();
        for flag in &FLAGS {
            let variable = flag.variable();
            if let Some(value) = environment.get(&variable) {
                settings.insert(flag.name, Given { value: trim_value(flag, value).into(), origin: variable });
            }
        }

        // A script with the line ends of Windows adds a carriage return to the last word of a line, or passes it alone.
        let mut rest = arguments.iter().enumerate().filter(|(_, argument)| *argument != "\r").peekable();
        rest.next_if(|(_, first)| is_program(first));
        while let Some((n, argument)) = rest.next() {
            // An error gives only the number of the argument, because its text may be the value of the previous flag.
            let parsed = parse_flag(argument.trim_end_matches('\r'));
            let (flag, value) = match parsed.map_err(|error| format!("argument {}: {error}", n + 1))? {
                Argument::Known(flag, value) => (flag, value),
                Argument::Unknown { name, has_value } => {
                    rest.next_if(|(_, next)| !has_value && !next.starts_with('-'));
                    warnings.push(describe_unknown_flag(name, n + 1));
                    continue;
                }
            };
            let value = match value {
                Some(value) => value,
                None if flag.is_switch => {
                    rest.next_if(|(_, next)| is_switch_value(next)).map_or("true", |(_, next)| next)
                }
                None => rest.next().ok_or_else(|| format!("--{} needs a value", flag.name))?.1,
            };
            settings.insert(
                flag.name,
                Given { value: trim_value(flag, value).into(), origin: format!("--{}", flag.name) },
            );
        }

        settings.retain(|flag, given| *flag == "redis.addr" || !given.value.expose_secret().is_empty());
        Ok((Self(settings), warnings))
    }

    /// Checks that paths are paths, because the converted configuration repeats them.
    fn check_paths(&self) -> Result<(), String> {
        for (flag, given) in &self.0 {
            if flag.ends_with("-file") && !can_be_path(given.value.expose_secret()) {
                return Err(format!("{}: {NO_PATH}", given.origin));
            }
        }
        Ok(())
    }

    fn text(&self, flag: &str) -> Option<&str> {
        self.0.get(flag).map(|given| given.value.expose_secret())
    }

    fn is_on(&self, flag: &str) -> bool {
        self.text(flag).is_some_and(is_true)
    }

    fn list_keys(&self) -> SingleKeys {
        let mut keys = SingleKeys::default();
        for given in FLAGS_WITH_KEYS.iter().filter_map(|flag| self.0.get(flag)) {
            keys.add_list(&given.origin, given.value.expose_secret());
        }
        keys
    }

    /// Writes the lines `username` and `password_file` of a cluster. If the user has to create that file, a comment names the source of the
    /// password.
    fn credentials(&self, seed: &Seed, file: Option<&PasswordFile>, suffix: &str) -> String {
        let user = self.username(seed, file);
        let origin = self.0.get("redis.password-file").map_or("", |given| &given.origin);
        let source = match (file, self.0.get("redis.password")) {
            (Some(PasswordFile::Plain(path, _)), _) => {
                return format!("{user}    password_file: {}\n", quote(&path.to_string_lossy()));
            }
            (Some(PasswordFile::Unreadable), _) => {
                format!("The file of {origin} cannot be read here. Write the password of this cluster alone")
            }
            (Some(file), _) if !file.lists_without_password(seed) => {
                format!(
                    "The file of {origin} has the passwords of many addresses, as JSON. Write the one of this cluster alone"
                )
            }
            (_, Some(given)) => format!("Write the password that {} gives", given.origin),
            _ if seed.password.is_some() || seed.has_lone_word => {
                "Write the password in the address of redis_exporter".to_owned()
            }
            _ => return String::new(),
        };

        format!(
            "{user}    # {source} into this file; it is read for every connection.\n    password_file: {PASSWORD_FILE}{suffix}\n"
        )
    }

    /// Writes the line `username` of a cluster. If the name is or may be the password, it writes a warning instead.
    fn username(&self, seed: &Seed, file: Option<&PasswordFile>) -> String {
        let has_file = file.is_some_and(|file| !file.lists_without_password(seed));
        let given = self.0.get("redis.password").map(|given| &given.value);
        let mut resolved = [seed.clone()];
        resolve_lone_words(&mut resolved, has_file || given.is_some());
        let in_seed = resolved[0].username.as_ref().map(ExposeSecret::expose_secret);
        let Some(user) = self.text("redis.user").or(in_seed) else { return String::new() };

        let is_doubtful = seed.has_lone_word && Some(user) == in_seed;
        let in_file = file.map(PasswordFile::list_passwords).unwrap_or_default();
        let mut passwords = given.into_iter().chain(&seed.password).chain(in_file);
        if passwords.any(|password| is_same_secret(user, password))
            || (is_doubtful && matches!(file, Some(PasswordFile::Unreadable)))
        {
            return WITHHELD_USER.to_owned();
        }

        // The word in `redis://word@host` is probably a user name here, as in the addresses of redis_exporter's password file. That is not
        // certain, so it gets a warning.
        let is_warned = is_doubtful && seed.password.is_none();
        format!("{}    username: {}\n", if is_warned { DOUBTFUL_USER } else { "" }, quote(user))
    }

    fn tls(&self) -> String {
        let keys = [
            ("ca_file", "tls-ca-cert-file"),
            ("cert_file", "tls-client-cert-file"),
            ("key_file", "tls-client-key-file"),
            ("server_name", "tls-server-name"),
        ];

        let mut text = String::new();
        for (key, flag) in keys {
            if let Some(value) = self.text(flag) {
                text += &format!("      {key}: {}\n", quote(value));
            }
        }
        if self.is_on("skip-tls-verification") {
            text += "      insecure_skip_verify: true\n";
        }

        if text.is_empty() { text } else { format!("    tls:\n{text}") }
    }

    fn log(&self) -> String {
        let level = match self.text("log-level").map(str::to_lowercase).as_deref() {
            _ if self.is_on("debug") => "debug",
            Some("trace") => "trace",
            Some("debug") => "debug",
            Some("warn" | "warning") => "warn",
            Some("error" | "fatal" | "panic") => "error",
            _ => "info",
        };
        let is_json = self.text("log-format") == Some("json");
        let level = if level == "info" { String::new() } else { format!("  level: {level}\n") };
        let format = if is_json { "  format: json\n" } else { "" };
        if level.is_empty() && !is_json { String::new() } else { format!("log:\n{level}{format}") }
    }

    /// Writes a comment for each given setting of redis_exporter that was not converted, with the reason.
    fn missing(&self, uses_tls: bool, keys: &SingleKeys) -> String {
        let mut text = keys.describe_left_out();
        for flag in &FLAGS {
            let Some(given) = self.0.get(flag.name) else { continue };
            let is_off = flag.is_switch && !is_true(given.value.expose_secret());
            let reason = match flag.counterpart {
                Counterpart::Missing(reason) if !is_off => reason,
                Counterpart::Converted if !uses_tls && flag.name.contains("tls-") && !is_off => {
                    "redis_exporter uses TLS only if the address begins with rediss://"
                }
                Counterpart::Converted if flag.name == "redis.user" && !self.has_password() => {
                    "redis_exporter sends no user name without a password"
                }
                _ => continue,
            };
            text += &format!("# {}: {reason}.\n", given.origin);
        }

        if text.is_empty() { text } else { format!("\n# Not converted:\n{text}") }
    }

    fn has_password(&self) -> bool {
        let in_address = self.text("redis.addr").is_some_and(|address| address.contains('@'));
        self.0.contains_key("redis.password") || self.0.contains_key("redis.password-file") || in_address
    }
}

/// redis_exporter takes `tcp://` for `redis://`.
fn replace_tcp_scheme(address: &str) -> String {
    address.strip_prefix("tcp://").map_or_else(|| address.to_owned(), |rest| format!("redis://{rest}"))
}

/// Whether an argument is the path of redis_exporter itself, as in a command line that was copied from a systemd unit.
fn is_program(argument: &str) -> bool {
    let name = argument.rsplit('/').next().unwrap_or_default().replace('-', "_");
    !argument.starts_with('-') && name.ends_with("redis_exporter")
}

fn is_switch_value(argument: &str) -> bool {
    SWITCH_VALUES.iter().any(|word| argument.trim_end_matches('\r').eq_ignore_ascii_case(word))
}

/// Writes a warning if a switch has its value in a separate argument, as in `--debug false`, and that makes a difference. redis_exporter
/// then turns the switch on and ignores all later arguments, while the conversion uses them as they are written.
fn warn_of_ignored_arguments(arguments: &[String]) -> String {
    for (n, (first, value)) in arguments.iter().tuple_windows().enumerate() {
        if let Ok(Argument::Known(flag @ Flag { is_switch: true, .. }, None)) = parse_flag(first)
            && is_switch_value(value)
            && (!is_true(value.trim_end()) || n + 2 < arguments.len())
        {
            return format!(
                "\n# Warning: redis_exporter turns --{} on whatever value follows as a separate argument, and ignores all later \
                 arguments.\n# This file uses the values as they are written.\n",
                flag.name
            );
        }
    }
    String::new()
}

/// Removes line ends from a value, which an environment file can add. Except in a password, it also removes surrounding spaces and quotes.
fn trim_value<'a>(flag: &Flag, value: &'a str) -> &'a str {
    if flag.name == "redis.password" { value.trim_end_matches(['\r', '\n']) } else { trim_pasted(value) }
}

fn is_true(text: &str) -> bool {
    ["1", "t", "true"].iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// Quotes a text for YAML, which reads strings of JSON.
fn quote(text: &str) -> String {
    escape_in_json(&serde_json::Value::from(text).to_string())
}
