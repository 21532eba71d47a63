//! A primary lost most of its keys: it was restarted without its data set, or a replica without the keys took over. Replicas
//! copy what their primary has now, and so does an old primary that comes back, so within seconds the last copy may be gone.
//!
//! Or slots went to other shards without their keys: by a script, `--cluster fix`, or a merge with another cluster. The old
//! owner deletes the keys as soon as it learns that.
//!
//! Or a former primary has deleted writes that its successor never received, or a primary has restarted from an older
//! snapshot. That is reported for `failover_recent_seconds`.
//!
//! A loss of keys is reported until half of the keys are back, for a day at most. The condition is in the module `trackers::data_loss`: a
//! client that deletes keys, slots that moved with their keys and a cache that refills are no loss.
//!
//! A node whose policy allows eviction may be a cache, even if `shard::caches` does not show that. Its losses page nobody:
//! `keys_flushed` reports them.

use super::last_copies::evaluation::{find_primary_with_loss, may_have_last_copy};
use crate::checks::framework::remembered::{last_key_loss, last_keys, lost_writes, setting_before_change};
use crate::checks::node_states::seconds_since_last_reply;
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_exact_duration;
use rce_cluster::shard::{Presence, count_extra_keys, is_most_lost, link_down_reason, rank_replicas};
use rce_trackers::data_loss::{DataLoss, LossCause, LostWrites, MovedLoss};

pub(in crate::checks) static CHECK: Check = check! {
    code: "data_lost",
    severity: Severity::P1,
    hold: seconds(10),
    summary: "Data lost: a shard has lost most of its keys, or writes that it had confirmed to clients.",
    question: Question::DataSafe,
    evaluate: evaluate,
    required_replies: RequiredReplies::Nothing,
    alerting.expiry: Some(|limits| {
        let time = format_exact_duration(limits.failover_recent_seconds);
        format!(
            "This finding ends when half of the keys are back, or after one day. For lost writes, it ends after \
             {time}. If you accept the loss, silence the alert until then."
        )
    }),
    metrics: &["node_keys"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let first_poll = "the first poll does not show how many keys there were before";
    CheckState::from_findings(list_losses(context, false))
        .or_unknown(find_unseen_restart(context))
        .or_unknown(context.find_no_reply())
        .or_unknown(context.is_first_poll().then_some(first_poll))
}

/// The findings for losses of data that may be a cache. There are none if this check is disabled.
pub(super) fn list_losses_of_possible_caches(context: &Context<'_>) -> Vec<Finding> {
    if !context.is_enabled(&CHECK) {
        return Vec::new();
    }

    let mut findings = list_losses(context, true);
    for finding in &mut findings {
        finding.title = Some(CHECK.name_problem());
        finding.add_details(
            "The maxmemory-policy allows eviction, but the shard was not near a maxmemory. \
             If the keys are only a cache, there is nothing to do.",
        );
    }
    findings
}

/// Lists the findings for losses. With `may_be_cache` these are the losses of data that may be a cache, and otherwise all other
/// losses.
fn list_losses(context: &Context<'_>, may_be_cache: bool) -> Vec<Finding> {
    let losses = context.history.data_losses.iter().filter(|(_, loss)| loss.may_be_cache == may_be_cache);
    let owners = losses.filter_map(|(id, loss)| Some((context.view.member(*id)?, loss)));
    // The most urgent loss comes first. A copy in the memory of a node can vanish at any moment, and a copy on a silent node when
    // that node returns. Backups can wait.
    let owners = owners.ordered_by_key(|(owner, loss)| {
        let copies = find_copies(context, owner, loss);
        (
            copies.is_empty(),
            copies.iter().all(|node| node.keys().is_none()),
            std::cmp::Reverse(loss.keys_before),
        )
    });

    let moved = context.history.moved_losses.iter().filter(|loss| loss.may_be_cache == may_be_cache);
    let moved = moved.map(|loss| build_move_finding(context, loss));
    let writes =
        context.view.members.iter().filter_map(|member| find_lost_writes(context, member, may_be_cache));
    owners.map(|(owner, loss)| build_finding(context, owner, loss)).chain(moved).chain(writes).collect()
}

/// Returns the reason for an unknown result if a primary may have lost keys unnoticed: only its replica could show the loss, and that
/// replica is down.
fn find_unseen_restart(context: &Context<'_>) -> Option<String> {
    let mut silent = context.view.members.iter().filter(|replica| !replica.is_up());
    let primary = silent.find_map(|replica| find_primary_with_loss(context, replica))?;
    let state = if primary.keys() == Some(0) { "has no keys" } else { "may have lost keys in a restart" };
    Some(format!("{primary} {state}, and the exporter has not seen those of its replica, which is down"))
}

fn build_finding(context: &Context<'_>, owner: &Member, loss: &DataLoss) -> Finding {
    let keys = owner.count_shard_keys();
    let copies = find_copies(context, owner, loss);
    let before = loss.keys_before;

    let (event, origin) = match loss.cause {
        LossCause::Failover(id) if owner.has_foreign_keys() => (
            format!("took over from {} before its first sync", context.label(id)),
            "It came with the keys of another shard. ",
        ),
        LossCause::Failover(id) => {
            (format!("took over from {} without most of its keys", context.label(id)), "")
        }
        LossCause::Restart => ("restarted without most of its keys".to_owned(), ""),
    };

    let now = keys.map_or_else(|| "does not reply now".to_owned(), |keys| format!("has {keys} now"));
    let (situation, advice) = match copies.first().map(|member| (member, member.keys())) {
        Some((member, Some(keys))) => (
            situation::REPLICA_HAS_THE_KEYS,
            format!("{member} still has {keys}, and deletes them when it copies this node"),
        ),
        Some((member, None)) => (
            situation::SILENT_REPLICA_MAY_HAVE_THE_KEYS,
            format!("{member} does not reply and may still have them. Do not let it sync"),
        ),
        None => (
            situation::ONLY_FILES_HAVE_THE_KEYS,
            "No other node of the shard has them, only files or a backup".to_owned(),
        ),
    };

    let headline = format!("Data lost: {owner} {event}.");
    let details = format!("{origin}It had {before} keys and {now}. {advice}.");
    let finding = Finding::new(Subject::node(owner), headline)
        .with_details(details)
        .with_evidence("keys_before", Count(loss.keys_before))
        .with_evidence("slots", owner.slots.clone())
        .with_optional_evidence("keys_now", keys.map(Count))
        .with_optional_evidence("held_until", loss.held_until.map(|at| context.time(at)))
        .with_evidence("seen_at", context.time(loss.seen_at))
        .with_evidence("may_have_them", describe_copies(&copies))
        .with_evidence("emptied", describe_emptied(context, owner, loss));

    let save_points = find_save_points(context, owner, loss);
    let saves = save_points != Some("");
    let emptied = context.view.followers(owner.id).filter(|replica| has_copied_loss(context, replica, loss));
    finding
        .in_situation(situation)
        .guarding_last_copy()
        .with_nodes(role::REPLICA, copies.iter().copied())
        .with_nodes(role::SILENT, copies.iter().copied().filter(|member| member.keys().is_none()))
        .with_nodes(role::LOST_KEYS, [owner])
        .with_nodes(role::WITHOUT_COPY, emptied)
        .with_nodes("SHARD", [owner].into_iter().chain(context.view.followers(owner.id)))
        .with_nodes(role::HOLDING, owner.has_hold().then_some(owner))
        .with_word("KEYS_BEFORE", before)
        .with_nodes("SAVING", saves.then_some(owner))
        .with_word("SAVE_POINTS", save_points.map_or("VALUE".into(), quote_for_shell))
}

/// Builds the finding for writes that a node has lost within `failover_recent_seconds`. Returns `None` if the shard has also lost most
/// of its keys, because the finding for that loss covers the writes. The exception is a loss of keys that may be a cache while the
/// writes are not, because only the writes page then.
fn find_lost_writes(context: &Context<'_>, old: &Member, may_be_cache: bool) -> Option<Finding> {
    let Seen { value: loss, age } = lost_writes(context, old.id) else { return None };
    if loss.may_be_cache != may_be_cache {
        return None;
    }

    let mut lost_keys =
        [old.id, loss.new_primary].into_iter().filter_map(|id| context.history.data_losses.get(&id));
    let is_included = lost_keys.any(|keys| may_be_cache || !keys.may_be_cache);
    if is_included || age > context.limits.failover_recent_seconds {
        return None;
    }

    let finding = if loss.new_primary == old.id {
        build_rollback_finding(context, old, loss)
    } else {
        build_discarded_finding(context, old, loss)
    };

    let start = if loss.may_be_older { "first_seen_as_primary" } else { "written_after" };
    let [after, until] =
        [loss.after, loss.until].map(|at| context.view.wall_clock.to_wall_time(at).to_date_and_time().1);
    Some(
        finding
            .with_evidence("writes_lost", Count(loss.commands))
            .with_evidence("bytes_lost", Bytes(loss.bytes))
            .with_evidence(start, context.time(loss.after))
            .with_evidence("primary_until", context.time(loss.until))
            .with_evidence("seen_at", context.time(loss.seen_at))
            .with_word("FIRST_TIME", after)
            .with_word("LAST_TIME", until),
    )
}

fn build_discarded_finding(context: &Context<'_>, old: &Member, loss: &LostWrites) -> Finding {
    let new = context.label(loss.new_primary);
    let headline = format!(
        "Data lost: at least {} to {old} {} gone ({}).",
        format_count(loss.commands, "write"),
        choose_form(loss.commands, "is", "are"),
        format_bytes(loss.bytes)
    );
    let details = format!(
        "It accepted them as a primary while {new} did not receive them, and has copied that node since."
    );

    Finding::new(Subject::node(old), headline)
        .with_details(details)
        .with_nodes("WATCHED", (!loss.may_be_older).then_some(old))
        .with_nodes("UNWATCHED", loss.may_be_older.then_some(old))
        .in_situation("writes_were_discarded")
}

fn build_rollback_finding(context: &Context<'_>, primary: &Member, loss: &LostWrites) -> Finding {
    let view = context.view;
    let time = format_seconds(loss.until.seconds_since(loss.after));
    let headline =
        format!("Data lost: {primary} restarted from a snapshot that lacks about {time} of writes.");
    let details = format!(
        "Its replication offset went back by at least {}. It accepted these writes between about {} and its restart at {}.",
        format_bytes(loss.bytes),
        view.format_time(loss.after),
        view.format_time(loss.until)
    );

    let silent = view.followers(primary.id).filter(|replica| replica.info().is_none());
    Finding::new(Subject::node(primary), headline)
        .with_details(details)
        .with_nodes(role::SILENT, silent.filter(|replica| may_have_last_copy(context, replica)))
        .in_situation("restarted_from_old_snapshot")
}

/// Returns the `save` setting that the last step restores on a primary. If `save` was switched off after the loss, as the steps ask,
/// that is its earlier value. Returns `None` if the primary does not report the setting.
fn find_save_points<'a, 'b: 'a>(
    context: &Context<'b>,
    owner: &'a Member,
    loss: &DataLoss,
) -> Option<&'a str> {
    let since_loss = context.view.polled_at.seconds_since(loss.seen_at);
    match (owner.setting("save"), setting_before_change(context, owner.id, "save")) {
        (Some(""), Seen { value, age }) if age < since_loss => Some(value),
        (now, _) => now,
    }
}

/// Whether a replica was seen to lose its keys, too, by a full sync from the emptied primary. That sync also overwrites its files.
fn has_copied_loss(context: &Context<'_>, replica: &Member, loss: &DataLoss) -> bool {
    let since_keys = context.view.polled_at.seconds_since(loss.held_until.unwrap_or(loss.seen_at));
    match (last_key_loss(context, replica.id), last_keys(context, replica.id)) {
        (Seen { age, .. }, Seen { value, .. }) => age <= since_keys && is_most_lost(loss.keys_before, value),
        (NeverSeen, _) | (_, NeverSeen) => false,
    }
}

/// Whether a node had the keys of the slots before they moved.
fn had_moved_keys(node: &Member, loss: &MovedLoss) -> bool {
    // A primary with the name of the old shard may be the new owner: servers without shard ids have no lasting names.
    let is_replica =
        node.primary == Some(loss.old_owner) || (node.shard == loss.old_shard && !node.is_primary());
    let had_copy = loss.old_copies.contains(&node.id) && node.has_its_address();
    node.id == loss.old_owner || is_replica || had_copy
}

/// Whether a node that had the keys of the moved slots may still have them, in its memory or in its files.
fn may_have_moved_keys(context: &Context<'_>, node: &Member, loss: &MovedLoss) -> bool {
    let Some(keys) = node.keys() else {
        return match last_key_loss(context, node.id) {
            Seen { value, .. } => value.seen_at <= loss.held_until,
            NeverSeen => true,
        };
    };

    let orphaned = &context.history.orphaned_keys;
    let has_orphans = orphaned.get(&node.id).is_some_and(|found| found.keys > 0);
    // A replica whose link is down still has its old keys. A replica that is cut off counts, too, although it reports its link as up.
    let has_no_link =
        link_down_reason(node).is_some() || context.view.find_presence(node) == Presence::CutOff;
    let extra = context.view.primary_of(node).map_or(0, |primary| count_extra_keys(primary, node));
    let has_extra_keys = extra >= loss.keys_before / 2;
    keys > 0 && (has_orphans || has_no_link || has_extra_keys || loss.needs_count_of(node, orphaned))
}

/// The finding for slots that went to other shards without their keys.
fn build_move_finding(context: &Context<'_>, loss: &MovedLoss) -> Finding {
    let MovedLoss { slots, old_owner, old_label, old_shard, keys_before, keys_after, .. } = loss;
    let old_nodes = context.view.members.iter().filter(|node| had_moved_keys(node, loss));
    let (mut copies, emptied): (Vec<&Member>, Vec<&Member>) =
        old_nodes.partition(|node| may_have_moved_keys(context, node, loss));
    // The summary names the first copy. Keys in memory are newer than the files of a silent node, and can vanish sooner.
    copies.order_by_key(|node| node.keys().is_none());

    let advice = match copies.first() {
        None => format!("No node has them any more, only a backup or the last RDB file of {old_label}"),
        Some(member) => {
            format!(
                "The files or memory of {member} may still have them. Save them before this node deletes them"
            )
        }
    };

    let owners = context.view.owners().filter(|owner| !owner.slots.is_disjoint(slots)).collect_vec();
    let when = context.view.format_time(loss.held_until);
    let range =
        if slots.ranges().len() > 3 { format!("{} slots", slots.len()) } else { format!("slots {slots}") };
    // The slots may have returned to their old owner since the loss, or may have no owner.
    let others = owners.iter().filter(|owner| owner.id != *old_owner).join(", ");
    let target = if others.is_empty() { String::new() } else { format!("They went to {others}. ") };
    let headline = format!("Data lost: {range} left {old_label} without their keys.");
    let details = format!(
        "{target}There were {keys_before} keys at {when}, and {keys_after} after the move. {advice}."
    );

    let view = context.view;
    let heir = view
        .member(*old_owner)
        .and_then(|old| view.primary_of(old))
        .filter(|it| it.is_up() && owners.iter().any(|owner| owner.id == it.id));
    let silent = Vec::from_iter(copies.iter().copied().filter(|member| !member.is_up()));
    let (rescued, away): (Vec<&Member>, Vec<_>) =
        silent.iter().partition(|node| heir.is_some() && !view.is_stopped(node));
    let rescuer = if rescued.is_empty() { None } else { heir };

    Finding::new(Subject { shard: Some(old_shard.clone()), ..Subject::nodes([old_label]) }, headline)
        .with_details(details)
        .with_evidence("keys_before", Count(*keys_before))
        .with_evidence("slots", slots.clone())
        .with_evidence("held_until", context.time(loss.held_until))
        .with_evidence("seen_at", context.time(loss.seen_at))
        .with_evidence("not_moved_from", describe_copies(&copies))
        .in_situation("slots_were_given_away")
        .guarding_last_copy()
        .with_nodes(role::REPLICA, copies.iter().copied().filter(|member| member.is_up()))
        .with_nodes(role::SILENT, silent)
        .with_nodes("HEIR", rescuer)
        .with_nodes(role::RESCUED, rescued)
        .with_nodes("AWAY", away)
        .with_nodes(role::EMPTIED, emptied)
        .with_word("KEYS_BEFORE", keys_before)
        .with_nodes(role::OWNER, owners)
}

/// Finds the other nodes of the shard that may still have the lost keys, the best first. A node that does not reply may have the keys in
/// its memory or its files, unless it was seen to copy the emptied primary.
fn find_copies<'a>(context: &Context<'a>, owner: &Member, loss: &DataLoss) -> Vec<&'a Member> {
    let mut copies = Vec::new();
    for member in context.view.members.iter().filter(|member| member.id != owner.id) {
        // An owner that has come from another shard can still have that shard's name, so only its own replicas count then.
        let is_replica =
            (member.shard == owner.shard && !owner.has_foreign_keys()) || member.primary == Some(owner.id);
        // An owner that has lost its address cannot come back and be promoted. Only its files may have the keys.
        let was_owner = loss.cause == LossCause::Failover(member.id) && member.has_its_address();
        let may_have_them = match member.count_shard_keys() {
            Some(keys) => is_most_lost(keys, owner.count_shard_keys().unwrap_or(0)),
            None if member.has_foreign_keys() && !member.is_primary() => false,
            None => !has_copied_loss(context, member, loss),
        };
        if may_have_them && (was_owner || (is_replica && member.announced_address.is_some())) {
            copies.push(member);
        }
    }

    // Of the nodes that do not reply, one that may still run comes first, and then the one that left last.
    copies.order_by_key(|node| {
        (context.view.is_stopped(node), seconds_since_last_reply(context, node.id).map(|age| age as u64))
    });
    rank_replicas(context.view, copies)
}

fn describe_copies(copies: &[&Member]) -> EvidenceValue {
    EvidenceValue::map(copies.iter().map(|member| match member.keys() {
        Some(keys) => (member, format_count(keys, "key")),
        None => (member, "does not reply".to_owned()),
    }))
}

/// Lists, as evidence, the replicas that have lost their keys after the primary did, with the number of keys that each had.
fn describe_emptied(context: &Context<'_>, owner: &Member, lost: &DataLoss) -> EvidenceValue {
    EvidenceValue::map(context.view.followers(owner.id).filter_map(|replica| {
        let Seen { value: loss, .. } = last_key_loss(context, replica.id) else { return None };
        let is_later = lost.held_until.is_none_or(|held_until| loss.seen_at > held_until);
        is_later.then(|| (replica, loss.describe(context.view.polled_at)))
    }))
}
