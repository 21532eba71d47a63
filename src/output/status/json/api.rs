//! JSON replies of `/api/v1`; `docs/openapi.yaml` is their schema. Within version 1 keys may be added, but none is removed
//! or changes its meaning.

use serde_json::{Value as Json, json};

use super::incident::incident_to_json;
use super::signals::add_shards_and_history;
use super::{check_report, shard_load};
use crate::status::ClusterStatus;
use crate::status::facts::agreeing_nodes::{AgreeingNodes, distinct_slot_maps, group_agreeing_nodes};
use crate::status::facts::node_facts::{NodeFacts, node_label};
use crate::status::facts::verdict::Verdict;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_nodes::{FailureFlag, Role};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::event_log::restart::{Restart, RestartSign};
use rce_cluster::model::event_log::setting_event::SettingEvent;
use rce_cluster::model::event_log::stall::{Stall, StallCause};
use rce_cluster::model::event_log::{CloseReason, Event, EventLog, LoggedEvent, NodeChange, TopologyChange};
use rce_cluster::model::finding::{Severity, Subject};
use rce_cluster::model::migration::OpenMigration;
use rce_cluster::model::time::Now;

const VERSION: u32 = 1;

/// Returns all clusters, each in the format of `check --format json`, but without its shards.
pub fn render_clusters(clusters: &[ClusterStatus<'_>]) -> Json {
    wrap_clusters(clusters.iter().map(summary_to_json).collect())
}

/// Returns what `check --exporter --format json` prints. The verdict on a cluster without a recent poll is unknown.
pub(in crate::status) fn render_check_report(clusters: &[ClusterStatus<'_>]) -> Json {
    let mut reports = Vec::new();
    for status in clusters {
        let mut cluster = details_to_json(status);
        cluster["verdict"] = status.verdict().as_str().into();
        reports.push(cluster);
    }
    wrap_clusters(reports)
}

/// Builds the reply with the version and the clusters. It does not use `json!`, which would copy the clusters: they take tens of
/// megabytes in a large outage.
fn wrap_clusters(clusters: Vec<Json>) -> Json {
    Json::from_iter([("version", Json::from(VERSION)), ("clusters", clusters.into())])
}

/// Returns one cluster with its topology and the node tables of its nodes.
pub fn render_cluster(status: &ClusterStatus<'_>) -> Json {
    let mut cluster = details_to_json(status);
    cluster["topology"] = status.result.map_or(Json::Null, |result| topology_to_json(result, status.now));
    cluster["views"] = status.result.map_or(Json::Null, |result| node_tables_to_json(&result.view));
    wrap_clusters(vec![cluster])
}

/// Returns the events of one cluster, newest first.
pub fn render_events(status: &ClusterStatus<'_>) -> Json {
    let log = status.result.map(|result| &result.history.event_log);
    let mut events = Vec::new();
    if let Some(log) = log {
        events.extend(log.newest_first().into_iter().map(|record| event_to_json(record, log, status.now)));
    }
    let dropped = log.map_or(0, |log| log.dropped());
    json!({ "version": VERSION, "name": status.name, "events": events, "dropped": dropped })
}

/// Returns the incidents of one cluster, newest first.
pub fn render_incidents(status: &ClusterStatus<'_>) -> Json {
    let list = |has_alert: bool| {
        let selected =
            status.incidents().iter().filter(|incident| incident.first_alert.is_some() == has_alert);
        Json::from_iter(selected.map(|incident| incident_to_json(incident, status)))
    };
    json!({ "version": VERSION, "name": status.name, "incidents": list(true), "incidents_without_alert": list(false) })
}

/// Returns the load of the shards of one cluster, now and in the last half hour, as the text of the reply.
pub fn render_load(status: &ClusterStatus<'_>) -> String {
    shard_load::render_shards(status, VERSION)
}

fn details_to_json(status: &ClusterStatus<'_>) -> Json {
    let mut cluster = summary_to_json(status);
    if let Some(result) = status.result {
        add_shards_and_history(&mut cluster, result, status.now.wall_clock);
    }
    cluster
}

fn summary_to_json(status: &ClusterStatus<'_>) -> Json {
    let mut cluster = match status.result {
        Some(result) => check_report::summarize_cluster(result, status.now.wall_clock),
        None => json!({
            "name": status.name,
            "verdict": Verdict::Unknown.as_str(),
            "judged_at": null,
            "impact": null,
            "signals": null,
            "findings": [],
            "migrations": [],
            "unknown": [],
            "not_applicable": [],
            "notes": [],
        }),
    };
    if status.result.is_none() {
        check_report::add_labels(&mut cluster, status.labels);
    }
    cluster["stale"] = status.is_stale().into();
    cluster
}

fn topology_to_json(result: &PollResult, now: Now) -> Json {
    let view = &result.view;
    let uncovered = view.coverage.uncovered_by_reason().map(|(reason, slots)| (reason, slots.to_string()));
    let migrations = result.history.migrations.iter();
    let open: Vec<Json> =
        migrations.map(|open_migration| migration_to_json(view, open_migration, now)).collect();
    let signals = result.measure_signals().nodes.into_iter().enumerate();
    let nodes = signals.map(|(index, signals)| node_to_json(&NodeFacts::new(result, index, signals)));

    json!({
        "current_epoch": view.current_epoch,
        "voting_primaries": view.voting_primaries().count(),
        "voting_primaries_reachable": view.count_reachable_voting_primaries(),
        "quorum_size": view.quorum(),
        "slots": {
            "covered": view.coverage.covered.to_string(),
            "contested": view.coverage.conflicting.to_string(),
            "uncovered": Json::from_iter(uncovered),
            "open": open,
        },
        "bus_messages_expected_per_second": view.max_bus_message_rate(view.node_timeout()),
        "nodes": nodes.collect::<Json>(),
    })
}

fn migration_to_json(view: &ClusterView, migration: &OpenMigration, now: Now) -> Json {
    json!({
        "mechanism": migration.mechanism.as_str(),
        "slots": migration.slots.to_string(),
        "source": migration.source.map(|id| node_label(view, id)),
        "target": migration.target.map(|id| node_label(view, id)),
        "since": migration.started_at.map(|at| now.to_wall_time(at).as_seconds()),
        "progressed_at": migration.progressed_at.map(|at| now.to_wall_time(at).as_seconds()),
        "keys_remaining": migration.keys_remaining,
    })
}

fn node_to_json(facts: &NodeFacts<'_>) -> Json {
    let NodeFacts { member, signals, .. } = facts;
    let error = facts.error.map(|error| json!({ "kind": error.kind(), "reason": error.to_string() }));
    let link = facts.replication.and_then(|replication| replication.link.as_ref());
    let link = link.map(|link| {
        json!({ "up": link.up, "down_seconds": link.down_seconds, "sync_in_progress": link.sync_in_progress })
    });

    json!({
        "node": &*member.label,
        "host_name": facts.host_name,
        "id": member.id.to_string(),
        "shard": &*member.shard,
        "role": member.role.map(Role::as_str),
        "primary": facts.primary.map(|primary| &*primary.label),
        "up": member.is_up(),
        "error": error,
        "version": facts.version,
        "config_epoch": member.config_epoch,
        "slots": member.slots.to_string(),
        "failed": member.is_failed,
        "suspected_by": member.flagged_by,
        "cluster_state_ok": facts.cluster_state_ok,
        "response_seconds": facts.response_seconds,
        "memory_used_bytes": signals.memory.map(|memory| memory.used),
        "memory_limit_bytes": signals.memory.and_then(|memory| memory.limit),
        "replication_offset_bytes": facts.replication.and_then(|replication| replication.offset),
        "replication_lag_bytes": signals.lag.map(|it| it.lag.bytes),
        "replication_lag_seconds": signals.lag.and_then(|it| it.lag.known_seconds()),
        "replication_link": link,
        "bus_messages_sent_per_second": signals.gossip.map(|gossip| gossip.per_second),
    })
}

fn node_tables_to_json(view: &ClusterView) -> Json {
    let silent = view.members.iter().filter(|member| member.cluster_nodes().is_none());
    json!({
        "partitions": view.partitions.iter().map(|nodes| list_labels(view, nodes)).collect::<Json>(),
        "slot_maps": distinct_slot_maps(view).iter().map(|(_, nodes)| list_labels(view, nodes)).collect::<Json>(),
        "shared": group_agreeing_nodes(view).iter().map(|group| group_to_json(view, group)).collect::<Json>(),
        "silent": silent.map(|member| &*member.label).collect::<Json>(),
    })
}

fn group_to_json(view: &ClusterView, group: &AgreeingNodes) -> Json {
    let mut json = json!({ "held_by": list_labels(view, &group.nodes), "slot_map": group.slot_map });
    for (key, flag) in
        [("suspected", Some(FailureFlag::Pfail)), ("failed", Some(FailureFlag::Fail)), ("unknown", None)]
    {
        let members = view.members.iter().zip(&group.health).filter(|(_, health)| **health == flag);
        json[key] = members.map(|(member, _)| &*member.label).collect();
    }
    json
}

fn list_labels(view: &ClusterView, members: &[usize]) -> Json {
    members.iter().map(|index| &*view.members[*index].label).collect()
}

fn stall_to_json(stall: &Stall) -> Json {
    let cause = match stall.cause {
        StallCause::Command(_) => "command",
        StallCause::Fork => "fork",
        StallCause::Expiry => "expiry",
        StallCause::Eviction => "eviction",
        StallCause::Disk => "disk",
        StallCause::FullSync => "full_sync",
        StallCause::Unknown => "unknown",
    };
    let node = &*stall.label;
    let id = stall.node.to_string();
    json!({ "node": node, "node_id": id, "cause": cause, "command": stall.command(), "seconds": stall.seconds })
}

fn restart_to_json(restart: &Restart, now: Now) -> Json {
    json!({
        "node": &*restart.label,
        "node_id": restart.node.to_string(),
        "new_node_id": restart.new_id.map(|id| id.to_string()),
        "started_at": restart.started_at.map(|at| now.to_wall_time(at).as_seconds()),
        "last_seen_at": now.to_wall_time(restart.last_seen.at).as_seconds(),
        "uptime_seconds": restart.last_seen.uptime,
        "memory_bytes": restart.last_seen.memory,
        "maxmemory_bytes": restart.last_seen.maxmemory,
        "sign": restart.sign.map(RestartSign::as_str),
    })
}

fn event_to_json(record: &LoggedEvent, log: &EventLog, now: Now) -> Json {
    let mut json = match &record.event {
        Event::TopologyChanged(event) => {
            let mut json = topology_change_to_json(event);
            if let Some(stall) = log.find_cause_of_failover(record) {
                json["stall"] = stall_to_json(stall);
            }
            json
        }
        Event::TrafficReturned { node, id, seconds } => {
            json!({ "node": &**node, "node_id": id.to_string(), "seconds": seconds })
        }
        Event::KeysFlushed { node, id, command, keys } => {
            json!({ "node": &**node, "node_id": id.to_string(), "command": command.name(), "keys": keys })
        }
        Event::KeysEvicted(eviction) => json!({
            "node": &*eviction.label,
            "node_id": eviction.node.to_string(),
            "keys": eviction.keys,
            "share": eviction.share,
            "cause": eviction.cause.as_str(),
            "summary": eviction.describe(),
        }),
        Event::SettingChanged(SettingEvent { setting, before, now, nodes }) => {
            json!({ "setting": setting, "before": before, "value": now, "nodes": nodes })
        }
        Event::NodeStalled(stall) => stall_to_json(stall),
        Event::NodeRestarted(restart) => restart_to_json(restart, now),
        Event::FindingOpened { check, severity, subject, summary } => {
            let mut json = finding_change_to_json(check, *severity, subject);
            json["summary"] = summary.as_str().into();
            json
        }
        Event::FindingClosed { check, severity, subject, since, reason } => {
            let mut json = finding_change_to_json(check, *severity, subject);
            json["since"] = now.to_wall_time(*since).as_seconds().into();
            json["ending"] = CloseReason::as_str(*reason).into();
            json
        }
    };

    json["at"] = now.to_wall_time(record.seen_at).as_seconds().into();
    json["kind"] = record.event.kind().into();
    json
}

fn finding_change_to_json(check: &str, severity: Severity, subject: &Subject) -> Json {
    json!({ "check": check, "severity": severity.as_str(), "subject": check_report::subject_to_json(subject) })
}

fn topology_change_to_json(event: &NodeChange) -> Json {
    let mut json = json!({ "node": &*event.node, "node_id": event.id.to_string() });
    match &event.change {
        TopologyChange::Joined | TopologyChange::Left => {}
        TopologyChange::AddressChanged { before }
        | TopologyChange::ClusterReplaced { before }
        | TopologyChange::Failover { before, .. } => {
            json["before"] = (&**before).into();
        }
        TopologyChange::RoleChanged { now } => json["role"] = now.as_str().into(),
        TopologyChange::SlotsMoved { gained, lost } => {
            json["gained"] = (*gained).into();
            json["lost"] = (*lost).into();
        }
    }
    json
}
