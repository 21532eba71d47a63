//! The command `export`: writes the files for Prometheus, Alertmanager, Grafana, the servers and the exporter itself.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, ensure};
use itertools::Itertools;
use serde_json::json;

use crate::cli::Export;
use crate::commands::{CONFIG_GET_WARNING, CommandId};
use crate::config::{self, Config, Poll, Sources, Web};
use crate::generated::{ACL_SERVERS, acl_line, acl_line_without_settings};

/// The configuration of Prometheus, which gets the address of the exporter.
pub const PROMETHEUS: &str = "prometheus.yml";

/// The recording rules with the names of redis_exporter, which get the user's labels.
pub const MIGRATION: &str = "migration/redis-exporter.rules.yml";

const CONTENTS: &str = "
  config.yaml       your clusters, for --config.file; config.example.yaml explains all other keys
  acl.txt           the user to create on every node
  prometheus.yml    scrapes the exporter and loads the alerts in rules/
  alertmanager.yml  routes by priority: fill in your receivers
  dashboards/       to import into Grafana
  migration/        rules that record the metric names of redis_exporter, to load when it is gone
";

/// Writes the `shipped` files, given as name and content, and those made from the configuration. Returns the text to print.
///
/// # Errors
/// A file cannot be written; or one exists with other content, and then none is written.
pub fn export(
    command: &Export,
    config: &Config,
    sources: &Sources,
    shipped: &[(&str, &str)],
) -> anyhow::Result<String> {
    let (settings, mut tasks) = config::render_annotated(sources)?;
    let mut files = vec![
        ("config.yaml", settings),
        ("config.example.yaml", config::EXAMPLE.to_owned()),
        ("acl.txt", render_acl()),
    ];
    for &(name, text) in shipped {
        let text = match name {
            PROMETHEUS => adapt_prometheus(text, &config.web),
            MIGRATION => add_labels(&set_slow_interval(text, &config.poll), command),
            _ => text.to_owned(),
        };
        files.push((name, text));
    }
    write_files(&command.directory, &files)?;
    if config.web.config_file.is_some() {
        tasks.push(format!("add TLS and password of the web configuration to the job in {PROMETHEUS}"));
    }
    let tasks = tasks.iter().map(|task| format!("To do: {task}\n")).join("");
    Ok(format!("Written to {}:{CONTENTS}{tasks}", command.directory.display()))
}

fn render_acl() -> String {
    let mut text = format!(
        "# Run one line for your version in redis-cli on every node, then CONFIG REWRITE or ACL SAVE.\n\
         # `redis-cluster-exporter access` explains each permission.\n\
         #\n\
         # Warning: {CONFIG_GET_WARNING}.\n\
         # The second line of each version leaves it out.\n\
         # Then {}.\n",
        CommandId::ConfigGet.definition().if_denied
    );
    for (servers, since) in ACL_SERVERS {
        let (with, without) = (acl_line(since), acl_line_without_settings(since));
        text += &format!("\n# {servers}\n{with}\n# The same without access to passwords\n{without}\n");
    }
    text
}

fn adapt_prometheus(example: &str, web: &Web) -> String {
    let text = example.replace("deploy/prometheus/one.yml", PROMETHEUS).replace("../../alerts/", "rules/");
    let target = match web.listen.first() {
        Some(address) if address.ip().is_unspecified() => format!("localhost:{}", address.port()),
        Some(address) => address.to_string(),
        None => return text,
    };
    text.replace("localhost:19121", &target)
}

/// Records the statistics of commands as often as they are read.
fn set_slow_interval(rules: &str, poll: &Poll) -> String {
    let line = |poll: &Poll| format!("interval: {}s\n", poll.slow_interval.as_secs().max(1));
    rules.replace(&line(&Poll::default()), &line(poll))
}

/// Adds the labels to each rule: Prometheus 2 rejects a file with labels for a whole group.
fn add_labels(rules: &str, command: &Export) -> String {
    const EXPRESSION: &str = "        expr: ";
    let job = command.job.clone().map(|job| ("job".to_owned(), job));
    let labels: BTreeMap<_, _> = command.label.iter().cloned().chain(job).collect();
    let mut text = String::new();
    for line in rules.lines() {
        let Some(mut query) = line.strip_prefix(EXPRESSION).map(str::to_owned) else {
            text += &format!("{line}\n");
            continue;
        };
        for name in &command.node_label {
            query = format!(r#"label_replace({query}, "{name}", "$1", "instance", "(.+)")"#);
        }
        text += &format!("{EXPRESSION}{query}\n");
        if !labels.is_empty() {
            text += &format!("        labels: {}\n", json!(labels));
        }
    }
    text
}

fn write_files(directory: &Path, files: &[(&str, String)]) -> anyhow::Result<()> {
    ensure!(!directory.is_file(), "{} is a file, wanted a directory", directory.display());
    let mut different = Vec::new();
    for (name, text) in files {
        let path = directory.join(name);
        if path.exists() && !fs::read(path).is_ok_and(|found| found == text.as_bytes()) {
            different.push(*name);
        }
    }
    ensure!(
        different.is_empty(),
        "nothing written: {} has other versions of {}; remove them, or name another directory",
        directory.display(),
        different.join(", ")
    );
    for (name, text) in files {
        let path = directory.join(name);
        fs::create_dir_all(path.parent().unwrap_or(directory))
            .and_then(|()| fs::write(&path, text))
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(())
}
