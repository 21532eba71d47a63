//! A node evicts keys that are still needed: while it evicts, fewer reads find their key than before.
//!
//! A cache that evicts and keeps its hit rate is healthy, whether its keys have a TTL or not. Hit rates fluctuate, so small
//! differences are ignored. Without reads the hit rate is unknown. A node that cannot evict (`maxmemory 0`, `noeviction`) is
//! clear without a second poll.

use super::steps_for_full_memory::with_steps_for_full_memory;
use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "eviction_pressure",
    severity: Severity::P2,
    hold: minutes(15),
    summary: "Eviction pressure: a node evicts keys that clients still need.",
    evaluate: |context| context.evaluate_counters(evaluate_node),
    shares_steps_of: Some("memory_exhaustion"),
    sources: &[Source::Info("maxmemory"), Source::Info("maxmemory_policy")],
    min_clear_time: minutes(5),
};

/// How much lower the share of reads that find their key must be than before.
const MIN_DECREASE: f64 = 0.05;

const HITS: &str = "keyspace_hits";
const MISSES: &str = "keyspace_misses";

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let maxmemory = node.unsigned("maxmemory");
    let policy = node.text("maxmemory_policy");
    let (Some(maxmemory), Some(policy)) = (maxmemory, policy) else {
        return Unknown(format!("{node} does not report its eviction policy"));
    };
    if maxmemory == 0 || policy == "noeviction" {
        return Clear;
    }
    let Some(evicted) = context.rate_since_last_reply(node, "evicted_keys") else {
        return Unknown(format!("evictions of {node} cannot be compared with an earlier poll"));
    };
    if evicted <= 0.0 {
        return Clear;
    }
    // If clients read from replicas, the primary evicts and its replicas count the reads.
    let replicas = context.view.followers(node.member.id);
    let replicas = replicas.filter_map(|member| context.replying_node(member.id));
    let mut readers = std::iter::once(node).chain(replicas);
    let Some((hit_rate, before)) = readers.find_map(|reader| hit_rates(context, reader)) else {
        return Unknown(format!("{node} evicts keys, and had no reads that show whether they are needed"));
    };
    if before - hit_rate < MIN_DECREASE {
        return Clear;
    }
    let (keys, with_ttl) = node.snapshot.count_keys().unwrap_or_default();
    let summary = format!(
        "{evicted:.1} keys/s evicted by {node}, at its maxmemory of {}: {:.1} % of reads find their key, {:.1} % did \
         before.",
        format_bytes(maxmemory),
        hit_rate * 100.0,
        before * 100.0
    );
    let finding = Finding::new(Subject::node(node.member), summary)
        .with_evidence("evicted", PerSecond(evicted))
        .with_evidence("policy", policy)
        .with_evidence("maxmemory", Bytes(maxmemory))
        .with_optional_evidence("used", node.unsigned("used_memory").map(Bytes))
        .with_evidence("hit_rate", Ratio(hit_rate))
        .with_evidence("hit_rate_before", Ratio(before))
        .with_evidence("keys_without_ttl", Count(keys.saturating_sub(with_ttl)));
    with_steps_for_full_memory(context, finding, node).into()
}

/// Hit rates of reads: since the previous poll, and before it; `None` without reads.
fn hit_rates(context: &Context<'_>, node: Node<'_>) -> Option<(f64, f64)> {
    let growth =
        |field| context.previous.growth(node.index, node.snapshot, |snapshot| snapshot.unsigned(field));
    let ((hits, _), (misses, _)) = growth(HITS).zip(growth(MISSES))?;
    let before = hit_rate(node.unsigned(HITS)? - hits, node.unsigned(MISSES)? - misses)?;
    Some((hit_rate(hits, misses)?, before))
}

fn hit_rate(hits: u64, misses: u64) -> Option<f64> {
    let reads = hits.saturating_add(misses);
    (reads > 0).then(|| hits as f64 / reads as f64)
}
