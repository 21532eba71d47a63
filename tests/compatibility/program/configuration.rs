//! Configurations that were written for released versions are valid for this program and mean the same.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use itertools::Itertools;
use rce_cluster::model::finding::Severity;
use rce_config::{Cluster, Config, PREFIX, Secret, Sources, load, web_config};
use secrecy::ExposeSecret;
use serde_json::{Value as Json, json};

use super::{read, read_json, released};
use common::authority::Authority;
use rce_generate::config_example::config_keys;

/// A copy of a version's configuration files, with the certificates that they name.
pub(super) fn directory_with_certificates(version: &Path) -> Authority {
    let directory = Authority::new();
    let (certificate, _) = directory.issue("server", "localhost");
    fs::rename(certificate, directory.path("server.crt")).unwrap();
    for file in ["config.yaml", "web.yml"] {
        fs::copy(version.join(file), directory.path(file)).unwrap();
    }
    directory
}

/// What the configuration file and each environment mean, by key.
fn meanings(version: &Path) -> Json {
    let directory = directory_with_certificates(version);
    let file = Sources { file: Some(directory.path("config.yaml")), ..Sources::default() };

    // Relative paths in variables start where the program runs.
    let web_file = directory.path("web.yml").display().to_string();
    let environments = read(&version.join("environment")).replace("=web.yml", &format!("={web_file}"));
    let environments = environments.split("\n\n").map(|lines| {
        let variables = lines.lines().map(|line| line.split_once('=').unwrap());
        let environment = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Sources { environment, ..Sources::default() }
    });

    let meaning = |sources| describe(&load(&sources).unwrap_or_else(|errors| panic!("{errors}")));
    let meanings =
        json!({ "file": meaning(file), "environment": environments.map(meaning).collect::<Vec<_>>() });

    // Relative paths start at the directory of the file.
    let home = directory.path("").display().to_string();
    serde_json::from_str(&meanings.to_string().replace(&home, "")).unwrap()
}

/// The effective settings, by key.
pub(super) fn describe(config: &Config) -> Json {
    let Config { poll, clusters, shard, web, log, warnings: _, storage_path } = config;
    json!({
        "poll": {
            "interval": poll.interval.as_secs_f64(),
            "timeout": poll.timeout.as_secs_f64(),
            "slow_interval": poll.slow_interval.as_secs_f64(),
            "sweep_interval": poll.sweep_interval.as_secs_f64(),
            "concurrency": poll.concurrency,
        },
        "clusters": clusters.iter().map(|cluster| describe_cluster(cluster)).collect::<Vec<_>>(),
        "shard": shard.to_string(),
        "storage": { "path": storage_path },
        "web": {
            "listen_address": web.listen,
            "config_file": web.config_file,
            "access": web.config_file.as_deref().map(describe_access),
            "enable_lifecycle": web.enable_lifecycle,
            "max_connections": web.max_connections,
            "header_timeout": web.header_timeout.as_secs_f64(),
        },
        "log": { "level": log.level.to_string(), "format": format!("{:?}", log.format) },
    })
}

fn describe_access(web_file: &Path) -> Json {
    let access = web_config::read(web_file).outcome.unwrap();
    let headers = access.headers.iter().map(|(name, value)| format!("{name}: {}", value.to_str().unwrap()));
    json!({
        "tls": access.tls.is_some(),
        "needs_password": !access.users.is_empty(),
        "headers": headers.sorted().collect::<Vec<_>>(),
        "rate_limit": access.rate.map(|rate| json!([rate.interval.as_secs_f64(), rate.burst])),
    })
}

fn describe_cluster(cluster: &Cluster) -> Json {
    let secret = |secret: &Option<Secret>| match secret {
        Some(Secret::Value(value)) => json!(value.expose_secret()),
        Some(Secret::File(path)) => json!({ "file": path }),
        None => Json::Null,
    };
    let credentials = &cluster.credentials;
    let tls = cluster.tls.as_ref().map(|tls| {
        json!({
            "ca_file": tls.ca_file,
            "cert_file": tls.cert_file,
            "key_file": tls.key_file,
            "server_name": tls.server_name,
            "insecure_skip_verify": tls.insecure_skip_verify,
        })
    });
    let address_map = cluster.address_map.iter().map(|(from, to)| format!("{from} {to}"));
    let checks = cluster.checks.iter().map(|(check, settings)| {
        let severity = settings.severity.map(Severity::as_str);
        (check, json!({ "enabled": settings.enabled, "severity": severity }))
    });

    json!({
        "name": *cluster.name,
        "seeds": cluster.seeds.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "username": secret(&credentials.username),
        "password": secret(&credentials.password),
        "password_command": credentials.password_command.as_ref().map(|it| json!([it.program, it.arguments])),
        "tls": tls,
        "address_map": address_map.collect::<Vec<_>>(),
        "prefer_hostnames": cluster.prefer_hostnames,
        "service": cluster.service.service.map(|service| service.name),
        "service_facts": cluster.service.facts,
        "expect": cluster.expect,
        "limits": cluster.limits,
        "checks": checks.collect::<BTreeMap<_, _>>(),
        "command_stats": cluster.command_stats,
        "latency_stats": cluster.opt_ins.latency_stats,
        "hot_keys": cluster.opt_ins.hot_keys,
    })
}

/// Finds the settings that have another value now, each as `path: released value, now value`. New keys are no change.
pub(super) fn find_changes(path: &str, released: &Json, now: &Json) -> Vec<String> {
    let mut changes = Vec::new();
    match (released, now) {
        (Json::Object(released), Json::Object(now)) => {
            for (key, value) in released {
                match now.get(key) {
                    Some(now) => changes.extend(find_changes(&format!("{path}.{key}"), value, now)),
                    None => changes.push(format!("{path}.{key}: {value}, now missing")),
                }
            }
        }
        (Json::Array(released), Json::Array(now)) if released.len() == now.len() => {
            for (n, (released, now)) in released.iter().zip(now).enumerate() {
                changes.extend(find_changes(&format!("{path}[{n}]"), released, now));
            }
        }
        (Json::Number(released), Json::Number(now)) if released.as_f64() == now.as_f64() => {}
        _ if released == now => {}
        _ => changes.push(format!("{path}: {released}, now {now}")),
    }
    changes
}

#[test]
fn released_configurations_mean_the_same() {
    for version in released() {
        let file = version.join("configuration.json");
        let changes = find_changes("", &read_json(&file), &meanings(&version));
        assert!(changes.is_empty(), "released in {}, and different now: {changes:#?}", file.display());
    }
}

/// Credentials that a cluster can have instead of a user name and a password as text.
const OTHER_CREDENTIALS: [&[&str]; 2] = [&["username_file", "password_file"], &["password_command"]];

/// Changes a default to another valid value, so that a key without effect is noticed.
fn change(key: &str, value: &str) -> String {
    for (one, other) in [("false", "true"), ("info", "debug"), ("logfmt", "json"), ("auto", "memorystore")] {
        if value == one || value == other {
            return if value == one { other } else { one }.to_owned();
        }
    }

    // With other values for the shard, the exporter would have only some of the clusters.
    if ["index", "count"].contains(&key) {
        return value.to_owned();
    }

    let mut value: Vec<char> = value.chars().collect();
    if let Some(digit) = value.iter_mut().rfind(|c| c.is_ascii_digit()) {
        *digit = if *digit == '9' { '8' } else { char::from(*digit as u8 + 1) };
    }
    value.into_iter().collect()
}

/// The example configuration without comments, with all keys and other values. Clusters of their own have the other credentials.
fn complete_file() -> String {
    let cluster = |keys: &[&str]| format!("  - name: {}\n    seeds: [10.0.0.1]\n", keys[0]);
    let mut clusters = OTHER_CREDENTIALS.map(cluster);
    let mut text = String::new();

    for line in include_str!("../../../config.example.yaml").lines() {
        let words = line.trim_start();
        if words.is_empty() || words == "#" || words.starts_with("# ") {
            continue;
        }

        let key = words.trim_start_matches(['#', ' ']).split(':').next().unwrap();
        let line = match line.split_once(": ") {
            // A key after a # without a space has no default; its value is an example.
            _ if words.starts_with('#') => line.replacen('#', "", 1),
            Some((before, default)) => format!("{before}: {}", change(key, default)),
            None => line.to_owned(),
        };

        match OTHER_CREDENTIALS.iter().position(|keys| keys.contains(&key)) {
            Some(cluster) => clusters[cluster] += &format!("    {}\n", line.trim_start()),
            None => text += &format!("{line}\n"),
        }
    }

    text.replace("\nshard:\n", &format!("\n{}shard:\n", clusters.concat()))
}

/// All environment variables: first those that can be set at the same time, then those for other credentials.
fn complete_environments() -> String {
    let seeds = format!("{PREFIX}CLUSTER__SEEDS=10.0.0.1\n");
    let mut environments = [String::new(), seeds.clone(), seeds];

    for key in config_keys() {
        let Some(variable) = key.variable() else { continue };
        let name = key.path.rsplit('.').next().unwrap();
        let other = OTHER_CREDENTIALS.iter().position(|keys| keys.contains(&name));

        let value = key.plain_value();
        let value = if key.default.is_some() { change(name, &value) } else { value };
        environments[other.map_or(0, |other| other + 1)] += &format!("{variable}={value}\n");
    }

    environments.join("\n")
}

pub(super) fn write(directory: &Path) {
    fs::write(directory.join("config.yaml"), complete_file()).unwrap();
    fs::write(directory.join("environment"), complete_environments()).unwrap();
    fs::write(directory.join("web.yml"), include_str!("../../../fuzz/seeds/web_config/everything.yml"))
        .unwrap();

    let meanings = meanings(directory);
    fs::write(directory.join("configuration.json"), format!("{meanings:#}\n")).unwrap();
}
