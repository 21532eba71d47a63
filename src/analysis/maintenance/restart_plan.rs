//! In which order can nodes be restarted without an error for clients? Replicas first. Then every primary hands its slots over
//! to a replica, and is restarted as a replica.
//!
//! Each step is simulated, and only planned if the nodes may be stopped at that point.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::ok_to_stop::{Answer, Handover, StopAnswer, StopSimulation};
use super::waits::{scale_by_memory, write_wait};
use crate::poll_result::PollResult;
use rce_cluster::model::cluster_view::{Member, explain_missing_cluster};
use rce_cluster::model::server_version::ServerVersion;

/// A step of a plan. A step may begin when all waiting commands of the previous step have ended.
#[derive(Clone, Debug, PartialEq)]
pub enum RestartStep {
    /// Restart these nodes, all at the same time or one after the other.
    Restart(Vec<RestartedNode>),
    /// Let a replica take over the slots of its primary.
    HandOver(Handover),
}

/// A node in a step.
#[derive(Clone, Debug, PartialEq)]
pub struct RestartedNode {
    /// The label of the node.
    pub node: Arc<str>,
    /// Whether the node replies now. If not, it may just be starting.
    pub is_up: bool,
    /// The shell command that waits until the node has started and has all data. The command fails at a time limit.
    pub wait_command: String,
}

/// The order in which nodes can be restarted.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RestartPlan {
    /// The steps, first one first.
    pub steps: Vec<RestartStep>,
    /// Nodes that cannot be restarted without harm, each with the reasons.
    pub blocked: Vec<StopAnswer>,
}

impl RestartPlan {
    /// Whether all nodes can be restarted.
    pub fn verdict(&self) -> Answer {
        match &self.blocked[..] {
            [] => Answer::Yes,
            blocked if blocked.iter().all(|node| node.verdict() == Answer::CannotTell) => Answer::CannotTell,
            _ => Answer::No,
        }
    }
}

/// Plans the restart of these members, which are indices into those of the view.
pub fn plan_restart(result: &PollResult, members: &[usize]) -> RestartPlan {
    if let Some(reason) = explain_missing_cluster(&result.view) {
        return RestartPlan { steps: Vec::new(), blocked: vec![StopAnswer::cannot_tell(reason)] };
    }

    let mut simulation = StopSimulation::new(result);
    let mut remaining: BTreeSet<usize> = members.iter().copied().collect();
    let mut plan = RestartPlan::default();
    loop {
        let group = choose_restarts(&simulation, &remaining);
        if !group.is_empty() {
            let nodes = group.iter().map(|index| describe_restart(&simulation, *index));
            plan.steps.push(RestartStep::Restart(nodes.collect()));
            for member in group {
                simulation.restart(member);
                remaining.remove(&member);
            }
            continue;
        }

        let steps = plan.steps.len();
        for primary in &remaining {
            if let [handover] = &simulation.stop(&[*primary]).handovers[..] {
                simulation.hand_over(handover);
                plan.steps.push(RestartStep::HandOver(handover.clone()));
            }
        }
        if plan.steps.len() == steps {
            break;
        }
    }

    plan.blocked = remaining.iter().map(|member| simulation.stop(&[*member])).collect();
    plan
}

/// A shell test that succeeds on a replica that has all data of its primary.
const LINK_UP: &str = r#""$@" INFO replication | grep master_link_status:up"#;

/// A shell test that succeeds on a node that serves clients.
const STATE_OK: &str = r#""$@" CLUSTER INFO | grep cluster_state:ok"#;

/// Seconds in which a restarted node without data must be back. The limit grows with the node's memory.
const RESTART_SECONDS: u64 = 600;

/// The nodes that can be restarted at the same time now: at most one per shard.
fn choose_restarts(simulation: &StopSimulation<'_>, remaining: &BTreeSet<usize>) -> Vec<usize> {
    let mut group = Vec::new();
    let mut shards = BTreeSet::new();
    // An owner of slots is restarted only after a handover has made it a replica.
    for member in remaining.iter().filter(|member| !simulation.owns_slots(**member)) {
        let shard = simulation.primary_of(*member).unwrap_or(*member);
        if !shards.contains(&shard) && simulation.stop(&[*member]).verdict() == Answer::Yes {
            shards.insert(shard);
            group.push(*member);
        }
    }

    if simulation.stop(&group).verdict() != Answer::Yes {
        group.truncate(1);
    }
    group
}

fn describe_restart(simulation: &StopSimulation<'_>, index: usize) -> RestartedNode {
    let member = simulation.member(index);
    let primary = simulation.primary_of(index);
    let mut test = if primary == Some(index) { STATE_OK } else { LINK_UP }.to_owned();
    // The test also demands a new run id, because the process that runs now would pass it, too.
    if let Some(run_id) = find_run_id(member) {
        test = format!(r#""$@" INFO server | grep ^run_id | grep -qv {run_id} && {test}"#);
    }
    let seconds = limit_restart(simulation.member(primary.unwrap_or(index)));
    let wait_command = write_wait(simulation.context(), member, seconds, &test);
    RestartedNode { node: Arc::clone(&member.label), is_up: member.is_up(), wait_command }
}

/// Returns the `run_id` of a node if it has only letters and digits, so that it is safe in a shell command without quoting.
pub(super) fn find_run_id(member: &Member) -> Option<&str> {
    let run_id = member.snapshot.as_ref()?.run_id();
    run_id.filter(|id| !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_alphanumeric()))
}

/// Returns the time limit in seconds for the restart of one node in the shard of `primary`. It grows with the memory that the primary uses.
pub fn limit_restart(primary: &Member) -> u64 {
    scale_by_memory(RESTART_SECONDS, primary)
}

/// Plans the restart of those of these members whose server is older than a version. The others need no restart; where the
/// version is not known, the plan says so.
pub fn plan_restart_below(result: &PollResult, members: &[usize], version: &ServerVersion) -> RestartPlan {
    let mut older = Vec::new();
    let mut unknown = Vec::new();
    for index in members {
        let member = &result.view.members[*index];
        match member.server_version() {
            Some(own) if own < *version => older.push(*index),
            Some(_) => {}
            None => unknown.push(StopAnswer {
                nodes: vec![Arc::clone(&member.label)],
                ..StopAnswer::cannot_tell(format!("the version of {member}: it does not reply"))
            }),
        }
    }

    let mut plan = plan_restart(result, &older);
    plan.blocked.extend(unknown);
    plan
}
