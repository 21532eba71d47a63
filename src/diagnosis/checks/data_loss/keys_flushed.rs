//! FLUSHALL or FLUSHDB emptied a primary that is no cache within the last `flush_recent_seconds`, and has removed keys that would not
//! have expired soon. The condition is in the module `trackers::data_loss`.
//!
//! Or a shard has lost data as in `data_lost`, but that data may be a cache. In both cases only a person knows whether the keys are
//! needed.
//!
//! Primaries that need the same steps share one finding, so that a flush of the whole cluster is one alert. The hold waits for
//! those that the next poll shows. A shard that has lost its keys in another way gets only the finding for that loss.

mod copies;

use super::data_lost::list_losses_of_possible_caches;
use crate::checks::framework::remembered::setting_before_change;
use crate::checks::prelude::*;
use copies::{Copies, Place};
use rce_cluster::commands::CommandId;
use rce_cluster::model::formats::format_exact_duration;
use rce_trackers::data_loss::Flush;

pub(in crate::checks) static CHECK: Check = check! {
    code: "keys_flushed",
    severity: Severity::P2,
    hold: seconds(10),
    summary: "Keys flushed or lost: a flush has emptied a primary, or a shard that may be a cache has lost data.",
    question: Question::DataSafe,
    evaluate: evaluate,
    steps.shares_steps_of: Some("data_lost"),
    required_replies: RequiredReplies::Nothing,
    sources: &[Source::Command(CommandId::CommandStats), Source::Info("total_commands_processed")],
    hurts_clients: true,
    alerting.expiry: Some(|limits| {
        let time = format_exact_duration(limits.flush_recent_seconds);
        format!("This finding ends {time} after a flush. For lost data, it ends as [data_lost](data_lost.md) does.")
    }),
    limits: &["flush_recent_seconds"],
    metrics: &["node_keys"],
};

/// A shard with its largest flush.
struct FlushedShard<'a> {
    owner: &'a Member,
    flush: &'a Flush,
    copies: Copies<'a>,
}

fn evaluate(context: &Context<'_>) -> CheckState {
    let groups = group_by(find_shards(context), |shard| {
        let place = shard.copies.place;
        let calls = (place == Place::Aof).then_some(shard.flush.calls);
        (place, place.is_replica().then_some(shard.owner.id), calls)
    });

    let has_counts = context
        .replying_nodes()
        .any(|node| node.snapshot.command_stats.is_ok() && node.text("total_commands_processed").is_some());
    let flushes = groups.values().filter_map(|shards| build_finding(context, shards));
    CheckState::from_findings(flushes.chain(list_losses_of_possible_caches(context)))
        .or_unknown(context.find_no_reply())
        .or_unknown((!has_counts).then_some("no node reports the calls of its commands"))
        .or_unknown(context.is_first_poll().then_some("the first poll shows no change"))
}

fn find_shards<'a>(context: &Context<'a>) -> Vec<FlushedShard<'a>> {
    let mut shards: Vec<FlushedShard<'a>> = Vec::new();
    // The largest flush of a shard comes first in this list, so later flushes of the same shard are skipped.
    for flush in context.history.flushes.recent.iter().filter(|flush| flush.is_loss) {
        let flushed = context.view.member(flush.node);
        let shard = flushed.map_or(&flush.shard, |member| &member.shard);
        let Some(owner) = context.view.owners().find(|owner| owner.shard == *shard).or(flushed) else {
            continue;
        };
        if !context.history.data_losses.contains_key(&owner.id)
            && shards.iter().all(|known| known.owner.id != owner.id)
        {
            shards.push(FlushedShard { owner, flush, copies: Copies::find(context, owner, flush) });
        }
    }

    shards.order_by_key(|shard| &shard.owner.label);
    shards
}

fn build_finding(context: &Context<'_>, shards: &[FlushedShard<'_>]) -> Option<Finding> {
    let first = shards.iter().min_by_key(|shard| shard.flush.emptied_at)?;
    let place = first.copies.place;
    let owners = shards.iter().map(|shard| shard.owner).collect_vec();
    let holders = shards.iter().flat_map(|shard| shard.copies.holders.iter().copied()).collect_vec();
    let (subject, emptied) = match owners[..] {
        [owner] => (Subject::node(owner), owner.to_string()),
        _ => (Subject::nodes(&owners), format!("{} primaries", owners.len())),
    };

    let keys = shards.iter().map(|shard| shard.flush.keys).fold(0, u64::saturating_add);
    let headline = format!(
        "Keys flushed: {} removed {} from {emptied}.",
        shards.iter().map(|shard| shard.flush.command.describe()).ordered().dedup().join(" and "),
        format_count(keys, "key"),
    );
    let details = describe_place(place, &holders, keys);

    let finding = Finding { title: Some("Keys flushed"), ..Finding::new(subject, headline) }
        .with_details(details)
        .with_magnitude(keys as f64)
        .in_situation(place.situation())
        .with_map("keys_before", shards.iter().map(|shard| (shard.owner, Count(shard.flush.keys))))
        .with_evidence("at", context.time(first.flush.emptied_at))
        .with_list("may_have_them", &holders)
        .with_word("REMOVED", keys)
        .with_nodes(role::OWNER, owners.iter().copied())
        .with_nodes(
            if place == Place::SilentReplica { role::SILENT } else { "HOLDER" },
            holders.iter().copied(),
        );

    Some(match place {
        Place::Replica | Place::SilentReplica => {
            finding.guarding_last_copy().with_nodes(role::WITHOUT_COPY, owners)
        }
        Place::Aof => {
            with_writers(context, finding, first.flush, &holders, ("auto-aof-rewrite-percentage", "0"))
                .with_word("FLUSHES", first.flush.calls)
        }
        Place::Rdb => with_writers(context, finding, first.flush, &holders, ("save", "")),
        Place::Backup => finding,
    })
}

fn describe_place(place: Place, holders: &[&Member], keys: u64) -> String {
    let holders = if let [one] = holders { one.to_string() } else { format!("{} nodes", holders.len()) };
    let they_are = choose_form(keys, "The key is", "They are");
    match place {
        Place::Replica => format!("{they_are} still on {holders}, until the replication link is back."),
        Place::Aof => format!("{they_are} still in the AOF of {holders}, until its next rewrite."),
        Place::SilentReplica => {
            let they = choose_form(keys, "The key", "They");
            format!("{they} may still be on {holders}. Do not start a replica that does not reply.")
        }
        Place::Rdb => {
            let saved = choose_form(keys, "The key", "The keys of the last save");
            format!("{saved} may still be in the RDB file of {holders}.")
        }
        Place::Backup => format!("Only a backup can bring {} back.", choose_form(keys, "it", "them")),
    }
}

/// Prepares the steps that keep nodes from overwriting the file with the flushed keys. `setting` is the one that triggers an automatic
/// save or rewrite. Each of the `holders` on which it is not `off` gets the role `WRITING`, and its value is recorded. The first step
/// changes the setting to `off`, and the last step restores that value.
fn with_writers(
    context: &Context<'_>,
    finding: Finding,
    flush: &Flush,
    holders: &[&Member],
    (setting, off): (&str, &str),
) -> Finding {
    let since_flush = context.view.polled_at.seconds_since(flush.held_until);
    let mut writers = Vec::new();
    let mut values = Vec::new();
    for holder in holders {
        let value = match (holder.setting(setting), setting_before_change(context, holder.id, setting)) {
            (Some(now), Seen { value, age }) if now == off && age < since_flush => Some(value),
            (now, _) => now,
        };
        if value != Some(off) {
            writers.push(*holder);
            values.push(value.map_or("VALUE".into(), quote_for_shell).into_owned());
        }
    }

    finding.with_nodes("WRITING", writers).with_words("OLD_VALUE", values)
}
