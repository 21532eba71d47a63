//! Generates the configuration of Alertmanager: routes by priority, and inhibition of alerts whose cause is known.

use std::path::Path;

use super::receivers::Receivers;
use super::{alert_name, format_duration};
use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::{CHECKS, Check, find_check};
use rce_diagnosis::problems::inhibition::{compares_nodes, find_group_interval};

/// The file with the templates, relative to the configuration.
pub const TEMPLATES_FILE: &str = "templates/redis-cluster.tmpl";

/// The labels that keep the alerts of different environments apart, in every group and every inhibition.
const ENVIRONMENT: &str = "redis_environment, cluster";

/// The routes, and the first receiver.
const ROUTES: &str = "\
route:
  receiver: default
  # Each group_by and each equal has redis_environment and the external label cluster, so that environments can share an Alertmanager.
  group_by: [redis_cluster, ENVIRONMENT]
  routes:
    # A confirmed handover needs nobody. Remove this route to get a ticket for each of them.
    - matchers: [alertname=\"RedisClusterFailoverHappened\", planned=\"true\"]
      receiver: planned-work
    - matchers: [priority=\"P1\"]
      receiver: pager
      # Pages are not delayed: the alerts that they explain have a lower priority or fire later, and a second problem of a
      # cluster is a group of its own.
      group_by: [redis_cluster, alertname, ENVIRONMENT]
      group_wait: 1s
      # Not shorter: each Alertmanager of a cluster waits 15 s for the one before it, and would send resolved alerts again.
      group_interval: P1_INTERVAL
      repeat_interval: 1h
      routes:
        # An exporter that is cut off from many clusters sends one page to each owner. The alerts arrive in two evaluations.
        - matchers: [together=\"true\"]
          group_by: [redis_owner, alertname, ENVIRONMENT]
          group_wait: 20s
SHARED_PAGES
    - matchers: [priority=\"P2\"]
      receiver: within-the-hour
      # In a group with other alerts, Alertmanager would send the end of an alert that it has inhibited or silenced.
      group_by: [redis_cluster, alertname, ENVIRONMENT]
      # Longer than the interval of the rules, so that the cause fires, too, and inhibits its symptoms.
      group_wait: 25s
      group_interval: P2_INTERVAL
      repeat_interval: 4h
      routes:
        # An exporter that fails concerns all its clusters.
        - matchers: [alertname=~\"RedisClusterNotWatched|RedisClusterExportersDisagree|RedisClusterFrameStale|RedisClusterExporterOutdated\"]
          group_by: [redis_owner, alertname, ENVIRONMENT]
        - matchers: [together=\"true\"]
          group_by: [redis_owner, alertname, ENVIRONMENT]
SHARED_PAGES
    - matchers: [priority=\"P3\"]
      receiver: ticket
      group_by: [redis_cluster, alertname, ENVIRONMENT]
      group_wait: 5m
      group_interval: P3_INTERVAL
      repeat_interval: 72h
      routes:
        - matchers: [together=\"true\"]
          group_by: [redis_owner, alertname, ENVIRONMENT]

receivers:
  # Alerts without a priority do not come from this exporter: route them as before.
  - name: default
";

/// The receivers in the order of the priorities, each with its name and its purpose.
const RECEIVERS: [(&str, &str); 3] = [
    ("pager", "Wakes somebody up: a pager service, a phone."),
    ("within-the-hour", "Seen by somebody on duty within the hour: a chat room, a pager with low urgency."),
    (
        "ticket",
        "A ticket queue. It gets tickets at any time: an alert that ends before business hours, such as a failover at night, would\n  \
         # otherwise never be seen.",
    ),
];

/// The last receiver, which has no integration.
const EMPTY_RECEIVER: &str = "  # Notifies nobody.\n  - name: planned-work\n";

/// The labels that a cause and an inhibited alert have in common.
const SAME_CLUSTER: &str = "redis_cluster";
const SAME_SHARD: &str = "redis_cluster, redis_shard";
const SAME_NODE: &str = "redis_cluster, redis_shard, redis_node";

const INHIBIT_RULES_COMMENT: &str = "\
# Alerts whose cause is known are not sent. A cause inhibits alerts about its own shard and alerts without a shard, which are
# about the whole cluster. Only causes that concern the whole cluster inhibit alerts about every shard. An alert about the state
# of one node does not inhibit one about the state of another. No cause inhibits an alert that is more urgent, whatever priorities
# the exporter's configuration gives them.
";

/// Inhibition rules of the alerts that no check makes (`alerts/exporter.rules.yml`).
const EXPORTER_INHIBIT_RULES: &str = "\
\x20 # An exporter that is cut off from a cluster has an incomplete view of it, for just as long.
  - source_matchers: [alertname=\"RedisClusterExportersDisagree\"]
    target_matchers: [alertname=\"RedisClusterViewIncomplete\", priority!=\"P1\"]
    equal: [redis_cluster, ENVIRONMENT]
";

/// The configuration for these receivers, whose secrets are files in `secrets`. Alertmanager needs an absolute path for them.
pub fn configure_alertmanager(receivers: &Receivers, secrets: &Path, has_dashboard: bool) -> String {
    let configs = Severity::ALL.map(|priority| receivers.format_configs(priority, secrets, has_dashboard));
    format!(
        "# Configuration of Alertmanager. It routes by priority: P1 pages at once, P2 must be seen within the hour, P3 is a ticket.\n\
         templates: [templates/*.tmpl]\n\n{}",
        format_routing(configs)
    )
}

/// Formats the routes, the receivers and the inhibition rules. `configs` has the lines of the receiver for each priority, from P1 to P3.
pub fn format_routing(configs: [String; 3]) -> String {
    [format_routes(), format_receivers(configs), format_inhibit_rules()].concat()
}

fn format_routes() -> String {
    let mut shared = String::new();
    for check in CHECKS {
        let Some(other) = check.alerting.shares_page_with.and_then(find_check) else { continue };
        let name = alert_name(check);
        let other = alert_name(other);
        shared += &format!(
            "        # With the label related_check, these two alerts report one problem, and so open one incident.
        - matchers: [alertname=\"{name}\", related_check=\"\"]
        - matchers: [alertname=~\"{name}|{other}\"]
          group_by: [redis_cluster, ENVIRONMENT]\n"
        );
    }

    for check in CHECKS {
        let Some(milder) = check.alerting.escalates.and_then(find_check) else { continue };
        shared += &format!(
            "        # A problem that grows beyond its second limit stays one incident.
        - matchers: [alertname=~\"{}|{}\"]
          group_by: [redis_cluster, ENVIRONMENT]\n",
            alert_name(milder),
            alert_name(check)
        );
    }

    let mut routes = ROUTES.replace("SHARED_PAGES\n", &shared).replace("ENVIRONMENT", ENVIRONMENT);
    for severity in Severity::ALL {
        let interval = format_duration(find_group_interval(severity));
        routes = routes.replace(&format!("{}_INTERVAL", severity.as_str()), &interval);
    }
    routes
}

fn format_receivers(configs: [String; 3]) -> String {
    let receivers = RECEIVERS.iter().zip(configs);
    receivers
        .map(|((name, purpose), config)| format!("  # {purpose}\n  - name: {name}\n{config}"))
        .chain([EMPTY_RECEIVER.to_owned()])
        .collect()
}

fn format_inhibit_rules() -> String {
    const NO_TICKET: &str = "priority!=\"P3\"";
    const NO_PAGE: &str = ", priority!=\"P1\"";
    let mut text = format!("\n{INHIBIT_RULES_COMMENT}inhibit_rules:\n");
    for check in CHECKS {
        let explained = CHECKS.into_iter().filter(|other| check.explains.contains(&other.code));
        let (pages, others): (Vec<_>, Vec<_>) = explained.partition(|other| other.severity == Severity::P1);
        text += &inhibit_rules(check, "priority=\"P1\"", &pages, "");
        text += &inhibit_rules(check, NO_TICKET, &others, NO_PAGE);
    }
    (text + EXPORTER_INHIBIT_RULES).replace("ENVIRONMENT", ENVIRONMENT)
}

/// Formats the rules by which the alert of `source` inhibits the alerts of `targets`: in the whole cluster, in its shard or on its
/// node. `of_source` and `of_targets` are the matchers for the priority of each side.
fn inhibit_rules(source: &Check, of_source: &str, targets: &[&Check], of_targets: &str) -> String {
    let mut everywhere = Vec::new();
    let mut in_shard = Vec::new();
    let mut on_node = Vec::new();
    for &target in targets {
        if source.explains_in_every_shard(target) {
            everywhere.push(target);
        } else if compares_nodes(source, target) {
            on_node.push(target);
        } else {
            in_shard.push(target);
        }
    }

    let without_shard = format!(", redis_shard=\"\"{of_targets}");
    inhibit_rule(source, of_source, &everywhere, of_targets, SAME_CLUSTER)
        + &inhibit_rule(source, of_source, &in_shard, of_targets, SAME_SHARD)
        + &inhibit_rule(source, of_source, &in_shard, &without_shard, SAME_CLUSTER)
        + &inhibit_rule(source, of_source, &on_node, of_targets, SAME_NODE)
}

/// Formats one inhibition rule, which applies to alerts that have the same `equal` labels as the source. It is empty without targets.
fn inhibit_rule(
    source: &Check,
    of_source: &str,
    targets: &[&Check],
    of_targets: &str,
    equal: &str,
) -> String {
    if targets.is_empty() {
        return String::new();
    }
    let names: Vec<_> = targets.iter().map(|check| alert_name(check)).collect();
    format!(
        "  - source_matchers: [alertname=\"{}\", {of_source}]\n    target_matchers: \
         [alertname=~\"{}\"{of_targets}]\n    equal: [{equal}, ENVIRONMENT]\n",
        alert_name(source),
        names.join("|")
    )
}
