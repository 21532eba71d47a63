//! [`ClusterView`]: the replies of all nodes in one poll, joined. It combines what each node reports about itself with
//! what its peers report about it. All lists have a fixed order, so that the same replies always give the same view.

mod build;
mod cache;
mod endpoints;
mod failed_seeds;
mod foreign_keys;
mod former_addresses;
mod host_names;
mod member;
mod membership;
mod migrations;
mod own_address;
mod partitions;
mod pasted;
mod peer_contact;
mod peer_rows;
mod response_times;
mod service_facts;
mod service_signs;
mod shard_names;
mod slot_coverage;
mod sync_fallback;
pub mod tls_options;
mod unlisted_migrations;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use itertools::Itertools;

use super::address::Target;
use super::cluster_nodes::{NodeId, NodeRow, NodeTable, Role};
use super::errors::{ErrorCause, QueryError};
use super::node_snapshot::{ConnectedReplica, NodeSnapshot};
use super::operator::Operator;
use super::service::ServiceFacts;
use super::time::{MonotonicTime, OwnPause, WallClock, WallTime};
use super::watched_keys::WatchedKey;
use tls_options::TlsOptions;

pub use build::{build_pasted_view, build_view};
pub use endpoints::{DeadEnd, ENDPOINT_TYPE, find_port_zero, find_replication_address};
pub use failed_seeds::explain_missing_cluster;
pub use host_names::{HostName, can_have_name, find_pod, find_successor_in_pod, has_containers};
pub use member::Member;
pub use membership::{ClusterSeeds, NonMember, SeedAddress, is_same_cluster};
pub use migrations::find_hidden_owners;
pub use own_address::{AddressDifference, find_address_difference};
pub use peer_contact::PeerContact;
pub use response_times::measure_response;
pub use service_signs::{OutageReason, ServiceSigns, are_all_silent, has_kept_running};
pub use slot_coverage::{Coverage, count_contested_slots, find_duplicated_slots, find_owner_that_lacks};
pub use sync_fallback::{count_acknowledging_replicas, has_fallen_back_to_sync};

/// Default of `cluster-node-timeout`, in seconds.
pub const DEFAULT_NODE_TIMEOUT: f64 = 15.0;

/// State of one cluster in one poll, as reported by all of its nodes.
#[derive(Clone, Debug, Default)]
pub struct ClusterView {
    /// When the poll began.
    pub polled_at: MonotonicTime,
    /// The exporter's wall clock when the poll began.
    pub wall_clock: WallClock,
    /// Duration of the poll.
    pub duration: Duration,
    /// All nodes that are in any node table, ascending by label.
    pub members: Vec<Member>,
    /// Seeds that could not be queried, while no member is known yet.
    pub failed_seeds: Vec<FailedSeed>,
    /// Nodes that reply but do not belong to the cluster.
    pub non_members: Vec<NonMember>,
    /// Whether this is the first view of another cluster, because the seeds no longer lead to the previous one.
    pub is_other_cluster: bool,
    /// The node table that most voting primaries report. While no node replies: the last known one.
    pub reference_table: Option<Arc<NodeTable>>,
    /// The distinct node tables of this poll, with the members that report them; the reference table comes first.
    pub node_tables: Vec<ReportedTable>,
    /// Which slots have a working owner, and why the others have none.
    pub coverage: Coverage,
    /// Network partitions: groups of members that reach each other, as indices into `members`; largest first. There is
    /// one group if the network is not partitioned.
    pub partitions: Vec<Vec<usize>>,
    /// Errors of all failed queries, of nodes and of seeds.
    pub query_errors: Vec<QueryError>,
    /// Highest `cluster_current_epoch` of all nodes; the last known one while no node reports it.
    pub current_epoch: Option<u64>,
    /// Properties of the provider or server type that runs the cluster, such as whether its nodes gossip.
    pub facts: ServiceFacts,
    /// For each member, by its index, the signs that it does not serve its clients.
    pub signs: Vec<ServiceSigns>,
    /// The times in which the exporter did not run while it waited for replies.
    pub own_pauses: Vec<OwnPause>,
    /// The names of the pods or hosts of the members.
    pub host_names: BTreeMap<NodeId, HostName>,
    /// The errors of the addresses that were not queried because the exporter had reached its limit of open files.
    pub out_of_files: Vec<QueryError>,
    /// `limits.memory_used_ratio`, so that steps and `repair` judge a full node as the checks do; `None` for the default.
    pub memory_used_ratio: Option<f64>,
    /// The TLS options for the command lines that the exporter prints.
    pub tls_options: TlsOptions,
    /// How a person starts the programs in printed command lines, and logs in.
    pub operator: Arc<Operator>,
    /// The ACL user with which the exporter logs in; `None` for replies from a file.
    pub exporter_user: Option<Arc<str>>,
    /// Whether the replies are from pasted text. If so, a member without a snapshot is only missing in that text, and need not be down.
    pub is_pasted: bool,
    /// Whether this is a poll between two slow polls, so that most nodes were not sent the slow commands.
    pub skips_slow_commands: bool,
    /// What this poll has read of the keys under `watched_keys`, in the order of the configuration.
    pub watched_keys: Vec<WatchedKey>,
    /// The id of each member with its index in `members`, sorted by id.
    by_id: Vec<(NodeId, usize)>,
    /// For each member that replicates a node: the id of that node, and the member's own index in `members`. Sorted by id.
    by_primary: Vec<(NodeId, usize)>,
    rows: peer_rows::RowIndex,
    pub(crate) cache: cache::ViewCache,
}

/// A seed that could not be queried, while no member is known yet.
#[derive(Clone, Debug, PartialEq)]
pub struct FailedSeed {
    /// Where the exporter connected.
    pub target: Target,
    /// Why the query failed.
    pub error: QueryError,
    /// The cause of `error`.
    pub cause: ErrorCause,
}

/// A distinct node table, with the members that report it.
#[derive(Clone, Debug)]
pub struct ReportedTable {
    /// The node table that these members report.
    pub table: Arc<NodeTable>,
    /// Indices into `members`, ascending.
    pub reported_by: Vec<usize>,
}

impl ClusterView {
    /// Returns a reason such as "not all nodes were queried (…)" if the exporter had no file descriptors for some nodes. A result about
    /// the whole cluster is then unknown.
    pub fn find_lack_of_files(&self) -> Option<String> {
        self.out_of_files.first().map(|error| format!("not all nodes were queried ({error})"))
    }

    /// The beginning of a `redis-cli` command line for the nodes, with the options for TLS.
    pub fn redis_cli(&self) -> String {
        format!("redis-cli{}", self.redis_cli_options())
    }

    /// The options of `redis-cli` for TLS, each after a space; empty without TLS.
    pub fn redis_cli_options(&self) -> String {
        if self.facts.uses_tls { format!(" --tls{}", self.tls_options.redis_cli) } else { String::new() }
    }

    /// A view without any node, for the time before the first poll.
    pub fn empty(polled_at: MonotonicTime) -> Self {
        Self { polled_at, coverage: Coverage::unknown(), ..Self::default() }
    }

    /// The exporter's wall-clock time of the poll.
    pub fn wall_time(&self) -> WallTime {
        self.wall_clock.to_wall_time(self.polled_at)
    }

    /// The member with this id.
    pub fn member(&self, id: NodeId) -> Option<&Member> {
        self.members.get(self.index_of(id)?)
    }

    /// The members with these indices.
    pub fn members_at(&self, indices: &[usize]) -> Vec<&Member> {
        indices.iter().map(|index| &self.members[*index]).collect()
    }

    /// The primaries, with or without slots.
    pub fn primaries(&self) -> impl Iterator<Item = &Member> + Clone {
        self.members.iter().filter(|member| member.is_primary())
    }

    /// The primaries that own slots.
    pub fn owners(&self) -> impl Iterator<Item = &Member> + Clone {
        self.members.iter().filter(|member| member.owns_slots())
    }

    /// The node that a member replicates.
    pub fn primary_of(&self, member: &Member) -> Option<&Member> {
        self.member(member.primary?)
    }

    /// Finds the node that has taken over the slots of a failed primary. If no owner is known to be in the same shard, the result is a
    /// guess: the promoted replica with the highest epoch.
    pub fn find_successor(&self, failed: &Member) -> Option<&Member> {
        if !failed.is_primary() || failed.owns_slots() {
            return None;
        }

        let successors = self.cache.successors.get_or_init(|| self.list_successors());
        let failed_index = self.index_of(failed.id)?;
        let successor_index = successors.get(failed_index).copied().flatten()?;
        self.members.get(successor_index)
    }

    /// For each member, by its index: the index of the node that would be its successor if the member had failed.
    fn list_successors(&self) -> Vec<Option<usize>> {
        let mut owner_by_shard = BTreeMap::new();
        let mut promoted = Vec::new();
        for (index, member) in self.members.iter().enumerate() {
            let is_serving = member.owns_slots() && self.is_running(member) && !member.is_failed;
            if !is_serving {
                continue;
            }

            owner_by_shard.entry(&member.shard).or_insert(index);
            if member.was_promoted() {
                promoted.push(index);
            }
        }

        let last_promoted = promoted.into_iter().max_by_key(|index| self.members[*index].config_epoch);
        let guess_successor = |failed: &Member| {
            let index = last_promoted?;
            let has_older_epoch =
                failed.config_epoch > 0 && failed.config_epoch < self.members[index].config_epoch;
            has_older_epoch.then_some(index)
        };

        let find =
            |failed: &Member| owner_by_shard.get(&failed.shard).copied().or_else(|| guess_successor(failed));
        self.members.iter().map(find).collect()
    }

    /// The `slaveN` line about a replica in the INFO of its primary, found by the replica's announced address.
    pub fn connection_at_primary(&self, replica: &Member) -> Option<&ConnectedReplica> {
        let address = replica.announced_address.as_ref()?;
        self.primary_of(replica)?.replication()?.replicas.iter().find(|line| line.has_address(address))
    }

    /// The snapshots of all members that were queried.
    pub fn snapshots(&self) -> impl Iterator<Item = &NodeSnapshot> {
        self.members.iter().filter_map(|member| member.snapshot.as_deref())
    }

    /// The row of a node in the reference table.
    pub fn reference_row(&self, id: NodeId) -> Option<&NodeRow> {
        self.reference_table.as_ref()?.row(id)
    }

    /// The member to which metrics with this label belong.
    pub fn member_by_label(&self, label: &str) -> Option<&Member> {
        let first = self.members.partition_point(|member| *member.label < *label);
        self.members[first..]
            .iter()
            .take_while(|member| *member.label == *label)
            .find(|member| member.owns_label)
    }

    /// Formats a time of day for the summary of a finding, such as `03:14:58 UTC`. A relative time like "2 min ago" would be wrong in a
    /// notification that arrives late.
    pub fn format_time(&self, at: MonotonicTime) -> String {
        let (_, time_of_day) = self.wall_clock.to_wall_time(at).to_date_and_time();
        format!("{time_of_day} UTC")
    }

    /// Chooses a member for a command that any node can run. It prefers a primary that replies, but falls back to a member that does
    /// not reply.
    pub fn any_replying_member(&self) -> Option<&Member> {
        let with_address = self.members.iter().filter(|member| member.target.is_some());
        with_address.min_by_key(|member| (!member.is_up(), member.is_failed, !member.is_primary()))
    }

    /// The index of the member with this id in `members`.
    pub fn index_of(&self, id: NodeId) -> Option<usize> {
        let position = self.by_id.binary_search_by_key(&id, |(id, _)| *id).ok()?;
        let (_, index) = self.by_id[position];
        Some(index)
    }

    /// The ids of all members, ascending.
    pub fn ids(&self) -> impl Iterator<Item = NodeId> + Clone {
        self.by_id.iter().map(|(id, _)| *id)
    }

    /// The members that replicate this one, whatever role they have.
    pub fn followers(&self, id: NodeId) -> impl Iterator<Item = &Member> + Clone {
        let first = self.by_primary.partition_point(|(primary, _)| *primary < id);
        let from_first = self.by_primary[first..].iter().take_while(move |(primary, _)| *primary == id);
        from_first.map(|(_, index)| &self.members[*index])
    }

    /// Whether no cluster was found, only single nodes without slots.
    pub fn has_only_single_nodes(&self) -> bool {
        self.members.is_empty() && self.non_members.iter().any(|node| node.is_alone)
    }

    /// Whether any node replied: a member, or a single node without a cluster.
    pub fn has_reply(&self) -> bool {
        self.count_reachable() > 0 || self.has_only_single_nodes()
    }

    /// Number of members that replied to every required command.
    pub fn count_reachable(&self) -> usize {
        self.members.iter().filter(|member| member.is_up()).count()
    }

    /// Number of members with this role.
    pub fn count_by_role(&self, role: Role) -> usize {
        self.members.iter().filter(|member| member.role == Some(role)).count()
    }

    /// Number of shards that own slots.
    pub fn count_shards(&self) -> usize {
        self.owners().map(|owner| &owner.shard).sorted().dedup().count()
    }

    /// Number of different slot maps that members report.
    pub fn count_slot_maps(&self) -> usize {
        self.node_tables.iter().map(|reported| reported.table.slot_map_hash).sorted().dedup().count()
    }

    /// The snapshots of all members, by where the exporter connected.
    pub fn snapshots_by_target(&self) -> BTreeMap<&Target, &NodeSnapshot> {
        self.snapshots().map(|snapshot| (&snapshot.target, snapshot)).collect()
    }

    /// Age of the oldest node table in use; zero if all are of this poll.
    pub fn max_table_age(&self) -> Duration {
        let replies = self.members.iter().filter_map(Member::cluster_nodes);
        replies.map(|reply| self.polled_at.duration_since(reply.queried_at)).max().unwrap_or_default()
    }

    /// Voting primaries: those that own slots in the reference table. They decide on failovers.
    pub fn voting_primaries(&self) -> impl Iterator<Item = &NodeRow> {
        self.reference_table.iter().flat_map(|table| table.rows.iter().filter(|row| row.is_voting_primary()))
    }

    /// Whether a node is a voting primary.
    pub fn is_voting_primary(&self, id: NodeId) -> bool {
        self.reference_row(id).is_some_and(NodeRow::is_voting_primary)
    }

    /// The members that are voting primaries, ascending by id.
    pub fn voting_members(&self) -> impl Iterator<Item = &Member> {
        self.voting_primaries().filter_map(|row| self.member(row.id))
    }

    /// Number of voting primaries among the members with these indices.
    pub fn count_votes(&self, indices: &[usize]) -> usize {
        indices.iter().filter(|index| self.is_voting_primary(self.members[**index].id)).count()
    }

    /// Number of voting primaries in the network partition that has most of them.
    pub fn count_reachable_voting_primaries(&self) -> usize {
        self.partitions.iter().map(|group| self.count_votes(group)).max().unwrap_or(0)
    }

    /// Votes that a failover needs: a majority of the voting primaries.
    pub fn quorum(&self) -> usize {
        *self.cache.quorum.get_or_init(|| self.voting_primaries().count() / 2 + 1)
    }

    /// Shortest `cluster-node-timeout` of all nodes, in seconds; the default of Redis if it is not known.
    pub fn node_timeout(&self) -> f64 {
        self.known_node_timeout().unwrap_or(DEFAULT_NODE_TIMEOUT)
    }

    /// As [`Self::node_timeout`]; `None` if no node reports it and none is configured.
    pub fn known_node_timeout(&self) -> Option<f64> {
        let timeouts =
            self.snapshots().filter_map(|snapshot| snapshot.unsigned_setting("cluster-node-timeout"));
        timeouts.min().map(|millis| millis as f64 / 1e3).or(self.facts.node_timeout_seconds)
    }

    /// Upper bound of the bus messages per second that a healthy node sends in a cluster of this size. `timeout` is the
    /// node timeout in seconds. A node pings one random peer per second, and each peer whose last pong is older than
    /// half of the timeout; every ping is answered. The real number is smaller, because gossip also spreads pong times.
    pub fn max_bus_message_rate(&self, timeout: f64) -> f64 {
        let peers = self.members.len().saturating_sub(1) as f64;
        let half_timeout = timeout.max(0.001) / 2.0;
        let pings = 1.0 + peers / half_timeout;
        let pongs = pings;
        pings + pongs
    }
}

/// Whether a replica has the new address of its primary in its node table, but still connects to another address for replication.
pub fn calls_old_address(view: &ClusterView, replica: &Member, primary: &Member) -> bool {
    let Some(row) = replica.row_of(primary.id) else { return false };
    if row.is_flagged() || replica.is_disconnected_from(primary.id) {
        return false;
    }
    let Some(listed) = &row.address else { return false };
    let Some(called) = replica.called_address() else { return false };

    let are_ips = [&listed.host, &called.host].iter().all(|host| host.parse::<IpAddr>().is_ok());
    // With TLS, replication can use another port than the node table shows.
    let has_one_port = !view.facts.uses_tls
        && ["tls-cluster", "tls-replication"].iter().all(|name| replica.setting(name) != Some("yes"));
    let is_syncing =
        replica.link().is_some_and(|link| link.sync_in_progress) || primary.has_replica_waiting_for_sync();
    are_ips && !is_syncing && (listed.host != called.host || (has_one_port && listed.port != called.port))
}
