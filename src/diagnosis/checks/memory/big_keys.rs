//! A primary holds keys larger than the limit. `MIGRATE` blocks both nodes while it moves such a key, deleting it may block
//! too, and no resharding can split it.
//!
//! INFO keysizes (Redis 8 and later) counts keys by size, in powers of two. Only sizes in bytes count: `strings_sizes`, and
//! those of other types if the server records them; numbers of elements do not. The range that contains the limit counts if
//! more than half of it is above the limit: for 10 MB that is 8.4 to 16.8 MB. Only primaries are checked, since replicas
//! have the same keys. Servers that do not report sizes are unknown.

use crate::checks::prelude::*;

pub(in crate::checks) static CHECK: Check = check! {
    code: "big_keys",
    severity: Severity::P3,
    hold: hours(1),
    summary: "Big keys: a node blocks while such a key is migrated or deleted.",
    question: Question::RepliesFast,
    evaluate: evaluate,
    sources: &[Source::Section("Keysizes")],
    inputs.in_paste: Some((Reads::Info, Clearing::Always)),
    limits: &["big_key_bytes"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    CheckState::combine(context.replying_primaries().map(|node| evaluate_node(context, node)))
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let Ok(info) = &node.snapshot.info else {
        return Unknown("no reply to INFO".to_owned());
    };
    // An empty server sends only the heading.
    if !info.has_section("Keysizes") {
        return Unknown(format!("{node} does not report the sizes of its keys"));
    }

    let limit = context.limits.big_key_bytes;
    let mut ranges = node.size_ranges();
    ranges.retain(|range| range.from.saturating_add(range.from / 2) >= limit);
    let Some(largest) = ranges.iter().map(|range| range.from).max() else { return Clear };

    let mut big = 0u64;
    let mut by_type = Vec::new();
    for ((database, kind), ranges) in &ranges.iter().chunk_by(|range| (range.database, range.kind)) {
        let keys = ranges.map(|range| range.keys).fold(0, u64::saturating_add);
        big = big.saturating_add(keys);
        by_type.push((format!("db{database} {kind}"), Count(keys)));
    }

    let keys = format_count_with(big, "key has", "keys have");
    let headline = format!("Big keys on {node}: {keys} about {} or more.", format_bytes(limit));
    let details = format!(
        "The largest key has {} to {}.",
        format_bytes(largest),
        format_bytes(largest.saturating_mul(2))
    );

    Finding::new(Subject::node(node.member), headline)
        .with_details(details)
        .with_magnitude(largest as f64)
        .with_evidence("keys", Count(big))
        .with_evidence("limit", Bytes(limit))
        .with_evidence("largest_at_least", Bytes(largest))
        .with_evidence("by_type", by_type)
        .into()
}
