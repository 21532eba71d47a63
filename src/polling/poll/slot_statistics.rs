//! Reads CLUSTER SLOT-STATS of all slots, which takes some milliseconds of server time. The statistics are used to plan slot moves, and to
//! find the hot slots of a node while a check reports its load. Hot slots are read between the polls, and the next poll includes them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};
use tokio::time::sleep;

use super::background_reads::BackgroundReads;
use super::nodes::Nodes;
use crate::query::{AdmittedRead, ReadKind};
use crate::schedule::Schedule;
use crate::system_clock::now;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::node_snapshot::SlotStat;
use rce_diagnosis::checks::ExtraQuery;
use rce_trackers::load::{HotSlot, find_hot_slots};

/// Time between the two readings that are compared.
const TIME_BETWEEN_READINGS: Duration = Duration::from_secs(3);

/// Nodes that are queried at the same time for a plan: each may reply with more than a megabyte.
const NODES_AT_ONCE: usize = 8;

/// The statistics of all slots of each node, by its address.
pub(super) type StatisticsByNode = BTreeMap<Target, Vec<SlotStat>>;

/// The hot slots of each busy node, by its address.
pub(crate) type HotSlots = BTreeMap<Target, Vec<HotSlot>>;

pub(super) struct HotSlotReader {
    reads: BackgroundReads<Target, Vec<HotSlot>>,
    interval: Duration,
}

impl HotSlotReader {
    /// A reader that reads the statistics of each busy node once per `interval`.
    pub(super) fn new(interval: Duration) -> Self {
        Self { reads: BackgroundReads::default(), interval }
    }

    /// Adds to `hot_slots` the results that have arrived since the last call.
    pub(super) fn collect_results(&mut self, hot_slots: &mut HotSlots) {
        hot_slots.extend(self.reads.collect());
    }

    /// Starts to read the statistics of the nodes that are busy in this poll, if they are due. Drops those of the others.
    pub(super) fn read_busy_nodes(
        &mut self,
        result: &PollResult,
        nodes: &Nodes,
        schedule: &mut Schedule,
        known: &mut HotSlots,
    ) {
        let busy = find_busy_nodes(result);
        known.retain(|target, _| busy.contains_key(target));

        let is_idle = self.reads.is_empty();
        for (target, id) in busy {
            let node = schedule.node(&target);
            if is_idle && node.next_hot_slots <= now() {
                node.next_hot_slots = now().plus(self.interval);
                let Ok(read) = nodes.admit(&result.view, id, ReadKind::SlotStatistics) else { continue };
                self.reads.start(target, read_hot_slots(read));
            }
        }
    }
}

fn find_busy_nodes(result: &PollResult) -> BTreeMap<Target, NodeId> {
    let results = result
        .problems
        .check_results()
        .iter()
        .filter(|it| it.check.inputs.extra_query == Some(ExtraQuery::HotSlots));
    let findings = results.flat_map(|check_result| check_result.state.findings());
    let labels: Vec<_> = findings.flat_map(|finding| &finding.subject.nodes).collect();
    let members = result.view.members.iter().filter(|member| labels.contains(&&member.label));
    members.filter_map(|member| Some((member.target.clone()?, member.id))).collect()
}

/// Finds the hot slots of a node by comparing two readings of its slot statistics. The list is empty if the node has no statistics or does
/// not reply.
async fn read_hot_slots(mut read: AdmittedRead) -> Vec<HotSlot> {
    let started = Instant::now();
    let Ok(Some(first)) = read.query_slot_statistics().await else { return Vec::new() };

    sleep(TIME_BETWEEN_READINGS).await;
    let Ok(Some(last)) = read.query_slot_statistics().await else { return Vec::new() };
    find_hot_slots(&first, &last, started.elapsed().as_secs_f64())
}

/// Reads the statistics of all reachable primaries that have any.
pub(super) async fn read_primaries(view: &ClusterView, nodes: &Nodes) -> Result<StatisticsByNode, String> {
    let mut queries = Vec::new();
    for member in view.members.iter().filter(|member| member.is_primary() && member.is_up()) {
        let Some(target) = member.target.clone() else { continue };
        match nodes.admit(view, member.id, ReadKind::SlotStatistics) {
            Ok(mut read) => queries.push(async move { (read.query_slot_statistics().await, target) }),
            Err(failure) if failure.is_refusal() => {}
            Err(_) => return Err(format!("CLUSTER SLOT-STATS of {target}: an earlier query has failed")),
        }
    }
    let mut replies = stream::iter(queries).buffer_unordered(NODES_AT_ONCE);

    let mut by_node = BTreeMap::new();
    while let Some((reply, target)) = replies.next().await {
        let statistics = reply.map_err(|error| format!("CLUSTER SLOT-STATS of {target}: {error}"))?;
        by_node.extend(statistics.map(|statistics| (target, statistics)));
    }
    Ok(by_node)
}
