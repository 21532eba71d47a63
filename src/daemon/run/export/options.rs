//! The options on which the files of `export` depend. They are recorded in the directory, so that a later `export` needs no flags.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::cli::{Export, Scrape};
use rce_config::{Config, Poll, Web};
use rce_diagnosis::checks::find_check;
use rce_output::generators::Receivers;

/// The options of an `export`; empty or `None` for the default.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Options {
    /// Where Prometheus scrapes the exporter.
    pub(super) target: Option<String>,
    pub(super) slow_interval_seconds: Option<u64>,
    /// The labels of the metrics that are recorded under the names of redis_exporter.
    pub(super) labels: BTreeMap<String, String>,
    pub(super) node_labels: Vec<String>,
    pub(super) receivers: Receivers,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) scrape: Option<Scrape>,
    /// Where people reach the status page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) exporter_url: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) grafana_url: Option<String>,
    /// The codes of the checks whose priority is raised in any cluster.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) raised_checks: BTreeSet<String>,
}

impl Options {
    /// The options that a configuration of the exporter sets.
    pub(super) fn from_config(config: &Config) -> Self {
        let mut options = Self::default();
        if config.web.listen != Web::default().listen {
            options.target = config.web.listen.first().map(|address| {
                if address.ip().is_unspecified() {
                    format!("localhost:{}", address.port())
                } else {
                    address.to_string()
                }
            });
        }
        if config.poll.slow_interval != Poll::default().slow_interval {
            options.slow_interval_seconds = Some(config.poll.slow_interval.as_secs().max(1));
        }

        for (code, settings) in config.clusters.iter().flat_map(|cluster| &cluster.checks) {
            if let Some(check) = find_check(code)
                && settings.severity.is_some_and(|severity| severity < check.severity)
            {
                options.raised_checks.insert(check.code.to_owned());
            }
        }
        options
    }

    /// Replaces those options that the command line or the configuration sets. If the user has named no cluster,
    /// `config` has an example, which does not show that a priority is no longer raised.
    pub(super) fn with_changes(&self, command: &Export, config: &Config, is_example: bool) -> Self {
        let mut options = self.clone();
        let configured = Self::from_config(config);
        options.target = configured.target.or(options.target);
        options.slow_interval_seconds = configured.slow_interval_seconds.or(options.slow_interval_seconds);
        options.scrape = command.scrape.or(options.scrape);
        options.exporter_url = command.exporter_url.clone().or(options.exporter_url);
        options.grafana_url = command.grafana_url.clone().or(options.grafana_url);
        if !is_example {
            options.raised_checks.clear();
        }
        options.raised_checks.extend(configured.raised_checks);

        if command.job.is_some() || !command.label.is_empty() || !command.node_label.is_empty() {
            let job = command.job.clone().map(|job| ("job".to_owned(), job));
            options.labels = command.label.iter().cloned().chain(job).collect();
            options.node_labels.clone_from(&command.node_label);
        }

        let given = command.receivers.clone();
        let known = options.receivers;
        options.receivers = Receivers {
            choices: if given.receiver.is_empty() { known.choices } else { given.receiver },
            email_to: given.email_to.or(known.email_to),
            email_from: given.email_from.or(known.email_from),
            smtp_server: given.smtp_server.or(known.smtp_server),
            smtp_user: given.smtp_user.or(known.smtp_user),
        };
        options
    }
}
