//! The finding for a cluster in which every node has lost its `nodes.conf` or was reset: the nodes reply, but none knows another or
//! owns slots. These nodes are empty, because a server that starts with keys claims their slots again.

use super::start_finding;
use crate::checks::prelude::*;
use rce_cluster::model::address::Target;

pub(super) fn build_finding(context: &Context<'_>) -> Finding {
    let nodes = &context.view.non_members;
    let why = "the nodes reply, but none knows another or owns slots any more. They have lost their nodes.conf, or were reset";
    let addresses = nodes.iter().filter_map(|node| match &node.target {
        Target::Tcp(address) => Some((quote_for_shell(&address.host).into_owned(), address.port.to_string())),
        Target::Unix(_) => None,
    });
    let (hosts, ports) = addresses.take(1).unzip();
    start_finding(context, "cluster_dissolved", &SlotSet::all(), None, why)
        .with_list("alone", nodes.iter().map(|node| &node.target))
        .with_words("HOST", hosts)
        .with_words("PORT", ports)
        .in_situation("all_nodes_lost_their_nodes_conf")
}
