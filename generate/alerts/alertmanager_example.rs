//! Generates `alerts/alertmanager.example.yml`: the configuration that `export` writes, with a webhook for each priority.

use rce_output::generators::format_routing;

const FILE_HEADER: &str = "\
# Example configuration of Alertmanager. It routes by priority: P1 pages at once, P2 must be seen within the hour, P3 is a
# ticket.
#
# `redis-cluster-exporter export DIR --receiver slack` writes this file with receivers that show the finding and its steps.
# For webhooks, replace the URLs; the rest works unchanged.
#
# Every alert has the labels priority, severity and redis_cluster (alerts about the exporter may lack redis_cluster), and the
# annotations summary, description and runbook_url. Alerts about a cluster also have status_url, and the labels redis_owner
# and redis_environment if the cluster has the keys owner and environment.
";

/// The webhooks for P1, P2 and P3.
const WEBHOOKS: [&str; 3] =
    ["http://pager.example/p1", "http://chat.example/p2", "http://tickets.example/p3"];

/// The example configuration of Alertmanager.
pub fn generate_alertmanager_example() -> String {
    let configs = WEBHOOKS.map(|url| format!("    webhook_configs:\n      - url: {url}\n"));
    format!("{FILE_HEADER}{}", format_routing(configs))
}
