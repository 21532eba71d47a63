//! Validation of one cluster, which has been merged over the defaults already.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use secrecy::{ExposeSecret, SecretString};

use super::watched_keys::{add_schedules, read_key_names};
use crate::credentials::is_command_line;
use crate::errors::{Section, Suggestion, suggest};
use crate::raw::RawCluster;
use crate::read::Keys;
use crate::seed::{self, Seed};
use crate::tls_key::TlsKey;
use crate::{Cluster, Credentials, DEFAULT_SEPARATOR, PasswordProgram, Secret, Tls};
use rce_cluster::commands::OptIns;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::check_limits::Expect;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::control_characters::is_misleading;
use rce_cluster::model::operator::Operator;
use rce_cluster::model::service::ServiceSettings;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_cluster::model::units::{Text, quote_value};
use rce_diagnosis::checks::{CHECKS, CheckSettings};

/// Longest name of a cluster, of its owner and of its environment, in bytes.
const LONGEST_NAME: usize = 128;

/// Longest value of a key below `operator`, in bytes. It is short because each printed command repeats the value.
const LONGEST_CALL: usize = 200;

/// Validates a cluster. `file` is the configuration file, if the cluster is from there.
pub(super) fn validate(mut raw: RawCluster, file: Option<&Path>, section: &mut Section<'_>) -> Cluster {
    let mut seeds: Vec<Seed> = raw.seeds.drain(..).flatten().collect();
    if seeds.is_empty() {
        section.inconsistent("seeds", "missing: wanted at least one address such as 10.0.0.1:6379");
    }

    let credentials = read_credentials(section, &raw, &mut seeds);
    check_size(section, raw.expect.0);
    let checks: BTreeMap<_, _> = raw.checks.into_iter().map(|(code, Keys(check))| (code, check)).collect();
    check_codes(section, &checks);
    let tls = read_tls(section, raw.tls, &seeds);

    let facts = raw.service_facts.0;
    if let Some(ratio) = facts.maxmemory_ratio.filter(|ratio| *ratio <= 0.0 || *ratio > 1.0) {
        section
            .invalid("service_facts.maxmemory_ratio", format!("{ratio}: wanted more than 0 and at most 1"));
    }

    let seed_hosts = seeds.iter().filter_map(|seed| seed.target.host()).map(str::to_owned).collect();
    let name = read_name(section, raw.name);
    let operator = Operator {
        username: read_command_part(section, "operator.username", raw.operator.0.username),
        redis_cli: read_command_part(section, "operator.redis_cli", raw.operator.0.redis_cli),
        exporter: read_command_part(section, "operator.exporter", raw.operator.0.exporter),
        configuration: file.map(|file| (file.to_owned(), Arc::clone(&name))),
        needs_login: credentials.password.is_some() || credentials.password_command.is_some(),
        login_options: if file.is_some() { String::new() } else { write_login_options(&credentials) },
        is_user_doubtful: seeds.iter().any(|seed| seed.has_lone_word),
        seeds: seeds.iter().map(|seed| seed.target.clone()).collect(),
        named_seed: seeds
            .iter()
            .map(|seed| &seed.target)
            .find(|seed| seed.named_address().is_some())
            .cloned(),
    };

    let mut watched_keys = read_key_names(section, "watched_keys", raw.watched_keys);
    let watched_schedules = read_key_names(section, "watched_schedules", raw.watched_schedules);
    add_schedules(section, &mut watched_keys, &watched_schedules);

    Cluster {
        name,
        credentials,
        address_map: read_address_map(section, raw.address_map),
        prefer_hostnames: raw.prefer_hostnames,
        service: ServiceSettings { service: raw.service, facts, seed_hosts, uses_tls: tls.is_some() },
        labels: ClusterLabels {
            owner: read_label(section, "owner", raw.owner),
            environment: read_label(section, "environment", raw.environment),
        },
        operator: Arc::new(operator),
        tls,
        expect: raw.expect.0,
        limits: raw.limits.0,
        checks,
        command_stats: raw.command_stats,
        opt_ins: OptIns {
            latency_stats: raw.latency_stats,
            hot_keys: raw.hot_keys,
            client_stats: raw.client_stats,
            key_prefixes: raw.key_prefixes,
        },
        key_prefix_separator: read_separator(section, raw.key_prefix_separator),
        connection_probes: raw.connection_probes.unwrap_or(true),
        stall_pings: raw.stall_pings.unwrap_or(true),
        name_lookups: raw.name_lookups.unwrap_or(true),
        watched_keys,
        watched_schedules,
        seeds: seeds.into_iter().map(|seed| seed.target).collect(),
    }
}

/// Writes the flags `--cluster.username` and `--cluster.password-file` for printed commands of the exporter. The text is empty unless the
/// password is in an existing file, because any other path may be a password in the wrong place.
fn write_login_options(credentials: &Credentials) -> String {
    let file = match &credentials.password {
        Some(Secret::File(file)) if file.is_file() => std::path::absolute(file).unwrap_or_default(),
        _ => return String::new(),
    };
    let user = match &credentials.username {
        Some(Secret::Value(name)) => format!("--cluster.username {} ", quote_for_shell(name.expose_secret())),
        _ => String::new(),
    };
    format!("{user}--cluster.password-file {}", quote_for_shell(&file.to_string_lossy()))
}

fn read_name(section: &mut Section<'_>, name: Option<String>) -> Arc<str> {
    let Some(name) = name else {
        section.inconsistent("name", "missing: wanted the value of the label redis_cluster");
        return Arc::default();
    };
    if name.is_empty() || name.len() > LONGEST_NAME || name.contains(|c: char| c == '/' || c.is_control()) {
        section.invalid("name", format!("wanted 1 to {LONGEST_NAME} bytes without / and control characters"));
    }
    name.into()
}

/// Validates the value of the label `owner` or `environment`. Alertmanager's routes compare it exactly, so an invisible character or a
/// space at the end would send alerts to the wrong team.
fn read_label(section: &mut Section<'_>, key: &str, value: Option<String>) -> Option<Arc<str>> {
    let value = value?;
    if value.is_empty() {
        section.invalid(key, "empty: leave the key out, or write it without a value to remove a default");
    } else if value.len() > LONGEST_NAME || value.contains(is_misleading) || value.trim() != value {
        let wanted = format!(
            "wanted 1 to {LONGEST_NAME} bytes without control characters, and no space at either end"
        );
        section.invalid(key, wanted);
    }
    Some(value.into())
}

fn read_separator(section: &mut Section<'_>, separator: Option<String>) -> Arc<str> {
    let separator = separator.as_deref().unwrap_or(DEFAULT_SEPARATOR);
    if separator.is_empty() {
        section
            .invalid("key_prefix_separator", "empty: wanted the text that follows a prefix, such as \":\"");
    }
    separator.into()
}

/// Validates a text that becomes part of printed commands. Invisible characters are refused, because people paste these commands into a
/// shell. Backquotes are refused, because they would end the code span in a notification.
fn read_command_part(section: &mut Section<'_>, key: &str, value: Option<String>) -> Option<String> {
    let value = value?.trim().to_owned();
    if value.is_empty() || value.len() > LONGEST_CALL || value.contains(|c| is_misleading(c) || c == '`') {
        let wanted = format!(
            "wanted 1 to {LONGEST_CALL} bytes on one line, without control characters and backquotes"
        );
        section.invalid(key, wanted);
    }
    Some(value)
}

fn read_credentials(section: &mut Section<'_>, raw: &RawCluster, seeds: &mut [Seed]) -> Credentials {
    let has_key = raw.password.is_some() || raw.password_file.is_some() || raw.password_command.is_some();
    seed::resolve_lone_words(seeds, has_key);
    if seeds.iter().any(|seed| seed.has_lone_word) {
        section.warn("seeds", seed::LONE_WORD);
    }

    let usernames: Vec<_> = seeds.iter().flat_map(|seed| &seed.username).collect();
    let passwords: Vec<_> = seeds.iter().flat_map(|seed| &seed.password).collect();
    let password_command = read_password_program(section, raw, !passwords.is_empty());
    let username = read_secret(section, "username", &raw.username, &raw.username_file, &usernames);
    let password = read_secret(section, "password", &raw.password, &raw.password_file, &passwords);

    if username.is_some() && !has_key && passwords.is_empty() {
        section.inconsistent("username", "a user without password, password_file or password_command");
    }
    Credentials { username, password, password_command }
}

/// Takes a user name or password from the key itself, from its file, or from the seeds. Only one of them may have it.
fn read_secret(
    section: &mut Section<'_>,
    what: &str,
    value: &Option<SecretString>,
    file: &Option<PathBuf>,
    in_seeds: &[&SecretString],
) -> Option<Secret> {
    let distinct: BTreeSet<&str> = in_seeds.iter().map(|secret| secret.expose_secret()).collect();
    if distinct.len() > 1 {
        section.invalid("seeds", format!("the seeds name different {what}s: wanted one"));
    }

    match (value, file, in_seeds.first()) {
        (Some(value), ..) if value.expose_secret().is_empty() => {
            section.invalid(what, "empty: leave the key out");
        }
        (Some(_), Some(_), _) => {
            section.invalid(what, format!("{what} and {what}_file are both given: wanted one"));
        }
        (Some(value), None, Some(_)) if distinct.iter().any(|other| *other != value.expose_secret()) => {
            section.invalid(what, format!("differs from the {what} in the seeds: wanted one"));
        }
        (None, Some(_), Some(_)) => {
            section.invalid(&format!("{what}_file"), format!("the seeds name a {what} too: wanted one"));
        }
        (Some(value), ..) => return Some(Secret::Value(value.clone())),
        (None, Some(file), None) => return Some(Secret::File(file.clone())),
        (None, None, in_seed) => return in_seed.map(|secret| Secret::Value((*secret).clone())),
    }
    None
}

/// Validates the program that prints the password. With such a program, no other key or seed may have a password.
fn read_password_program(
    section: &mut Section<'_>,
    raw: &RawCluster,
    in_seeds: bool,
) -> Option<PasswordProgram> {
    let mut words = raw.password_command.as_ref()?.iter().map(|Text(word)| word.clone());
    let program = words.next().unwrap_or_default();

    let message = if raw.password.is_some() || raw.password_file.is_some() {
        let other = if raw.password.is_some() { "password" } else { "password_file" };
        format!("{other} and password_command are both given: wanted one")
    } else if in_seeds {
        "the seeds name a password too: wanted one".to_owned()
    } else if program.is_empty() {
        "no program: wanted a list such as [/usr/bin/print-token, --user, monitor]".to_owned()
    } else if program.contains('/') && !program.starts_with('/') {
        "a relative path: wanted an absolute one, or a name to find in PATH".to_owned()
    } else {
        let program = PasswordProgram { program, arguments: words.collect() };
        if is_command_line(&program.program) {
            section.warn(
                "password_command",
                "no shell splits this text into words: wanted a list such as [print-token, --user, monitor]",
            );
        }
        return Some(program);
    };
    section.invalid("password_command", message);
    None
}

fn read_tls(section: &mut Section<'_>, key: TlsKey, seeds: &[Seed]) -> Option<Tls> {
    let has_tls_seed = seeds.iter().any(|seed| seed.tls == Some(true));
    if has_tls_seed && seeds.iter().any(|seed| seed.tls != Some(true) && seed.target.host().is_some()) {
        section.invalid("seeds", "some are TLS and some are not: wanted one of both");
    } else if matches!(key, TlsKey::On(_)) && seeds.iter().any(|seed| seed.tls == Some(false)) {
        let message = "the seeds are redis:// or valkey://, which is without TLS: wanted one of both";
        section.invalid("tls", message);
    } else if matches!(key, TlsKey::Off) && has_tls_seed {
        section.invalid(
            "tls",
            "false, but the seeds are rediss:// or valkeys://, which is with TLS: wanted one of both",
        );
    }

    let tls = match key {
        TlsKey::On(tls) => tls,
        TlsKey::Empty => Tls { is_ambiguous: !has_tls_seed, ..Tls::default() },
        TlsKey::Absent | TlsKey::Off => return has_tls_seed.then(Tls::default),
    };

    if tls.cert_file.is_some() != tls.key_file.is_some() {
        section.inconsistent("tls", "cert_file and key_file go together");
    }
    if let Some(name) = &tls.server_name
        && rustls::pki_types::ServerName::try_from(name.as_str()).is_err()
    {
        section.invalid(
            "tls.server_name",
            format!("{} is neither a DNS name nor an IP address", quote_value(name)),
        );
    }
    Some(tls)
}

fn read_address_map(section: &mut Section<'_>, raw: BTreeMap<String, Text>) -> BTreeMap<Address, Target> {
    let mut map = BTreeMap::new();
    for (from, Text(to)) in raw {
        match (seed::address(&from), seed::target(&to)) {
            (Ok(from), Ok(to)) => {
                map.insert(from, to);
            }
            (Err(error), _) => section.invalid(&format!("address_map.{from}"), error.to_string()),
            (_, Err(message)) => section.invalid(&format!("address_map.{from}"), message),
        }
    }
    map
}

fn check_size(section: &mut Section<'_>, expect: Expect) {
    let replicas = expect.replicas_per_primary.unwrap_or(0);
    let least = u64::from(expect.primaries.unwrap_or(0)) * (1 + u64::from(replicas));
    if let Some(nodes) = expect.nodes.filter(|nodes| u64::from(*nodes) < least) {
        let message = format!("{nodes} is less than the {least} that primaries and replicas make");
        section.inconsistent("expect.nodes", message);
    }
}

fn check_codes(section: &mut Section<'_>, checks: &BTreeMap<String, CheckSettings>) {
    let codes = CHECKS.iter().map(|check| check.code);
    for code in checks.keys().filter(|code| !codes.clone().any(|known| known == **code)) {
        // The code is compared in lower case, because keys from environment variables have lost their letter case.
        let name = code.to_lowercase();
        let without_prefix = name.trim_start_matches("rediscluster");
        let of_alert = codes.clone().find(|known| known.replace('_', "") == without_prefix);

        let message = match (of_alert, suggest(code, codes.clone())) {
            (Some(known), _) => format!("found the name of an alert, wanted that of its check: write `{known}`"),
            (_, similar @ Suggestion::Similar(_)) => format!("unknown check, {similar}"),
            _ if without_prefix != name => {
                "no check has this alert: the command `checks` lists them; change other alerts in exporter.rules.yml".to_owned()
            }
            _ => "unknown check".to_owned(),
        };
        section.invalid(&format!("checks.{code}"), message);
    }
}
