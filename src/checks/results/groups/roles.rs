//! The roles in the steps for nodes that are away together. The findings of the group have judged each shard already.

use crate::checks::data_loss::{is_started_later, with_unsaved_nodes};
use crate::checks::prelude::*;
use crate::checks::{NODE_FAILED, SLOTS_UNCOVERED};
use crate::model::finding::{LOST_KEYS, MISSED_DELETION, Placeholder, UNELECTABLE, UNSAVED};
use crate::shard::{Presence, Votes, find_winner, is_claimant};

/// The roles that the template names, or that its procedures read.
const ROLES: [&str; 19] = [
    "REFUSING",
    "RELAXED",
    "READY",
    "KEEPER",
    "WAITING",
    "CHOSEN",
    "STARTING",
    "EMPTY",
    "OWNER",
    "UNRESPONSIVE",
    "ISOLATED",
    "ENDANGERED",
    "DEMOTED",
    "WINNER",
    "JOINING",
    "ABANDONED",
    "STRANDED",
    "GONE",
    LOST_KEYS,
];

/// The nodes of each role.
struct Roles(BTreeMap<&'static str, Vec<NodeId>>);

impl Roles {
    fn add(&mut self, role: &'static str, ids: &[NodeId]) {
        let known = self.0.entry(role).or_default();
        // Each uncovered shard names the same nodes for a setting.
        if !known.ends_with(ids) {
            known.extend(ids);
        }
    }

    fn get(&self, role: &str) -> &[NodeId] {
        self.0.get(role).map_or(&[], Vec::as_slice)
    }

    /// Gives the nodes that have the second role of a pair in a finding the first role.
    fn copy(&mut self, finding: &Finding, pairs: &[(&'static str, &str)]) {
        pairs.iter().for_each(|(role, source)| self.add(role, finding.nodes_with_role(source)));
    }

    fn add_uncovered_shard(&mut self, view: &ClusterView, finding: &Finding) {
        let roles: &[_] = match finding.situation {
            "replica_has_the_keys" | "replica_has_old_keys" => &[("READY", "REPLICA")],
            "silent_replica_may_have_the_keys" => {
                &[("KEEPER", "SILENT"), ("WAITING", "OWNER"), ("CHOSEN", "REPLICA")]
            }
            "owner_has_the_keys" => &[("STARTING", "OWNER")],
            "only_a_backup_has_the_keys" => &[("STARTING", "OWNER"), ("EMPTY", "OWNER")],
            "owner_is_cut_off" => &[("ISOLATED", "OWNER")],
            _ => &[],
        };
        // The votes for a promotion return only when the split brain has ended. The next list then judges this shard.
        let needs_votes = roles.iter().any(|(_, source)| *source == "REPLICA");
        if needs_votes && !view.coverage.conflicting.is_empty() && !Votes::from_working(view).has_quorum() {
            return;
        }
        self.copy(finding, &[("OWNER", "OWNER"), ("RELAXED", "RELAXED"), (UNELECTABLE, UNELECTABLE)]);
        self.copy(finding, roles);
        // No failover ends this outage, so the other shards must not wait for it.
        let mut replicas = finding.nodes_with_role("OWNER").iter().flat_map(|id| view.followers(*id));
        if !replicas.any(|replica| {
            view.find_presence(replica) == Presence::Connected && replica.count_shard_keys() != Some(0)
        }) {
            self.copy(finding, &[("REFUSING", "REFUSING"), ("RELAXED", "REFUSING")]);
        }
    }

    /// Adds the primaries that lose slots when the nodes are reconnected, also before further polls have confirmed that.
    fn add_losers(&mut self, view: &ClusterView, nodes: &[&Member]) {
        for loser in view.owners().filter(|owner| is_claimant(view, owner)) {
            let Some(winner) = find_winner(view, loser) else { continue };
            if nodes.iter().any(|node| [loser.id, winner.id].contains(&node.id)) {
                self.add("ENDANGERED", &[loser.id]);
                self.add("WINNER", &[winner.id]);
                let is_demoted = loser.slots.difference(&view.coverage.conflicting).is_empty();
                self.add("DEMOTED", is_demoted.then_some(loser.id).as_slice());
            }
        }
    }

    /// Adds how a node comes back, and what the last resort does to it.
    fn add_node(&mut self, context: &Context<'_>, node: &Member) {
        let (view, id) = (context.view, [node.id]);
        let has_role = |role| self.get(role).contains(&node.id);
        let is_owner = node.owns_slots() && !has_role("DEMOTED");
        let can_wait = !self.get("OWNER").is_empty() && !has_role("DEMOTED");
        let role = match view.find_presence(node) {
            _ if has_role("KEEPER") || has_role("STARTING") => return,
            _ if node.primary.is_some_and(|id| self.get("STARTING").contains(&id))
                && is_started_later(context, node) =>
            {
                return;
            }
            Presence::Silent if is_owner => "UNRESPONSIVE",
            // It may come back empty, and no finding has judged its shard yet.
            Presence::Stopped if is_owner && !has_role("OWNER") => return,
            _ => "JOINING",
        };
        self.add(role, &id);
        // While slots are uncovered, the last resort only serves them.
        if !is_owner && !can_wait {
            self.add("GONE", &id);
            self.add("STRANDED", if node.is_up() { &id } else { &[] });
        }
    }

    fn to_finding(&self, view: &ClusterView) -> Finding {
        let roles = self.0.iter().map(|(role, ids)| {
            let indices = BTreeSet::from_iter(ids.iter().filter_map(|id| view.index_of(*id)));
            (*role, Placeholder::Nodes(indices.into_iter().map(|index| view.members[index].id).collect()))
        });
        Finding { placeholders: roles.collect(), ..Finding::default() }
    }
}

/// Returns the roles for these nodes. `apart` are the checks whose steps repair the other shards of the group.
pub(super) fn assign_roles(
    context: &Context<'_>,
    nodes: &[&Member],
    findings: &[(&Check, &Finding)],
    apart: impl Iterator<Item = &'static str>,
) -> Finding {
    let view = context.view;
    let mut roles = Roles(ROLES.into_iter().map(|role| (role, Vec::new())).collect());
    for (check, finding) in findings {
        if check.is(&SLOTS_UNCOVERED) {
            roles.add_uncovered_shard(view, finding);
        } else if check.ends_split_brain {
            roles
                .copy(finding, &[("ENDANGERED", "ENDANGERED"), ("WINNER", "WINNER"), (LOST_KEYS, LOST_KEYS)]);
        } else if check.is(&NODE_FAILED) {
            roles.copy(finding, &[("ABANDONED", "ABANDONED")]);
        }
    }
    roles.add_losers(view, nodes);
    nodes.iter().for_each(|node| roles.add_node(context, node));
    let finding = with_unsaved_nodes(context, roles.to_finding(view));
    let endangered = list_endangered(view, &finding);
    match apart.map(str::to_owned).sorted().dedup().collect_vec() {
        checks if checks.is_empty() => finding.with_nodes("APART", []),
        checks => finding.with_words("APART", checks),
    }
    .with_nodes("ENDANGERED", endangered)
}

/// The nodes whose keys no hold protects. The first step that reconnects a node can reconnect all, so all are saved before it.
fn list_endangered<'a>(view: &'a ClusterView, finding: &Finding) -> Vec<&'a Member> {
    let has_role = |node: &Member, role| finding.nodes_with_role(role).contains(&node.id);
    let mut nodes = Vec::new();
    for node in &view.members {
        let is_unprotected = has_role(node, MISSED_DELETION) || (node.is_up() && node.owns_slots());
        let needs_copy = has_role(node, UNSAVED) && is_unprotected;
        nodes.extend(
            (has_role(node, "ENDANGERED") || (has_role(node, "JOINING") && needs_copy)).then_some(node),
        );
    }
    nodes
}
