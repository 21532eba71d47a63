//! The steps that may remain when their finding has ended, such as a restore, or setting a value back.
//!
//! The replies of the servers show sync delays (*holds*), replication links and settings. So a step that changes one of these is marked as
//! done once the replies show that. Saves and restores leave no trace in the replies. But nothing is left to do for a restore once the
//! replies prove that the cluster has all writes of its copies.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::PollFacts;
use super::follow_up::FollowUp;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard;
use rce_diagnosis::advice::{EffectKind, MarkedStep, Reader};
use rce_diagnosis::problems::OpenFinding;

/// Maximum number of steps in the record of an incident, and of findings whose steps are read in one poll.
const MAX_STEPS: usize = 12;

/// Time after which the steps of unchanged findings are read again.
const RENEWAL_TIME: Duration = Duration::from_secs(15);

/// Time for which the status page must show a step before the step is kept, because nobody can have followed it sooner. A repair itself
/// causes brief findings, and their steps would name files that nobody has saved.
const MIN_TIME_SHOWN: Duration = Duration::from_secs(12);

/// A step that seems done is still compared with the replies for this long after its finding has ended. Settings are read only once a
/// minute, so the first replies may be outdated.
const TIME_TO_SETTLE: Duration = Duration::from_secs(150);

/// For how long after its finding the status page shows a step. The record of the incident keeps the step for longer.
const TIME_ON_PAGE: Duration = Duration::from_secs(86_400);

/// The steps of one incident, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FollowUps {
    steps: Arc<Vec<FollowUp>>,
    /// The steps that prepare the end of a split brain: saving keys, delaying full syncs and reconnecting nodes. Each is stored with the
    /// ids of the losing primaries, and is removed when one of them has begun to sync from the winner.
    #[serde(default)]
    preparations: Arc<Vec<(FollowUp, Vec<NodeId>)>>,
    /// Whether steps were left out because of the limit.
    pub is_incomplete: bool,
    /// The steps that findings have now, each with the first poll that showed it.
    #[serde(skip)]
    offered: Arc<Vec<FollowUp>>,
    /// The nodes whose copies have turned out to have no write that the cluster lacks, and for which no finding has offered a restore since.
    #[serde(skip)]
    spare: BTreeSet<NodeId>,
    /// When the steps were last read, and the checks and situations of the findings at that time.
    #[serde(skip)]
    reading: Option<(MonotonicTime, Vec<[&'static str; 2]>)>,
}

impl FollowUps {
    /// The steps that have outlasted their findings.
    pub fn list_due(&self) -> Vec<&FollowUp> {
        self.steps.iter().filter(|step| step.is_due).collect()
    }

    /// Whether a step that has outlasted its finding may not be done yet. A restore that is only possible is no work.
    pub fn has_work(&self) -> bool {
        self.steps.iter().any(|step| step.is_due && !step.is_done && !step.is_only_possible)
    }

    /// The steps for the status page, in their order: those that still help. Restores wait during a split brain, because they could write
    /// to its loser.
    pub fn list_helpful(&self, view: &ClusterView) -> Vec<&FollowUp> {
        let is_split = !view.coverage.conflicting.is_empty();
        let is_withheld = |step: &FollowUp| step.is_only_possible || (is_split && step.is_restore());
        let open = self.steps.iter().filter(|step| !step.is_done && !is_withheld(step));

        let steps = self.preparations.iter().map(|(step, _)| step).chain(open);
        steps.filter(|step| step.is_due && view.polled_at < step.at.plus(TIME_ON_PAGE)).collect()
    }

    /// Whether the status page shows a step that changes a setting back, or may show it when the settings have been read again.
    pub(super) fn may_have_setting_left(&self, now: MonotonicTime) -> bool {
        let mut settings = self.steps.iter().filter(|step| step.effect.kind == EffectKind::Setting);
        settings.any(|step| is_followed(step, now) && now < step.at.plus(TIME_ON_PAGE))
    }

    /// Lists the primaries on which a step delays full syncs, or has yet to remove that delay.
    pub(super) fn list_holders(&self) -> impl Iterator<Item = NodeId> {
        let steps = self.offered.iter().chain(self.steps.iter().filter(|step| !step.is_done));
        steps.flat_map(|step| &step.effect.holders).copied()
    }

    /// Whether any step can still change its state, so that further polls must be compared with it.
    pub(super) fn needs_polls(&self, now: MonotonicTime) -> bool {
        !self.preparations.is_empty() || self.steps.iter().any(|step| is_followed(step, now))
    }

    /// Updates the steps from the incident's `own` findings in a poll, and from the replies of the servers.
    pub(super) fn update(
        &mut self,
        own: &[OpenFinding<'_>],
        poll: &PollFacts<'_>,
        started_at: MonotonicTime,
    ) {
        let now = poll.view.polled_at;
        let shown = own.iter().filter(|urgent| !urgent.is_consequence());
        let shown = Vec::from_iter(shown.take(MAX_STEPS));

        let situations = Vec::from_iter(shown.iter().map(|it| [it.result.check.code, it.finding.situation]));
        let is_read = self
            .reading
            .as_ref()
            .is_some_and(|(at, known)| now < at.plus(RENEWAL_TIME) && *known == situations);
        let is_waiting = self.offered.iter().any(|step| now < step.at.plus(RENEWAL_TIME));
        if !poll.is_resuming && (!is_read || is_waiting) {
            self.reading = Some((now, situations));
            self.read_lists(&shown, poll);
        }

        self.follow_servers(poll, started_at);
    }

    /// Reads the steps of the `shown` findings. Keeps the steps that were shown for long enough, and marks as due those that no
    /// finding has any more.
    fn read_lists(&mut self, shown: &[&OpenFinding<'_>], poll: &PollFacts<'_>) {
        let view = poll.view;
        let now = poll.view.polled_at;
        let mut offered = Vec::new();
        // A step is visible for one interval longer than its age, because the status page shows each poll until the next one.
        let min_age = MIN_TIME_SHOWN.saturating_sub(poll.interval);

        for urgent in shown {
            let list = poll.problems.find_safe_steps(**urgent, view, Reader::Person);
            let is_begun =
                list.iter().any(|it| it.effect.kind == EffectKind::Hold && it.effect.is_shown(view));
            let mut lasting = Vec::new();
            for step in list.iter().filter(|it| it.outlasts_finding).map(|it| FollowUp::new(urgent, it, poll))
            {
                let at =
                    self.offered.iter().find(|known| known.includes(&step)).map_or(now, |known| known.at);
                offered.push(FollowUp { at, ..step.clone() });
                if is_begun || at.plus(min_age) <= now {
                    lasting.push(step);
                }
            }

            if urgent.result.check.steps.ends_split_brain && !lasting.is_empty() {
                self.replace_preparations(urgent, &list, &lasting, poll);
            }
            self.add_steps(&lasting);
        }

        for (step, losers) in Arc::make_mut(&mut self.preparations) {
            step.is_due = !losers.iter().any(|id| is_claimant(*id, view));
        }
        // A step that lets a node rejoin becomes due when its own finding ends, even if another finding has the same step. That keeps the
        // rejoin before the restore that belongs to it.
        for step in Arc::make_mut(&mut self.steps) {
            let is_shared = step.effect.kind == EffectKind::Release;
            step.is_due =
                !offered.iter().any(|it| it.includes(step) && (!is_shared || it.check == step.check));
        }
        for step in offered.iter().filter(|step| step.is_restore()) {
            self.spare.retain(|id| !step.effect.nodes.contains(id));
        }
        self.offered = Arc::new(offered);
    }

    /// Stores the steps of `list` that prepare the end of a split brain, together with the losing primaries that the `lasting` steps name.
    /// They replace earlier preparations for these primaries.
    fn replace_preparations(
        &mut self,
        urgent: &OpenFinding<'_>,
        list: &[MarkedStep],
        lasting: &[FollowUp],
        poll: &PollFacts<'_>,
    ) {
        let named = lasting.iter().flat_map(|step| &step.effect.nodes).copied();
        let losers = Vec::from_iter(named.filter(|id| is_claimant(*id, poll.view)));

        let preparations = Arc::make_mut(&mut self.preparations);
        preparations.retain(|(_, known)| known.iter().all(|id| !losers.contains(id)));
        for step in list {
            if matches!(step.effect.kind, EffectKind::Save | EffectKind::Hold | EffectKind::Reconnect) {
                preparations.push((FollowUp::new(urgent, step, poll), losers.clone()));
            }
        }
    }

    /// Adds the `new` steps of one finding. A step that is already listed keeps its position, because a restore that runs before its rejoin
    /// brings back older values. A step never replaces a known step for more nodes, because the steps of a finding name fewer nodes as
    /// these return.
    fn add_steps(&mut self, new: &[FollowUp]) {
        let is_known = new.iter().all(|step| self.steps.iter().any(|known| known.includes(step)));
        for (index, step) in new.iter().enumerate() {
            let steps = Arc::make_mut(&mut self.steps);
            let is_kept = |known: &FollowUp| !step.includes(known) || (known.check != step.check && is_known);
            if let Some(known) = steps.iter_mut().find(|known| known.includes(step) && is_kept(known)) {
                known.at = step.at;
                known.is_done = false;
                known.is_only_possible &= step.is_only_possible;
                continue;
            }

            let position =
                steps.iter().position(|known| new[index..].iter().any(|later| later.includes(known)));
            let had_reason = steps.iter().any(|known| step.includes(known) && !known.is_only_possible);
            let is_only_possible = step.is_only_possible && !had_reason;
            steps.retain(|known| !step.includes(known));
            if steps.len() < MAX_STEPS {
                steps.insert(position.unwrap_or(steps.len()), FollowUp { is_only_possible, ..step.clone() });
            } else {
                self.is_incomplete = true;
            }
        }
    }

    /// Turns a possible restore into an offer once a poll shows a reason for it. A loss shows only when the shard is back, so the polls
    /// shortly after the finding count, too.
    fn find_reasons_for_restores(&mut self, poll: &PollFacts<'_>) {
        for index in 0..self.steps.len() {
            let step = &self.steps[index];
            let is_recent = poll.view.polled_at < step.at.plus(TIME_TO_SETTLE);
            if step.is_only_possible && is_recent && !step.lacks_reason(poll) {
                Arc::make_mut(&mut self.steps)[index].is_only_possible = false;
            }
        }
    }

    /// Marks as done the steps whose result the replies show. Removes the preparations for a split brain once a losing primary has begun to
    /// sync or does not reply, because they could then do harm. `started_at` is the start of the incident.
    pub(super) fn follow_servers(&mut self, poll: &PollFacts<'_>, started_at: MonotonicTime) {
        // A proof that begins later does not cover a copy from an earlier absence of the same node.
        let proofs = poll.summary.spare_copies.iter().filter(|(_, since)| **since < started_at);
        self.spare.extend(proofs.map(|(id, _)| *id));

        self.find_reasons_for_restores(poll);

        let view = poll.view;
        if !view.has_reply() || !self.needs_polls(view.polled_at) {
            return;
        }

        let preparations = Arc::make_mut(&mut self.preparations);
        preparations
            .retain(|(_, losers)| !losers.is_empty() && losers.iter().all(|id| has_own_keys(*id, view)));
        for (step, _) in preparations.iter_mut() {
            step.is_done = step.effect.is_shown(view);
        }

        for step in Arc::make_mut(&mut self.steps).iter_mut().filter(|step| is_followed(step, view.polled_at))
        {
            let effect = &step.effect;
            if step.is_restore() {
                step.is_done = step.is_due && effect.nodes.iter().all(|id| self.spare.contains(id));
                continue;
            }

            let may_hold =
                |node: &Member| node.has_hold() || node.setting("repl-diskless-sync-delay").is_none();
            let is_held = effect.holders.iter().filter_map(|id| view.member(*id)).any(may_hold);
            let is_prepared =
                preparations.iter().any(|(_, losers)| effect.nodes.iter().any(|id| losers.contains(id)));

            step.is_done = step.is_due
                && if effect.holders.is_empty() { effect.is_shown(view) } else { !is_held && !is_prepared };
        }
    }
}

/// Whether a step must still be compared with the replies: they can show its result, and it is not done, or its finding ended only
/// recently.
fn is_followed(step: &FollowUp, now: MonotonicTime) -> bool {
    if step.is_restore() {
        // A restore without nodes is from a backup.
        return !step.is_done && !step.effect.nodes.is_empty() && now < step.at.plus(TIME_ON_PAGE);
    }

    let is_visible = !step.effect.holders.is_empty() || step.effect.setting.is_some();
    is_visible && (!step.is_done || now < step.at.plus(TIME_TO_SETTLE))
}

fn is_claimant(id: NodeId, view: &ClusterView) -> bool {
    view.member(id).is_some_and(|node| shard::is_claimant(view, node))
}

/// Whether a losing primary of a split brain still has its own keys: it replies, and has not begun to sync from the winner. A loser that
/// does not reply counts as false, because the finding about it has its own steps.
fn has_own_keys(id: NodeId, view: &ClusterView) -> bool {
    let is_waiting = |node: &Member| {
        !node.is_loading() && node.link().is_some_and(|link| !link.up && link.sync_read_bytes == 0)
    };
    is_claimant(id, view) || view.member(id).is_some_and(is_waiting)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(check: &str, texts: &[&str]) -> Vec<FollowUp> {
        texts
            .iter()
            .map(|text| FollowUp { check: check.into(), text: (*text).into(), ..FollowUp::default() })
            .collect()
    }

    #[test]
    fn restore_stays_when_a_later_list_names_another_file_of_its_node() {
        let mut follow_ups = FollowUps::default();

        for (text, file) in [("first", "a"), ("second", "b"), ("third", "b")] {
            let mut steps = list("check", &[text]);
            steps[0].effect.nodes.extend(NodeId::parse(&[b'1'; 40]));
            steps[0].effect.files.push(file.to_owned());
            follow_ups.add_steps(&steps);
        }

        assert!(follow_ups.steps.iter().map(|step| &*step.text).eq(["first", "third"]));
    }

    #[test]
    fn step_keeps_its_position_when_another_finding_has_it_too() {
        let mut follow_ups = FollowUps::default();

        follow_ups.add_steps(&list("first", &["restore"]));
        follow_ups.add_steps(&list("first", &["rejoin", "restore"]));
        follow_ups.add_steps(&list("second", &["rejoin"]));
        follow_ups.add_steps(&list("second", &["rejoin", "set back"]));

        assert!(follow_ups.steps.iter().map(|step| &*step.text).eq(["rejoin", "restore", "set back"]));
    }
}
