//! The signals of a cluster, its shards and its nodes, and its usage, as JSON.

use serde_json::{Value as Json, json};

use crate::status::facts::cluster_facts::{ClusterFacts, ShardFacts};
use crate::status::facts::node_facts::NodeFacts;
use crate::status::facts::usage::Usage;
use rce_analysis::poll_result::PollResult;
use rce_analysis::signals::{Signal, Signals};
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::time::WallClock;
use rce_trackers::load::STEP_SECONDS;

pub(super) fn signals_to_json(signals: &Signals, view: &ClusterView) -> Json {
    let label = |index: usize| &*view.members[index].label;
    let severity = |signal| signals.severity(signal).map(Severity::as_str);

    json!({
        "slot_coverage": signals.coverage.map(|it| json!({
            "covered": it.covered,
            "slots": it.slots,
            "severity": severity(Signal::Coverage),
        })),
        "lag": signals.lag.map(|it| json!({
            "node": label(it.node),
            "bytes": it.lag.bytes,
            "seconds": it.lag.known_seconds(),
            "limit_bytes": it.limit_bytes,
            "limit_seconds": it.limit_seconds,
            "severity": severity(Signal::Lag),
        })),
        "fragmentation": signals.fragmentation.map(|it| json!({
            "node": label(it.node),
            "ratio": it.ratio,
            "wasted_bytes": it.wasted_bytes as i64,
            "limit_ratio": it.limit_ratio,
            "limit_bytes": it.limit_bytes as u64,
            "is_low": it.is_low,
            "severity": severity(Signal::Fragmentation),
        })),
        "gossip": signals.gossip.map(|it| json!({
            "node": label(it.node),
            "per_second": it.per_second,
            "limit_per_second": it.limit_per_second,
            "severity": severity(Signal::Gossip),
        })),
        "memory_used_bytes": signals.memory.map(|memory| memory.used),
        "memory_limit_bytes": signals.memory.and_then(|memory| memory.limit),
        "keys": signals.keys,
        "hit_ratio": signals.hit_rate,
        "full_in_seconds": signals.full_in_seconds,
    })
}

/// Adds the shards with their nodes, the usage, and the last half hour of the signals, to the JSON of a cluster.
pub(super) fn add_shards_and_history(cluster: &mut Json, result: &PollResult, wall: WallClock) {
    let facts = ClusterFacts::new(result);
    cluster["shards"] = facts.shards.iter().map(|shard| shard_to_json(shard, &result.view)).collect();
    cluster["signal_history"] = history_to_json(result, wall);
    cluster["usage"] = usage_to_json(&Usage::new(result));
}

fn usage_to_json(usage: &Usage<'_>) -> Json {
    let commands = usage.commands.iter().map(|it| {
        json!({
            "command": it.name,
            "calls_per_second": it.calls_per_second,
            "time_ratio": it.time_ratio,
            "mean_seconds": it.mean_seconds,
            "p99_seconds": it.p99.map(|p99| p99.seconds),
            "p99_is_lower_limit": it.p99.is_some_and(|p99| p99.is_lower_limit),
        })
    });
    let clients = usage
        .clients
        .iter()
        .map(|it| json!({ "user": it.user, "client_name": it.name, "connections": it.connections }));
    let prefixes = usage.keys.prefixes.iter().map(|it| {
        json!({
            "prefix": it.prefix,
            "keys": it.keys,
            "memory_bytes": it.bytes,
            "memory_without_ttl_bytes": it.bytes_without_ttl,
        })
    });
    let unexplained = usage
        .keys
        .unexplained_bytes
        .iter()
        .map(|(shard, bytes)| json!({ "shard": &**shard, "memory_bytes": bytes }));

    json!({
        "commands": commands.collect::<Json>(),
        "clients": clients.collect::<Json>(),
        "key_prefixes": prefixes.collect::<Json>(),
        "unexplained_memory_bytes": usage.keys.sum_unexplained_bytes(),
        "unexplained_by_shard": unexplained.collect::<Json>(),
    })
}

fn shard_to_json(shard: &ShardFacts<'_>, view: &ClusterView) -> Json {
    let mut json = json!({ "shard": &*shard.name, "slots": shard.primary.member.slots.to_string() });
    json["signals"] = signals_to_json(&shard.signals, view);
    json["nodes"] = shard.nodes().map(|node| node_to_json(node, view)).collect();
    json
}

fn node_to_json(node: &NodeFacts<'_>, view: &ClusterView) -> Json {
    let member = node.member;
    let mut json =
        json!({ "node": &*member.label, "role": member.role.map(Role::as_str), "up": member.is_up() });
    json["signals"] = signals_to_json(&node.signals, view);
    json["ping_p50_seconds"] = node.wait.map(|wait| wait.p50.seconds).into();
    json["ping_p99_seconds"] = node.wait.map(|wait| wait.p99.seconds).into();
    json["ping_p99_is_lower_limit"] = node.wait.is_some_and(|wait| wait.p99.is_lower_limit).into();
    json
}

fn history_to_json(result: &PollResult, wall: WallClock) -> Json {
    let series = &result.signal_series;
    let start = result.history.shard_series.find_start(series.count_steps());
    let list = |signal| Json::from_iter(series.list_values(signal));

    json!({
        "start": wall.to_wall_time(start).as_seconds(),
        "step_seconds": STEP_SECONDS,
        "slots_covered": list(Signal::Coverage),
        "replication_lag_bytes": list(Signal::Lag),
        "fragmentation_ratio": list(Signal::Fragmentation),
        "gossip_per_second": list(Signal::Gossip),
    })
}
