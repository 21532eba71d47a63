//! Slots that `CLUSTER SETSLOT` opened: whether both nodes show them as open, and for how long they have been open.

use super::{MigrationEnds, StalledSlots, find_confirmed, find_owner, find_present_primary};
use crate::checks::migrations::long_migrations::{
    find_failing_requests, find_long_migrations, is_age_unknown, is_progress_unknown, measure_migration,
};
use crate::checks::prelude::*;
use rce_cluster::model::cluster_nodes::{OpenSlot, SlotDirection};
use rce_cluster::model::formats::format_rate;
use rce_cluster::model::migration::MigrationMechanism;
use rce_trackers::counter_rates::Counter;

/// A slot that only one node shows as open: source and target, reason, slot.
type InconsistentSlot = (MigrationEnds, &'static str, u16);

pub(super) fn find_inconsistent_slots(context: &Context<'_>) -> Vec<StalledSlots> {
    let mut by_reason: BTreeMap<(MigrationEnds, &'static str), SlotSet> = BTreeMap::new();
    for (ends, reason, slot) in find_confirmed(context, find_in_view) {
        by_reason.entry((ends, reason)).or_default().insert(slot);
    }

    let mut stalled = Vec::new();
    for ((ends, reason), slots) in by_reason {
        let description = match reason {
            "only_source_open" => format!("left open on {} only", context.end_label(ends.source)),
            "only_target_open" => format!("left open on {} only", context.end_label(ends.target)),
            _ => "one of the two failed, and the other still waits for it".to_owned(),
        };
        stalled.push(StalledSlots::new(ends, reason, slots, description));
    }
    stalled
}

fn find_in_view(view: &ClusterView) -> BTreeSet<InconsistentSlot> {
    let mut found = BTreeSet::new();
    for (member, open) in open_slots(view) {
        let (source, target, one_sided) = match open.direction {
            SlotDirection::Migrating => (member.id, open.peer, "only_source_open"),
            SlotDirection::Importing => (open.peer, member.id, "only_target_open"),
        };
        let reason = match is_open_on_other_node(view, open) {
            Some(false) => one_sided,
            None if has_failed_over(view, open.peer) => "failed_over",
            Some(true) | None => continue,
        };

        let ends = MigrationEnds { source: Some(source), target: Some(target) };
        found.insert((ends, reason, open.slot));
    }
    found
}

/// Lists the slots that primaries show as open, each with its primary. The slots that the module `left_over` reports are left out.
fn open_slots(view: &ClusterView) -> impl Iterator<Item = (&Member, &OpenSlot)> {
    let replies = view.primaries().filter_map(|member| Some((member, member.cluster_nodes()?)));
    let open = replies.flat_map(|(member, reply)| std::iter::repeat(member).zip(&reply.open_slots));
    open.filter(|(member, open)| !view.is_left_over(member, open))
}

/// Whether the other node of a migration shows the slot as open, too; `None` if that node does not reply. The answer is no for a node
/// that is in no node table.
fn is_open_on_other_node(view: &ClusterView, open: &OpenSlot) -> Option<bool> {
    let Some(peer) = view.member(open.peer) else { return Some(false) };
    let there = peer.cluster_nodes()?.open_slots.iter();
    Some(there.filter(|other| other.slot == open.slot).any(|other| other.direction != open.direction))
}

/// Whether an owner sends clients with ASK to a node that does not import the slot. That node sends them back with MOVED, or does not reply.
pub(in crate::checks) fn has_circling_requests(context: &Context<'_>, owner: &Member) -> bool {
    let Some(table) = owner.cluster_nodes() else { return false };
    let is_dead_end = |open: &OpenSlot| {
        open.direction == SlotDirection::Migrating && is_open_on_other_node(context.view, open) != Some(true)
    };
    if !table.open_slots.iter().any(is_dead_end) {
        return false;
    }

    let asks = context
        .replying_node(owner.id)
        .and_then(|node| context.rate_of_last_minute(node, Counter::AskReplies));
    asks.is_none_or(|rate| rate > 0.0)
}

/// Whether a node has failed and owns no slots. Before Valkey 8, a replica that took over its slots does not know that they are open.
/// The node at the other end then goes on waiting for the failed node.
fn has_failed_over(view: &ClusterView, id: NodeId) -> bool {
    view.member(id).is_some_and(|member| member.is_failed && member.slots.is_empty())
}

/// Names the end of a migration that has become a replica since the slots were opened.
pub(super) fn describe_failover(context: &Context<'_>, ends: MigrationEnds) -> Option<String> {
    [("source", ends.source), ("target", ends.target)].into_iter().find_map(|(end, id)| {
        let successor = context.view.primary_of(context.view.member(id?).filter(|old| !old.is_primary())?)?;
        Some(format!("the {end} failed over to {successor} during the migration"))
    })
}

/// Why it is unknown whether both nodes of a migration show its slots as open: one node does not reply, and may return in its former role.
pub(super) fn find_missing_reply(view: &ClusterView) -> Option<String> {
    let mut without_reply = open_slots(view).filter(|(_, open)| is_open_on_other_node(view, open).is_none());
    let may_return = without_reply.any(|(_, open)| !has_failed_over(view, open.peer));
    may_return.then(|| "slots are open, and the other node of the migration does not reply".to_owned())
}

pub(super) fn find_idle_slots(context: &Context<'_>) -> Vec<StalledSlots> {
    let mut stalled = Vec::new();
    for idle in find_long_migrations(context, |open| measure_migration(context, open).1) {
        let ends = MigrationEnds { source: idle.all[0].source, target: idle.all[0].target };
        let at_least =
            if idle.all.iter().any(|open| is_age_unknown(context, open)) { "at least " } else { "" };
        let mut description =
            format!("open for {at_least}{}, and no key moves", format_seconds(idle.seconds));
        if let Some(rate) = idle.all.iter().find_map(|open| find_failing_requests(context, open)) {
            description +=
                &format!(". Requests with several keys fail with TRYAGAIN ({})", format_rate(rate));
        }
        stalled.push(StalledSlots::new(ends, "no_progress", idle.slots, description));
    }
    stalled
}

/// Why it is unknown whether open slots make progress.
pub(super) fn find_unknown_progress(context: &Context<'_>) -> Option<String> {
    let limit = context.limits.migration_stalled_seconds;
    for open in context.history.migrations.iter().filter(|open| open.mechanism == MigrationMechanism::SetSlot)
    {
        if is_progress_unknown(context, open) && measure_migration(context, open).0 > limit {
            return Some(
                "slots have been open for long, and the source does not count all of their keys".to_owned(),
            );
        }
        if is_age_unknown(context, open) && open.progressed_at == open.started_at {
            return Some("slots were open in the first poll, and it is not known for how long".to_owned());
        }
    }
    None
}

/// Adds the roles of the steps that close the slots. They finish the migration from the present owner, because clients use its
/// keys. If the slots have several owners, the steps are for the owner of the first slot, and a new finding reports the rest.
pub(super) fn add_remedy(
    context: &Context<'_>,
    ends: MigrationEnds,
    open: &SlotSet,
    finding: Finding,
) -> Finding {
    let owner = find_owner(context.view, &SlotSet::from_slots(open.iter().take(1)));
    let successor = ends.target.and_then(|id| find_present_primary(context, id));
    let other = successor.filter(|target| owner.is_some_and(|owner| owner.id != target.id));
    let stranded = if other.is_none() { owner } else { None };
    let (owner, target) = owner.zip(other.filter(|target| target.is_up())).unzip();
    let waiting = if owner.is_none() && stranded.is_none() { ends.target.or(ends.source) } else { None };

    finding
        .with_nodes(role::WAITING, waiting.and_then(|id| context.view.member(id)))
        .with_nodes("STRANDED", stranded)
        .with_nodes(role::OWNER, owner)
        .with_nodes(role::TARGET, target)
        .in_situation("slots_left_open")
}

/// Whether no primary but `node` shows any of these slots as open.
pub(super) fn is_open_only_on(view: &ClusterView, node: &Member, slots: &SlotSet) -> bool {
    open_slots(view).all(|(other, open)| other.id == node.id || !slots.contains(open.slot))
}

/// Turns a finding about open slots into one about orphaned keys. It is for a node that marks the slots as importing only because it
/// has loaded keys of them from its file.
pub(super) fn describe_orphans(
    view: &ClusterView,
    node: &Member,
    slots: &SlotSet,
    finding: Finding,
) -> Finding {
    let headline = format!("Orphaned keys: {node} has started with keys in slots of another primary.");
    let details = format!(
        "It marks {} as importing. No key has migrated to it since, so these keys can be outdated.",
        format_count(slots.len(), "slot")
    );

    Finding { title: Some("Orphaned keys"), ..finding }
        .with_headline(headline)
        .with_details(details)
        .with_nodes(role::OWNER, view.owners().filter(|owner| !owner.slots.is_disjoint(slots)))
        .with_nodes(role::TARGET, [node])
        .with_nodes(role::NOT_RESTORED, [node])
        .in_situation("keys_from_a_file")
}
