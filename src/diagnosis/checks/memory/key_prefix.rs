//! Names the key prefix that fills a primary, from the samples of `key_prefixes`.

use crate::checks::prelude::*;
use rce_trackers::memory::{LeadingPrefix, PrefixUsage};

/// Up to this share of a prefix's memory, an exception from "with a TTL" or "without a TTL" is not mentioned.
const EXCEPTIONS: f64 = 0.02;

/// Names the prefix that has grown most on a primary, or else its largest one.
pub(super) fn with_leading_prefix(context: &Context<'_>, finding: Finding, node: Node<'_>) -> Finding {
    let leading = context.history.key_prefixes.leading.get(&node.member.shard);
    let Some(LeadingPrefix { usage, growth }) = leading else { return finding };

    let rank = match growth {
        Some(growth) => format!(
            "which grew most: by {} in {}",
            format_bytes(growth.amount as u64),
            format_seconds(context.view.polled_at.seconds_since(growth.since))
        ),
        None => "its largest".to_owned(),
    };
    let sentence = format!(
        "{node} has about {}{} under the key prefix \"{}\", {rank}.",
        format_bytes(usage.bytes as u64),
        describe_ttls(usage),
        usage.prefix.replace('"', "'")
    );

    finding
        .with_first_details(sentence)
        .with_evidence("key_prefix", usage.prefix.as_str())
        .with_evidence("key_prefix_memory", Bytes(usage.bytes as u64))
        .with_optional_evidence("key_prefix_growth", growth.map(|growth| Bytes(growth.amount as u64)))
        .with_optional_evidence("key_prefix_without_ttl", usage.bytes_without_ttl.map(|it| Bytes(it as u64)))
}

/// The words that follow the memory of a prefix; empty if the TTLs are not known.
fn describe_ttls(usage: &PrefixUsage) -> String {
    let Some(without_ttl) = usage.bytes_without_ttl else { return String::new() };
    let share = without_ttl / usage.bytes;
    if share <= EXCEPTIONS {
        " with a TTL".to_owned()
    } else if share >= 1.0 - EXCEPTIONS {
        " without a TTL".to_owned()
    } else {
        format!(" ({:.0} % without a TTL)", share * 100.0)
    }
}
