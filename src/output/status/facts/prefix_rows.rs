//! The rows of the table of key prefixes: the largest prefixes, one row for the rest, and the memory that the samples do not explain.

use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::formats::{format_bytes, format_with_commas};
use rce_cluster::model::sorting::Order;
use rce_trackers::memory::{KeyPrefixes, PrefixUsage};

/// Lists up to `limit` prefixes and the two last rows. Each row has a prefix, its keys, their memory, and their memory without a TTL.
pub(super) fn list_prefix_rows(keys: &KeyPrefixes, view: &ClusterView, limit: usize) -> Vec<Vec<String>> {
    if let Some(shard) = keys.unsampled_shards.first() {
        let place = match keys.unsampled_shards.len() - 1 {
            0 => name_primary(shard, view),
            others => format!("{} and {others} more", name_primary(shard, view)),
        };
        return vec![format_remark(format!("unknown: no sample of {place}"), String::new())];
    }

    let mut prefixes = Vec::from_iter(keys.prefixes.iter().filter(|usage| usage.keys > 0.0));
    prefixes.order_by(|one, other| other.bytes.total_cmp(&one.bytes));
    let (largest, rest) = prefixes.split_at(limit.min(prefixes.len()));

    let mut rows = Vec::from_iter(largest.iter().map(|usage| format_usage(usage)));
    match rest {
        [] => {}
        [only] => rows.push(format_usage(only)),
        _ => rows.push(format_usage(&PrefixUsage {
            prefix: format!("{} more prefixes", rest.len()),
            keys: rest.iter().map(|usage| usage.keys).sum(),
            bytes: rest.iter().map(|usage| usage.bytes).sum(),
            bytes_without_ttl: rest.iter().map(|usage| usage.bytes_without_ttl).sum(),
        })),
    }
    rows.extend(format_unexplained(keys, view));
    rows
}

fn format_usage(usage: &PrefixUsage) -> Vec<String> {
    vec![
        usage.prefix.clone(),
        format_with_commas(usage.keys as u64),
        format_bytes(usage.bytes as u64),
        usage.bytes_without_ttl.map(|bytes| format_bytes(bytes as u64)).unwrap_or_default(),
    ]
}

/// The row of the unexplained memory, which names the shard with the largest part.
fn format_unexplained(keys: &KeyPrefixes, view: &ClusterView) -> Option<Vec<String>> {
    let all = keys.sum_unexplained_bytes()?;
    let (shard, most) = keys.unexplained_bytes.iter().max_by(|(_, one), (_, other)| one.total_cmp(other))?;

    let mut remark = "not explained".to_owned();
    if *most > 0.0 {
        remark += &format!(" ({} on {})", format_bytes(*most as u64), name_primary(shard, view));
    }
    Some(format_remark(remark, format_bytes(all as u64)))
}

fn format_remark(remark: String, memory: String) -> Vec<String> {
    vec![remark, String::new(), memory, String::new()]
}

fn name_primary(shard: &str, view: &ClusterView) -> String {
    let primary = view.owners().find(|owner| &*owner.shard == shard);
    primary.map_or_else(|| format!("shard {shard}"), ToString::to_string)
}
