//! Decides which servers need a test of their disks, because a change makes them write their `nodes.conf`. They exit if they cannot.

use itertools::Itertools;

use super::plan::{NodeCommand, Plan};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::server_version::Feature;
use rce_cluster::shard::{is_serving, list_complete_replicas};

/// Lists the servers that are tested before a plan. The test blocks a server, so a serving primary gets it only if its keys would be lost
/// with it, or if its last save has failed.
pub fn list_tested_servers<T>(view: &ClusterView, plan: &Plan<T>) -> Vec<Target> {
    let changes = Vec::from_iter(plan.commands.iter().filter(|command| command.words[0] == "CLUSTER"));
    let mut writers = plan.introduced.clone();
    for command in &changes {
        writers.extend(list_marking_servers(view, &command.target));
    }
    if !changes.iter().copied().all(is_mark) {
        let members = view.members.iter().filter(|node| node.is_up());
        writers.extend(members.filter_map(Member::replies_at).cloned());
    }

    let is_reset = |node: &Member| {
        changes
            .iter()
            .any(|command| command.words[1] == "RESET" && node.replies_at() == Some(&command.target))
    };
    let can_be_replaced = |target: &Target| {
        find_serving_primary(view, target).is_some_and(|primary| {
            !primary.has_failed_to_save() && list_complete_replicas(view, primary).any(|node| !is_reset(node))
        })
    };
    writers.into_iter().sorted().dedup().filter(|target| !can_be_replaced(target)).collect()
}

/// Lists the servers that write their file when this one marks a slot as open or stable. Since Valkey 8, its replicas do that, too.
pub fn list_marking_servers(view: &ClusterView, target: &Target) -> Vec<Target> {
    let mut servers = vec![target.clone()];
    if let Some(node) = view.members.iter().find(|node| node.replies_at() == Some(target))
        && node.info().and_then(|info| Feature::ReplicatedSlotMarks.is_in(info)) == Some(true)
    {
        let replicas = view.followers(node.id).filter(|replica| replica.is_up());
        servers.extend(replicas.filter_map(Member::replies_at).cloned());
    }
    servers
}

/// Whether the server at this address owns slots, and serves them.
pub fn is_serving_primary(view: &ClusterView, target: &Target) -> bool {
    find_serving_primary(view, target).is_some()
}

fn find_serving_primary<'a>(view: &'a ClusterView, target: &Target) -> Option<&'a Member> {
    view.owners().find(|owner| owner.replies_at() == Some(target) && is_serving(owner))
}

/// Whether a command only marks a slot. Gossip spreads each other change to all members.
fn is_mark(command: &NodeCommand) -> bool {
    matches!(&command.words[..], [_, name, _, change, ..] if name == "SETSLOT" && change != "NODE")
}
