//! What the absence of some nodes does to their shards, to the quorum and to slot migrations.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Handover, Reason, ShardRoles, StopAnswer, StopSimulation};
use crate::maintenance::waits::{write_handover, write_wait_for_demotion};
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::finding::{EvidenceValue, Finding, Subject};
use rce_cluster::model::formats::format_seconds;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::plural::{choose_form, format_count, format_count_with};
use rce_cluster::model::slots::SlotSet;
use rce_cluster::shard::{
    HandoverObstacle, Promotion, check_promotion, find_handover_obstacle, rank_for_handover,
};
use rce_diagnosis::checks::failover::{describe_broken_link, find_lag};
use rce_diagnosis::checks::replication::find_replication_lag;

impl StopSimulation<'_> {
    /// Evaluates one shard without the stopped members.
    pub(super) fn evaluate_shard(
        &self,
        shard: &ShardRoles,
        stopped: &BTreeSet<usize>,
        answer: &mut StopAnswer,
    ) {
        if shard.slots.is_empty() {
            return;
        }

        let members = &self.context.view.members;
        let primary = &members[shard.primary];
        let (stopped_replicas, replicas): (Vec<usize>, Vec<usize>) =
            shard.replicas.iter().partition(|replica| stopped.contains(replica));
        let mut candidates = Vec::new();
        let mut blocked = Vec::new();
        for replica in &replicas {
            match self.promotion_blocker(*replica) {
                None => candidates.push(&members[*replica]),
                Some(why) => blocked.push((&members[*replica], why)),
            }
        }

        if stopped.contains(&shard.primary) {
            answer.reasons.push(match candidates.first() {
                Some(candidate) => self.failover_needed(shard, primary, candidate),
                None => self.owner_lost(shard, primary, blocked),
            });
            return;
        }

        let connected = replicas.iter().filter(|replica| self.is_connected(**replica)).count();
        answer.reasons.extend(self.writes_refused(primary, connected));
        if !stopped_replicas.is_empty() && requires_unknown_replicas(primary) {
            answer.unknown.push(format!(
                "whether {primary} would accept writes: it has min-replicas-to-write, and does not report the value"
            ));
        }

        let mut promotions =
            stopped_replicas.iter().map(|replica| check_promotion(self.context.view, &members[*replica]));
        if !candidates.is_empty() || promotions.all(|promotion| matches!(promotion, Promotion::Blocked(_))) {
            return;
        }

        if self.restarted.contains(&shard.primary) {
            answer.risks.push(no_candidate_left(shard, primary));
        } else if self.context.view.is_flagged(primary) {
            answer.reasons.push(last_candidate(shard, primary));
        } else if !primary.is_up() {
            answer.unknown.push(format!(
                "whether {primary} works: it does not reply to this exporter, and no other replica could take over"
            ));
        } else {
            answer.risks.push(no_candidate_left(shard, primary));
        }
    }

    /// Adds a reason against stopping each node that may have the last copy of some keys.
    pub(super) fn evaluate_last_copies(&self, stopped: &BTreeSet<usize>, answer: &mut StopAnswer) {
        for index in stopped {
            let member = &self.context.view.members[*index];
            if let Some(guard) = self.problems.find_guard_of_shard(&member.shard) {
                let summary = format!(
                    "{member} may have the last copy of some keys: first follow the steps of {}.",
                    guard.check.code
                );
                let content = Finding::new(Subject::node(member), summary);
                answer.reasons.push(Reason { code: "last_copy", content });
            }
        }
    }

    /// Why a replica could not take over with all data if its primary stopped now; `None` if it could.
    fn promotion_blocker(&self, replica: usize) -> Option<String> {
        let member = &self.context.view.members[replica];
        if self.restarted.contains(&replica) {
            return None;
        }
        match check_promotion(self.context.view, member) {
            Promotion::Blocked(blocker) => Some(blocker.why),
            Promotion::Unknown => Some("it does not reply to this exporter".to_owned()),
            Promotion::Possible => describe_broken_link(&self.context, member),
        }
    }

    /// Whether a replica receives and acknowledges the writes of its primary.
    fn is_connected(&self, replica: usize) -> bool {
        let member = &self.context.view.members[replica];
        let is_receiving = member.is_up() && describe_broken_link(&self.context, member).is_none();
        self.restarted.contains(&replica)
            || (is_receiving && !self.context.view.has_never_acknowledged(member))
    }

    fn failover_needed(&self, shard: &ShardRoles, primary: &Member, candidate: &Member) -> Reason {
        let slots = &shard.slots;
        let timeout = primary.setting("cluster-node-timeout").and_then(|millis| millis.parse::<f64>().ok());
        let timeout = timeout.map(|millis| millis / 1e3);
        let shown = timeout.map_or_else(String::new, |timeout| format!(", {}", format_seconds(timeout)));
        let summary = format!(
            "Slots {} have no owner until {candidate} is promoted. That takes longer than cluster-node-timeout{shown}.",
            slots.abbreviate()
        );

        let lag = self
            .context
            .view
            .index_of(candidate.id)
            .and_then(|index| find_replication_lag(&self.context, index));
        let content = Finding::new(subject(slots, primary), summary)
            .with_evidence("failover_candidate", &candidate.label)
            .with_optional_evidence("node_timeout", timeout.map(EvidenceValue::Seconds))
            .with_optional_evidence("writes_not_replicated", lag.map(|lag| EvidenceValue::Bytes(lag.bytes)));
        Reason { code: "failover_needed", content }
    }

    fn owner_lost(&self, shard: &ShardRoles, primary: &Member, blocked: Vec<(&Member, String)>) -> Reason {
        let slots = &shard.slots;
        let needs_all_slots = primary.setting("cluster-require-full-coverage") == Some("yes");
        let consequence = if needs_all_slots { " Then the whole cluster refuses commands." } else { "" };
        let summary = format!(
            "Slots {} lose their owner: no other replica of {primary} is known to be able to take over.{consequence}",
            slots.abbreviate()
        );
        let content = Finding::new(subject(slots, primary), summary)
            .with_map("replicas", blocked)
            .with_evidence("whole_cluster_refuses_commands", needs_all_slots);
        Reason { code: "owner_lost", content }
    }

    /// Returns the reason if a primary would refuse writes with only `replicas` connected replicas, because of `min-replicas-to-write`.
    fn writes_refused(&self, primary: &Member, replicas: usize) -> Option<Reason> {
        let wanted = primary.snapshot.as_ref()?.required_replicas()? as usize;
        let summary = format!(
            "Writes refused: {primary} would have {}, and min-replicas-to-write is {wanted}.",
            format_count(replicas, "connected replica")
        );
        let content = Finding::new(Subject::node(primary), summary)
            .with_evidence("connected_replicas", EvidenceValue::Count(replicas as u64))
            .with_evidence("min_replicas_to_write", EvidenceValue::Count(wanted as u64));
        (replicas < wanted).then_some(Reason { code: "writes_refused", content })
    }

    /// Evaluates whether a majority of the voting primaries would remain.
    pub(super) fn evaluate_quorum(
        &self,
        shards: &[ShardRoles],
        stopped: &BTreeSet<usize>,
        answer: &mut StopAnswer,
    ) {
        // The lost votes are found by slots, because after a simulated handover a vote still has the id of the real owner.
        let view = self.context.view;
        let lost = SlotSet::union_of(find_stopped_owners(shards, stopped).map(|shard| &shard.slots));
        if lost.is_empty() {
            return;
        }

        let stopped =
            view.members.iter().filter(|node| !node.slots.is_disjoint(&lost) && self.votes.contains(node.id));
        let left = self.votes.count() - stopped.count();
        let quorum = self.votes.count_needed();
        if left == self.votes.count() || left >= quorum {
            return;
        }

        let all = view.voting_primaries().count();
        let summary = format!(
            "Quorum lost: {left} of {} would remain, and a failover needs the {} of {quorum}.",
            format_count_with(all, "voting primary", "voting primaries"),
            choose_form(quorum, "vote", "votes")
        );
        let content = Finding::new(Subject::cluster(), summary)
            .with_evidence("voting_primaries", EvidenceValue::Count(all as u64))
            .with_evidence("voting_primaries_left", EvidenceValue::Count(left as u64));
        answer.reasons.push(Reason { code: "quorum_lost", content });
    }

    /// Evaluates slot migrations from or to the stopped members. A handover does not help: it cancels them, or leaves slots
    /// open.
    pub(super) fn evaluate_migrations(&self, stopped: &BTreeSet<usize>, answer: &mut StopAnswer) {
        let primaries = stopped.iter().map(|index| self.member(*index)).filter(|member| member.is_primary());
        if primaries.clone().next().is_none() {
            return;
        }

        for migration in &self.context.history.migrations {
            let source = migration.source;
            let target = migration.target;
            if let Some(end) = primaries.clone().find(|end| source == Some(end.id) || target == Some(end.id))
            {
                let source = self.context.end_label(source);
                let target = self.context.end_label(target);
                let slots = &migration.slots;
                let shown = if slots.is_empty() { String::new() } else { format!(" {}", slots.abbreviate()) };
                let summary = format!("Slot migration open: slots{shown} move from {source} to {target}.");
                let content = Finding::new(subject(slots, end), summary)
                    .with_evidence("source", &source)
                    .with_evidence("target", &target);
                answer.reasons.push(Reason { code: "migration_open", content });
            } else if source.is_none() && target.is_none() {
                answer.unknown.push("which nodes take part in an open slot migration".to_owned());
            }
        }
    }

    /// Finds for each stopped primary a replica that can take over its slots without an error. The list is empty if one primary has
    /// no such replica.
    pub(super) fn find_handovers(&self, shards: &[ShardRoles], stopped: &BTreeSet<usize>) -> Vec<Handover> {
        let handovers = find_stopped_owners(shards, stopped).map(|shard| self.find_handover(shard, stopped));
        handovers.collect::<Option<_>>().unwrap_or_default()
    }

    fn find_handover(&self, shard: &ShardRoles, stopped: &BTreeSet<usize>) -> Option<Handover> {
        let view = &self.context.view;
        let members = &self.context.view.members;
        let primary = &members[shard.primary];
        let is_working = primary.is_up() && !view.is_flagged(primary);
        if !is_working && !self.restarted.contains(&shard.primary) {
            return None;
        }

        // A plan may have changed the roles, so the replicas are those of the simulation.
        let running = shard.replicas.iter().copied().filter(|replica| !stopped.contains(replica));
        let ready = running.filter(|replica| self.can_take_over(*replica)).map(|replica| &members[replica]);
        let member = *rank_for_handover(ready, |replica| find_lag(&self.context, replica)).first()?;
        let replica = view.index_of(member.id)?;

        Some(Handover {
            from: Arc::clone(&primary.label),
            to: Arc::clone(&member.label),
            command: write_handover(&self.context, member),
            wait_command: write_wait_for_demotion(&self.context, primary),
            replica,
        })
    }

    /// Whether a replica may get a handover. A replica that the plan has restarted counts as caught up. Migrations are not tested
    /// here, because they are a reason of their own.
    fn can_take_over(&self, replica: usize) -> bool {
        let view = self.context.view;
        let member = self.member(replica);
        match find_handover_obstacle(view, member, &[], find_lag(&self.context, member)) {
            Some(HandoverObstacle::NotReady(_)) => self.restarted.contains(&replica) || member.owns_slots(),
            Some(HandoverObstacle::Harmful(_)) => false,
            None => self.is_connected(replica),
        }
    }
}

fn subject(slots: &SlotSet, node: &Member) -> Subject {
    Subject::slots(slots.clone(), [Arc::clone(&node.label)])
}

/// The shards with slots whose primary is stopped.
fn find_stopped_owners<'a>(
    shards: &'a [ShardRoles],
    stopped: &BTreeSet<usize>,
) -> impl Iterator<Item = &'a ShardRoles> {
    shards.iter().filter(|shard| !shard.slots.is_empty() && stopped.contains(&shard.primary))
}

fn last_candidate(shard: &ShardRoles, primary: &Member) -> Reason {
    let summary = format!(
        "Last failover candidate: {} the primary {primary} as failing, and no other replica could take over.",
        format_count_with(primary.flagged_by, "peer flags", "peers flag")
    );
    let content = Finding::new(subject(&shard.slots, primary), summary)
        .with_evidence("flagged_by", EvidenceValue::Count(primary.flagged_by.into()));
    Reason { code: "last_candidate", content }
}

fn no_candidate_left(shard: &ShardRoles, primary: &Member) -> Reason {
    let summary = format!(
        "Slots {} have no failover candidate until the nodes are back: do not stop {primary} in that time.",
        shard.slots.abbreviate()
    );
    Reason { code: "no_failover_candidate", content: Finding::new(subject(&shard.slots, primary), summary) }
}

/// Whether a primary has `min-replicas-to-write` set to an unknown value, as when it refuses CONFIG GET. INFO shows that the setting is in
/// use, because only then does it have `min_slaves_good_slaves`.
fn requires_unknown_replicas(primary: &Member) -> bool {
    let has_count = |snapshot: &NodeSnapshot| snapshot.text("min_slaves_good_slaves").is_some();
    primary.setting("min-replicas-to-write").is_none() && primary.snapshot.as_deref().is_some_and(has_count)
}
