//! The rules that insert precautions before a step. Each rule belongs to one effect of a step, and holds in every list.
//! The steps that send the person to another finding first are in the module `warnings`.

use std::collections::BTreeSet;

use super::StepList;
use crate::advice::placeholders::{ends_word, fill_in_text, find_nodes};
use crate::advice::procedures::{
    ALLOW_SYNCS, FIND_MISSING_PODS, OUTSIDER, REPAIR_DISK, SAVE_A_COPY, SWAPPED, WAIT_BEFORE_REBALANCE,
};
use crate::advice::step::{ActionEffect, MarkedStep, Step};
use crate::advice::templates::{Endangered, StepTemplate};
use crate::checks::{DISPLACED, DISPLACING};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{Roles, role};
use rce_cluster::shard::{Presence, find_root};

/// The role of the nodes that a step on a host brings back or may start.
const RETURNING: &str = "RETURNING";

/// The reason for saving a node with the role [`role::UNSAVED`].
const MAY_HAVE_LAST_COPY: &str = "Some keys may exist only there, and a later step can delete them.";

/// The step that stands in place of the start of a node with the role [`role::NOT_STARTED`].
const DO_NOT_START: &str = "Do not start NOT_STARTED, because other nodes could then delete newer keys. Read the alerts again after the \
                            other steps. If they do not name a repair for it, keep its files, and ask a person who knows the cluster.";

/// The reason for ending a hold that protects no node.
const NEEDS_FULL_SYNC: &str = "A new replica gets no keys during the hold.";

impl<'a> StepList<'a> {
    /// Adds all steps that must precede a step. It can delete the keys of the `endangered` nodes.
    pub(super) fn add_precautions(
        &mut self,
        step: &StepTemplate<'_>,
        roles: &Roles,
        endangered: &[&'a Member],
    ) {
        for text in self.warnings.take_due(step, roles, &self.progress, self.view) {
            self.steps.push(MarkedStep::new(Step { text, commands: Vec::new() }, self.operation));
        }
        if step.moves_slots {
            self.call(WAIT_BEFORE_REBALANCE, &[], roles, "");
        }
        self.save_first(step, endangered);
        self.repair_disks_first(step, roles);
        self.end_idle_holds_first(step, roles);
        self.find_missing_pods_first(step, roles);
    }

    /// Takes the nodes that must stay stopped out of a step that starts nodes, and adds a step that names them. Returns the remaining roles;
    /// `None` if the step has no such node.
    pub(super) fn withhold_starts(&mut self, step: &StepTemplate<'_>, roles: &Roles) -> Option<Roles> {
        let withheld = self.finding.nodes_with_role(role::NOT_STARTED);
        if step.action != Some("start") || withheld.is_empty() {
            return None;
        }
        let mut nodes = self.find_acted_nodes(step, roles);
        nodes.retain(|node| withheld.contains(&node.id));
        if nodes.is_empty() {
            return None;
        }

        let text =
            fill_in_text(DO_NOT_START, &Roles::default().with_nodes(role::NOT_STARTED, nodes), self.view);
        self.steps.push(MarkedStep::new(Step { text, commands: Vec::new() }, self.operation));

        Some(roles.clone().without_nodes(withheld))
    }

    /// Lists the nodes whose keys a step can delete. These include the running replicas of each node that it brings back, unless one of them
    /// has replaced that node. They also include a primary that such a node displaces.
    pub(super) fn find_endangered(&self, template: &StepTemplate<'_>, roles: &Roles) -> Vec<&'a Member> {
        let mut nodes = self.find_marked_nodes(template, roles);
        // With a working disk, a replica without a link gets its full sync. A save that needs the disk must wait for this step.
        if template.action == Some("repair_disk") && !self.is_saving {
            let repaired = self.find_acted_nodes(template, roles);
            nodes.extend(repaired.into_iter().filter(|node| node.link().is_some_and(|link| !link.up)));
        }
        if template.action.map(ActionEffect::from_name) == Some(ActionEffect::BringsBack) {
            let mut known = BTreeSet::from_iter(nodes.iter().map(|node| node.id));
            let is_promoted = |replica: &Member| self.progress.promoted.contains(&replica.id);
            let mut returning = self.find_acted_nodes(template, roles);
            returning.retain(|node| !self.view.followers(node.id).any(is_promoted));
            let replicas = returning.iter().flat_map(|node| self.view.followers(node.id));
            let displacing = self.finding.nodes_with_role(DISPLACING);
            let winners = returning.iter().filter(|node| displacing.contains(&node.id));
            let others = replicas.chain(winners.filter_map(|node| self.view.primary_of(node)));
            nodes.extend(others.filter(|node| node.is_up() && known.insert(node.id)));
        }
        nodes
    }

    /// Lists the nodes that the marks and commands of a step endanger. A step that reconnects nodes endangers the shard of the finding,
    /// because a reconnected node may get a full sync.
    fn find_marked_nodes(&self, template: &StepTemplate<'_>, roles: &Roles) -> Vec<&'a Member> {
        let view = self.view;
        let shards = match template.endangers {
            Endangered::Nothing if !template.reconnects_nodes => return Vec::new(),
            Endangered::Nodes(role) => return find_nodes(role, roles, view),
            Endangered::ShardsOf(role) => {
                find_nodes(role, roles, view).iter().map(|node| &*node.shard).collect()
            }
            Endangered::Nothing | Endangered::OwnShard => Vec::from_iter(self.finding.subject.shard_in(view)),
        };

        // The replica of a replica can have another shard name, but it copies the same primary.
        let is_in_shard = |node: &Member| shards.contains(&&*node.shard);
        view.members
            .iter()
            .filter(|node| is_in_shard(node) || find_root(view, node).is_some_and(is_in_shard))
            .collect()
    }

    /// Adds the steps that save those of the endangered nodes whose keys may exist nowhere else.
    pub(super) fn save_first(&mut self, template: &StepTemplate<'_>, endangered: &[&'a Member]) {
        let unsaved = self.finding.nodes_with_role(role::UNSAVED);
        let is_named = matches!(template.endangers, Endangered::Nodes(_));
        let mut nodes = endangered.to_vec();
        // Decides which nodes that do not reply need a save, if the step is for a whole shard. A slot owner needs one only if it has missed
        // a deletion, or if the step starts it: it can then overwrite a file that it has not loaded. Other nodes need one unless the step
        // only reconnects nodes.
        let behind = self.finding.nodes_with_role(role::MISSED_DELETION);
        nodes.retain(|node| {
            if is_named || node.is_up() {
                return true;
            }
            if node.owns_slots() {
                return behind.contains(&node.id) || template.action == Some("start");
            }
            !template.reconnects_nodes
        });

        nodes.retain(|node| unsaved.contains(&node.id) && !self.progress.saved.contains(&node.id));
        nodes.retain(|node| !self.progress.returned.contains(&node.id));
        nodes.retain(|node| !self.keeps_keys_on_return(template, node));
        if nodes.is_empty() {
            return;
        }

        let roles = Roles::default().with_nodes(role::UNSAVED, nodes);
        self.call(SAVE_A_COPY, &[role::UNSAVED], &roles, MAY_HAVE_LAST_COPY);
    }

    /// Whether a step brings `node` back without a risk to its keys, because its primary holds back full syncs or stays down. A hold is not
    /// enough for a stopped node, which can replicate another primary, or delete keys when it loads its files.
    fn keeps_keys_on_return(&self, template: &StepTemplate<'_>, node: &'a Member) -> bool {
        if template.action.map(ActionEffect::from_name) != Some(ActionEffect::BringsBack) {
            return false;
        }
        if [role::MISSED_DELETION, DISPLACED]
            .iter()
            .any(|role| self.finding.nodes_with_role(role).contains(&node.id))
        {
            return false;
        }

        let primaries = self.progress.find_next_primaries(node, self.view);
        if primaries.is_empty() {
            return false;
        }

        primaries.iter().all(|primary| {
            let stays_down = matches!(template.endangers, Endangered::Nodes(_))
                && !node.owns_slots()
                && !self.progress.is_running(primary, self.view)
                && self.view.find_presence(primary) == Presence::Stopped;
            // A replica also copies another server that has the address of its primary.
            let has_no_other_source = primary.has_its_address() || self.progress.has_outside_hold;
            let is_held = self.progress.holding.contains(&primary.id) && !self.view.is_stopped(node);
            is_held || (stays_down && has_no_other_source)
        })
    }

    /// Repairs the failing disks before a step that needs them. If the topology changes or a node returns, each running server writes its
    /// `nodes.conf`, and exits if it cannot.
    pub(super) fn repair_disks_first(&mut self, step: &StepTemplate<'_>, roles: &Roles) {
        let view = self.view;
        let effect = step.action.map(ActionEffect::from_name);
        let mut changed = step.writing.map(|role| find_nodes(role, roles, view)).unwrap_or_default();
        let mut outsiders = Vec::new();
        if matches!(effect, Some(ActionEffect::BringsBack | ActionEffect::MayStart)) {
            changed.extend(self.find_acted_nodes(step, roles));
        }
        if step.changes_topology {
            changed.extend(view.members.iter().filter(|node| node.has_failed_to_save()));
            outsiders = self.list_failing_outsiders(step, roles);
        }
        if changed.is_empty() && outsiders.is_empty() {
            return;
        }

        let replicas = step.swapped.map(|role| find_nodes(role, roles, view)).unwrap_or_default();
        let primaries = replicas.iter().filter_map(|replica| view.primary_of(replica));
        let roles = Roles::default()
            .with_nodes(RETURNING, changed)
            .with_servers(OUTSIDER, outsiders)
            .with_nodes(SWAPPED, replicas.iter().copied().chain(primaries));
        self.call(REPAIR_DISK, &[RETURNING, OUTSIDER], &roles, "");
    }

    /// Lists the servers outside the cluster that the commands of a step name, and whose last save has failed.
    fn list_failing_outsiders(&self, step: &StepTemplate<'_>, roles: &Roles) -> Vec<Target> {
        let words = step.commands.iter().flat_map(|line| line.split(ends_word));
        let named = words.filter_map(|word| word.split_once('_')).flat_map(|(role, _)| roles.servers(role));
        let named = Vec::from_iter(named);

        let failing = self.view.non_members.iter().filter(|node| node.has_failed_to_save);
        failing.filter(|node| named.contains(&&node.target)).map(|node| node.target.clone()).collect()
    }

    /// Ends the hold of a primary that gets a new replica, if that hold protects no node.
    fn end_idle_holds_first(&mut self, step: &StepTemplate<'_>, roles: &Roles) {
        let Some(role) = step.copied else { return };
        let idle = self.finding.nodes_with_role(role::IDLE);
        let mut primaries = find_nodes(role, roles, self.view);
        primaries
            .retain(|primary| idle.contains(&primary.id) && !self.progress.released.contains(&primary.id));

        let roles = Roles::default().with_nodes(role::IDLE, primaries);
        self.call(ALLOW_SYNCS, &[role::IDLE], &roles, NEEDS_FULL_SYNC);
    }

    fn find_missing_pods_first(&mut self, step: &StepTemplate<'_>, roles: &Roles) {
        if self.view.has_pods() && step.action.map(ActionEffect::from_name) == Some(ActionEffect::BringsBack)
        {
            let returning = Roles::default().with_nodes(RETURNING, self.find_acted_nodes(step, roles));
            self.call(FIND_MISSING_PODS, &[RETURNING], &returning, "");
        }
    }
}
