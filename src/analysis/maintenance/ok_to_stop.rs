//! May these nodes be stopped now? Simulates their absence on the newest poll: would slots lose their owner, would the quorum
//! be lost, would writes be refused, is a slot migration under way?
//!
//! A primary that owns slots may never be stopped as it is: even if a replica takes over, its slots have no owner until then.
//! It may be stopped after a handover, a planned failover to a replica, which loses no write and no command.

mod absence;
mod cluster_state;

use std::collections::BTreeSet;
use std::sync::Arc;

use super::shards::{ShardRoles, Shards};
use crate::poll_result::PollResult;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{Finding, Subject};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::{Votes, list_weaknesses};
use rce_diagnosis::checks::Context;
use rce_diagnosis::checks::addresses::{OWN_ADDRESS_DIFFERS, describe_own_address};
use rce_diagnosis::checks::settings::{find_handover_risks, find_long_sync_delay};
use rce_diagnosis::problems::Problems;
use rce_operations::node_selection::{NodeNames, Selection, select_nodes};

/// The answer in one word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The nodes may be stopped.
    Yes,
    /// Stopping the nodes would do harm.
    No,
    /// Too little is known of the cluster.
    CannotTell,
}

impl Answer {
    /// `yes`, `no` or `unknown`, as in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Yes => "yes",
            Self::No => "no",
            Self::CannotTell => "unknown",
        }
    }
}

/// A reason against stopping nodes, or a risk of it.
#[derive(Clone, Debug, PartialEq)]
pub struct Reason {
    /// Stable name, such as `quorum_lost`.
    pub code: &'static str,
    /// One sentence with the values, and the evidence.
    pub content: Finding,
}

/// A planned failover: a replica takes over the slots of its primary, without an error for clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Handover {
    /// Label of the primary.
    pub from: Arc<str>,
    /// Label of the replica.
    pub to: Arc<str>,
    /// The shell command that starts the handover.
    pub command: String,
    /// The shell command that waits until the primary is a replica, and fails if it does not become one. One handover must
    /// end before the next begins: their elections would disturb each other.
    pub wait_command: String,
    /// Index of the replica in the members of the view.
    pub(super) replica: usize,
}

/// The answer for some nodes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StopAnswer {
    /// Labels of the nodes.
    pub nodes: Vec<Arc<str>>,
    /// Why the nodes must not be stopped.
    pub reasons: Vec<Reason>,
    /// What is not known, in one sentence each.
    pub unknown: Vec<String>,
    /// What could go wrong while the nodes are stopped. A risk is no reason against stopping them.
    pub risks: Vec<Reason>,
    /// Handovers after which the nodes may be stopped. Empty if there are none, or none is needed.
    pub handovers: Vec<Handover>,
}

impl StopAnswer {
    /// The answer in one word. Any reason against stopping makes it `No`, even if other facts are unknown.
    pub fn verdict(&self) -> Answer {
        match (self.reasons.is_empty(), self.unknown.is_empty()) {
            (false, _) => Answer::No,
            (true, false) => Answer::CannotTell,
            (true, true) => Answer::Yes,
        }
    }

    /// The answer if nothing is known, for this reason.
    pub fn cannot_tell(reason: impl Into<String>) -> Self {
        Self { unknown: vec![reason.into()], ..Self::default() }
    }
}

/// Answers whether the nodes with these names may be stopped, by the newest poll of a cluster.
///
/// # Errors
/// No node has one of the names: these are returned.
pub fn answer(
    result: Option<&PollResult>,
    names: &NodeNames,
    now: MonotonicTime,
) -> Result<StopAnswer, Vec<String>> {
    let Some(result) = result.filter(|result| !result.view.members.is_empty()) else {
        return Ok(StopAnswer::cannot_tell("no node of the cluster has replied yet"));
    };

    let Selection { members, unknown } = select_nodes(&result.view, names);
    if !unknown.is_empty() {
        return Err(unknown);
    }
    if result.is_stale(now) {
        return Ok(StopAnswer::cannot_tell("the last poll is too long ago"));
    }

    Ok(StopSimulation::new(result).stop(&members))
}

/// Simulates stopping nodes of a cluster. A restart plan first applies its earlier handovers and restarts to the simulation.
pub struct StopSimulation<'a> {
    context: Context<'a>,
    shards: Shards,
    /// Members that a plan has restarted: they have all data of their primary again.
    restarted: BTreeSet<usize>,
    /// The reasons and the unknown facts that hold for every node, because of the present state of the cluster.
    present: StopAnswer,
    /// The votes of the primaries that work.
    votes: Votes,
    /// The problems of the poll, which show the shards that may have the last copy of some keys.
    problems: &'a Problems,
}

impl<'a> StopSimulation<'a> {
    /// A simulation that begins with this poll.
    pub fn new(result: &'a PollResult) -> Self {
        let context = Context::without_settings(&result.view, &result.history);
        let shards = Shards::from_view(&result.view);
        let votes = Votes::from_working(&result.view);
        let present = cluster_state::evaluate(&context, &votes);
        Self { context, shards, restarted: BTreeSet::new(), present, votes, problems: &result.problems }
    }

    /// Answers whether these members may be stopped at the same time. `members` are indices into those of the view.
    pub fn stop(&self, members: &[usize]) -> StopAnswer {
        let stopped: BTreeSet<usize> = members.iter().copied().collect();
        let shards = self.shards.of_members(members);
        let mut answer = self.evaluate(&shards, &stopped);

        if answer.verdict() == Answer::No {
            let handovers = self.find_handovers(&shards, &stopped);
            let mut after = shards;
            for handover in &handovers {
                for shard in &mut after {
                    shard.promote(handover.replica);
                }
            }
            if !handovers.is_empty() && self.evaluate(&after, &stopped).verdict() == Answer::Yes {
                answer.risks.extend(handovers.iter().flat_map(|handover| self.find_differences(handover)));
                answer.handovers = handovers;
            } else if handovers.is_empty() {
                answer.risks.extend(self.find_weaknesses(members));
            }
        }

        answer.risks.extend(self.find_held_syncs(members));
        answer.risks.extend(self.find_other_own_addresses(members, &stopped));
        answer.nodes = stopped.iter().map(|index| Arc::clone(&self.member(*index).label)).collect();
        answer
    }

    /// Finds why the replicas would serve worse than their primaries, for the primaries among these members.
    fn find_weaknesses(&self, members: &[usize]) -> Vec<Reason> {
        let mut risks = Vec::new();
        for shard in self.shards.of_members(members).iter().filter(|shard| members.contains(&shard.primary)) {
            for replica in self.context.view.members_at(&shard.replicas) {
                for weakness in list_weaknesses(self.context.view, replica) {
                    let content = Finding::new(Subject::node(replica), weakness.text);
                    risks.push(Reason { code: "nodes_differ", content });
                }
            }
        }
        risks
    }

    /// Finds the nodes in the shards of these members that hold back full syncs with a long `repl-diskless-sync-delay`. Replicas count too,
    /// because a handover or a failover can make any of them the primary.
    fn find_held_syncs(&self, members: &[usize]) -> Vec<Reason> {
        let shards = self.shards.of_members(members);
        let nodes = shards.iter().flat_map(|shard| std::iter::once(&shard.primary).chain(&shard.replicas));
        let delays = nodes.filter_map(|node| find_long_sync_delay(self.member(*node)));
        delays.map(|content| Reason { code: "syncs_held_back", content }).collect()
    }

    /// Finds the replicas that may take over from these members, and that report another address for themselves than their peers have.
    fn find_other_own_addresses(&self, members: &[usize], stopped: &BTreeSet<usize>) -> Vec<Reason> {
        let mut shards = self.shards.of_members(members);
        shards.retain(|shard| stopped.contains(&shard.primary));
        let replicas =
            shards.iter().flat_map(|shard| &shard.replicas).filter(|replica| !stopped.contains(replica));
        let differences =
            replicas.filter_map(|replica| describe_own_address(self.context.view, self.member(*replica)));
        differences.map(|content| Reason { code: OWN_ADDRESS_DIFFERS, content }).collect()
    }

    /// What clients would find different on the replica after a handover.
    fn find_differences(&self, handover: &Handover) -> Vec<Reason> {
        let Some(primary) = self.primary_of(handover.replica) else { return Vec::new() };
        let risks =
            find_handover_risks(&self.context, self.member(primary).id, self.member(handover.replica).id);
        risks.into_iter().map(|content| Reason { code: "nodes_differ", content }).collect()
    }

    pub(super) fn member(&self, index: usize) -> &'a Member {
        &self.context.view.members[index]
    }

    /// Simulates a handover.
    pub(super) fn hand_over(&mut self, handover: &Handover) {
        self.shards.promote(handover.replica);
    }

    /// Simulates that a member was restarted and has caught up with its primary.
    pub(super) fn restart(&mut self, member: usize) {
        self.restarted.insert(member);
    }

    /// Whether the member is a primary with slots at this point of the simulation.
    pub(super) fn owns_slots(&self, member: usize) -> bool {
        self.shards.of_member(member).is_some_and(|shard| shard.primary == member && !shard.slots.is_empty())
    }

    /// The primary of the member's shard at this point of the simulation; `None` if it is not known.
    pub(super) fn primary_of(&self, member: usize) -> Option<usize> {
        self.shards.of_member(member).map(|shard| shard.primary)
    }

    pub(super) fn context(&self) -> &Context<'a> {
        &self.context
    }

    fn evaluate(&self, shards: &[ShardRoles], stopped: &BTreeSet<usize>) -> StopAnswer {
        let mut answer = self.present.clone();
        if answer.verdict() == Answer::CannotTell {
            return answer;
        }

        for shard in shards {
            self.evaluate_shard(shard, stopped, &mut answer);
        }
        self.evaluate_quorum(shards, stopped, &mut answer);
        self.evaluate_migrations(stopped, &mut answer);
        self.evaluate_last_copies(stopped, &mut answer);

        for member in stopped.iter().map(|index| self.member(*index)).filter(|member| member.role.is_none()) {
            answer.unknown.push(format!("the role of {member} is not known"));
        }
        answer
    }
}
