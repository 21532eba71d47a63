//! Settings that the steps for a finding change, with the values that the exporter calculated.

use crate::checks::prelude::*;
use rce_cluster::model::eviction::Eviction;
use rce_cluster::shard::{find_cached_keys, find_harm};

#[derive(Clone, Debug)]
pub(in crate::checks) struct SettingChange<'a> {
    pub(in crate::checks) node: &'a Member,
    pub(in crate::checks) setting: &'static str,
    /// The new value, quoted for the shell where needed.
    pub(in crate::checks) value: String,
}

impl SettingChange<'_> {
    /// Writes the comment for the command of this change: what the change can do to clients, and whether the reader must choose the
    /// value.
    fn write_remark(&self) -> String {
        let now = read_setting(self.node, self.setting).and_then(|value| value.parse::<u64>().ok());
        // In these settings, 0 turns the limit off.
        let is_relaxed = self.value.parse().is_ok_and(|new| new == 0 || (1..new).contains(&now.unwrap_or(0)));

        let caution = match self.setting {
            "min-replicas-to-write" if self.value != "0" => "a primary with fewer replicas refuses writes",
            _ if is_relaxed => "",
            "maxmemory" => "a lower maxmemory evicts keys or refuses writes",
            "maxmemory-policy" => "a full node then evicts other keys, or refuses writes",
            "maxclients" => "a lower limit can refuse new clients",
            "client-output-buffer-limit" => "a lower limit can close the connections of slow readers",
            "client-query-buffer-limit" | "proto-max-bulk-len" => "a lower limit can refuse large requests",
            "maxmemory-clients" | "timeout" => "a lower limit can close connections",
            _ => "",
        };

        let mut remarks = Vec::new();
        if !caution.is_empty() {
            remarks.push(format!("Caution: {caution}"));
        }
        if self.value == "VALUE" {
            remarks.push("put the right value in place of VALUE".to_owned());
        }
        remarks.join("; ")
    }

    /// Whether the node is known to have the new value.
    fn is_made(&self) -> bool {
        read_setting(self.node, self.setting).is_some_and(|value| quote_for_shell(value) == self.value)
    }
}

/// The newest known value of a setting. INFO is read in every poll, and CONFIG GET only from time to time.
fn read_setting<'a>(node: &'a Member, setting: &str) -> Option<&'a str> {
    let in_info = node.snapshot.as_ref()?.list_settings_in_info().find(|(name, _)| *name == setting);
    in_info.map(|(_, value)| value).or_else(|| node.setting(setting))
}

/// The newest known value of a setting that is a number of bytes.
pub(in crate::checks) fn read_size(node: Node<'_>, setting: &str) -> Option<u64> {
    read_setting(node.member, setting)?.parse().ok()
}

pub(in crate::checks) fn change_on_all<'a>(
    nodes: &[Node<'a>],
    setting: &'static str,
    value: u64,
) -> Vec<SettingChange<'a>> {
    nodes.iter().map(|node| SettingChange { node: node.member, setting, value: value.to_string() }).collect()
}

/// Computes the changes that raise `maxmemory` in the shard of `node`, so that the node is no longer full. Returns no changes if the hosts
/// have too little free memory.
pub(in crate::checks) fn raise_maxmemory<'a>(
    context: &Context<'a>,
    node: Node<'_>,
) -> Vec<SettingChange<'a>> {
    /// Factor by which the new limit exceeds what is needed, so that the node does not fill up again at once.
    const RESERVE: f64 = 1.2;
    let mut nodes = context.nodes_of_shard(node.member);
    let free = nodes.iter().map(|node| context.free_memory(node.member).unwrap_or(0)).min().unwrap_or(0);
    let limit = node.maxmemory().unwrap_or(0);
    let used = node.counted_memory().unwrap_or(0);
    let needed = used as f64 / context.limits.memory_used_ratio;
    let raised = limit.saturating_add(free).min((needed * RESERVE) as u64);
    if (raised as f64) < needed || raised <= limit {
        return Vec::new();
    }

    // No limit is lowered: nodes with a higher limit, and a primary without a limit, are left out.
    nodes.retain(|node| node.maxmemory().map_or(!node.member.is_primary(), |own| own <= raised));
    change_on_all(&nodes, "maxmemory", raised)
}

/// Measures the memory that the fullest node in the shard of `node` uses, and the bytes by which all its nodes can grow on their hosts.
pub(in crate::checks) fn measure_shard_memory(context: &Context<'_>, node: Node<'_>) -> Option<(u64, u64)> {
    let nodes = context.nodes_of_shard(node.member);
    let used = nodes.iter().filter_map(Node::counted_memory).max()?;
    let free = nodes.iter().filter_map(|node| context.free_memory(node.member)).min()?;
    Some((used, free))
}

/// Computes the changes that lower `maxmemory` in the shard of `node` to what its hosts have room for, but not below the memory in use.
/// Returns `None` unless the shard is a cache that can evict most of its keys. Other shards would refuse writes at such a limit.
pub(in crate::checks) fn lower_cache_limit<'a>(
    context: &Context<'a>,
    node: Node<'_>,
) -> Option<Vec<SettingChange<'a>>> {
    const MIN_EVICTABLE_SHARE: f64 = 0.5;
    /// The room above the memory in use, as a divisor: 50 means 2 %. The command itself then evicts no key.
    const RESERVE: u64 = 50;

    let mut nodes = context.nodes_of_shard(node.member);
    let primary = nodes.iter().find(|node| node.member.is_primary())?;
    let is_cache = find_cached_keys(context.view, primary.snapshot) != Eviction::NoKeys;
    if !is_cache || primary.evictable_share(primary.text("maxmemory_policy")?) < MIN_EVICTABLE_SHARE {
        return None;
    }

    let (used, free) = measure_shard_memory(context, node)?;
    // An almost empty cache on a shared host keeps half of an equal share. At its present size, its buffers alone would make it refuse writes.
    let hosts = context.hosts();
    let measure_share = |node: &Node<'_>| {
        hosts.host_memory(node.member)?.1.checked_div(hosts.nodes_of_machine(node.member).len() as u64)
    };
    let least = nodes.iter().filter_map(measure_share).min()? / 2;

    let limit = used.saturating_add(free.max(used / RESERVE)).max(least);
    nodes.retain(|node| node.maxmemory().is_none_or(|own| own > limit));
    Some(change_on_all(&nodes, "maxmemory", limit))
}

/// Fills in `redis-cli -h CHANGE_HOST -p CHANGE_PORT CONFIG SET SETTING VALUE`, which is repeated for each change. `CHANGED`
/// stands for the nodes. A change to the value that a node has is left out. If no change remains, `UNCHANGED` stands for the
/// nodes, so that a step can say what to do instead.
pub(in crate::checks) fn with_changes(finding: Finding, changes: &[SettingChange<'_>]) -> Finding {
    let (made, needed): (Vec<_>, Vec<_>) = changes.iter().partition(|change| change.is_made());
    finding
        .with_nodes("CHANGE", needed.iter().map(|change| change.node))
        .with_words("SETTING", needed.iter().map(|change| change.setting.to_owned()).collect())
        .with_words("VALUE", needed.iter().map(|change| change.value.clone()).collect())
        .with_words("REMARK", needed.iter().map(|change| change.write_remark()).collect())
        .with_nodes("CHANGED", list_nodes(&needed))
        .with_nodes("UNCHANGED", list_nodes(if needed.is_empty() { &made[..] } else { &[] }))
}

/// Like [`with_changes`], for values that can be stricter than the present ones. A change that `repair set` would refuse is left out,
/// and the details state its harm. `HARMED` stands for its node, and `HARMFUL` for its setting.
pub(in crate::checks) fn with_harmless_changes(
    context: &Context<'_>,
    mut finding: Finding,
    changes: &[SettingChange<'_>],
) -> Finding {
    let mut harmless = Vec::new();
    let mut harmful = Vec::new();
    for change in changes {
        let SettingChange { node, setting, value } = change;
        let Some(harm) = find_harm(context.view, node, setting, value) else {
            harmless.push(change.clone());
            continue;
        };

        if harmful.is_empty() {
            finding = finding.with_details(format!("With {setting} {value}, {node} would {harm}."));
        }
        harmful.push(change);
    }

    let settings = harmful.iter().map(|change| change.setting.to_owned()).ordered().dedup().collect();
    with_changes(finding, &harmless)
        .with_nodes("HARMED", list_nodes(&harmful))
        .with_words("HARMFUL", settings)
}

fn list_nodes<'a>(changes: &[&SettingChange<'a>]) -> Vec<&'a Member> {
    let mut nodes: Vec<&Member> = changes.iter().map(|change| change.node).collect();
    nodes.order_by_key(|node| &node.label);
    nodes.dedup_by_key(|node| node.id);
    nodes
}

/// Gives a node the role `LAZY` if it frees expired keys in the background, and else the role `EAGER`.
pub(in crate::checks) fn with_expiry_roles(finding: Finding, node: &Member) -> Finding {
    let is_lazy = node.setting("lazyfree-lazy-expire") == Some("yes");
    finding.with_nodes("LAZY", is_lazy.then_some(node)).with_nodes("EAGER", (!is_lazy).then_some(node))
}
