//! The roles in the procedures that change settings.

use super::Call;
use crate::model::cluster_view::{ClusterView, Member};
use crate::model::finding::Finding;
use crate::model::server_version::ServerVersion;
use crate::model::shell_quote::quote_for_shell;

/// Number of nodes up to which each gets a command of its own.
const MAX_SINGLE_COMMANDS: usize = 8;

const DISKLESS: &str = "repl-diskless-sync";
const DELAY: &str = "repl-diskless-sync-delay";
const MAX_REPLICAS: &str = "repl-diskless-sync-max-replicas";

/// The arguments are the setting, its value or one for each node, and the nodes.
pub(super) fn change_setting(call: &Call<'_>) -> Vec<Finding> {
    let all_values = call.words(1);
    let (mut nodes, mut values) = (Vec::new(), Vec::new());
    for (index, node) in call.nodes(2).into_iter().enumerate() {
        if call.view.is_running(node) {
            nodes.push(node);
            values.extend(all_values.get(index).or(all_values.last()).cloned());
        }
    }
    let is_loop = nodes.len() > MAX_SINGLE_COMMANDS && values.iter().all(|value| *value == values[0]);
    let roles = Finding::default().with_words("SETTING", call.words(0)).with_word("COUNT", nodes.len());
    if is_loop {
        values.truncate(1);
    }
    let (single, many) = if is_loop { (Vec::new(), nodes) } else { (nodes, Vec::new()) };
    vec![roles.with_words("VALUE", values).with_nodes("CHANGED", single).with_nodes("MANY", many)]
}

/// Whether `redis-cli --rdb` gets the keys of a node at once, and without the node writing its RDB file.
pub(super) fn can_send_keys(node: &Member) -> bool {
    node.is_primary()
        && node.setting(DISKLESS) == Some("yes")
        && !node.is_set_to_hold_back_syncs()
        && !node.has_replica_waiting_for_sync()
}

pub(super) fn hold_back_syncs(call: &Call<'_>) -> Vec<Finding> {
    let mut nodes = call.nodes(0);
    // The settings can be a minute old, so they alone do not show that syncs are still held back.
    nodes.retain(|node| !(node.is_set_to_hold_back_syncs() && node.has_replica_waiting_for_sync()));
    assign_sync_roles(call, &nodes)
}

pub(super) fn allow_syncs(call: &Call<'_>) -> Vec<Finding> {
    assign_sync_roles(call, &call.nodes(0))
}

/// Gives each node or server the roles of the settings that must change, with the values to which they return.
fn assign_sync_roles(call: &Call<'_>, nodes: &[&Member]) -> Vec<Finding> {
    let replying = nodes.iter().filter(|node| call.view.is_running(node));
    let members = replying.filter_map(|node| Some((node.replies_at()?, Some(*node))));
    let mut repetitions = Vec::new();
    for (target, member) in members.chain(call.servers(0).iter().map(|target| (target, None))) {
        let model = find_unchanged_node(member, call.view);
        let usual = |name, default| quote_for_shell(model.and_then(|it| it.setting(name)).unwrap_or(default));
        let is_read = model.is_some_and(|node| node.setting(DELAY).is_some());
        // The settings of another node are only probable.
        let is_own = is_read && model.map(|node| node.id) == member.map(|node| node.id);
        let has_limit = member.or(model).is_some_and(has_replica_limit);
        let servers = |has_role: bool| Vec::from_iter(has_role.then(|| target.clone()));
        let roles = Finding::default()
            .with_servers("HOLDING", servers(true))
            .with_servers("UNREAD", servers(!is_read))
            .with_servers("LIMITED", servers(has_limit && !(is_own && usual(MAX_REPLICAS, "0") == "0")))
            .with_servers("WRITING", servers(!(is_own && usual(DISKLESS, "no") == "yes")))
            .with_word("DELAY", usual(DELAY, "5"))
            .with_word("MAX_REPLICAS", usual(MAX_REPLICAS, "0"))
            .with_word("DISKLESS", usual(DISKLESS, if has_limit { "yes" } else { "no" }));
        repetitions.push(roles);
    }
    repetitions
}

/// The node itself, or if a step has already changed its settings, another one that replies.
fn find_unchanged_node<'a>(node: Option<&'a Member>, view: &'a ClusterView) -> Option<&'a Member> {
    node.into_iter().chain(&view.members).find(|node| node.is_up() && !node.is_set_to_hold_back_syncs())
}

/// Whether a server has the setting [`MAX_REPLICAS`]. Only its version shows that if it does not report its settings.
fn has_replica_limit(node: &Member) -> bool {
    let version = node.server_version();
    node.setting(MAX_REPLICAS).is_some() || version.is_some_and(|version| version >= ServerVersion::new(7, 0))
}
