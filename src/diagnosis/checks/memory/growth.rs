//! Names what grows in the memory of a primary: buffers, the number of keys, the keys without a TTL, or the size of the keys. With
//! `key_prefixes`, it also names their prefix.

use super::key_prefix::with_leading_prefix;
use crate::checks::framework::remembered::memory_before_growth;
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_with_commas;
use rce_trackers::forecasts::MIN_NEW_KEYS;
use rce_trackers::node_states::Contents;

/// The share of its number of keys that a node must have kept, so that their average size can be compared.
const MIN_KEPT_SHARE: f64 = 0.98;

/// Adds a sentence about what explains at least half of the recent growth of a node's memory. If that is a rising number of small keys,
/// the finding gets the steps for many keys instead of the search for the largest ones.
pub(in crate::checks) fn with_growth(context: &Context<'_>, finding: Finding, node: Node<'_>) -> Finding {
    let mut finding = with_leading_prefix(context, finding, node);
    let Seen { value: before, .. } = memory_before_growth(context, node.member.id) else { return finding };
    let Some(now) = Contents::from_node(node) else { return finding };

    let half = (now.size - before.size) / 2.0;
    let growth = |get: fn(&Contents) -> u64| get(&now).saturating_sub(get(before)) as f64;
    let compare = |get: fn(&Contents) -> u64, format: fn(u64) -> String| {
        format!("from {} to {}", format(get(before)), format(get(&now)))
    };

    let key_size = measure_key_size(&now) as f64;
    let (what, are_more) = if growth(|it| it.buffers) >= half {
        (format!("buffers grew {}", compare(|it| it.buffers, format_bytes)), false)
    } else if growth(|it| it.keys_without_ttl) * key_size >= half || keep_pace_with_data(before, &now) {
        (
            format!("the keys without a TTL rose {}", compare(|it| it.keys_without_ttl, format_with_commas)),
            true,
        )
    } else if growth(|it| it.keys) * key_size >= half {
        (format!("the number of keys rose {}", compare(|it| it.keys, format_with_commas)), true)
    } else if growth(measure_key_size) * now.keys as f64 >= half && has_kept_its_keys(before, &now) {
        (format!("the average size of the keys grew {}", compare(measure_key_size, format_bytes)), false)
    } else {
        return finding;
    };

    let place = if finding.subject.nodes == [node.member.label.clone()] {
        String::new()
    } else {
        format!(" on {node}")
    };
    finding.add_details(format!(
        "In the last {}, {what}{place}.",
        format_seconds(now.at.seconds_since(before.at))
    ));

    if are_more && node.find_big_keys().is_none() {
        finding.with_nodes("FULL", []).with_nodes("NUMEROUS", [node.member])
    } else {
        finding
    }
}

/// Whether the keys without a TTL have risen at least half as fast as the data. They then explain its growth, even if many small keys with a
/// TTL make the average key look too small for that.
fn keep_pace_with_data(before: &Contents, now: &Contents) -> bool {
    let new_keys = now.keys_without_ttl.saturating_sub(before.keys_without_ttl);
    let new_data = measure_data(now).saturating_sub(measure_data(before));
    let rise_of_keys = new_keys as f64 / before.keys_without_ttl.max(1) as f64;
    let rise_of_data = new_data as f64 / measure_data(before).max(1) as f64;
    new_keys >= MIN_NEW_KEYS && rise_of_keys >= rise_of_data / 2.0
}

/// Whether the average sizes are those of about the same keys. The average also rises when small keys are evicted, although no key grows.
fn has_kept_its_keys(before: &Contents, now: &Contents) -> bool {
    now.keys as f64 >= before.keys as f64 * MIN_KEPT_SHARE
}

fn measure_data(contents: &Contents) -> u64 {
    contents.used - contents.buffers
}

fn measure_key_size(contents: &Contents) -> u64 {
    measure_data(contents) / contents.keys.max(1)
}
