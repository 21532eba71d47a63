//! Whether a restarted node is back.

use super::decision::Refusal;
use super::nodes::{find_node, is_id};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::shard::{KeyShortage, find_key_shortage};

/// Checks that the node `name` is back after a restart, and returns its address. The node must have another run id than `old_process`, have
/// all its data, and be connected to its peers.
///
/// # Errors
/// Returns the reason why the node is not back yet.
pub fn find_restarted(
    view: &ClusterView,
    name: &str,
    old_process: Option<&str>,
) -> Result<Target, &'static str> {
    let member = find_node(view, name).ok().ok_or("no single node has this name")?;
    let (snapshot, info) =
        member.snapshot_with_info().zip(member.cluster_info()).ok_or("it does not reply")?;
    if old_process.is_some() && snapshot.run_id() == old_process {
        Err("it was not restarted")
    } else if member.is_loading() {
        Err("it still loads its data")
    } else if member.link().is_some() && !member.is_link_up() {
        Err("its replication link is down")
    } else if member.link().is_none() && !member.owns_slots() && !view.members.iter().all(Member::is_up) {
        Err("it is no replica, and may be an empty node in place of one that is missing")
    } else if view.followers(member.id).any(|it| find_key_shortage(member, it) == Some(KeyShortage::Emptied))
    {
        Err("it has lost keys that its replica still has")
    } else if !info.state_ok || view.is_flagged(member) {
        Err("the cluster does not accept it yet")
    } else {
        Ok(snapshot.target.clone())
    }
}

/// Checks that waiting makes sense: a node has this name, or one that is down can return with it.
///
/// # Errors
/// The name belongs to several nodes, or can belong to none.
pub fn can_appear(view: &ClusterView, name: &str) -> Result<(), Refusal> {
    let is_complete =
        view.members.iter().all(|it| it.is_up() && (!view.has_pods() || view.pod_of(it).is_some()));
    match find_node(view, name) {
        Err(Refusal::UnknownNode(_)) if !is_complete && !is_id(name) => Ok(()),
        found => found.map(drop),
    }
}
