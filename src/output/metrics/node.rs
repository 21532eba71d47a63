//! Metrics of each node: reachability, attributes, response times and its own view of the cluster.

use super::SampleSource::{KnownNode, KnownNodeBy, Node, NodeBy};
use super::{EmitSample, Metric, SampleValue, from_info};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::{self, FailedSeed};
use rce_cluster::model::node_snapshot::new_connections::ConnectionProbe;

const UP: &str = "node_up";
const QUERY_ERROR: &str = "node_ask_error";

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        UP,
        "1 if the node replied to every required command in the last poll; present for every known node",
        KnownNode(|result, index| Some(result.view.members[index].is_up().into())),
    ),
    Metric::gauge(
        QUERY_ERROR,
        "1 if querying the node failed in the last poll, by kind of error; absent otherwise",
        KnownNodeBy(&["error"], |_, member, emit| {
            if let Some(error) = member.query_error() {
                emit(&[("error", error.kind())], SampleValue::Uint(1));
            }
        }),
    ),
    Metric::gauge(
        "node_info",
        "Attributes of the node; always 1 (INFO, CLUSTER NODES, CLUSTER MYSHARDID)",
        KnownNodeBy(
            &["node_id", "redis_shard", "role", "server", "version", "availability_zone"],
            emit_node_info,
        ),
    ),
    Metric::gauge(
        "node_host_info",
        "The name of the pod or host of the node, as the status page shows it; always 1, and absent if no name is known",
        KnownNodeBy(&["host_name"], |result, member, emit| {
            if let Some(name) = result.view.host_name(member) {
                emit(&[("host_name", name)], SampleValue::Uint(1));
            }
        }),
    ),
    Metric::gauge(
        "node_suspected_by",
        "Peers that flag the node as PFAIL or FAIL; absent if no node replies (CLUSTER NODES of all nodes)",
        KnownNode(|result, index| {
            (!result.view.node_tables.is_empty()).then(|| result.view.members[index].flagged_by.into())
        }),
    ),
    Metric::gauge(
        "node_response_seconds",
        "Time from sending the commands of a poll on an open connection to the first byte of a reply, even of \
         an error. A server runs these commands together, so a single command of a client is faster",
        Node(|snapshot| Some(snapshot.response_time?.as_secs_f64().into())),
    ),
    Metric::gauge(
        "node_connect_up",
        "1 if the node accepted the exporter's latest new connection (TCP, TLS handshake, login and PING); \
         absent while the node does not reply, and if connection_probes is off",
        Node(|snapshot| match snapshot.connection_probe {
            ConnectionProbe::Succeeded(_) => Some(true.into()),
            ConnectionProbe::Failed { .. } => Some(false.into()),
            _ => None,
        }),
    ),
    Metric::gauge(
        "node_connect_error",
        "1 if the newest probe with a new connection failed, by kind of error; absent otherwise",
        NodeBy(&["error"], |snapshot, emit| {
            if let ConnectionProbe::Failed { error, .. } = &snapshot.connection_probe {
                emit(&[("error", error.kind())], SampleValue::Uint(1));
            }
        }),
    ),
    Metric::gauge(
        "node_connect_duration_seconds",
        "Time that the newest probe took from opening a connection to the reply to PING; absent if it failed, \
         and until the first probe",
        Node(|snapshot| match snapshot.connection_probe {
            ConnectionProbe::Succeeded(duration) => Some(duration?.as_secs_f64().into()),
            _ => None,
        }),
    ),
    Metric::gauge(
        "node_cluster_state_ok",
        "1 if the node itself reports the cluster as ok: the verdict of one node (CLUSTER INFO \
         cluster_state)",
        Node(|snapshot| Some(snapshot.cluster_info.as_ref().ok()?.state_ok.into())),
    ),
    Metric::gauge(
        "node_slots_owned",
        "Slots that the node owns according to its own node table (CLUSTER NODES, line myself)",
        Node(|snapshot| Some(snapshot.cluster_nodes.as_ref().ok()?.own_row()?.slots.len().into())),
    ),
    Metric::gauge(
        "node_config_epoch",
        "Configuration epoch of the node according to its own node table (CLUSTER NODES, line myself)",
        Node(|snapshot| Some(snapshot.cluster_nodes.as_ref().ok()?.own_row()?.config_epoch.into())),
    ),
    Metric::gauge(
        "node_known_nodes",
        "Nodes that the node knows, including those in handshake (CLUSTER INFO cluster_known_nodes)",
        Node(|snapshot| Some(snapshot.cluster_info.as_ref().ok()?.known_nodes.into())),
    ),
    Metric::gauge(
        "node_probe_up",
        "0 for each command whose reply could not be used; absent if it could be used, and if the server does not have the command",
        NodeBy(&["probe"], |snapshot, emit| {
            for command in &snapshot.executed_commands {
                if command.succeeded == Some(false) {
                    emit(&[("probe", command.command)], SampleValue::Uint(0));
                }
            }
        }),
    ),
    Metric::gauge("node_uptime_seconds", "Uptime of the server process", from_info("uptime_in_seconds")),
    Metric::gauge(
        "node_clock_offset_seconds",
        "Clock of the server minus clock of the exporter, accurate to half the duration of the fastest \
         query (TIME, and INFO server_time_usec)",
        KnownNode(|result, index| {
            let (low, high) = result
                .history
                .replication
                .clock_offsets
                .get(index)
                .copied()
                .flatten()?
                .bounds(result.view.wall_clock);
            Some(SampleValue::Float(f64::midpoint(low, high)))
        }),
    ),
    Metric::gauge(
        "node_cluster_node_timeout_seconds",
        "Node timeout: a peer that does not reply for this long is flagged as PFAIL (CONFIG GET \
         cluster-node-timeout)",
        Node(|snapshot| {
            let timeout = snapshot.unsigned_setting("cluster-node-timeout")?;
            Some(SampleValue::Float(timeout as f64 / 1e3))
        }),
    ),
];

fn emit_node_info(_: &PollResult, member: &cluster_view::Member, emit: &mut EmitSample<'_>) {
    let Some(Ok(info)) = member.snapshot.as_ref().map(|snapshot| &snapshot.info) else { return };
    let [name, valkey, redis, zone] = ["server_name", "valkey_version", "redis_version", "availability_zone"]
        .map(|field| info.text(field).unwrap_or_default());

    // Valkey reports redis_version 7.2.4 for compatibility, and its real version as valkey_version.
    let (server, version) = match (valkey, redis) {
        ("", "") => ("", ""),
        ("", redis) if name.is_empty() => ("redis", redis),
        ("", redis) => (name, redis),
        (valkey, _) => ("valkey", valkey),
    };

    let id = member.id.digits();
    let labels = [
        ("node_id", std::str::from_utf8(&id).unwrap_or_default()),
        ("redis_shard", &*member.shard),
        ("role", member.role.map_or("", |role| role.as_str())),
        ("server", server),
        ("version", version),
        ("availability_zone", zone),
    ];
    emit(&labels, SampleValue::Uint(1));
}

/// Emits the sample of a metric for a seed, as long as no node of its cluster is known: only `node_up` and `node_ask_error`.
pub(super) fn emit_seed(metric: &str, seed: &FailedSeed, emit: &mut EmitSample<'_>) {
    match metric {
        UP => emit(&[], SampleValue::Uint(0)),
        QUERY_ERROR => emit(&[("error", seed.error.kind())], SampleValue::Uint(1)),
        _ => {}
    }
}
