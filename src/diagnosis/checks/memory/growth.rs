//! Names what grows in the memory of a primary: buffers, the number of keys, the keys without a TTL, or the size of the keys.

use crate::checks::framework::remembered::memory_before_growth;
use crate::checks::prelude::*;
use rce_cluster::model::formats::format_with_commas;
use rce_trackers::node_states::Contents;

/// Adds a sentence about what explains at least half of the recent growth of a node's memory. If that is a rising number of small keys,
/// the finding gets the steps for many keys instead of the search for the largest ones.
pub(in crate::checks) fn with_growth(context: &Context<'_>, mut finding: Finding, node: Node<'_>) -> Finding {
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
    } else if growth(|it| it.keys_without_ttl) * key_size >= half {
        (
            format!("the keys without a TTL rose {}", compare(|it| it.keys_without_ttl, format_with_commas)),
            true,
        )
    } else if growth(|it| it.keys) * key_size >= half {
        (format!("the number of keys rose {}", compare(|it| it.keys, format_with_commas)), true)
    } else if growth(measure_key_size) * now.keys as f64 >= half {
        (format!("the average size of the keys grew {}", compare(measure_key_size, format_bytes)), false)
    } else {
        return finding;
    };

    let place = if finding.subject.nodes == [node.member.label.clone()] {
        String::new()
    } else {
        format!(" on {node}")
    };
    finding.summary +=
        &format!(" In the last {}, {what}{place}.", format_seconds(now.at.seconds_since(before.at)));

    if are_more && node.find_big_keys().is_none() {
        finding.with_nodes("FULL", []).with_nodes("NUMEROUS", [node.member])
    } else {
        finding
    }
}

fn measure_key_size(contents: &Contents) -> u64 {
    (contents.used - contents.buffers) / contents.keys.max(1)
}
