//! The command `export`: writes the files for Prometheus, Alertmanager, Grafana, the servers and the exporter itself.

mod directory;
mod options;
mod replacement;
mod report;
mod rule_intervals;
mod scrape_jobs;

use std::path::Path;

use anyhow::Context;
use itertools::Itertools;
use serde_json::json;

use super::acl_script::write_acl_script;
use crate::cli::{Export, Scrape};
use directory::{ExportRecord, ExportedFile};
use options::Options;
use rce_config::{self as config, Config, Poll, Sources, Web};
use rce_output::generators::{
    TEMPLATES_FILE, add_dashboard_links, configure_alertmanager, notification_templates,
};
use replacement::replace_part;
use rule_intervals::adapt_alert_intervals;
use scrape_jobs::{adapt_jobs, adapt_recording_intervals};

/// The file name of the Prometheus configuration, into which the address of the exporter is inserted.
pub const PROMETHEUS: &str = "prometheus.yml";

/// The file name of the recording rules with the metric names of redis_exporter, to which the user's labels are added.
pub const MIGRATION: &str = "migration/redis-exporter.rules.yml";

/// The file name of the Alertmanager configuration, into which the receivers are inserted.
const ALERTMANAGER: &str = "alertmanager.yml";

/// The commands that give the exporter its permissions on the clusters of [`CONFIG`].
const ACL: &str = "acl.txt";

/// The configuration of the exporter. It is never replaced, because it may be the only list of the user's clusters.
const CONFIG: &str = "config.yaml";

/// The address at which the example configuration of Prometheus scrapes the exporter.
const DEFAULT_TARGET: &str = "localhost:19121";

/// The comment in that example which shows the label `exporter_url`.
const EXPORTER_URL_HINT: &str = r#"        # Links in alerts lead to the target, or to this address:
        # labels: { exporter_url: "https://redis.example.com" }
"#;

/// The task for a directory that has the files of an export, but no record of its options.
const REPEAT_FLAGS: &str = "the flags of an earlier export are not known; if it had any, such as --scrape or --label, \
                            run export again with them";

/// Writes the `shipped` files, given as name and content, and those made from the configuration. It renews the files of an earlier
/// export, and keeps those that the user has edited. Returns the text to print.
///
/// # Errors
/// A file cannot be read or written; then none is written.
pub fn export(
    command: &Export,
    config: &Config,
    sources: &Sources,
    shipped: &[(&str, &str)],
) -> anyhow::Result<String> {
    let directory = &command.directory;
    let record = ExportRecord::read(directory)?;
    let exported = load_exported_config(directory);
    let is_example = sources.seeds == [Export::EXAMPLE_SEED] && command.seeds.seeds.is_empty();
    let options = recall_options(&record, exported.as_ref()).with_changes(command, config, is_example);
    let secrets = std::path::absolute(directory).context("cannot read the working directory")?;
    let receivers = &options.receivers;
    let target = options.target.as_deref().unwrap_or(DEFAULT_TARGET);
    let scrape = options.scrape.unwrap_or_default();
    let grafana = options.grafana_url.as_deref();

    let mut texts =
        vec![("config.example.yaml", config::EXAMPLE.to_owned()), (TEMPLATES_FILE, notification_templates())];
    for &(name, text) in shipped {
        let text = adapt_shipped_file(name, text, &options, &secrets)
            .with_context(|| format!("nothing written: cannot adapt {name}"))?;
        texts.push((name, text));
    }

    let mut tasks = Vec::new();
    if !is_example || !directory.join(CONFIG).exists() {
        texts.push((ACL, write_acl_script(&config.clusters)));
        let settings;
        (settings, tasks) =
            config::render_annotated(&keep_listen_address(sources, config, exported.as_ref()))?;
        texts.push((CONFIG, settings));
    } else if let Some(exported) = &exported {
        texts.push((ACL, write_acl_script(&exported.clusters)));
    }

    if config.web.config_file.is_some() {
        let jobs = if scrape == Scrape::Split { "both jobs" } else { "the job" };
        tasks.push(format!("add TLS and password of the web configuration to {jobs} in {PROMETHEUS}"));
    }
    if scrape == Scrape::Rules && !(options.labels.is_empty() && options.node_labels.is_empty()) {
        tasks.push(format!("{MIGRATION} needs series that --scrape rules leaves out; use --scrape split"));
    }
    if !receivers.choices.is_empty() {
        tasks.extend(report::list_receiver_tasks(receivers, &secrets));
    }

    let test_page = report::format_test_page(receivers, target, grafana);
    let files =
        texts.into_iter().map(|(name, text)| ExportedFile { name, text, may_replace: name != CONFIG });
    let changes = record.write_files(directory, &Vec::from_iter(files), options)?;
    if !record.exists() && changes.to_merge.iter().any(|name| [PROMETHEUS, MIGRATION].contains(name)) {
        tasks.push(REPEAT_FLAGS.to_owned());
    }
    Ok(report::format_report(directory, &changes, tasks) + &test_page)
}

/// Loads the configuration that an earlier export has written, with the user's edits; `None` if it is missing or invalid.
fn load_exported_config(directory: &Path) -> Option<Config> {
    let file = directory.join(CONFIG);
    if !file.is_file() {
        return None;
    }
    config::load(&Sources { file: Some(file), ..Sources::default() }).ok()
}

/// Returns the options of the earlier export. Without a record, only those in the `exported` configuration are known.
fn recall_options(record: &ExportRecord, exported: Option<&Config>) -> Options {
    let configured = exported.map(Options::from_config).unwrap_or_default();
    if !record.exists() {
        return configured;
    }

    // The user may have raised a priority in that file since the export.
    let mut options = record.options.clone();
    options.raised_checks.extend(configured.raised_checks);
    options
}

/// Returns `sources` with the listen address of the earlier exported configuration, unless another address is given. The address is kept
/// because Prometheus goes on scraping it.
fn keep_listen_address(sources: &Sources, config: &Config, exported: Option<&Config>) -> Sources {
    let mut sources = sources.clone();
    let default = Web::default().listen;
    if let Some(Config { web, .. }) = exported
        && web.listen != default
        && config.web.listen == default
    {
        let addresses = web.listen.iter().map(|address| address.to_string().replace("[::]:", ":")).join(",");
        sources.flags.entry("--web.listen-address".to_owned()).or_insert(addresses);
    }
    sources
}

/// Returns the text of a shipped file with the user's options. `secrets` is the directory with the secrets of the receivers.
fn adapt_shipped_file(name: &str, text: &str, options: &Options, secrets: &Path) -> anyhow::Result<String> {
    let grafana = options.grafana_url.as_deref();
    match name {
        PROMETHEUS => adapt_prometheus(text, options),
        MIGRATION => {
            let rules = set_slow_interval(text, options)?;
            let rules = adapt_recording_intervals(&rules, options.scrape.unwrap_or_default());
            Ok(add_labels(&rules, options))
        }
        ALERTMANAGER if !options.receivers.choices.is_empty() => {
            Ok(configure_alertmanager(&options.receivers, secrets, grafana.is_some()))
        }
        _ if name.starts_with("rules/") => {
            let rules = adapt_alert_intervals(text, &options.raised_checks)?;
            match grafana {
                Some(url) => Ok(add_dashboard_links(&rules, url)),
                None => Ok(rules),
            }
        }
        _ => Ok(text.to_owned()),
    }
}

fn adapt_prometheus(example: &str, options: &Options) -> anyhow::Result<String> {
    let target = options.target.as_deref().unwrap_or(DEFAULT_TARGET);
    let text = replace_part(example, "deploy/prometheus/one.yml", PROMETHEUS)?;
    let text = replace_part(&text, "../../alerts/", "rules/")?;
    let text = replace_part(&text, DEFAULT_TARGET, target)?;
    let text = adapt_jobs(&text, options.scrape.unwrap_or_default(), target)?;
    match &options.exporter_url {
        Some(url) => add_exporter_url(&text, target, url),
        None => Ok(text),
    }
}

/// Adds the label `exporter_url` to the target of each scrape job. Alerts build their links from it.
fn add_exporter_url(prometheus: &str, target: &str, url: &str) -> anyhow::Result<String> {
    let without_hint = replace_part(prometheus, EXPORTER_URL_HINT, "")?;
    let line = format!("- targets: [\"{target}\"]\n");
    replace_part(&without_hint, &line, &format!("{line}        labels: {{ exporter_url: {} }}\n", json!(url)))
}

/// Sets the interval of the rules that record command statistics to the slow poll interval, at which the exporter reads them.
fn set_slow_interval(rules: &str, options: &Options) -> anyhow::Result<String> {
    let line = |seconds| format!("interval: {seconds}s\n");
    let default = Poll::default().slow_interval.as_secs();
    replace_part(rules, &line(default), &line(options.slow_interval_seconds.unwrap_or(default)))
}

/// Adds the user's labels to each recording rule. They are not set for the whole group, because Prometheus 2 rejects that.
fn add_labels(rules: &str, Options { labels, node_labels, .. }: &Options) -> String {
    const EXPRESSION: &str = "        expr: ";
    let mut text = String::new();
    for line in rules.lines() {
        let Some(mut query) = line.strip_prefix(EXPRESSION).map(str::to_owned) else {
            text += &format!("{line}\n");
            continue;
        };

        for name in node_labels {
            query = format!(r#"label_replace({query}, "{name}", "$1", "instance", "(.+)")"#);
        }
        text += &format!("{EXPRESSION}{query}\n");
        if !labels.is_empty() {
            text += &format!("        labels: {}\n", json!(labels));
        }
    }
    text
}
