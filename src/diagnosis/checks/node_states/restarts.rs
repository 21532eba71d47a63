//! Names the restarts behind a finding, and chooses the steps for their probable cause. These steps are in the runbook of
//! `slots_flapping`.

use std::time::Duration;

use crate::checks::prelude::*;
use rce_cluster::model::event_log::restart::{Restart, RestartSign};

/// The time within which restarts count as attempts to start a node that is down now.
const RECENT: Duration = minutes(30);

/// The fewest restarts that show that a node does not stay up. A single one can be planned.
const MIN_FAILED_STARTS: usize = 2;

/// The restarts of a node within the last half hour, oldest first.
pub(in crate::checks) fn list_recent_restarts<'a>(context: &Context<'a>, id: NodeId) -> Vec<&'a Restart> {
    let own = context.history.restarts.iter().filter(|restart| restart.node == id);
    own.filter(|restart| context.view.polled_at.duration_since(restart.seen_at) <= RECENT).collect()
}

/// Gives the role [`role::CRASHING`] to those of these nodes that are down after several recent starts.
pub(in crate::checks) fn with_failed_starts(
    context: &Context<'_>,
    finding: Finding,
    nodes: &[&Member],
) -> Finding {
    let mut crashing = Vec::new();
    let mut descriptions = Vec::new();
    for node in nodes.iter().filter(|node| !node.is_up()) {
        let count = list_recent_restarts(context, node.id).len();
        if count >= MIN_FAILED_STARTS {
            let window = format_seconds(RECENT.as_secs_f64());
            crashing.push(*node);
            descriptions.push(format!("has restarted at least {count} times within {window}"));
        }
    }

    if crashing.is_empty() {
        return finding;
    }
    finding.with_nodes(role::CRASHING, crashing).with_words(role::RESTARTS, descriptions)
}

/// The recent restarts of the nodes of a shard, oldest first.
pub(in crate::checks) fn list_restarts<'a>(context: &Context<'a>, shard: &str) -> Vec<&'a Restart> {
    let is_in_shard = |id| context.view.member(id).is_some_and(|member| *member.shard == *shard);
    context.history.restarts.iter().filter(|restart| is_in_shard(restart.node)).collect()
}

pub(in crate::checks) struct Restarts<'a> {
    all: Vec<&'a Restart>,
    /// The last restart with the cause that at least half of the restarts point to. If there is no such cause, it is the last restart
    /// with its sign removed.
    typical: Restart,
}

impl<'a> Restarts<'a> {
    /// Groups the restarts by their probable cause, and picks a typical one. Returns `None` if there are no restarts.
    pub(in crate::checks) fn new(all: Vec<&'a Restart>) -> Option<Self> {
        let with_sign = all.iter().filter(|restart| restart.sign.is_some());
        let by_cause = group_by(with_sign, |restart| choose_situation(restart));
        let most = by_cause.values().max_by_key(|alike| alike.len());
        let typical = match most.filter(|alike| alike.len() * 2 >= all.len()).and_then(|alike| alike.last()) {
            Some(restart) => Restart::clone(restart),
            None => Restart { sign: None, ..Restart::clone(all.last()?) },
        };
        Some(Self { all, typical })
    }

    /// A sentence without its full stop: `10.0.0.1:6379 restarted 3 times after its memory had grown`.
    pub(in crate::checks) fn describe(&self) -> String {
        self.describe_without_cause() + self.typical.describe_cause()
    }

    pub(in crate::checks) fn describe_without_cause(&self) -> String {
        let labels = BTreeMap::from_iter(self.all.iter().map(|restart| (restart.node, &restart.label)));
        let nodes = labels.into_values().ordered().collect_vec();
        let times = match self.all.len() {
            1 => String::new(),
            count if nodes.len() == 1 => format!(" {count} times"),
            count => format!(" {count} times in all"),
        };
        format!("{} restarted{times}", nodes.iter().join(" and "))
    }

    /// Describes the memory of the process before the typical restart, and what may have ended it. Each sentence has a space before it.
    pub(in crate::checks) fn describe_process(&self) -> String {
        self.typical.describe_memory() + describe_possible_causes(self.typical.sign)
    }

    /// Makes the restarts the cause of a finding. The sentences about the restarts follow the text of the finding, and the restarts decide
    /// its steps.
    pub(in crate::checks) fn explain(&self, context: &Context<'_>, mut finding: Finding) -> Finding {
        finding.add_details(format!("{}.{}", self.describe(), self.describe_process()));
        self.add_steps(context, self.add_evidence(finding))
    }

    /// Names the restarts at the end of a finding that has another cause.
    pub(in crate::checks) fn mention(&self, mut finding: Finding) -> Finding {
        finding.add_details(format!("Lately, {}.", self.describe()));
        self.add_evidence(finding)
    }

    pub(in crate::checks) fn add_evidence(&self, finding: Finding) -> Finding {
        finding
            .with_evidence("restarts", Count(self.all.len() as u64))
            .with_optional_evidence("memory_before_restart", self.typical.last_seen.memory.map(Bytes))
    }

    /// Gives a finding the situation for the probable cause of the restarts, and the restarted nodes for its steps.
    pub(in crate::checks) fn add_steps(&self, context: &Context<'_>, finding: Finding) -> Finding {
        let ids = self.all.iter().map(|restart| restart.node).ordered().dedup();
        let nodes = ids.filter_map(|id| context.view.member(id)).collect_vec();
        let is_unlimited = self.typical.last_seen.maxmemory == Some(0);
        let unlimited = if is_unlimited { nodes.as_slice() } else { &[] };
        let limited = if is_unlimited { &[] } else { nodes.as_slice() };

        finding
            .in_situation(choose_situation(&self.typical))
            .with_nodes("UNLIMITED", unlimited.iter().copied())
            .with_nodes("LIMITED", limited.iter().copied())
            .with_nodes(role::RUNNING, nodes.iter().copied().filter(|node| node.has_its_address()))
            .with_nodes("RESTARTED", nodes.iter().copied())
    }
}

/// Returns a sentence, with a space before it, about what may have ended a process that showed this `sign` before its restart. It names
/// several causes, because no reply shows how a process has ended.
fn describe_possible_causes(sign: Option<RestartSign>) -> &'static str {
    match sign {
        Some(RestartSign::MemoryGrew(_) | RestartSign::HostMemoryFull(_) | RestartSign::Fork) => {
            " The logs show whether it ran out of memory, or was stopped on purpose."
        }
        Some(RestartSign::Loading) => {
            " The logs show whether a liveness probe, lack of memory or a stop on purpose ended it."
        }
        Some(RestartSign::Blocked) => {
            " The logs show whether a liveness probe or a stop on purpose ended it."
        }
        Some(RestartSign::HostSilent | RestartSign::NewAddress | RestartSign::NewVersion) => "",
        None => {
            " It may have crashed, or been killed for lack of memory, or been stopped on purpose: its log shows which."
        }
    }
}

fn choose_situation(restart: &Restart) -> &'static str {
    match restart.sign {
        Some(RestartSign::MemoryGrew(_) | RestartSign::HostMemoryFull(_) | RestartSign::Fork) => {
            "restarts_for_lack_of_memory"
        }
        Some(RestartSign::Loading) => "restarts_while_loading",
        Some(RestartSign::Blocked) => "restarts_when_blocked",
        Some(RestartSign::HostSilent | RestartSign::NewAddress | RestartSign::NewVersion) => {
            "restarts_with_host_or_pod"
        }
        None => "restarts_without_a_sign",
    }
}
