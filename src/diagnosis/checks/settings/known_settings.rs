//! The nodes whose settings the exporter knows.

use crate::checks::framework::denied_settings::denies_settings;
use crate::checks::prelude::*;
use rce_cluster::commands::CommandId;

/// Returns the reason for an unknown result if CONFIG is disabled on a node, so that most of its settings cannot be checked.
pub(super) fn find_disabled_config(context: &Context<'_>) -> Option<String> {
    let node = context.replying_nodes().find(|node| context.has_disabled_config(*node))?;
    Some(format!("CONFIG is disabled or renamed on {node}, so only the few settings in INFO are known"))
}

/// The nodes that report their settings. Those that lack or deny CONFIG GET report a few of them in INFO.
pub(super) fn nodes_with_settings<'a>(context: &Context<'a>) -> impl Iterator<Item = Node<'a>> {
    context.replying_nodes().filter(move |node| {
        let is_refused =
            context.lacks_command(*node, CommandId::ConfigGet) || denies_settings(context.view, node.member);
        node.snapshot.settings.is_ok() || (is_refused && node.setting("maxmemory").is_some())
    })
}
