//! The steps that send the person to another finding first, because the next step would fail or do harm while that finding is open.

use super::procedures::Progress;
use super::templates::StepTemplate;
use super::{placeholders, starts};
use crate::checks::{Check, SLOTS_UNCOVERED};
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::finding::{Finding, Roles, role};
use rce_cluster::shard::would_take_unassigned_slots;

/// The warning before a step that reconnects nodes while any shard has a split brain that this list does not handle.
const SAVE_LOSER_FIRST: &str = "Follow [split_brain](split_brain.md) before the next step. When the nodes reach each other \
                                again, the losing primary deletes its writes.";

/// The warning before the first step that needs a quorum, while there is none.
const QUORUM_FIRST: &str = "Follow [quorum_lost](quorum_lost.md) before the next step, which fails while too few primaries reach \
                            each other.";

/// The warning before the first step that needs all slots to have an owner. The reason is appended.
const SLOTS_FIRST: &str =
    "Follow [slots_uncovered](slots_uncovered.md) for the unassigned slots before the next step.";

/// The same warning after a step that brings a node back. The slots get their steps only when a poll shows that node.
const SLOTS_AFTER_RETURN: &str = "Read the alerts again when the nodes are back, and follow [slots_uncovered](slots_uncovered.md) for the \
                                  unassigned slots before the next step.";

/// The warnings that a list of steps may still need. A list has each warning at most once.
pub(super) struct Warnings {
    /// Whether the split brain warning is still needed: there is a losing primary that this list does not save.
    for_split_brain: bool,
    /// Whether the quorum warning may still be needed, because this list does not restore the quorum itself.
    for_quorum: bool,
    /// Whether the warning about unassigned slots may still be needed, because this list does not assign them.
    for_slots: bool,
    /// Whether the list has a step of its own for unassigned slots, before it saves a replica or restores keys.
    has_step_for_slots: bool,
}

impl Warnings {
    pub(super) fn new(check: &Check, finding: &Finding, view: &ClusterView) -> Self {
        Self {
            for_split_brain: !check.steps.ends_split_brain && has_unsaved_loser(finding, view),
            for_quorum: !check.steps.restores_votes && view.facts.has_gossip && !view.is_pasted,
            for_slots: leaves_unassigned_slots(check, finding, view),
            has_step_for_slots: check.steps.ends_split_brain,
        }
    }

    /// Enables the warning about unassigned slots again. This is for a restore that is appended to a list which has ended early, before any
    /// step could assign the slots.
    pub(super) fn expect_unassigned_slots(&mut self, view: &ClusterView) {
        self.for_slots = !view.coverage.unassigned.is_empty() && !view.is_pasted;
    }

    /// Returns the texts of the warnings that must precede a step, and never returns them again.
    pub(super) fn take_due(
        &mut self,
        step: &StepTemplate<'_>,
        roles: &Roles,
        progress: &Progress,
        view: &ClusterView,
    ) -> Vec<String> {
        let mut texts = Vec::new();
        if self.for_slots
            && let Some(reason) = self.find_reason_to_assign_slots(step, roles, view)
        {
            let has_no_steps_yet = step.saves_replica && !progress.returned.is_empty();
            texts.push(format!(
                "{} {reason}",
                if has_no_steps_yet { SLOTS_AFTER_RETURN } else { SLOTS_FIRST }
            ));
            self.for_slots = false;
        }

        if self.for_split_brain && step.reconnects_nodes {
            texts.push(SAVE_LOSER_FIRST.to_owned());
            self.for_split_brain = false;
        }

        if self.for_quorum && step.needs_quorum && !progress.has_quorum(view) {
            texts.push(QUORUM_FIRST.to_owned());
            self.for_quorum = false;
        }
        texts
    }

    /// Why unassigned slots must get an owner before a step; `None` if they can wait.
    fn find_reason_to_assign_slots(
        &self,
        step: &StepTemplate<'_>,
        roles: &Roles,
        view: &ClusterView,
    ) -> Option<&'static str> {
        if can_return_former_owner(step, roles, view) {
            return Some("A former primary would take these slots when it returns, and serve its old keys.");
        }
        if self.has_step_for_slots {
            return None;
        }

        if step.saves_replica {
            return Some("A replica gives out no keys in slots without an owner.");
        }
        if step.sends == Some("RESTORE") {
            return Some("A restore fails for keys whose slot has no owner.");
        }
        None
    }
}

/// Whether some slots have two primaries, and the steps for `finding` save neither of them.
fn has_unsaved_loser(finding: &Finding, view: &ClusterView) -> bool {
    let saved = finding.nodes_with_role(role::ENDANGERED).iter().filter_map(|id| view.member(*id));
    !saved.fold(view.coverage.conflicting.clone(), |left, node| left.difference(&node.slots)).is_empty()
}

/// Whether slots are unassigned, and a finding is not the one whose steps assign them.
fn leaves_unassigned_slots(check: &Check, finding: &Finding, view: &ClusterView) -> bool {
    let assigns_them = check.is(&SLOTS_UNCOVERED) && finding.subject.nodes.is_empty();
    !view.coverage.unassigned.is_empty() && !view.is_pasted && !assigns_them
}

/// Whether a step can bring back a primary that would take unassigned slots. A repair of the network can reconnect any node that runs.
fn can_return_former_owner(template: &StepTemplate<'_>, roles: &Roles, view: &ClusterView) -> bool {
    let mut nodes = Vec::new();
    if template.action.is_some_and(|name| starts::is_start(name) || template.reconnects_nodes) {
        nodes = placeholders::find_named_nodes(template.text, roles, view);
    }
    if template.reconnects_nodes {
        nodes.extend(view.primaries().filter(|node| !view.is_stopped(node)));
    }

    nodes.iter().any(|node| would_take_unassigned_slots(view, node))
}
