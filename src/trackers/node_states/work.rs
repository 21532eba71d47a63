//! Remembers what a node was doing at its last reply before it fell silent. Findings about a silent node or its failover mention this.

use serde::{Deserialize, Serialize};

use crate::load::{NodeLoad, SyncDetector};
use crate::previous_poll::PreviousPoll;
use rce_cluster::model::child_process::ChildProcess;
use rce_cluster::model::cluster_view::{ClusterView, Member, count_acknowledging_replicas};
use rce_cluster::model::command_kinds::format_command;
use rce_cluster::model::event_log::stall::Stall;
use rce_cluster::model::migration::OpenMigration;
use rce_cluster::model::replying_node::Node;
use rce_cluster::model::time::MonotonicTime;

/// A command counts as long if its calls take at least this many seconds on average.
const LONG_CALL: f64 = 0.5;

/// For this many seconds after a command has blocked a node, the node still counts as running long commands.
const RECENT_STALL: f64 = 60.0;

/// An activity of a node that can explain why it stops replying, or what is lost when it does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Work {
    ReceivingSync,
    /// The node loads its keys from its files.
    Loading,
    Script,
    /// The node runs long commands. The text is the name of the command, formatted for display.
    LongCommands(String),
    /// The node takes writes, and none of its replicas acknowledges them.
    UnreplicatedWrites,
    Child(ChildProcess),
    /// A voting primary that knew the node has forgotten it.
    BeingRemoved,
}

impl Work {
    /// Finds the activity that one reply shows without any history: receiving a full sync, loading, or running a child process.
    pub(crate) fn from_reply(node: Node<'_>) -> Option<Self> {
        if node.text("master_sync_in_progress") == Some("1") {
            return Some(Self::ReceivingSync);
        }
        node.snapshot
            .is_loading()
            .then_some(Self::Loading)
            .or_else(|| node.find_child_process().map(Self::Child))
    }
}

/// What other trackers have found in a poll.
pub(crate) struct WorkFacts<'a> {
    pub(crate) previous: &'a PreviousPoll,
    pub(crate) migrations: &'a [OpenMigration],
    /// The load of each member, by its index.
    pub(crate) loads: &'a [NodeLoad],
    pub(crate) stalls: &'a [Stall],
}

/// What one node was doing at its last reply and before its last silence, each with the time of the poll that showed it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct LastWork {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    at_last_reply: Option<(Work, MonotonicTime)>,
    /// The work at the last reply before the latest silence. It stays when the node replies again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) before_silence: Option<(Work, MonotonicTime)>,
    /// Whether all voting primaries have listed the node at some time. Until then it is still joining.
    #[serde(skip)]
    has_joined: bool,
    #[serde(skip)]
    sync: SyncDetector,
}

impl LastWork {
    pub(super) fn update(&mut self, view: &ClusterView, member: &Member, facts: &WorkFacts<'_>) {
        let is_in_full_sync = self.sync.update(view, member);
        let work = match view.replying_node(member.id) {
            Some(node) => self.find_work(view, node, facts),
            None if member.is_busy() => Some(Work::Script),
            None => return self.add_silence(view, is_in_full_sync),
        };
        self.at_last_reply = work.map(|work| (work, view.polled_at));
    }

    fn add_silence(&mut self, view: &ClusterView, is_in_full_sync: bool) {
        // A full sync can begin after the last reply, and block the replica before the next poll.
        if is_in_full_sync {
            self.at_last_reply = Some((Work::ReceivingSync, view.polled_at));
        }
        self.before_silence.clone_from(&self.at_last_reply);
    }

    fn find_work(&mut self, view: &ClusterView, node: Node<'_>, facts: &WorkFacts<'_>) -> Option<Work> {
        let is_listed = is_listed_by_voters(view, node.member);
        self.has_joined |= is_listed;
        match Work::from_reply(node) {
            Some(work @ (Work::ReceivingSync | Work::Loading)) => Some(work),
            _ if self.has_joined && !is_listed => Some(Work::BeingRemoved),
            _ if takes_unreplicated_writes(view, node, facts.previous) => Some(Work::UnreplicatedWrites),
            _ => find_long_command(view, node, facts)
                .map(Work::LongCommands)
                .or_else(|| ChildProcess::find(view, node, facts.migrations).map(Work::Child)),
        }
    }
}

fn is_listed_by_voters(view: &ClusterView, member: &Member) -> bool {
    let mut lacking = view.list_rows(member.id).filter(|(_, row)| row.is_none());
    lacking.all(|(reported, _)| view.count_votes(&reported.reported_by) == 0)
}

fn takes_unreplicated_writes(view: &ClusterView, node: Node<'_>, previous: &PreviousPoll) -> bool {
    node.member.owns_slots()
        && node.member.replication().is_some_and(|own| count_acknowledging_replicas(own) == 0)
        && view.followers(node.member.id).next().is_some()
        && previous.has_advanced(node, |snapshot| snapshot.unsigned("rdb_changes_since_last_save"))
}

fn find_long_command(view: &ClusterView, node: Node<'_>, facts: &WorkFacts<'_>) -> Option<String> {
    let commands =
        facts.loads.get(node.index).and_then(|load| load.time_use.as_deref()).map(|it| &it.commands);
    if let Some(long) = commands.into_iter().flatten().find(|command| command.seconds_per_call() >= LONG_CALL)
    {
        return Some(format_command(&long.name));
    }
    let recent =
        facts.stalls.iter().rev().take_while(|it| view.polled_at.seconds_since(it.before) <= RECENT_STALL);
    recent.filter(|stall| stall.node == node.member.id).find_map(Stall::command)
}
