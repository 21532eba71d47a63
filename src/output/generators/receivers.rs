//! The table of the services to which Alertmanager can send the alerts, and the receivers of its configuration for them.

use std::path::Path;

use itertools::Itertools;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::notification_templates::PREFIX;
use rce_cluster::model::address::{Address, is_loopback};
use rce_cluster::model::finding::Severity;

pub struct Integration {
    /// The name of the service in `--receiver`, and in the values of the chart.
    pub name: &'static str,
    /// The key of the service in a receiver: first in Alertmanager's configuration, then in an AlertmanagerConfig.
    pub keys: [&'static str; 2],
    /// The field for the secret: first in Alertmanager's configuration, then in an AlertmanagerConfig.
    pub secret_fields: [&'static str; 2],
    /// The file with the secret, and its key in a Secret of Kubernetes.
    pub secret_file: &'static str,
    /// What `secret_file` must contain, as a part of a sentence.
    pub secret: &'static str,
    /// The other fields, as YAML. `TEMPLATE(name)` stands for a template, and `LINK(annotation)` for a link of the first alert.
    fields: &'static str,
}

pub const EMAIL: &str = "email";
pub const OPSGENIE: &str = "opsgenie";

pub static INTEGRATIONS: [Integration; 6] = [
    Integration {
        name: "slack",
        keys: ["slack_configs", "slackConfigs"],
        secret_fields: ["api_url_file", "apiURL"],
        secret_file: "slack.url",
        secret: "the URL of an incoming webhook of Slack",
        fields: r##"title: TEMPLATE(slack.title)
title_link: LINK(status_url)
fallback: TEMPLATE(slack.title)
text: TEMPLATE(slack.text)
color: '{{ if eq .Status "resolved" }}good{{ else if eq .CommonLabels.priority "P1" }}danger{{ else if eq .CommonLabels.priority "P2" }}warning{{ else }}#439fe0{{ end }}'"##,
    },
    Integration {
        name: "pagerduty",
        keys: ["pagerduty_configs", "pagerdutyConfigs"],
        secret_fields: ["routing_key_file", "routingKey"],
        secret_file: "pagerduty.key",
        secret: "the integration key of a service in PagerDuty (Events API v2)",
        fields: r#"description: TEMPLATE(pagerduty.title)
severity: '{{ if eq .CommonLabels.priority "P1" }}critical{{ else if eq .CommonLabels.priority "P2" }}warning{{ else }}info{{ end }}'
source: '{{ or .CommonLabels.redis_node .CommonLabels.redis_cluster "redis-cluster-exporter" }}'
group: '{{ .CommonLabels.redis_cluster }}'
class: '{{ .CommonLabels.alertname }}'
details:
  firing: TEMPLATE(pagerduty.text)
  resolved: ''
links:
  - { text: Status page, href: LINK(status_url) }
  - { text: Runbook, href: LINK(runbook_url) }
  - { text: Dashboard, href: LINK(dashboard_url) }"#,
    },
    Integration {
        name: OPSGENIE,
        keys: ["opsgenie_configs", "opsgenieConfigs"],
        secret_fields: ["api_key_file", "apiKey"],
        secret_file: "opsgenie.key",
        // Alertmanager 0.25 would send a line end in the file as a part of the key.
        secret: "the key of an API integration of Opsgenie, without a line end,",
        fields: "message: TEMPLATE(opsgenie.title)
description: TEMPLATE(opsgenie.text)
priority: '{{ or .CommonLabels.priority \"P3\" }}'
entity: '{{ .CommonLabels.redis_cluster }}'
update_alerts: true",
    },
    Integration {
        name: "teams",
        keys: ["msteamsv2_configs", "msteamsv2Configs"],
        secret_fields: ["webhook_url_file", "webhookURL"],
        secret_file: "teams.url",
        secret: "the URL of a workflow in Microsoft Teams (needs Alertmanager 0.28 or later)",
        fields: "title: TEMPLATE(teams.title)\ntext: TEMPLATE(teams.text)",
    },
    Integration {
        name: EMAIL,
        keys: ["email_configs", "emailConfigs"],
        secret_fields: ["auth_password_file", "authPassword"],
        secret_file: "email.password",
        // Alertmanager before 0.27 would send a line end in the file as a part of the password.
        secret: "the password for the mail server, without a line end,",
        fields: "headers:\n  Subject: TEMPLATE(email.subject)\ntext: TEMPLATE(email.text)\nhtml: TEMPLATE(email.html)",
    },
    Integration {
        name: "webhook",
        keys: ["webhook_configs", "webhookConfigs"],
        secret_fields: ["url_file", "urlSecret"],
        secret_file: "webhook.url",
        secret: "the URL that gets the alerts as JSON (needs Alertmanager 0.26 or later)",
        fields: "",
    },
];

impl Integration {
    /// The fields that do not depend on the user, as YAML. `write_template` gets the name of a template, and returns the value.
    pub fn format_fields(&self, has_dashboard: bool, write_template: impl Fn(&str) -> String) -> String {
        let link = |annotation: &str| {
            format!("'{{{{ (index (or .Alerts.Firing .Alerts.Resolved) 0).Annotations.{annotation} }}}}'")
        };

        let fields = self
            .fields
            .lines()
            .filter(|line| has_dashboard || !line.contains("LINK(dashboard_url)"))
            .join("\n");
        let fields = replace_calls(&fields, "LINK(", link);
        let fields = replace_calls(&fields, "TEMPLATE(", write_template);
        format!("send_resolved: true\n{fields}").trim_end().to_owned()
    }
}

/// Replaces each `NAME(argument)` that begins with `start`.
fn replace_calls(text: &str, start: &str, replace: impl Fn(&str) -> String) -> String {
    let mut parts = text.split(start);
    let mut replaced = parts.next().unwrap_or_default().to_owned();
    for (argument, rest) in parts.filter_map(|part| part.split_once(')')) {
        replaced += &(replace(argument) + rest);
    }
    replaced
}

/// One value of `--receiver`: a service for one priority, as in `P1=pagerduty`, or for all priorities that have no service of their
/// own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ReceiverChoice {
    priority: Option<Severity>,
    name: String,
}

impl std::str::FromStr for ReceiverChoice {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (priority, name) =
            text.split_once('=').map_or((None, text), |(priority, name)| (Some(priority), name));
        let found = priority
            .and_then(|text| Severity::ALL.into_iter().find(|it| it.as_str().eq_ignore_ascii_case(text)));
        let name = name.to_lowercase().replace("msteams", "teams").replace("e-mail", EMAIL);
        let names = INTEGRATIONS.each_ref().map(|integration| integration.name);
        if !names.contains(&name.as_str()) || found.is_some() != priority.is_some() {
            return Err(format!("wanted one of {}; for one priority as in P1=pagerduty", names.join(", ")));
        }
        Ok(Self { priority: found, name })
    }
}

impl TryFrom<String> for ReceiverChoice {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<ReceiverChoice> for String {
    fn from(ReceiverChoice { priority, name }: ReceiverChoice) -> Self {
        priority.map_or(name.clone(), |priority| format!("{}={name}", priority.as_str()))
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Receivers {
    pub choices: Vec<ReceiverChoice>,
    pub email_to: Option<String>,
    pub email_from: Option<String>,
    pub smtp_server: Option<String>,
    pub smtp_user: Option<String>,
}

impl Receivers {
    pub fn list_integrations(&self, priority: Severity) -> Vec<&'static Integration> {
        let has_own = self.choices.iter().any(|choice| choice.priority == Some(priority));
        let priority = has_own.then_some(priority);
        let is_chosen =
            |it: &&Integration| self.choices.contains(&ReceiverChoice { priority, name: it.name.to_owned() });
        INTEGRATIONS.iter().filter(is_chosen).collect()
    }

    /// Whether a service needs its file with a secret. A mail server may need no login.
    pub fn needs_secret(&self, integration: &Integration) -> bool {
        integration.name != EMAIL || self.smtp_user.is_some()
    }

    /// The lines of the receiver for one priority. The secrets are files in `secrets`.
    pub(super) fn format_configs(&self, priority: Severity, secrets: &Path, has_dashboard: bool) -> String {
        let mut text = String::new();
        for integration in self.list_integrations(priority) {
            let mut fields = String::new();
            if self.needs_secret(integration) {
                let file = secrets.join(integration.secret_file);
                fields += &format!("{}: {}\n", integration.secret_fields[0], json!(file.to_string_lossy()));
            }
            if integration.name == EMAIL {
                fields += &self.format_email_fields();
            }
            fields += &integration
                .format_fields(has_dashboard, |name| format!("'{{{{ template \"{PREFIX}{name}\" . }}}}'"));

            text +=
                &format!("    {}:\n      - {}\n", integration.keys[0], fields.replace('\n', "\n        "));
        }
        text
    }

    fn format_email_fields(&self) -> String {
        let to = self.email_to.as_deref().unwrap_or("root@localhost");
        let first = to.split(',').next();
        let from = self.email_from.as_deref().or(first).unwrap_or(to);
        let server = self.smtp_server.as_deref().unwrap_or("localhost:25");

        let mut fields = format!("to: {}\nfrom: {}\nsmarthost: {}\n", json!(to), json!(from), json!(server));
        if let Some(user) = &self.smtp_user {
            fields += &format!("auth_username: {}\n", json!(user));
        }
        // A mail server on the same host rarely has a certificate.
        if server.parse().is_ok_and(|address: Address| is_loopback(&address.host)) {
            fields += "require_tls: false\n";
        }
        fields
    }
}
