//! A primary evicts keys that are still needed: it evicts, and the hit rate of its shard has been lower than in the recent past for
//! minutes. Or it has evicted many of its keys at once, and the hit rate is lower since then: the finding then names the cause of
//! that mass eviction. `trackers::memory` decides what counts as lower.
//!
//! A cache that evicts and keeps its hit rate is healthy, whether its keys have a TTL or not. While a primary evicts, the result is
//! unknown without reads, and until the exporter has observed some minutes. A node that cannot evict (`maxmemory 0`, `noeviction`) is
//! clear without a second poll.
//!
//! Captures rarely cover minutes, and no further poll follows them. In them, a collapse below the hit rate since the start of the
//! node counts, too.
//!
//! At least the last two minutes are compared with the ten minutes before them, and the decrease must be too large for chance. So
//! a collapse is found within two minutes, and a small decrease on a shard with few reads takes longer. After a mass eviction,
//! ten seconds are enough. The finding ends when the hit rate is within 3 points of the earlier one, or when ordinary evictions
//! end.
//!
//! A batch job that reads cold keys is no finding while the other reads still find theirs, unless the hit rate stays a third
//! lower for 30 minutes. Neither is a lower hit rate at night, if there are no more misses than before.

mod mass_eviction;

use super::steps_for_full_memory::with_steps_for_full_memory;
use crate::checks::prelude::*;
use rce_cluster::model::eviction::Eviction;
use rce_cluster::model::formats::format_percent;
use rce_trackers::memory::HitRate;

pub(in crate::checks) static CHECK: Check = check! {
    code: "eviction_pressure",
    severity: Severity::P2,
    hold: minutes(15),
    summary: "Eviction pressure: a node evicts keys that clients still need.",
    question: Question::FarFromLimits,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    steps.shares_steps_of: Some("memory_exhaustion"),
    sources: &[Source::Info("maxmemory"), Source::Info("maxmemory_policy")],
    alerting.min_clear_time: minutes(5),
    hurts_clients: true,
    metrics: &["node_keys_evicted_total", "node_keyspace_misses_total"],
};

/// By how much the hit rate in captures must be lower than since the start of the node.
const COLLAPSE_DECREASE: f64 = 0.25;

/// The fewest reads in a capture from which a collapse of the hit rate counts. With 200 reads, [`COLLAPSE_DECREASE`] is seven standard
/// deviations, so it is no chance.
const COLLAPSE_READS: f32 = 200.0;

struct FallenHitRate {
    hit_rate: f64,
    before: f64,
    /// The words for the time of the earlier rate, such as `since the node started`.
    when: &'static str,
}

/// Evaluates all primaries. A shard that is not measured yet keeps the check from being clear. A shard without reads does not,
/// because it may stay without reads for long.
fn evaluate(context: &Context<'_>) -> CheckState {
    let mut states = Vec::new();
    let mut pending = None;
    for node in context.replying_primaries() {
        let rates = context.history.hit_rates.get(&node.member.shard);
        let state = evaluate_primary(context, node, rates);
        if let Unknown(why) = &state
            && rates.is_none_or(|rates| !rates.is_measured || rates.evicted.is_none())
        {
            pending.get_or_insert_with(|| why.clone());
        }
        states.push(state);
    }

    let no_primary = states.is_empty().then_some("no primary replies");
    CheckState::combine(states).or_unknown(pending).or_unknown(no_primary)
}

fn evaluate_primary(context: &Context<'_>, node: Node<'_>, rates: Option<&HitRate>) -> CheckState {
    let maxmemory = node.unsigned("maxmemory");
    let policy = node.text("maxmemory_policy");
    let (Some(maxmemory), Some(policy)) = (maxmemory, policy) else {
        return Unknown(format!("{node} does not report its eviction policy"));
    };
    if maxmemory == 0 || Eviction::parse(policy) == Eviction::NoKeys {
        return Clear;
    }

    let Some((rates, evicted)) = rates.and_then(|rates| Some((rates, rates.evicted?))) else {
        return Unknown(format!("evictions of {node} cannot be compared with an earlier poll"));
    };

    let loss = rates.decrease.and_then(|it| Some((it.lost_keys?, it.cause)));
    let has_evicted = evicted > 0.0 || loss.is_some();
    let fallen = if has_evicted { find_fallen_hit_rate(context, node, rates) } else { None };
    let Some(FallenHitRate { hit_rate, before, when }) = fallen else {
        return Clear.or_unknown(find_doubt(node, rates, evicted));
    };

    let (keys, with_ttl) = node.snapshot.count_keys().unwrap_or_default();
    let mut details = format!(
        "{:.1} % of reads find their key. The hit rate was {:.1} % {when}.",
        hit_rate * 100.0,
        before * 100.0
    );
    let headline = match loss {
        Some((share, cause)) => {
            details = format!("That is because {}. {details}", cause.describe_reason());
            format!("{} of the keys evicted by {node}.", format_percent(f64::from(share)))
        }
        None => {
            format!("{evicted:.1} keys/s evicted by {node}, at its maxmemory of {}.", format_bytes(maxmemory))
        }
    };

    let finding = Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(before - hit_rate)
        .with_evidence("evicted", PerSecond(evicted))
        .with_evidence("policy", policy)
        .with_evidence("maxmemory", Bytes(maxmemory))
        .with_optional_evidence("used", node.unsigned("used_memory").map(Bytes))
        .with_evidence("hit_rate", Ratio(hit_rate))
        .with_evidence("hit_rate_before", Ratio(before))
        .with_optional_evidence("hit_rate_fell_at", rates.decrease.map(|it| context.time(it.since)))
        .with_evidence("keys_without_ttl", Count(keys.saturating_sub(with_ttl)));

    let Some((share, cause)) = loss else { return with_steps_for_full_memory(context, finding, node).into() };
    let finding = finding
        .with_evidence("evicted_share", Ratio(f64::from(share)))
        .with_evidence("evicted_by", cause.as_str());
    mass_eviction::with_steps_for_cause(context, finding, node, cause).into()
}

/// Finds a decrease of the hit rate. Captures can be too short to measure one, so they are compared with the counters since the start
/// of the node.
fn find_fallen_hit_rate(context: &Context<'_>, node: Node<'_>, rates: &HitRate) -> Option<FallenHitRate> {
    if let Some(decrease) = rates.decrease {
        let hit_rate = f64::from(decrease.hit_rate);
        return Some(FallenHitRate { hit_rate, before: f64::from(decrease.usual), when: "before" });
    }
    if !context.history.is_from_captures || rates.is_measured {
        return None;
    }

    let hit_rate = rates.share?;
    let hits = node.amount("keyspace_hits") as f64;
    let misses = node.amount("keyspace_misses") as f64;
    let before = hits / (hits + misses).max(1.0);

    let has_collapsed = before - hit_rate >= COLLAPSE_DECREASE && rates.reads >= COLLAPSE_READS;
    has_collapsed.then_some(FallenHitRate { hit_rate, before, when: "since the node started" })
}

/// Returns why the result for a primary without a finding is unknown, such as evictions without any reads. `None` if the primary is
/// clear.
fn find_doubt(node: Node<'_>, rates: &HitRate, evicted: f64) -> Option<String> {
    if evicted <= 0.0 {
        let may_go_on = rates.decrease.is_some() && !rates.is_measured;
        return may_go_on.then(|| format!("further polls must show whether {node} still evicts keys"));
    }

    let Some(share) = rates.share else {
        return Some(format!("{node} evicts keys, and had no reads that show whether they are needed"));
    };
    (!rates.is_measured).then(|| {
        format!(
            "{node} evicts {evicted:.1} keys/s, and {:.0} % of reads find their key; a hit rate is judged over minutes",
            share * 100.0
        )
    })
}
