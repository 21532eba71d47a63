//! Compares the settings that change what clients get: notifications, timeouts and limits on requests. Their defaults are the same
//! in all versions. Limits that follow the size of a shard are compared within the shard.

use super::{list_members, start_finding};
use crate::checks::framework::setting_change::{SettingChange, with_harmless_changes};
use crate::checks::prelude::*;
use crate::checks::settings::config_drift::describe_values;

const NOTIFICATIONS: &str = "notify-keyspace-events";

/// The compared settings, each with whether shards may differ in it.
const CLIENT_SETTINGS: [(&str, bool); 9] = [
    ("client-query-buffer-limit", false),
    ("cluster-allow-pubsubshard-when-down", false),
    ("lua-time-limit", false),
    ("maxclients", true),
    ("maxmemory-clients", true),
    (NOTIFICATIONS, false),
    ("proto-max-bulk-len", false),
    ("tcp-keepalive", false),
    ("timeout", false),
];

/// A group of nodes that should agree on a setting, as a map from each value to the nodes that have it.
type Group<'a> = BTreeMap<&'a str, Vec<Node<'a>>>;

pub(super) fn compare(context: &Context<'_>, nodes: &[Node<'_>]) -> Option<Finding> {
    let mut differences = Vec::new();
    let mut evidence = Vec::new();
    let mut changes = Vec::new();
    let mut changed = Vec::new();

    for (setting, is_by_shard) in CLIENT_SETTINGS {
        let mut values: BTreeMap<String, Vec<Node<'_>>> = BTreeMap::new();
        for group in find_differing_groups(nodes, setting, is_by_shard) {
            let chosen = choose_value(setting, &group);
            let word = chosen.as_deref().map_or("VALUE".into(), quote_for_shell);
            for (value, nodes) in group {
                if chosen.as_deref() != Some(value) {
                    for node in &nodes {
                        changes.push(SettingChange { node: node.member, setting, value: word.to_string() });
                        changed.push(*node);
                    }
                }
                values.entry(value.to_owned()).or_default().extend(nodes);
            }
        }

        if !values.is_empty() {
            let (text, nodes) = describe_values(setting, &values);
            differences.push(format!("{setting} ({text})"));
            evidence.push((setting, nodes));
        }
    }
    if differences.is_empty() {
        return None;
    }

    let finding = start_finding(&list_members(changed), "setting", differences.len(), &differences)
        .in_situation("settings_differ")
        .with_map("settings", evidence);
    Some(with_harmless_changes(context, finding, &changes))
}

fn find_differing_groups<'a>(nodes: &[Node<'a>], setting: &str, is_by_shard: bool) -> Vec<Group<'a>> {
    let values = nodes.iter().filter_map(|node| Some((*node, node.snapshot.setting(setting)?)));
    if values.clone().map(|(_, value)| value).all_equal() {
        return Vec::new();
    }
    let mut groups: BTreeMap<&str, Group<'a>> = BTreeMap::new();
    for (node, value) in values {
        let group = groups.entry(if is_by_shard { &node.member.shard } else { "" }).or_default();
        group.entry(value).or_default().push(node);
    }
    groups.into_values().filter(|group| group.len() > 1).collect()
}

/// The value for all nodes of a group: that of most owners of slots, which clients use today. `None` if the reader must choose.
fn choose_value(setting: &str, group: &Group<'_>) -> Option<String> {
    if setting == NOTIFICATIONS {
        return Some(join_notifications(group));
    }
    let weigh =
        |nodes: &[Node<'_>]| (nodes.iter().filter(|node| node.member.owns_slots()).count(), nodes.len());
    let best = group.iter().max_set_by_key(|(_, nodes)| weigh(nodes));
    best.into_iter().exactly_one().ok().map(|(value, _)| (*value).to_owned())
}

/// Returns the union of the `notify-keyspace-events` flags of all nodes. Client libraries turn flags on only at the node to which they
/// are connected, so choosing the most common value would turn them off again.
fn join_notifications(group: &Group<'_>) -> String {
    let mut joined = String::new();
    for flag in
        group.keys().ordered_by_key(|flags| std::cmp::Reverse(flags.len())).flat_map(|flags| flags.chars())
    {
        if !joined.contains(flag) {
            joined.push(flag);
        }
    }
    joined
}
