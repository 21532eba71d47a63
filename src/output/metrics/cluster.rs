//! Metrics of the cluster as a whole: nodes, slots, epochs, migrations, failovers.

use super::SampleSource::{Cluster, ClusterBy, ClusterTime};
use super::{EmitSample, Metric, SampleValue};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_labels::ClusterLabels;
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::cluster_view::count_contested_slots;
use rce_cluster::model::event_log::TopologyChange;
use rce_cluster::model::migration::MigrationMechanism;
use rce_cluster::shard::Votes;
use rce_trackers::migrations::SlotTransfer;

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge(
        "up",
        "1 if at least one node replied in the last poll",
        ClusterBy(&ClusterLabels::NAMES, |result, emit| {
            let labels = Vec::from_iter(result.labels.pair_with(ClusterLabels::NAMES));
            emit(&labels, result.view.has_reply().into());
        }),
    ),
    Metric::gauge(
        "unreachable_together",
        "1 if the cluster is unreachable, and so are at least three and at least half of the exporter's clusters. 0 if \
         it is unreachable alone. After the cluster has returned, the value stays until its alert ends. Otherwise absent",
        Cluster(|result| result.is_unreachable_together.map(SampleValue::from)),
    ),
    Metric::gauge(
        "poll_timestamp_seconds",
        "Start of the last poll, by the exporter's clock",
        ClusterTime(|result| Some(result.view.polled_at)),
    ),
    Metric::gauge(
        "poll_duration_seconds",
        "Duration of the last poll. A poll takes at most twice poll.timeout, or five times poll.timeout in a \
         cluster of more than 200 nodes",
        Cluster(|result| Some(result.view.duration.as_secs_f64().into())),
    ),
    Metric::gauge(
        "nodes_known",
        "Nodes in the node table of any node, including failed ones, without those in handshake (CLUSTER \
         NODES of all nodes)",
        Cluster(|result| if_ever_seen(result, result.view.members.len())),
    ),
    Metric::gauge(
        "nodes_reachable",
        "Nodes that replied to every required command in the last poll",
        Cluster(|result| Some(result.view.count_reachable().into())),
    ),
    Metric::gauge(
        "primaries",
        "Known nodes that are primaries, as reported by the node itself, or by its peers if it does not \
         reply",
        Cluster(|result| if_ever_seen(result, result.view.count_by_role(Role::Primary))),
    ),
    Metric::gauge(
        "replicas",
        "Known nodes that are replicas, as reported by the node itself, or by its peers if it does not reply",
        Cluster(|result| if_ever_seen(result, result.view.count_by_role(Role::Replica))),
    ),
    Metric::gauge(
        "shards",
        "Shards that own slots",
        Cluster(|result| if_ever_seen(result, result.view.count_shards())),
    ),
    Metric::gauge(
        "slots_covered",
        "Slots with a live owner, 0 to 16384, independent of the cluster_state that nodes report; absent if too few \
         nodes reply to tell",
        Cluster(|result| result.count_covered_slots().map(SampleValue::from)),
    ),
    Metric::gauge(
        "slots_uncovered",
        "Slots without a live owner, by reason; absent if too few nodes reply to tell",
        ClusterBy(&["reason"], |result, emit| {
            for (reason, slots) in result.uncovered.iter().flatten() {
                emit(&[("reason", reason)], slots.len().into());
            }
        }),
    ),
    Metric::gauge(
        "impact_slots_ratio",
        "Share of the slots that clients have trouble with now, by effect: commands_fail (no working owner, or one that \
         replies CLUSTERDOWN), two_primaries (split brain); absent if too few nodes reply",
        ClusterBy(&["effect"], |result, emit| {
            for impact in result.impact.iter().flatten() {
                emit(&[("effect", impact.effect.as_str())], impact.slots_ratio.into());
            }
        }),
    ),
    Metric::gauge(
        "impact_commands_ratio",
        "Share of the requests of applications that a fault affects now, by effect. It adds the measured \
         errors and the requests that the affected slots got before the fault; absent if it is not known. During stalls, \
         slow replies and packet loss it lacks the timeouts, and is absent in the place of 0",
        ClusterBy(&["effect"], |result, emit| {
            for impact in result.impact.iter().flatten() {
                if let Some(ratio) = impact.commands_ratio() {
                    emit(&[("effect", impact.effect.as_str())], ratio.into());
                }
            }
        }),
    ),
    Metric::gauge(
        "slots_contested",
        "Slots that two or more primaries claim in their own node tables: split brain if it lasts for two \
         polls",
        Cluster(|result| if_proven(result, count_contested_slots(&result.view).into())),
    ),
    Metric::gauge(
        "slots_open",
        "Slots that are being migrated, by mechanism. The number can be too low for atomic migrations on \
         Redis if the exporter's user may not run CLUSTER MIGRATION STATUS",
        ClusterBy(&["mechanism"], |result, emit| {
            for mechanism in MigrationMechanism::ALL {
                if let Some(slots) = if_proven(result, count_open_slots(result, mechanism)) {
                    emit(&[("mechanism", mechanism.as_str())], slots);
                }
            }
        }),
    ),
    Metric::gauge(
        "slot_maps",
        "Distinct slot maps among the reachable nodes: 1 if all agree",
        Cluster(|result| if_seen_now(result, result.view.count_slot_maps())),
    ),
    Metric::gauge(
        "view_age_seconds",
        "Age of the oldest CLUSTER NODES reply that the exporter uses. It is 0 with up to 200 nodes. In a \
         larger cluster, each node gets this command at least every 5 minutes, and at once if its other \
         replies show a change",
        Cluster(|result| if_seen_now(result, result.view.max_table_age().as_secs_f64())),
    ),
    Metric::gauge(
        "partitions",
        "Groups of reachable nodes that see each other as alive: 1 without a network partition",
        Cluster(|result| if_seen_now(result, result.view.partitions.len())),
    ),
    Metric::gauge(
        "voting_primaries",
        "Primaries that own slots and therefore vote on failovers",
        Cluster(|result| if_ever_seen(result, result.view.voting_primaries().count())),
    ),
    Metric::gauge(
        "voting_primaries_reachable",
        "Voting primaries in the largest group of reachable nodes that see each other as alive; absent if \
         only the exporter misses a quorum",
        Cluster(count_reachable_votes),
    ),
    Metric::gauge(
        "quorum_size",
        "Votes needed for a failover: a majority of the voting primaries",
        Cluster(|result| if_ever_seen(result, result.view.quorum())),
    ),
    Metric::gauge(
        "current_epoch",
        "Highest current epoch that any node reports, or the last known one if no node replies (CLUSTER \
         INFO cluster_current_epoch)",
        Cluster(|result| result.view.current_epoch.map(SampleValue::Uint)),
    ),
    Metric::counter(
        "failovers_total",
        "Failovers since the exporter started, planned or not: a replica took over the slots of its primary",
        Cluster(|result| Some(result.history.topology.totals.failovers.into())),
    ),
    Metric::counter(
        "topology_changes_total",
        "Topology changes since the exporter started, by kind",
        ClusterBy(&["kind"], |result, emit| {
            for (kind, count) in TopologyChange::KINDS.iter().zip(result.history.topology.totals.changes) {
                emit(&[("kind", kind)], count.into());
            }
        }),
    ),
    Metric::gauge(
        "migration_oldest_start_timestamp_seconds",
        "Start of the oldest open migration as reported by the server, or when it was first seen; absent \
         without open migrations",
        ClusterTime(|result| {
            result.history.migrations.iter().filter_map(|migration| migration.started_at).min()
        }),
    ),
    Metric::gauge(
        "migration_keys_remaining",
        "Keys still at the source in open slots; absent until they are counted (CLUSTER COUNTKEYSINSLOT, \
         at most 1024 slots per node)",
        Cluster(|result| {
            let keys = result.history.migrations.iter().filter_map(|migration| migration.keys_remaining);
            let sum = keys.reduce(u64::saturating_add);
            if_proven(result, sum.or(result.history.migrations.is_empty().then_some(0))?)
        }),
    ),
    Metric::counter(
        "migration_moved_keys_total",
        "Keys that slot migrations have moved since the exporter started. For atomic migrations, and for \
         slots that moved too fast to be counted, the number is estimated from the average keys per slot of \
         the source",
        Cluster(|result| Some(SampleValue::Uint(result.history.transfers.totals.keys as u64))),
    ),
    Metric::counter(
        "migration_moved_bytes_total",
        "Bytes that slot migrations have moved since the exporter started. For atomic migrations, the target \
         reports the bytes (INFO). Otherwise the value is the moved keys times the average key size of the \
         source",
        Cluster(|result| Some(SampleValue::Uint(result.history.transfers.totals.bytes as u64))),
    ),
    Metric::gauge(
        "migration_moved_slots",
        "Slots that have moved from source to target so far; absent unless slots are open or moving between them",
        ClusterBy(&["source", "target"], |result, emit| {
            emit_transfers(result, |transfer| Some(transfer.moved_slots.into()), emit);
        }),
    ),
    Metric::gauge(
        "migration_done_ratio",
        "Share of the data in the open slots that has moved from source to target; an estimate for atomic migrations; \
         absent while it is not known",
        ClusterBy(&["source", "target"], |result, emit| {
            emit_transfers(result, |transfer| transfer.done_ratio, emit);
        }),
    ),
    Metric::gauge(
        "migration_remaining_seconds",
        "Time until the slots that are open now have moved from source to target, at the speed of the last minute; \
         absent while it is not known, or nothing moves",
        ClusterBy(&["source", "target"], |result, emit| {
            emit_transfers(result, |transfer| transfer.seconds_left, emit);
        }),
    ),
    Metric::gauge(
        "service_instruction",
        "1 for each repair action whose commands the managed service refuses. The label instruction says \
         what to do instead; absent on self-hosted servers",
        ClusterBy(&["service", "action", "instruction"], |result, emit| {
            let facts = &result.view.facts;
            for (action, instruction) in facts.instructions() {
                let line = instruction.shell_command.map_or_else(String::new, |line| format!(" {line}"));
                let text = format!("{}{line}", instruction.text);
                let labels =
                    [("service", facts.service.name), ("action", action), ("instruction", text.as_str())];
                emit(&labels, SampleValue::Uint(1));
            }
        }),
    ),
    Metric::gauge(
        "bus_messages_expected_per_second",
        "Most cluster bus messages per second that a healthy node sends: 2 * (1 + 2 * (N - 1) / T), for N \
         nodes and a cluster-node-timeout of T seconds",
        Cluster(|result| if_seen_now(result, result.view.max_bus_message_rate(result.view.node_timeout()))),
    ),
];

/// Counts the voting primaries that the exporter reaches. Returns `None` if they are fewer than a quorum, although the cluster
/// itself has a quorum.
fn count_reachable_votes(result: &PollResult) -> Option<SampleValue> {
    let view = &result.view;
    let votes = view.count_reachable_voting_primaries();
    let sample = if_seen_now(result, votes)?;

    if votes < view.quorum() && Votes::from_best_side(view).has_quorum() {
        return None;
    }
    Some(sample)
}

/// Returns the value if a node replies, or a node table is known. So a value of the topology stays as it was last seen while no
/// node replies.
fn if_ever_seen(result: &PollResult, value: usize) -> Option<SampleValue> {
    (result.view.reference_table.is_some() || result.view.has_reply()).then(|| value.into())
}

/// Returns the value only if this poll has read a node table.
pub(super) fn if_seen_now(result: &PollResult, value: impl Into<SampleValue>) -> Option<SampleValue> {
    (!result.view.node_tables.is_empty()).then(|| value.into())
}

/// Returns the count of a problem that a single node can report, such as contested slots. A count of 0 is returned only if a majority
/// has replied, because the silent nodes could be the ones that have the problem.
fn if_proven(result: &PollResult, count: u64) -> Option<SampleValue> {
    if count == 0 && !result.has_majority {
        return None;
    }
    if_seen_now(result, count)
}

/// Emits a value of each pair of nodes between which slots move.
fn emit_transfers(result: &PollResult, read: fn(&SlotTransfer) -> Option<f64>, emit: &mut EmitSample<'_>) {
    for transfer in &result.history.transfers.running {
        let [source, target] = [transfer.source, transfer.target].map(|id| result.view.member(id));
        if let (Some(source), Some(target), Some(value)) = (source, target, read(transfer))
            && (source.is_up() || target.is_up())
        {
            emit(&[("source", &source.label), ("target", &target.label)], value.into());
        }
    }
}

/// Counts the slots in migration; a migration whose slots are not known counts as one.
fn count_open_slots(result: &PollResult, mechanism: MigrationMechanism) -> u64 {
    let open = result.history.migrations.iter().filter(|migration| migration.mechanism == mechanism);
    open.map(|migration| u64::from(migration.slots.len().max(1))).sum()
}
