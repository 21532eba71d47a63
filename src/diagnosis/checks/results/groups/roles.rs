//! Assigns the roles in the steps for a group of nodes that failed together. The roles are derived from the findings of the group, which
//! have already analysed each shard.

use crate::checks::data_loss::{is_started_later, with_rivals, with_unsaved_nodes};
use crate::checks::prelude::*;
use crate::checks::{NODE_FAILED, SLOTS_UNCOVERED};
use rce_cluster::model::finding::Roles;
use rce_cluster::shard::{Presence, Votes, find_winner, is_claimant};

/// The roles that the template names, or that its procedures read.
const ROLES: [&str; 20] = [
    role::REFUSING,
    role::RELAXED,
    "READY",
    role::KEEPER,
    role::WAITING,
    role::POSTPONED,
    role::CHOSEN,
    role::STARTING,
    "EMPTY",
    role::OWNER,
    "UNRESPONSIVE",
    "ISOLATED",
    role::ENDANGERED,
    role::DEMOTED,
    role::WINNER,
    role::JOINING,
    role::ABANDONED,
    "STRANDED",
    role::GONE,
    role::LOST_KEYS,
];

/// Collects the nodes of each role from the findings of a group.
struct GroupRoles(BTreeMap<&'static str, Vec<NodeId>>);

impl GroupRoles {
    fn add(&mut self, role: &'static str, ids: &[NodeId]) {
        let known = self.0.entry(role).or_default();
        // The findings of all uncovered shards name the same nodes for a change of a setting, so a repeated list is added only once.
        if !known.ends_with(ids) {
            known.extend(ids);
        }
    }

    fn get(&self, role: &str) -> &[NodeId] {
        self.0.get(role).map_or(&[], Vec::as_slice)
    }

    /// Copies roles from a finding. Each pair has the role in the group, and then the role in the finding.
    fn copy(&mut self, finding: &Finding, pairs: &[(&'static str, &str)]) {
        for (role, source) in pairs {
            self.add(role, finding.nodes_with_role(source));
        }
    }

    fn add_uncovered_shard(&mut self, view: &ClusterView, finding: &Finding) {
        let roles: &[_] = match finding.situation {
            situation::REPLICA_HAS_THE_KEYS | situation::REPLICA_HAS_OLD_KEYS => &[("READY", role::REPLICA)],
            situation::SILENT_REPLICA_MAY_HAVE_THE_KEYS => &[
                (role::KEEPER, role::SILENT),
                (role::WAITING, role::OWNER),
                (role::CHOSEN, role::REPLICA),
                (role::POSTPONED, role::POSTPONED),
            ],
            situation::OWNER_HAS_THE_KEYS => &[(role::STARTING, role::OWNER)],
            situation::ONLY_A_BACKUP_HAS_THE_KEYS => &[(role::STARTING, role::OWNER), ("EMPTY", role::OWNER)],
            situation::OWNER_IS_CUT_OFF => &[("ISOLATED", role::OWNER)],
            _ => &[],
        };

        // A promotion needs a quorum, which returns only when the split brain has ended. So this shard is left to the steps of a later
        // poll.
        let needs_votes = roles.iter().any(|(_, source)| *source == role::REPLICA);
        if needs_votes && !view.coverage.conflicting.is_empty() && !Votes::from_working(view).has_quorum() {
            return;
        }

        self.copy(
            finding,
            &[
                (role::OWNER, role::OWNER),
                (role::RELAXED, role::RELAXED),
                (role::UNELECTABLE, role::UNELECTABLE),
            ],
        );
        self.copy(finding, roles);

        // If no replica can take over, no failover ends this outage. The steps then let the other shards serve without full coverage.
        let mut replicas = finding.nodes_with_role(role::OWNER).iter().flat_map(|id| view.followers(*id));
        let has_candidate = replicas.any(|replica| {
            view.find_presence(replica) == Presence::Connected && replica.count_shard_keys() != Some(0)
        });
        if !has_candidate {
            self.copy(finding, &[(role::REFUSING, role::REFUSING), (role::RELAXED, role::REFUSING)]);
        }
    }

    /// Adds the roles for primaries that lose slots when the nodes are reconnected, even if the split brain is not confirmed yet.
    fn add_losers(&mut self, view: &ClusterView, nodes: &[&Member]) {
        for loser in view.owners().filter(|owner| is_claimant(view, owner)) {
            let Some(winner) = find_winner(view, loser) else { continue };
            if nodes.iter().any(|node| [loser.id, winner.id].contains(&node.id)) {
                self.add(role::ENDANGERED, &[loser.id]);
                self.add(role::WINNER, &[winner.id]);
                let is_demoted = loser.slots.difference(&view.coverage.conflicting).is_empty();
                if is_demoted {
                    self.add(role::DEMOTED, &[loser.id]);
                }
            }
        }
    }

    /// Gives a node of the group the roles for how it is brought back, and for whether the last resort removes it.
    fn add_node(&mut self, context: &Context<'_>, node: &Member) {
        let has_role = |role| self.get(role).contains(&node.id);
        if has_role(role::KEEPER) || has_role(role::STARTING) || has_role(role::POSTPONED) {
            return;
        }

        let is_primary_starting = node.primary.is_some_and(|id| self.get(role::STARTING).contains(&id));
        if is_primary_starting && is_started_later(context, node) {
            return;
        }

        let is_owner = node.owns_slots() && !has_role(role::DEMOTED);
        let can_wait = !self.get(role::OWNER).is_empty() && !has_role(role::DEMOTED);
        let role = match context.view.find_presence(node) {
            Presence::Silent if is_owner => "UNRESPONSIVE",
            // A stopped owner that no finding covers yet is not started, because it may come back empty.
            Presence::Stopped if is_owner && !has_role(role::OWNER) => return,
            _ => role::JOINING,
        };
        self.add(role, &[node.id]);

        // While slots are uncovered, the last resort only gets them served again, so it removes no node except a demoted primary.
        if !is_owner && !can_wait {
            self.add(role::GONE, &[node.id]);
            if node.is_up() {
                self.add("STRANDED", &[node.id]);
            }
        }
    }

    /// Returns a finding that has only these roles, for the functions that add further roles to a finding.
    fn to_finding(&self, view: &ClusterView) -> Finding {
        let mut finding = Finding::default();
        for (role, ids) in &self.0 {
            let indices = BTreeSet::from_iter(ids.iter().filter_map(|id| view.index_of(*id)));
            finding = finding.with_nodes(role, indices.into_iter().map(|index| &view.members[index]));
        }
        finding
    }
}

/// Assigns the roles in the steps for the group of `nodes`. `apart` has the codes of the checks whose own steps repair the remaining shards
/// of the group.
pub(super) fn assign_roles(
    context: &Context<'_>,
    nodes: &[&Member],
    findings: &[(&Check, &Finding)],
    apart: impl Iterator<Item = &'static str>,
) -> Roles {
    let view = context.view;
    let mut roles = GroupRoles(ROLES.into_iter().map(|role| (role, Vec::new())).collect());
    for (check, finding) in findings {
        if check.is(&SLOTS_UNCOVERED) {
            roles.add_uncovered_shard(view, finding);
        } else if check.steps.ends_split_brain {
            roles.copy(
                finding,
                &[
                    (role::ENDANGERED, role::ENDANGERED),
                    (role::WINNER, role::WINNER),
                    (role::LOST_KEYS, role::LOST_KEYS),
                ],
            );
        } else if check.is(&NODE_FAILED) {
            roles.copy(finding, &[(role::ABANDONED, role::ABANDONED)]);
        }
    }

    roles.add_losers(view, nodes);
    for node in nodes {
        roles.add_node(context, node);
    }

    let finding = with_unsaved_nodes(context, roles.to_finding(view));
    let owners = finding.nodes_with_role(role::OWNER).iter().filter_map(|id| view.member(*id)).collect_vec();
    let finding = with_rivals(context, finding, &owners);
    let endangered = list_endangered(view, &finding);
    let checks = apart.map(str::to_owned).ordered().dedup().collect_vec();
    let roles = finding.roles;
    let roles =
        if checks.is_empty() { roles.with_nodes("APART", []) } else { roles.with_words("APART", checks) };
    roles.with_nodes(role::ENDANGERED, endangered)
}

/// Lists the nodes whose keys must be saved first, because holding back full syncs does not protect them. All are saved before the first
/// step that reconnects a node, because that step can reconnect all of them.
fn list_endangered<'a>(view: &'a ClusterView, finding: &Finding) -> Vec<&'a Member> {
    let has_role = |node: &Member, role| finding.nodes_with_role(role).contains(&node.id);
    let mut nodes = Vec::new();
    for node in &view.members {
        let is_unprotected = has_role(node, role::MISSED_DELETION) || (node.is_up() && node.owns_slots());
        let needs_copy = has_role(node, role::UNSAVED) && is_unprotected;
        if has_role(node, role::ENDANGERED) || (has_role(node, role::JOINING) && needs_copy) {
            nodes.push(node);
        }
    }
    nodes
}
