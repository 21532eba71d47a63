//! The table of procedures: dangerous operations that several runbooks need. Their steps are in `procedures.steps.md`.
//! A row decides which nodes get which role in these steps.
//!
//! A step calls a procedure if it begins with a link to it: `[Promote](procedures.md#promote-a-replica) REPLICA. Reason.` The
//! placeholders and the code in the rest of that sentence are the arguments. Nothing is done if the first role has no node.

mod copies;
mod departures;
mod pods;
mod promotions;
mod returns;
mod rivals;
mod settings;
mod slots;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use super::effects::{EffectKind, StepEffect};
use super::placeholders;
use super::templates::{self, StepTemplate};
pub(super) use copies::describe_stakes;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{Finding, Roles, role};
use rce_cluster::shard::{Presence, Votes, find_heir, find_possible_owner, find_winner};
pub(super) use rivals::describe_ages;

/// The page of the procedures in Markdown: the text for people, followed by the templates of the steps.
pub const PROCEDURES_PAGE: &str =
    concat!(include_str!("../../../docs/runbooks/procedures.md"), "\n", include_str!("procedures.steps.md"));

/// The names of the procedures that the code refers to: it inserts them itself, or records their effect for later steps.
pub(super) const SAVE_A_COPY: &str = "save-a-copy";
const HOLD_BACK_SYNCS: &str = "hold-back-full-syncs";
pub(super) const ALLOW_SYNCS: &str = "allow-full-syncs";
pub(super) const CHANGE_SETTING: &str = "change-a-setting";
pub(super) const REPAIR_DISK: &str = "repair-a-disk";
pub(super) const REPLACE: &str = "replace-a-node";
pub(super) const FIND_MISSING_PODS: &str = "find-missing-pods";
pub(super) const WAIT_BEFORE_REBALANCE: &str = "wait-before-a-rebalance";
pub(super) const CHOOSE_COPY: &str = "choose-the-newer-copy";
const PROMOTE: &str = "promote-a-replica";
const TAKE_OVER: &str = "promote-without-an-election";
const GIVE_UP: &str = "give-up-a-shard";
pub(super) const RESTORE_KEYS: &str = "restore-keys";

/// The role of servers outside the cluster whose last save has failed.
pub(super) const OUTSIDER: &str = "OUTSIDER";

/// The role of a replica and its primary that change places in a handover.
pub(super) const SWAPPED: &str = "SWAPPED";

pub(super) struct Procedure {
    /// The anchor of the procedure's heading in the page of procedures.
    pub(super) name: &'static str,
    /// Chooses the nodes and words that fill in the steps of the procedure.
    pub(super) assign_roles: fn(&Call<'_>) -> Roles,
}

static PROCEDURES: &[Procedure] = &[
    Procedure { name: "save-to-disk", assign_roles: copies::save_to_disk },
    Procedure { name: SAVE_A_COPY, assign_roles: copies::save_copy },
    Procedure { name: "save-a-silent-node-on-its-host", assign_roles: copies::save_on_host },
    Procedure { name: "ask-about-a-flush", assign_roles: |call| call.name_nodes("FLUSHED") },
    Procedure { name: RESTORE_KEYS, assign_roles: copies::restore },
    Procedure { name: HOLD_BACK_SYNCS, assign_roles: settings::hold_back_syncs },
    Procedure { name: ALLOW_SYNCS, assign_roles: settings::allow_syncs },
    Procedure { name: CHANGE_SETTING, assign_roles: settings::change_setting },
    Procedure { name: REPAIR_DISK, assign_roles: returns::repair_disk },
    Procedure { name: "look-for-a-refused-fork", assign_roles: |call| call.name_nodes(role::FORKING) },
    Procedure { name: "resume-a-primary", assign_roles: promotions::resume_primary },
    Procedure { name: CHOOSE_COPY, assign_roles: rivals::choose_copy },
    Procedure { name: "start-a-primary", assign_roles: returns::start_primary },
    Procedure { name: "bring-back-a-node", assign_roles: returns::bring_back },
    Procedure { name: "let-a-node-rejoin", assign_roles: returns::rejoin },
    Procedure { name: "let-several-nodes-rejoin", assign_roles: returns::rejoin_several },
    Procedure { name: "give-up-a-hold", assign_roles: departures::give_up_hold },
    Procedure { name: REPLACE, assign_roles: departures::replace },
    Procedure { name: FIND_MISSING_PODS, assign_roles: pods::find_missing_pods },
    Procedure { name: "attach-a-new-pod", assign_roles: pods::attach },
    Procedure { name: PROMOTE, assign_roles: promotions::promote },
    Procedure { name: TAKE_OVER, assign_roles: promotions::take_over },
    Procedure { name: "hand-over", assign_roles: promotions::hand_over },
    Procedure { name: "keep-the-last-copy", assign_roles: returns::keep_last_copy },
    Procedure { name: "take-the-keys-back-from-a-replica", assign_roles: promotions::take_keys_back },
    Procedure { name: "wait-for-absent-nodes", assign_roles: slots::wait_for_absent_nodes },
    Procedure { name: WAIT_BEFORE_REBALANCE, assign_roles: slots::wait_before_rebalance },
    Procedure { name: "close-an-open-slot", assign_roles: slots::close_slots },
    Procedure { name: "move-orphaned-keys", assign_roles: slots::move_orphans },
    Procedure { name: GIVE_UP, assign_roles: promotions::give_up_shard },
];

/// The steps of each section of the page, by its anchor.
static STEPS: LazyLock<BTreeMap<String, Vec<StepTemplate<'static>>>> = LazyLock::new(|| {
    let sections = PROCEDURES_PAGE.split("\n## ").filter_map(|section| section.split_once('\n'));
    sections.map(|(heading, text)| (to_anchor(heading), templates::parse_steps(text.lines()))).collect()
});

impl Procedure {
    pub(super) fn find(name: &str) -> Option<&'static Self> {
        PROCEDURES.iter().find(|procedure| procedure.name == name)
    }

    /// Returns what the commands of this procedure do to the nodes in `roles`.
    pub(super) fn find_effect(&self, call: &Call<'_>, roles: &Roles) -> StepEffect {
        let ids = |role| roles.nodes(role).to_vec();
        let (kind, nodes, holders) = match self.name {
            SAVE_A_COPY => (EffectKind::Save, ids(role::RUNNING), Vec::new()),
            HOLD_BACK_SYNCS => (EffectKind::Hold, Vec::new(), ids(role::HOLDING)),
            ALLOW_SYNCS => {
                (EffectKind::Release, ids(role::RESCUED), [role::HOLDING, role::IDLE].map(ids).concat())
            }
            RESTORE_KEYS => (EffectKind::Restore, ids(role::UNDECIDED), Vec::new()),
            CHANGE_SETTING => {
                (EffectKind::Setting, call.nodes(2).iter().map(|node| node.id).collect(), Vec::new())
            }
            _ => return StepEffect::default(),
        };

        let read_word = |position| shlex::split(call.words(position).first()?)?.pop();
        let setting = if kind == EffectKind::Setting { read_word(0).zip(read_word(1)) } else { None };
        StepEffect { kind, nodes, holders, setting, files: Vec::new() }
    }

    pub(super) fn steps(&self) -> &'static [StepTemplate<'static>] {
        STEPS.get(self.name).map_or(&[], Vec::as_slice)
    }
}

/// Returns the anchor that links use for a heading.
pub fn to_anchor(heading: &str) -> String {
    heading.to_lowercase().replace(' ', "-")
}

/// What the earlier steps of a list will have done when the reader reaches the next step. Later steps are chosen for that state.
#[derive(Default)]
pub(super) struct Progress {
    /// The nodes whose keys an earlier step has saved.
    pub(super) saved: BTreeSet<NodeId>,
    /// The nodes whose keys are in a file of `repair save` that no step has offered to restore yet.
    pub(super) files: Vec<NodeId>,
    /// The nodes whose own files were copied, and that no step has offered to restore yet.
    pub(super) copied: Vec<NodeId>,
    /// The primaries that an earlier step has given up, so that other nodes serve their slots.
    given_up: BTreeSet<NodeId>,
    /// The primaries that hold back full syncs.
    pub(super) holding: BTreeSet<NodeId>,
    /// The primaries whose hold has ended.
    pub(super) released: BTreeSet<NodeId>,
    /// Whether a server outside of the cluster holds back full syncs.
    pub(super) has_outside_hold: bool,
    /// The nodes whose disk was repaired.
    pub(super) repaired: BTreeSet<NodeId>,
    /// The servers outside the cluster whose disk was repaired.
    repaired_outsiders: Vec<Target>,
    /// The nodes that were resumed, started or reconnected.
    pub(super) returned: BTreeSet<NodeId>,
    /// The replicas that were promoted.
    pub(super) promoted: BTreeSet<NodeId>,
    /// The nodes that were stopped permanently.
    pub(super) stopped: BTreeSet<NodeId>,
}

impl Progress {
    /// Forgets which nodes were saved and which holds have ended, because a person may not have followed these steps.
    pub(super) fn forget_copies(&mut self) {
        self.saved.clear();
        self.files.clear();
        self.copied.clear();
        self.released.clear();
    }

    /// Records the effect of the procedure `name`, whose steps were filled in with `roles`. `ids` are the nodes of its first argument.
    pub(super) fn record(&mut self, name: &str, ids: &[NodeId], roles: &Roles) {
        match name {
            SAVE_A_COPY => {
                self.saved.extend(ids);
                self.files.extend(roles.nodes(role::RUNNING));
            }
            HOLD_BACK_SYNCS => {
                self.holding.extend(roles.nodes(role::HOLDING));
                self.has_outside_hold |= !roles.servers(role::HOLDING).is_empty();
            }
            ALLOW_SYNCS => {
                self.released.extend(ids);
                for id in roles.nodes(role::RESCUED) {
                    if !self.files.contains(id) {
                        self.files.push(*id);
                    }
                }
            }
            REPAIR_DISK => {
                self.repaired.extend([role::FAILING, role::UNCHECKED].map(|it| roles.nodes(it)).concat());
                self.repaired_outsiders.extend_from_slice(roles.servers(OUTSIDER));
            }
            // The person has chosen the newer copy. A restore of the older one would only bring deleted keys back.
            CHOOSE_COPY => {
                let decided = [role::POSTPONED, role::PREFERRED].map(|it| roles.nodes(it)).concat();
                self.files.retain(|id| !decided.contains(id));
                self.copied.retain(|id| !decided.contains(id));
            }
            PROMOTE | TAKE_OVER => self.promoted.extend(ids),
            GIVE_UP => self.given_up.extend(ids),
            RESTORE_KEYS if !roles.nodes(role::TARGET).is_empty() => {
                self.files.clear();
                self.copied.clear();
            }
            _ => {}
        }
    }

    /// Returns the primaries that a node may replicate when it is back, taking earlier promotions into account.
    pub(super) fn find_next_primaries<'a>(&self, node: &'a Member, view: &'a ClusterView) -> Vec<&'a Member> {
        let followed = std::iter::successors(Some(node), |node| view.primary_of(node));
        let mut candidates = followed.take(view.members.len()).filter(|node| node.owns_slots());
        let Some(owner) = candidates.next().or_else(|| view.owners().find(|owner| owner.shard == node.shard))
        else {
            return guess_next_primaries(node, view);
        };

        let successor = view.followers(owner.id).find(|replica| self.promoted.contains(&replica.id));
        vec![
            successor
                .or_else(|| find_winner(view, owner))
                .or_else(|| find_heir(view, owner))
                .unwrap_or(owner),
        ]
    }

    /// Whether a majority of the voting primaries reaches each other after the earlier steps.
    pub(super) fn has_quorum(&self, view: &ClusterView) -> bool {
        let mut votes = Votes::from_working(view);
        votes.add(view, self.returned.iter().copied());
        votes.add(view, self.promoted.iter().filter_map(|id| view.member(*id)?.primary));
        votes.has_quorum() || view.voting_primaries().next().is_none()
    }

    /// Whether a node runs now, or an earlier step brings it back.
    pub(super) fn is_running(&self, node: &Member, view: &ClusterView) -> bool {
        view.is_running(node) || self.returned.contains(&node.id)
    }
}

/// Returns the primaries that a node may replicate if no owner is known to be in its shard, as on servers without shard ids. These are the
/// replying owners that were promoted, or else all replying owners.
///
/// A shard that may have owned the unassigned slots stays together, unless a promoted replica has replaced its primary.
fn guess_next_primaries<'a>(node: &'a Member, view: &'a ClusterView) -> Vec<&'a Member> {
    let possible_owner = find_possible_owner(view, node);
    if let Some(primary) = possible_owner
        && view.find_presence(primary) == Presence::Connected
    {
        return vec![primary];
    }

    let mut owners = Vec::from_iter(view.owners().filter(|owner| owner.is_up()));

    // A replica leaves its primary only for a node that has taken slots from that primary. Its own node table shows these slots.
    let own_primary = node.own_row().and_then(|row| node.row_of(row.primary?));
    if let Some(primary) = own_primary {
        owners.retain(|owner| !owner.slots.is_disjoint(&primary.slots));
    }

    if possible_owner.is_some() || owners.iter().any(|owner| owner.was_promoted()) {
        let promoted = Vec::from_iter(owners.iter().copied().filter(|owner| owner.was_promoted()));
        owners.retain(|owner| owner.was_promoted() || may_have_forgotten_promotion(owner, node, &promoted));
    }
    owners
}

/// Whether an owner may have replaced `node` before a restart, which erases the signs of a promotion. It then has a higher epoch, and
/// has started later than the owners that still show theirs.
fn may_have_forgotten_promotion(owner: &Member, node: &Member, promoted: &[&Member]) -> bool {
    /// Seconds by which the starts of servers differ when they are started together.
    const TOLERANCE: u64 = 60;

    let read_uptime = |node: &Member| node.snapshot_with_info()?.uptime_seconds();
    let longest = promoted.iter().filter_map(|other| read_uptime(other)).max();
    owner.config_epoch > node.config_epoch
        && read_uptime(owner).zip(longest).is_some_and(|(own, longest)| own + TOLERANCE < longest)
}

pub(super) struct Call<'a> {
    /// The arguments of the call. Each is a placeholder of the caller, such as `REPLICA`, or a literal value between backquotes.
    pub(super) arguments: &'a [&'a str],
    /// The roles of the caller, which is a runbook or another procedure.
    pub(super) caller: &'a Roles,
    /// The finding that the steps are for.
    pub(super) finding: &'a Finding,
    pub(super) view: &'a ClusterView,
    pub(super) progress: &'a Progress,
}

impl<'a> Call<'a> {
    /// Returns the nodes that the argument at `position` stands for; empty if the call has no such argument.
    pub(super) fn nodes(&self, position: usize) -> Vec<&'a Member> {
        let role = self.arguments.get(position);
        role.map(|role| placeholders::find_nodes(role, self.caller, self.view)).unwrap_or_default()
    }

    /// Returns new roles in which the nodes of the first argument have `role`.
    fn name_nodes(&self, role: &'static str) -> Roles {
        Roles::default().with_nodes(role, self.nodes(0))
    }

    /// The nodes of the first argument whose presence is one of those listed.
    fn nodes_that_are(&self, presence: &[Presence]) -> Vec<&'a Member> {
        let mut nodes = self.nodes(0);
        nodes.retain(|node| presence.contains(&self.view.find_presence(node)));
        nodes
    }

    /// Returns the servers outside the cluster that the argument at `position` stands for.
    fn servers(&self, position: usize) -> &'a [Target] {
        self.arguments.get(position).map_or(&[], |role| self.caller.servers(role))
    }

    /// Returns the values of the argument at `position`: the text between its backquotes, or else the values of that placeholder.
    fn words(&self, position: usize) -> Vec<String> {
        let Some(argument) = self.arguments.get(position) else { return Vec::new() };
        match argument.strip_prefix('`').and_then(|code| code.strip_suffix('`')) {
            Some(code) => vec![code.to_owned()],
            None => placeholders::find_values(argument, self.caller, self.view),
        }
    }

    /// Returns the primaries that `node` may replicate when it is back, and that run after the earlier steps.
    fn find_running_primaries(&self, node: &'a Member) -> Vec<&'a Member> {
        let mut primaries = self.progress.find_next_primaries(node, self.view);
        primaries.retain(|it| it.id != node.id && self.progress.is_running(it, self.view));
        primaries
    }

    /// Whether the finding gives a node this role.
    fn has_role(&self, node: &Member, role: &str) -> bool {
        self.finding.nodes_with_role(role).contains(&node.id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::CHECKS;

    #[test]
    fn table_and_page_have_the_same_procedures() {
        let sections = PROCEDURES_PAGE.split("\n## ").skip(1).filter(|section| section.contains("\n1. "));
        let headings = Vec::from_iter(sections.filter_map(|section| section.lines().next()).map(to_anchor));

        assert_eq!(headings, Vec::from_iter(PROCEDURES.iter().map(|procedure| procedure.name)));
    }

    #[test]
    fn every_call_names_a_procedure_and_has_arguments() {
        let pages = CHECKS.iter().map(|check| check.step_templates()).chain([PROCEDURES_PAGE]);
        let steps = pages.flat_map(|page| templates::parse_steps(page.lines()));
        let calls = Vec::from_iter(steps.filter_map(|step| step.call));

        assert!(calls.len() > 50);
        for call in calls {
            assert!(Procedure::find(call.name).is_some(), "{call:?}");
            assert!(!call.arguments.is_empty(), "{call:?}");
        }
    }
}
