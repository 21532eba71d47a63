//! Reads the options of an earlier `export` from the files that it wrote. Versions up to 0.3.0 kept no record of them.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value as Json;

use super::directory::read_file;
use super::options::Options;
use crate::cli::Scrape;
use rce_polling::config::{self, Config, Poll, Sources};

/// The address at which the example configuration of Prometheus scrapes the exporter.
pub(super) const DEFAULT_TARGET: &str = "localhost:19121";

/// The name of the exporter's scrape job in the example.
const JOB: &str = "redis-cluster";

/// The files of an earlier `export`. One that is missing or invalid has no content.
pub(super) struct EarlierFiles {
    prometheus: Json,
    migration: Json,
    pub(super) config: Option<Config>,
}

impl EarlierFiles {
    pub(super) fn read(prometheus: &Path, migration: &Path, config: &Path) -> Self {
        let sources = Sources { file: Some(config.to_owned()), ..Sources::default() };
        let config = if config.is_file() { config::load(&sources).ok() } else { None };
        Self { prometheus: read_yaml(prometheus), migration: read_yaml(migration), config }
    }

    /// Fills in the options that are not set yet from the earlier files. The earlier configuration of the exporter is used only
    /// for an option that the other files do not show.
    pub(super) fn complete(&self, mut options: Options) -> Options {
        let configured = self.config.as_ref().map(Options::from_config).unwrap_or_default();
        let target = self.find_target().or(configured.target).filter(|target| target != DEFAULT_TARGET);
        let interval = self.find_slow_interval().or(configured.slow_interval_seconds);
        let interval = interval.filter(|seconds| *seconds != Poll::default().slow_interval.as_secs());

        options.target = options.target.or(target);
        options.slow_interval_seconds = options.slow_interval_seconds.or(interval);
        options.scrape = options.scrape.or(self.find_scrape());
        options.raised_checks.extend(configured.raised_checks);

        if options.labels.is_empty() && options.node_labels.is_empty() {
            // All rules have the same labels, so the first rule is enough.
            let rule = &self.migration["groups"][0]["rules"][0];
            options.labels = list_labels(&rule["labels"]);
            options.node_labels = list_node_labels(rule["expr"].as_str().unwrap_or_default());
        }
        options
    }

    fn find_target(&self) -> Option<String> {
        let job = self.prometheus["scrape_configs"].as_array()?.iter().find(|job| job["job_name"] == JOB)?;
        let target = job["static_configs"][0]["targets"][0].as_str()?;
        // The target becomes part of a printed shell command, so only the characters of an address are accepted.
        let is_address = target.chars().all(|c| c.is_ascii_alphanumeric() || ".-_:[]%".contains(c));
        (is_address && !target.is_empty()).then(|| target.to_owned())
    }

    fn find_scrape(&self) -> Option<Scrape> {
        let jobs = self.prometheus["scrape_configs"].as_array()?;
        let has_job = |set: &str| jobs.iter().any(|job| job["params"]["series"][0] == set);
        if !has_job("rules") {
            return None;
        }
        Some(if has_job("other") { Scrape::Split } else { Scrape::Rules })
    }

    /// Reads the slow poll interval from the second rule group, which records the statistics of commands.
    fn find_slow_interval(&self) -> Option<u64> {
        self.migration["groups"][1]["interval"].as_str()?.strip_suffix('s')?.parse().ok()
    }
}

fn read_yaml(path: &Path) -> Json {
    let bytes = read_file(path).ok().flatten().unwrap_or_default();
    serde_saphyr::from_str(&String::from_utf8_lossy(&bytes)).unwrap_or_default()
}

fn list_labels(labels: &Json) -> BTreeMap<String, String> {
    let labels = labels.as_object().into_iter().flatten();
    labels.filter_map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned()))).collect()
}

/// The labels that an expression copies from `instance`, in the order in which they were added.
fn list_node_labels(mut expression: &str) -> Vec<String> {
    let mut names = Vec::new();
    while let Some(rest) = expression.strip_suffix(r#"", "$1", "instance", "(.+)")"#)
        && let Some((inner, name)) = rest.rsplit_once(", \"")
    {
        names.insert(0, name.to_owned());
        expression = inner;
    }
    names
}
