//! Decides what each node is queried for, and when. How often a command is sent stands in its row of
//! [`COMMANDS`](rce_cluster::commands::COMMANDS); [`QueryOptions::is_due`] answers whether it is sent to a node now.
//!
//! Slow commands go to all nodes in the same poll, because checks compare their replies. The two whose replies grow with the
//! cluster are spread over the polls, node by node: see `cluster_links` and `node_tables`.

mod claimants;
mod cluster_links;
mod command_stats;
mod node_tables;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cluster_links::LastQuery;
use command_stats::CommandStatsSchedule;
pub(crate) use node_tables::TableChanges;
use node_tables::{TableDue, is_large_cluster};
use rce_cluster::commands::{CommandId, Frequency, Need, ReplySize};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::time::MonotonicTime;
use rce_config::{Cluster, Poll};
use rce_diagnosis::checks::{CHECKS, ExtraQuery};

/// Time until an optional command is sent again that the ACL denies. It is long because the server logs every refusal.
pub(crate) const RETRY_AFTER_REFUSAL: Duration = Duration::from_secs(3600);

/// Between two slow polls, single nodes are queried for their settings, so that a harmful change is noticed sooner. This happens at the
/// slow interval divided by this number: every 10 s with a slow interval of 30 s.
const SAMPLES_PER_SLOW_POLL: u32 = 3;

/// The part of the schedule that concerns one query of one node.
#[derive(Clone, Copy, Debug, Default)]
pub struct QueryOptions<'a> {
    /// Also send the slow commands.
    pub slow: bool,
    /// Also send CLUSTER NODES. If not, both commands with large replies are left to a request of their own.
    pub tables: bool,
    /// Also send CONFIG GET.
    pub settings: bool,
    /// Also send CLUSTER LINKS.
    pub links: bool,
    /// Slots whose keys are counted, with `CLUSTER COUNTKEYSINSLOT`.
    pub count_slots: &'a [u16],
    /// Commands that the node is known to lack.
    pub unsupported: &'a [CommandId],
}

impl QueryOptions<'_> {
    /// Whether a command is sent now. `last` is the node's last reply to it on this connection.
    pub fn is_due(&self, id: CommandId, last: Option<&Reply>, cluster: &Cluster) -> bool {
        let row = id.definition();
        if !self.tables && row.reply_size == ReplySize::GrowsWithCluster {
            return false;
        }
        if row.need == Need::Required {
            return true;
        }
        if self.unsupported.contains(&id) {
            return false;
        }
        if row.enabled_by.is_some_and(|is_enabled| !is_enabled(&cluster.opt_ins)) {
            return false;
        }

        let is_scheduled = match row.frequency {
            Frequency::EveryPoll => true,
            Frequency::SlowInterval => self.slow || (self.settings && id == CommandId::ConfigGet),
            Frequency::RoundRobin if self.links => true,
            Frequency::RoundRobin | Frequency::OnDemand { .. } => return false,
        };

        let is_due = match last {
            None => true,
            Some(Reply::Error { code, text }) if QueryError::is_unsupported_reply(code, text) => false,
            Some(Reply::Error { code, text }) => match QueryError::from_error_reply(code, text) {
                // The connection forgets a denial after `RETRY_AFTER_REFUSAL`.
                QueryError::Denied(_) => false,
                QueryError::Loading(_) | QueryError::Busy(_) => true,
                _ => is_scheduled && id != CommandId::AclUsers,
            },
            Some(_) => is_scheduled,
        };
        is_due && (id != CommandId::AclUsers || compares_users(cluster))
    }
}

/// Whether a check that reads the names of users is enabled.
fn compares_users(cluster: &Cluster) -> bool {
    let mut readers = CHECKS.iter().filter(|check| check.inputs.extra_query == Some(ExtraQuery::UserNames));
    readers.any(|check| check.find_severity(&cluster.checks).is_some())
}

/// What is due on the nodes of one cluster.
#[derive(Debug, Default)]
pub(crate) struct Schedule {
    settings: Poll,
    /// Share of its limit at which the check `bus_links_saturated` reports a link as full.
    full_link_ratio: f64,
    /// Whether a slow poll queries all nodes for CLUSTER LINKS, except in large clusters.
    pub(crate) queries_all_links: bool,
    /// Commands that all nodes are known to lack.
    pub(crate) unsupported: Vec<CommandId>,
    /// Number of the current poll.
    poll: u64,
    /// Number of the last slow poll.
    last_slow_poll: u64,
    next_slow_poll: MonotonicTime,
    next_sample: MonotonicTime,
    /// The one node that is queried for its settings in this poll, which is not a slow one.
    sampled: Option<Target>,
    /// Whether there are too many nodes to query all node tables with every poll.
    pub(crate) is_large_cluster: bool,
    /// The slots that two primaries have claimed in enough polls to confirm a split brain. Their tables need no second reading.
    pub(crate) confirmed_conflicts: SlotSet,
    /// See [`Self::follow_settings`].
    followed_nodes: BTreeSet<Target>,
    /// Migrating slots whose keys the next poll counts, by node.
    pub(crate) count_slots: BTreeMap<Target, Vec<u16>>,
    nodes: BTreeMap<Target, NodeSchedule>,
}

/// What is due on one node.
#[derive(Debug, Default)]
pub(crate) struct NodeSchedule {
    /// Whether CLUSTER NODES is due, in a large cluster. The command stays due until it was sent.
    table: TableDue,
    /// Whether CLUSTER LINKS is due in this poll.
    links: bool,
    last_links_query: LastQuery,
    /// Whether CONFIG GET is due in this poll. It is due for `followed_nodes`, and for a primary with a replica that waits for a full sync,
    /// because only the settings show whether the sync is held back on purpose.
    settings: bool,
    command_stats: CommandStatsSchedule,
    /// When all keys of the node are to be counted again, between the polls.
    pub(crate) next_key_count: MonotonicTime,
    /// When the hot slots of the node may be read again, between the polls.
    pub(crate) next_hot_slots: MonotonicTime,
}

impl Schedule {
    /// A schedule by which everything is due. A link is full at `full_link_ratio` of its limit.
    pub(crate) fn new(settings: Poll, full_link_ratio: f64) -> Self {
        Self { settings, full_link_ratio, ..Self::default() }
    }

    /// Starts a poll, and returns whether it is a slow one.
    pub(crate) fn start_poll(&mut self, now: MonotonicTime) -> bool {
        self.poll += 1;
        // Polls start slightly early or late; that must not delay the commands of a slow poll to the next one.
        if now.plus(self.settings.interval / 2) >= self.next_slow_poll {
            self.next_slow_poll = now.plus(self.settings.slow_interval);
            self.last_slow_poll = self.poll;
        }

        self.sampled = None;
        if self.is_slow_poll() || now.plus(self.settings.interval / 2) >= self.next_sample {
            self.next_sample = now.plus(self.settings.slow_interval / SAMPLES_PER_SLOW_POLL);
            if !self.is_slow_poll() {
                let turn = self.poll as usize % self.nodes.len().max(1);
                self.sampled = self.nodes.keys().nth(turn).cloned();
            }
        }
        self.is_slow_poll()
    }

    pub(crate) fn is_slow_poll(&self) -> bool {
        self.last_slow_poll == self.poll
    }

    /// Makes the next poll a slow one if the settings of the sampled node have changed: those of the others may have, too.
    pub(crate) fn compare_sampled_settings(&mut self, previous: Option<&ClusterView>, view: &ClusterView) {
        let (Some(target), Some(previous)) = (&self.sampled, previous) else { return };
        let Some(before) = previous.snapshots().find(|node| node.target == *target) else { return };
        let Some(now) = view.snapshots().find(|node| node.target == *target) else { return };
        if let (Ok(before), Ok(now)) = (&before.settings, &now.settings)
            && before != now
        {
            self.next_slow_poll = MonotonicTime::default();
        }
    }

    /// Makes the next poll read the settings of these nodes. On them, the steps of a finding change a setting temporarily, for example to
    /// hold back full syncs, and the exporter must notice soon when it is set or set back.
    pub(crate) fn follow_settings<'a>(&mut self, nodes: impl Iterator<Item = &'a Target>) {
        self.followed_nodes = nodes.cloned().collect();
    }

    /// Prepares a round of queries: decides which `targets` get CLUSTER LINKS, CONFIG GET and INFO commandstats. `members` is the known
    /// size of the cluster, and `previous` has the snapshots of the previous poll.
    pub(crate) fn start_round(
        &mut self,
        targets: &BTreeSet<Target>,
        members: usize,
        previous: &BTreeMap<&Target, &NodeSnapshot>,
    ) {
        self.is_large_cluster = is_large_cluster(members);

        let mut due = Vec::new();
        for target in targets {
            let is_followed = self.followed_nodes.contains(target);
            let node = self.node(target);
            node.links = false;
            let last = node.last_links_query;
            let snapshot = previous.get(target).copied();
            node.command_stats.update(snapshot);
            node.settings = is_followed || snapshot.is_some_and(NodeSnapshot::has_replica_waiting_for_sync);
            let reason = last.due_reason(snapshot, members, self.last_slow_poll, self.full_link_ratio);
            due.extend(reason.map(|reason| (reason, last.poll, target)));
        }

        due.sort_unstable();
        let nodes = members.max(targets.len());
        let queries_all = self.queries_all_links && !is_large_cluster(nodes);
        for (index, (reason, _, target)) in due.into_iter().enumerate() {
            self.node(target).links = queries_all || index < cluster_links::nodes_per_poll(nodes, reason);
        }
    }

    /// What to query a node for in this poll.
    pub(crate) fn options(&self, target: &Target) -> QueryOptions<'_> {
        let node = self.nodes.get(target);
        QueryOptions {
            slow: self.is_slow_poll(),
            settings: self.sampled.as_ref() == Some(target) || node.is_some_and(|node| node.settings),
            tables: !self.is_large_cluster,
            links: node.is_some_and(|node| node.links),
            count_slots: self.count_slots.get(target).map_or(&[], Vec::as_slice),
            unsupported: &self.unsupported,
        }
    }

    /// Whether a node is queried for INFO commandstats in this poll, even if it is no slow one.
    pub(crate) fn needs_command_stats(&self, target: &Target) -> bool {
        self.nodes.get(target).is_some_and(|node| node.command_stats.is_due)
    }

    /// Chooses the nodes of a large cluster that are queried for their tables, by their other replies in this poll.
    pub(crate) fn choose_tables(&mut self, snapshots: &[Arc<NodeSnapshot>], last: Option<&ClusterView>) {
        let oldest = node_tables::find_oldest(snapshots, self.settings.interval)
            .into_iter()
            .map(|it| (it, TableDue::InTurn));
        for (target, due) in node_tables::find_outdated(snapshots, last).into_iter().chain(oldest) {
            self.make_table_due(target, due);
        }
    }

    /// Makes CLUSTER NODES due on the nodes that were not queried for it in this poll, if the `changes` in other tables probably affect
    /// them.
    pub(crate) fn spread_changes(&mut self, snapshots: &[Arc<NodeSnapshot>], changes: &TableChanges) {
        for snapshot in snapshots.iter().filter(|snapshot| snapshot.has_old_table()) {
            if snapshot.cluster_nodes.as_ref().is_ok_and(|table| changes.concern(table)) {
                self.make_table_due(&snapshot.target, TableDue::Outdated);
            }
        }
    }

    fn make_table_due(&mut self, target: &Target, due: TableDue) {
        let node = self.node(target);
        node.table = node.table.max(due);
    }

    /// Returns the indices in `snapshots` of the nodes on which CLUSTER NODES or CLUSTER LINKS is due. Urgent nodes come first, and then
    /// those with the oldest tables.
    pub(crate) fn list_due_tables(&self, snapshots: &[Arc<NodeSnapshot>]) -> Vec<usize> {
        let mut due = Vec::new();
        for (index, snapshot) in snapshots.iter().enumerate() {
            if let Some(node) =
                self.nodes.get(&snapshot.target).filter(|node| node.links || node.table > TableDue::No)
            {
                let read_at = snapshot.cluster_nodes.as_ref().ok().map(|reply| reply.queried_at);
                due.push((node.table != TableDue::Urgent, read_at, index));
            }
        }
        due.sort_unstable();
        due.into_iter().map(|(.., index)| index).collect()
    }

    /// The positions of the nodes whose tables contradict each other about slots.
    pub(crate) fn list_claimants(&self, snapshots: &[Arc<NodeSnapshot>]) -> Vec<usize> {
        claimants::find_claimants(snapshots, &self.confirmed_conflicts)
    }

    /// Whether the table of a node has probably changed since it was read.
    pub(crate) fn is_table_outdated(&self, target: &Target) -> bool {
        self.nodes.get(target).is_some_and(|node| node.table >= TableDue::Outdated)
    }

    /// The commands of the separate request to a node of a large cluster: CLUSTER NODES, and CLUSTER LINKS if that is due.
    pub(crate) fn large_commands(&self, target: &Target) -> &'static [CommandId] {
        if self.nodes.get(target).is_some_and(|node| node.links) {
            &[CommandId::ClusterNodes, CommandId::ClusterLinks]
        } else {
            &[CommandId::ClusterNodes]
        }
    }

    /// Records that a node was queried for all that was due, whether or not it replied.
    pub(crate) fn record_query(&mut self, snapshot: &NodeSnapshot) {
        let Some(node) = self.nodes.get_mut(&snapshot.target) else { return };
        node.table = TableDue::No;
        if node.links {
            node.links = false;
            node.last_links_query = LastQuery { poll: self.poll, memory: snapshot.bus_links_memory() };
        }
    }

    pub(crate) fn node(&mut self, target: &Target) -> &mut NodeSchedule {
        self.nodes.entry(target.clone()).or_default()
    }

    /// Removes the schedules of the nodes that are not in `targets`.
    pub(crate) fn retain(&mut self, targets: &BTreeSet<Target>) {
        self.nodes.retain(|target, _| targets.contains(target));
    }
}
