//! Decides the commands of `repair meet`: which nodes are introduced to the *guide*, a node of the cluster, and which replicas must connect
//! to the new address of their primary.

use std::fmt;

use super::plan::{Decision, NodeCommand, Plan, Stop, list_nodes};
use super::requirements::list_connected;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::{NodeId, NodeRow};
use rce_cluster::model::cluster_view::{ClusterView, Member, calls_old_address};
use rce_cluster::model::formats::format_keys;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::shard::{find_key_shortage, find_winner};

/// A server that replies, and that need not be a member of the cluster.
#[derive(Clone, Debug)]
pub struct Server {
    /// The address at which the server replies.
    pub target: Target,
    pub id: NodeId,
    /// The node table of the server, without handshakes.
    pub rows: Vec<NodeRow>,
    /// The peers to which the server has no bus link.
    pub disconnected: Vec<NodeId>,
    /// The IP address and client port at which other nodes reach the server.
    pub address: Address,
    pub bus_port: u16,
}

impl Server {
    fn row_of(&self, id: NodeId) -> Option<&NodeRow> {
        self.rows.iter().find(|row| row.id == id)
    }

    /// Whether this server lists `other` as healthy and connected, with its current bus port. A link to a silent old address looks
    /// connected, too, so the link state alone is not enough.
    pub(crate) fn reaches(&self, other: &Self) -> bool {
        let is_current = |row: &NodeRow| row.address.is_some() && row.bus_port == other.bus_port;
        self.row_of(other.id).is_some_and(|row| is_current(row) && !row.is_flagged())
            && !self.disconnected.contains(&other.id)
    }

    fn lists_address_of(&self, other: &Self) -> bool {
        self.row_of(other.id)
            .and_then(|row| row.address.as_ref())
            .is_some_and(|it| it.host == other.address.host)
    }

    /// Whether the server now shows another address, flag or link state for `peer` than it did in the older poll.
    fn has_changed_since(&self, polled: &Member, peer: NodeId) -> bool {
        let now = self.row_of(peer).map(|row| (row.address.as_ref(), row.is_flagged()));
        let before = polled.row_of(peer).map(|row| (row.address.as_ref(), row.is_flagged()));
        now != before || self.disconnected.contains(&peer) != polled.is_disconnected_from(peer)
    }

    /// Writes the `CLUSTER MEET` that introduces this server to the server at `to`.
    pub fn write_meet(&self, to: &Target) -> NodeCommand {
        let Address { host, port } = &self.address;
        NodeCommand::new(to, "CLUSTER MEET").with(host).with(port).with(self.bus_port)
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.target.fmt(f)
    }
}

/// Decides how to introduce `nodes` to `guide`. The operation is done when each node and the guide reach each other, and no replica
/// connects to an old address of its primary.
pub fn decide(view: &ClusterView, guide: &Server, nodes: &[Server]) -> Decision {
    let mut commands = Vec::new();
    let mut unmet = Vec::new();
    let mut waiting = Vec::new();

    for node in nodes.iter().filter(|node| node.id != guide.id) {
        require_same_cluster(view, guide, node, nodes)?;
        if !guide.reaches(node) || !guide.lists_address_of(node) || node.row_of(guide.id).is_none() {
            commands.push(node.write_meet(&guide.target));
            unmet.push(node);
        } else if let Some(peer) =
            nodes.iter().chain([guide]).find(|it| it.id != node.id && !node.reaches(it))
        {
            // The peer is introduced directly, because gossip replaces an address only after its node is flagged, which takes a node
            // timeout.
            commands.push(peer.write_meet(&node.target));
            waiting.push(node);
        } else {
            // Peers that have forgotten the node ignore gossip about it for a minute, so each of them gets its own `CLUSTER MEET`.
            let peers = list_connected(view)
                .filter(|peer| peer.row_of(guide.id).is_some() && peer.row_of(node.id).is_none());
            let meets =
                Vec::from_iter(peers.filter_map(Member::replies_at).map(|peer| node.write_meet(peer)));
            if !meets.is_empty() {
                waiting.push(node);
            }
            commands.extend(meets);
        }
    }

    let find_named = |member: &Member| nodes.iter().chain([guide]).find(|node| node.id == member.id);
    let mut undecided = None;
    for replica in view.members.iter().filter(|member| member.link().is_some_and(|link| !link.up)) {
        let Some(primary) = view.primary_of(replica).filter(|it| it.is_up() && !it.is_loading()) else {
            continue;
        };
        if find_named(replica).is_some_and(|server| server.has_changed_since(replica, primary.id)) {
            undecided = Some(replica);
        }

        let is_behind = calls_old_address(view, replica, primary);
        let is_joined = !unmet.is_empty() && find_named(replica).or(find_named(primary)).is_some();
        if (is_behind || is_joined) && find_key_shortage(primary, replica).is_some() && !primary.has_hold() {
            return Err(Stop::Refuse(format!(
                "{replica} would delete its keys to copy {primary}, which has far fewer. Run `repair hold {primary}` first."
            )));
        }
        if is_behind && let Some(target) = replica.replies_at() {
            commands.push(NodeCommand::new(target, "CLUSTER REPLICATE").with(primary.id));
        }
    }

    if commands.is_empty() {
        return Err(match undecided {
            Some(replica) => Stop::Wait(format!("{replica} has just found its primary.")),
            None => Stop::Done(format!("{guide} and {} reach each other.", list_nodes(nodes))),
        });
    }

    let summary = match unmet.into_iter().chain(waiting).collect::<Vec<_>>() {
        unmet if unmet.is_empty() => "Replicas call the new address of their primary.".to_owned(),
        unmet => format!(
            "{guide} meets {}. Replicas that call an old address then get the new one.",
            list_nodes(unmet)
        ),
    };

    let mut plan = Plan::new(summary, commands, ());
    plan.introduced = nodes.iter().map(|node| node.target.clone()).collect();
    for (loser, winner) in view.owners().filter_map(|node| Some((node, find_winner(view, node)?))) {
        let keys = loser.keys().map_or("keys".to_owned(), format_keys);
        let text = format!(
            "{loser} and {winner} claim the same slots. When they meet, {loser} deletes its {keys} there."
        );
        let is_named = find_named(loser).or(find_named(winner)).is_some();
        if is_named && loser.keys().is_some_and(|keys| keys > 0) && !winner.has_hold() {
            plan.risks
                .push(format!("{text} Run `repair save {loser} FILE` and `repair hold {winner}` first."));
        } else {
            plan.cautions.push(text);
        }
    }
    Ok(plan)
}

/// Decides how to introduce empty servers to a primary, and to make them its replicas. `filled` are the servers that have keys.
pub fn decide_as_replicas(
    view: &ClusterView,
    primary: &Server,
    nodes: &[Server],
    filled: &[NodeId],
) -> Decision {
    if primary.row_of(primary.id).is_none_or(|row| row.primary.is_some()) {
        return Err(Stop::Refuse(format!("{primary} is no primary.")));
    }

    let mut commands = Vec::new();
    let mut risks = Vec::new();
    for node in nodes {
        match node.row_of(node.id) {
            Some(row) if row.primary == Some(primary.id) => continue,
            Some(row) if row.primary.is_none() && row.slots.is_empty() && !filled.contains(&node.id) => {}
            _ => {
                return Err(Stop::Refuse(format!(
                    "{node} has keys or slots, or is a replica of another primary."
                )));
            }
        }
        commands.push(NodeCommand::new(&node.target, "CLUSTER REPLICATE").with(primary.id));
        if has_failed_to_save(view, node.id) {
            risks.push(format!(
                "The last save of {node} has failed, so as a replica it would exit at the first write. Repair its disk, and run \
                 `repair save {node}` first."
            ));
        }
    }

    let summary = format!("CLUSTER REPLICATE makes {} copy {primary}.", list_nodes(nodes));
    let mut plan = match decide(view, primary, nodes) {
        Ok(plan) => Plan { summary: format!("{} {summary}", plan.summary), ..plan },
        Err(Stop::Done(_)) if commands.is_empty() => {
            return Err(Stop::Done(format!("{primary} has {} as a replica.", list_nodes(nodes))));
        }
        Err(Stop::Done(_)) => Plan::new(summary, commands, ()),
        Err(stop) => return Err(stop),
    };
    plan.risks.extend(risks);
    if view.member(primary.id).and_then(Member::keys) != Some(0) {
        let readers = format!("clients that read from {}", list_nodes(nodes));
        plan.cautions.push(format!("Until the full sync has ended, {readers} can miss keys or get errors."));
    }
    if view.member(primary.id).is_some_and(Member::has_hold) {
        plan.cautions.push(format!(
            "{primary} holds back its full syncs, so a new replica gets no keys until `repair release {primary}`."
        ));
    }
    Ok(plan)
}

/// Whether the last save of a server has failed. The server need not be a member.
fn has_failed_to_save(view: &ClusterView, id: NodeId) -> bool {
    let is_failing_outsider = view.non_members.iter().any(|node| node.id == id && node.has_failed_to_save);
    is_failing_outsider || view.member(id).is_some_and(Member::has_failed_to_save)
}

/// Succeeds unless meeting a node would merge two clusters, or make a primary delete its keys.
fn require_same_cluster(
    view: &ClusterView,
    guide: &Server,
    node: &Server,
    nodes: &[Server],
) -> Result<(), Stop> {
    // A guide that is alone joins the cluster of the first node that has one.
    let cluster = nodes.iter().find(|it| guide.rows.len() == 1 && it.rows.len() > 1).unwrap_or(guide);

    // Nodes that have forgotten each other are still one cluster if each part has the slots that the other one lacks.
    let own_slots = SlotSet::union_of(node.rows.iter().map(|row| &row.slots));
    let other_slots = SlotSet::union_of(cluster.rows.iter().map(|row| &row.slots));
    let is_missing_part = view.member(node.id).is_some()
        && !own_slots.is_empty()
        && !other_slots.is_empty()
        && own_slots.is_disjoint(&other_slots);
    if !is_missing_part && node.rows.len() > 1 && node.rows.iter().all(|row| cluster.row_of(row.id).is_none())
    {
        return Err(Stop::Refuse(format!(
            "{node} belongs to another cluster than {cluster}. Meeting it would merge the two."
        )));
    }

    if guide.row_of(node.id).is_some() {
        return Ok(());
    }

    let Some(own) = node.row_of(node.id) else { return Ok(()) };
    let claims = guide.rows.iter().chain(nodes.iter().filter_map(|other| other.row_of(other.id)));
    match claims.filter(|row| row.id != node.id).find(|row| !row.slots.is_disjoint(&own.slots)) {
        Some(rival) => Err(Stop::Refuse(format!(
            "{node} and the node {} both claim the slots {}. One of them would delete its keys.",
            rival.id,
            rival.slots.intersection(&own.slots).abbreviate()
        ))),
        None => Ok(()),
    }
}
