//! Arguments of the command `export`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};

use super::SeedArguments;
use rce_cluster::model::address::Address;
use rce_output::generators::ReceiverChoice;

/// Arguments of the command `export`.
#[derive(Args, Clone)]
pub struct Export {
    /// Directory to write to. Files of an earlier export are renewed, unless you have edited them
    #[arg(value_name = "DIR", value_parser = parse_directory)]
    pub directory: PathBuf,
    /// Seeds of the cluster for the configuration. Without seeds, it has the configured clusters.
    #[command(flatten)]
    pub seeds: SeedArguments,
    /// Scrape job of redis_exporter: the label `job` of the metrics that are recorded under its names
    #[arg(long, value_name = "NAME")]
    pub job: Option<String>,
    /// Another label of these metrics, such as namespace=shop; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_label)]
    pub label: Vec<(String, String)>,
    /// A label of these metrics that has the address of the node, such as pod; can be repeated
    #[arg(long, value_name = "NAME", value_parser = parse_label_name)]
    pub node_label: Vec<String>,
    /// Which series Prometheus scrapes, and how often. The default is all, or the choice of the last export
    #[arg(long, value_name = "CHOICE")]
    pub scrape: Option<Scrape>,
    /// Address of the status page as browsers reach it, for the links in alerts and dashboards, such as http://monitor1:19121
    #[arg(long, value_name = "URL", value_parser = parse_exporter_url)]
    #[allow(rustdoc::bare_urls, reason = "the text of the help")]
    pub exporter_url: Option<String>,
    /// Address of Grafana as browsers reach it, such as http://monitor1:3000. Each message then links to the dashboard of its cluster
    #[arg(long, value_name = "URL", value_parser = parse_grafana_url)]
    #[allow(rustdoc::bare_urls, reason = "the text of the help")]
    pub grafana_url: Option<String>,
    /// Where notifications go.
    #[command(flatten)]
    pub receivers: ReceiverArguments,
}

impl Export {
    /// The seed in the exported configuration if nothing names a cluster.
    pub(crate) const EXAMPLE_SEED: &str = "127.0.0.1:6379";
}

/// The scrape jobs in the configuration of Prometheus.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Scrape {
    /// All series every 15 s
    #[default]
    All,
    /// The series that the alert rules read every 5 s, and the others every 30 s
    Split,
    /// Only the series that the alert rules read, every 15 s; most panels of the dashboards stay empty
    Rules,
}

/// Arguments for the receivers of Alertmanager.
#[derive(Args, Clone)]
pub struct ReceiverArguments {
    /// Where alerts go: slack, pagerduty, opsgenie, teams, email or webhook; for one priority as in P1=pagerduty. Can be repeated
    #[arg(long, value_name = "[PRIORITY=]NAME", value_delimiter = ',')]
    pub receiver: Vec<ReceiverChoice>,
    /// Recipients of e-mail, separated by commas
    #[arg(long, value_name = "ADDRESS", value_parser = parse_email_address)]
    pub email_to: Option<String>,
    /// Sender of e-mail; by default the first recipient
    #[arg(long, value_name = "ADDRESS", value_parser = parse_email_address)]
    pub email_from: Option<String>,
    /// Mail server; by default localhost:25
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_smtp_server)]
    pub smtp_server: Option<String>,
    /// User at the mail server, if it needs a login
    #[arg(long, value_name = "NAME")]
    pub smtp_user: Option<String>,
}

/// Accepts e-mail addresses that are separated by commas. It refuses `{`, because Alertmanager would take `{{` for a template.
fn parse_email_address(text: &str) -> Result<String, &'static str> {
    let is_valid = text.split(',').all(|one| one.contains('@')) && !text.contains(['{', '\r', '\n']);
    is_valid.then(|| text.to_owned()).ok_or("wanted an address such as oncall@example.com")
}

/// Accepts an HTTP or HTTPS address for links. It refuses a query, because links append their paths. It refuses a login, because
/// links end up in chats.
fn parse_exporter_url(text: &str) -> Result<String, &'static str> {
    let is_plain = text.chars().all(|c| c.is_ascii_alphanumeric() || "-._~:/[]%".contains(c));
    let is_web = text.starts_with("http://") || text.starts_with("https://");
    (is_plain && is_web && url::Url::parse(text).is_ok())
        .then(|| text.trim_end_matches('/').to_owned())
        .ok_or("wanted an address without a login or a query, such as http://monitor1:19121")
}

fn parse_grafana_url(text: &str) -> Result<String, &'static str> {
    let url = parse_exporter_url(text).ok().filter(|url| !url.contains("/d/"));
    url.ok_or(
        "wanted the address of Grafana without a login, a dashboard or a query, such as http://monitor1:3000",
    )
}

fn parse_smtp_server(text: &str) -> Result<String, &'static str> {
    let is_valid = text.parse::<Address>().is_ok() && !text.contains(['@', '/']);
    is_valid.then(|| text.to_owned()).ok_or("wanted a host and a port, such as mail.example.com:587")
}

/// The labels that distinguish the recorded series. Users may not set them, because series with equal labels would make Prometheus drop the
/// result of the rule.
const RECORDED_LABELS: [&str; 8] =
    ["redis_cluster", "instance", "cmd", "db", "role", "err", "quantile", "event_name"];

fn parse_directory(text: &str) -> Result<PathBuf, &'static str> {
    let has_port = text.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    if text.is_empty() || text.contains("://") || has_port && !text.contains('/') {
        return Err("wanted a directory before the seeds, as in: export monitoring 10.0.0.1:6379");
    }
    Ok(text.into())
}

fn parse_label(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("wanted NAME=VALUE, such as namespace=shop")?;
    Ok((parse_label_name(name)?, value.to_owned()))
}

fn parse_label_name(name: &str) -> Result<String, &'static str> {
    let is_word = name.chars().all(|c| c == '_' || c.is_ascii_alphanumeric());
    if !is_word || !name.starts_with(|c: char| c.is_ascii_alphabetic()) {
        return Err("wanted the name of a label: a letter, then letters, digits and _");
    }
    if RECORDED_LABELS.contains(&name) {
        return Err("the rules set this label themselves");
    }
    Ok(name.to_owned())
}
