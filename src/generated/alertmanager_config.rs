//! Generates `alerts/alertmanager.example.yml`: routes by priority, and inhibition of alerts whose cause is known.

use super::alert_rules::alert_name;
use crate::checks::{CHECKS, Check};
use crate::model::finding::Severity;

/// Routes and receivers.
const ROUTES_AND_RECEIVERS: &str = "\
# Example configuration of Alertmanager. It routes by priority: P1 pages at once, P2 must be seen within the hour, P3 is a
# ticket.
#
# Replace the receivers; the rest works unchanged. Every alert has the labels priority, severity and redis_cluster
# (alerts about the exporter may lack redis_cluster), and the annotations summary, description and runbook_url; alerts
# about a cluster also have status_url. `make docs` generates the inhibition rules at the end from the table of checks.
route:
  receiver: default
  group_by: [redis_cluster]
  routes:
    - matchers: [priority=\"P1\"]
      receiver: pager
      # Pages are not delayed: the alerts that they explain have a lower priority or fire later, and a second problem of a
      # cluster is a group of its own.
      group_by: [redis_cluster, alertname]
      group_wait: 1s
      # Not shorter: each Alertmanager of a cluster waits 15 s for the one before it, and would send resolved alerts again.
      group_interval: 1m
      repeat_interval: 1h
    - matchers: [priority=\"P2\"]
      receiver: within-the-hour
      # Long enough for the cause to fire, too, so that it inhibits its symptoms.
      group_wait: 30s
      group_interval: 5m
      repeat_interval: 4h
      routes:
        # An exporter that fails concerns all its clusters.
        - matchers: [alertname=~\"RedisClusterNotWatched|RedisClusterExportersDisagree|RedisClusterFrameStale|RedisClusterExporterOutdated\"]
          group_by: [alertname]
    - matchers: [priority=\"P3\"]
      receiver: ticket
      group_by: [redis_cluster, alertname]
      group_wait: 5m
      group_interval: 1h
      repeat_interval: 72h

receivers:
  # Alerts without a priority do not come from this exporter: route them as before.
  - name: default
  # Wakes somebody up: a pager service, a phone.
  - name: pager
    webhook_configs:
      - url: http://pager.example/p1
  # Seen by somebody on duty within the hour: a chat room, a pager with low urgency.
  - name: within-the-hour
    webhook_configs:
      - url: http://chat.example/p2
  # A ticket queue. It gets tickets at any time: an alert that ends before business hours, such as a failover at night, would
  # otherwise never be seen.
  - name: ticket
    webhook_configs:
      - url: http://tickets.example/p3

";

/// Explains the inhibition rules of the checks.
const INHIBIT_RULES_COMMENT: &str = "\
# Alerts whose cause is known are not sent. A cause inhibits alerts about its own shard and alerts without a shard, which are
# about the whole cluster. Only causes that concern the whole cluster inhibit alerts about every shard. No cause inhibits an
# alert that is more urgent, whatever priorities the exporter's configuration gives them.
";

/// Inhibition rules of the alerts that no check makes (`alerts/exporter.rules.yml`).
const EXPORTER_INHIBIT_RULES: &str = "\
\x20 # An exporter that is cut off from a cluster has an incomplete view of it.
  - source_matchers: [alertname=\"RedisClusterExportersDisagree\"]
    target_matchers: [alertname=\"RedisClusterViewIncomplete\", priority!=\"P1\"]
    equal: [redis_cluster]
  - source_matchers: [alertname=~\"RedisClusterMemoryExhaustion|RedisClusterFullWithinHours\", priority!=\"P3\"]
    target_matchers: [alertname=\"RedisClusterMemoryFullSoon\", priority!=\"P1\"]
    equal: [redis_cluster, redis_shard]
";

/// The example configuration of Alertmanager: `alerts/alertmanager.example.yml`.
pub fn alertmanager_example() -> String {
    let mut text = format!("{ROUTES_AND_RECEIVERS}{INHIBIT_RULES_COMMENT}inhibit_rules:\n");
    for check in CHECKS.into_iter().filter(|check| !check.explains.is_empty()) {
        let explained = CHECKS.into_iter().filter(|other| check.explains.contains(&other.code));
        let (pages, others): (Vec<_>, Vec<_>) = explained.partition(|other| other.severity == Severity::P1);
        text += &inhibit_rules(check, "priority=\"P1\"", &pages, "");
        text += &inhibit_rules(check, "priority!=\"P3\"", &others, ", priority!=\"P1\"");
    }
    text + EXPORTER_INHIBIT_RULES
}

/// The rules by which a cause inhibits these alerts, with a matcher for the priorities of both sides.
fn inhibit_rules(source: &Check, of_source: &str, targets: &[&Check], of_targets: &str) -> String {
    let (everywhere, in_shard): (Vec<&Check>, Vec<&Check>) =
        targets.iter().partition(|target| source.explains_in_every_shard(target));
    let rule = |targets: &[&Check], without_shard: &str, equal: &str| {
        if targets.is_empty() {
            return String::new();
        }
        let names: Vec<_> = targets.iter().map(|check| alert_name(check)).collect();
        format!(
            "  - source_matchers: [alertname=\"{}\", {of_source}]\n    target_matchers: \
             [alertname=~\"{}\"{without_shard}{of_targets}]\n    equal: [{equal}]\n",
            alert_name(source),
            names.join("|")
        )
    };
    rule(&everywhere, "", "redis_cluster")
        + &rule(&in_shard, "", "redis_cluster, redis_shard")
        + &rule(&in_shard, ", redis_shard=\"\"", "redis_cluster")
}
