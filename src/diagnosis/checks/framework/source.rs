//! What checks need that not every server has: a check whose data does not exist on a managed service is *not applicable*
//! there. That is no gap in monitoring, and nobody can close it; *unknown* is a result that is missing although the servers
//! could deliver it.

use crate::checks::prelude::*;
use rce_cluster::commands::CommandId;

/// Something that a check reads, and that not every server has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// What nodes find out about each other over the cluster bus, and decide by votes.
    Gossip,
    /// The reply to a command.
    Command(CommandId),
    /// A field of INFO.
    Info(&'static str),
    /// A field of INFO that only replicas have.
    ReplicaInfo(&'static str),
    /// A section of INFO.
    Section(&'static str),
}

pub(in crate::checks) const REPLICATION_OFFSETS: &[Source] = &[
    Source::ReplicaInfo("master_link_status"),
    Source::ReplicaInfo("slave_repl_offset"),
    Source::Info("master_repl_offset"),
];

impl Source {
    /// Whether `node` is expected to provide this source. Some fields exist only on replicas, and some commands go only to primaries.
    fn is_expected(self, node: Node<'_>) -> bool {
        match self {
            Self::Command(command) => {
                let name = command.definition().name;
                node.snapshot.executed_commands.iter().any(|sent| sent.command == name)
            }
            Self::ReplicaInfo(_) => node.member.role == Some(Role::Replica),
            Self::Gossip | Self::Info(_) | Self::Section(_) => true,
        }
    }

    fn is_missing(self, context: &Context<'_>, node: Node<'_>) -> bool {
        match self {
            Self::Gossip => !context.view.facts.has_gossip,
            Self::Command(CommandId::ConfigGet) if context.has_disabled_config(node) => false,
            Self::Command(command) => context.lacks_command(node, command),
            Self::Info(name) | Self::ReplicaInfo(name) => node.text(name).is_none(),
            Self::Section(name) => node.snapshot.info.as_ref().is_ok_and(|info| !info.has_section(name)),
        }
    }

    fn describe(self, server: &str) -> String {
        match self {
            Self::Gossip => format!("nodes of {server} do not observe each other"),
            Self::Command(command) => {
                let words = command.definition().args.iter().take(2).copied().collect::<Vec<_>>();
                format!("{server} does not have the command {}", words.join(" "))
            }
            Self::Info(name) | Self::ReplicaInfo(name) => format!("{server} does not report {name} in INFO"),
            Self::Section(name) => format!("{server} does not have the section {name} in INFO"),
        }
    }
}

/// Returns why a check is not applicable, if it needs gossip and the servers have none.
pub(in crate::checks) fn find_missing_gossip(check: &Check, context: &Context<'_>) -> Option<String> {
    (!context.view.facts.has_gossip && check.sources.contains(&Source::Gossip))
        .then(|| Source::Gossip.describe(context.view.facts.server_name()))
}

/// Returns why a check is not applicable, if all replying nodes that should provide one of its sources lack it. Returns `None` if the check
/// may still get a result later.
pub(in crate::checks) fn find_missing_source(check: &Check, context: &Context<'_>) -> Option<String> {
    for source in check.sources {
        let mut nodes = context.replying_nodes().filter(|node| source.is_expected(*node)).peekable();
        if nodes.peek().is_some() && nodes.all(|node| source.is_missing(context, node)) {
            return Some(source.describe(context.view.facts.server_name()));
        }
    }
    None
}
