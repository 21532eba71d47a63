//! The steps that may remain when their finding has ended, such as a restore, or setting a value back.
//!
//! The servers show holds, links and settings, so such steps are kept only while they help. Saves and restores leave no trace there.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::follow_up::FollowUp;
use super::{PollFacts, UrgentFinding};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard;
use rce_diagnosis::advice::{Causes, EffectKind, MarkedStep};

/// Number of steps in a record, and of the findings whose steps are read in one poll.
const MAX_STEPS: usize = 12;

/// Time after which the steps of unchanged findings are read again.
const RENEWAL_TIME: Duration = Duration::from_secs(15);

/// Time for which the status page must show a step before somebody can have followed it. A repair causes such brief
/// findings itself, and their steps would name files that nobody has saved.
const MIN_TIME_SHOWN: Duration = Duration::from_secs(12);

/// Time after the end of a finding in which one of its steps can turn out not to be done. Settings are read only once a minute.
const TIME_TO_SETTLE: Duration = Duration::from_secs(150);

/// Time after its finding for which the status page has a step. The record keeps the step for longer.
const TIME_ON_PAGE: Duration = Duration::from_secs(86_400);

/// The steps of one incident, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FollowUps {
    steps: Arc<Vec<FollowUp>>,
    /// The saves, holds and reconnects that prepare the end of a split brain. Each comes with the losing primaries that its list of
    /// steps names, and is removed when one of them has synced.
    #[serde(default)]
    preparations: Arc<Vec<(FollowUp, Vec<NodeId>)>>,
    /// Whether steps were left out because of the limit.
    pub is_incomplete: bool,
    /// The steps that findings have now, each with the first poll that showed it.
    #[serde(skip)]
    offered: Arc<Vec<FollowUp>>,
    /// When the steps were last read, and the checks and situations of the findings at that time.
    #[serde(skip)]
    reading: Option<(MonotonicTime, Vec<[&'static str; 2]>)>,
}

impl FollowUps {
    /// The steps that have outlasted their findings.
    pub fn list_due(&self) -> Vec<&FollowUp> {
        self.steps.iter().filter(|step| step.is_due).collect()
    }

    /// Whether a step that has outlasted its finding may not be done yet.
    pub fn has_work(&self) -> bool {
        self.steps.iter().any(|step| step.is_due && !step.is_done)
    }

    /// The steps for the status page, in their order: those that still help.
    pub fn list_helpful(&self, now: MonotonicTime) -> Vec<&FollowUp> {
        let steps =
            self.preparations.iter().map(|(step, _)| step).chain(self.steps.iter().filter(|it| !it.is_done));
        steps.filter(|step| step.is_due && now < step.at.plus(TIME_ON_PAGE)).collect()
    }

    /// The primaries whose holds a step sets, or has yet to end.
    pub(super) fn list_holders(&self) -> impl Iterator<Item = NodeId> {
        let steps = self.offered.iter().chain(self.steps.iter().filter(|step| !step.is_done));
        steps.flat_map(|step| &step.effect.holders).copied()
    }

    /// Whether the servers can still show that a step is done.
    pub(super) fn needs_polls(&self, now: MonotonicTime) -> bool {
        !self.preparations.is_empty() || self.steps.iter().any(|step| is_followed(step, now))
    }

    /// Follows the findings of the incident in a poll.
    pub(super) fn update(&mut self, own: &[UrgentFinding<'_>], poll: &PollFacts<'_>) {
        let now = poll.view.polled_at;
        let causes = Causes::new(poll.check_results, poll.view);
        let shown =
            own.iter().filter(|urgent| causes.find_explanation(urgent.result, urgent.finding).is_none());
        let shown = Vec::from_iter(shown.take(MAX_STEPS));

        let situations = Vec::from_iter(shown.iter().map(|it| [it.result.check.code, it.finding.situation]));
        let is_read = self
            .reading
            .as_ref()
            .is_some_and(|(at, known)| now < at.plus(RENEWAL_TIME) && *known == situations);
        let is_waiting = self.offered.iter().any(|step| now < step.at.plus(RENEWAL_TIME));
        if !poll.is_resuming && (!is_read || is_waiting) {
            self.reading = Some((now, situations));
            self.read_lists(&shown, &causes, poll);
        }

        self.follow_servers(poll.view);
    }

    /// Reads the steps of the `shown` findings. Keeps the steps that were shown for long enough, and marks as due those that no
    /// finding has any more.
    fn read_lists(&mut self, shown: &[&UrgentFinding<'_>], causes: &Causes<'_>, poll: &PollFacts<'_>) {
        let view = poll.view;
        let now = poll.view.polled_at;
        let mut offered = Vec::new();
        // The status page shows this poll until the next one.
        let min_age = MIN_TIME_SHOWN.saturating_sub(poll.interval);

        for urgent in shown {
            let list = causes.find_safe_steps(urgent.result, urgent.finding);
            let is_begun =
                list.iter().any(|it| it.effect.kind == EffectKind::Hold && it.effect.is_shown(view));
            let mut lasting = Vec::new();
            for step in list.iter().filter(|it| it.outlasts_finding).map(|it| FollowUp::new(urgent, it, now))
            {
                let at =
                    self.offered.iter().find(|known| known.includes(&step)).map_or(now, |known| known.at);
                offered.push(FollowUp { at, ..step.clone() });
                if is_begun || at.plus(min_age) <= now {
                    lasting.push(step);
                }
            }

            if urgent.result.check.steps.ends_split_brain && !lasting.is_empty() {
                self.replace_preparations(urgent, &list, &lasting, view);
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
        self.offered = Arc::new(offered);
    }

    /// Keeps the steps of `list` that prepare the end of a split brain, with the claimants that the `lasting` steps name. Earlier
    /// preparations for these nodes are removed.
    fn replace_preparations(
        &mut self,
        urgent: &UrgentFinding<'_>,
        list: &[MarkedStep],
        lasting: &[FollowUp],
        view: &ClusterView,
    ) {
        let named = lasting.iter().flat_map(|step| &step.effect.nodes).copied();
        let losers = Vec::from_iter(named.filter(|id| is_claimant(*id, view)));

        let preparations = Arc::make_mut(&mut self.preparations);
        preparations.retain(|(_, known)| known.iter().all(|id| !losers.contains(id)));
        for step in list {
            if matches!(step.effect.kind, EffectKind::Save | EffectKind::Hold | EffectKind::Reconnect) {
                preparations.push((FollowUp::new(urgent, step, view.polled_at), losers.clone()));
            }
        }
    }

    /// Adds the steps of one list. A step that is listed already keeps its position, because a restore that overtakes a rejoin brings
    /// back older values. A list shrinks while its nodes return, so a step never replaces one for more nodes.
    fn add_steps(&mut self, new: &[FollowUp]) {
        let is_known = new.iter().all(|step| self.steps.iter().any(|known| known.includes(step)));
        for (index, step) in new.iter().enumerate() {
            let steps = Arc::make_mut(&mut self.steps);
            let is_kept = |known: &FollowUp| !step.includes(known) || (known.check != step.check && is_known);
            if let Some(known) = steps.iter_mut().find(|known| known.includes(step) && is_kept(known)) {
                known.at = step.at;
                known.is_done = false;
                continue;
            }

            let position =
                steps.iter().position(|known| new[index..].iter().any(|later| later.includes(known)));
            steps.retain(|known| !step.includes(known));
            if steps.len() < MAX_STEPS {
                steps.insert(position.unwrap_or(steps.len()), step.clone());
            } else {
                self.is_incomplete = true;
            }
        }
    }

    /// Ticks off what the servers show, and removes what would do harm by now.
    pub(super) fn follow_servers(&mut self, view: &ClusterView) {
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

/// Whether this poll can change what is known about a step.
fn is_followed(step: &FollowUp, now: MonotonicTime) -> bool {
    let is_visible = !step.effect.holders.is_empty() || step.effect.setting.is_some();
    is_visible && (!step.is_done || now < step.at.plus(TIME_TO_SETTLE))
}

fn is_claimant(id: NodeId, view: &ClusterView) -> bool {
    view.member(id).is_some_and(|node| shard::is_claimant(view, node))
}

/// Whether the loser of a split brain replies, and has not begun to copy the winner. A finding about a silent one has its own steps.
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
