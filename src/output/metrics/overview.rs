//! Metrics with ready-made results, so that the dashboards need no logic: the verdict, how much of the cluster the exporter sees, the
//! open problems and the limits in force.

use super::SampleSource::{Cluster, ClusterBy, KnownNode, KnownNodeBy};
use super::{EmitSample, Metric, SampleValue};
use crate::status::check_report::compute_verdict;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{CheckState, Severity};
use rce_diagnosis::checks::{compute_fragmentation_limit, compute_gossip_limit, find_uncounted_harm};

/// The value of `rediscluster_verdict` if no node replies, while the cluster may still work. It is above the rank of every verdict.
const VERDICT_P1_STATE_UNKNOWN: u32 = 5;

/// The value of `rediscluster_view_rank` if the last poll is too old. Even an exporter that reaches no node ranks higher.
const RANK_STALE: f64 = -1.0;

/// The value of `rediscluster_view_rank` if all nodes are known to be down. Such an exporter ranks above one that knows nothing (0),
/// and below one that gets a reply (1 or more).
const RANK_ALL_DOWN: f64 = 0.5;

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        "verdict",
        "The verdict on the cluster: 0 ok, 1 P3, 2 P2, 3 unknown, 4 P1, 5 P1 because no node replies, while the state of the \
         cluster is unknown",
        Cluster(|result| Some(rank_verdict(result).into())),
    ),
    Metric::gauge(
        "view_rank",
        "How well this exporter sees the cluster: the number of nodes that reply, 0.5 if all nodes are known to be down, and -1 \
         if the last poll is too old. Of several exporters, believe those with the highest value",
        Cluster(|result| Some(rank_view(result).into())),
    ),
    Metric::gauge(
        "nodes_down",
        "Known nodes that did not reply in the last poll; absent if none replied, unless all are known to be down",
        Cluster(|result| {
            let down = result.view.members.len() - result.view.count_reachable();
            (rank_view(result) > 0.0).then(|| down.into())
        }),
    ),
    Metric::gauge(
        "problem_start_timestamp_seconds",
        "Beginning of the oldest finding of each firing check. The labels describe one of its findings, in at most 1000 bytes \
         each. The label position sorts causes before their consequences: 01.02 is the second consequence of 01",
        ClusterBy(&["check", "severity", "position", "redis_node", "headline", "first_step"], emit_problems),
    ),
    Metric::gauge(
        "node_finding_start_timestamp_seconds",
        "Beginning of a finding, for each node that it concerns and each check. The position 01 is the most urgent one of \
         the node. Beyond 200 series in a cluster, a node has only that one, with a general headline",
        ClusterBy(&["check", "severity", "position", "redis_node", "headline"], emit_node_findings),
    ),
    Metric::gauge(
        "uncounted_harm",
        "Harm to clients while no request is known to fail: 1 if requests wait, as for a minute after a stall of a primary; \
         2 if they may fail or lose their writes, as in a split brain; else 0. Absent if too few nodes reply",
        Cluster(|result| {
            let impact = result.impact.as_ref()?;
            let harm = find_uncounted_harm(
                result.problems.check_results(),
                impact,
                &result.view,
                &result.history.loads,
            )?;
            Some((harm as u32).into())
        }),
    ),
    Metric::gauge(
        "limit",
        "The value in force of each key below limits that the dashboards draw, in bytes, seconds or without a unit",
        ClusterBy(&["key"], |result, emit| {
            for (key, value) in list_drawn_limits(&result.limits) {
                emit(&[("key", key)], value.into());
            }
        }),
    ),
    Metric::gauge(
        "bus_messages_limit_per_second",
        "Cluster bus messages per second of one node above which gossip_rate_high fires",
        Cluster(|result| {
            let expected = result.view.max_bus_message_rate(result.view.node_timeout());
            super::cluster::if_seen_now(result, compute_gossip_limit(&result.limits, expected))
        }),
    ),
    Metric::gauge(
        "node_memory_fragmentation_limit_bytes",
        "Wasted memory above which the checks judge the fragmentation ratio of the node",
        KnownNode(|result, index| {
            let used = result.view.members[index].info()?.unsigned("used_memory")?;
            Some(compute_fragmentation_limit(&result.limits, used as f64).into())
        }),
    ),
    Metric::gauge(
        "node_replication_lag_limit_bytes",
        "Lag above which replication_lag or replication_lag_critical fires for the replica. It depends on the backlog, the \
         output buffer and the write rate of its primary",
        KnownNode(|result, index| Some((*result.lag_limits.get(index)?)?.into())),
    ),
    Metric::gauge(
        "node_name_info",
        "Always 1, also for a node that does not reply. The label name has its address and its pod or host. The label primary \
         has the address of its primary, or its own if it is one",
        KnownNodeBy(&["name", "node_id", "role", "primary"], emit_name),
    ),
];

fn list_drawn_limits(limits: &Limits) -> [(&'static str, f64); 12] {
    [
        ("busy_ratio", limits.busy_ratio),
        ("clients_ratio", limits.clients_ratio),
        ("fragmentation_elevated_ratio", limits.fragmentation_elevated_ratio),
        ("fragmentation_ratio", limits.fragmentation_ratio),
        ("full_resyncs", limits.full_resyncs.into()),
        ("lua_memory_bytes", limits.lua_memory_bytes as f64),
        ("memory_used_ratio", limits.memory_used_ratio),
        ("migration_slow_seconds", limits.migration_slow_seconds),
        ("migration_stalled_seconds", limits.migration_stalled_seconds),
        ("redirects_per_second", limits.redirects_per_second),
        ("replication_lag_bytes", limits.replication_lag_bytes as f64),
        ("replication_lag_seconds", limits.replication_lag_seconds),
    ]
}

fn rank_verdict(result: &PollResult) -> u32 {
    let mut pages = result.problems.check_results().iter().filter(|it| it.severity == Severity::P1);
    let is_unreachable =
        pages.any(|it| it.check.alerting.needs_all_exporters && !it.state.findings().is_empty());
    if is_unreachable && !is_known_to_be_down(result) {
        return VERDICT_P1_STATE_UNKNOWN;
    }

    compute_verdict(result).rank().into()
}

fn rank_view(result: &PollResult) -> f64 {
    let is_stale =
        result.problems.check_results().iter().all(|it| matches!(it.state, CheckState::Unknown(_)));
    if is_stale {
        return RANK_STALE;
    }

    let reachable = result.view.count_reachable();
    if reachable == 0 && is_known_to_be_down(result) {
        return RANK_ALL_DOWN;
    }
    reachable as f64
}

fn is_known_to_be_down(result: &PollResult) -> bool {
    result.count_covered_slots() == Some(0)
}

fn emit_problems(result: &PollResult, emit: &mut EmitSample<'_>) {
    for problem in &result.open_problems {
        let labels = [
            ("check", problem.check),
            ("severity", problem.severity.as_str()),
            ("position", &problem.position),
            ("redis_node", &problem.node),
            ("headline", &problem.message.headline),
            // The backquotes are removed, because a table in Grafana cannot show code.
            ("first_step", &problem.message.first_step.replace('`', "")),
        ];
        emit(&labels, result.view.wall_clock.to_wall_time(problem.since).as_seconds().round().into());
    }
}

fn emit_node_findings(result: &PollResult, emit: &mut EmitSample<'_>) {
    for finding in &result.node_findings {
        let labels = [
            ("check", finding.check),
            ("severity", finding.severity.as_str()),
            ("position", &format!("{:02}", finding.position)),
            ("redis_node", &finding.node),
            ("headline", &finding.headline),
        ];
        emit(&labels, result.view.wall_clock.to_wall_time(finding.since).as_seconds().round().into());
    }
}

fn emit_name(result: &PollResult, node: &Member, emit: &mut EmitSample<'_>) {
    let with_host = result.view.host_name(node).map(|host| format!("{} ({host})", node.label));
    let primary =
        if node.is_primary() { Some(node) } else { node.primary.and_then(|id| result.view.member(id)) };
    let id = node.id.digits();
    let labels = [
        ("name", with_host.as_deref().unwrap_or(&node.label)),
        ("node_id", std::str::from_utf8(&id).unwrap_or_default()),
        ("role", node.role.map_or("", |role| role.as_str())),
        ("primary", primary.map_or("", |primary| &primary.label)),
    ];
    emit(&labels, SampleValue::Uint(1));
}
