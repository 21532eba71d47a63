//! What `export` prints: the files, what is left to do, and how to send a test page.

use std::path::Path;

use itertools::Itertools;
use serde_json::json;

use super::directory::Changes;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::sorting::Order;
use rce_output::generators::{EMAIL, OPSGENIE, Receivers};

const CONTENTS: &str = "
  config.yaml       your clusters, for --config.file; config.example.yaml explains all other keys
  acl.txt           the user to create on every node
  prometheus.yml    scrapes the exporter and loads the alerts in rules/
  alertmanager.yml  routes by priority, with the texts of notifications in templates/
  dashboards/       to import into Grafana
  migration/        rules that record the metric names of redis_exporter, to load when it is gone
";

const OPSGENIE_ENDS: &str = "Opsgenie shuts down on 5 April 2027; docs/reference/notifications.md shows how to send to Jira Service Management instead";

/// Formats the report that is printed after the files were written.
pub(super) fn format_report(directory: &Path, changes: &Changes<'_>, mut tasks: Vec<String>) -> String {
    let mut text = format!("Written to {}:{CONTENTS}", directory.display());
    for (heading, names) in [("Renewed", &changes.renewed), ("Kept with your changes", &changes.kept)] {
        if !names.is_empty() {
            text += &format!("{heading}: {}\n", names.join(", "));
        }
    }
    for name in &changes.to_merge {
        tasks.push(format!(
            "{name} was kept as it is; compare it with {name}.new, and take over what you want"
        ));
    }
    text + &tasks.iter().map(|task| format!("To do: {task}\n")).join("")
}

/// Lists what the user still has to do before the receivers work, such as writing a secret into its file.
pub(super) fn list_receiver_tasks(receivers: &Receivers, secrets: &Path) -> Vec<String> {
    let mut tasks = Vec::new();
    for priority in Severity::ALL {
        let integrations = receivers.list_integrations(priority);
        if integrations.is_empty() {
            tasks.push(format!("{0} alerts go to nobody; add --receiver {0}=NAME", priority.as_str()));
        }
        for integration in integrations {
            let file = secrets.join(integration.secret_file);
            if receivers.needs_secret(integration) && !file.exists() {
                tasks.push(format!("write {} into {}", integration.secret, file.display()));
            }
            if integration.name == OPSGENIE {
                tasks.push(OPSGENIE_ENDS.to_owned());
            }
            if integration.name == EMAIL && receivers.email_to.is_none() {
                tasks.push("e-mail goes to root on this host; add --email-to and --smtp-server".to_owned());
            }
        }
    }

    tasks.order();
    tasks.dedup();
    tasks
}

/// The command that sends a test alert to Alertmanager, for the most urgent priority that has a receiver.
pub(super) fn format_test_page(receivers: &Receivers, target: &str, grafana: Option<&str>) -> String {
    let Some(priority) = Severity::ALL.into_iter().find(|it| !receivers.list_integrations(*it).is_empty())
    else {
        return "To send alerts to Slack, PagerDuty, Opsgenie, Teams, e-mail or a webhook, run this again with --receiver.\n"
            .to_owned();
    };

    let mut alert = json!([{
        "labels": { "alertname": "RedisClusterTestPage", "redis_cluster": "test", "priority": priority.as_str() },
        "annotations": {
            "headline": "This is a test page.",
            "finding": "It is resolved after five minutes.",
            "description": "test: This is a test page. It is resolved after five minutes.",
            "status_url": format!("http://{target}/"),
        },
    }]);
    if let Some(url) = grafana {
        alert[0]["annotations"]["dashboard_url"] = json!(format!("{url}/d/rediscluster-fleet"));
    }

    format!(
        "When Alertmanager runs, this sends a test page:\n  \
         curl -sS http://localhost:9093/api/v2/alerts -H 'Content-Type: application/json' -d '{alert}'\n"
    )
}
