//! Keeps the last known state of each node, and when it was seen. A node that does not reply keeps its state. So the checks can explain
//! why a node has fallen silent, and what it loses when it changes its role or returns. The state of a node includes:
//!
//! - What it was doing before it fell silent.
//! - Which writes it has accepted as a primary. Reported by `data_lost` if its successor or its snapshot lacks them.
//! - Whether its replication link is unstable, and whether it lacked most keys of its primary. It is no failover candidate then.
//! - How its full sync is going. Reported by `replica_link_down`.
//! - Which address it reports for itself. Reported by `address_lost`.
//! - Since when it reports `cluster_state:fail`, as nodes do for some seconds after each start. Reported by `commands_refused`.
//! - When an RDB save failed, because servers do not report that time. Reported by `persistence_failing`.
//! - What it saves to disk, because starting a failed primary that saved nothing deletes the keys of its replicas.
//! - How old its RDB file or, on a replica, its keys are. The repair steps for a stopped primary compare the two.
//! - The settings that repair steps change temporarily. A later step sets them back, and `config_drift` reports those that stay.
//! - Which replicas have its last writes. If none has, the repair steps save its keys before it rejoins.
//! - Whether clients were ever redirected to it by an IP address or a name that resolves. Reported by `hostname_unresolved`.
//! - Which slots it has claimed against its peers, because it takes them when it returns. Reported by `node_failed`.
//! - Its availability zone, so that a finding can name the zone of nodes that have failed together.
//! - Whether its memory has grown suddenly. Reported by `memory_exhaustion`.

mod claims;
mod memory_growth;
mod memory_surge;
mod own_address;
mod work;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::data_loss::{
    ClientWrites, CopyTimes, LastWrites, LostWrites, Replicated, ReplicatedMark, RollbackTracker,
    WriteHistory, update_last_writes,
};
use super::per_node::PerNode;
use super::replication::{LinkHistory, SyncHistory, SyncProgress, UnstableLink};
use super::settings::{EMERGENCY_VALUES, Outages};
pub use claims::Claim;
use claims::update_claim;
pub use memory_growth::Contents;
use memory_growth::MemoryGrowth;
use memory_surge::MemorySurge;
use own_address::{OwnAddress, update_own_address};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::model::slots::SLOT_COUNT;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{find_missing_keys, find_root};
use work::LastWork;
pub use work::Work;
pub(super) use work::WorkFacts;

/// A change of a setting that is seen up to this many seconds after an outage counts as made during the outage, because settings are read
/// only once a minute.
const MAX_READING_DELAY: f64 = 120.0;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct NodeStateTracker {
    nodes: PerNode<NodeState>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct NodeState {
    #[serde(skip)]
    state_failure: Option<StateFailure>,
    /// Whether the node has reported its `cluster_state` since the exporter started.
    #[serde(skip)]
    has_reported_state: bool,
    /// Dates the failure of an RDB save.
    last_save: LastSave,
    /// Whether the node reported in its last reply that an RDB save or an AOF write had failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_failed_to_save: bool,
    /// What the node saves to disk, with the last poll that showed it.
    persistence: Option<(Persistence, MonotonicTime)>,
    settings: BTreeMap<String, Setting>,
    directions_followed_at: Option<MonotonicTime>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    last_writes: Option<LastWrites>,
    #[serde(default)]
    work: LastWork,
    #[serde(default)]
    copy_times: CopyTimes,
    #[serde(skip)]
    writes: WriteHistory,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    replicated_mark: Option<ReplicatedMark>,
    #[serde(skip)]
    rollbacks: RollbackTracker,
    #[serde(skip)]
    link: LinkHistory,
    #[serde(skip)]
    unstable_link: Option<UnstableLink>,
    #[serde(skip)]
    sync: SyncHistory,
    #[serde(skip)]
    sync_progress: Option<SyncProgress>,
    /// Whether the node lacked most keys when it was last compared with its primary.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    lacks_keys: bool,
    /// The node's last loss of writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    lost_writes: Option<LostWrites>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    own_address: Option<OwnAddress>,
    #[serde(skip)]
    has_old_address: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    zone: Option<Arc<str>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    claim: Option<Claim>,
    #[serde(skip)]
    memory: MemorySurge,
    #[serde(skip)]
    growth: MemoryGrowth,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum LastSave {
    /// No poll has shown a success, so the time of a failure is not known.
    #[default]
    NeverSucceeded,
    Succeeded,
    FailedAt(MonotonicTime),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Setting {
    value: String,
    change: Option<ChangedSetting>,
    /// The last poll that showed an outage whose repair steps change this setting.
    #[serde(skip)]
    needed_at: Option<MonotonicTime>,
}

/// The states of all nodes after a poll, with one map or set for each kind of state.
#[derive(Clone, Debug, Default)]
pub struct NodeStates {
    /// The nodes that report `cluster_state:fail`.
    pub state_failures: BTreeMap<NodeId, StateFailure>,
    /// The nodes that reported in their last reply that an RDB save or an AOF write had failed. The time is that of the first poll that
    /// showed a failed RDB save after a successful one.
    pub failed_saves: BTreeMap<NodeId, Option<MonotonicTime>>,
    /// What each member saves to disk, as it last reported.
    pub persistence: BTreeMap<NodeId, Persistence>,
    /// The last poll that showed what a member saves to disk.
    pub persistence_seen_at: BTreeMap<NodeId, MonotonicTime>,
    /// For each member, the first poll in which clients were redirected to it by an IP address, or by a host name that resolves.
    pub directions_followed_at: BTreeMap<NodeId, MonotonicTime>,
    /// Whether a replica has the last writes of each primary that does not reply, as far as polls have shown that.
    pub replicated: BTreeMap<NodeId, Replicated>,
    /// How old the RDB file and, on a replica, the keys are, for the nodes that do not reply and for their replicas.
    pub copy_times: BTreeMap<NodeId, CopyTimes>,
    /// What a node was doing at its last reply before its latest silence.
    pub work_before_silence: BTreeMap<NodeId, (Work, MonotonicTime)>,
    /// The last loss of writes of each present or former primary.
    pub lost_writes: BTreeMap<NodeId, LostWrites>,
    /// The replicas whose links are unstable in this poll.
    pub unstable_links: BTreeMap<NodeId, UnstableLink>,
    /// The replicas that are in a full sync in this poll.
    pub sync_progress: BTreeMap<NodeId, SyncProgress>,
    /// The replicas that lacked most keys when they were last compared with their primaries.
    pub lacking_keys: BTreeSet<NodeId>,
    /// The disputed claims of the nodes that do not reply.
    pub last_claims: BTreeMap<NodeId, Claim>,
    /// The availability zones of the nodes that do not reply.
    pub last_zones: BTreeMap<NodeId, Arc<str>>,
    /// The `used_memory` of primaries before it has grown suddenly.
    pub memory_before_surge: BTreeMap<NodeId, (u64, MonotonicTime)>,
    /// The memory and the keys of each primary before its memory last grew by 5 %.
    pub memory_before_growth: BTreeMap<NodeId, Contents>,
    /// The nodes that still report the address that they had before a restart as their own.
    pub with_old_address: BTreeSet<NodeId>,
    /// The last change of each setting that repair steps change temporarily, by node and name of the setting.
    pub changed_settings: BTreeMap<(NodeId, String), ChangedSetting>,
}

impl NodeStates {
    /// Lists the nodes that still have an emergency value from an outage. Their settings must be read again soon, or the value would
    /// still be reported after it was set back.
    pub fn list_with_emergency_values(&self, view: &ClusterView) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        for ((id, setting), change) in &self.changed_settings {
            let value = view.member(*id).and_then(|node| node.setting(setting));
            if change.is_in_outage
                && EMERGENCY_VALUES.iter().any(|row| row.setting == setting && value == Some(row.value))
            {
                nodes.push(*id);
            }
        }
        nodes
    }
}

impl NodeStateTracker {
    /// Adds what the nodes of a view report, and forgets nodes that left.
    pub(super) fn update(
        &mut self,
        view: &ClusterView,
        resolved_names: &BTreeMap<Arc<str>, bool>,
        outages: &Outages,
        facts: &WorkFacts<'_>,
        writes: &ClientWrites,
    ) -> NodeStates {
        self.nodes.update(view, |node, member| {
            update_last_writes(&mut node.last_writes, member, view, writes);
            node.work.update(view, member, facts);
            node.update_lost_writes(view, member);
            node.copy_times.update(view, member);
            node.update_replication(view, member);
            node.sync_progress = node.sync.update(view, member, facts.previous.view.as_deref());
            node.has_old_address = update_own_address(&mut node.own_address, member);
            update_claim(&mut node.claim, view, member);
            node.memory.update(member, view.polled_at);

            if let Some(replying) = view.replying_node(member.id) {
                node.growth.update(replying);
            }
            node.update_saves(member, view.polled_at);
            if member.info().is_some() && node.zone.as_deref() != member.availability_zone() {
                node.zone = member.availability_zone().map(Arc::from);
            }
            if let Some(snapshot) = &member.snapshot {
                node.update_state_failure(snapshot, view.polled_at);
                node.update_persistence(snapshot, view.polled_at);
                node.update_settings(member, outages, view.polled_at);
            }
        });

        self.update_directions(view, resolved_names);
        self.list_states(view)
    }

    /// Sets `directions_followed_at` for the nodes to which clients are redirected by an IP address, or by a host name that resolves.
    fn update_directions(&mut self, view: &ClusterView, resolved_names: &BTreeMap<Arc<str>, bool>) {
        if self.nodes.values().all(|node| node.directions_followed_at.is_some()) {
            return;
        }

        let mut named = view.named_endpoints();
        let all_named = named.len();
        named.retain(|(_, name)| resolved_names.get(*name) == Some(&true));
        let mut followed = Vec::from_iter(named.iter().map(|(owner, _)| owner.id));
        if named.len() == all_named && view.snapshots().any(|node| node.settings.is_ok()) {
            followed = view.ids().collect();
        }

        for id in followed {
            self.nodes.entry(id).or_default().directions_followed_at.get_or_insert(view.polled_at);
        }
    }

    fn list_states(&self, view: &ClusterView) -> NodeStates {
        let mut states = NodeStates::default();
        for (id, node) in self.nodes.iter() {
            states.state_failures.extend(node.state_failure.map(|failure| (*id, failure)));
            if let LastSave::FailedAt(at) = node.last_save {
                states.failed_saves.insert(*id, Some(at));
            } else if node.has_failed_to_save {
                states.failed_saves.insert(*id, None);
            }
            if let Some((persistence, at)) = node.persistence {
                states.persistence.insert(*id, persistence);
                states.persistence_seen_at.insert(*id, at);
            }
            states.directions_followed_at.extend(node.directions_followed_at.map(|at| (*id, at)));

            if let Some(last_writes) = &node.last_writes
                && let Some(member) = view.member(*id).filter(|it| !it.is_up())
                && let Some(replicated) = last_writes.judge(view, member)
            {
                states.replicated.insert(*id, replicated);
            }
            if view.member(*id).is_some_and(|member| is_in_broken_shard(view, member)) {
                states.copy_times.insert(*id, node.copy_times);
            }
            states.work_before_silence.extend(node.work.before_silence.clone().map(|work| (*id, work)));
            states.lost_writes.extend(node.lost_writes.map(|loss| (*id, loss)));

            states.unstable_links.extend(node.unstable_link.map(|link| (*id, link)));
            states.sync_progress.extend(node.sync_progress.map(|progress| (*id, progress)));
            if node.lacks_keys {
                states.lacking_keys.insert(*id);
            }

            if let Some(claim) = &node.claim
                && view.member(*id).is_some_and(|it| !it.is_up())
            {
                states.last_claims.insert(*id, claim.clone());
            }
            if let Some(zone) = &node.zone
                && view.member(*id).is_some_and(|it| it.info().is_none())
            {
                states.last_zones.insert(*id, Arc::clone(zone));
            }
            states.memory_before_growth.extend(node.growth.before.map(|(before, _)| (*id, before)));
            states.memory_before_surge.extend(node.memory.before.map(|before| (*id, before)));
            if node.has_old_address {
                states.with_old_address.insert(*id);
            }

            for (name, setting) in &node.settings {
                let change = setting.change.clone().map(|change| ((*id, name.clone()), change));
                states.changed_settings.extend(change);
            }
        }
        states
    }
}

/// Whether a node, or the primary whose keys it copies, does not reply.
fn is_in_broken_shard(view: &ClusterView, member: &Member) -> bool {
    !member.is_up() || find_root(view, member).is_some_and(|primary| !primary.is_up())
}

impl NodeState {
    fn update_lost_writes(&mut self, view: &ClusterView, member: &Member) {
        // The order matters: a rollback is measured with the writes of the old process, which `writes.update` forgets.
        let rolled_back = self.rollbacks.update(view, member, &self.writes);
        let discarded = self.writes.update(view, member, &mut self.replicated_mark);
        self.lost_writes = rolled_back.or(discarded).or(self.lost_writes);
    }

    fn update_replication(&mut self, view: &ClusterView, member: &Member) {
        self.unstable_link = self.link.update(view, member);

        if view.primary_of(member).is_none_or(|primary| primary.is_replicated_by(member)) {
            self.lacks_keys = find_missing_keys(view, member).is_some();
        }
    }

    fn update_state_failure(&mut self, snapshot: &NodeSnapshot, now: MonotonicTime) {
        let Ok(info) = &snapshot.cluster_info else { return };
        let may_be_older = !std::mem::replace(&mut self.has_reported_state, true);
        if info.state_ok {
            self.state_failure = None;
            return;
        }
        let new = StateFailure { since: now, may_be_older, cause_seen_at: None };
        let failure = self.state_failure.get_or_insert(new);
        if info.sum_lines(&["cluster_slots_ok"]) < SLOT_COUNT.into() {
            failure.cause_seen_at = Some(now);
        }
    }

    fn update_saves(&mut self, member: &Member, now: MonotonicTime) {
        let Some(snapshot) = member.snapshot_with_info() else { return };

        self.has_failed_to_save = member.has_failed_to_save();
        match (snapshot.text("rdb_last_bgsave_status"), self.last_save) {
            (Some("ok"), _) => self.last_save = LastSave::Succeeded,
            (Some("err"), LastSave::Succeeded) => self.last_save = LastSave::FailedAt(now),
            _ => {}
        }
    }

    fn update_persistence(&mut self, snapshot: &NodeSnapshot, now: MonotonicTime) {
        match Persistence::from_snapshot(snapshot) {
            Some(reported) => self.persistence = Some((reported, now)),
            // The node replies, but what it saves is now unknown: its AOF is off, and it does not report its save points.
            None if snapshot.info.is_ok() => self.persistence = None,
            None => {}
        }
    }

    fn update_settings(&mut self, member: &Member, outages: &Outages, now: MonotonicTime) {
        for row in &EMERGENCY_VALUES {
            let Some(value) = member.setting(row.setting) else { continue };
            let Some(known) = self.settings.get_mut(row.setting) else {
                let needed_at = (row.is_needed)(outages, member, value).then_some(now);
                let first = Setting { value: value.to_owned(), change: None, needed_at };
                self.settings.insert(row.setting.to_owned(), first);
                continue;
            };

            if (row.is_needed)(outages, member, &known.value) {
                known.needed_at = Some(now);
            }
            if known.value != value {
                let before = std::mem::replace(&mut known.value, value.to_owned());
                let is_in_outage =
                    known.needed_at.is_some_and(|at| now.seconds_since(at) <= MAX_READING_DELAY);
                known.change = Some(ChangedSetting { before, seen_at: now, is_in_outage });
            }
        }
    }
}

/// Since when a node has reported `cluster_state:fail`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateFailure {
    /// Time of the first poll that showed `cluster_state:fail`.
    pub since: MonotonicTime,
    /// Whether the node already reported `fail` in its first reply to the exporter, so that the state may have begun long before `since`.
    pub may_be_older: bool,
    /// The last poll in which the node reported slots without a healthy owner, which is the usual cause.
    pub cause_seen_at: Option<MonotonicTime>,
}

/// A setting that a node has changed while the exporter watched it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedSetting {
    /// The value before the change.
    pub before: String,
    /// The first poll that showed the new value.
    pub seen_at: MonotonicTime,
    /// Whether the change was made during an outage whose repair steps change this setting.
    #[serde(default)]
    pub is_in_outage: bool,
}
