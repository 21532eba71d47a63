//! What a decision returns: a plan, or the reason why nothing is sent.

use std::fmt::Display;

use itertools::Itertools;

use crate::decision::Announcement;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::formats::join_first;
use rce_cluster::model::shell_quote::quote_for_shell;

pub type Decision<T = ()> = Result<Plan<T>, Stop>;

/// Why an operation sends nothing. Each text consists of whole sentences.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    /// The cluster is already in the state that the operation would bring about.
    Done(String),
    /// The obstacle may disappear within seconds, so the operation waits. If the obstacle stays, it is refused with this text.
    Wait(String),
    /// The operation would do harm, or the poll contradicts its arguments.
    Refuse(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan<T = ()> {
    /// One sentence about the change.
    pub summary: String,
    pub commands: Vec<NodeCommand>,
    /// What this call can lose, computed from the cluster.
    pub cautions: Vec<String>,
    /// The harms that the flags of the call do not acknowledge. The call is refused because of them, unless it has `--accept-risk`.
    pub risks: Vec<String>,
    /// The servers that the commands introduce to other nodes. They need not be members of the cluster.
    pub introduced: Vec<Target>,
    /// The key facts that the person confirms, such as the new owner of slots. If a later poll gives other terms, the operation stops.
    pub terms: T,
}

impl<T> Plan<T> {
    /// Creates a plan without cautions and risks.
    pub(crate) fn new(summary: String, commands: Vec<NodeCommand>, terms: T) -> Self {
        Self { summary, commands, cautions: Vec::new(), risks: Vec::new(), introduced: Vec::new(), terms }
    }

    /// Builds the text that the person confirms, with at most `limit` different commands.
    pub fn announce(&self, limit: usize) -> Announcement {
        let mut announcement = Announcement::new(&self.summary);
        for command in &self.commands {
            let shown = command.words.iter().take(limit.saturating_mul(2));
            let mut line = shown.map(|word| quote_for_shell(word)).join(" ");
            line += if command.words.len() > limit.saturating_mul(2) { " …" } else { "" };
            announcement = announcement.send(&command.target, line);
        }
        if announcement.commands.len() > limit {
            announcement.commands.truncate(limit);
            announcement = announcement.send("…", "--dry-run prints all commands");
        }
        Announcement { cautions: self.cautions.clone(), risks: self.risks.clone(), ..announcement }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeCommand {
    /// Where the server replies.
    pub target: Target,
    pub words: Vec<String>,
}

impl NodeCommand {
    /// Creates a command from words that are separated by spaces.
    pub fn new(target: &Target, line: &str) -> Self {
        Self { target: target.clone(), words: line.split(' ').map(str::to_owned).collect() }
    }

    /// Appends an argument, which may contain spaces.
    pub fn with(mut self, argument: impl Display) -> Self {
        self.words.push(argument.to_string());
        self
    }
}

pub(crate) fn find_member(view: &ClusterView, id: NodeId) -> Result<&Member, Stop> {
    view.member(id).ok_or_else(|| Stop::Refuse(format!("No node of the cluster lists {id}.")))
}

/// The member with this id and its address, if it replies and has loaded its data.
pub(crate) fn find_replying(view: &ClusterView, id: NodeId) -> Result<(&Member, &Target), Stop> {
    let member = find_member(view, id)?;
    if member.is_loading() {
        return Err(Stop::Wait(format!("{member} is loading its data.")));
    }
    match (member.query_error(), member.replies_at()) {
        (None, Some(target)) if member.is_up() => Ok((member, target)),
        (Some(error), _) => Err(Stop::Wait(format!("{member} cannot be queried ({error})."))),
        _ => Err(Stop::Wait(format!("{member} does not reply."))),
    }
}

/// Names up to five nodes, and counts the others.
pub fn list_nodes(nodes: impl IntoIterator<Item: Display>) -> String {
    join_first(nodes, 5)
}
