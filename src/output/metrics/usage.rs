//! Metrics of who holds the connections, and of which keys take the memory. Exported only with `client_stats` and `key_prefixes`.

use super::SampleSource::{Cluster, ClusterBy};
use super::{EmitSample, Metric};
use rce_analysis::poll_result::PollResult;
use rce_trackers::connections::ClientGroup;
use rce_trackers::memory::PrefixUsage;

const CLIENT_LABELS: &[&str] = &["user", "client_name"];

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        "client_connections",
        "Connections to all nodes that reply, by user and client name, with * in the place of ids; only with client_stats enabled (CLIENT LIST)",
        ClusterBy(CLIENT_LABELS, |result, emit| emit_clients(result, |group| Some(group.connections), emit)),
    ),
    Metric::counter(
        "client_commands_total",
        "Commands of these connections, without those of connections that end between two lists; only with client_stats enabled, and where \
         the server counts them (CLIENT LIST tot-cmds)",
        ClusterBy(CLIENT_LABELS, |result, emit| emit_clients(result, |group| group.commands, emit)),
    ),
    Metric::gauge(
        "key_prefix_keys",
        "Keys with each prefix on all primaries, estimated from samples; only with key_prefixes enabled, and while each shard has a sample",
        ClusterBy(&["prefix"], |result, emit| emit_prefixes(result, |usage| Some(usage.keys), emit)),
    ),
    Metric::gauge(
        "key_prefix_memory_bytes",
        "Memory of these keys, estimated from samples; only with key_prefixes enabled (MEMORY USAGE)",
        ClusterBy(&["prefix"], |result, emit| emit_prefixes(result, |usage| Some(usage.bytes), emit)),
    ),
    Metric::gauge(
        "key_prefix_memory_without_ttl_bytes",
        "Memory of those of these keys that have no TTL, estimated from samples; only with key_prefixes enabled (PEXPIRETIME)",
        ClusterBy(&["prefix"], |result, emit| emit_prefixes(result, |usage| usage.bytes_without_ttl, emit)),
    ),
    Metric::gauge(
        "key_prefix_unexplained_memory_bytes",
        "Memory of the keys on all primaries that the samples do not explain, such as rare big keys; only with key_prefixes enabled",
        Cluster(|result| Some(result.history.key_prefixes.sum_unexplained_bytes()?.into())),
    ),
    Metric::gauge(
        "shard_unexplained_memory_bytes",
        "The part of that unexplained memory that is on each shard; only with key_prefixes enabled",
        ClusterBy(&["redis_shard"], |result, emit| {
            for (shard, bytes) in &result.history.key_prefixes.unexplained_bytes {
                emit(&[("redis_shard", shard)], (*bytes).into());
            }
        }),
    ),
];

fn emit_clients(result: &PollResult, read: fn(&ClientGroup) -> Option<u64>, emit: &mut EmitSample<'_>) {
    for (name, group) in &result.history.clients.groups {
        if let Some(value) = read(group) {
            emit(&[("user", &name.user), ("client_name", &name.name)], value.into());
        }
    }
}

fn emit_prefixes(result: &PollResult, read: fn(&PrefixUsage) -> Option<f64>, emit: &mut EmitSample<'_>) {
    for usage in &result.history.key_prefixes.prefixes {
        if let Some(value) = read(usage) {
            emit(&[("prefix", &usage.prefix)], value.into());
        }
    }
}
