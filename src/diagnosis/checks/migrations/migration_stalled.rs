//! A slot migration makes no progress. Any of:
//!
//! - SETSLOT opened slots longer ago than the limit, and no key has moved (`no_progress`). A minute is enough
//!   if requests get `TRYAGAIN` meanwhile;
//! - SETSLOT opened a slot on one node only, while the other node replies and does not show it (`only_source_open`,
//!   `only_target_open`): clients may not find keys of the slot, or write them to both nodes;
//! - source or target failed, and a replica took over its slots (`failed_over`): the other node still waits for the failed one.
//!   A target then has no live owner of the slot in its table, and refuses all commands;
//! - a node shows slots as open that nothing moves any more (see the module `left_over`);
//! - an atomic migration failed or is silent (`failed`, `silent`; see the modules `atomic` and `unlisted`). Its source still
//!   serves the slots.
//!
//! The second sentence names the last failed `MIGRATE`, or states that nobody drives the migration (see `migrate_calls`).
//!
//! A resharding opens and closes a slot on both nodes within milliseconds. So a slot that is open on one node must have been
//! so in the previous poll, too, if there was one. How long slots have been open is known from the second poll on.

mod atomic;
mod failed_migrate;
mod left_over;
pub(super) mod setslot;
mod unlisted;

use super::migrate_calls::{add_failure, find_stall_cause};
use crate::checks::impact::measure_impact;
use crate::checks::node_states::with_absent_nodes_of_its_shards;
use crate::checks::prelude::*;
use rce_cluster::model::impact::Effect;
use rce_cluster::model::migration::MigrationMechanism;
use rce_cluster::shard::has_orphans_from_file;
use rce_trackers::migrations::FailedMigrate;

pub static CHECK: Check = check! {
    code: "migration_stalled",
    severity: Severity::P2,
    hold: seconds(0),
    summary: "Slot migration stalled or failed: clients may not find keys of slots that were left open.",
    question: Question::OnePrimaryPerSlot,
    evaluate: evaluate,
    explains: &["migration_slow"],
    inputs.in_paste: Some((Reads::AllRows, Clearing::WithAllTables)),
    inputs.needs_two_polls: true,
    hurts_clients: true,
    limits: &[
        "migration_stalled_seconds",
        "migration_idle_seconds",
        "migration_silent_seconds",
        "migration_failed_seconds",
    ],
    metrics: &["slots_open", "migration_keys_remaining"],
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MigrationEnds {
    pub(super) source: Option<NodeId>,
    pub(super) target: Option<NodeId>,
}

/// A problem with some slots that move from one node to another.
struct StalledSlots {
    ends: MigrationEnds,
    reason: &'static str,
    slots: SlotSet,
    description: String,
    /// Whether the migration is an atomic one that the servers do not try again.
    has_ended: bool,
}

impl StalledSlots {
    fn new(ends: MigrationEnds, reason: &'static str, slots: SlotSet, description: String) -> Self {
        Self { ends, reason, slots, description, has_ended: false }
    }

    fn describe(&self) -> String {
        let Self { description, slots, .. } = self;
        if slots.is_empty() { description.clone() } else { format!("{description} ({})", slots.abbreviate()) }
    }

    fn mechanism(&self) -> MigrationMechanism {
        match self.reason {
            "failed" | "silent" => MigrationMechanism::Atomic,
            _ => MigrationMechanism::SetSlot,
        }
    }
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let (unlisted, why_unlisted_unknown) = unlisted::find_stalled(context);
    let mut stalled = setslot::find_inconsistent_slots(context);
    stalled.extend(setslot::find_idle_slots(context));
    stalled.extend(atomic::find_stalled(context));
    stalled.extend(unlisted);

    let mut by_ends: BTreeMap<MigrationEnds, Vec<StalledSlots>> = BTreeMap::new();
    for new in stalled {
        let known = by_ends.entry(new.ends).or_default();
        let same =
            known.iter_mut().find(|part| (part.reason, &part.description) == (new.reason, &new.description));
        match same {
            Some(same) => same.slots = same.slots.union(&new.slots),
            None => known.push(new),
        }
    }

    let mut findings = left_over::build_findings(context);
    findings.extend(by_ends.iter().map(|(ends, stalled)| build_finding(context, *ends, stalled)));
    let findings = findings.into_iter().map(|finding| with_absent_nodes_of_its_shards(context, finding));

    let why_unknown = setslot::find_missing_reply(context.view)
        .or(why_unlisted_unknown)
        .or_else(|| setslot::find_unknown_progress(context))
        .or_else(|| atomic::find_silence_of_unknown_age(context));
    CheckState::from_findings(findings).or_unknown(why_unknown)
}

/// Returns what `find` finds in both this poll and the previous one. In the first poll, it returns all that `find` finds.
fn find_confirmed<T: Ord + Clone>(
    context: &Context<'_>,
    find: fn(&ClusterView) -> BTreeSet<T>,
) -> BTreeSet<T> {
    let now = find(context.view);
    match &context.previous.view {
        Some(previous) => now.intersection(&find(previous)).cloned().collect(),
        None => now,
    }
}

fn build_finding(context: &Context<'_>, ends: MigrationEnds, stalled: &[StalledSlots]) -> Finding {
    let slots = SlotSet::union_of(stalled.iter().map(|part| &part.slots));
    // Open slots come first: they harm clients, and prevent atomic migrations.
    let open = stalled.iter().filter(|part| part.mechanism() == MigrationMechanism::SetSlot);
    let open = SlotSet::union_of(open.map(|part| &part.slots));

    // If an end has failed over, the failover is the cause, and the calls of MIGRATE were those of another node.
    let failover = if open.is_empty() { None } else { setslot::describe_failover(context, ends) };
    let has_failed_over = failover.is_some() || stalled.iter().any(|part| part.reason == "failed_over");
    let cause = if open.is_empty() || has_failed_over {
        None
    } else {
        find_stall_cause(context, ends.source, ends.target, &open)
    };

    let reason = failover.as_deref().or(cause.as_ref().map(|cause| cause.words.as_str()));
    let at_source = ends.source.and_then(|id| context.view.count_keys_at(id, &slots));
    let at_target = ends.target.and_then(|id| context.view.count_keys_at(id, &slots));
    let finding = start_finding(context, ends, &slots, &describe_state(stalled, reason))
        .with_list("mechanism", stalled.iter().map(|part| part.mechanism().as_str()).dedup())
        .with_map("reasons", stalled.iter().map(|part| (part.reason, part.slots.clone())))
        .with_optional_evidence("owner", find_owner(context.view, &slots).map(describe_owner))
        .with_optional_evidence("keys_at_source", at_source.map(Count))
        .with_optional_evidence("keys_at_target", at_target.map(Count));

    if open.is_empty() {
        return atomic::add_remedy(context, ends, stalled, finding);
    }

    if let Some(target) = ends.target.and_then(|id| context.view.member(id))
        && has_orphans_from_file(target)
        && at_target != Some(0)
        && setslot::is_open_only_on(context.view, target, &open)
    {
        return setslot::describe_orphans(context.view, target, &open, finding);
    }

    let impact = measure_impact(context, Effect::Redirected, &open);
    add_closing_steps(
        context,
        ends,
        &open,
        cause.and_then(|cause| cause.failure),
        finding.with_impact(impact),
    )
}

/// Gives a finding the steps that close the `open` slots. If `MIGRATE` has failed, they first remove the cause of that `failure`.
pub(super) fn add_closing_steps(
    context: &Context<'_>,
    ends: MigrationEnds,
    open: &SlotSet,
    failure: Option<&FailedMigrate>,
    finding: Finding,
) -> Finding {
    let finding = failed_migrate::add_failed_calls(context, ends, finding);
    let finding = setslot::add_remedy(context, ends, open, finding);
    let Some(failure) = failure else { return finding };
    failed_migrate::add_remedy(context, &failure.error, add_failure(context, failure, finding))
}

/// Lists the problems of a migration, after their `reason` if it is known.
fn describe_state(stalled: &[StalledSlots], reason: Option<&str>) -> String {
    let problems = match stalled {
        [only] => only.description.clone(),
        _ => stalled.iter().map(StalledSlots::describe).join("; "),
    };
    match reason {
        Some(reason) => format!("{reason}; {problems}"),
        None => problems,
    }
}

/// Starts a finding with its sentences, its slots and its two nodes. `slots` is empty if they are not known.
fn start_finding(context: &Context<'_>, ends: MigrationEnds, slots: &SlotSet, state: &str) -> Finding {
    let source = context.end_label(ends.source);
    let target = context.end_label(ends.target);
    let known_slots = slots.non_empty();

    let noun = if slots.len() == 1 { "slot" } else { "slots" };
    let (moved, details) = match &known_slots {
        None => (String::new(), format!("State: {state}.")),
        Some(slots) if slots.ranges().len() == 1 => (format!("{noun} {slots} "), format!("State: {state}.")),
        Some(slots) => {
            (format!("{} slots ", slots.len()), format!("State of slots {}: {state}.", slots.abbreviate()))
        }
    };
    let headline = format!("Slot migration stalled: {moved}from {source} to {target}.");

    let subject = Subject { slots: known_slots.clone(), ..Subject::nodes([&source, &target]) };
    Finding::new(subject, headline)
        .with_details(details)
        .with_magnitude(slots.share())
        .with_optional_evidence("slots", known_slots)
        .with_evidence("source", &source)
        .with_evidence("target", &target)
}

/// The primary that owns all of these slots, if it replies.
fn find_owner<'a>(view: &'a ClusterView, slots: &SlotSet) -> Option<&'a Member> {
    let mut live = view.members.iter().filter(|member| member.is_up() && !slots.is_empty());
    live.find(|member| slots.difference(&member.slots).is_empty())
}

fn describe_owner(owner: &Member) -> String {
    format!("{owner}, id {}", owner.id)
}

/// The primary that has the keys of a node now: the node itself, its primary, or the replica that took over when it failed.
fn find_present_primary<'a>(context: &Context<'a>, id: NodeId) -> Option<&'a Member> {
    let view = context.view;
    let member = view.member(id)?;
    if !member.is_primary() {
        return view.member(member.primary?);
    }
    if !(member.is_failed && member.slots.is_empty()) {
        return Some(member);
    }

    if let Some(other) = view.primaries().find(|other| other.shard == member.shard && other.id != id) {
        return Some(other);
    }
    let last =
        context.history.topology.failovers.iter().rfind(|failover| failover.old_primary == member.label)?;
    view.member_by_label(&last.new_primary)
}
